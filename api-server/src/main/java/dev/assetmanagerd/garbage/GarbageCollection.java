package dev.assetmanagerd.garbage;

import com.google.common.collect.Comparators;
import com.google.common.collect.ListMultimap;
import com.google.common.collect.Lists;
import com.google.common.collect.Multimaps;
import com.google.common.util.concurrent.RateLimiter;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.ExactAsset;
import dev.assetmanagerd.api.v1.GarbageCollectRequest;
import dev.assetmanagerd.api.v1.GarbageCollectResponse;
import dev.assetmanagerd.asset.ExactFields;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.leader.LeaderJobs;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeletionMarked;
import dev.assetmanagerd.log.v1.ExpireLeases;
import dev.assetmanagerd.log.v1.LeasesExpired;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.raft.propose.CommittedOutcome;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.sql.PageBytes;
import dev.assetmanagerd.settings.GarbageOptions;
import dev.assetmanagerd.telemetry.Meters;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import io.micrometer.core.instrument.Counter;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects garbage on the leader, on request and on schedule. Ends expired leases, then marks
 * assets that have been unused for long enough. The {@link DeletionWorker} deletes them.
 *
 * <p>Reading only finds candidates. The command that marks them checks them again, so a lease taken
 * meanwhile still protects its asset, and a command of an old term is refused. Looking for garbage
 * does not change last_accessed_at.
 */
final class GarbageCollection {
  private static final Logger log = LoggerFactory.getLogger(GarbageCollection.class);
  private static final int SNAPSHOTS_AT_ONCE = 64;
  private static final Duration SAVE_WINDOW = Duration.ofMinutes(15);
  private static final int LEASES_PER_COMMAND = 1000;
  private static final int ASSETS_PER_COMMAND = 256;

  /**
   * A response with less room than this is full. This is more than the largest asset needs, so a
   * batch that was shortened to fit is always the last one, also when it is replayed.
   */
  private static final int ROOM_BYTES = 128 << 10;

  private final RegistryAccess registry;
  private final LeaderJobs leader;
  private final GarbageOptions options;
  private final RateLimiter rate;
  private final Runnable wakeReaper;
  private final FailPoints failPoints;
  private final Clock clock;
  private final LongSupplier nanoClock;
  private final int batch;
  private final JobThrottle expiries;
  private final Counter assetsMarked;
  private final Counter bytesFreed;
  private final LongConsumer durations;

  /** Tells collections apart, even if the clock stands still or steps back. */
  private final AtomicLong lastBegun = new AtomicLong();

  /** When the last collection was completed, in Unix time; 0 if there was none. */
  private volatile long lastSeconds;

  /**
   * @param rate one permit for each asset
   * @param nanoClock monotonic
   */
  GarbageCollection(
      NodeContext node,
      GarbageOptions options,
      RateLimiter rate,
      Runnable wakeReaper,
      LongSupplier nanoClock) {
    this.registry = node.registry();
    this.leader = node.leader();
    this.failPoints = node.failPoints();
    this.clock = node.clock(); // only finds candidates; the time in the log entry decides
    this.options = options;
    this.rate = rate;
    this.wakeReaper = wakeReaper;
    this.nanoClock = nanoClock;
    this.expiries = new JobThrottle(GarbageFeature.REAPER_INTERVAL, clock);
    // A batch waits for at most about a second of the rate limit.
    this.batch = Math.min(ASSETS_PER_COMMAND, options.rateLimit());
    Meters meters = node.meters();
    this.assetsMarked = meters.counter("assetmanager_gc_assets", "Assets collected");
    this.bytesFreed =
        meters.counter(
            "assetmanager_gc_bytes",
            "Bytes of collected blobs that no backup keeps; freed after the undelete window");
    this.durations =
        meters.timer(
            "assetmanager_gc_duration", "Garbage collections on this node and how long they took");
    meters.gauge(
        "assetmanager_gc_interval_seconds",
        "Configured interval between garbage collections; 0 if they are disabled",
        () -> options.enabled() ? options.interval().toMillis() / 1000.0 : 0);
    // Counts from the start of the term: a new leader first collects within a tenth of the
    // interval.
    meters.gauge(
        "assetmanager_gc_last_run_timestamp_seconds",
        "On the leader: when the last garbage collection ended here, or when this node became the leader, whichever is later",
        () ->
            leader
                .since()
                .map(since -> (double) Math.max(since.getEpochSecond(), lastSeconds))
                .orElse(Double.NaN));
  }

  private void completed(long startNanos) {
    lastSeconds = clock.instant().getEpochSecond();
    durations.accept(nanoClock.getAsLong() - startNanos);
  }

