package dev.assetmanagerd.clustertests.bench;

import static dev.assetmanagerd.clustertests.bench.VmFleet.MIB;
import static dev.assetmanagerd.clustertests.bench.VmFleet.PAGE;
import static dev.assetmanagerd.clustertests.bench.VmFleet.VMS;
import static dev.assetmanagerd.clustertests.bench.VmFleet.each;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Stopwatch;
import com.google.common.util.concurrent.Uninterruptibles;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.bench.VmFleet.VmHost;
import dev.assetmanagerd.testsupport.Fault;
import dev.assetmanagerd.testsupport.FaultProxy;
import dev.assetmanagerd.testsupport.RealServer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;

/** The bytes, requests and log entries that pauses cost, one by one and in bursts. */
final class SaveCostBench {
  private static final String LAUNCHER = System.getProperty("bench.launcher.new");
  private static final int MEMORY_PAGES = 64 * MIB / PAGE;
  private static final int CHANGED_PAGES = MEMORY_PAGES / 50;
  private static final int BURST = 300;
  private static final Fault FAR = new Fault.Late(Duration.ofMillis(20));

  private final Report report;
  private final Path directory;

  SaveCostBench(Report report, Path directory) {
    this.report = report;
    this.directory = directory;
  }

  void run() throws Exception {
    for (boolean direct : List.of(false, true)) {
      report.heading(
          "The costs of pauses, " + (direct ? "straight to the bucket" : "through a node"));
      ClusterOptions node =
          ClusterOptions.of(1, directory.resolve("direct-" + direct))
              .with("UNDELETE_WINDOW", "24h")
              .with("S3_DIRECT_HOSTS", Boolean.toString(direct));
      try (FaultProxy store = FaultProxy.start(RealServer.MINIO.shared().endpoint());
          VmFleet fleet = new VmFleet(node, store.endpoint(), LAUNCHER)) {
        VmHost host = fleet.startHost(Map.of());
        host.template("small", 16 * PAGE, 8 * PAGE);
        requests(fleet, store, host);
        bytes(fleet, host);
        store.inject(FAR);
        bursts(fleet, host);
        deletions(fleet);
        store.heal();
        if (!direct) {
          fullCache(fleet, host);
        }
      }
    }
  }

  private void requests(VmFleet fleet, FaultProxy store, VmHost host) throws Exception {
    int count = 100;
    host.fork("vm:small", "saved");
    int requests = store.requests().size();
    double entries = fleet.metric("raft_applied_index");
    for (int i = 0; i < count; i++) {
      host.pause("saved", IntStream.of(1));
    }
    report.line(
        "- A VM of three files: %.1f S3 requests and %.1f log entries for a pause.",
        (double) (store.requests().size() - requests) / count,
        (fleet.metric("raft_applied_index") - entries) / count);
  }

  private static IntStream step(int number) {
    return IntStream.range(0, CHANGED_PAGES).map(page -> page * 50 + number);
  }

  private void bytes(VmFleet fleet, VmHost host) throws Exception {
    VmHost empty = fleet.startHost(Map.of());
    Map<String, Long> atNode = socketBytes(fleet.cluster.leader());
    host.template("large", 64 * MIB, 64 * MIB);
    host.fork("vm:large", "vm");
    double worst = 0;
    for (int i = 0; i < 20; i++) {
      host.run("vm", step(i));
      long before = host.written();
      host.save("vm");
      host.awaitDurable("vm");
      worst =
          Math.max(
              worst, (double) (host.written() - before - MIB) / ((i + 1L) * CHANGED_PAGES * PAGE));
    }
    report.line(
        "- 20 pauses change 2 %% of 64 MiB each. Beyond 1 MiB, each writes at most %.2f times what differs from its base.",
        worst);
    long before = empty.written();
    empty.prepare("vm:vm", "vm");
    double fetched = empty.metric("cache_received_bytes_total");
    report.line(
        "- Its resume on an empty host fetches %.0f MiB of packs, and writes %.0f MiB more for 128 MiB of files.",
        fetched / MIB, ((double) (empty.written() - before) - fetched) / MIB);
    long carried =
        socketBytes(fleet.cluster.leader()).entrySet().stream()
            .mapToLong(now -> now.getValue() - atNode.getOrDefault(now.getKey(), 0L))
            .sum();
    report.line(
        "- For the template, those pauses and that resume, the node's connections have carried %.1f MiB.",
        (double) carried / MIB);

    each(0, 20, 2, number -> host.fork("vm:large", "fork-" + number));
    Uninterruptibles.sleepUninterruptibly(
        Duration.ofSeconds(12)); // until the replaced packs have left the cache
    double cached = host.metric("cache_bytes");
    before = host.written();
    each(
        0,
        20,
        2,
        number -> {
          host.pause("fork-" + number, step(number));
          host.remove("fork-" + number);
        });
    report.line(
        "- 20 forks pause with %.2f MiB of changes. Each writes %.2f MiB, and all take %.0f MiB of cache.",
        (double) CHANGED_PAGES * PAGE / MIB,
        (double) (host.written() - before) / MIB / 20,
        (host.metric("cache_bytes") - cached) / MIB);
  }

