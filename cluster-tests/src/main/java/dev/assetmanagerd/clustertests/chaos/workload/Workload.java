package dev.assetmanagerd.clustertests.chaos.workload;

import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.chaos.check.CheckNames;
import dev.assetmanagerd.clustertests.chaos.check.Verdict;
import dev.assetmanagerd.clustertests.chaos.history.HistoryWriter;
import dev.assetmanagerd.clustertests.client.ConnectCaller;
import dev.assetmanagerd.clustertests.client.GrpcCaller;
import dev.assetmanagerd.clustertests.client.LeaseBook;
import dev.assetmanagerd.clustertests.client.UnaryCaller;
import dev.assetmanagerd.clustertests.observe.Findings;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Clients that use a cluster and record all their calls. Only one thread may start, stop and query
 * them.
 *
 * <p>The clients' choices depend on the seed. The order in which calls reach the cluster does not.
 * Ids and keys are new each time, so that several workloads can use a cluster one after another.
 *
 * <p>The checks assume that nobody else changes the assets, so scheduled garbage collection must be
 * switched off or far away.
 */
public final class Workload implements AutoCloseable {
  /** The time for which the cluster must keep deleted assets. */
  public static final Duration UNDELETE_WINDOW = Duration.ofSeconds(3);

  /** The directory, below that of all VMs, into which sets are prepared. */
  public static final String SET_VMS = "sets";

  private static final Duration RELEASE_MAX = ImageClient.SET_UP_MAX.plusSeconds(60);
  private static final Duration ATTEMPT_MAX = Duration.ofSeconds(10);
  private static final Duration PATIENCE = Duration.ofSeconds(45);
  private static final int RUN_ID_CHARS = 6;
  private static final int ASSETS = 240;

  // Where each group's process numbers start. A number also chooses the protocol and first node.
  private static final int ANCHORS = Client.CLIENTS;
  private static final int PROBE = ANCHORS + 1;
  private static final int KEEPER = PROBE + StaleReadProbe.PROCESSES;
  private static final int CURATORS = KEEPER + 1;
  private static final int RACERS = CURATORS + MetadataClients.CLIENTS;
  private static final int IMAGES = RACERS + PrepareRaceClients.CLIENTS;
  private static final int SETS = IMAGES + 2;

  /**
   * The asset whose lease count changes all the time. The leases of another one are counted at the
   * end.
   */
  private static final int BEACON_ANCHOR = 1;

  private final String run = "w" + UUID.randomUUID().toString().substring(0, RUN_ID_CHARS);
  private final UnaryCaller connect = new ConnectCaller();
  private final Findings bytes = new Findings("clients");
  private final SetChecks sets = new SetChecks();
  private final Set<String> imageChecksums = new HashSet<>();
  private final CountDownLatch stop = new CountDownLatch(1);
  private final CountDownLatch abort = new CountDownLatch(1);
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final List<Future<?>> running = new ArrayList<>();
  private final Supplier<List<Node>> nodes;
  private final HistoryWriter history;
  private final SplittableRandom random;
  private final SplittableRandom curatorRandom;
  private final PermanentAssets anchors;
  private final WorkloadState ground;
  private final MetadataClients curators;
  private volatile boolean release;
  private final Client.Ending ending = new Client.Ending(stop, () -> release);

  private Workload(
      Supplier<List<Node>> nodes,
      HistoryWriter history,
      LeaseBook book,
      LeaseStopwatch stopwatch,
      WorkloadOptions options) {
    this.nodes = nodes;
    this.history = history;
    this.random = new SplittableRandom(options.seed());
    this.curatorRandom = new SplittableRandom(Long.reverse(options.seed()));
    Catalogue catalogue = new Catalogue(run, ASSETS, random.split());
    this.anchors =
        new PermanentAssets(caller(ANCHORS, ATTEMPT_MAX, random.split()), catalogue, book, run);
    this.ground =
        new WorkloadState(
            options,
            catalogue,
            anchors.bring(),
            book,
            stopwatch,
            bytes,
            ConcurrentHashMap.newKeySet());
    this.curators =
        MetadataClients.setUp(ground, caller(KEEPER, ATTEMPT_MAX, curatorRandom.split()));
    anchors.letSomeEnd(stopwatch);
  }

  /**
   * Uploads and leases the anchors, then starts all clients. The cluster must be healthy.
   *
   * @param nodes the nodes to ask, at least one, running or not; read before each attempt, so they
   *     may change; thread-safe
   * @param book is told of all leases
   * @param stopwatch is told of some leases that nobody releases
   * @param sources where the bytes of images are kept
   * @throws IllegalStateException if the first calls fail
   */
  public static Workload start(
      Supplier<List<Node>> nodes,
      HistoryWriter history,
      LeaseBook book,
      LeaseStopwatch stopwatch,
      ImageSources sources,
      WorkloadOptions options) {
    Workload workload = new Workload(nodes, history, book, stopwatch, options);
    workload.startImageClient(sources);
    workload.startSetClients();
    workload.startClients();
    workload.startStaleReadProbe();
    workload.startMetadataClients();
    workload.startPrepareRaces();
    return workload;
  }

