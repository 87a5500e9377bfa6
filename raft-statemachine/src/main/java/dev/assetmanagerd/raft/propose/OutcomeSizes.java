package dev.assetmanagerd.raft.propose;

import com.google.common.cache.CacheBuilder;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.raft.apply.ChangeHistory;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.RegistryException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Estimates how large the outcome of a command can be. A command of 100 bytes can name an asset
 * with 300 KB of labels, which its outcome then contains. Thread-safe.
 *
 * <p>Looking the asset up would delay every write. So each command is assumed to name the largest
 * asset or VM of the registry, whose size one scan and the changes after it tell. Only if that is
 * large are the assets of leases looked up, so that leases on small assets can overtake the others.
 */
public final class OutcomeSizes {
  private static final Logger LOG = LoggerFactory.getLogger(OutcomeSizes.class);

  /** An asset with the most and longest labels, in characters of four bytes. */
  private static final long ROW_BYTES_MAX = 320 << 10;

  /** A lease with the longest names, or what an asset usually has besides labels. */
  private static final long PLAIN_ROW_BYTES = 2 << 10;

  /** A set is deleted with up to 64 files, and each has a copy of its labels. */
  private static final int ROWS_OF_SET = 65;

  private static final long SMALL_ASSET_BYTES = 32 << 10;

  /** The size of the largest labels or VM record at a log index. */
  public record Scan(long index, long bytes) {
    public static Scan of(RegistryView view) {
      return new Scan(view.applied().index(), view.largestRowBytes());
    }
  }

  private final ChangeHistory history;
  private final Supplier<Scan> scanner;
  private final ToLongFunction<Command> assetBytes;
  private final Executor executor;

  /** A flood of leases names few assets. */
  private final Map<String, CompletableFuture<Boolean>> lookups =
      CacheBuilder.newBuilder()
          .maximumSize(1000)
          .expireAfterWrite(Duration.ofSeconds(10))
          .<String, CompletableFuture<Boolean>>build()
          .asMap();

  private final AtomicBoolean scanning = new AtomicBoolean();
  private volatile Scan scan = new Scan(Long.MIN_VALUE, 0);

  /**
   * @param assetBytes calls {@link #leasedAssetBytes}
   */
  public OutcomeSizes(
      ChangeHistory history,
      Supplier<Scan> scanner,
      ToLongFunction<Command> assetBytes,
      Executor executor) {
    this.assetBytes = assetBytes;
    this.history = history;
    this.scanner = scanner;
    this.executor = executor;
  }

  /** Does not block. */
  long of(Command command) {
    long row =
        isKnown()
            ? PLAIN_ROW_BYTES + Math.max(scan.bytes(), history.largestBytes())
            : ROW_BYTES_MAX;
    return command.getSerializedSize()
        + switch (command.getKindCase()) {
          case ACQUIRE_LEASES -> row * command.getAcquireLeases().getAssetIdsCount();
          case MARK_DELETING -> row * ROWS_OF_SET * command.getMarkDeleting().getAssetIdsCount();
          case RENEW_LEASES -> PLAIN_ROW_BYTES * command.getRenewLeases().getLeaseIdsCount();
          case ATTACH_LEASES -> PLAIN_ROW_BYTES * command.getAttachLeases().getLeaseIdsCount();
          case REQUEST_BUILD, ADVANCE_BUILD -> 2 * ROW_BYTES_MAX; // its labels and its selector
          default -> row;
        };
  }

  /** Finds out whether a command takes or releases a lease on a large asset. Does not block. */
  CompletableFuture<Boolean> leasesLargeAsset(Command command) {
    if (!(command.hasAcquireAsset() || command.hasReleaseAsset())
        || Math.max(scan.bytes(), history.largestBytes()) <= SMALL_ASSET_BYTES) {
      return CompletableFuture.completedFuture(false);
    }
    String name =
        command.hasAcquireAsset()
            ? command.getAcquireAsset().getAssetId()
            : "lease " + command.getReleaseAsset().getLeaseId();
    CompletableFuture<Boolean> lookup = new CompletableFuture<>();
    CompletableFuture<Boolean> earlier = lookups.putIfAbsent(name, lookup);
    return (earlier != null
            ? earlier
            : lookup.completeAsync(
                () -> assetBytes.applyAsLong(command) > SMALL_ASSET_BYTES, executor))
        .exceptionally(_ -> false); // the answer only affects the order of commands
  }

  /** The size of the asset that an AcquireAsset or a ReleaseAsset names; 0 if there is none. */
  public static long leasedAssetBytes(RegistryView view, Command command) {
    Optional<String> id =
        command.hasAcquireAsset()
            ? Optional.of(view.channels().resolve(command.getAcquireAsset().getAssetId()))
            : view.leases()
                .find(command.getReleaseAsset().getLeaseId())
                .map(lease -> lease.getAssetId());
    return id.flatMap(view::asset).map(asset -> asset.getSerializedSize()).orElse(0);
  }

  private boolean isKnown() {
    return scan.index() >= history.lastGap();
  }

  /**
   * Starts a scan if the estimates assume the worst. It reads all labels, so call this only when an
   * estimate has limited a batch. Does not block.
   */
  void refine() {
    if (!isKnown() && scanning.compareAndSet(false, true)) {
      executor.execute(() -> {
        try {
          scan = scanner.get();
        } catch (RegistryException e) {
          LOG.debug("cannot find the largest labels; the next large batch tries again", e);
        } finally {
          scanning.set(false);
        }
      });
    }
  }
}
