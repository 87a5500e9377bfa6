package dev.assetmanagerd.backup;

import com.google.common.collect.HashMultimap;
import com.google.common.collect.SetMultimap;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.registry.RegistryDatabase;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.blob.BlobQueries;
import dev.assetmanagerd.registry.table.blob.ErasureRows;
import dev.assetmanagerd.storage.blob.BlobListing;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.FingerprintSet;
import dev.assetmanagerd.vm.recovery.RecoveryRecordFiles;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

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

  /** With more blobs than this, listing the store is quicker than looking for each. */
  private static final int FEW_BLOBS = 1_000;

  /** So many absent blobs share one reading of the store's erasures. */
  private static final int ABSENT_MAX = 100_000;

  /** Checks all blobs of a backup, except those that a restore would not miss. */
  public static BackupBlobCheck of(UnpackedBackup backup, BlobStore store) throws IOException {
    Search search = new Search(backup, store);
    BackupBlobList.read(backup.blobs(), search::add);
    search.explainAbsent();
    return new BackupBlobCheck(
        search.present + search.missing, search.missing, List.copyOf(search.locations));
  }

  private static final class Search {
    private final UnpackedBackup backup;
    private final BlobStore store;
    private final List<String> absent = new ArrayList<>();
    private final List<String> locations = new ArrayList<>();
    private @Nullable BlobListing listing;
    private long present;
    private long missing;

    Search(UnpackedBackup backup, BlobStore store) {
      this.backup = backup;
      this.store = store;
    }

    void add(BlobQueries.StoredBlob blob) throws IOException {
      String location = blob.blob().location();
      if (blob.blob().backend() == StorageBackend.STORAGE_BACKEND_HTTP) {
        return;
      }
      if (listing == null && present == FEW_BLOBS) {
        listing = BlobListing.of(store, () -> {});
      }
      if ((listing != null && listing.has(location, blob.sizeBytes()))
          || store.has(location, blob.sizeBytes())) {
        present++;
      } else {
        absent.add(location);
      }
      if (absent.size() == ABSENT_MAX) {
        explainAbsent();
      }
    }

    void explainAbsent() throws IOException {
      List<String> needed = absent.isEmpty() ? List.of() : neededAmong(absent, backup, store);
      missing += needed.size();
      needed.stream().limit(LOCATIONS_MAX - locations.size()).forEach(locations::add);
      absent.clear();
    }
  }

  private static List<String> neededAmong(
      List<String> absent, UnpackedBackup backup, BlobStore store) throws IOException {
    Set<String> wanted = Set.copyOf(absent);
    // A uid that does not fit only makes its VM's blobs count as missing.
    FingerprintSet erasedUids = new FingerprintSet(FingerprintSet.CAPACITY);
    SetMultimap<String, String> erasedWith = HashMultimap.create();
    new RecoveryRecordFiles(store.files())
        .eachErasure(erasure -> {
          ErasureRows.uids(erasure).forEach(erasedUids::add);
          ErasureRows.released(erasure).stream()
              .filter(wanted::contains)
              .forEach(location -> erasedWith.put(location, erasure.getName()));
        });
    erasedUids.seal();
    return RegistryDatabase.inspect(
        backup.registry(),
        view ->
            absent.stream()
                .filter(location -> isNeeded(view, location, erasedUids, erasedWith.get(location)))
                .toList());
  }

  /**
   * Whether anything in the backup needs a blob, besides saves that have expired or were erased.
   *
   * @param erasedWith the names whose erasures have taken the blob
   */
  private static boolean isNeeded(
      RegistryView view, String location, FingerprintSet erasedUids, Set<String> erasedWith) {
    // The forks that shared it had all been deleted by then.
    boolean wentWithWriter =
        !erasedWith.isEmpty()
            && view.blobs()
                .writers()
                .of(location)
                .filter(writer -> erasedUids.contains(writer.getUid()))
                .isPresent();
    return view.blobs()
        .isNeeded(
            location,
            save ->
                wentWithWriter
                    || erasedWith.contains(save.getVm())
                    || erasedUids.contains(
                        save.getUid().isEmpty()
                            ? view.saves().vms().uid(save.getVm())
                            : save.getUid()));
  }
}
