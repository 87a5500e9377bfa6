package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.ConfirmNotes;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.PurgeAssets;
import dev.assetmanagerd.log.v1.RecoverVm;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.log.v1.SetStoreOwner;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.legacy.LegacyBlobRelease;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.blob.BlobHolders;
import dev.assetmanagerd.registry.table.vm.RecoveryRecordRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Tracks which cluster owns the store and which recovery records have been written, and rebuilds
 * VMs from those records.
 */
record RecoveryHandler(Transaction tx) {
  static final RegistryFeature<RecoveryHandler> FEATURE =
      new RegistryFeature<>(
          RecoveryHandler::new,
          List.of(
              command(
                  SetStoreOwner.class,
                  FormatFeature.VMS,
                  AuditEventDefinition.noIds(),
                  RecoveryHandler::setOwner),
              command(
                  ConfirmNotes.class,
                  FormatFeature.VMS,
                  AuditEventDefinition.never(),
                  RecoveryHandler::confirm),
              command(
                  RecoverVm.class,
                  FormatFeature.VMS,
                  AuditEventDefinition.never(),
                  RecoveryHandler::recover)),
          List.of(
              RecoveryRecordRows.OWNER,
              LegacyBlobRelease.UNSWEPT,
              BlobHolders.HOLD,
              BlobHolders.AFTER_HOLD));

  private static final Outcome DONE = VmHandler.changed(List.of());

  private Outcome setOwner(SetStoreOwner command) {
    RecoveryRecordRows recoveryRecords = tx.recoveryRecords();
    int generation = command.getNext().getGeneration();
    if (generation < 0 || generation > RecoveryRecordRows.MAX_GENERATION) {
      return Rejections.invalid(
          "generation", generation + " is not from 0 to " + RecoveryRecordRows.MAX_GENERATION);
    }
    if (!recoveryRecords
        .owner()
        .orElse(StoreOwner.getDefaultInstance())
        .equals(command.getExpected())) {
      return Rejections.rejected(
          Rule.RULE_CHANGED,
          "expected",
          "another call has changed the owner of the store meanwhile");
    }
    StoreOwner.Builder next = command.getNext().toBuilder();
    if (!next.getKeepsOrphans()) {
      next.clearRecoveredAt().clearRecoveredClockMillis();
      if (tx.has(FormatFeature.SPARED_BLOBS)) {
        tx.sql.update("DELETE FROM unswept_blobs");
      }
      if (tx.has(FormatFeature.BLOBS_AFTER_HOLD)) {
        tx.sql.update("DELETE FROM blobs_after_hold");
      }
    }
    recoveryRecords.setOwner(next.build());
    // A cluster that takes its store back is not outdated, and may still be deleting a blob.
    if (recoveryRecords.unswept().isPresent()
        && next.getRecovering()
        && !command.getExpected().getRecovering()
        && !next.getTakingBack()) {
      if (tx.has(FormatFeature.BLOB_WRITERS)) {
        tx.holders().holdCondemned();
      } else {
        new LegacyBlobRelease(tx).leaveCondemnedBlobsToSweep();
      }
    }
    // A node clears the time whenever it finds another sign that the registry is outdated.
    if (tx.has(FormatFeature.BLOB_WRITERS)
        && next.getKeepsOrphans()
        && next.getRecoveredAt() == 0) {
      tx.holders().raiseHold();
    }
    recoveryRecords.timestampRecovery(tx.wallSeconds());
    if (command.getNotesUnknown()) {
      recoveryRecords.doubtAll();
    }
    return DONE;
  }

  private Outcome confirm(ConfirmNotes command) {
    if (!tx.store().state().getStoreId().equals(command.getStoreId())) {
      return Rejections.rejected(
          Rule.RULE_STORE_LEFT, "store_id", "the cluster has moved to another store");
    }
    command.getSequencesMap().forEach(tx.recoveryRecords()::confirm);
    command.getForgottenMap().forEach(tx.recoveryRecords()::forget);
    return DONE;
  }

  private Outcome recover(RecoverVm command) {
    if (tx.has(FormatFeature.RECONCILIATION)) {
      return Rejections.rejected(
          Rule.RULE_CHANGED, "note", "the format level was raised meanwhile");
    }
    VmRows vms = tx.vms();
    RecoveryRecord note = command.getNote();
    String name = note.getName();
    if (vms.recoveryRecords().owner().filter(StoreOwner::getRecovering).isEmpty()) {
      return Rejections.rejected(Rule.RULE_CHANGED, "note", "the cluster is not recovering");
    }
    Outcome malformed = malformed(note);
    if (malformed != null) {
      return malformed;
    }
    if (command.getFirst()) {
      vms.saves().expire(name);
    }
    addSaves(note);
    if (command.getLast()) {
      VmRecord.Builder vm = note.getRecord().toBuilder();
      if (vm.getDeleted()) {
        vms.put(name, vm.setEndsAt(tx.clockMillis()));
      } else {
        vms.renew(name, vm);
      }
      vms.recoveryRecords().recovered(name, note.getSequence());
      if (command.getChanged()) {
        vms.recoveryRecords().changed(name);
      }
    }
    return DONE;
  }

