package dev.assetmanagerd.raft.propose;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Ulids;
import dev.assetmanagerd.log.v1.Command;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;

/** Adds missing ids and times to commands. Values set by the caller stay. Thread-safe. */
final class CommandIdAssigner {
  /** Placeholder for the id in a backup's location. */
  private static final String BACKUP_ID_PLACE = "{id}";

  private final Ulids ulids;

  CommandIdAssigner(Ulids ulids) {
    this.ulids = ulids;
  }

  Command fillIn(Command command, long nowMillis) {
    Command.Builder filled = command.toBuilder();
    UnaryOperator<String> orNew = id -> id.isEmpty() ? ulids.next(nowMillis) : id;
    switch (command.getKindCase()) {
      case REGISTER_ASSET -> {
        Asset.Builder asset = filled.getRegisterAssetBuilder().getAssetBuilder();
        long nowSeconds = TimeUnit.MILLISECONDS.toSeconds(nowMillis);
        asset.setId(orNew.apply(asset.getId()));
        if (asset.getCreatedAt() == 0) {
          asset.setCreatedAt(nowSeconds);
        }
        if (asset.getLastAccessedAt() == 0) {
          asset.setLastAccessedAt(nowSeconds);
        }
      }
      case ACQUIRE_LEASES -> {
        var leases = filled.getAcquireLeasesBuilder();
        if (leases.getLeaseIdsCount() == 0) {
          leases.getAssetIdsList().forEach(asset -> leases.addLeaseIds(ulids.next(nowMillis)));
        }
      }
      case ACQUIRE_ASSET -> {
        var lease = filled.getAcquireAssetBuilder();
        lease.setLeaseId(orNew.apply(lease.getLeaseId()));
      }
      case OPEN_SESSION -> {
        var session = filled.getOpenSessionBuilder();
        session.setSessionId(orNew.apply(session.getSessionId()));
      }
      case RESERVE_BLOB -> {
        var reservation = filled.getReserveBlobBuilder();
        reservation.setReservationId(orNew.apply(reservation.getReservationId()));
      }
      case RESERVE_UNIQUE_BLOBS ->
          filled
              .getReserveUniqueBlobsBuilder()
              .getBlobsBuilderList()
              .forEach(blob -> blob.setReservationId(orNew.apply(blob.getReservationId())));
      case OPEN_UPLOAD -> {
        var upload = filled.getOpenUploadBuilder();
        upload.setUploadId(orNew.apply(upload.getUploadId()));
      }
      case REQUEST_BUILD -> {
        var build = filled.getRequestBuildBuilder();
        build.setSuggestedAssetId(orNew.apply(build.getSuggestedAssetId()));
      }
      case BEGIN_BACKUP -> {
        var backup = filled.getBeginBackupBuilder();
        if (backup.getBackupId().isEmpty()) {
          String id = ulids.next(nowMillis);
          backup.setBackupId(id).setLocation(backup.getLocation().replace(BACKUP_ID_PLACE, id));
        }
      }
      default -> {
        return command;
      }
    }
    return filled.build();
  }
}
