package dev.assetmanagerd.clustertests.bench;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Encryption;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.network.Host;
import dev.assetmanagerd.testsupport.RealServer;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;

/** Nodes over MinIO, and agents whose VMs are forks of one template. Thread-safe. */
final class VmFleet implements AutoCloseable {
  static final int PAGE = 4096;
  static final int MIB = 1 << 20;
  static final String ASSETS = "asset.v1.AssetManagerService/";
  static final String SETS = "assetmanagerd.set.v1.SetService/";
  static final String VMS = "assetmanagerd.vm.v1.VmService/";

  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  final TestCluster cluster;
  final String bucket;
  private final Agents agents;
  private final List<VmHost> hosts = new ArrayList<>();

  interface Task {
    void run(int number) throws Exception;
  }

  /**
   * @param store MinIO, or a proxy before it
   */
  VmFleet(ClusterOptions nodes, URI store, String launcher) throws IOException {
    this.bucket = RealServer.MINIO.shared().newBucket();
    this.cluster = TestCluster.start(FleetBench.onS3(nodes, bucket, store), Path.of(launcher));
    this.agents = new Agents(cluster, nodes.directory().resolve("agents"), 0, launcher);
  }

  /** Returns the addresses for one more agent. */
  Host nextHost() {
    return agents.get(hosts.size());
  }

  Path home(Host host) {
    return agents.home(host);
  }

  VmHost startHost(Map<String, String> settings) throws IOException {
    return startHost(nextHost(), settings);
  }

  VmHost startHost(Host host, Map<String, String> settings) throws IOException {
    Map<String, String> all = new HashMap<>(settings);
    all.put("SCRUB_RATE", "0");
    all.put("CACHE_PEERS", "false");
    hosts.add(
        new VmHost(
            agents.startReal(host, Encryption.NONE, all),
            host,
            agents.jails(host),
            new ConcurrentHashMap<>()));
    return hosts.getLast();
  }

