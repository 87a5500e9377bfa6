package dev.assetmanagerd.build;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.base.Job;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.RequestBuild;
import dev.assetmanagerd.raft.base.ClusterUnavailableException;
import dev.assetmanagerd.raft.base.ClusterUnavailableException.Reason;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.settings.BuildSettings;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * Lets calls on any node wait for builds.
 *
 * <p>All waiting calls of a node share one query of its own registry, a few times a second. They
 * block no threads. Thread-safe.
 */
public final class BuildWaiter implements AutoCloseable {
  /** Maximum number of unfinished builds in the cluster. */
  public static final int MAX_UNFINISHED = 1000;

  /**
   * Maximum bytes in the labels and selectors of unfinished builds. Requests up to {@link
   * #SMALL_REQUEST_BYTES} are accepted beyond it, so that large ones cannot keep a VM from
   * starting.
   */
  public static final int MAX_UNFINISHED_BYTES = 16 << 20;

  public static final int SMALL_REQUEST_BYTES = 8 << 10;

  /** Maximum number of calls that can wait on one node. */
  static final int MAX_WAITERS = 4096;

  /**
   * How long calls wait for a builderd that takes no builds: enough for one retry with the default
   * delay.
   */
  private static final Duration REFUSAL_TIMEOUT = Duration.ofSeconds(6);

  /**
   * @param progressNanos when the build was last seen running, or waiting without an error
   */
  private record Waiter(
      String key,
      long minIndex,
      long deadlineNanos,
      AtomicLong progressNanos,
      CompletableFuture<Build> answer) {}

  private record Snapshot(long index, Map<String, Build> builds) {}

  private final BuildSettings settings;
  private final RegistryAccess registry;
  private final LongSupplier nanoTime;
  private final Job job;

  @GuardedBy("this")
  private List<Waiter> waiters = new ArrayList<>();

  @GuardedBy("this")
  private boolean stopping;

  /**
   * @param registry of this node
   * @param thread runs the queries, which are short
   * @param pollInterval pause between two queries
   * @param nanoTime monotonic clock
   */
  public BuildWaiter(
      BuildSettings settings,
      RegistryAccess registry,
      JobThread thread,
      Duration pollInterval,
      LongSupplier nanoTime) {
    this.settings = settings;
    this.registry = registry;
    this.nanoTime = nanoTime;
    this.job = thread.every("build-waiters", pollInterval, this::poll);
  }

  /** Whether missing images are built. */
  public boolean enabled() {
    return settings.enabled();
  }

  /** Whether the leader builds them itself. */
  public boolean isBuiltIn() {
    return settings.builtIn();
  }

  /** Empty if the build may be added to the unfinished ones, or is one of them. */
  public static Optional<String> whyNoRoom(RegistryView view, RequestBuild wanted) {
    if (view.builds().outline(wanted.getKey()).filter(build -> !hasEnded(build)).isPresent()) {
      return Optional.empty();
    }
    if (view.builds().countUnfinished() >= MAX_UNFINISHED) {
      return Optional.of(
          MAX_UNFINISHED
              + " builds are unfinished already, which is the limit, so try again later");
    }
    int bytes = wanted.getSerializedSize();
    return bytes > SMALL_REQUEST_BYTES
            && view.builds().unfinishedLabelBytes() + bytes > MAX_UNFINISHED_BYTES
        ? Optional.of(
            "the labels of the unfinished builds would exceed %d MiB, which is the limit, so try again later, or with smaller labels"
                .formatted(MAX_UNFINISHED_BYTES >> 20))
        : Optional.empty();
  }

  /** Empty if an image that exists may be built again now. */
  public Optional<String> whyNoRebuild(RegistryView view, RequestBuild wanted) {
    if (!enabled()) {
      return Optional.of("automatic builds are switched off on this cluster (BUILDERD_ENABLED)");
    }
    return view.has(FormatFeature.REBUILDS)
        ? whyNoRoom(view, wanted)
        : Optional.of(
            "it needs format level %d; when all nodes are upgraded, run `cluster upgrade`"
                .formatted(FormatFeature.REBUILDS.level()));
  }

  /** Time limit for one build, counted from the first request for it. */
  public Duration timeout() {
    return settings.timeout();
  }

