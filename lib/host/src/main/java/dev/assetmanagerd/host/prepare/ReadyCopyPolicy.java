package dev.assetmanagerd.host.prepare;

import com.google.common.cache.CacheBuilder;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.host.files.AssetErrors;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.settings.PrepareSettings;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.place.PlacementException;
import dev.assetmanagerd.storage.place.PlacementMode;
import dev.assetmanagerd.storage.place.PlacementSource;
import dev.assetmanagerd.storage.place.ReadyCopies;
import dev.assetmanagerd.telemetry.Meters;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides which images have ready copies. An image gets them when a VM was prepared from it, when
 * it is prefetched, or when it has the label {@code prepare_ahead=true}. It loses them when it is
 * deleted, when its file on this host is damaged, replaced or evicted, when they wait for a day, or
 * when the disk is nearly full. Thread-safe.
 */
public final class ReadyCopyPolicy implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ReadyCopyPolicy.class);
  private static final Duration UNUSED = Duration.ofDays(1);
  private static final Duration TIDY_INTERVAL = Duration.ofSeconds(5);

  /** A new copy stays this long even on a full disk, because a caller may repeat its call. */
  private static final Duration GRACE = Duration.ofMinutes(1);

  /** How often the copies of a labelled image are checked while no VM uses it. */
  private static final Duration RECHECK = Duration.ofMinutes(10);

  /** A copy would take the CPU and the disk from the answer and the leases that a VM waits for. */
  private static final long REFILL_DELAY_MILLIS = 40;

  private static final int THREADS = 2;

  /** The newest assets with this label get copies on every host. */
  public static final Map<String, String> LABEL = Map.of("prepare_ahead", "true");

  public static final int MAX_LABELLED = 20;

  /** What the copies depend on, from the registry or from what an agent knows. */
  public interface Assets {
    /** Whether an asset has these bytes. */
    boolean exist(String checksum);

    /** The available assets with {@link #LABEL}, the newest first. */
    List<Asset> labelled();
  }

  private record Wish(String checksum, Path root, int count) {}

  private final Optional<ReadyCopies> copies;
  private final AssetFiles files;
  private final Assets assets;
  private final PrepareSettings options;
  private final ExecutorService threads = Threads.pool("asset-ahead-%d", THREADS);
  private final JobThread tidying;
  private final Clock clock;
  private final Set<Wish> queued = ConcurrentHashMap.newKeySet();
  private final Map<Wish, Boolean> checked =
      CacheBuilder.newBuilder().expireAfterWrite(RECHECK).<Wish, Boolean>build().asMap();

  /** Counted by the timer, so that a disk that hangs does not hold up the metrics. */
  private volatile int readyCount;

  /**
   * @param copies empty: none are made
   */
  public ReadyCopyPolicy(
      Optional<ReadyCopies> copies,
      AssetFiles files,
      Assets assets,
      PrepareSettings options,
      Scheduler scheduler) {
    this.copies = copies;
    this.files = files;
    this.assets = assets;
    this.options = options;
    this.clock = scheduler.clock();
    this.tidying = scheduler.thread("ready-copies");
    copies.ifPresent(ready -> tidying.every("ready-copies", TIDY_INTERVAL, () -> tidy(ready)));
  }

  /**
   * Has copies of an image made. Returns at once.
   *
   * @param target a root, or the directory of a VM below it
   * @param count how many copies are to be ready
   */
  void want(Asset asset, Path target, int count) throws IOException {
    if (copies.isEmpty() || count == 0 || asset.getSizeBytes() < ReadyCopies.MIN_BYTES) {
      return;
    }
    Wish wish = new Wish(asset.getChecksum(), copies.get().rootOf(target), count);
    if (queued.add(wish)) {
      CompletableFuture.delayedExecutor(REFILL_DELAY_MILLIS, TimeUnit.MILLISECONDS, threads)
          .execute(() -> {
            queued.remove(wish);
            keep(copies.get(), asset, target, count);
          });
    }
  }

  /**
   * Makes the configured number of copies in each root, if VMs get copies of this asset. Blocks
   * meanwhile.
   */
  public void make(Asset asset, LocalBlob file) throws IOException {
    if (copies.isPresent() && options.mode(asset.getType()) != PlacementMode.LINK) {
      for (Path root : copies.get().roots()) {
        keep(copies.get(), asset, file, root, options.ahead());
      }
    }
  }

  /** Whether VMs would get ready copies of an asset. */
  public boolean areMadeOf(Asset asset) {
    return options.ahead() > 0
        && options.mode(asset.getType()) != PlacementMode.LINK
        && asset.getSizeBytes() >= ReadyCopies.MIN_BYTES;
  }

  /** Number of ready copies that VMs can get of an asset. Blocks for I/O. */
  public int count(Asset asset) throws IOException {
    if (copies.isEmpty() || asset.getSizeBytes() < ReadyCopies.MIN_BYTES) {
      return 0;
    }
    return files
        .peek(asset)
        .map(file -> copies.get().count(new PlacementSource.OfFile(file, asset.getChecksum())))
        .orElse(0);
  }

  private void keep(ReadyCopies ready, Asset asset, Path target, int count) {
    try {
      if (assets.exist(asset.getChecksum())) {
        try (LocalBlob file = files.hold(asset, options.fetchTimeout())) {
          keep(ready, asset, file, target, count);
        }
      }
    } catch (IOException | RuntimeException e) {
      log.info("No copy of asset {} is made ahead: {}", asset.getId(), e.toString());
    }
  }

  private void keep(ReadyCopies ready, Asset asset, LocalBlob file, Path target, int count)
      throws IOException {
    String checksum = asset.getChecksum();
    try {
      ready.keep(
          count,
          target,
          new PlacementSource.OfFile(file.path(), checksum),
          files.digests().of(asset),
          () -> assets.exist(checksum));
    } catch (IOException e) {
      if (e instanceof PlacementException refused
          && refused.reason() == PlacementException.Reason.SOURCE_CHANGED
          && !files.recheck(asset, file, options.fetchTimeout())) {
        log.error(
            "{} is damaged: it does not have the checksum of asset {}", file.path(), asset.getId());
        throw files.isCached(asset)
            ? ApiErrors.unavailable("the cached file was damaged; the next call fetches it again")
            : AssetErrors.wrong(asset);
      }
      // A plain IOException would be reported as a failure of the blob store.
      throw ApiErrors.unavailable(
          "PREPARE_ROOTS: copying to " + target + " failed: " + e.getMessage());
    }
  }

  private void tidy(ReadyCopies ready) {
    try {
      List<Asset> labelled =
          assets.labelled().stream()
              .filter(asset -> options.mode(asset.getType()) != PlacementMode.LINK)
              .toList();
      Instant now = clock.instant();
      ready.deleteStale();
      Map<String, Boolean> existing = new HashMap<>();
      for (ReadyCopies.Ready copy : ready.all()) {
        boolean wanted =
            copy.since().isAfter(now.minus(UNUSED))
                || labelled.stream().anyMatch(asset -> asset.getChecksum().equals(copy.content()));
        if (!wanted
            || files.isDamaged(copy.content())
            || !existing.computeIfAbsent(copy.content(), assets::exist)) {
          ready.delete(copy);
        }
      }
      ready.giveWay(now.minus(GRACE));
      readyCount = ready.all().size();
      for (Asset asset : labelled) {
        for (Path root : ready.roots()) {
          if (checked.putIfAbsent(new Wish(asset.getChecksum(), root, options.ahead()), true)
              == null) {
            want(asset, root, options.ahead());
          }
        }
      }
    } catch (IOException | RuntimeException e) {
      log.info("The ready copies cannot be checked now: {}", e.toString());
    }
  }

  void registerMetrics(Meters meters) {
    copies.ifPresent(ready -> {
      meters.gauge(
          "assetmanager_prepare_copies_ready",
          "Copies of images that wait for a VM",
          () -> readyCount);
      meters.gauge(
          "assetmanager_prepare_waiting", "Copies that calls are waiting for", ready::waiting);
    });
  }

  @Override
  public void close() {
    tidying.interrupt();
    threads.shutdownNow();
  }
}
