package dev.assetmanagerd.clustertests.chaos.workload;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.chaos.check.CheckNames;
import dev.assetmanagerd.clustertests.chaos.check.FinalState;
import dev.assetmanagerd.clustertests.chaos.check.Verdict;
import dev.assetmanagerd.clustertests.chaos.history.HistoryWriter;
import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.client.AssetClient;
import dev.assetmanagerd.clustertests.client.ConnectCaller;
import dev.assetmanagerd.clustertests.client.GrpcCaller;
import dev.assetmanagerd.clustertests.client.LeaseBook;
import dev.assetmanagerd.clustertests.client.UnaryCaller;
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
  private static final int RUN_ID_CHARS = 6;

  /**
   * The asset whose lease count changes all the time. The leases of another one are counted at the
   * end.
   */
  private static final int BEACON_ANCHOR = 1;

  private final WorkloadOptions options;
  private final PermanentAssets anchors;
  private final MetadataClients curators;
  private final Violations violations;
  private final SuccessCounts tally;
  private final Set<String> closedSessions;
  private final CountDownLatch stop = new CountDownLatch(1);
  private final CountDownLatch abort;
  private final ExecutorService threads;
  private final List<Future<?>> running = new ArrayList<>();
  private final Set<String> imageChecksums = new HashSet<>();
  private final SetChecks sets = new SetChecks();
  private volatile boolean release;

  private Workload(
      WorkloadOptions options,
      PermanentAssets anchors,
      MetadataClients curators,
      Violations violations,
      SuccessCounts tally,
      CountDownLatch abort,
      Set<String> closedSessions) {
    this.options = options;
    this.closedSessions = closedSessions;
    this.anchors = anchors;
    this.curators = curators;
    this.violations = violations;
    this.tally = tally;
    this.abort = abort;
    this.threads =
        Executors.newFixedThreadPool(
            options.clients()
                + StaleReadProbe.WRITERS
                + StaleReadProbe.READERS
                + MetadataClients.CLIENTS
                + PrepareRaceClients.CLIENTS
                + SetClients.CLIENTS
                + 1); // the ImageClient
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
    SplittableRandom random = new SplittableRandom(options.seed());
    SplittableRandom beaconRandom = new SplittableRandom(~options.seed());
    String run = "w" + UUID.randomUUID().toString().substring(0, RUN_ID_CHARS);
    Catalogue catalogue = new Catalogue(run, options.assets(), random.split());
    Violations violations = new Violations(CheckNames.BYTES);
    SuccessCounts tally = new SuccessCounts();
    CountDownLatch abort = new CountDownLatch(1);
    Crew crew = new Crew(options, run, nodes, history, tally, abort);
    PermanentAssets anchors =
        new PermanentAssets(crew.caller(options.clients(), random.split()), catalogue, book, run);
    List<Asset> brought = anchors.bring();
    WorkloadState ground =
        new WorkloadState(
            options,
            catalogue,
            brought,
            book,
            stopwatch,
            violations,
            ConcurrentHashMap.newKeySet());
    int first = options.clients() + 1; // numbers after those of the clients and the anchors' caller
    SplittableRandom curatorRandom = new SplittableRandom(Long.reverse(options.seed()));
    int keeper = first + StaleReadProbe.PROCESSES;
    MetadataClients curators =
        MetadataClients.setUp(ground, crew.caller(keeper, curatorRandom.split()));
    anchors.letSomeEnd(stopwatch);
    Workload workload =
        new Workload(options, anchors, curators, violations, tally, abort, ground.closedSessions());
    Client.Ending ending = new Client.Ending(workload.stop, () -> workload.release);
    if (options.jails().isPresent()) {
      int process = keeper + 1 + MetadataClients.CLIENTS + PrepareRaceClients.CLIENTS;
      Caller caller =
          crew.caller(
              process,
              nodes,
              options.callMax(),
              ImageClient.PATIENCE,
              new SplittableRandom(options.seed() + process));
      ImageClient images =
          new ImageClient(ground, caller, sources, workload.stop, ending.release());
      Duration max = ImageClient.SET_UP_MAX;
      images.setUp(
          curators.lastingAsset(),
          crew.caller(process + 1, nodes, max, max, new SplittableRandom(process)));
      workload.imageChecksums.addAll(images.checksums());
      workload.running.add(workload.threads.submit(images));
      List<Caller> callers =
          IntStream.range(process + 2, process + 2 + SetClients.CLIENTS)
              .mapToObj(n -> crew.caller(n, new SplittableRandom(options.seed() + n)))
              .toList();
      workload.running.add(
          workload.threads.submit(
              new SetClients(ground, callers, workload.sets, workload.threads, ending)));
    }
    for (int i = 0; i < options.clients(); i++) {
      Caller caller = crew.caller(i, random.split());
      workload.running.add(
          workload.threads.submit(new Client(ground, caller, run + "-c" + i, i, ending)));
    }
    StaleReadProbe beacon =
        new StaleReadProbe(
            anchors.id(BEACON_ANCHOR),
            nodes,
            book,
            workload.stop,
            (thread, at, attemptMax, patience) ->
                crew.caller(first + thread, at, attemptMax, patience, beaconRandom.split()));
    beacon.tasks().forEach(task -> workload.running.add(workload.threads.submit(task)));
    for (int i = 0; i < MetadataClients.CLIENTS; i++) {
      Caller caller =
          crew.caller(
              keeper + 1 + i,
              nodes,
              MetadataClients.ATTEMPT_MAX,
              options.patience(),
              curatorRandom.split());
      workload.running.add(workload.threads.submit(curators.task(i, caller, workload.stop)));
    }
    if (options.jails().isPresent()) {
      List<Caller> callers = new ArrayList<>();
      for (int i = 0; i < PrepareRaceClients.CLIENTS; i++) {
        int process = keeper + 1 + MetadataClients.CLIENTS + i;
        callers.add(
            crew.caller(
                process,
                nodes,
                MetadataClients.ATTEMPT_MAX,
                options.patience(),
                curatorRandom.split()));
      }
      workload.running.add(
          workload.threads.submit(
              new PrepareRaceClients(ground, callers, workload.threads, workload.stop)));
    }
    return workload;
  }

  /** Creates the callers of all clients. */
  private record Crew(
      WorkloadOptions options,
      String run,
      Supplier<List<Node>> nodes,
      HistoryWriter history,
      SuccessCounts tally,
      CountDownLatch abort,
      UnaryCaller grpc,
      UnaryCaller connect) {
    private Crew(
        WorkloadOptions options,
        String run,
        Supplier<List<Node>> nodes,
        HistoryWriter history,
        SuccessCounts tally,
        CountDownLatch abort) {
      this(options, run, nodes, history, tally, abort, GrpcCaller.FAIL_FAST, new ConnectCaller());
    }

    private Caller caller(int process, SplittableRandom random) {
      return caller(process, nodes, options.callMax(), options.patience(), random);
    }

    private Caller caller(
        int process,
        Supplier<List<Node>> at,
        Duration attemptMax,
        Duration patience,
        SplittableRandom random) {
      RecordedCalls calls =
          new RecordedCalls(
              process,
              process % 2 == 0 ? grpc : connect,
              at,
              history,
              tally,
              attemptMax,
              random.split(),
              abort);
      return new Caller(calls, random, patience, run + "-k" + process);
    }
  }

  /**
   * Stops all clients after their current call. Their leases stay.
   *
   * @throws AssertionError if a client does not end in time or has failed
   */
  public void stop() {
    end(false);
  }

  /**
   * Like {@link #stop}, but also releases leases, closes sessions and purges deleted assets. Only
   * for use after all faults are over.
   */
  public void quiesce() {
    end(true);
    curators.finish();
  }

  private void end(boolean releasing) {
    release = releasing;
    stop.countDown();
    Duration most = options.patience().plus(options.callMax());
    long deadline = System.nanoTime() + (releasing ? most.plus(RELEASE_MAX) : most).toNanos();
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
  }

  /** Returns the number of successful calls of a kind. Thread-safe. */
  public long succeeded(Kind kind) {
    return tally.of(kind);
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

  /**
   * Reads the cluster's content linearizably. Retries for a minute.
   *
   * @param client reads without recording
   */
  public FinalState finalState(AssetClient client) {
    return FinalStates.read(client);
  }

  /** Returns the checksums of the images, which the workload damages on purpose and purges last. */
  public Set<String> imageChecksums() {
    return Set.copyOf(imageChecksums);
  }

  /** Returns the sessions whose closing was acknowledged. */
  public Set<String> closedSessions() {
    return Set.copyOf(closedSessions);
  }

  /**
   * Returns the verdict of the clients' own checks of uploads, prepared files and their sources.
   */
  public Verdict bytesVerdict() {
    return violations.verdict();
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
