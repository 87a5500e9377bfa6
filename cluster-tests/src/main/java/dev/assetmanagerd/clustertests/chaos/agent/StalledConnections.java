package dev.assetmanagerd.clustertests.chaos.agent;

import static org.awaitility.Awaitility.await;

import com.google.common.io.Closer;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.clustertests.Encryption;
import dev.assetmanagerd.clustertests.metald.MetaldConnection;
import dev.assetmanagerd.testsupport.TcpRelay;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.awaitility.core.ConditionTimeoutException;

/**
 * Stalls each direction of an agent's connection in turn, while VMs start and one is saved. The
 * agent reaches only one node, so failover cannot help. Its queues of leases and saves must drain
 * during the stall. The bytes that were held back arrive afterwards, and must change nothing.
 */
final class StalledConnections {
  private static final Duration DRAIN_MAX = Duration.ofMinutes(2);

  private StalledConnections() {}

  /**
   * @param report gets the failures
   */
  static void run(AgentCluster cluster, VmLifecycleLoad report) throws Exception {
    Path directory = Files.createTempDirectory(cluster.directory(), "stall-");
    Path jails = cluster.nodes().jailerDirectory();
    String id = directory.getFileName().toString();
    SaveCounts counts = new SaveCounts();
    try (Closer all = Closer.create()) {
      VmHost host =
          VmHost.start(id, cluster.nodes(), directory, Encryption.NONE, Map.of(), counts, all);
      TcpRelay line = host.lines().getFirst();
      for (TcpRelay other : host.lines().subList(1, host.lines().size())) {
        other.cut();
      }
      host.process().awaitListening();
      ByteString bytes = SaveRun.createTemplate(cluster.nodes(), AssetType.ASSET_TYPE_DISK_IMAGE);
      var template = new GuestContentAtSave(Map.of(Guest.KERNEL, bytes, Guest.DISK, bytes));
      var ground = new ModelVm.Ground(List.of(host), jails, template, counts);
      ModelVm saved = ModelVm.create(ground, host, new Random());
      saved.start(host);
      var client = new MetaldConnection(host.process().uri(), cluster.pace());
      for (TcpRelay.Direction direction : TcpRelay.Direction.values()) {
        var vms = new VmLifecycleLoad(client, cluster.leases(), jails, cluster.checksums());
        vms.begin(cluster.pace());
        try {
          vms.awaitSome();
          vms.crowd();
          line.stall(direction);
          saved.save(saved.run());
          vms.awaitSome();
        } finally {
          vms.finish();
          report.include(vms);
          report.failures.addAll(vms.failures);
        }
        awaitEmpty(directory.resolve(id, "leases"), direction);
        saved.settle();
        saved.checkBytes(host, saved.last());
        line.heal();
      }
      saved.stop();
      host.delete(saved.name, false).allow(SaveRun.CAREFUL);
      host.process().assertNoCrash();
    }
  }

  private static void awaitEmpty(Path queue, TcpRelay.Direction stalled) {
    try {
      await()
          .atMost(DRAIN_MAX)
          .until(() -> Files.isDirectory(queue) && DurableFiles.list(queue, "*.lease").isEmpty());
    } catch (ConditionTimeoutException e) {
      throw new AssertionError("leases stay queued while the " + stalled + " stall", e);
    }
  }
}
