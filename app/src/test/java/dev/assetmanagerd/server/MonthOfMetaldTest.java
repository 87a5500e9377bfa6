package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.collect.Iterables;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.JsonParser;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.host.prepare.PreparedDirectories;
import dev.assetmanagerd.server.node.ServiceFixture;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Plays a month of metald's and builderd's calls on three nodes with the default options of garbage
 * collection. metald leases each image once, for a day, and prepares it again for each start.
 *
 * <p>Meanwhile hosts are cloned, renamed and lost, caches are emptied, and a list of directories is
 * damaged. The host a2 only restarts, so it must end its directories without an operator.
 */
@Tag("slow")
@Timeout(900)
final class MonthOfMetaldTest {
  private static final String API = "deploy.assetmanagerd.v1.AssetManagerService/";
  private static final long SEED =
      Long.getLong("simulation.seed", Long.parseLong(System.getenv().getOrDefault("CI_SEED", "1")));

  private record Vm(TestAgent host, Path directory, String kernel, String image, int endDay) {}

  @RegisterExtension final Servers servers = new Servers();
  @TempDir Path directory;

  private final Random random = new Random(SEED);
  private final List<TestAgent> hosts = new ArrayList<>();
  private final List<Vm> vms = new ArrayList<>();
  private List<TestNode> nodes = List.of();
  private String kernel = "";

  @Test
  void noStartFailsForACollectedAssetAndEverythingUnusedGoes() throws Exception {
    System.out.println("seed " + SEED);
    nodes = servers.cluster(directory, "n1", "n2", "n3");
    startNodes();
    for (String id : List.of("a1", "a2", "lost")) {
      hosts.add(agent(id).start());
    }
    kernel = builderdStarts();
    int lostDay = 3 + random.nextInt(5);
    int outageDay = 9 + random.nextInt(6);
    int handoverDay = 16 + random.nextInt(8);

    int cloneDay = 16 + random.nextInt(4);
    int damageDay = 1 + random.nextInt(20);
    TestAgent original = hosts.getFirst();
    List<Vm> onLostHost = List.of();
    for (int day = 0; day < 30; day++) {
      if (day == 2 || day == 5 || day == 20) {
        kernel = upload(ServiceFixture.kernel("linux").setId("linux-" + day));
      } else if (random.nextInt(4) == 0) {
        var _ = builderdStarts();
      }
      if (day == lostDay) {
        TestAgent lost = hosts.removeLast();
        lost.stop();
        onLostHost = vms.stream().filter(vm -> vm.host().equals(lost)).toList();
        vms.removeAll(onLostHost);
      }
      if (day == 2) {
        rename(hosts.getLast(), "renamed");
      }
      if (day == damageDay) {
        damageList(original);
      }
      if (day == cloneDay) {
        addClone(original);
      } else if (day == cloneDay + 2) {
        rename(hosts.getLast(), "clone");
      }
      if (day == outageDay) {
        outage();
      }
      if (day == handoverDay) {
        changeLeader();
      }
      if (random.nextInt(8) == 0) {
        TestAgent host = hosts.get(random.nextInt(hosts.size()));
        host.stop();
        emptyCache(host);
        host.start();
      }
      endVms(day);
      deploy(day);
      passDay();
    }

    assertThat(vms).as("VMs from the first day").anyMatch(vm -> vm.image().endsWith("-0"));
    for (Vm vm : onLostHost) {
      assertThat(explain(vm.image())).contains("host retire");
    }
    for (Vm vm : vms) {
      start(vm);
    }
    endVms(Integer.MAX_VALUE);
    soon(() -> {
      report();
      for (String gone : List.of("lost", "renamed")) {
        nodes.getFirst().run("host", "retire", gone);
      }
      nodes.getFirst().run("host", "retire", original.id, "--force");
      for (String id : ids()) {
        assertThat(explain(id)).doesNotContain("KIND_IN_DIRECTORY");
      }
    });
    for (int day = 0; day < 10; day++) { // the last lease, and then GC_MAX_AGE
      passDay();
    }
    soon(() -> {
      collect();
      assertThat(ids()).containsExactly("linux-20", "linux-5");
    });
  }

