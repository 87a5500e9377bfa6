package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Splitter;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.ProcessMemory;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.s3server.CountingRelay;
import dev.assetmanagerd.s3server.RealServer;
import dev.assetmanagerd.s3server.S3Server;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Counts the bytes of transfers on the wire, and times the shipped command line. */
final class TransferBench {
  private static final Duration PATIENCE = Duration.ofMinutes(10);
  private static final long MIB = 1 << 20;
  private static final long GIB = 1 << 30;
  private static final String OURS = System.getProperty("bench.launcher.new");
  private static final String OLD = System.getProperty("bench.launcher.old");

  private final Report report;
  private final Path directory;
  private final Ext4Images images;

  /** Divides the sizes in a quick run. */
  private final int scale;

  private final Map<String, List<Double>> seconds = new LinkedHashMap<>();
  private final Map<String, Long> peakBytes = new LinkedHashMap<>();

  TransferBench(BenchOptions options, Report report, boolean quick) throws IOException {
    this.report = report;
    this.directory = Files.createDirectories(options.directory().resolve("transfer"));
    this.images = new Ext4Images(directory);
    this.scale = quick ? 8 : 1;
  }

  void run() throws Exception {
    Path sparse = images.random(1, 2 * GIB / scale, 100 * MIB / scale);
    report.heading("Bytes on the wire, with three nodes over MinIO");
    if (RealServer.MINIO.isInstalled()) {
      wire(sparse);
    } else {
      report.line("Left out: MinIO is not installed; see storage/s3-server/install.");
    }
    report.heading("Time of commands, with three nodes over a directory");
    try (TestCluster cluster = TestCluster.start(nodes("directory"), Path.of(OURS))) {
      times(cluster, sparse);
    }
  }

  private ClusterOptions nodes(String name) {
    return ClusterOptions.of(3, directory.resolve(name))
        .withLastingLeaders()
        .with("MAX_ASSET_SIZE", Long.toString(20 * GIB))
        .with("MAX_CACHE_SIZE", Long.toString(20 * GIB))
        .with("SCRUB_RATE", "0")
        .with("PREFETCH_RATE", "0")
        .with("PREPARE_AHEAD", "0");
  }

  private void wire(Path sparse) throws Exception {
    S3Server minio = RealServer.MINIO.shared();
    try (CountingRelay store = new CountingRelay(minio.endpoint().getPort());
        TestCluster cluster =
            TestCluster.start(
                RolloutBench.onS3(
                    nodes("s3"), minio.newBucket(), URI.create("http://" + store.address())),
                Path.of(OURS));
        CountingRelay node = new CountingRelay(cluster.nodes().get(2).apiPort())) {
      List<Path> versions = images.versions(120 * MIB / scale);
      var unused = travel(node, store, versions.get(0), "first", "");
      report.table(
          List.of(
              "MiB",
              "data",
              "upload",
              "fetch from MinIO",
              "fetch from a peer",
              "download",
              "second upload"),
          List.of(
              travel(node, store, sparse, "sparse", ""),
              travel(node, store, versions.get(1), "second-version", " --base first")));
    }
  }

  private List<String> travel(
      CountingRelay node, CountingRelay store, Path image, String id, String base)
      throws Exception {
    String at = " --endpoint " + node.address();
    Path copy = directory.resolve("copy");
    List<Long> bytes = new ArrayList<>(List.of(Ext4Images.dataBytes(image)));
    var unused = node.take();
    run("", OURS + " asset upload " + image + " --type rootfs --id " + id + base + at);
    bytes.add(node.take());
    unused = store.take();
    run("", OURS + " asset prefetch " + id + " --hosts n1" + at);
    bytes.add(store.take());
    long before = loopbackBytes(); // nodes call each other directly
    run("", OURS + " asset prefetch " + id + " --hosts n2" + at);
    bytes.add(loopbackBytes() - before);
    unused = node.take();
    run("", OURS + " asset download " + id + " --to " + copy + at);
    bytes.add(node.take());
    requireSame(image, copy);
    run("", OURS + " asset upload " + image + " --type rootfs" + at);
    bytes.add(node.take());
    return Stream.concat(
            Stream.of(id), bytes.stream().map(count -> "%.2f".formatted(count / (double) MIB)))
        .toList();
  }

