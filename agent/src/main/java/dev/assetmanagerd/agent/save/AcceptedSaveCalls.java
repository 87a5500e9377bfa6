package dev.assetmanagerd.agent.save;

import com.google.common.base.Ascii;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.upload.UploadQueue;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.set.v1.DiscardSnapshotRequest;
import dev.assetmanagerd.set.v1.DiscardSnapshotResponse;
import dev.assetmanagerd.set.v1.ListPendingSnapshotsResponse;
import dev.assetmanagerd.set.v1.SnapshotLease;
import dev.assetmanagerd.text.FileText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/** Answers the calls about saves that this agent has accepted. Thread-safe. */
public record AcceptedSaveCalls(ClusterClient cluster, SaveJournal journal, UploadQueue uploads) {

  public int countPending() {
    return journal.pending().size() + journal.unknown().list().size();
  }

  public ListPendingSnapshotsResponse list() {
    ListPendingSnapshotsResponse.Builder response = ListPendingSnapshotsResponse.newBuilder();
    for (SaveEntry entry : journal.pending()) {
      response
          .addSnapshotsBuilder()
          .setId(entry.getSet().getId())
          .setVm(entry.getSet().getVm().getName())
          .setParent(entry.getParent().getId())
          .setDirectory(entry.getRequest().getDirectory())
          .setAcceptedAt(entry.getAcceptedAt())
          .setHeldBytes(journal.files(entry).map(files -> files.reservations.bytes()).orElse(0L))
          .setProblem(uploads.problem(entry));
    }
    return response.addAllSnapshots(journal.unknown().list()).build();
  }

  /** Blocks. */
  public DiscardSnapshotResponse discard(DiscardSnapshotRequest request) throws IOException {
    if (journal.pending(request.getId()).isEmpty() && journal.unknown().discard(request.getId())) {
      return DiscardSnapshotResponse.getDefaultInstance();
    }
    String id = FieldChecks.id("id", request.getId());
    SaveEntry entry =
        journal
            .latest(id)
            .orElseThrow(() ->
                ErrorReason.ASSET_NOT_FOUND.error(
                    "id: this agent has accepted no snapshot " + ApiErrors.quoted(id)));
    if (!uploads.discard(entry)) {
      throw ErrorReason.CHANGED_MEANWHILE.addTo(
          ApiErrors.failedPrecondition(
              "id: snapshot "
                  + ApiErrors.quoted(id)
                  + " is durable (already uploaded), so it cannot be discarded; delete the snapshot"
                  + " or its VM instead"));
    }
    return DiscardSnapshotResponse.getDefaultInstance();
  }

  /** Waits until a pending save is uploaded, or the call's time is up. Does not block. */
  public CompletableFuture<Asset> awaitDurable(CallScope scope, SaveEntry save) {
    scope.doing("the save " + save.getSet().getId() + " is being uploaded");
    return UnaryResponses.inTime(uploads.outcome(save), cluster.timer(), "asset_id");
  }

  /**
   * Ends leases that the cluster has not granted yet, of snapshots that an agent up to 0.4.0 has
   * accepted. Returns whether there was one. Blocks for I/O if so.
   */
  @CanIgnoreReturnValue
  public boolean release(Predicate<SnapshotLease> wanted) {
    boolean any = false;
    for (SaveEntry entry : journal.pending()) {
      if (entry.getSet().hasLease() && wanted.test(entry.getSet().getLease())) {
        try {
          any |= journal.markLeaseReleased(entry);
        } catch (IOException e) {
          throw ApiErrors.unavailable(
              "this agent cannot record the release of the snapshot's lease: "
                  + FileText.describe(e));
        }
      }
    }
    return any;
  }

  /** The problems with pending saves that `host list` shows. */
  public List<String> warnings() {
    List<String> warnings = new ArrayList<>();
    if (!uploads.refused().isEmpty()) {
      warnings.add(
          "the cluster refuses the pending snapshots "
              + Ascii.truncate(String.join(", ", uploads.refused()), 256, "…"));
    }
    journal.pending().stream()
        .filter(SaveEntry::getDamaged)
        .limit(1)
        .forEach(entry -> warnings.add("a pending snapshot is damaged: " + entry.getSet().getId()));
    warnings.addAll(journal.unknown().warnings());
    return warnings;
  }
}
