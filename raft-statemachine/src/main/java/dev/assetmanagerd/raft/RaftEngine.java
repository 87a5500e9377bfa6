package dev.assetmanagerd.raft;

import static java.util.stream.Collectors.toSet;

import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.base.Ulids;
import dev.assetmanagerd.raft.apply.AppliedIndex;
import dev.assetmanagerd.raft.apply.ApplyThread;
import dev.assetmanagerd.raft.apply.RaftSnapshotter;
import dev.assetmanagerd.raft.apply.RegistryStateMachine;
import dev.assetmanagerd.raft.apply.RegistryTimings;
import dev.assetmanagerd.raft.apply.ReplaceableRegistry;
import dev.assetmanagerd.raft.apply.ReplicaHashes;
import dev.assetmanagerd.raft.base.ClusterName;
import dev.assetmanagerd.raft.base.PeerLink;
import dev.assetmanagerd.raft.base.PeerSpec;
import dev.assetmanagerd.raft.base.RaftView;
import dev.assetmanagerd.raft.base.Timers;
import dev.assetmanagerd.raft.data.DataDirectory;
import dev.assetmanagerd.raft.data.RaftSnapshotFiles;
import dev.assetmanagerd.raft.data.RemovedException;
import dev.assetmanagerd.raft.leader.LeaderTasks;
import dev.assetmanagerd.raft.leader.LeadershipHandover;
import dev.assetmanagerd.raft.leader.LeadershipListener;
import dev.assetmanagerd.raft.leader.LeadershipNotifier;
import dev.assetmanagerd.raft.membership.Membership;
import dev.assetmanagerd.raft.membership.MembershipTracker;
import dev.assetmanagerd.raft.membership.NodeRemovalDetector;
import dev.assetmanagerd.raft.propose.CommandAdmission;
import dev.assetmanagerd.raft.propose.LeaderLogWriter;
import dev.assetmanagerd.raft.propose.LoadShedder;
import dev.assetmanagerd.raft.propose.LogEntryFactory;
import dev.assetmanagerd.raft.propose.OutcomeSizes;
import dev.assetmanagerd.raft.propose.ProposalQueue;
import dev.assetmanagerd.raft.ratis.ConnectionWatchdog;
import dev.assetmanagerd.raft.ratis.DurableVotes;
import dev.assetmanagerd.raft.ratis.EarlyElection;
import dev.assetmanagerd.raft.ratis.LeadershipEvidence;
import dev.assetmanagerd.raft.ratis.SnapshotTransfers;
import dev.assetmanagerd.raft.read.LeaderLeaseClock;
import dev.assetmanagerd.raft.read.LeaderReadIndex;
import dev.assetmanagerd.raft.read.ReadBarrier;
import dev.assetmanagerd.raft.read.ReplicaStaleness;
import dev.assetmanagerd.registry.model.LogPosition;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The parts of a running {@link RaftNode}. Starts and stops them, and ends the node if one of them
 * fails.
 */
final class RaftEngine {
  private static final Logger LOG = LoggerFactory.getLogger(RaftEngine.class);

  private static final Duration WATCH_INTERVAL = Duration.ofMillis(500);
  private static final Duration OBSERVE_INTERVAL = Duration.ofMillis(100);
  private static final Duration SNAPSHOT_CHECK_INTERVAL = Duration.ofSeconds(1);

  final CompletableFuture<Throwable> terminated = new CompletableFuture<>();
  final Timers timers = new Timers("raft-timers");
  final ExecutorService callbacks = callbackThreads();
  final AppliedIndex applied = new AppliedIndex(callbacks, -1);
  final ReplaceableRegistry registry;
  final ReplicaHashes replicaHashes;
  final ApplyThread applyThread;
  final RaftView raft;
  final RaftSnapshotFiles snapshotFiles;
  final LeaderReadIndex leaderReads;
  final ReadBarrier barrier;
  final ProposalQueue proposals;
  final LoadShedder shedding;
  final ReplicaStaleness freshness;
  final RaftSnapshotter snapshotter;
  final LeadershipHandover handover;
  final DataDirectory directory;
  final String lineage;
  final SortedMap<String, String> founders;

  /** Whether this process created the data directory for a new cluster. */
  final boolean bootstrap;

  final Membership membership;
  final ClockSkew clockSkew;

  /** Counts the elections that this node has learned of. */
  final AtomicLong leaderChanges = new AtomicLong();

  final LeaderLogWriter log;

