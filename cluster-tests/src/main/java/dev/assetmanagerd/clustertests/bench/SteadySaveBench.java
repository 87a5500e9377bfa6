package dev.assetmanagerd.clustertests.bench;

import static dev.assetmanagerd.clustertests.bench.VmFleet.MIB;
import static dev.assetmanagerd.clustertests.bench.VmFleet.PAGE;
import static dev.assetmanagerd.clustertests.bench.VmFleet.VMS;
import static dev.assetmanagerd.clustertests.bench.VmFleet.each;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.util.concurrent.RateLimiter;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.bench.VmFleet.VmHost;
import dev.assetmanagerd.s3server.RealServer;
import dev.assetmanagerd.s3server.S3Server;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;

/**
 * Saves VMs at a steady rate, on three nodes with 100,000 other VMs and with backups. All retention
 * times are a few minutes, so that the run sees them end.
 */
final class SteadySaveBench {
  private static final String LAUNCHER = System.getProperty("bench.launcher.new");
  private static final int ACTIVE = 20;

  private static final int STEPS = 10;

  private final Report report;
  private final Path directory;
  private final int registered;
  private final int stepSeconds;
  private final int perSecond;

  private SteadySaveBench(
      Report report, Path directory, int registered, int stepSeconds, int perSecond) {
    this.report = report;
    this.directory = directory;
    this.registered = registered;
    this.stepSeconds = stepSeconds;
    this.perSecond = perSecond;
  }

  static SteadySaveBench ofLargeFleet(Report report, Path directory, boolean quick) {
    return new SteadySaveBench(report, directory, quick ? 2_000 : 100_000, quick ? 5 : 120, 4);
  }

  /** Outlasts the hour for which the registry remembers the answer to a save. */
  static SteadySaveBench ofLongRun(Report report, Path directory, boolean quick) {
    return new SteadySaveBench(report, directory, 100, quick ? 20 : 540, 1);
  }

  static void save(VmHost host, String vm) throws IOException, InterruptedException {
    host.run(vm, IntStream.of(1));
    host.call(VMS + "SaveVm", "{'name': '%s', 'files': [%s]}".formatted(vm, VmFleet.SAVED));
    host.call(VMS + "AwaitVm", "{'name': '" + vm + "'}");
  }

  void run() throws Exception {
    report.heading(
        "%d pauses a second on three nodes, with %d VMs and backups"
            .formatted(perSecond, registered));
    ClusterOptions nodes =
        ClusterOptions.of(3, directory)
            .with("UNDELETE_WINDOW", "24h")
            .with("REPLACED_WINDOW", "1m")
            .with("AUDIT_MAX_EVENTS", "" + 1000 * perSecond)
            .with(
                "BACKUP_LOCATION",
                "file://" + Files.createDirectories(directory.resolve("backups")))
            .with("BACKUP_INTERVAL", "0s")
            .with("BACKUP_KEEP", "2");
    try (VmFleet fleet = new VmFleet(nodes, RealServer.MINIO.shared().endpoint(), LAUNCHER)) {
      VmHost host = fleet.startHost(Map.of());
      host.template("template", 16 * PAGE, 8 * PAGE);
      host.prepare("template", "model");
      host.pause("model", IntStream.of(1));
      multiply(fleet.cluster);
      firstPage(fleet.cluster.leader());
      each(
          0,
          ACTIVE,
          2,
          number -> {
            host.call(VMS + "CreateVm", "{'name': 'vm-" + number + "', 'from': 'template'}");
            host.call(
                VMS + "PrepareVm",
                "{'name': 'vm-%d', 'targetPath': '%s'}"
                    .formatted(number, host.jails().resolve("vm-" + number)));
          });
      List<List<String>> rows = new ArrayList<>();
      for (int step = 1; step <= STEPS; step++) {
        rows.add(step(fleet, host, step));
        System.err.println(rows.get(step - 1));
      }
      report.table(
          List.of(
              "seconds",
              "backup",
              "ms until durable",
              "blobs in the bucket",
              "deleted assets",
              "expired snapshots",
              "condemned blobs",
              "MiB of registry"),
          rows);
    }
  }

