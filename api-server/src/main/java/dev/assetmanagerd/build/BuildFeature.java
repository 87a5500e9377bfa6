package dev.assetmanagerd.build;

import com.linecorp.armeria.client.ClientFactory;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.leader.JobRunner;
import dev.assetmanagerd.settings.BuildSettings;
import dev.assetmanagerd.telemetry.raft.BuildTraces;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Supplier;

/**
 * Automatic builds: the leader's {@link BuildCoordinator}, and what every node does for them.
 *
 * @param waiter where calls wait for builds. Close it before the server waits for its calls to end
 */
public record BuildFeature(BuildWaiter waiter, BuilderdUploads uploads, Builderd builderd) {
  private static final Duration WAITERS_INTERVAL = Duration.ofMillis(100);
  private static final Duration COORDINATOR_INTERVAL = Duration.ofMillis(200);

  /**
   * Starts the coordinator.
   *
   * @param registrar registers results that builderd does not upload
   * @param connections to builderd; the caller closes them
   * @param traces traces of the requests that wanted the builds
   */
  public static BuildFeature start(
      NodeContext node,
      BuildSettings settings,
      ArtifactRegistrar registrar,
      Supplier<ClientFactory> connections,
      BuildTraces traces) {
    // Reads one artifact at a time. The queue has room for all builds that can be at builderd.
    Executor worker =
        node.threads(
            Threads.pool(
                "build-registrar", 1, new LinkedBlockingQueue<>(BuildCoordinator.MAX_AT_BUILDERD)));
    Builderd builderd =
        new BuilderdClient(settings.endpoint(), settings.callTimeout(), connections, traces);
    JobRunner runner = node.leaderJob("build-coordinator", JobSchedule.every(COORDINATOR_INTERVAL));
    runner.start(
        new BuildCoordinator(
            node,
            settings,
            builderd,
            new BuildResults(settings, node.registry(), registrar, worker),
            runner,
            node.scheduler()::nanoTime));
    JobThread waiters = node.jobThread("build-waiters");
    return new BuildFeature(
        node.closeAtStop(
            new BuildWaiter(
                settings, node.registry(), waiters, WAITERS_INTERVAL, System::nanoTime)),
        new BuilderdUploads(node, settings, builderd),
        builderd);
  }
}
