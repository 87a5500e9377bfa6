package dev.assetmanagerd.garbage;

import com.google.common.collect.Lists;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.CondemnBlobs;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.storage.blob.BlobLister;
import dev.assetmanagerd.storage.blob.BlobStat;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Finds blobs named by their digest that have no record.
 *
 * <p>A command condemns a blob after checking again that no asset or running upload refers to it.
 * Then the {@link Reaper} deletes it. The blob must also be old, because somebody may have copied
 * it into the store to register it soon.
 */
final class OrphanBlobs {
  private static final int BATCH = 256;

  /** Further blobs are left to the next sweep. */
  private static final int MAX_FOUND = 100_000;

  private final RegistryAccess registry;
  private final Supplier<StorageBackend> backend;
  private final BlobLister lister;
  private final Runnable wakeReaper;
  private final FailPoints failPoints;

  OrphanBlobs(
      RegistryAccess registry,
      Supplier<StorageBackend> backend,
      BlobLister lister,
      Runnable wakeReaper,
      FailPoints failPoints) {
    this.registry = registry;
    this.backend = backend;
    this.lister = lister;
    this.wakeReaper = wakeReaper;
    this.failPoints = failPoints;
  }

  /**
   * The result of listing the whole store.
   *
   * @param orphans sizes by location; not complete if there are too many
   * @param listed number of blobs in the store, of any age
   */
  record Found(Map<String, Long> orphans, long listed) {}

  /**
   * Looks for orphans.
   *
   * @param check throws if the sweep must stop
   */
  Found find(Duration minAge, Runnable check) throws IOException {
    Instant limit = lister.storeTime().minus(minAge);
    Search search = new Search(limit, check);
    try (Stream<BlobStat> blobs = lister.list()) {
      blobs.forEach(search::add);
    }
    search.checkBatch();
    return new Found(search.orphans, search.listed);
  }

  /** Condemns the blobs that are still orphans, and adds them to the report. */
  void condemn(long term, Map<String, Long> orphans, SweepReport report, Runnable check) {
    for (List<String> batch : Lists.partition(List.copyOf(orphans.keySet()), BATCH)) {
      check.run();
      Set<String> condemned =
          new HashSet<>(
              registry
                  .proposeInTerm(
                      term,
                      Command.newBuilder()
                          .setCondemnBlobs(
                              CondemnBlobs.newBuilder()
                                  .setBackend(backend.get())
                                  .addAllLocations(batch)))
                  .getBlobsCondemned()
                  .getLocationsList());
      batch.stream()
          .filter(condemned::contains)
          .forEach(location -> report.orphan(location, orphans.getOrDefault(location, 0L)));
      failPoints.hit(FailPoint.SWEEP_AFTER_CONDEMN);
      wakeReaper.run();
    }
  }

  /**
   * Asks the registry about a few blobs at a time, so that memory use does not grow with the store.
   */
  private final class Search {
    final Map<String, Long> orphans = new LinkedHashMap<>();
    private final Instant limit;
    private final Runnable check;
    private final List<BlobStat> batch = new ArrayList<>();
    private long listed;

    Search(Instant limit, Runnable check) {
      this.limit = limit;
      this.check = check;
    }

    void add(BlobStat blob) {
      listed++;
      if (blob.lastModified().isAfter(limit) || orphans.size() >= MAX_FOUND) {
        return;
      }
      batch.add(blob);
      if (batch.size() >= BATCH) {
        checkBatch();
      }
    }

    void checkBatch() {
      check.run();
      List<String> locations = batch.stream().map(BlobStat::location).toList();
      Set<String> unreferenced =
          new HashSet<>(
              registry.readLocal(view -> view.blobs().unreferenced(backend.get(), locations)));
      batch.stream()
          .filter(blob -> unreferenced.contains(blob.location()))
          .forEach(blob -> orphans.put(blob.location(), blob.sizeBytes()));
      batch.clear();
    }
  }
}
