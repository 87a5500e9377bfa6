package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.log.v1.AssetsPurged;
import dev.assetmanagerd.log.v1.AuditedChange;
import dev.assetmanagerd.log.v1.DeletionMarked;
import dev.assetmanagerd.log.v1.DeletionMarked.Refusal;
import dev.assetmanagerd.log.v1.DeletionMarked.Why;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.PurgeAssets;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.IdleThreshold;
import dev.assetmanagerd.registry.model.RegistryException;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.retention.AssetKeepers;
import dev.assetmanagerd.registry.retention.Keeper;
import dev.assetmanagerd.registry.table.AssetLastUse;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.FormerIds;
import dev.assetmanagerd.registry.table.KernelDates;
import dev.assetmanagerd.registry.table.ProtectedKernels;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.blob.DeletedPathChecksums;
import dev.assetmanagerd.registry.table.vm.SaveRows;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Deletes assets in two steps: first marks them as DELETING, then purges their records. */
record DeletionHandler(Transaction tx) {
  private static final String END_LEASES = "DELETE FROM leases WHERE asset_id = ?";
  private static final String MARK =
      "UPDATE assets SET status = {DELETING}, lease_count = 0 WHERE id = ? AND status IN ({AVAILABLE}, {ERROR})";
  private static final String BLOB_OF_DELETING =
      "SELECT backend, location, type, size_bytes FROM assets WHERE id = ? AND status = {DELETING}";
  private static final String PURGE = "DELETE FROM assets WHERE id = ? AND status = {DELETING}";

  /**
   * A larger file of a set is listed without its labels, which are a copy of the set's. With them,
   * the outcome for 64 files could exceed the 16 MiB that a follower accepts.
   */
  private static final int LISTED_FILE_BYTES_MAX = 8 << 10;

  static final RegistryFeature<DeletionHandler> FEATURE =
      new RegistryFeature<>(
          DeletionHandler::new,
          List.of(
              command(
                  MarkDeleting.class,
                  FormatFeature.BASE,
                  AuditEventDefinition.ids(MarkDeleting::getAssetIdsList)
                      .onSuccess((command, outcome) -> event(outcome.getDeletionMarked())),
                  DeletionHandler::mark),
              command(
                  PurgeAssets.class,
                  FormatFeature.BASE,
                  AuditEventDefinition.noIds(),
                  DeletionHandler::purge)),
          List.of(DeletedPathChecksums.TABLE, FormerIds.TABLE));

  /**
   * Marks assets for deletion, deciding on each separately. Expired leases do not protect an asset,
   * and are ended here.
   *
   * <p>A blob is marked for deletion ("condemned") with its last asset, unless a backup may need it
   * or an upload has reserved it. If that upload fails, the sweep finds the blob. For an asset at
   * an HTTP address, only the record is deleted.
   */
  Outcome mark(MarkDeleting command) {
    if (command.getUndeleteMillis() < 0) {
      return Rejections.invalid("undelete_millis", command.getUndeleteMillis() + " is negative");
    }
    if (command.getMinIdleSeconds() < 0) {
      return Rejections.invalid("min_idle_seconds", command.getMinIdleSeconds() + " is negative");
    }
    DeletionMarked.Builder marked =
        DeletionMarked.newBuilder().setKept(command.getUndeleteMillis() > 0);
    Set<String> kernels = command.getKeepKernels() ? ProtectedKernels.ids(tx.sql) : Set.of();
    Optional<AssetKeepers> keepers =
        command.hasCheck()
            ? Optional.of(new AssetKeepers(tx, command.getCheck()))
            : Optional.empty();
    for (String id : command.getAssetIdsList()) {
      if (kernels.contains(id)) {
        marked.addRefused(refusal(id, Why.WHY_TOO_YOUNG));
        continue;
      }
      Optional<Refusal.Builder> kept = keepers.flatMap(all -> checkedRefusal(id, command, all));
      if (kept.isPresent()) {
        marked.addRefused(kept.get());
        continue;
      }
      // Garbage collection keeps an asset restorable as long as a deleted set that contains it can
      // be undeleted. An explicit deletion does not.
      boolean collected = command.getReason() == MarkDeleting.Reason.REASON_GARBAGE;
      mark(id, collected ? sparingDeletedSets(id, command) : command, marked);
    }
    return Outcome.newBuilder().setDeletionMarked(marked).build();
  }

  /**
   * Removes marked assets and their labels. A condemned blob counts as deleted once its last asset
   * is purged.
   */
  Outcome purge(PurgeAssets command) {
    AssetsPurged.Builder purged = AssetsPurged.newBuilder();
    for (String id : command.getAssetIdsList()) {
      Optional<Blob> blob =
          tx.sql.first(
              BLOB_OF_DELETING,
              row -> new Blob(row.small(1), row.text(2), row.small(3), row.integer(4)),
              id);
      if (blob.isPresent()) {
        tx.sql.updateOne(PURGE, id);
        tx.counters()
            .assetRemoved(
                blob.get().type(), AssetStatus.ASSET_STATUS_DELETING_VALUE, blob.get().sizeBytes());
        tx.blobs().gone(blob.get().backend(), blob.get().location());
        purged.addAssetIds(id);
      }
    }
    return Outcome.newBuilder().setAssetsPurged(purged).build();
  }