  private TestAgent agent(String id) {
    String all = nodes.stream().map(TestNode::address).collect(Collectors.joining(","));
    return servers.agent(directory, id, nodes.getFirst()).set("AGENT_NODES", all);
  }

  private static Path listOf(TestAgent host) {
    return host.directory.resolve(PreparedDirectories.FILE_NAME);
  }

  private static String nameOf(TestAgent host) {
    return Objects.requireNonNull(host.environment().get("UNKEY_ASSETMANAGERD_HOST_ID"));
  }

  private static void rename(TestAgent host, String name) throws Exception {
    host.set("HOST_ID", name).start();
  }

  /** The clone has the name and the list of its original. */
  private void addClone(TestAgent original) throws Exception {
    TestAgent clone = agent("clone").set("HOST_ID", original.id);
    Files.createDirectories(clone.directory);
    Files.copy(listOf(original), listOf(clone));
    hosts.add(clone.start());
    soon(() -> {
      double conflicts = 0;
      for (TestNode node : nodes) {
        conflicts += node.metric("assetmanager_host_id_conflicts_total");
      }
      assertThat(conflicts).isPositive();
    });
  }

  private void damageList(TestAgent host) throws Exception {
    host.stop();
    byte[] list = Files.readAllBytes(listOf(host));
    int at = random.nextInt(list.length);
    switch (random.nextInt(3)) {
      case 0 -> Files.delete(listOf(host));
      case 1 -> Files.write(listOf(host), Arrays.copyOf(list, at));
      default -> {
        Arrays.fill(list, at, list.length, (byte) 0);
        Files.write(listOf(host), list);
      }
    }
    host.start();
  }

  private static void emptyCache(TestServer<?> server) throws IOException {
    DurableFiles.deleteRecursively(server.directory.resolve("cache"));
  }

  private void startNodes() throws Exception {
    TestNode.launch(nodes);
    nodes.forEach(TestNode::awaitHighestLevel);
  }

  /** The new leader collects before any agent has reported to it. */
  private void outage() throws Exception {
    hosts.forEach(TestAgent::stop);
    nodes.forEach(TestNode::stop);
    for (TestServer<?> server : Iterables.concat(hosts, nodes)) {
      emptyCache(server);
    }
    servers.advance(Duration.ofDays(10));
    startNodes();
    collect();
    for (TestAgent host : hosts) {
      host.start();
    }
  }

  private void changeLeader() throws Exception {
    soon(() -> leader().stop());
    collect();
    for (TestNode node : nodes) {
      if (!node.isRunning()) {
        node.start();
      }
    }
  }

  private TestNode leader() {
    return nodes.stream()
        .filter(node -> node.scheduler.has("asset-collector"))
        .findAny()
        .orElseThrow();
  }

  private void collect() {
    soon(() -> leader().scheduler.runNow("asset-collector"));
  }

  private void passDay() {
    servers.advance(Duration.ofDays(1));
    collect();
  }

  /** Each host starts a VM of a new image. Its first runs until the end. */
  private void deploy(int day) {
    List<Vm> started = new ArrayList<>();
    for (TestAgent host : hosts) {
      String name = host.id + "-" + day;
      var _ = upload(ServiceFixture.rootfs(name).setId(name).putLabels("docker_image", name));
      soon(() -> assertThat(first(host, "KERNEL", "{}")).as("metald's kernel").isEqualTo(kernel));
      soon(() ->
          assertThat(first(host, "ROOTFS", "{'docker_image': '" + name + "'}")).isEqualTo(name));
      boolean isFirst = vms.stream().noneMatch(vm -> vm.host().equals(host));
      int endDay = isFirst ? 99 : day + 1 + random.nextInt(random.nextBoolean() ? 2 : 12);
      Vm vm = new Vm(host, host.directory.resolve("jails/" + name), kernel, name, endDay);
      start(vm);
      for (String id : List.of(kernel, name)) {
        soon(() ->
            call(
                host,
                API + "AcquireAsset",
                "{'assetId': '%s', 'acquiredBy': '%s', 'ttlSeconds': 86400}".formatted(id, name)));
      }
      started.add(vm);
    }
    vms.addAll(started);
    soon(() -> {
      report();
      for (Vm vm : started) {
        assertThat(explain(vm.image())).contains("host " + nameOf(vm.host()) + " has a directory");
      }
    });
  }

