package dev.assetmanagerd.registry.legacy;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.model.BlobName;
import dev.assetmanagerd.registry.transaction.Transaction;
import dev.assetmanagerd.vm.v1.Erasure;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Distinguishes the blobs that a VM's guest wrote from those that the VM got from an image or a
 * template. It reads the VM's assets, so an erasure must ask before it deletes them.
 */
record VmBlobOrigins(Transaction tx, String name) {
  static boolean isSecret(Asset asset) {
    return asset.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE;
  }

  /**
   * Files from before this Unix time belong to the VM's template. Saves count too, because those of
   * an imported VM predate its record.
   */
  long begin() {
    return saves()
        .mapToLong(Asset::getCreatedAt)
        .reduce(tx.vms().get(name).getCreatedAt(), Math::min);
  }

  /** Returns the blobs of all members of the VM's saves, including the files of its image. */
  List<String> ofMembers() {
    return saves()
        .flatMap(save -> tx.sets().members(save).stream())
        .map(Asset::getLocation)
        .distinct()
        .toList();
  }

  /**
   * Returns the blobs that certainly hold what the VM's guest wrote. Any other blob may belong to a
   * template or an image that a backup needs.
   */
  Set<String> writtenByGuest() {
    // Older saves may be those of an earlier VM with this name, and say nothing about this one.
    long createdAt = tx.vms().get(name).getCreatedAt();
    return all().stream()
        .filter(location -> isUnique(location) && hasOnlySaveFilesSince(location, createdAt))
        .collect(Collectors.toSet());
  }

  /**
   * Returns the blobs that may be from an image or a template, between a recovery and its sweep. An
   * upload that the registry has lost may have the same blobs.
   */
  Set<String> sharedWithLostUploads() {
    if (tx.recoveryRecords().unswept().isEmpty()) {
      return Set.of();
    }
    Predicate<BlobName> predates = predates();
    return all().stream()
        .flatMap(location -> BlobName.parse(location).stream())
        .filter(blob -> !blob.isUnique() || (predates.test(blob) && !isOfErasedOrigin(blob)))
        .map(BlobName::location)
        .collect(Collectors.toSet());
  }

  private Predicate<BlobName> predates() {
    VmRecord vm = tx.vms().get(name);
    long begin = vm.getOrigin().isEmpty() ? begin() : vm.getCreatedAt();
    return blob -> predates(blob, vm, begin);
  }

  /**
   * Prefers the times of assets to that in the blob's name, because a recovery sets the cluster
   * clock back.
   */
  private boolean predates(BlobName blob, VmRecord vm, long begin) {
    Users users = users(blob.location());
    if (users.count == 0) {
      return seemsInherited(blob, vm);
    }
    long oldest = users.oldest;
    // A restore gives an old manifest a new asset. A VM without an origin begins with its own save.
    boolean unclear = users.secret == 0 || (oldest == begin && !vm.getOrigin().isEmpty());
    return oldest < begin || (unclear && seemsInherited(blob, vm));
  }

  /** Only a VM's forks get the blobs that its guest wrote. */
  private boolean seemsInherited(BlobName blob, VmRecord vm) {
    return blob.clockMillis() <= vm.getFirstNumber()
        || erasures()
            .hasFormerUser(blob.location(), other -> !other.equals(name) && !isForkOfThis(other));
  }

  private boolean isForkOfThis(String other) {
    return tx.vms().find(other).filter(vm -> vm.getOrigin().equals("vm:" + name)).isPresent();
  }

  /** Erasing the last fork of an erased VM completes that VM's erasure. */
  private boolean isOfErasedOrigin(BlobName blob) {
    return tx.vms().get(name).getOrigin().startsWith("vm:")
        && erasures()
            .othersNaming(name, blob.location())
            .anyMatch(erasure -> listsAsGuestData(erasure, blob));
  }

  /**
   * An erasure can list a template's blob too. The assets that showed its age may be gone, so the
   * time in its name must also be after the start of the erased VM.
   */
  private boolean listsAsGuestData(Erasure erasure, BlobName blob) {
    return !erasure.getSparedLocationsList().contains(blob.location())
        && tx.vms()
            .find(erasure.getName())
            .filter(vm -> LegacyErasureRows.covers(erasure, vm))
            .filter(vm -> blob.clockMillis() > vm.getFirstNumber())
            .isPresent()
        && !new VmBlobOrigins(tx, erasure.getName()).predates().test(blob);
  }

  private Set<String> all() {
    Set<String> locations = new HashSet<>(erasures().former(name));
    locations.addAll(ofMembers());
    saves().forEach(save -> locations.add(save.getLocation()));
    return locations;
  }

  /** Saves and packed templates get unique locations. */
  static boolean isUnique(String location) {
    return BlobName.parse(location).filter(BlobName::isUnique).isPresent();
  }

  private boolean hasOnlySaveFilesSince(String location, long begin) {
    Users users = users(location);
    return users.count > 0 && users.secret == users.count && users.oldest >= begin;
  }

  /** Sums up the assets that have a blob. All VMs of a template can be among them. */
  private static final class Users {
    private long count;
    private long secret;
    private long oldest = Long.MAX_VALUE;

    void add(Asset asset) {
      count++;
      secret += isSecret(asset) ? 1 : 0;
      oldest = Math.min(oldest, asset.getCreatedAt());
    }
  }

  /** Looks at the live and the deleted assets that have this blob. */
  private Users users(String location) {
    Users users = new Users();
    tx.sql.each(
        "SELECT id FROM assets INDEXED BY assets_by_location WHERE location = ?",
        row -> users.add(asset(row.text(1))),
        location);
    tx.deleted().eachAt(location, file -> users.add(file.record().getAsset()));
    return users;
  }

  private LegacyErasureRows erasures() {
    return new LegacyErasureRows(tx.erasures());
  }

  private Stream<Asset> saves() {
    return tx.saves().of(name).stream().map(this::asset);
  }

  private Asset asset(String id) {
    return tx.asset(id).orElseThrow();
  }
}
