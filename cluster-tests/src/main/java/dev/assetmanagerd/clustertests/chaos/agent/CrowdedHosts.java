package dev.assetmanagerd.clustertests.chaos.agent;

import static org.awaitility.Awaitility.await;

import com.google.common.hash.Hashing;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.ReportRequest;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.channel.v1.ListChannelsRequest;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.client.AssetClient;
import dev.assetmanagerd.clustertests.client.CallFailedException;
import dev.assetmanagerd.clustertests.client.LeaseLists;
import dev.assetmanagerd.clustertests.client.Uploads;
import dev.assetmanagerd.clustertests.metald.MetaldConnection;
import dev.assetmanagerd.clustertests.metald.MetaldConnection.Failure;
import dev.assetmanagerd.lease.v1.Lease;
import dev.assetmanagerd.prefetch.v1.Host;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.core.ConditionTimeoutException;

/**
 * Two hosts whose caches hold half of the images. While the cluster is up, no call may fail. At
 * rest, each host must hold what its VMs lease and what is kept warm, and the cluster must have
 * exactly the leases of the running VMs.
 */
final class CrowdedHosts implements AutoCloseable {
  private static final int IMAGES = 8;
  private static final int DATA_BYTES = 2 << 20;
  private static final int SIZE_BYTES = 12 << 20;

  /** Room for the images of two VMs and two channels, but not for one image with its zeros. */
  private static final String CACHE = "9MiB";

  private static final int VMS_PER_HOST = 2;
  private static final int CHANNELS = 2;
  private static final int ROUNDS = 8;
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private record VmHost(Path directory, AgentProcess agent, VmLifecycleLoad vms) {}

  private record Vm(VmHost host, String image, String lease) {}

  private final AgentCluster cluster;
  private final VmLifecycleLoad report;
  private final Random random = new Random(1);
  private final Map<String, String> checksums = new TreeMap<>();
  private final List<VmHost> hosts = new ArrayList<>();
  private final Set<Vm> running = ConcurrentHashMap.newKeySet();
  private final AtomicInteger started = new AtomicInteger();

