package dev.assetmanagerd.clustertests.bench;

import static dev.assetmanagerd.clustertests.bench.VmFleet.MIB;
import static dev.assetmanagerd.clustertests.bench.VmFleet.PAGE;
import static dev.assetmanagerd.clustertests.bench.VmFleet.each;

import com.google.common.util.concurrent.RateLimiter;
import com.google.common.util.concurrent.Uninterruptibles;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.bench.VmFleet.VmHost;
import dev.assetmanagerd.s3server.RealServer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;

/** What a small pause costs an agent that has few paused VMs, and one that has thousands. */
final class CrowdedHostBench {
  private static final int ACTIVE = 10;
  private static final int MEASURED = 40;

  private final Report report;
  private final Path directory;
  private final int few;
  private final Map<Integer, String> snapshots = new ConcurrentHashMap<>();

  CrowdedHostBench(Report report, Path directory, boolean quick) {
    this.report = report;
    this.directory = directory;
    this.few = quick ? 20 : 200;
  }

  void run() throws Exception {
    report.heading("A host with many paused VMs");
    try (VmFleet fleet =
        new VmFleet(
            ClusterOptions.of(1, directory),
            RealServer.MINIO.shared().endpoint(),
            System.getProperty("bench.launcher.new"))) {
      VmHost host = fleet.startHost(Map.of());
      VmHost other = fleet.startHost(Map.of());
      host.template("template", 16 * PAGE, 8 * PAGE);
      for (int i = 0; i < ACTIVE; i++) {
        host.prepare("template", "active-" + i);
        other.prepare("template", "elsewhere-" + i);
      }
      List<List<String>> rows = new ArrayList<>();
      for (int count : List.of(few, 10 * few)) {
        var unused = fill(host, count);
        rows.add(survey(host, other));
      }
      report.table(
          List.of(
              "paused VMs",
              "KiB written for a pause",
              "ms of CPU for a pause",
              "ms of CPU for a pause on another host"),
          rows);
      report.line("Then it forks and pauses %.0f VMs a second.", fill(host, 25 * few));
      fleet.uploadKernel("kernel", MIB);
      report.line(
          "With %d VMs, a warm move takes %.1f s.",
          snapshots.size(), fleet.warmMove("kernel/stable", "kernel"));
      String oldest = Objects.requireNonNull(snapshots.get(0));
      String newest = Objects.requireNonNull(snapshots.get(snapshots.size() - 1));
      for (String id : List.of("kernel", "template", oldest, newest)) {
        Awaitility.await("the host is known to have " + id).until(() -> isAt(fleet, host, id));
      }
      if (isAt(fleet, other, oldest)) {
        throw new AssertionError("`where` names a host that lacks the snapshot");
      }
      report.line("`where` is right for images, and for the oldest and the newest snapshot.");
    }
  }

  private static boolean isAt(VmFleet fleet, VmHost host, String id) throws Exception {
    return fleet
        .call("assetmanagerd.prefetch.v1.PrefetchService/LocateAsset", "{'assetId': '" + id + "'}")
        .getAsJsonArray("hosts")
        .asList()
        .stream()
        .map(Object::toString)
        .anyMatch(found -> found.contains(host.host().name()) && found.contains("STATE_PRESENT"));
  }

  /** Returns the VMs a second. */
  private double fill(VmHost host, int count) throws Exception {
    int before = snapshots.size();
    long begin = System.nanoTime();
    each(
        before,
        count,
        8,
        number -> {
          String vm = "vm-" + number;
          host.prepare("template", vm);
          snapshots.put(number, host.pause(vm, IntStream.of(1)));
          host.remove(vm);
        });
    return (count - before) * 1e9 / (double) (System.nanoTime() - begin);
  }

  /** One pause a second, so the agent's periodic work counts too. */
  private List<String> survey(VmHost host, VmHost other) throws Exception {
    Uninterruptibles.sleepUninterruptibly(Duration.ofSeconds(5)); // for the ended VMs
    RateLimiter pace = RateLimiter.create(1);
    long written = host.written();
    long begin = host.cpuMillis();
    for (int i = 0; i < MEASURED; i++) {
      pace.acquire();
      host.pause("active-" + i % ACTIVE, IntStream.of(1));
    }
    long middle = host.cpuMillis();
    double kib = (double) (host.written() - written) / 1024 / MEASURED;
    each(
        0,
        ACTIVE,
        4,
        number -> {
          for (int i = 0; i < 10; i++) {
            other.pause("elsewhere-" + number, IntStream.of(1));
          }
        });
    return List.of(
        Integer.toString(snapshots.size()),
        "%.0f".formatted(kib),
        "%.1f".formatted((double) (middle - begin) / MEASURED),
        "%.1f".formatted((double) (host.cpuMillis() - middle) / (10 * ACTIVE)));
  }
}