  /** The bytes that each open connection of the node has sent and received. */
  private static Map<String, Long> socketBytes(Node node) throws Exception {
    Process ss = new ProcessBuilder("ss", "-tinpOH").start();
    return new String(ss.getInputStream().readAllBytes(), UTF_8)
        .lines()
        .filter(line -> line.contains("pid=" + node.pid() + ","))
        .collect(
            Collectors.toMap(
                line -> line.replaceFirst("\\S+ +\\d+ +\\d+ +(\\S+) +(\\S+).*", "$1 $2"),
                line ->
                    Pattern.compile("bytes_(?:acked|received):(\\d+)")
                        .matcher(line)
                        .results()
                        .mapToLong(count -> Long.parseLong(count.group(1)))
                        .sum()));
  }

  /** A call that is refused ends the benchmark. */
  private void bursts(VmFleet fleet, VmHost host) throws Exception {
    VmHost empty = fleet.startHost(Map.of());
    each(
        0,
        BURST,
        4,
        number -> {
          host.fork("vm:small", "burst-" + number);
          host.run("burst-" + number, IntStream.of(1));
        });
    Stopwatch time = Stopwatch.createStarted();
    each(0, BURST, BURST, number -> host.save("burst-" + number));
    long accepted = time.elapsed().toMillis();
    host.awaitUploads();
    long durable = time.elapsed().toMillis();
    each(0, BURST, BURST, number -> empty.prepare("vm:burst-" + number, "burst-" + number));
    report.line(
        "- With 20 ms for an S3 request, %d pauses at once are accepted in %.1f s and durable in %.1f s. They resume at once on an empty host in %.1f s. None is refused.",
        BURST,
        (double) accepted / 1000,
        (double) durable / 1000,
        (double) (time.elapsed().toMillis() - durable) / 1000);
  }

  private void deletions(VmFleet fleet) throws Exception {
    each(
        0,
        BURST,
        4,
        number -> fleet.call(VMS + "DeleteVm", "{'force': true, 'name': 'burst-" + number + "'}"));
    Awaitility.await("the snapshots are deleted")
        .atMost(Duration.ofMinutes(1))
        .until(() -> fleet.metric("snapshots_expired") == 0);
    long begin = System.nanoTime();
    fleet.call("assetmanagerd.garbage.v1.GarbageService/PurgeDeletedAssets", "{'all': true}");
    Awaitility.await("the blobs are deleted")
        .atMost(Duration.ofMinutes(5))
        .pollInterval(Duration.ofMillis(250))
        .until(() -> fleet.metric("blobs_condemned") == 0);
    double seconds = (double) (System.nanoTime() - begin) / 1e9;
    double blobs = fleet.metric("blobs_deleted_total");
    report.line(
        "- With 20 ms for an S3 request, the leader deletes %.0f blobs, %.0f a second.",
        blobs, blobs / seconds);
  }

  /** 128 MiB for VMs of 8 MiB is like the default cache for VMs of 6 GiB. */
  private void fullCache(VmFleet fleet, VmHost other) throws Exception {
    String medium = other.template("medium", 8 * MIB, 8 * PAGE);
    VmHost host = fleet.startHost(Map.of("MAX_CACHE_SIZE", "128MiB"));
    fleet.uploadKernel("used", 8 * MIB);
    fleet.uploadKernel("warm", 8 * MIB);
    host.prepare("used", "used");
    host.prepare(medium, "medium");
    var _ = fleet.warmMove("kernel/stable", "warm");
    each(
        0,
        20,
        1,
        number -> {
          host.fork("vm:medium", "gone");
          host.pause("gone", IntStream.of(1));
          host.remove("gone");
          host.call(VMS + "DeleteVm", "{'force': true, 'name': 'gone'}");
          host.fork("vm:medium", "offline-" + number);
          host.run("offline-" + number, IntStream.of(1));
        });
    fleet.cluster.kill(fleet.cluster.leader());
    each(0, 20, 20, number -> host.save("offline-" + number));
    for (String image : List.of("used", "kernel/stable", medium)) {
      host.prepare(image, "after-" + image.replace('/', '-'));
    }
    report.line(
        "- A cache of 128 MiB takes 20 pauses of VMs with 8 MiB, and 20 at once in an outage. Its three images still start.");
  }
}
