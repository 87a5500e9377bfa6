package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Stopwatch;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.bench.VmFleet.VmHost;
import dev.assetmanagerd.clustertests.network.Shell;
import dev.assetmanagerd.s3server.RealServer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** How the time of "vm recover" grows with the VMs in the bucket. */
record RecoveryBench(Report report, Path directory, int few) {
  void run() throws Exception {
    report.heading("Recovering VMs from the bucket");
    String launcher = System.getProperty("bench.launcher.new");
    try (VmFleet fleet =
        new VmFleet(
            ClusterOptions.of(1, directory), RealServer.MINIO.shared().endpoint(), launcher)) {
      VmHost host = fleet.startHost(Map.of());
      host.template("template", 16 * VmFleet.PAGE, 8 * VmFleet.PAGE);
      host.call(VmFleet.VMS + "CreateVm", "{'name': 'first', 'from': 'template'}");
      host.process().close();
      Node node = fleet.cluster.nodes().get(0);
      List<List<String>> rows = new ArrayList<>();
      int made = 1;
      for (int count : List.of(few, 10 * few)) {
        VmFleet.each(
            made,
            count,
            32,
            number ->
                VmFleet.call(
                    node.apiAddress(),
                    VmFleet.VMS + "CreateVm",
                    "{'name': 'vm-" + number + "', 'from': 'vm:first'}"));
        made = count;
        fleet.cluster.kill(node);
        fleet.cluster.wipe(node);
        fleet.cluster.start(node);
        fleet.cluster.awaitReady();
        Stopwatch watch = Stopwatch.createStarted();
        String printed =
            Shell.run(
                List.of(launcher, "vm", "recover", "--force", "--endpoint", node.apiAddress()));
        rows.add(
            List.of(
                String.valueOf(count),
                String.valueOf(
                    printed.lines().filter(line -> line.matches("\\S+\\s+recovered.*")).count()),
                "%.1f".formatted(watch.elapsed().toMillis() / 1e3)));
      }
      report.table(List.of("VMs", "recovered", "seconds"), rows);
    }
  }
}
