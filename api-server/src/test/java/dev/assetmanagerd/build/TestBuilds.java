package dev.assetmanagerd.build;

import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.raft.ReplicatedRegistry;
import dev.assetmanagerd.settings.BuildSettings;
import java.net.URI;
import java.time.Duration;

/** Settings and waiting calls of builds, for tests of other packages. */
public final class TestBuilds {
  private TestBuilds() {}

  /** Short times, and an endpoint where nobody listens. */
  public static BuildSettings settings(boolean enabled) {
    return new BuildSettings(
        enabled,
        false,
        URI.create("http://127.0.0.1:1"),
        Duration.ofSeconds(5),
        Duration.ofMinutes(30),
        true,
        3,
        Duration.ofSeconds(5),
        Duration.ofMillis(20),
        Duration.ofMillis(300),
        Duration.ofSeconds(2),
        Duration.ofSeconds(30));
  }

  /** With uploads whose metadata comes from a scripted builderd. */
  public static BuildFeature feature(
      NodeContext node, BuildWaiter waiter, ScriptedBuilderd builderd) {
    return new BuildFeature(
        waiter, new BuilderdUploads(node, settings(waiter.enabled()), builderd), builderd);
  }

  /** Calls can wait for builds here, but nothing runs the builds. The thread ends on close. */
  public static BuildWaiter waiters(ReplicatedRegistry registry, boolean enabled) {
    JobThread thread = new Scheduler().thread("build-waiters");
    return new BuildWaiter(
        settings(enabled),
        new RegistryAccess(registry, Duration.ofSeconds(10), Runnable::run),
        thread,
        Duration.ofMillis(20),
        System::nanoTime);
  }
}