  /**
   * Collects on request. Blocks until it is done or the deadline has passed. Marks at most as many
   * assets as the response can list, and leaves the others to the next call. A dry run stops at the
   * same point.
   */
  GarbageCollectResponse run(CallScope scope, GarbageCollectRequest request) {
    var search =
        new GarbageSearch(
            GarbageSearch.policy(options, scope, request.getMaxAgeSeconds()), clock, batch);
    search.limitTo(only(request));
    boolean deletes = request.getDeleteUnreferenced() || request.getOnlyCount() > 0;
    Deadline deadline = registry.deadlineForLongWork();
    long term = leader.requireTerm();
    if (request.getDryRun()) {
      return deletes
          ? registry.readLinearizableAndWait(deadline, view -> dryRun(view, search))
          : GarbageCollectResponse.getDefaultInstance();
    }
    long start = nanoClock.getAsLong();
    var _ = expireLeases(term, deadline);
    GarbageCollectResponse response =
        deletes
            ? mark(scope, term, search, request.getNow(), deadline)
            : GarbageCollectResponse.getDefaultInstance();
    completed(start);
    return response;
  }

  private static Set<ExactAsset> only(GarbageCollectRequest request) {
    if (request.getDeleteUnreferenced() && request.getOnlyCount() > 0) {
      throw ApiErrors.invalid("only", "stands in place of delete_unreferenced; leave that out");
    }
    return request.getOnlyList().stream()
        .map(asset -> ExactFields.asset("only", asset, ""))
        .collect(Collectors.toSet());
  }

  /**
   * Collects all garbage on schedule, while this node leads. The next leader continues from there.
   */
  void runOnSchedule(long term) {
    long start = nanoClock.getAsLong();
    int leases = expireLeases(term, null);
    MarkDeleting deletion = deletion(false);
    int assets = 0;
    long bytes = 0;
    var search = new GarbageSearch(GarbageSearch.policy(options), clock, batch);
    search.obeyHold();
    while (!search.hasEnded() && leader.holds(term)) {
      for (GarbageSearch.Batch found : nextPage(search, PageBytes.MAX)) {
        DeletionMarked marked =
            mark(term, search.commandFor(found), deletion, command -> command, null)
                .outcome()
                .getDeletionMarked();
        assets += marked.getMarkedCount();
        bytes += marked.getBytesFreed();
      }
    }
    completed(start);
    if (leases > 0 || assets > 0) {
      log.info(
          "garbage collection ended {} expired leases and marked {} assets; their blobs have {}"
              + " bytes",
          leases,
          assets,
          bytes);
    }
  }

  private List<GarbageSearch.Batch> nextPage(GarbageSearch search, int maxBytes) {
    return registry.readLocal(view -> search.next(view, maxBytes));
  }

  private int expireLeases(long term, @Nullable Deadline deadline) {
    int count = 0;
    LeasesExpired expired;
    do {
      Command.Builder command =
          Command.newBuilder()
              .setExpireLeases(ExpireLeases.newBuilder().setLimit(LEASES_PER_COMMAND));
      expired = propose(term, command, deadline).outcome().getLeasesExpired();
      count += expired.getCount();
    } while (expired.getMore());
    return count;
  }

  private CommittedOutcome propose(
      long term, Command.Builder command, @Nullable Deadline deadline) {
    return registry.proposeInTerm(
        term, command, deadline == null ? Deadlines.after(RegistryAccess.STEP_TIMEOUT) : deadline);
  }

  /**
   * Marks batches until one is empty. With an idempotency key, the empty batch is proposed, too. It
   * records where the list ends, so that a repeated call gets the same list even if more assets
   * have become garbage since.
   */
  private GarbageCollectResponse mark(
      CallScope scope, long term, GarbageSearch search, boolean now, Deadline deadline) {
    GarbageCollectResponse.Builder response = GarbageCollectResponse.newBuilder();
    MarkDeleting deletion = deletion(now);
    int bytes = 0;
    Deque<GarbageSearch.Batch> found = new ArrayDeque<>();
    try {
      for (int number = 1; !found.isEmpty() || bytes <= PageBytes.MAX - ROOM_BYTES; number++) {
        while (found.isEmpty() && !search.hasEnded()) {
          found.addAll(nextPage(search, PageBytes.MAX - bytes));
        }
        if (found.isEmpty() && scope.idempotencyKey().isEmpty()) {
          break;
        }
        Command.Builder next =
            found.isEmpty() ? Command.newBuilder() : search.commandFor(found.remove());
        int position = number;
        CommittedOutcome committed =
            mark(term, next, deletion, command -> scope.keyed(command, position), deadline);
        scope.wrote(committed.index());
        DeletionMarked marked = committed.outcome().getDeletionMarked();
        if (marked.getMarkedCount() == 0 && marked.getRefusedCount() == 0) {
          break;
        }
        if (committed.outcome().getReplayed()) {
          scope.replayed();
          found.clear();
          search.restart(); // what it has found was not marked
        }
        bytes += marked.getMarkedList().stream().mapToInt(Asset::getSerializedSize).sum();
        response.addAllDeletedAssets(marked.getMarkedList());
      }
    } catch (StatusRuntimeException e) {
      throw response.getDeletedAssetsCount() == 0
          ? e
          : ApiErrors.halfDone(
              e, response.getDeletedAssetsCount() + " assets had been marked as garbage before");
    }
    return response.build();
  }

