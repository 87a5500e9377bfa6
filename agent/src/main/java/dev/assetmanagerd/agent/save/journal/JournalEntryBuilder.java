package dev.assetmanagerd.agent.save.journal;

import com.google.common.collect.Iterables;
import com.google.common.collect.Lists;
import dev.assetmanagerd.agent.save.inventory.SaveInput;
import dev.assetmanagerd.agent.save.validate.PlannedSaveFile;
import dev.assetmanagerd.agent.save.validate.SavePlan;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.manifest.SaveRequestChecks;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.model.Warnings;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.SnapshotDetails;
import dev.assetmanagerd.set.v1.Variant;
import java.util.Optional;

/** Builds the journal's entry for a new save. */
public final class JournalEntryBuilder {
  private JournalEntryBuilder() {}

  /** Describes a save whose files are not copied yet, so that the cluster can be asked about it. */
  public static SaveEntry planned(SaveReceipt receipt, SavePlan plan) {
    SaveInput input = plan.input();
    CreateSetRequest set = registration(receipt, plan);
    SaveEntry.Builder entry =
        SaveEntry.newBuilder()
            .setToken(receipt.token())
            .setCallerKey(receipt.callerKey())
            .setAcceptedAt(receipt.time().getEpochSecond())
            .putAllHeaders(receipt.headers())
            .setSet(set)
            .setParent(plan.parent())
            .setContent(content(set, plan));
    entry.getResponseBuilder().setId(set.getId());
    Warnings.add(entry.getResponseBuilder(), plan.warnings());
    // Entries of PublishSnapshot have these only here, so all readers use this field.
    entry
        .setSave(input.call().request())
        .setSocket(input.call().socket())
        .setRun(input.claim().getRun())
        .getRequestBuilder()
        .setDirectory(input.record().getPath())
        .setVm(set.getVm())
        .addAllFiles(input.requested());
    return entry.build();
  }

  private static CreateSetRequest registration(SaveReceipt receipt, SavePlan plan) {
    CreateSetRequest.Builder set = plan.input().set().toBuilder().setId(receipt.token());
    set.getNoteBuilder().setHostKernel(HostProperties.kernel());
    return set.setPublication(receipt.token())
        .setKeepProofs(true)
        .setSeenRevision(SaveAncestry.seen(plan.parent(), set.getVm().getName()))
        .build();
  }

  private static KnownSet content(CreateSetRequest set, SavePlan plan) {
    int ancestors = SaveRequestChecks.MAX_ANCESTORS - 1;
    return KnownSet.newBuilder()
        .setId(set.getId())
        .setPublication(set.getPublication())
        .addHistory(set.getId())
        .addAllHistory(Iterables.limit(plan.parent().getHistoryList(), ancestors))
        .addMarks(set.getPublication())
        .addAllMarks(Iterables.limit(plan.parent().getMarksList(), ancestors))
        .addAllMembers(plan.members())
        .addAllProofs(plan.origin().getProofsList())
        .setVariant(
            Variant.newBuilder()
                .putAllRequires(plan.input().requires())
                .addAllFiles(Lists.transform(plan.files(), PlannedSaveFile::file)))
        .build();
  }

  /**
   * Completes a planned entry.
   *
   * @param verdict what the cluster has said about the VM; empty if it has not answered
   */
  public static SaveEntry captured(
      SaveEntry planned, CapturedSave save, CheckSnapshotResponse verdict, SaveAncestry lineage) {
    Optional<String> conflict = lineage.conflict(planned, verdict);
    SaveEntry.Builder entry =
        planned.toBuilder()
            .putAllDiffs(save.diffs())
            .putAllLinkedNanos(save.linkedNanos())
            .setConflict(conflict.isPresent());
    if (planned.getSet().getSeenRevision() == 0 && verdict.getRevision() != 0) {
      // A save that conflicts with the VM's head must not claim to have seen it.
      entry.getSetBuilder().setSeenRevision(conflict.isPresent() ? 1 : verdict.getRevision());
    }
    String uid = uidOf(save.plan(), verdict);
    entry.getContentBuilder().setInfo(details(entry.getSet(), uid));
    conflict.ifPresent(why ->
        Warnings.add(
            entry.getResponseBuilder(),
            WarningReason.SAVE_BLOCKED.of(why + ", so it stays pending")));
    return entry
        .setDirectory(save.plan().nextRecord().toBuilder().setLast(entry.getContent()))
        .build();
  }

  /** Adds packs that were written before the save was accepted, so that the upload reuses them. */
  public static SaveEntry withPacks(SaveEntry entry, Variant packs) {
    return entry.toBuilder().setPlan(packs).build();
  }

  /** The VM whose data a save has. Another VM may have taken its name. */
  private static String uidOf(SavePlan plan, CheckSnapshotResponse verdict) {
    if (!plan.input().claim().getGrant().getUid().isEmpty()) {
      return plan.input().claim().getGrant().getUid();
    }
    SnapshotDetails parent = plan.parent().getInfo();
    return parent.getVm().getName().equals(plan.input().set().getVm().getName())
        ? parent.getUid()
        : verdict.getUid();
  }

  private static SnapshotDetails details(CreateSetRequest set, String uid) {
    return SnapshotDetails.newBuilder()
        .setVm(set.getVm())
        .setUid(uid)
        .putAllLabels(set.getLabelsMap())
        .setRevision(set.getSeenRevision())
        .setNote(SaveRequestChecks.noteOf(set))
        .build();
  }
}
