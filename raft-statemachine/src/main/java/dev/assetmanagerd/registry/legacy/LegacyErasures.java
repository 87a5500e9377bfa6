package dev.assetmanagerd.registry.legacy;

import static dev.assetmanagerd.registry.legacy.VmBlobOrigins.isSecret;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.log.v1.SetMember;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.model.BlobName;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.blob.DeletedAssetRows;
import dev.assetmanagerd.registry.table.blob.ErasureRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.registry.transaction.Transaction;
import dev.assetmanagerd.vm.v1.Erasure;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Erases VMs. Their blobs are deleted regardless of backups and undelete periods. */
public record LegacyErasures(Transaction tx, LegacyErasures.Deletions deletions) {
  /** The ordinary steps of a deletion. */
  public interface Deletions {
    /** Deletes the assets, except those that a set or a channel refers to. */
    void delete(List<String> ids);

    void purge(DeletedAssetRows.Deletion deletion);
  }

  /** How long a host may use a presigned upload request. */
  private static final long UPLOAD_SECONDS = 600;

  /** The store's record of an erasure lists at most this many of the blobs that forks need. */
  private static final int MAX_KEPT_IN_STORE = 1000;

  /** Erases the saves and blobs of a deleted VM. */
  public Erasure.Builder eraseBlobs(VmRows vms, String name, int backend) {
    LegacyErasureRows older = new LegacyErasureRows(tx.erasures());
    VmRecord vm = vms.get(name);
    List<String> saves = vms.saves().of(name);
    VmBlobOrigins origins = new VmBlobOrigins(tx, name);
    long begin = origins.begin();
    boolean lasting = tx.has(FormatFeature.LASTING_ERASURE);
    if (lasting) {
      // Erasing again also removes blobs that have reappeared in the store.
      tx.erasures()
          .lastOf(name)
          .filter(last -> LegacyErasureRows.covers(last, vm))
          .ifPresent(last ->
              last.getLocationsList()
                  .forEach(location -> tx.erasures().addFormer(name, "", location)));
    }
    Set<String> spared = origins.sharedWithLostUploads();
    purgeDeletedSaves(name, older.former(name));
    deletions.delete(saves);
    Erasure.Builder erasure =
        Erasure.newBuilder()
            .setName(name)
            .setRevision(vm.getDeletedRevision())
            .addAllEndedClaims(vm.getEndedClaimsList())
            .setErasedAt(tx.wallSeconds())
            .setUid(lasting ? VmRows.uid(name, vm) : "")
            .addAllHosts(vm.getFormerOwnersList());
    for (String location : older.former(name)) {
      boolean reserved = tx.blobs().reserved(backend, location);
      boolean released = releaseUnlessNeeded(backend, location);
      // A blob at a plain location may be an imported save, so the forks that keep it are reported.
      boolean ofTemplate = spared.contains(location) && VmBlobOrigins.isUnique(location);
      if (released && spared.contains(location)) {
        erasure.addSparedLocations(location);
      } else if (released) {
        condemn(backend, location);
        erasure.addLocations(location);
        if (lasting && (reserved || isRecent(location))) {
          erasure.addRecentLocations(location).setUploading(erasure.getUploading() || reserved);
        }
      } else if (!ofTemplate
          && (!filesAt(location, begin).isEmpty()
              || tx.deleted().filesAt(location).stream()
                  .map(file -> file.record().getAsset())
                  .anyMatch(file -> isSecret(file) && file.getCreatedAt() >= begin))) {
        erasure.addKeptLocations(location);
      }
    }
    return erasure;
  }

  private boolean isRecent(String location) {
    return BlobName.parse(location)
        .filter(BlobName::isUnique)
        .filter(name ->
            name.number() - BlobName.FIRST_UNIQUE + UPLOAD_SECONDS >= tx.clockMillis() / 1000)
        .isPresent();
  }