  /** Extends the asset's undelete period to cover that of any deleted set that contains it. */
  private MarkDeleting sparingDeletedSets(String id, MarkDeleting command) {
    long needed = tx.has(FormatFeature.FILES_OF_DELETED_SETS) ? tx.deleted().neededMillis(id) : 0;
    return needed > command.getUndeleteMillis()
        ? command.toBuilder().setUndeleteMillis(needed).clearPurgeDeleted().build()
        : command;
  }

  private void mark(String id, MarkDeleting command, DeletionMarked.Builder marked) {
    Optional<Asset.Builder> found = AssetRows.find(tx.sql, id);
    if (found.isEmpty()) {
      purgeDeleted(id, command, marked);
      marked.addRefused(refusal(id, Why.WHY_NOT_FOUND));
      return;
    }
    Asset.Builder asset = found.get();
    if (asset.getStatus() == AssetStatus.ASSET_STATUS_DELETING) {
      purgeDeleted(id, command, marked);
      marked.addRefused(refusal(id, Why.WHY_DELETING));
      return;
    }
    Optional<Refusal.Builder> referenced = referenceRefusal(asset, command);
    if (referenced.isPresent()) {
      marked.addRefused(referenced.get());
      return;
    }
    SaveRows snapshots = tx.saves();
    int holding = AssetKeepers.liveLeases(tx, asset);
    IdleThreshold idle = IdleThreshold.at(tx.wallSeconds(), command.getMinIdleSeconds());
    if (AssetKeepers.isRecent(tx, asset, idle)
        || (holding > 0 && idle.seconds() > 0 && tx.has(FormatFeature.ASSET_USE))
        || (command.getOnlyExpired() && !snapshots.hasExpired(id))) {
      marked.addRefused(refusal(id, Why.WHY_TOO_YOUNG));
      return;
    }
    purgeDeleted(id, command, marked);
    endLeases(asset);
    tx.counters().leasesReleased(holding);
    tx.counters().leasesExpired(asset.getReferenceCount() - holding);
    tx.sql.updateOne(MARK, id);
    Optional<Standing> standing = tx.standings().find(asset);
    new StandingChanges(tx)
        .remove(asset, command.getReason() == MarkDeleting.Reason.REASON_GARBAGE);
    tx.counters()
        .assetMoved(
            asset.getTypeValue(),
            asset.getStatusValue(),
            AssetStatus.ASSET_STATUS_DELETING_VALUE,
            asset.getSizeBytes());
    tx.quotas().gone(asset);
    new KernelDates(tx).record(asset);
    new DeletedPathChecksums(tx.sql, tx.formatLevel()).add(asset);
    if (command.getReason() == MarkDeleting.Reason.REASON_GARBAGE
        && tx.has(FormatFeature.REPEATED_IMPORTS)) {
      // Allow the asset to be imported again. It may have been idle only because the hosts were
      // still using the single-node daemon that it came from.
      tx.imports().forgetAsset(id);
    }
    boolean freed =
        command.getUndeleteMillis() > 0
            ? keepForUndelete(asset.build(), standing, command) && marked.getKept()
            : new BlobRelease(tx).condemnUnlessNeeded(asset);
    if (freed) {
      marked.setBytesFreed(Math.addExact(marked.getBytesFreed(), asset.getSizeBytes()));
    }
    if (tx.has(FormatFeature.SMALL_DELETION_OUTCOMES)
        && SetRows.isFile(asset)
        && asset.build().getSerializedSize() > LISTED_FILE_BYTES_MAX) {
      asset.clearLabels();
    }
    marked.addMarked(asset.setStatus(AssetStatus.ASSET_STATUS_DELETING).setReferenceCount(0));
    Optional<SaveRecord> snapshot = snapshots.find(id);
    if (snapshot.isEmpty() && !SetRows.isFile(asset)) { // countless saves would displace the images
      new FormerIds(tx).add(asset);
    }
    SaveRecord save = snapshot.orElse(SaveRecord.getDefaultInstance());
    tx.erasures().addFormer(save.getVm(), save.getUid(), asset.getLocation());
    snapshots.remove(id);
    for (Asset member : tx.sets().membersWithoutLabels(asset)) {
      tx.sets().remove(id, member.getId());
      if (member.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE) {
        tx.erasures().addFormer(save.getVm(), save.getUid(), member.getLocation());
      }
      if (SetRows.isFile(member)) {
        markFile(member, command, marked);
      } else {
        // The member was in use through its set, so its idle time starts now.
        AssetLastUse.record(tx, member.getId(), tx.wallSeconds());
      }
    }
  }

