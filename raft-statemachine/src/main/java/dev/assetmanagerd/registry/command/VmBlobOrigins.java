package dev.assetmanagerd.registry.command;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.model.BlobName;
import dev.assetmanagerd.registry.model.EntryContext;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.blob.DeletedAssetRows;
import dev.assetmanagerd.registry.table.blob.ErasureRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.vm.v1.Erasure;
import java.util.ArrayList;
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
record VmBlobOrigins(Sql sql, EntryContext time, String name) {
  static boolean isSecret(Asset asset) {
    return asset.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE;
  }

  /**
   * Files from before this Unix time belong to the VM's template. Saves count too, because those of
   * an imported VM predate its record.
   */
  long begin() {
    return saves().mapToLong(Asset::getCreatedAt).reduce(vms().get(name).getCreatedAt(), Math::min);
  }

  /** Returns the blobs of all members of the VM's saves, including the files of its image. */
  List<String> ofMembers() {
    SetRows sets = new SetRows(sql, time.formatLevel());
    return saves()
        .flatMap(save -> sets.members(save).stream())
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
    long createdAt = vms().get(name).getCreatedAt();
    return all().stream()
        .filter(location -> isUnique(location) && hasOnlySaveFilesSince(location, createdAt))
        .collect(Collectors.toSet());
  }

  /**
   * Returns the blobs that may be from an image or a template, between a recovery and its sweep. An
   * upload that the registry has lost may have the same blobs.
   */
  Set<String> sharedWithLostUploads() {
    if (vms().recoveryRecords().unswept().isEmpty()) {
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
    VmRecord vm = vms().get(name);
    long begin = vm.getOrigin().isEmpty() ? begin() : vm.getCreatedAt();
    return blob -> predates(blob, vm, begin);
  }

  /**
   * Prefers the times of assets to that in the blob's name, because a recovery sets the cluster
   * clock back.
   */
  private boolean predates(BlobName blob, VmRecord vm, long begin) {
    List<Asset> users = users(blob.location());
    if (users.isEmpty()) {
      return seemsInherited(blob, vm);
    }
    long oldest = users.stream().mapToLong(Asset::getCreatedAt).min().orElseThrow();
    // A restore gives an old manifest a new asset. A VM without an origin begins with its own save.
    boolean unclear =
        users.stream().noneMatch(VmBlobOrigins::isSecret)
            || (oldest == begin && !vm.getOrigin().isEmpty());
    return oldest < begin || (unclear && seemsInherited(blob, vm));
  }

  /** Only a VM's forks get the blobs that its guest wrote. */
  private boolean seemsInherited(BlobName blob, VmRecord vm) {
    return blob.clockMillis() <= vm.getFirstNumber()
        || new ErasureRows(sql, time)
            .formerUsers(blob.location()).stream()
                .anyMatch(other -> !other.equals(name) && !isForkOfThis(other));
  }

  private boolean isForkOfThis(String other) {
    return vms().find(other).filter(vm -> vm.getOrigin().equals("vm:" + name)).isPresent();
  }

  /** Erasing the last fork of an erased VM completes that VM's erasure. */
  private boolean isOfErasedOrigin(BlobName blob) {
    return vms().get(name).getOrigin().startsWith("vm:")
        && new ErasureRows(sql, time)
            .othersNaming(name, blob.location())
            .anyMatch(erasure -> listsAsGuestData(erasure, blob));
  }

  /**
   * An erasure can list a template's blob too. The assets that showed its age may be gone, so the
   * time in its name must also be after the start of the erased VM.
   */
  private boolean listsAsGuestData(Erasure erasure, BlobName blob) {
    return !erasure.getSparedLocationsList().contains(blob.location())
        && vms()
            .find(erasure.getName())
            .filter(vm -> ErasureRows.covers(erasure, vm))
            .filter(vm -> blob.clockMillis() > vm.getFirstNumber())
            .isPresent()
        && !new VmBlobOrigins(sql, time, erasure.getName()).predates().test(blob);
  }

  private Set<String> all() {
    Set<String> locations = new HashSet<>(new ErasureRows(sql, time).former(name));
    locations.addAll(ofMembers());
    saves().forEach(save -> locations.add(save.getLocation()));
    return locations;
  }

  /** Saves and packed templates get unique locations. */
  static boolean isUnique(String location) {
    return BlobName.parse(location).filter(BlobName::isUnique).isPresent();
  }

  private boolean hasOnlySaveFilesSince(String location, long begin) {
    List<Asset> users = users(location);
    return !users.isEmpty()
        && users.stream().allMatch(file -> isSecret(file) && file.getCreatedAt() >= begin);
  }

  /** Returns the live and the deleted assets that have this blob. */
  private List<Asset> users(String location) {
    List<Asset> users = new ArrayList<>();
    sql.list(
            "SELECT id FROM assets INDEXED BY assets_by_location WHERE location = ?",
            row -> row.text(1),
            location)
        .forEach(id -> users.add(asset(id)));
    new DeletedAssetRows(sql, time)
        .at(location)
        .forEach(file -> users.add(file.record().getAsset()));
    return users;
  }

  private Stream<Asset> saves() {
    return vms().snapshots().of(name).stream().map(this::asset);
  }

  private Asset asset(String id) {
    return AssetRows.find(sql, id).orElseThrow().build();
  }

  private VmRows vms() {
    return new VmRows(sql, time);
  }
}