  private void startImageClient(ImageSources sources) {
    Caller caller = caller(IMAGES, nodes, ATTEMPT_MAX, ImageClient.PATIENCE, randomOf(IMAGES));
    ImageClient images = new ImageClient(ground, caller, sources, stop, ending.release());
    Duration max = ImageClient.SET_UP_MAX;
    images.setUp(
        curators.lastingAsset(), caller(IMAGES + 1, nodes, max, max, new SplittableRandom(IMAGES)));
    imageChecksums.addAll(images.checksums());
    submit(images);
  }

  private void startSetClients() {
    List<Caller> callers =
        IntStream.range(SETS, SETS + SetClients.CLIENTS)
            .mapToObj(process -> caller(process, ATTEMPT_MAX, randomOf(process)))
            .toList();
    submit(new SetClients(ground, callers, sets, threads, ending));
  }

  private void startClients() {
    for (int i = 0; i < Client.CLIENTS; i++) {
      submit(new Client(ground, caller(i, ATTEMPT_MAX, random.split()), run + "-c" + i, i, ending));
    }
  }

  private void startStaleReadProbe() {
    SplittableRandom own = new SplittableRandom(~ground.options().seed());
    StaleReadProbe.Callers callers =
        (thread, at, attemptMax, patience) ->
            caller(PROBE + thread, at, attemptMax, patience, own.split());
    new StaleReadProbe(anchors.id(BEACON_ANCHOR), nodes, ground.book(), stop, callers)
        .tasks()
        .forEach(this::submit);
  }

  private void startMetadataClients() {
    for (int i = 0; i < MetadataClients.CLIENTS; i++) {
      submit(curators.task(i, impatientCaller(CURATORS + i), stop));
    }
  }

  private void startPrepareRaces() {
    List<Caller> callers = IntStream.range(RACERS, IMAGES).mapToObj(this::impatientCaller).toList();
    submit(new PrepareRaceClients(ground, callers, threads, stop));
  }

  private void submit(Runnable client) {
    running.add(threads.submit(client));
  }

  private SplittableRandom randomOf(int process) {
    return new SplittableRandom(ground.options().seed() + process);
  }

  private Caller impatientCaller(int process) {
    return caller(process, MetadataClients.ATTEMPT_MAX, curatorRandom.split());
  }

  private Caller caller(int process, Duration attemptMax, SplittableRandom own) {
    return caller(process, nodes, attemptMax, PATIENCE, own);
  }

  private Caller caller(
      int process,
      Supplier<List<Node>> at,
      Duration attemptMax,
      Duration patience,
      SplittableRandom own) {
    UnaryCaller protocol = process % 2 == 0 ? GrpcCaller.FAIL_FAST : connect;
    RecordedCalls calls =
        new RecordedCalls(process, protocol, at, history, attemptMax, own.split(), abort);
    return new Caller(calls, own, patience, run + "-k" + process);
  }

  /**
   * Stops all clients after their current call, releases leases, closes sessions and purges deleted
   * assets. Only for use after all faults are over.
   *
   * @throws AssertionError if a client does not end in time or has failed
   */
  public void quiesce() {
    release = true;
    stop.countDown();
    long deadline = System.nanoTime() + PATIENCE.plus(ATTEMPT_MAX).plus(RELEASE_MAX).toNanos();
    for (Future<?> client : running) {
      try {
        client.get(Math.max(1, deadline - System.nanoTime()), TimeUnit.NANOSECONDS);
      } catch (ExecutionException e) {
        throw new AssertionError("a client itself failed", e.getCause());
      } catch (TimeoutException e) {
        throw new AssertionError("a client did not end in time", e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new IllegalStateException(e);
      }
    }
    curators.finish();
  }

  /**
   * Returns whether a client has ended because of its own bug, so that the workload is incomplete.
   */
  public boolean isBroken() {
    return stop.getCount() > 0 && running.stream().anyMatch(Future::isDone);
  }

  /**
   * Acquires and releases a lease. Both calls are recorded.
   *
   * @param most time limit for both calls with all attempts
   * @return whether both succeeded in time
   */
  public boolean canaryWrite(Duration most) {
    return anchors.canaryWrite(most);
  }

  /** Returns the checksums of the images, which the workload damages on purpose and purges last. */
  public Set<String> imageChecksums() {
    return Set.copyOf(imageChecksums);
  }

  /** Returns the sessions whose closing was acknowledged. */
  public Set<String> closedSessions() {
    return Set.copyOf(ground.closedSessions());
  }

  /**
   * Returns the verdict of the clients' own checks of uploads, prepared files and their sources.
   */
  public Verdict bytesVerdict() {
    return Verdict.of(CheckNames.BYTES, bytes);
  }

  /** Returns the verdicts on sets and on the directories that they were prepared into. */
  public List<Verdict> setVerdicts() {
    return sets.verdicts();
  }

  /** Stops all clients at once, even during a call. */
  @Override
  public void close() {
    stop.countDown();
    abort.countDown();
    threads.shutdownNow();
  }
}
