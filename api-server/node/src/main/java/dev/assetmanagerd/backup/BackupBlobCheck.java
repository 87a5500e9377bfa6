package dev.assetmanagerd.backup;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.recovery.RecoveryRecordFiles;
import dev.assetmanagerd.registry.RegistryDatabase;
import dev.assetmanagerd.registry.table.blob.ErasureRows;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.vm.v1.Erasure;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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
    Set<String> erased = erasedFrom(backup, new RecoveryRecordFiles(store.files()).erasures());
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
   * Returns the blobs that erasures have taken from a backup: all that they list, except those that
   * were uploaded again. The backup's own time cannot decide this, because a restored cluster can
   * still list blobs that were erased before.
   */
  private static Set<String> erasedFrom(UnpackedBackup backup, List<Erasure> erasures) {
    Map<String, Long> erasedAt = new HashMap<>();
    for (Erasure erasure : erasures) {
      // Older programs recorded no time.
      long time = erasure.getErasedAt() == 0 ? Long.MAX_VALUE : erasure.getErasedAt();
      Iterables.concat(erasure.getLocationsList(), erasure.getSparedLocationsList())
          .forEach(location -> erasedAt.merge(location, time, Math::max));
    }
    return RegistryDatabase.inspect(
        backup.registry(),
        view -> {
          ErasureRows rows = view.erasures();
          return Set.copyOf(
              Maps.filterEntries(
                      erasedAt, last -> !rows.hasNewerAsset(last.getKey(), last.getValue()))
                  .keySet());
        });
  }
}
