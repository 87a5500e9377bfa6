package dev.assetmanagerd.clustertests.bench;

import com.google.common.collect.LinkedListMultimap;
import com.google.common.collect.ListMultimap;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Encryption;
import dev.assetmanagerd.clustertests.SelfSignedTls;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.storage.file.SparseFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * Times uploads, downloads and a cold agent with the shipped launcher, in turns with plain tools.
 */
final class TransferTimes {
  private static final long MIB = 1 << 20;
  private static final String LAUNCHER = System.getProperty("bench.launcher.new");
  private static final List<String> WAYS = List.of("up", "down", "cold agent");
  private static final String FULL = "1 GiB of random bytes";
  private static final String DATA = "100 MiB of data";
  private static final String DISK = "the same in 9 GiB of ext4";
  private static final String TOOLS = "curl, openssl and sync";
  private static final String OPENSSL = "openssl of 9 GiB";

  private final Report report;
  private final Path directory;
  private final int rounds;
  private final ListMultimap<String, Double> seconds = LinkedListMultimap.create();
  private long peakBytes;

  /** The options of commands for a node and for an agent. */
  private record Site(String atNode, String atAgent, String curlAtAgent, Path jails) {}

  TransferTimes(Report report, Path directory, int rounds) {
    this.report = report;
    this.directory = directory;
    this.rounds = rounds;
  }

  @SuppressWarnings("try")
  void run() throws Exception {
    SelfSignedTls ofNodes = new SelfSignedTls(directory, "node");
    SelfSignedTls tls = new SelfSignedTls(directory, "client");
    Map<String, String> quiet = Map.of("PREPARE_AHEAD", "0", "SCRUB_RATE", "0");
    try (TestCluster plain = start("plain", Encryption.NONE);
        Agents ofPlain = new Agents(plain, directory.resolve("plain-agent"), 1);
        ChildProcess first = ofPlain.startReal(ofPlain.first(), Encryption.NONE, quiet);
        TestCluster secured = start("tls", ofNodes);
        Agents ofSecured = new Agents(secured, directory.resolve("tls-agent"), 1);
        ChildProcess second = ofSecured.startReal(ofSecured.first(), tls, quiet)) {
      measure(
          site(plain, ofPlain, "", "http"),
          site(secured, ofSecured, tls.commandOptions(), tls.curlOptions() + " https"));
    }
    report.table(
        List.of("", "s"),
        seconds.keySet().stream().map(row -> List.of(row, of(row).text("%.2f"))).toList());
    report.table(
        List.of("ratio", "up", "down", "cold agent"),
        List.of(
            ratios(FULL, TOOLS, way -> TOOLS),
            ratios("with TLS", "without", way -> FULL + ": " + way),
            ratios("resumable", "one stream", way -> FULL + ": " + way),
            ratios(DISK, DATA, way -> DATA + ": " + way)));
    report.line(
        "Uploading the disk takes %.2f times %s longer than its data. A command needs up to %d MiB.",
        (of(DISK + ": up").median() - of(DATA + ": up").median()) / of(OPENSSL).median(),
        OPENSSL,
        peakBytes / MIB);
  }

  private TestCluster start(String name, Encryption encryption) throws IOException {
    return TestCluster.start(
        ClusterOptions.of(3, directory.resolve(name))
            .withLastingLeaders()
            .withEncryption(encryption)
            .with("SCRUB_RATE", "0"),
        Path.of(LAUNCHER));
  }

  private static Site site(TestCluster cluster, Agents agents, String options, String curlScheme) {
    String at = options + " --timeout 5m --endpoint ";
    return new Site(
        at + cluster.follower().apiAddress(),
        at + agents.first().apiAddress(),
        "curl -fsS " + curlScheme + "://" + agents.first().apiAddress(),
        agents.jails(agents.first()));
  }

  /** Round 0 warms the servers. Each has new bytes, so that no host can reuse a block. */
  private void measure(Site plain, Site secured) throws Exception {
    Path copy = directory.resolve("copy");
    for (int round = 0; round <= rounds; round++) {
      Path full = random(2 * round + 1, 1024 * MIB);
      try (FileServer server = new FileServer(full)) {
        time(
            TOOLS,
            "sh -c "
                + "curl -sS -o %s %s && openssl dgst -sha256 %s && sync"
                    .formatted(copy, server.url(), copy)
                    .replace(' ', '\t'));
        Files.delete(copy);
      }
      travel(FULL, full, plain, false);
      travel("with TLS", full, secured, false);
      time(
          "resumable: up",
          LAUNCHER
              + " asset upload "
              + full
              + " --type rootfs --id parts --resumable"
              + plain.atNode());
      delete("parts", plain);
      travel(DATA, random(2 * round + 2, 100 * MIB), plain, true);
      Path disk = new Ext4Images(directory).random(10 + round, 9 * 1024 * MIB, 100 * MIB);
      travel(DISK, disk, plain, true);
      if (round == rounds) {
        time(OPENSSL, "openssl dgst -sha256 " + disk);
      }
      Files.delete(disk);
      if (round == 0) {
        seconds.clear();
      }
    }
  }

  private Path random(int seed, long bytes) throws IOException {
    Path file = directory.resolve("random");
    Files.copy(new RandomContent(seed, bytes).open(), file, StandardCopyOption.REPLACE_EXISTING);
    return file;
  }

  /**
   * @param prepare whether the agent also copies the file for a VM
   */
  private void travel(String name, Path file, Site site, boolean prepare) throws IOException {
    String id = "image-" + System.nanoTime();
    Path copy = directory.resolve("copy");
    time(
        name + ": up",
        LAUNCHER + " asset upload " + file + " --type rootfs --id " + id + site.atNode());
    time(name + ": down", LAUNCHER + " asset download " + id + " --to " + copy + site.atNode());
    if (!SparseFiles.haveSameBytes(file, copy)) {
      throw new IllegalStateException(copy + " differs from " + file);
    }
    Files.delete(copy);
    time(
        name + ": cold agent",
        prepare
            ? LAUNCHER
                + " asset prepare "
                + id
                + " --for vm --target "
                + site.jails().resolve(id)
                + site.atAgent()
            : site.curlAtAgent()
                + "/asset.v1.AssetManagerService/GetAsset -H Connect-Timeout-Ms:300000 --json {\"ensureLocal\":true,\"id\":\"%s\"}"
                    .formatted(id));
    delete(id, site);
  }

  private void delete(String id, Site site) {
    var _ =
        MeasuredCommand.ofLine(
            LAUNCHER + " asset delete --now --force " + id + site.atNode(), directory);
  }

  private void time(String name, String line) {
    // In a VM, pages that were freed a moment ago are far quicker to fill than others.
    var _ = MeasuredCommand.ofLine("sh -c sync;sleep\t3", directory);
    MeasuredCommand.Result result = MeasuredCommand.ofLine(line, directory);
    seconds.put(name, result.seconds());
    peakBytes = Math.max(peakBytes, result.peakBytes());
    System.err.printf("%s: %.2f s%n", name, result.seconds());
  }

  private RepeatedMeasurements of(String row) {
    return new RepeatedMeasurements(seconds.get(row));
  }

  private List<String> ratios(String name, String compared, UnaryOperator<String> rowOfWay) {
    return Stream.concat(
            Stream.of(name + " to " + compared),
            WAYS.stream()
                .map(way -> of(name + ": " + way).over(of(rowOfWay.apply(way))).text("%.2f")))
        .toList();
  }
}
