package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.s3server.RealServer;
import dev.assetmanagerd.s3server.Relay;
import dev.assetmanagerd.s3server.S3Server;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Counts the bytes of transfers on the wire, and times the shipped command line. */
final class TransferBench {

  private static final long MIB = 1 << 20;
  private static final long GIB = 1 << 30;
  private static final String OURS = System.getProperty("bench.launcher.new");

  private final Report report;
  private final Path directory;
  private final Ext4Images images;

  /** Divides the sizes in a quick run. */
  private final int scale;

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
    new TransferTimes(report, directory, scale == 1 ? 3 : 1).run();
  }

  private ClusterOptions nodes(String name) {
    return ClusterOptions.of(3, directory.resolve(name))
        .withLastingLeaders()
        .with("SCRUB_RATE", "0")
        .with("PREFETCH_RATE", "0")
        .with("PREPARE_AHEAD", "0");
  }

  private void wire(Path sparse) throws Exception {
    S3Server minio = RealServer.MINIO.shared();
    try (Relay store = Relay.to(minio.endpoint().getPort());
        TestCluster cluster =
            TestCluster.start(
                FleetBench.onS3(
                    nodes("s3"), minio.newBucket(), URI.create("http://" + store.address())),
                Path.of(OURS));
        Relay node = Relay.to(cluster.nodes().get(2).apiPort())) {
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

  private List<String> travel(Relay node, Relay store, Path image, String id, String base)
      throws Exception {
    String at = " --endpoint " + node.address();
    Path copy = directory.resolve("copy");
    List<Long> bytes = new ArrayList<>(List.of(Ext4Images.dataBytes(image)));
    var unused = node.take();
    run(OURS + " asset upload " + image + " --type rootfs --id " + id + base + at);
    bytes.add(node.take());
    unused = store.take();
    run(OURS + " asset prefetch " + id + " --hosts n1" + at);
    bytes.add(store.take());
    long before = loopbackBytes(); // nodes call each other directly
    run(OURS + " asset prefetch " + id + " --hosts n2" + at);
    bytes.add(loopbackBytes() - before);
    unused = node.take();
    run(OURS + " asset download " + id + " --to " + copy + at);
    bytes.add(node.take());
    requireSame(image, copy);
    run(OURS + " asset upload " + image + " --type rootfs" + at);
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

  private void run(String line) {
    var unused = MeasuredCommand.ofLine(line, directory);
  }
}