  private final EarlyElection early = new EarlyElection();
  private final JobThread elections;
  private final JobThread observer;
  private final JobThread leaderWork;
  private final JobThread connections;
  private final RaftServer server;
  private final LeadershipNotifier leadership;
  final LeaderTasks leaderTasks;
  private final ConnectionWatchdog watchdog;
  private final DurableVotes votes;
  private final MembershipTracker known;
  private final NodeRemovalDetector removalDetector;
  private final String clusterId;

  /** Receives query durations. The apply thread has its own reference for writes. */
  volatile RegistryTimings timings = RegistryTimings.none();

  private volatile boolean wired;
  private volatile boolean stopping;
  private volatile boolean ended;

  private RaftEngine(
      RaftNodeOptions options,
      DataDirectory directory,
      PeerLink link,
      LeadershipListener listener,
      LeaderLeaseClock clock,
      Scheduler scheduler)
      throws IOException {
    elections = scheduler.thread("raft-early-election");
    observer = scheduler.thread("raft-observer");
    leaderWork = scheduler.thread("raft-leader");
    connections = scheduler.thread("raft-connections");
    bootstrap = directory.isFresh() && !directory.joined();
    lineage = directory.lineage();
    founders = directory.founders();
    this.directory = directory;
    this.clusterId = options.clusterId();
    long leaseNanos = LeaderReadIndex.leaseNanos(options.electionTimeoutMin());
    var evidence = new LeadershipEvidence(leaseNanos, clock, this::onEvidence);
    registry = new ReplaceableRegistry(directory.database());
    votes = new DurableVotes(directory::syncVotes, this::fail);
    replicaHashes = new ReplicaHashes(registry::snapshot, this::fail);
    applyThread = new ApplyThread(applied, replicaHashes, this::fail);
    var stateMachine = new RegistryStateMachine(registry, applyThread, new Events(), timers);
    snapshotFiles = stateMachine.snapshots();
    var transfers = new SnapshotTransfers();
    Parameters parameters = transfers.addTo(early.addTo(votes.addTo(evidence.toParameters())));
    options.tls().ifPresent(tls -> GrpcConfigKeys.TLS.setConf(parameters, tls.toRatis()));
    RaftGroupId groupId = directory.groupId();
    server =
        RaftServer.newBuilder()
            .setServerId(RaftPeerId.valueOf(options.nodeId()))
            .setGroup(
                RaftGroup.valueOf(
                    groupId,
                    Membership.initial(options.self(), options.peers(), directory.joined())))
            .setStateMachine(stateMachine)
            .setProperties(
                options.ratis(directory.raft(), alone(options, directory)).toProperties())
            .setParameters(parameters)
            .setOption(RaftStorage.StartupOption.RECOVER)
            .build();
    try {
      RaftServer.Division division = server.getDivision(groupId);
      raft = new RaftView(division, lineage);
      leaderReads =
          new LeaderReadIndex(
              raft, evidence, callbacks, leaseNanos, options.electionTimeoutMax().toNanos());
      barrier =
          new ReadBarrier(
              raft, leaderReads, link, timers, callbacks, options.electionTimeoutMin().toMillis());
      var entryFactory =
          new LogEntryFactory(
              scheduler.clock()::millis,
              System::nanoTime,
              () -> scheduler.skipped().toMillis(),
              new Ulids(new SecureRandom()));
      log =
          new LeaderLogWriter(
              division,
              entryFactory,
              new CommandAdmission(applyThread::formatLevel, applied),
              callbacks,
              evidence,
              timers);
      shedding = new LoadShedder(options.writeWaitMax(), System::nanoTime);
      proposals =
          new ProposalQueue(
              raft,
              log,
              link,
              timers,
              callbacks,
              shedding,
              new OutcomeSizes(
                  applyThread.history,
                  () -> registry.read(OutcomeSizes.Scan::of),
                  command -> registry.read(view -> OutcomeSizes.leasedAssetBytes(view, command)),
                  callbacks));
      leadership = new LeadershipNotifier(raft, applied, listener);
      leaderTasks = new LeaderTasks(raft, registry, log, entryFactory, evidence, lineage);
      freshness = new ReplicaStaleness(raft, leaderReads, applied, clock);
      clockSkew =
          new ClockSkew(
              raft::leading, applied::get, freshness::staleness, scheduler.clock()::millis);
      handover =
          new LeadershipHandover(
              server, division, leaderReads, proposals, timers, options.electionTimeoutMax());
      snapshotter =
          new RaftSnapshotter(
              server,
              groupId,
              raft,
              registry,
              snapshotFiles,
              applied,
              options.snapshotThreshold(),
              transfers,
              () -> log.append(List.of()));
      membership =
          new Membership(
              server,
              division,
              raft,
              options.self(),
              evidence,
              directory::markGrown,
              index -> applied.await(index).thenCompose(reached -> snapshotter.submit()));
      known = new MembershipTracker(directory, membership, raft.self(), link);
      watchdog =
          ConnectionWatchdog.of(
              server,
              division,
              () -> raft.silent(options.electionTimeoutMin().toMillis()),
              known::raftAddresses);
      removalDetector =
          new NodeRemovalDetector(
              raft,
              link,
              new ClusterName(options.clusterId(), lineage),
              () -> directory.waitsToBeAdded() || !known.present(),
              this::removed,
              options.electionTimeoutMax().multipliedBy(2),
              System::nanoTime);
      wired = true;
      server.start();
      stateMachine.markStarted();
      var chance = new SecureRandom();
      elections.every(
          "raft-early-election",
          Duration.ofMillis(EarlyElection.POLL_MILLIS),
          whileTakingPart(() -> early.poll(division, chance)));
      elections.every(
          "raft-lease",
          Duration.ofMillis(Math.max(1, TimeUnit.NANOSECONDS.toMillis(leaseNanos) * 2 / 3)),
          leaderReads::renewLease);
    } catch (IOException e) {
      server.close();
      throw e;
    } catch (RuntimeException e) {
      server.close();
      throw new IOException(
          "the Raft member cannot start with the data in the directory %s: %s"
              .formatted(directory.raft(), root(e)),
          e);
    }
  }

