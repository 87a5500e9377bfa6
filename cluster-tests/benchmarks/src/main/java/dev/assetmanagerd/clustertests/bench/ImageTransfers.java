package dev.assetmanagerd.clustertests.bench;

import com.google.common.collect.LinkedListMultimap;
import com.google.common.collect.ListMultimap;
import com.google.common.io.Closer;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.JsonParser;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Encryption;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import dev.assetmanagerd.testsupport.TcpRelay;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Times the transfers of an image through MinIO beside plain tools, and compares every copy with
 * the original. Use it once.
 */
final class ImageTransfers {
  private static final int WARM_UP_MIB = 128;
  private static final String UPLOAD = "asset upload";

  /**
   * @param cpu the seconds of the command and this process, the nodes, the agent and MinIO
   */
  private record Sample(double seconds, List<Double> cpu, long relayedBytes) {}

  private final Report report;
  private final ClusterOptions nodes;
  private final String launcher;
  private final S3Server minio;
  private final String bucket;
  private final Path image;
  private final Path copy;
  private final ListMultimap<String, Sample> samples = LinkedListMultimap.create();

  /** The rows that each of ours is compared with. The fastest one counts. */
  private final Map<String, List<String>> baselines = new HashMap<>();

  private int seed;

  ImageTransfers(Report report, ClusterOptions nodes, String launcher) throws IOException {
    this.report = report;
    this.nodes = nodes;
    this.launcher = launcher;
    this.minio = RealServer.MINIO.shared();
    this.bucket = minio.newBucket();
    this.image = Files.createDirectories(nodes.directory()).resolve("image");
    this.copy = image.resolveSibling("copy");
  }

  void unthrottled(int mib, int rounds) throws IOException {
    List<String> up = List.of("openssl beside curl -T");
    List<String> down =
        List.of("curl, then openssl and sync", "curl into tee and openssl, then sync");
    URI server = minio.endpoint();
    String object = minio.newBucket() + "/image";
    try (Closer open = Closer.create()) {
      Site site = new Site(open, server, () -> 0, mib);
      for (int round = 0; round < rounds; round++) {
        newImage(mib);
        site.time(
            up.getFirst(),
            "openssl dgst -sha256 image & "
                + S3Tool.CURL.upload(server, image, object)
                + "; wait $!");
        site.time(
            down.getFirst(),
            S3Tool.CURL.download(server, object, copy)
                + "; openssl dgst -sha256 copy & sync copy; wait $!");
        verifyAndDelete(copy);
        site.time(
            down.get(1),
            S3Tool.CURL.download(server, object, Path.of("-"))
                + " | tee copy | openssl dgst -sha256; sync copy");
        verifyAndDelete(copy);
        shell(S3Tool.delete(server, object));
        site.upload("", up);
        site.fetch("an agent's first fetch", down);
        site.uncached(down);
      }
    }
    print();
  }

  void throttled(int mib, long bytesPerSecond) throws IOException {
    List<S3Tool> tools = S3Tool.parallel();
    List<String> up = tools.stream().map(tool -> tool + " up").toList();
    List<String> down = tools.stream().map(tool -> tool + " down").toList();
    try (TcpRelay relay = TcpRelay.to(minio.endpoint().getPort());
        Closer open = Closer.create()) {
      URI server = URI.create("http://" + relay.address());
      Site site = new Site(open, server, relay::take, mib);
      relay.throttle(bytesPerSecond);
      newImage(mib);
      for (S3Tool tool : tools) {
        String object = minio.newBucket() + "/image";
        site.time(tool + " up", tool.upload(server, image, object));
        site.time(tool + " down", tool.download(server, object, copy));
        verifyAndDelete(copy);
        shell(S3Tool.delete(server, object));
      }
      site.upload("", up);
      site.uncached(down);
      newImage(mib);
      site.upload(" --direct", up);
      newImage(mib);
      site.upload(" --resumable", List.of(UPLOAD));
    }
    print();
  }

  /** The running nodes and their agent. */
  private final class Site {
    private final TestCluster cluster;
    private final Agents agents;
    private final LongSupplier relayedBytes;
    private final List<List<Long>> pids;

    Site(Closer open, URI server, LongSupplier relayedBytes, int mib) throws IOException {
      this.relayedBytes = relayedBytes;
      cluster = TestCluster.start(FleetBench.onS3(nodes, bucket, server), Path.of(launcher));
      open.register(cluster::close);
      agents = new Agents(cluster, nodes.directory().resolve("agents"), 1, launcher);
      open.register(agents::close);
      ChildProcess agent =
          agents.startReal(
              agents.first(), Encryption.NONE, Map.of("PREPARE_AHEAD", "0", "SCRUB_RATE", "0"));
      open.register(agent::close);
      pids =
          List.of(
              List.of(ProcessHandle.current().pid()),
              cluster.nodes().stream().map(Node::pid).toList(),
              List.of(agent.pid()),
              minioPids());
      newImage(Math.min(WARM_UP_MIB, mib / 2));
      upload("", List.of());
      uncache(cluster, id());
      fetch("warm-up", List.of());
      samples.clear();
    }

    void upload(String flag, List<String> compared) throws IOException {
      baselines.put(UPLOAD + flag, compared);
      time(UPLOAD + flag, command("upload image --type rootfs --id " + id() + flag));
      shell(
          S3Tool.CURL.download(
                  minio.endpoint(), bucket + "/" + asset(cluster, id()).getLocation(), Path.of("-"))
              + " | cmp - image");
    }

