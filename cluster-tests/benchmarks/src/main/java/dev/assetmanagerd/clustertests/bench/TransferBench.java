package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import dev.assetmanagerd.testsupport.TcpRelay;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Counts the bytes of transfers on the wire, and times the shipped command line. */
@Command(
    name = "bench transfer",
    showDefaultValues = true,
    sortOptions = false,
    mixinStandardHelpOptions = true)
final class TransferBench implements Callable<Integer> {
  enum Case {
    IMAGE,
    COMPARE,
    THROTTLED,
    WIRE,
    DIRECTORY
  }

  private static final long MIB = 1 << 20;
  private static final long GIB = 1 << 30;
  private static final String OURS = System.getProperty("bench.launcher.new");

  @Option(names = "--cases", split = ",", description = "The groups of rows.")
  private Set<Case> cases = EnumSet.allOf(Case.class);

  @Option(names = "--scenarios", split = ",", description = "The rows of COMPARE.")
  private Set<TransferScenario> scenarios = EnumSet.allOf(TransferScenario.class);

  @Option(
      names = "--mib",
      description = "The size of the image in IMAGE, and of the largest in COMPARE.")
  private int mib = 1024;

  @Option(names = "--rounds", description = "The rounds of IMAGE, COMPARE and DIRECTORY.")
  private int rounds = 3;

  @Option(
      names = "--throttled-mib",
      description =
          "The size of the image in THROTTLED. s5cmd is at its best with multiples of 250.")
  private int throttledMib = 500;

  @Option(
      names = "--rate",
      description = "The bytes per second of each S3 connection in THROTTLED.")
  private long rate = 2_500_000;

  @Option(
      names = "--nodes",
      description =
          "The nodes in IMAGE and THROTTLED. With more than one, the agent does not use the node that got the upload.")
  private int nodeCount = 1;

  @Option(
      names = "--launcher",
      description = "The program for IMAGE, COMPARE and THROTTLED, such as that of an older tree.")
  private String launcher = OURS;

  @Option(names = "--old", description = "A built tree of another release, for COMPARE.")
  private String old = "";

  private final Report report;
  private final Path directory;
  private final Ext4Images images;

  /** Divides the sizes in a quick run. */
  private final int scale;

  private TransferBench(Report report, Path directory, boolean quick) throws IOException {
    this.report = report;
    this.directory = Files.createDirectories(directory);
    this.images = new Ext4Images(directory);
    this.scale = quick ? 8 : 1;
    mib /= scale;
    throttledMib /= scale;
    rounds = quick ? 1 : rounds;
  }

  /** Returns the exit code. */
  static int run(Report report, Path directory, boolean quick, List<String> options)
      throws IOException {
    return new CommandLine(new TransferBench(report, directory, quick))
        .setCaseInsensitiveEnumValuesAllowed(true)
        .execute(options.toArray(String[]::new));
  }

  @Override
  public Integer call() throws Exception {
    for (Case chosen : cases) {
      ClusterOptions nodes = ClusterOptions.of(nodeCount, directory.resolve(chosen.name()));
      switch (chosen) {
        case IMAGE -> {
          report.heading(
              "An image of %d MiB of random bytes, with %d node(s) over MinIO"
                  .formatted(mib, nodeCount));
          new ImageTransfers(report, nodes, launcher).unthrottled(mib, rounds);
        }
        case COMPARE -> {
          report.heading("Images beside an old tree and plain tools, with one node");
          new TransferComparison(report, nodes.directory(), launcher, old, mib, rounds)
              .run(scenarios);
        }
        case THROTTLED -> {
          report.heading(
              "An image of %d MiB, with %d bytes a second for each connection to MinIO"
                  .formatted(throttledMib, rate));
          new ImageTransfers(report, nodes, launcher).throttled(throttledMib, rate);
        }
        case WIRE -> {
          report.heading("Bytes on the wire, with three nodes over MinIO");
          wire(images.random(1, 2 * GIB / scale, 100 * MIB / scale));
        }
        case DIRECTORY -> {
          report.heading("Sparse images and TLS, with three nodes over a directory");
          new TransferTimes(report, directory, rounds).run();
        }
      }
    }
    return 0;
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
    try (TcpRelay store = TcpRelay.to(minio.endpoint().getPort());
        TestCluster cluster =
            TestCluster.start(
                FleetBench.onS3(
                    nodes("s3"), minio.newBucket(), URI.create("http://" + store.address())),
                Path.of(OURS));
        TcpRelay node = TcpRelay.to(cluster.nodes().get(2).apiPort())) {
      List<Path> versions = images.versions(120 * MIB / scale);
      var _ = travel(cluster, node, store, versions.getFirst(), "first", "");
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
              travel(cluster, node, store, sparse, "sparse", ""),
              travel(cluster, node, store, versions.get(1), "second-version", " --base first")));
    }
  }

  private List<String> travel(
      TestCluster cluster, TcpRelay node, TcpRelay store, Path image, String id, String base)
      throws Exception {
    String at = " --endpoint " + node.address();
    Path copy = directory.resolve("copy");
    List<Long> bytes = new ArrayList<>(List.of(Ext4Images.dataBytes(image)));
    var unused = node.take();
    run(OURS + " asset upload " + image + " --type rootfs --id " + id + base + at);
    bytes.add(node.take());
    ImageTransfers.uncache(cluster, id);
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
    return (long) (SaveResumeCost.Counters.loopbackMib() * MIB);
  }

  private static void requireSame(Path file, Path copy) throws IOException {
    if (Files.mismatch(file, copy) >= 0) {
      throw new IllegalStateException(copy + " differs from " + file);
    }
    Files.delete(copy);
  }

  private void run(String line) {
    var _ = MeasuredCommand.ofLine(line, directory);
  }
}