  /** Repeats an erasure from the store. */
  public void recover(Erasure erasure, int backend) {
    String name = erasure.getName();
    VmRows vms = tx.vms();
    ErasureRows rows = tx.erasures();
    LegacyErasureRows older = new LegacyErasureRows(rows);
    boolean covered =
        vms.find(name).filter(vm -> LegacyErasureRows.covers(erasure, vm)).isPresent()
            || hasOnlyOlderSaves(vms, erasure);
    if (covered) {
      vms.delete(name);
      vms.put(
          name,
          vms.get(name).toBuilder()
              .setRevision(erasure.getRevision())
              .setDeletedRevision(erasure.getRevision()));
    }
    boolean thorough = tx.has(FormatFeature.ERASURE_OF_UNKNOWN_SAVES);
    boolean listsAllKept = erasure.getKeptLocationsCount() < MAX_KEPT_IN_STORE;
    VmBlobOrigins origins = new VmBlobOrigins(tx, name);
    Set<String> own = covered && thorough && listsAllKept ? origins.writtenByGuest() : Set.of();
    Set<String> erased = Set.copyOf(erasure.getLocationsList());
    List<String> members = new ArrayList<>(thorough ? origins.ofMembers() : List.of());
    members.addAll(erasure.getSparedLocationsList());
    Set<String> condemnedBefore =
        Stream.concat(older.former(name).stream(), members.stream())
            .filter(location -> tx.blobs().condemned(backend, location))
            .collect(Collectors.toSet());
    List<SetMember> ofDeletedSaves =
        purgeDeletedSaves(name, covered ? older.former(name) : erasure.getLocationsList());
    if (thorough) {
      members.addAll(purgeLooseFiles(ofDeletedSaves));
    }
    deletions.delete(
        vms.saves().of(name).stream()
            .filter(id -> vms.saves().hasExpired(id))
            .filter(id ->
                covered || erased.contains(AssetRows.find(tx.sql, id).orElseThrow().getLocation()))
            .toList());
    boolean unswept = vms.recoveryRecords().unswept().isPresent();
    for (String location : erasure.getLocationsList()) {
      // A lost upload that is newer than the erasure may have the same plain location.
      boolean released =
          (unswept && !VmBlobOrigins.isUnique(location))
              ? releaseUnlessNeeded(backend, location)
              : eraseUnlessNeeded(backend, location);
      if (!released && thorough) {
        rows.addFormer(name, "", location); // for the erasure of the VM that still needs it
      }
    }
    for (String location : erasure.getSparedLocationsList()) {
      if (!releaseUnlessNeeded(backend, location)) {
        rows.addFormer(name, "", location);
      }
    }
    if (covered && thorough) {
      // The original erasure may not have known all saves. Backups and leases must not keep those.
      Set<String> ofForks = Set.copyOf(erasure.getKeptLocationsList());
      for (String location : older.former(name)) {
        boolean unknown = own.contains(location) && !ofForks.contains(location);
        if (!erased.contains(location) && (unknown || older.isErasedByAnother(name, location))) {
          eraseUnlessNeeded(backend, location);
        }
      }
    }
    // Blobs that the original erasure does not list may belong to a fork that is not recovered yet,
    // or to a newer image. They are left to a sweep, which runs only after the recovery.
    for (String location : Stream.concat(older.former(name).stream(), members.stream()).toList()) {
      if (!erased.contains(location) && !condemnedBefore.contains(location)) {
        tx.sql.update(
            "DELETE FROM blob_tombstones WHERE location = ? AND state = {CONDEMNED}", location);
      }
    }
    rows.add(erasure.toBuilder(), tx.wallSeconds());
  }

  /**
   * Whether all of the VM's saves predate the erasure. Compares times, not revisions, because an
   * erasure made after a registry rollback can have a lower revision than older saves in a backup.
   */
  private boolean hasOnlyOlderSaves(VmRows vms, Erasure erasure) {
    String name = erasure.getName();
    List<String> saves = vms.saves().kept(name);
    return tx.has(FormatFeature.ERASURE_OF_OLDER_SAVES)
        && !saves.isEmpty()
        && VmRows.uid(name, vms.get(name)).equals(erasure.getUid())
        && saves.stream()
            .allMatch(id ->
                AssetRows.find(tx.sql, id).orElseThrow().getCreatedAt() < erasure.getErasedAt());
  }

  /** Returns the members of the purged saves. */
  @CanIgnoreReturnValue
  private List<SetMember> purgeDeletedSaves(String name, List<String> locations) {
    List<SetMember> members = new ArrayList<>();
    for (String location : locations) {
      for (DeletedAssetRows.Deletion save : tx.deleted().mentioning(name, location)) {
        if (save.record().getSnapshot().getVm().equals(name)) {
          deletions.purge(save);
          members.addAll(save.record().getMembersList());
        }
      }
    }
    return members;
  }

  /**
   * Purges the deleted files that no set lists any more, and returns their blobs. Otherwise, the
   * end of their undelete period would delete those.
   */
  private List<String> purgeLooseFiles(List<SetMember> members) {
    List<String> locations = new ArrayList<>();
    for (SetMember member : members) {
      for (DeletedAssetRows.Deletion file :
          tx.deleted().ofId(member.getAssetId(), Long.MAX_VALUE)) {
        Asset asset = file.record().getAsset();
        if (SetRows.isFile(asset) && !tx.deleted().isInDeletedSet(asset.getId())) {
          deletions.purge(file);
          locations.add(asset.getLocation());
        }
      }
    }
    return locations;
  }

  @CanIgnoreReturnValue
  private boolean eraseUnlessNeeded(int backend, String location) {
    boolean released = releaseUnlessNeeded(backend, location);
    if (released) {
      condemn(backend, location);
    }
    return released;
  }

  /**
   * Deletes the save files that use a blob, and stops keeping it for backups. Returns false if
   * another set or asset needs the blob.
   */
  @CanIgnoreReturnValue
  private boolean releaseUnlessNeeded(int backend, String location) {
    deletions.delete(filesAt(location, 0)); // files that were kept only by a lease
    tx.deleted().filesAt(location).stream()
        .filter(file ->
            isSecret(file.record().getAsset())
                && !tx.deleted().isInDeletedSet(file.record().getAsset().getId()))
        .forEach(file -> deletions.purge(file));
    if (tx.blobs().used(backend, location) || tx.deleted().holds(backend, location)) {
      return false;
    }
    for (String table : List.of("kept_blobs", "unlisted_blobs")) {
      tx.sql.update("DELETE FROM " + table + " WHERE location = ?", location);
    }
    return true;
  }

  private List<String> filesAt(String location, long createdSince) {
    return tx.sql.texts(
        "SELECT id FROM assets INDEXED BY assets_by_location WHERE location = ? AND type = {SNAPSHOT_FILE} AND status <> {DELETING} AND created_at >= ? ORDER BY +id",
        location,
        createdSince);
  }

  /** Marks a blob for deletion even if it is reserved. The upload that reserved it must restart. */
  private void condemn(int backend, String location) {
    tx.sql.update("DELETE FROM blob_reservations WHERE location = ?", location);
    tx.blobs().condemn(backend, location);
  }
}
