package dev.assetmanagerd.backup;

import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.recovery.RecoveryRecordFiles;
import dev.assetmanagerd.registry.RegistryDatabase;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.vm.RecoveryRecordRows;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.vm.v1.Erasure;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Result of checking that the blobs of a backup are in the store, with the right size. Those of
 * another backend count too, because a move of the store keeps their locations.
 *
 * @param checked number of checked blobs
 * @param missing how many of them are missing or have another size
 * @param locations of the first of those
 */
public record BackupBlobCheck(long checked, long missing, List<String> locations) {
  private static final int LOCATIONS_MAX = 1_000;

  /** Checks all blobs of a backup. */
  public static BackupBlobCheck of(UnpackedBackup backup, BlobStore store) throws IOException {
    List<Erasure> erasures = new RecoveryRecordFiles(store.files()).erasures();
    Set<String> erased =
        RegistryDatabase.inspect(
            backup.registry(), view -> erasedFrom(view, backup.manifest(), erasures));
    List<String> locations = new ArrayList<>();
    long[] counts = {0, 0};
    BackupBlobList.read(
        backup.blobs(),
        blob -> {
          if (blob.blob().backend() != StorageBackend.STORAGE_BACKEND_HTTP
              && !erased.contains(blob.blob().location())) {
            counts[0]++;
            if (!store.has(blob.blob().location(), blob.sizeBytes())) {
              counts[1]++;
              if (locations.size() < LOCATIONS_MAX) {
                locations.add(blob.blob().location());
              }
            }
          }
        });
    return new BackupBlobCheck(counts[0], counts[1], List.copyOf(locations));
  }

  /**
   * Returns the blobs that erasures have taken from a backup. If the backup's registry has applied
   * an erasure and still lists a spared blob, something else needs that blob. Times cannot decide
   * this, because a restored cluster makes backups before it has repeated the erasures.
   */
  private static Set<String> erasedFrom(
      RegistryView registry, BackupManifest manifest, List<Erasure> erasures) {
    long forgottenBefore =
        manifest.createdAt().minusMillis(RecoveryRecordRows.TOMBSTONE_MILLIS).getEpochSecond();
    Set<String> locations = new HashSet<>();
    for (Erasure erasure : erasures) {
      locations.addAll(erasure.getLocationsList());
      if (erasure.getErasedAt() >= forgottenBefore && !registry.erasures().hasSpared(erasure)) {
        locations.addAll(erasure.getSparedLocationsList());
      }
    }
    return locations;
  }
}
