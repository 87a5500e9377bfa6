package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Stopwatch;
import com.google.common.collect.Multiset;
import com.google.common.util.concurrent.RateLimiter;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.backup.v1.BackupServiceGrpc;
import dev.assetmanagerd.backup.v1.CreateBackupRequest;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.network.Host;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.SweepOrphansRequest;
import dev.assetmanagerd.garbage.v1.SweepOrphansResponse;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingDeque;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingDeque;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Creates, saves, forks, deletes and erases VMs on three nodes, while metald calls an agent. The
 * leader is killed and restarted. Its successor makes a backup and a sweep, and the load continues
 * until they end.
 */
final class FleetWorkload {
  private static final int CALLERS = 8;
  private static final int JOB_ATTEMPTS = 5;

  /** How long a job took, and the requests that the bucket got meanwhile. */
  record Job(Duration time, Multiset<CountingS3.Request> requests) {}

  /**
   * @param rounds each has created, forked and deleted a VM, and saved two
   * @param erasureMillis for each erasure, the time of its call
   * @param metaldMillis for each of metald's VMs, the time of its seven calls
   * @param restart until the killed leader was ready again
   */
  record Result(
      Duration time,
      int rounds,
      List<Double> erasureMillis,
      List<Double> metaldMillis,
      Duration restart,
      Job backup,
      long backupBytes,
      Job sweep,
      List<String> failures) {}

  private final LargeFleet fleet;
  private final List<String> failures = new CopyOnWriteArrayList<>();
  private final List<Double> metaldMillis = new CopyOnWriteArrayList<>();
  private final List<Double> erasureMillis = new CopyOnWriteArrayList<>();
  private final BlockingDeque<String> toErase = new LinkedBlockingDeque<>();
  private final AtomicInteger rounds = new AtomicInteger();
  private volatile long backupBytes;
  private volatile boolean ended;

  FleetWorkload(LargeFleet fleet) {
    this.fleet = fleet;
  }

  Result run(Duration time, double roundsPerSecond) throws Exception {
    TestCluster cluster = fleet.cluster();
    fleet.upload("kernel", AssetType.ASSET_TYPE_KERNEL, Map.of(), VmFleet.MIB);
    fleet.upload("rootfs", AssetType.ASSET_TYPE_ROOTFS, TimedStarts.IMAGE_LABELS, VmFleet.MIB);
    ExecutorService threads = Executors.newCachedThreadPool();
    try (Agents agents = new Agents(cluster, fleet.directory.resolve("agents"), 0);
        ChildProcess agent = agents.startReal(agents.first())) {
      List<Future<?>> callers = new ArrayList<>();
      callers.add(threads.submit(() -> actAsMetald(agents.first(), agents.jails(agents.first()))));
      fleet.await("the agent has fetched the images", () -> !metaldMillis.isEmpty());
      Stopwatch watch = Stopwatch.createStarted();
      RateLimiter pace = RateLimiter.create(roundsPerSecond);
      for (int i = 0; i < CALLERS; i++) {
        callers.add(threads.submit(() -> changeVms(pace)));
        callers.add(threads.submit(this::eraseVms));
      }
      fleet.await(
          "the load is under way",
          () -> metaldMillis.size() >= 3 && watch.elapsed().compareTo(time.dividedBy(10)) > 0);

      Node killed = cluster.leader();
      cluster.kill(killed);
      cluster.awaitLeader();
      Stopwatch down = Stopwatch.createStarted();
      cluster.start(killed);
      Future<Job> backup = threads.submit(() -> job("the backup", this::backUp));
      Future<Job> sweep = threads.submit(() -> job("the sweep", this::sweep));
      fleet.awaitReady();
      Duration restart = down.elapsed();

      while (watch.elapsed().compareTo(time) < 0 || !backup.isDone() || !sweep.isDone()) {
        cluster.assertAllRun();
        Await.pauseOrThrow(Duration.ofMillis(250));
      }
      ended = true;
      Duration whole = watch.elapsed();
      for (Future<?> caller : callers) {
        caller.get();
      }
      if (!agent.isRunning()) {
        failures.add("the agent has died");
      }
      return new Result(
          whole,
          rounds.get(),
          erasureMillis,
          metaldMillis,
          restart,
          backup.get(),
          backupBytes,
          sweep.get(),
          failures);
    } finally {
      ended = true;
      threads.shutdownNow();
    }
  }