  /** Never accepts a connection. */
  private final ServerSocket silentPeer = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());

  private volatile boolean resting;

  /**
   * @param report gets the failures
   */
  CrowdedHosts(AgentCluster cluster, VmLifecycleLoad report) throws IOException {
    this.cluster = cluster;
    this.report = report;
  }

  void run() throws IOException, CallFailedException {
    setUp();
    List<Thread> slots = new ArrayList<>();
    for (VmHost host : hosts) {
      IntStream.range(0, VMS_PER_HOST)
          .forEach(slot -> slots.add(Threads.start("vms", () -> replaceVms(host))));
    }
    disturb();
    long down = System.nanoTime();
    cluster.takeAway();
    hosts.forEach(this::replaceVmsOffline);
    cluster.heal();
    hosts.forEach(host ->
        await("the agent is back")
            .atMost(TIMEOUT)
            .ignoreException(Failure.class)
            .untilAsserted(() ->
                client(host.agent()).call("ListAssets", ListAssetsRequest.getDefaultInstance())));
    long up = System.nanoTime();
    disturb();
    resting = true;
    await("no VM starts any more")
        .atMost(TIMEOUT)
        .until(() -> slots.stream().noneMatch(Thread::isAlive));
    for (VmHost host : hosts) {
      report.include(host.vms());
      host.vms().failures.stream()
          .filter(one -> one.end < down || one.begin > up || !one.says("PrepareAssets"))
          .forEach(report.failures::add);
      host.agent().assertNoCrash();
      loseFile(host);
    }
    checkAtRest();
    List.copyOf(running).forEach(this::stop);
    checkAtRest();
  }

  private void setUp() throws IOException, CallFailedException {
    for (String id : List.of("crowded-1", "crowded-2")) {
      Path directory = cluster.directory().resolve(id);
      AgentProcess agent =
          new AgentProcess(
              cluster.nodes(),
              directory,
              Map.of("MAX_CACHE_SIZE", CACHE, "NODE_LABELS", "crowded=yes"));
      hosts.add(
          new VmHost(
              directory,
              agent,
              new VmLifecycleLoad(
                  client(agent), cluster.leases(), cluster.nodes().jailerDirectory(), checksums)));
    }
    for (int i = 0; i < IMAGES; i++) {
      byte[] data = new byte[DATA_BYTES];
      random.nextBytes(data);
      byte[] image = Arrays.copyOf(data, SIZE_BYTES);
      var metadata =
          UploadAssetMetadata.newBuilder()
              .setName("sparse")
              .setType(AssetType.ASSET_TYPE_ROOTFS)
              .build();
      checksums.put(
          Uploads.overGrpc(
                  cluster.nodes().leader().channel(),
                  metadata,
                  new ByteArrayInputStream(image),
                  TIMEOUT)
              .getId(),
          Hashing.sha256().hashBytes(image).toString());
    }
    hosts.forEach(host -> host.agent().awaitListening());
    for (int i = 0; i < CHANNELS; i++) {
      int number = i;
      await("a channel is kept warm")
          .atMost(TIMEOUT)
          .pollInterval(Duration.ofSeconds(1))
          .until(() -> {
            if (warmTargets().size() == number
                && channels()
                    .listChannels(ListChannelsRequest.getDefaultInstance())
                    .getChannelsList()
                    .stream()
                    .noneMatch(one -> one.hasWarming() && one.getWarming().getError().isEmpty())) {
              move(number);
            }
            return warmTargets().size() > number;
          });
    }
  }

  private MetaldConnection client(AgentProcess agent) {
    return new MetaldConnection(agent.uri(), cluster.pace());
  }

  private String anyImage() {
    return List.copyOf(checksums.keySet()).get(random.nextInt(IMAGES));
  }

  /** Each new VM starts before the last one stops, and that of the last round keeps running. */
  private void replaceVms(VmHost host) {
    Optional<Vm> last = Optional.empty();
    while (!resting) {
      Optional<Vm> next = start(host, anyImage());
      if (next.isPresent()) {
        last.ifPresent(this::stop);
        last = next;
      }
      VmLifecycleLoad.pause(cluster.pace().stretch(Duration.ofMillis(300)));
    }
  }

  /**
   * The loops above soon wait for images that the host lacks, so these VMs take one that it has.
   */
  private void replaceVmsOffline(VmHost host) {
    checksums.keySet().stream()
        .filter(image -> Files.exists(fileOf(host, image)))
        .forEach(image -> start(host, image).ifPresent(this::stop));
    running.stream().filter(vm -> vm.host().equals(host)).findAny().ifPresent(this::stop);
  }

  private Optional<Vm> start(VmHost host, String image) {
    try {
      String name = host.vms().prepare(List.of(image));
      Optional<Vm> vm = host.vms().acquire(name, image).map(lease -> new Vm(host, image, lease));
      vm.ifPresent(running::add);
      return vm;
    } catch (Failure e) {
      host.vms().failures.add(e);
    } catch (IOException | RuntimeException e) {
      host.vms().wrong.add(e.toString());
    } finally {
      started.incrementAndGet();
    }
    return Optional.empty();
  }

  private void stop(Vm vm) {
    if (running.remove(vm)) {
      vm.host().vms().release(vm.lease());
    }
  }

  private void disturb() throws IOException {
    for (int round = 0; round < ROUNDS; round++) {
      announceSilentPeers();
      move(round % CHANNELS);
      loseFile(hosts.get(round % hosts.size()));
      int before = started.get();
      await("VMs start")
          .atMost(TIMEOUT)
          .until(() -> started.get() >= before + 2 * hosts.size() * VMS_PER_HOST);
    }
  }

  private void announceSilentPeers() {
    ReportRequest.Builder request = ReportRequest.newBuilder();
    checksums
        .values()
        .forEach(checksum ->
            request.putHoldings(
                checksum, Host.newBuilder().setState(Host.State.STATE_PRESENT).build()));
    for (Node node : cluster.nodes().nodes()) {
      request
          .getAgentBuilder()
          .setId("absent-" + node.id())
          .setPeerAddress("127.0.0.1:" + silentPeer.getLocalPort());
      var _ =
          AgentServiceGrpc.newFutureStub(node.channel())
              .withDeadlineAfter(TIMEOUT)
              .report(request.build());
    }
  }

  private ChannelServiceGrpc.ChannelServiceBlockingStub channels() {
    return ChannelServiceGrpc.newBlockingStub(cluster.nodes().leader().channel())
        .withWaitForReady()
        .withDeadlineAfter(TIMEOUT);
  }

  private void move(int channel) {
    var _ =
        channels()
            .moveChannel(
                MoveChannelRequest.newBuilder()
                    .setName("crowded/" + channel)
                    .setAssetId(anyImage())
                    .setWarm(MoveChannelRequest.Warm.newBuilder().setHosts("crowded=yes"))
                    .build());
  }

  private List<String> warmTargets() {
    return channels()
        .listChannels(ListChannelsRequest.getDefaultInstance())
        .getChannelsList()
        .stream()
        .filter(channel -> channel.hasWarmHosts())
        .map(channel -> channel.getCurrent().getAssetId())
        .toList();
  }

  private Path fileOf(VmHost host, String image) {
    String checksum = Objects.requireNonNull(checksums.get(image));
    return host.directory().resolve("cache/" + checksum.substring(0, 2) + "/" + checksum);
  }

  private void loseFile(VmHost host) throws IOException {
    for (int tries = 0; tries < 100; tries++) {
      if (Files.deleteIfExists(fileOf(host, anyImage()))) {
        return;
      }
    }
  }

  private void checkAtRest() throws CallFailedException {
    try {
      await()
          .atMost(TIMEOUT)
          .ignoreException(CallFailedException.class)
          .until(() -> differences().isEmpty());
    } catch (ConditionTimeoutException e) {
      report.wrong.addAll(differences());
    }
  }

  private List<String> differences() throws CallFailedException {
    List<String> found = new ArrayList<>();
    for (VmHost host : hosts) {
      Stream.concat(
              warmTargets().stream(),
              running.stream().filter(vm -> vm.host().equals(host)).map(Vm::image))
          .filter(image -> Files.notExists(fileOf(host, image)))
          .forEach(image -> found.add(host.directory().getFileName() + " lacks " + image));
    }
    Set<String> wanted = running.stream().map(Vm::lease).collect(Collectors.toSet());
    Set<String> leases =
        LeaseLists.leases(new AssetClient(cluster.nodes().nodes(), 0, TIMEOUT)).stream()
            .filter(lease -> checksums.containsKey(lease.getAssetId()))
            .map(Lease::getId)
            .collect(Collectors.toSet());
    if (!leases.equals(wanted)) {
      found.add("the cluster has the leases " + leases + ", and the VMs have " + wanted);
    }
    return found;
  }

  @Override
  public void close() throws IOException {
    resting = true;
    hosts.forEach(host -> host.agent().close());
    silentPeer.close();
  }
}
