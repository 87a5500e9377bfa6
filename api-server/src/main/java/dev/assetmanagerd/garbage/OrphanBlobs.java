package dev.assetmanagerd.garbage;

import com.google.common.base.Stopwatch;
import com.google.common.collect.Lists;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.registry.RegistryAccess;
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
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Finds blobs named by their digest that have no record.
 *
 * <p>A command condemns a blob after checking again that no asset or running upload refers to it.
 * Then the {@link DeletionWorker} deletes it. The blob must also be old, because somebody may have
 * copied it into the store to register it soon.
 */
final class OrphanBlobs {
  private static final int BATCH = 256;

  /** Further blobs are left to the next sweep. */
  private static final int MAX_FOUND = 100_000;

  private final RegistryAccess registry;
  private final Supplier<StorageBackend> backend;
  private final BlobLister lister;
  private final OwnUploads uploads;
  private final Runnable wakeReaper;
  private final FailPoints failPoints;
  private final LongSupplier nanoTime;
  private final Stopwatch uptime = Stopwatch.createStarted();
  private final Map<String, Duration> firstSeen = new HashMap<>();

  OrphanBlobs(
      RegistryAccess registry,
      Supplier<StorageBackend> backend,
      BlobLister lister,
      OwnUploads uploads,
      Runnable wakeReaper,
      FailPoints failPoints,
      LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    this.registry = registry;
    this.backend = backend;
    this.lister = lister;
    this.uploads = uploads;
    this.wakeReaper = wakeReaper;
    this.failPoints = failPoints;
  }

  StorageBackend backend() {
    return backend.get();
  }

  /**
   * The result of listing the whole store.
   *
   * @param orphans sizes by location
   * @param complete false if there are too many orphans for one sweep
   * @param listed number of blobs in the store, of any age
   * @param unexplained the orphans that may still be needed: all but the saves of VMs, and uploads
   *     that were abandoned while this process ran. An earlier one may have lost its record in a
   *     rollback too short to detect
   */
  record Found(Map<String, Long> orphans, boolean complete, long listed, Set<String> unexplained) {}

  /**
   * Looks for orphans.
   *
   * @param check throws if the sweep must stop
   */
  Found find(Duration minAge, Runnable check) throws IOException {
    Instant now = lister.storeTime();
    Search search = new Search(now.minus(minAge), now.minus(uptime.elapsed()), check);
    try (Stream<BlobStat> blobs = lister.list()) {
      blobs.forEach(search::add);
    }
    search.checkBatch();
    return new Found(
        search.orphans, search.orphans.size() < MAX_FOUND, search.listed, search.unexplained);
  }

  /**
   * Returns the orphans that earlier calls have been seeing for this long. A file's own time is not
   * enough, because a copy can keep the time of its original. For one thread at a time.
   */
  Map<String, Long> seenFor(Duration minAge, Map<String, Long> orphans) {
    Duration now = Duration.ofNanos(nanoTime.getAsLong());
    firstSeen.keySet().retainAll(orphans.keySet());
    Map<String, Long> due = new LinkedHashMap<>();
    orphans.forEach((location, size) -> {
      if (now.minus(firstSeen.computeIfAbsent(location, any -> now)).compareTo(minAge) >= 0) {
        due.put(location, size);
        firstSeen.remove(location);
      }
    });
    return due;
  }

  /** Condemns the blobs that are still orphans, and adds them to the report. */
  void condemn(
      CallScope scope, long term, Map<String, Long> orphans, SweepReport report, Runnable check) {
    for (List<String> batch : Lists.partition(List.copyOf(orphans.keySet()), BATCH)) {
      check.run();
      Set<String> condemned =
          new HashSet<>(
              registry
                  .proposeInTerm(
                      term,
                      scope
                          .withOrigin(Command.newBuilder())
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
    final Set<String> unexplained = new HashSet<>();
    private final Instant limit;
    private final Instant started;
    private final Runnable check;
    private final List<BlobStat> batch = new ArrayList<>();
    private long listed;

    Search(Instant limit, Instant started, Runnable check) {
      this.started = started;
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
          .forEach(this::addOrphan);
      batch.clear();
    }

    private void addOrphan(BlobStat blob) {
      orphans.put(blob.location(), blob.sizeBytes());

      if ((blob.lastModified().isBefore(started) || !uploads.contains(blob.location()))
          && !registry.<Boolean>readLocal(
              view -> view.erasures().isFormerLocation(blob.location()))) {
        unexplained.add(blob.location());
      }
    }
  }
}