  /** Some VMs start once more before they end. */
  private void endVms(int day) throws IOException {
    for (Vm vm : List.copyOf(vms)) {
      if (vm.endDay() <= day) {
        if (random.nextBoolean()) {
          start(vm);
        }
        DurableFiles.deleteRecursively(vm.directory());
        vms.remove(vm);
      }
    }
  }

  /** The cluster may be busy with an election, but it must have the assets. */
  private void start(Vm vm) {
    assertThat(ids()).as("the assets of %s, seed %d", vm, SEED).contains(vm.kernel(), vm.image());
    soon(() ->
        call(
            vm.host(),
            API + "PrepareAssets",
            "{'assetIds': ['%s', '%s'], 'targetPath': '%s', 'preparedFor': '%2$s'}"
                .formatted(vm.kernel(), vm.image(), vm.directory())));
  }

  private void report() {
    hosts.forEach(host -> host.runNow("prepared-directories"));
    nodes.forEach(node -> node.runNow("directory-recorder"));
  }

  private String builderdStarts() {
    return upload(
        ServiceFixture.kernel("vmlinux")
            .putLabels("source", "firecracker-quickstart")
            .putLabels("build_id", "base-assets"));
  }

  private String upload(UploadAssetMetadata.Builder metadata) {
    byte[] bytes = ServiceFixture.bytes(100, metadata.getId().hashCode());
    AtomicReference<String> id = new AtomicReference<>("");
    ManagedChannel channel =
        NettyChannelBuilder.forTarget(nodes.getFirst().address()).usePlaintext().build();
    try {
      soon(() -> {
        var call =
            ClientCalls.blockingClientStreamingCall(
                channel, AssetManagerServiceGrpc.getUploadAssetMethod(), CallOptions.DEFAULT);
        for (UploadAssetRequest message : ServiceFixture.messages(metadata.build(), bytes)) {
          var _ = call.write(message);
        }
        call.halfClose();
        id.set(call.read().getAsset().getId());
      });
    } finally {
      channel.shutdownNow();
    }
    return id.get();
  }

  private static String first(TestAgent host, String type, String labels) throws Exception {
    return ids(call(
            host,
            API + "QueryAssets",
            "{'type': 'ASSET_TYPE_%s', 'status': 'ASSET_STATUS_AVAILABLE', 'labelSelector': %s}"
                .formatted(type, labels)))
        .getFirst();
  }

  private String explain(String id) throws Exception {
    return call(
        nodes.getFirst(),
        "assetmanagerd.garbage.v1.GarbageService/ExplainAsset",
        "{'assetId': '" + id + "'}");
  }

  private List<String> ids() {
    List<String> ids = new ArrayList<>();
    soon(() -> ids.addAll(ids(call(nodes.getFirst(), API + "ListAssets", "{}"))));
    return ids;
  }

  private static List<String> ids(String listing) {
    return JsonParser.parseString(listing)
        .getAsJsonObject()
        .getAsJsonArray("assets")
        .asList()
        .stream()
        .map(asset -> asset.getAsJsonObject().get("id").getAsString())
        .toList();
  }

  @CanIgnoreReturnValue
  private static String call(TestServer<?> server, String method, String json) throws Exception {
    HttpResponse<String> response = server.call(method, json.replace('\'', '"'));
    assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
    return response.body();
  }

  private static void soon(ThrowingRunnable step) {
    await()
        .pollInSameThread()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(50))
        .atMost(Duration.ofMinutes(2))
        .ignoreExceptions()
        .untilAsserted(step);
  }
}