  private void multiply(TestCluster cluster) throws Exception {
    cluster.awaitCaughtUp();
    cluster.nodes().forEach(cluster::kill);
    List<Path> files =
        cluster.nodes().stream()
            .map(node -> node.dataDirectory().resolve("db/registry.db"))
            .toList();
    MultipliedRegistry.write(files.get(0), "model", registered);
    for (Path file : files.subList(1, files.size())) {
      Files.deleteIfExists(Path.of(file + "-wal"));
      Files.deleteIfExists(Path.of(file + "-shm"));
      Files.copy(files.get(0), file, StandardCopyOption.REPLACE_EXISTING);
    }
    cluster.nodes().forEach(cluster::start);
    Awaitility.await("the nodes are ready")
        .atMost(Duration.ofMinutes(5))
        .until(() -> cluster.nodes().stream().allMatch(Node::isReady));
  }

  private void firstPage(Node node) throws IOException {
    long begin = System.nanoTime();
    Process list =
        new ProcessBuilder(LAUNCHER, "set", "list", "--endpoint", node.apiAddress())
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    try (BufferedReader lines = list.inputReader(UTF_8)) {
      Objects.requireNonNull(lines.readLine());
      double first = (double) (System.nanoTime() - begin) / 1e9;
      report.line(
          "`set list` prints its first line after %.1f s, and %d more within %.0f s.",
          first, lines.lines().count(), (double) (System.nanoTime() - begin) / 1e9);
    }
  }

  private List<String> step(VmFleet fleet, VmHost host, int step) throws Exception {
    FutureTask<?> backup =
        new FutureTask<>(
            () -> fleet.call("assetmanagerd.backup.v1.BackupService/CreateBackup", "{}"));
    boolean backsUp = step % 2 == 1;
    if (backsUp) {
      Threads.start("backup", backup);
    }
    RateLimiter pace = RateLimiter.create(perSecond);
    List<Double> millis = new CopyOnWriteArrayList<>();
    each(
        0,
        ACTIVE,
        ACTIVE,
        number -> {
          for (int i = 0; i < stepSeconds * perSecond / ACTIVE; i++) {
            pace.acquire();
            long begin = System.nanoTime();
            save(host, "vm-" + number);
            millis.add((double) (System.nanoTime() - begin) / 1e6);
          }
        });
    if (backsUp) {
      backup.get();
    }
    List<String> row =
        new ArrayList<>(
            List.of(
                "" + step * stepSeconds,
                backsUp ? "yes" : "",
                new RepeatedMeasurements(millis).text("%.0f"),
                "" + blobs(fleet.bucket)));
    for (String name : List.of("deleted_assets", "snapshots_expired", "blobs_condemned")) {
      row.add("%.0f".formatted(fleet.metric(name)));
    }
    row.add("%.2f".formatted(fleet.metric("registry_bytes") / MIB));
    return row;
  }

  private static long blobs(String bucket) throws IOException {
    long count = 0;
    Optional<String> last = Optional.of("0");
    while (last.isPresent()) {
      Process curl =
          new ProcessBuilder(
                  "curl",
                  "-fsSG",
                  "--aws-sigv4",
                  "aws:amz:us-east-1:s3",
                  "-u",
                  S3Server.KEY + ":" + S3Server.SECRET,
                  "-H",
                  "x-amz-content-sha256: UNSIGNED-PAYLOAD",
                  RealServer.MINIO.shared().endpoint()
                      + "/"
                      + bucket
                      + "?marker="
                      + last.get().replace("/", "%2F"))
              .redirectError(ProcessBuilder.Redirect.INHERIT)
              .start();
      List<String> keys =
          Pattern.compile("<Key>([^<]+)")
              .matcher(new String(curl.getInputStream().readAllBytes(), UTF_8))
              .results()
              .map(key -> key.group(1))
              .toList();
      count += keys.size();
      last = keys.stream().reduce((earlier, later) -> later);
    }
    return count;
  }
}