  private static long loopbackBytes() throws IOException {
    return Long.parseLong(
        Files.readString(Path.of("/sys/class/net/lo/statistics/tx_bytes")).strip());
  }

  private static void requireSame(Path file, Path copy) throws IOException {
    if (Files.mismatch(file, copy) >= 0) {
      throw new IllegalStateException(copy + " differs from " + file);
    }
    Files.delete(copy);
  }

  private void times(TestCluster cluster, Path sparse) throws Exception {
    Path random = directory.resolve("random");
    Files.copy(new RandomContent(1, GIB / scale).open(), random);
    Path copy = directory.resolve("copy");
    Node node = cluster.follower();
    // Otherwise the command that comes first would pay for the nodes' warm-up.
    run("", OURS + " asset upload " + random + " --type rootfs --endpoint " + node.apiAddress());
    for (int round = 0; round < (scale == 1 ? 3 : 1); round++) {
      run("", "sync");
      run("random: cp, sync", "sh -c cp\t" + random + "\t" + copy + "&&sync");
      Files.delete(copy);
      upAndDown("random", OURS, random, "", node);
      upAndDown("random, e8447b49", OLD, random, "", node);
    }
    upAndDown("random, resumable", OURS, random, " --resumable", node);
    run("sparse: openssl", "openssl dgst -sha256 " + sparse);
    upAndDown("sparse", OURS, sparse, "", node);

    upAndDown(
        "10 GiB with 500 MiB",
        OURS,
        images.random(2, 10 * GIB / scale, 500 * MIB / scale),
        "",
        node);
    coldStart(cluster);
    report.table(
        List.of("", "s", "peak MiB"),
        seconds.entrySet().stream()
            .map(
                row ->
                    List.of(
                        row.getKey(),
                        new Spread(row.getValue()).text("%.1f"),
                        Long.toString(peakBytes.getOrDefault(row.getKey(), 0L) / MIB)))
            .toList());
    for (String way : List.of(": up", ": down")) {
      report.line(
          "random%s takes %s times as long as with e8447b49, and %s times cp with sync; sparse%s %s times openssl.",
          way,
          ratio("random" + way, "random, e8447b49" + way),
          ratio("random" + way, "random: cp, sync"),
          way,
          ratio("sparse" + way, "sparse: openssl"));
    }
  }

  private String ratio(String row, String other) {
    return new Spread(seconds.getOrDefault(row, List.of()))
        .over(new Spread(seconds.getOrDefault(other, List.of())))
        .text("%.2f");
  }

  /**
   * Changes the file first, so that the cluster does not have it. The channel bench/last names it.
   */
  private void upAndDown(String name, String launcher, Path file, String options, Node node)
      throws Exception {
    String id = "image-" + System.nanoTime();
    try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
      open.writeUTF(id);
    }
    String at = " --endpoint " + node.apiAddress();
    Path copy = directory.resolve("copy");
    run("", "sync");
    run(
        name + ": up",
        launcher + " asset upload " + file + " --type rootfs --id " + id + options + at);
    run(name + ": down", launcher + " asset download " + id + " --to " + copy + at);
    requireSame(file, copy);
    run("", OURS + " channel move bench/last " + id + at);
  }

  private void coldStart(TestCluster cluster) throws Exception {
    try (Agents agents = new Agents(cluster, directory.resolve("agents"), 1);
        ChildProcess agent = agents.startReal(agents.first())) {
      String name = "10 GiB with 500 MiB: prepare at a cold agent";
      run(
          name,
          OURS
              + " asset prepare bench/last --target "
              + agents.jails(agents.first()).resolve("vm")
              + " --for vm --timeout 5m --endpoint "
              + agents.first().apiAddress());
      peakBytes.put(name, new ProcessMemory(agent.pid()).peakResidentBytes());
    }
  }

  /** Runs a line of words, and records it under a name unless that is empty. */
  private void run(String name, String line) throws IOException {
    MeasuredCommand.Result result =
        MeasuredCommand.of(
            Splitter.on(' ').splitToList(line),
            Map.of(),
            directory.resolve("command.log"),
            PATIENCE);
    if (!name.isEmpty()) {
      seconds.computeIfAbsent(name, any -> new ArrayList<>()).add(result.seconds());
      peakBytes.merge(name, result.peakBytes(), Math::max);
      System.err.printf("%s: %.1f s%n", name, result.seconds());
    }
  }
}