  /**
   * Waits until a build has ended. Cancelling the future ends the wait, not the build.
   *
   * @param minIndex log index of the request for the build; states from before it are ignored
   * @param timeout how long to wait
   * @return the build, COMPLETED or FAILED, or in its present state if the timeout ends first or
   *     builderd {@linkplain #isRefused does not take it}. Fails with {@link
   *     ClusterUnavailableException} if too many calls wait on this node, or if the node stops
   */
  public CompletableFuture<Build> await(String key, long minIndex, Duration timeout) {
    CompletableFuture<Build> answer = new CompletableFuture<>();
    long now = nanoTime.getAsLong();
    Waiter waiter = new Waiter(key, minIndex, now + timeout.toNanos(), new AtomicLong(now), answer);
    synchronized (this) {
      if (stopping) {
        return CompletableFuture.failedFuture(stoppingNow());
      }
      if (waiters.size() >= MAX_WAITERS) {
        return CompletableFuture.failedFuture(
            new ClusterUnavailableException(
                Reason.OVERLOADED,
                false,
                MAX_WAITERS + " calls are already waiting for builds on this node"));
      }
      waiters.add(waiter);
    }
    return answer;
  }

  /** Number of calls that wait here. */
  public synchronized int waiting() {
    return waiters.size();
  }

  /** Ends all waits, and refuses new ones. The builds continue. */
  @Override
  public void close() {
    List<Waiter> left;
    synchronized (this) {
      stopping = true;
      left = waiters;
      waiters = new ArrayList<>();
    }
    job.cancel();
    left.forEach(waiter -> waiter.answer().completeExceptionally(stoppingNow()));
  }

  private static ClusterUnavailableException stoppingNow() {
    return new ClusterUnavailableException(
        Reason.STOPPING, false, "this node is stopping; wait for the build on another one");
  }

  private void poll() {
    List<Waiter> now = stillWaiting();
    if (now.isEmpty()) {
      return;
    }
    Snapshot snapshot = registry.readLocal(view -> poll(view, now));
    long nanos = nanoTime.getAsLong();
    now.forEach(waiter -> answer(waiter, snapshot, nanos));
  }

  private synchronized List<Waiter> stillWaiting() {
    waiters.removeIf(waiter -> waiter.answer().isDone());
    return List.copyOf(waiters);
  }

  private static Snapshot poll(RegistryView view, List<Waiter> waiters) {
    Map<String, Build> builds = new HashMap<>();
    waiters.stream()
        .map(Waiter::key)
        .distinct()
        .map(view.builds()::find)
        .flatMap(Optional::stream)
        .forEach(build -> builds.put(build.getKey(), build));
    return new Snapshot(view.applied().index(), builds);
  }

  private static void answer(Waiter waiter, Snapshot snapshot, long nowNanos) {
    boolean timedOut = nowNanos - waiter.deadlineNanos() >= 0;
    Build build = snapshot.builds().get(waiter.key());
    if (snapshot.index() < waiter.minIndex() || build == null) {
      if (timedOut) {
        waiter
            .answer()
            .completeExceptionally(
                new ClusterUnavailableException(
                    Reason.NO_LEADER, false, "this node has lost contact with the cluster"));
      }
    } else if (hasEnded(build)
        || timedOut
        || (isRefused(build)
            && nowNanos - waiter.progressNanos().get() >= REFUSAL_TIMEOUT.toNanos())) {
      waiter.answer().complete(build);
    } else if (!isRefused(build) && build.getState() != Build.State.STATE_STARTING) {
      waiter.progressNanos().set(nowNanos);
    }
  }

  /** Returns whether builderd did not take the build when it was last asked. It is asked again. */
  public static boolean isRefused(Build build) {
    return build.getState() == Build.State.STATE_WANTED && !build.getError().isEmpty();
  }

  /** The same for all attempts and repetitions of a pull, so that they make the same asset. */
  public static String pullId(String key) {
    return "pull-" + key.substring(0, 24);
  }

  /** Returns whether the build has reached a final state. */
  public static boolean hasEnded(Build build) {
    return build.getState() == Build.State.STATE_COMPLETED
        || build.getState() == Build.State.STATE_FAILED;
  }
}