    void fetch(String row, List<String> compared) throws IOException {
      baselines.put(row, compared);
      String answer =
          time(
              row,
              "curl -fsS http://%s/asset.v1.AssetManagerService/GetAsset -H Connect-Timeout-Ms:600000 --json '{\"ensureLocal\":true,\"id\":\"%s\"}'"
                  .formatted(agents.first().apiAddress(), id()));
      verifyAndDelete(
          Path.of(JsonParser.parseString(answer).getAsJsonObject().get("localPath").getAsString()));
    }

    void uncached(List<String> compared) throws IOException {
      String row = "asset download, uncached";
      baselines.put(row, compared);
      uncache(cluster, id());
      time(row, command("download " + id() + " --to copy"));
      verifyAndDelete(copy);
      fetch("an agent's fetch, uncached", compared);
      uncache(cluster, id());
    }

    private String command(String words) {
      return launcher + " asset " + words + " --endpoint " + cluster.leader().apiAddress();
    }

    @CanIgnoreReturnValue
    String time(String row, String script) throws IOException {
      // In a VM, pages that were freed a moment ago are far quicker to fill than others.
      shell("sync -f image; sleep 2");
      var _ = relayedBytes.getAsLong();
      double[] before = cpuSeconds(pids);
      MeasuredCommand.Result result = shell(script);
      double[] cpu = cpuSeconds(pids);
      Arrays.setAll(cpu, i -> cpu[i] - before[i]);
      samples.put(
          row,
          new Sample(
              result.seconds(), Arrays.stream(cpu).boxed().toList(), relayedBytes.getAsLong()));
      System.err.printf("%s: %.2f s%n", row, result.seconds());
      return result.output();
    }
  }

  /** Returns the CPU time of each group of processes so far. */
  static double[] cpuSeconds(List<List<Long>> pids) throws IOException {
    double[] seconds = new double[pids.size()];
    for (int i = 0; i < seconds.length; i++) {
      for (long pid : pids.get(i)) {
        seconds[i] += SaveResumeCost.Counters.of(pid).cpu();
      }
    }
    return seconds;
  }

  static List<Long> minioPids() {
    return ProcessHandle.current()
        .descendants()
        .filter(child -> child.info().command().orElse("").endsWith("/minio"))
        .map(ProcessHandle::pid)
        .toList();
  }

  /** Deletes an asset's file from the caches of all nodes, which notice that at its next use. */
  static void uncache(TestCluster cluster, String id) throws IOException {
    String name = new Sha256(asset(cluster, id).getChecksum()).location();
    for (Node node : cluster.nodes()) {
      Files.deleteIfExists(cluster.cacheDirectory(node).resolve(name));
    }
  }

  private static Asset asset(TestCluster cluster, String id) {
    return AssetManagerServiceGrpc.newBlockingStub(cluster.leader().channel())
        .getAsset(GetAssetRequest.newBuilder().setId(id).build())
        .getAsset();
  }

  /** Each upload needs new bytes, or the cluster would skip it. */
  private void newImage(int mib) throws IOException {
    Files.copy(
        new RandomContent(++seed, (long) mib << 20).open(),
        image,
        StandardCopyOption.REPLACE_EXISTING);
  }

  private String id() {
    return "image-" + seed;
  }

  private void verifyAndDelete(Path file) throws IOException {
    if (Files.mismatch(image, file) >= 0) {
      throw new IllegalStateException(file + " differs from " + image);
    }
    Files.delete(file);
  }

  @CanIgnoreReturnValue
  private MeasuredCommand.Result shell(String script) throws IOException {
    Path log = image.resolveSibling("command.log");
    Files.deleteIfExists(log);
    return MeasuredCommand.of(
        List.of("env", "-C", nodes.directory().toString(), "bash", "-eo", "pipefail", "-c", script),
        Map.of(),
        log,
        Duration.ofMinutes(15));
  }

  private void print() {
    report.tableHeader(
        List.of(
            "case",
            "s",
            "ratio",
            "compared with",
            "CPU s: client, nodes, agent, MinIO",
            "MiB through the throttle"));
    for (String row : samples.keySet()) {
      Optional<String> best =
          baselines.getOrDefault(row, List.of()).stream()
              .min(Comparator.comparingDouble(other -> of(other, Sample::seconds).median()));
      RepeatedMeasurements seconds = of(row, Sample::seconds);
      double relayed = of(row, Sample::relayedBytes).median();
      report.row(
          List.of(
              row,
              seconds.text("%.1f"),
              best.map(other -> seconds.over(of(other, Sample::seconds)).text("%.2f")).orElse(""),
              best.orElse(""),
              IntStream.range(0, 4)
                  .mapToObj(i -> "%.1f".formatted(of(row, sample -> sample.cpu().get(i)).median()))
                  .collect(Collectors.joining(", ")),
              relayed == 0 ? "" : "%.0f".formatted(relayed / (1 << 20))));
    }
  }

  private RepeatedMeasurements of(String row, ToDoubleFunction<Sample> column) {
    return RepeatedMeasurements.of(samples.get(row).stream().mapToDouble(column).toArray());
  }
}
