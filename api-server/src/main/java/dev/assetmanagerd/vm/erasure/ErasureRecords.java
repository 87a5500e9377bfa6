package dev.assetmanagerd.vm.erasure;

import com.google.common.collect.Iterables;
import com.google.common.collect.Lists;
import com.google.common.hash.Hashing;
import com.google.common.primitives.Ints;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.CondemnBlobs;
import dev.assetmanagerd.registry.table.blob.ErasureRows;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.QuarantineName;
import dev.assetmanagerd.vm.v1.Erasure;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The store's record of each erasure, in {@code .notes/erased/NAME@HASH}. A file never changes, and
 * its name follows from its content, so one listing shows what either side lacks. This is stored
 * format. Thread-safe; blocks.
 *
 * @param backend of the store in use
 */
public record ErasureRecords(
    RegistryAccess registry, BlobStore store, Supplier<StorageBackend> backend) {
  /** A presigned upload must begin within ten minutes. The rest is for its transfer. */
  public static final Duration UPLOAD_WINDOW = Duration.ofHours(1);

  static final String DIRECTORY = ".notes/erased/";

  /** A larger erasure has several files, because each must fit into one command. */
  private static final int LOCATIONS_PER_FILE = 1000;

  /** Keeps the hash below the sequences of recovery records, so the files go with the last one. */
  private static final int HASH_BITS = 43;

  private static final int PAGE = 256;

  /** Returns when the store has recorded the erasure. */
  public void write(Erasure erasure) throws IOException {
    for (Erasure part : parts(erasure)) {
      store.files().put(fileOf(part), StoredMessages.encode(part));
    }
  }

  /**
   * Deletes the quarantined copies of the erased blobs. The registry forgets which VM a deleted
   * blob belonged to, so this also deletes the copies of all blobs that nothing refers to. After a
   * recovery, a lost upload may need those, so they wait for the requested sweep.
   */
  public void deleteQuarantined(Erasure erasure) throws IOException {
    Set<String> erased = Set.copyOf(ErasureRows.released(erasure));
    boolean onHold = registry.readLocal(view -> view.recoveryRecords().unswept().isPresent());
    deleteQuarantined(
        location -> erased.contains(location) || (!onHold && isUnreferenced(location)));
  }

  /** For the requested sweep after a recovery. */
  public void deleteUnreferencedQuarantined() throws IOException {
    deleteQuarantined(this::isUnreferenced);
  }

  private void deleteQuarantined(Predicate<String> locations) throws IOException {
    for (String file : store.files().list(QuarantineName.DIRECTORY + "/")) {
      if (QuarantineName.locationOf(file.substring(file.indexOf('/') + 1))
          .filter(locations)
          .isPresent()) {
        store.files().delete(file);
      }
    }
  }

  private boolean isUnreferenced(String location) {
    return !registry
        .readLocal(view -> view.blobs().unreferenced(backend.get(), List.of(location)))
        .isEmpty();
  }

  /** A page of the registry's erasures. */
  public List<Erasure> after(long number) {
    return registry.readLocal(view -> view.erasures().after(number, PAGE));
  }

  /** Has the leader delete these blobs, except those that something needs. */
  public void condemn(List<String> locations) {
    for (List<String> some : Lists.partition(locations, LOCATIONS_PER_FILE)) {
      registry.proposeInTerm(
          0,
          Command.newBuilder()
              .setCondemnBlobs(
                  CondemnBlobs.newBuilder().setBackend(backend.get()).addAllLocations(some)));
    }
  }

  static List<Erasure> parts(Erasure erasure) {
    // Below format level 11, each part has the beginning of the other lists.
    boolean splitsAll = erasure.getUidsCount() > 0;
    int longest =
        splitsAll
            ? Ints.max(
                erasure.getLocationsCount(),
                erasure.getSparedLocationsCount(),
                erasure.getKeptLocationsCount(),
                erasure.getUidsCount())
            : erasure.getLocationsCount();
    Set<String> recent = Set.copyOf(erasure.getRecentLocationsList());
    List<Erasure> parts = new ArrayList<>();
    for (int start = 0; start == 0 || start < longest; start += LOCATIONS_PER_FILE) {
      List<String> locations = slice(erasure.getLocationsList(), start);
      int others = splitsAll ? start : 0;
      List<String> uids = slice(erasure.getUidsList(), others);
      if (splitsAll && uids.isEmpty()) {
        // Without a uid, hosts would take the part for an older erasure, and go by its time.
        uids = List.of(erasure.getUid());
      }
      parts.add(
          erasure.toBuilder()
              .clearNumber()
              .clearLocations()
              .addAllLocations(locations)
              .clearRecentLocations()
              .addAllRecentLocations(Iterables.filter(locations, recent::contains))
              .clearSparedLocations()
              .addAllSparedLocations(slice(erasure.getSparedLocationsList(), others))
              .clearKeptLocations()
              .addAllKeptLocations(slice(erasure.getKeptLocationsList(), others))
              .clearUids()
              .addAllUids(uids)
              .build());
    }
    return parts;
  }

  private static List<String> slice(List<String> all, int start) {
    return all.subList(
        Math.min(start, all.size()), Math.min(start + LOCATIONS_PER_FILE, all.size()));
  }

  static String fileOf(Erasure part) {
    long hash = Hashing.sha256().hashBytes(part.toByteArray()).asLong() >>> (Long.SIZE - HASH_BITS);
    return DIRECTORY + "%s@%019d".formatted(part.getName(), hash);
  }
}