  /** Registers the saves of a recovery record, with their files. */
  void addSaves(RecoveryRecord record) {
    Map<String, String> ids = new HashMap<>();
    record
        .getMembersList()
        .forEach(member ->
            ids.put(key(member.getAsset().getId(), member.getAsset().getChecksum()), add(member)));
    for (DeletedRecord save : record.getSavesList()) {
      DeletedRecord.Builder set = save.toBuilder();
      set.getMembersBuilderList()
          .forEach(member ->
              member.setAssetId(
                  Objects.requireNonNull(ids.get(key(member.getAssetId(), member.getChecksum())))));
      SaveRecord.Builder snapshot = save.getSnapshot().toBuilder();
      String uid = VmRows.uid(record.getName(), record.getRecord());
      if (snapshot.getUid().isEmpty()) {
        snapshot.setUid(uid);
      } else if (!snapshot.getUid().equals(uid) && tx.has(FormatFeature.BLOB_WRITERS)) {
        // The merge of two histories keeps the saves of both, even if they are different VMs.
        tx.vms().uids().add(record.getName(), snapshot.getUid());
      }
      tx.saves().recover(add(set.build()), snapshot.build());
    }
  }

  /**
   * Identifies a file by id and checksum, because merged histories may reuse an id for other
   * content.
   */
  private String key(String id, String checksum) {
    return tx.has(FormatFeature.RECONCILIATION) ? id + "@" + checksum : id;
  }

  @Nullable Outcome malformed(RecoveryRecord note) {
    Set<String> members =
        note.getMembersList().stream()
            .map(member -> key(member.getAsset().getId(), member.getAsset().getChecksum()))
            .collect(Collectors.toSet());
    boolean whole =
        note.getMembersList().stream()
                .allMatch(member -> member.getAsset().getType() != AssetType.ASSET_TYPE_SET)
            && note.getSavesList().stream()
                .allMatch(save ->
                    save.getAsset().getType() == AssetType.ASSET_TYPE_SET
                        && save.getSnapshot().getVm().equals(note.getName())
                        && save.getMembersList().stream()
                            .allMatch(member ->
                                members.contains(key(member.getAssetId(), member.getChecksum()))));
    if (note.getName().isEmpty()
        || note.getSequence() < 1
        || !note.getRecord().hasOptions()
        || !whole) {
      return Rejections.invalid(
          "note", "needs a name, a sequence, options, and the members of its own saves");
    }
    for (DeletedRecord record : Iterables.concat(note.getSavesList(), note.getMembersList())) {
      Outcome refusal =
          AssetFields.malformed(
              record.getAsset().toBuilder().setStatus(AssetStatus.ASSET_STATUS_AVAILABLE).build(),
              tx.formatLevel());
      if (refusal != null) {
        return refusal;
      }
    }
    return null;
  }

  /**
   * Registers a recovered asset and returns its id, which gets a suffix if another asset has taken
   * it.
   */
  private String add(DeletedRecord record) {
    Asset asset = record.getAsset();
    String id = asset.getId();
    // The backup can be from the moment in which this very asset was being deleted.
    if (tx.has(FormatFeature.RECOVERED_IDS)
        && AssetRows.find(tx.sql, id)
            .filter(old -> old.getStatus() == AssetStatus.ASSET_STATUS_DELETING)
            .filter(old -> old.getBackend() == asset.getBackend())
            .filter(old -> old.getLocation().equals(asset.getLocation()))
            .isPresent()) {
      var _ = new DeletionHandler(tx).purge(PurgeAssets.newBuilder().addAssetIds(id).build());
    }
    Optional<Asset.Builder> holder = AssetRows.find(tx.sql, id);
    for (int number = 1; holder.isPresent() && !standsFor(holder.get(), record); number++) {
      id =
          asset.getId().substring(0, Math.min(100, asset.getId().length())) + ".recovered" + number;
      holder = AssetRows.find(tx.sql, id);
    }
    if (record.hasWriter()) {
      tx.writers()
          .recover(asset.getLocation(), record.getWriter().getVm(), record.getWriter().getUid());
    }
    boolean there = asset.getStatus() != AssetStatus.ASSET_STATUS_ERROR;
    // A restored registry may have marked the blob for deletion, or have an outdated location for
    // it.
    tx.sql.update(
        "DELETE FROM blob_tombstones WHERE location = ? AND backend = ?",
        asset.getLocation(),
        asset.getBackendValue());
    if (holder.isEmpty()) {
      new UndeleteHandler(tx)
          .restore(
              record.toBuilder()
                  .clearSnapshot()
                  .setAsset(
                      asset.toBuilder()
                          .setId(id)
                          .setStatus(
                              there
                                  ? AssetStatus.ASSET_STATUS_AVAILABLE
                                  : AssetStatus.ASSET_STATUS_ERROR))
                  .build());
    } else if (there) {
      if (!holder.get().getLocation().equals(asset.getLocation())
          || holder.get().getBackend() != asset.getBackend()) {
        tx.sql.updateOne(
            "UPDATE assets SET backend = ?, location = ? WHERE id = ?",
            asset.getBackendValue(),
            asset.getLocation(),
            id);
        tx.availability().regain(id);
      } else if (tx.has(FormatFeature.RECONCILIATION)) {
        tx.availability().regain(id);
      }
    } else if (holder.get().getLocation().equals(asset.getLocation())) {
      tx.availability().lose(id);
    }
    return id;
  }

  private boolean standsFor(AssetOrBuilder holder, DeletedRecord record) {
    return holder.getChecksum().equals(record.getAsset().getChecksum())
        && holder.getType() == record.getAsset().getType()
        && holder.getStatus() != AssetStatus.ASSET_STATUS_DELETING
        && (!record.hasSnapshot()
            || tx.saves()
                .find(holder.getId())
                .filter(old -> old.getVm().equals(record.getSnapshot().getVm()))
                .isPresent());
  }
}