  /** Deletes the snapshots that their VMs do not keep. */
  void deleteExpiredSaves(long term) {
    boolean more = expiries.isDue();
    while (more && leader.holds(term)) {
      List<String> ids = registry.readLocal(view -> view.saves().deletable(SNAPSHOTS_AT_ONCE));
      ListMultimap<Duration, Asset> expired =
          registry.readLocal(view ->
              Multimaps.index(
                  fitting(view, view.assets(ids), PageBytes.MAX),
                  set -> undeleteWindow(view, set)));
      int marked = 0;
      for (Duration window : expired.keySet()) {
        expiries.ran();
        // These belong to no collection, so undoing the last one does not bring them back.
        MarkDeleting deletion =
            deletion(false).toBuilder()
                .setUndeleteMillis(window.toMillis())
                .clearCollection()
                .setOnlyExpired(true)
                .build();
        MarkDeleting saves =
            MarkDeleting.newBuilder()
                .addAllAssetIds(Lists.transform(expired.get(window), Asset::getId))
                .build();
        marked +=
            mark(
                    term,
                    Command.newBuilder().setMarkDeleting(saves),
                    deletion,
                    command -> command,
                    null)
                .outcome()
                .getDeletionMarked()
                .getMarkedCount();
      }
      more = marked > 0 && (ids.size() == SNAPSHOTS_AT_ONCE || expired.size() < ids.size());
    }
  }

  /** Replacing a save is no mistake that somebody notices a day later. Deleting a VM can be one. */
  private Duration undeleteWindow(RegistryView view, Asset snapshot) {
    return view.saves()
        .replacedIn(snapshot.getId())
        .flatMap(vm ->
            options
                .replacedWindow()
                .or(() -> Optional.of(SAVE_WINDOW).filter(any -> vm.getManaged())))
        .map(window -> Comparators.min(window, options.undeleteWindow()))
        .orElse(options.undeleteWindow());
  }

  /** What all commands of one collection have in common. */
  private MarkDeleting deletion(boolean now) {
    return MarkDeleting.newBuilder()
        .setUndeleteMillis(now ? 0 : options.undeleteWindow().toMillis())
        .setReason(MarkDeleting.Reason.REASON_GARBAGE)
        .setCollection(lastBegun.updateAndGet(last -> Math.max(last + 1, clock.millis())))
        .build();
  }

  private CommittedOutcome mark(
      long term,
      Command.Builder command,
      MarkDeleting deletion,
      UnaryOperator<Command.Builder> keyed,
      @Nullable Deadline deadline) {
    MarkDeleting found = command.getMarkDeleting();
    if (found.getAssetIdsCount() > 0) {
      rate.acquire(found.getAssetIdsCount());
    }
    command.setMarkDeleting(deletion.toBuilder().mergeFrom(found));
    CommittedOutcome committed = propose(term, keyed.apply(command), deadline);
    DeletionMarked marked = committed.outcome().getDeletionMarked();
    if (marked.getMarkedCount() > 0 && !committed.outcome().getReplayed()) {
      assetsMarked.increment(marked.getMarkedCount());
      bytesFreed.increment((double) marked.getBytesFreed());
      failPoints.hit(FailPoint.DELETE_AFTER_MARK);
      wakeReaper.run();
    }
    return committed;
  }

  /**
   * Shortens a batch so that it fits with the files of its sets. Every node holds all of them while
   * it applies the command.
   */
  private static List<Asset> fitting(RegistryView view, List<Asset> assets, int maxBytes) {
    List<Asset> kept = new ArrayList<>();
    int bytes = 0;
    for (Asset asset : assets) {
      bytes += GarbageSearch.bytesWithFiles(view, asset);
      if (bytes > maxBytes && !kept.isEmpty()) {
        break;
      }
      kept.add(asset);
    }
    return kept;
  }

  /** Lists the same batches as a real run, from one snapshot. */
  private GarbageCollectResponse dryRun(RegistryView view, GarbageSearch search) {
    List<Asset> going = new ArrayList<>();
    SetFileDeletionPreview files = new SetFileDeletionPreview(view);
    int bytes = 0;
    while (!search.hasEnded() && bytes <= PageBytes.MAX - ROOM_BYTES) {
      for (GarbageSearch.Batch found : search.next(view, PageBytes.MAX - bytes)) {
        List<Asset> withFiles = files.addedTo(found.assets());
        going.addAll(withFiles);
        bytes += withFiles.stream().mapToInt(Asset::getSerializedSize).sum();
      }
    }
    return GarbageCollectResponse.newBuilder().addAllDeletedAssets(going).build();
  }
}