  /** Starts a VM each second. As metald, it knows one address and repeats no call. */
  private void actAsMetald(Host agent, Path jails) {
    RateLimiter pace = RateLimiter.create(1);
    while (!ended) {
      pace.acquire();
      long begin = System.nanoTime();
      try (LightHttp http = new LightHttp(agent.apiAddress())) {
        var _ = new TimedStarts(http, jails).vm();
      } catch (IOException | RuntimeException e) {
        fail("a call of metald", e);
      }
      metaldMillis.add((double) (System.nanoTime() - begin) / 1e6);
    }
  }

  private void changeVms(RateLimiter pace) {
    VmCalls calls = fleet.calls;
    for (pace.acquire(); !ended; pace.acquire()) {
      try {
        String created = fleet.newName();
        String fork = fleet.newName();
        String old = fleet.paused.remove();
        calls.create(created, VmCalls.TEMPLATE);
        calls.run(created);
        calls.run(old);
        calls.create(fork, "vm:" + old);
        // Old and new VMs take turns at being erased.
        boolean erasesOld = rounds.get() % 2 == 0;
        toErase.add(erasesOld ? old : created);
        calls.delete(erasesOld ? created : old, false);
        fleet.paused.add(fork);
        rounds.incrementAndGet();
      } catch (RuntimeException e) {
        fail("a call for a VM", e);
      }
    }
  }

  /** Erasures have their own threads, because they can wait for a reconciliation of the store. */
  private void eraseVms() {
    while (!ended) {
      String name = toErase.poll();
      if (name == null) {
        Await.pauseUninterruptibly(Duration.ofMillis(250));
        continue;
      }
      long begin = System.nanoTime();
      try {
        fleet.calls.delete(name, true);
        erasureMillis.add((double) (System.nanoTime() - begin) / 1e6);
      } catch (RuntimeException e) {
        fail("an erasure", e);
      }
    }
  }

  /** Runs a job at the leader, and again if that is not ready yet, or is replaced. */
  private Job job(String name, Consumer<Node> work) throws InterruptedException {
    for (int attempt = 1; ; attempt++) {
      Node leader = fleet.cluster().leader();
      Multiset<CountingS3.Request> before = fleet.bucket.requests();
      Stopwatch watch = Stopwatch.createStarted();
      try {
        work.accept(leader);
      } catch (StatusRuntimeException e) {
        if (e.getStatus().getCode() == Status.Code.UNAVAILABLE && attempt < JOB_ATTEMPTS) {
          System.err.println("repeating " + name + ": " + e.getMessage());
          Await.pauseOrThrow(Duration.ofSeconds(3));
          continue;
        }
        fail(name, e);
      }
      return new Job(watch.elapsed(), fleet.bucket.requestsSince(before));
    }
  }

  private void fail(String what, Exception why) {
    String failure = what + " at " + Instant.now() + ": " + why.getMessage();
    System.err.println(failure);
    failures.add(failure);
  }

  private void backUp(Node leader) {
    backupBytes =
        BackupServiceGrpc.newBlockingStub(leader.channel())
            .withDeadlineAfter(LargeFleet.PATIENCE)
            .createBackup(CreateBackupRequest.getDefaultInstance())
            .getBackup()
            .getSizeBytes();
  }

  private void sweep(Node leader) {
    SweepOrphansResponse found =
        GarbageServiceGrpc.newBlockingStub(leader.channel())
            .withDeadlineAfter(LargeFleet.PATIENCE)
            .sweepOrphans(SweepOrphansRequest.getDefaultInstance());
    if (found.getOrphanBlobCount() > 0 || found.getAssetWithoutBlobCount() > 0) {
      failures.add(
          "the sweep has found %d orphans and %d assets without a blob"
              .formatted(found.getOrphanBlobCount(), found.getAssetWithoutBlobCount()));
    }
  }
}
