package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.clustertests.chaos.nemesis.MachineSlowdown;
import dev.assetmanagerd.clustertests.metald.MetaldConnection;
import dev.assetmanagerd.clustertests.metald.MetaldStandIn;
import dev.assetmanagerd.clustertests.metald.MetaldStandIn.Vm;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;

/** Makes metald's calls for one VM after the other, and ends at the first that fails. */
final class MetaldLoop implements AutoCloseable {
  /** Nodes start meanwhile, and tests do not assert times. */
  private static final MachineSlowdown PACE = new MachineSlowdown(6);

  private static final String CONTENT = "the root file system of metald's VMs";

  private final CountDownLatch stop = new CountDownLatch(1);
  private final FutureTask<Void> loop;

  /** Uploads a kernel and an image, and starts VMs from them at each of the agents in turn. */
  MetaldLoop(TestCluster cluster, List<URI> agents, Path work) throws IOException {
    Path kernel = Files.writeString(work.resolve("metald-kernel"), "the kernel of metald's VMs");
    Cli.ok(cluster.nodes(), "asset upload --type kernel " + kernel);
    Path image = Files.writeString(work.resolve("metald-image"), CONTENT);
    Cli.ok(cluster.nodes(), "asset upload --type rootfs --label docker_image=metald " + image);
    List<MetaldStandIn> hosts =
        agents.stream()
            .map(url -> new MetaldConnection(url, PACE).standIn(cluster.jailerDirectory()))
            .toList();
    loop =
        new FutureTask<>(() -> {
          do {
            for (MetaldStandIn host : hosts) {
              runVm(host);
            }
          } while (!stop.await(1, TimeUnit.SECONDS));
          return null;
        });
    Thread.startVirtualThread(loop);
  }

  private static void runVm(MetaldStandIn metald) throws IOException {
    Vm vm = metald.create("metald");
    assertThat(vm.files().values()).last().satisfies(file -> assertThat(file).hasContent(CONTENT));
    metald.delete(vm, metald.lease(vm));
  }

  void stopAndAssertThatNoCallHasFailed() {
    close();
    assertThat(loop).as("metald's calls").succeedsWithin(10, TimeUnit.MINUTES);
  }

  @Override
  public void close() {
    stop.countDown();
  }
}
