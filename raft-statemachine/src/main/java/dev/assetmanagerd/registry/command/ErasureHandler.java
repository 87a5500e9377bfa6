package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.EraseVm;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.RemoveVm;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.audit.Audit;
import dev.assetmanagerd.registry.model.EntryTime;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.registry.model.Outcomes;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.BlobRows;
import dev.assetmanagerd.registry.table.DeletedRows;
import dev.assetmanagerd.registry.table.ErasureRows;
import dev.assetmanagerd.registry.table.StoreRows;
import dev.assetmanagerd.registry.table.VmRows;
import dev.assetmanagerd.vm.v1.Erasure;
import java.util.List;

/** Erases VMs. Neither a backup nor the time for undeleting keeps their blobs. */
final class ErasureHandler {
  static final RegistryFeature<ErasureHandler> FEATURE =
      new RegistryFeature<>(
          ErasureHandler::new,
          List.of(
              command(
                  EraseVm.class, Feature.VMS, Audit.id(EraseVm::getName), ErasureHandler::erase)),
          List.of(ErasureRows.FORMER_BLOBS, ErasureRows.TABLE));

  private final Sql sql;
  private final VmHandler vmHandler;
  private final DeletionHandler deletions;
  private final UndeleteHandler undeletes;
  private final BlobRows blobs;

  ErasureHandler(HandlerContext context) {
    this.sql = context.sql();
    this.vmHandler = new VmHandler(context);
    this.deletions = new DeletionHandler(context);
    this.undeletes = new UndeleteHandler(context);
    this.blobs = new BlobRows(sql);
  }

  private Outcome erase(EraseVm command, EntryTime time) {
    VmRows vms = new VmRows(sql, time);
    String name = command.getName();
    if (command.getBackendValue() <= 0) {
      return Outcomes.invalid("backend", "the blobs have no storage backend");
    }
    if (vms.find(name).isEmpty()) {
      return VmHandler.unknown(name);
    }
    if (new StoreRows(sql, time).state().hasRunning()) {
      return Outcomes.rejected(
          Rule.RULE_STORE_MOVE,
          "erase",
          "the store is being moved, and would keep copies; finish or abort the move");
    }
    Outcome outcome = VmHandler.changed(List.of());
    if (vms.live(name).isPresent()) {
      outcome =
          vmHandler.remove(
              RemoveVm.newBuilder().setName(name).setForce(command.getForce()).build(), time);
    } else if (!vms.get(name).getDeleted()) {
      vms.delete(name);
    }
    if (!outcome.hasRejection()) {
      vms.notes().changed(name); // so that the store gets a list of blobs for each erasure
      new ErasureRows(sql, time).add(eraseBlobs(vms, name, command.getBackendValue(), time));
    }
    return outcome;
  }

  private Erasure.Builder eraseBlobs(VmRows vms, String name, int backend, EntryTime time) {
    ErasureRows rows = new ErasureRows(sql, time);
    DeletedRows deleted = new DeletedRows(sql, time);
    VmRecord vm = vms.get(name);
    List<String> saves = vms.snapshots().of(name);
    // Older files are from its template. The saves of an imported VM are older than its record.
    long begin =
        saves.stream()
            .mapToLong(id -> AssetRows.find(sql, id).orElseThrow().getCreatedAt())
            .reduce(vm.getCreatedAt(), Math::min);
    // Deleted saves go first, or they would keep their files.
    for (String location : rows.former(name)) {
      deleted.at(location).stream()
          .filter(save -> save.record().getSnapshot().getVm().equals(name))
          .forEach(save -> undeletes.purge(deleted, save, time));
    }
    delete(saves, time);
    Erasure.Builder erasure =
        Erasure.newBuilder()
            .setName(name)
            .setRevision(vm.getDeletedRevision())
            .addAllEndedClaims(vm.getEndedClaimsList())
            .setErasedAt(time.wallSeconds())
            .addAllHosts(vm.getFormerOwnersList());
    for (String location : rows.former(name)) {
      delete(filesAt(location, 0), time); // those that only a lease has kept
      deleted.at(location).stream()
          .filter(
              file ->
                  isSecret(file.record().getAsset())
                      && !deleted.isInDeletedSet(file.record().getAsset().getId()))
          .forEach(file -> undeletes.purge(deleted, file, time));
      if (!blobs.used(backend, location) && !deleted.holds(backend, location)) {
        condemn(backend, location);
        erasure.addLocations(location);
      } else if (!filesAt(location, begin).isEmpty()
          || deleted.at(location).stream()
              .map(file -> file.record().getAsset())
              .anyMatch(file -> isSecret(file) && file.getCreatedAt() >= begin)) {
        erasure.addKeptLocations(location);
      }
    }
    return erasure;
  }

  private static boolean isSecret(Asset asset) {
    return asset.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE;
  }

  private List<String> filesAt(String location, long createdSince) {
    return sql.list(
        "SELECT id FROM assets INDEXED BY assets_by_location WHERE location = ? AND type = 7 AND status <> 3 AND created_at >= ? ORDER BY +id",
        row -> row.text(1),
        location,
        createdSince);
  }

  /** An asset that a set or a channel has stays. */
  private void delete(List<String> ids, EntryTime time) {
    var unused =
        deletions.mark(
            MarkDeleting.newBuilder()
                .addAllAssetIds(ids)
                .setEndLeases(true)
                .setReason(MarkDeleting.Reason.REASON_REQUESTED)
                .build(),
            time);
  }

  /** An upload that has reserved the blob begins again. */
  private void condemn(int backend, String location) {
    for (String table : List.of("kept_blobs", "unlisted_blobs", "blob_reservations")) {
      sql.update("DELETE FROM " + table + " WHERE location = ?", location);
    }
    blobs.condemn(backend, location);
  }
}