  /** The original exception; Ratis wraps it several times. */
  private static Throwable root(Throwable failure) {
    Throwable cause = failure;
    while (cause.getCause() != null) {
      cause = cause.getCause();
    }
    return cause;
  }

  static RaftEngine start(
      RaftNodeOptions options,
      PeerLink link,
      LeadershipListener listener,
      LeaderLeaseClock clock,
      Scheduler scheduler)
      throws IOException {
    DataDirectory directory =
        DataDirectory.open(
            options.dataDirectory(),
            options.clusterId(),
            options.nodeId(),
            options.joining(),
            options.bootstrap());
    directory.prepare(options.peers().stream().map(PeerSpec::id).collect(toSet()));
    if (!alone(options, directory)) {
      outliveLease(options.electionTimeoutMin());
    }
    var engine = new RaftEngine(options, directory, link, listener, clock, scheduler);
    directory.markBootstrapped();
    engine.known.refresh();
    engine.schedule();
    return engine;
  }

  /** Whether the node is, and has always been, the only member of its cluster. */
  private static boolean alone(RaftNodeOptions options, DataDirectory directory) {
    return options.peers().size() == 1 && !directory.joined() && !directory.grown();
  }

  /**
   * Waits for one election timeout since the process started. Before a restart, this node may have
   * confirmed a leader, which then holds a lease. If the node voted at once, another leader could
   * be elected within that lease.
   */
  private static void outliveLease(Duration electionTimeoutMin) throws IOException {
    long wait = electionTimeoutMin.toMillis() - ManagementFactory.getRuntimeMXBean().getUptime();
    if (wait > 0) {
      if (!Await.pause(Duration.ofMillis(wait))) {
        throw new IOException("interrupted while starting");
      }
    }
  }

  private void schedule() {
    observer.every("raft-life-cycle", WATCH_INTERVAL, this::watch);
    observer.every("raft-staleness", OBSERVE_INTERVAL, freshness::observe);
    observer.every("raft-clock-skew", WATCH_INTERVAL, clockSkew::poll);
    observer.every("raft-members", OBSERVE_INTERVAL, known::refresh);
    observer.every("raft-removal", WATCH_INTERVAL, whileTakingPart(removalDetector::poll));
    observer.every(
        "raft-snapshot", SNAPSHOT_CHECK_INTERVAL, whileTakingPart(snapshotter::takeIfDue));
    connections.every("raft-connections", WATCH_INTERVAL, whileTakingPart(watchdog::poll));
    leaderTasks.schedule(leaderWork, this::whileTakingPart);
  }

  private Runnable whileTakingPart(Runnable task) {
    return () -> {
      if (!terminated.isDone()) {
        task.run();
      }
    };
  }