  /** Runs tasks with the numbers from one up to another, some at once. */
  static void each(int from, int to, int atOnce, Task task) throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(atOnce);
    try {
      List<Future<?>> running = new ArrayList<>();
      for (int number : IntStream.range(from, to).toArray()) {
        running.add(
            threads.submit(() -> {
              task.run(number);
              return number;
            }));
      }
      for (Future<?> one : running) {
        one.get();
      }
    } finally {
      threads.shutdownNow();
    }
  }

  static String send(HttpRequest.Builder request) throws IOException, InterruptedException {
    HttpResponse<String> response =
        HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() >= 300) {
      throw new IOException(response.uri() + ": " + response.body());
    }
    return response.body();
  }

  /**
   * @param json has single quotes
   */
  @CanIgnoreReturnValue
  static JsonObject call(String address, String method, String json)
      throws IOException, InterruptedException {
    return JsonParser.parseString(
            send(
                HttpRequest.newBuilder(URI.create("http://" + address + "/" + method))
                    .header("Content-Type", "application/json")
                    .header("Connect-Timeout-Ms", "600000")
                    .POST(HttpRequest.BodyPublishers.ofString(json.replace('\'', '"')))))
        .getAsJsonObject();
  }

  @CanIgnoreReturnValue
  JsonObject call(String method, String json) throws IOException, InterruptedException {
    return call(cluster.leader().apiAddress(), method, json);
  }

  /** Sums up all series of a metric. */
  static double metric(int port, String name) throws IOException, InterruptedException {
    return send(HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/metrics")))
        .lines()
        .filter(line -> line.matches("assetmanager_" + name + "[ {].*"))
        .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
        .sum();
  }

  double metric(String name) throws IOException, InterruptedException {
    return metric(cluster.leader().metricsPort(), name);
  }

  void uploadKernel(String id, int bytes) throws IOException, InterruptedException {
    var _ =
        send(
            HttpRequest.newBuilder(cluster.leader().uri("/assets/" + id + "?type=kernel"))
                .PUT(HttpRequest.BodyPublishers.ofByteArray(text(bytes))));
  }

  /** Returns the seconds until a channel has moved, which it does when all hosts have the asset. */
  double warmMove(String channel, String id) throws IOException, InterruptedException {
    long begin = System.nanoTime();
    String service = "assetmanagerd.channel.v1.ChannelService/";
    call(
        service + "MoveChannel",
        "{'name': '%s', 'assetId': '%s', 'warm': {'timeoutSeconds': 60}}".formatted(channel, id));
    Awaitility.await(channel + " has moved")
        .atMost(Duration.ofMinutes(1))
        .until(() ->
            String.valueOf(
                    call(service + "GetChannel", "{'name': '" + channel + "'}")
                        .getAsJsonObject("channel")
                        .get("current"))
                .contains(id));
    return (System.nanoTime() - begin) / 1e9;
  }

  /** zstd halves these bytes, as it does the memory of a Linux guest. */
  static byte[] text(int length) {
    byte[] bytes = new byte[length];
    ThreadLocalRandom.current().nextBytes(bytes);
    for (int i = 0; i < length; i++) {
      bytes[i] &= 15;
    }
    return bytes;
  }

  /** A guest whose memory is the prepared file, and the pages that it has changed. */
  static final class RunningVm {
    private final Path prepared;
    private final SimulatedVmm vmm;
    private final Map<Integer, byte[]> changed = new HashMap<>();
    private final Set<Integer> dirty = new HashSet<>();

    RunningVm(Path directory) throws IOException {
      prepared = directory.resolve("memory");
      vmm =
          new SimulatedVmm(
              directory,
              Files.size(prepared) / MIB,
              (memory, state, diff, _) -> snapshot(memory, state, diff));
    }

    synchronized void change(int page) {
      changed.put(page, text(PAGE));
      dirty.add(page);
    }

    private synchronized void snapshot(Path memory, Path state, boolean diff) throws IOException {
      Files.write(state, text(PAGE));
      try (RandomAccessFile out = new RandomAccessFile(memory.toFile(), "rw")) {
        out.write(diff ? new byte[0] : Files.readAllBytes(prepared));
        out.setLength(Files.size(prepared));
        for (int page : diff ? dirty : changed.keySet()) {
          out.seek((long) page * PAGE);
          out.write(changed.get(page));
        }
      }
      dirty.clear();
    }
  }

  /** An agent, with the VMs of its host. */
  record VmHost(ChildProcess process, Host host, Path jails, Map<String, RunningVm> running) {
    @CanIgnoreReturnValue
    JsonObject call(String method, String json) throws IOException, InterruptedException {
      return VmFleet.call(host.apiAddress(), method, json);
    }

    double metric(String name) throws IOException, InterruptedException {
      return VmFleet.metric(host.metricsPort(), name);
    }

    /** The bytes that the agent has made the kernel write to disks. */
    long written() throws IOException {
      return Files.readAllLines(Path.of("/proc/" + process.pid() + "/io")).stream()
          .filter(line -> line.startsWith("write_bytes: "))
          .mapToLong(line -> Long.parseLong(line.substring(line.indexOf(' ') + 1)))
          .sum();
    }

    /** Saves a VM, from which others fork. Returns the id of the save. */
    @CanIgnoreReturnValue
    String template(String id, int memoryBytes, int diskBytes)
        throws IOException, InterruptedException {
      var _ =
          send(
              HttpRequest.newBuilder(
                      URI.create(
                          "http://"
                              + host.apiAddress()
                              + "/assets/"
                              + id
                              + ".disk?type=disk-image"))
                  .PUT(HttpRequest.BodyPublishers.ofByteArray(text(diskBytes))));
      call(
          SETS + "CreateSet",
          "{'id': '%1$s.set', 'manifest': {'variants': [{'files': [{'name': 'disk', 'assetId': '%1$s.disk'}]}]}}"
              .formatted(id));
      fork(id + ".set", id);
      Files.write(jails.resolve(id + "/disk"), text(diskBytes));
      Files.write(jails.resolve(id + "/memory"), text(memoryBytes));
      Files.write(jails.resolve(id + "/state"), text(PAGE));
      JsonObject saved =
          call(
              VMS + "SaveVm",
              "{'name': '%s', 'files': [{'name': 'memory'}, {'name': 'state'}], 'assumeConsistent': true, 'release': true}"
                  .formatted(id));
      awaitDurable(id);
      remove(id);
      return saved.get("saveId").getAsString();
    }

    void prepare(String reference, String vm) throws IOException, InterruptedException {
      call(
          ASSETS + "PrepareAssets",
          "{'assetIds': ['%s'], 'targetPath': '%s'}".formatted(reference, jails.resolve(vm)));
    }

    /** Creates a VM, and prepares it in the directory of its name. */
    void fork(String from, String vm) throws IOException, InterruptedException {
      call(VMS + "CreateVm", "{'name': '%s', 'from': '%s'}".formatted(vm, from));
      call(
          VMS + "PrepareVm", "{'name': '%s', 'targetPath': '%s'}".formatted(vm, jails.resolve(vm)));
    }

    /** Changes some pages of the memory, and one of the disk and of the state. */
    void run(String vm, IntStream pages) throws IOException {
      Path directory = jails.resolve(vm);
      if (!running.containsKey(vm)) {
        running.put(vm, new RunningVm(directory));
      }
      pages.forEach(Objects.requireNonNull(running.get(vm))::change);
      Files.write(directory.resolve("disk"), text(PAGE), StandardOpenOption.WRITE);
    }

    void save(String vm) throws IOException, InterruptedException {
      call(
          VMS + "SaveRunningVm",
          "{'name': '%s', 'socket': '%s', 'allowDiff': true}".formatted(vm, SimulatedVmm.SOCKET));
    }

    void awaitDurable(String vm) throws IOException, InterruptedException {
      call(VMS + "AwaitVm", "{'name': '" + vm + "'}");
    }

    void awaitUploads() {
      Awaitility.await("all snapshots are durable")
          .atMost(Duration.ofMinutes(3))
          .until(() -> metric("agent_snapshots_pending") == 0);
    }

    void pause(String vm, IntStream pages) throws IOException, InterruptedException {
      run(vm, pages);
      save(vm);
      awaitDurable(vm);
    }

    void remove(String vm) throws IOException {
      RunningVm ended = running.remove(vm);
      if (ended != null) {
        ended.vmm.close();
      }
      DurableFiles.deleteRecursively(jails.resolve(vm));
    }
  }

  @Override
  public void close() {
    hosts.forEach(host -> host.process().close());
    agents.close();
    cluster.close();
  }
}
