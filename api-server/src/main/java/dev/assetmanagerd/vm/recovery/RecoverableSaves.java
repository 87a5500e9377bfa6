package dev.assetmanagerd.vm.recovery;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import com.google.common.collect.Maps;
import com.google.common.util.concurrent.UncheckedExecutionException;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.SetMember;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.storage.blob.BlobListing;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.blob.Sha256;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds out which saves of a recovery record the store can still provide. Thread-safe; blocks. */
final class RecoverableSaves {
  private static final int MAX_REMEMBERED = 10_000;

  private final RegistryAccess registry;
  private final BlobReader blobs;
  private final StorageBackend backend;
  private final Optional<BlobListing> listing;

  /** By location. Many VMs share the files of their image. */
  private final Cache<String, Boolean> present =
      CacheBuilder.newBuilder().maximumSize(MAX_REMEMBERED).build();

  RecoverableSaves(
      RegistryAccess registry,
      BlobReader blobs,
      StorageBackend backend,
      Optional<BlobListing> listing) {
    this.listing = listing;
    this.registry = registry;
    this.blobs = blobs;
    this.backend = backend;
  }

  /** The files of a record, by the references that its saves have to them. */
  static Map<SetMember, DeletedRecord> byMember(RecoveryRecord record) {
    Map<SetMember, DeletedRecord> members = new LinkedHashMap<>();
    for (DeletedRecord file : record.getMembersList()) {
      members.put(
          SetMember.newBuilder()
              .setAssetId(file.getAsset().getId())
              .setChecksum(file.getAsset().getChecksum())
              .build(),
          file);
    }
    return members;
  }

  /** The blobs of a record, without those of images. */
  static Set<String> ownLocations(RecoveryRecord record) {
    return Stream.concat(
            record.getSavesList().stream(),
            record.getMembersList().stream()
                .filter(file -> file.getAsset().getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE))
        .map(part -> part.getAsset().getLocation())
        .collect(Collectors.toSet());
  }

  static boolean isIntact(DeletedRecord asset) {
    return asset.getAsset().getStatus() != AssetStatus.ASSET_STATUS_ERROR;
  }

  static boolean hasDamagedHead(RecoveryRecord record) {
    return record.getSavesCount() > 0 && !isIntact(record.getSaves(0));
  }

  /**
   * Saves the requests for a VM's blobs if the listing shows all of them. The listing is some
   * minutes old, so it is no guide to the fallbacks of a damaged VM, whose blobs are deleted all
   * the time.
   */
  void consultListing(RecoveryRecord record) {
    List<Asset> assets =
        Stream.concat(record.getSavesList().stream(), record.getMembersList().stream())
            .map(DeletedRecord::getAsset)
            .filter(asset -> Sha256.isLocationOfAny(asset.getLocation()))
            .toList();
    if (listing.isPresent()
        && assets.stream()
            .allMatch(asset ->
                listing.get().has(asset.getLocation(), asset.getSizeBytes())
                    && !wasDamaged(asset))) {
      assets.forEach(asset -> present.asMap().putIfAbsent(asset.getLocation(), true));
    }
  }

  /** Gives each missing file, and each save that needs one, the status ERROR. */
  RecoveryRecord checked(RecoveryRecord record) throws IOException {
    RecoveryRecord.Builder checked = record.toBuilder();
    for (DeletedRecord.Builder file : checked.getMembersBuilderList()) {
      check(file.getAssetBuilder(), true);
    }
    Set<SetMember> intact =
        Maps.filterValues(byMember(checked.build()), RecoverableSaves::isIntact).keySet();
    for (DeletedRecord.Builder save : checked.getSavesBuilderList()) {
      check(save.getAssetBuilder(), intact.containsAll(save.getMembersList()));
    }
    return checked.build();
  }

  /** If all saves of a VM are damaged, adds the newest replaced save that the store still has. */
  RecoveryRecord withReplacedIfNoneIntact(RecoveryRecord state, List<RecoveryRecord> records)
      throws IOException {
    if (state.getSavesCount() == 0
        || checked(state).getSavesList().stream().anyMatch(RecoverableSaves::isIntact)) {
      return state;
    }
    String uid = VmRows.uid(state.getName(), state.getRecord());
    for (RecoveryRecord record : records) {
      if (VmRows.uid(record.getName(), record.getRecord()).equals(uid)) {
        RecoveryRecord replaced = checked(record.getReplaced());
        Optional<DeletedRecord> newest =
            replaced.getSavesList().stream()
                .filter(RecoverableSaves::isIntact)
                .max(Comparator.comparingLong(save -> save.getSnapshot().getNumber()));
        if (newest.isPresent()) {
          return RecoveryRecordMerge.withFallbacks(state, replaced, newest.get()::equals);
        }
      }
    }
    return state;
  }

  /**
   * If a diverged VM has a damaged save, all its saves become checkpoints. Any of them may be all
   * that is left of a history, and the blobs of the damaged ones may still arrive.
   */
  RecoveryRecord withIntactCheckpoints(RecoveryRecord state) throws IOException {
    if (!state.getRecord().getDiverged() || !needsFallbacks(state)) {
      return state;
    }
    RecoveryRecord.Builder changed = state.toBuilder();
    List<DeletedRecord> saves = checked(state).getSavesList();
    for (int i = 1; i < saves.size(); i++) {
      DeletedRecord save = saves.get(i);
      if (!RecoveryRecordMerge.isCheckpoint(save)) {
        String name =
            isIntact(save)
                ? "intact " + Instant.ofEpochSecond(save.getAsset().getCreatedAt())
                : "damaged " + save.getSnapshot().getNumber();
        changed.getSavesBuilder(i).getSnapshotBuilder().getNoteBuilder().setCheckpoint(name);
      }
    }
    return changed.build();
  }

  /** Whether the latest save of a history may be damaged. */
  boolean needsFallbacks(RecoveryRecord state) throws IOException {
    RecoveryRecord checked = checked(state);
    return state.getRecord().getDiverged()
        ? !checked.getSavesList().stream().allMatch(RecoverableSaves::isIntact)
        : hasDamagedHead(checked);
  }

  /** Also sets the backend, because the store may be a copy of another kind. */
  private void check(Asset.Builder asset, boolean hasMembers) throws IOException {
    if (asset.getBackend() != StorageBackend.STORAGE_BACKEND_HTTP) {
      asset
          .setBackend(backend)
          .setStatus(
              hasMembers && isPresent(asset.build())
                  ? AssetStatus.ASSET_STATUS_AVAILABLE
                  : AssetStatus.ASSET_STATUS_ERROR);
    }
  }

  private boolean isPresent(Asset asset) throws IOException {
    try {
      return present.get(
          asset.getLocation(),
          () ->
              blobs.has(asset.getLocation(), asset.getSizeBytes())
                  && (!wasDamaged(asset) || hasRightBytes(asset)));
    } catch (ExecutionException | UncheckedExecutionException e) {
      throw Await.asIoOrThrow(Objects.requireNonNull(e.getCause()));
    }
  }

  private boolean wasDamaged(Asset asset) {
    Asset registered = registry.readLocal(view -> view.asset(asset.getId())).orElse(asset);
    return asset.getStatus() == AssetStatus.ASSET_STATUS_ERROR
        || registered.getStatus() == AssetStatus.ASSET_STATUS_ERROR;
  }

  private boolean hasRightBytes(Asset asset) throws IOException {
    try (ReadableByteChannel bytes = blobs.open(asset.getLocation(), 0)) {
      return Hashing.sha256(bytes).digest().hex().equals(asset.getChecksum());
    }
  }
}