  /**
   * Stops the node if Ratis has stopped itself. Ratis does so after a long pause or an error, and
   * leaves the JVM running.
   */
  private void watch() {
    LifeCycle.State division = raft.lifeCycle();
    LifeCycle.State whole = server.getLifeCycleState();
    // A new member that restarts while it becomes a voter stays in STARTING until its leader
    // contacts it.
    boolean takesPart = division.isRunning() || division == LifeCycle.State.STARTING;
    if (!stopping && !(takesPart && whole.isRunning()) && !terminated.isDone() && !ended) {
      ended = true;
      var _ =
          removalDetector
              .ask()
              .thenAccept(removed ->
                  fail(
                      new IllegalStateException(
                          "Raft has stopped: division %s, server %s".formatted(division, whole))));
    }
  }

  private void removed() {
    String reason = "node %s was removed from cluster %s".formatted(raft.self(), clusterId);
    try {
      directory.markRemoved(reason);
    } catch (IOException e) {
      LOG.warn("{}, but this cannot be recorded in node.json", reason, e);
    }
    fail(new RemovedException(reason));
    barrier.close(); // waiting callers can then try another node
    proposals.close();
  }

  /** Stops participating in the cluster, which makes the process exit. */
  void fail(Throwable reason) {
    if (!stopping && terminated.complete(reason)) {
      if (reason instanceof RemovedException) {
        LOG.error("this node has left the cluster: {}", reason.getMessage());
      } else {
        LOG.error("this node stops taking part in the cluster", reason);
      }
    }
  }

  /**
   * Stops this node and marks its data as damaged, so that a restart does not use it.
   *
   * @param reason shown to the operator
   */
  void quarantine(String reason) {
    Throwable failure = new IllegalStateException(reason);
    try {
      directory.markDamaged(reason);
    } catch (IOException e) {
      failure = new IllegalStateException(reason + "; this cannot be recorded on disk", e);
    }
    fail(failure);
  }

  private void onEvidence() {
    if (wired) {
      leaderReads.evaluate();
    }
  }

  /**
   * Stops all parts. Call this once.
   *
   * @param gracefully whether to hand leadership over first
   */
  void stop(boolean gracefully) {
    stopping = true;
    elections.interrupt();
    snapshotter.close();
    if (gracefully) {
      handover.beforeStop();
    }
    proposals.close();
    barrier.close();
    try {
      server.close();
    } catch (IOException e) {
      LOG.warn("closing the Raft server failed", e);
    }
    leadership.close();
    proposals.closeInFlight();
    leaderReads.close();
    applied.close();
    applyThread.close();
    replicaHashes.close();
    registry.close();
    timers.close();
    observer.interrupt();
    leaderWork.interrupt();
    connections.interrupt();
    callbacks.shutdown();
  }

  /** Forwards the state machine's events, which arrive on Ratis's threads, to the node's parts. */
  private final class Events implements RegistryStateMachine.Events {
    @Override
    public void leaderReady() {
      leadership.ready();
      callbacks.execute(this::roleChanged);
    }

    @Override
    public void notLeader() {
      leadership.lost();
      callbacks.execute(this::roleChanged);
    }

    private void roleChanged() {
      leaderReads.evaluate();
      proposals.wake();
    }

    @Override
    public void leaderChanged(@Nullable String leaderId) {
      if (server.getId().toString().equals(leaderId)) {
        votes.keep(); // before this node leads, its vote for itself must be durable
      }
      if (leaderId != null) {
        leaderChanges.incrementAndGet();
      }
      if (wired && leaderId != null) {
        callbacks.execute(() -> {
          known.refresh();
          proposals.wake();
        });
      }
    }

    @Override
    public void entryFromOutside(long index, long wallTimeMillis) {
      if (wired) {
        clockSkew.committed(index, wallTimeMillis);
      }
    }

    @Override
    public void membersChanged() {
      if (wired) {
        callbacks.execute(known::refresh);
      }
    }

    @Override
    public void failed(Throwable failure) {
      fail(failure);
    }

    @Override
    public void snapshotInstalled(LogPosition position) {
      callbacks.execute(proposals::wake);
    }
  }

  /**
   * Creates the pool that completes callers' futures, so that their callbacks never run on Ratis's
   * threads or the apply thread.
   */
  private static ExecutorService callbackThreads() {
    ThreadPoolExecutor threads = Threads.pool("raft-callback-%d", 4);
    threads.setRejectedExecutionHandler((task, stopped) -> task.run());
    return threads;
  }
}
