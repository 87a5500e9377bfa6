package dev.assetmanagerd.server.node;

import dev.assetmanagerd.asset.AccessTimeTracker;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.build.BuildFeature;
import dev.assetmanagerd.build.BuildWaiter;
import dev.assetmanagerd.build.ScriptedBuilderd;
import dev.assetmanagerd.build.TestBuilds;
import dev.assetmanagerd.cluster.peer.NodeConnections;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.feature.TestContext;
import dev.assetmanagerd.garbage.DeletionGate;
import dev.assetmanagerd.host.prepare.PrepareCounters;
import dev.assetmanagerd.leader.JobSteps;
import dev.assetmanagerd.raft.ReplicatedRegistry;
import dev.assetmanagerd.raft.leader.LeadershipListener;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.tls.ConnectionSecurity;
import io.grpc.ServerServiceDefinition;
import java.io.IOException;
import java.util.List;

/** The features of a node that need no Raft node. */
public final class TestFeatures implements AutoCloseable {
  public final ScriptedBuilderd builderd = new ScriptedBuilderd();
  public final BuildFeature builds;
  private final TestContext context;
  private final StoreFeature store;
  private final CoreFeatures core;

  TestFeatures(
      TestContext context,
      NodeConfig config,
      ReplicatedRegistry registry,
      StoreFeature store,
      FileFeature files,
      BuildWaiter builds) {
    this.context = context;
    this.store = store;
    this.builds = TestBuilds.feature(context.node, builds, builderd);
    NodeConnections links = new NodeConnections(List.of(), ConnectionSecurity.PLAIN);
    this.core =
        CoreFeatures.start(context.node, config, registry, store, files, this.builds, links);
  }

  public List<ServerServiceDefinition> services() {
    return context.node.rpcs().services();
  }

  public LeadershipListener leadershipListener() {
    return context.leader;
  }

  public Scheduler scheduler() {
    return context.scheduler;
  }

  /** For starting further features. */
  public NodeContext node() {
    return context.node;
  }

  public StoreOwnership ownership() {
    return store.ownership();
  }

  public DeletionGate gate() {
    return core.gate();
  }

  public void runLeaderJobs() {
    JobSteps.runAll(context.leader);
  }

  /** See {@link TestContext#metric}. */
  public long metric(String name, String... tags) {
    return context.metric(name, tags);
  }

  public PrepareCounters prepareCounters() {
    return core.assets().preparation().counters();
  }

  public int runningUploads() {
    return core.transfers().runningUploads();
  }

  public int runningDownloads() {
    return core.transfers().runningDownloads();
  }

  /** The leader would do this in the background, while a test looks at the store's files. */
  void markStore(long term) {
    try {
      store.ownership().look();
      core.recovery().reconciler().run(term); // also writes the log position
    } catch (IOException e) {
      // The test has asked for a store that fails.
    }
  }

  AccessTimeTracker access() {
    return core.access();
  }

  @Override
  public void close() {
    context.close();
  }
}