  /**
   * Deletes a file of a deleted set. A file that is still needed is skipped, and not reported as
   * refused.
   */
  private void markFile(Asset file, MarkDeleting ofSet, DeletionMarked.Builder marked) {
    // First, because countless deleted saves can have the file of a template.
    if (!tx.sets().holders(file.getId(), 1).isEmpty()) {
      return;
    }
    int refused = marked.getRefusedCount();
    mark(
        file.getId(),
        sparingDeletedSets(file.getId(), ofSet).toBuilder()
            .clearMinIdleSeconds()
            .clearEndLeases()
            .clearOnlyExpired()
            .build(),
        marked);
    if (marked.getRefusedCount() > refused) {
      marked.removeRefused(refused);
    }
  }

  private void purgeDeleted(String id, MarkDeleting command, DeletionMarked.Builder marked) {
    if (command.getPurgeDeleted() && new UndeleteHandler(tx).purgeAllOf(id)) {
      marked.setPurged(true);
    }
  }

  /**
   * Purges a marked asset at once, but keeps its metadata for undeleting. Returns whether its blob
   * will be deleted when the undelete period ends.
   */
  private boolean keepForUndelete(Asset asset, Optional<Standing> standing, MarkDeleting command) {
    new UndeleteHandler(tx).keep(asset, standing, command);
    tx.changes().purging(asset.getId());
    tx.sql.updateOne(PURGE, asset.getId());
    tx.counters()
        .assetRemoved(
            asset.getTypeValue(), AssetStatus.ASSET_STATUS_DELETING_VALUE, asset.getSizeBytes());
    return new BlobRelease(tx).goesWithDeleted(asset);
  }

  /** Refuses an asset that anything keeps, or whose rules now ask for a longer age. */
  private Optional<Refusal.Builder> checkedRefusal(
      String id, MarkDeleting command, AssetKeepers keepers) {
    return AssetRows.findUnlessDeleting(tx.sql, id)
        .filter(asset ->
            keepers.atAnyAge(asset).findFirst().isPresent()
                || (command.getReason() == MarkDeleting.Reason.REASON_GARBAGE
                    && keepers.policy().ageOf(asset).seconds() > command.getMinIdleSeconds()))
        .map(asset -> referenceRefusal(asset, command).orElse(refusal(id, Why.WHY_KEPT)));
  }

  /** Finds a reference that refuses the command, with or without a check. */
  private Optional<Refusal.Builder> referenceRefusal(AssetOrBuilder asset, MarkDeleting command) {
    String id = asset.getId();
    boolean collects = command.getReason() == MarkDeleting.Reason.REASON_GARBAGE;
    return AssetKeepers.references(tx, asset)
        .filter(keeper -> collects || AssetKeepers.refusesAnyDeletion(tx, id, keeper))
        .<Refusal.Builder>flatMap(keeper ->
            switch (keeper) {
              case Keeper.InChannel(var holder) ->
                  Stream.of(refusal(id, Why.WHY_IN_CHANNEL).setChannel(holder.channel()));
              case Keeper.InSet(String set) -> Stream.of(refusal(id, Why.WHY_IN_SET).setSetId(set));
              case Keeper.ForVm _ -> Stream.of(refusal(id, Why.WHY_KEPT_FOR_VM));
              case Keeper.Leased(int count) when !command.getEndLeases() ->
                  Stream.of(refusal(id, Why.WHY_LEASED).setLeaseCount(count));
              default -> Stream.empty();
            })
        .findFirst();
  }

  private void endLeases(Asset.Builder asset) {
    int ended = asset.getReferenceCount() == 0 ? 0 : tx.sql.update(END_LEASES, asset.getId());
    if (ended != asset.getReferenceCount()) {
      throw new RegistryException(
          "the registry is inconsistent: asset %s has a lease count of %d, but %d leases were found"
              .formatted(asset.getId(), asset.getReferenceCount(), ended));
    }
  }

  private static Refusal.Builder refusal(String id, Why why) {
    return Refusal.newBuilder().setAssetId(id).setWhy(why);
  }

  private record Blob(int backend, String location, int type, long sizeBytes) {}

  /**
   * Builds the audit event. If any assets were marked, it omits the refused ones, which the caller
   * did not name.
   */
  private static AuditedChange.@Nullable Builder event(DeletionMarked outcome) {
    if (outcome.getMarkedCount() > 0 || outcome.getRefusedCount() == 0) {
      return AuditEventDefinition.eventIfAny(
          outcome.getMarkedList().stream().map(Asset::getId).toList());
    }
    AuditedChange.Builder event =
        AuditEventDefinition.event(
            outcome.getRefusedList().stream().map(refused -> refused.getAssetId()).toList());
    return outcome.getPurged()
        ? event
        : event.setRefusal(outcome.getRefused(0).getWhy().name().substring("WHY_".length()));
  }
}
