package dev.assetmanagerd.clustertests;

import dev.assetmanagerd.clustertests.chaos.agent.AgentProcess;
import dev.assetmanagerd.vm.v1.AwaitVmRequest;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.PrepareVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.ManagedChannelBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;

/**
 * VMs with realistic names, which real agents prepare and save. They start from the set "image".
 */
final class SampleVms {
  private SampleVms() {}

  static void addTo(TestCluster cluster, Path directory) throws IOException {
    run(cluster, directory.resolve("host-a"), List.of("api-1", "postgres", "sandbox-ada"));
    run(cluster, directory.resolve("host-b"), List.of("api-2", "sandbox-grace", "worker"));
  }

  private static void run(TestCluster cluster, Path host, List<String> names) throws IOException {
    try (AgentProcess agent = AgentProcess.unsupervised(cluster, host)) {
      agent.awaitListening();
      var channel =
          ManagedChannelBuilder.forTarget(agent.uri().getAuthority()).usePlaintext().build();
      try {
        var vms = VmServiceGrpc.newBlockingStub(channel);
        for (String name : names) {
          boolean sandbox = name.startsWith("sandbox");
          vms.createVm(
              CreateVmRequest.newBuilder()
                  .setName(name)
                  .setFrom("image")
                  .setTtlSeconds(sandbox ? 7 * 86_400 : 0)
                  .putLabels("env", "prod")
                  .putLabels("team", sandbox ? "research" : "shop")
                  .build());
          Path target = cluster.jailerDirectory().resolve(name);
          vms.prepareVm(
              PrepareVmRequest.newBuilder().setName(name).setTargetPath(target.toString()).build());
          byte[] written = new byte[name.length() << 18];
          new Random(name.hashCode()).nextBytes(written);
          Files.write(target.resolve("disk"), written);
          vms.saveVm(SaveVmRequest.newBuilder().setName(name).setRelease(sandbox).build());
          vms.awaitVm(AwaitVmRequest.newBuilder().setName(name).build());
        }
      } finally {
        channel.shutdownNow();
      }
    }
  }
}
