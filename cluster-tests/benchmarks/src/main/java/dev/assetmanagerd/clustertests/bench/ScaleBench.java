package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Stopwatch;
import com.google.common.collect.ImmutableList;
import com.google.common.collect.Multiset;
import com.google.common.math.Quantiles;
import com.google.errorprone.annotations.FormatMethod;
import com.google.errorprone.annotations.FormatString;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.cluster.v1.ClusterServiceGrpc;
import dev.assetmanagerd.cluster.v1.UpgradeClusterRequest;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.ProcessMemory;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.bench.CountingS3.Purpose;
import dev.assetmanagerd.clustertests.bench.OperationCosts.Cost;
import dev.assetmanagerd.clustertests.bench.OperationCosts.Operation;
import dev.assetmanagerd.node.v1.NodeStatus;
import io.grpc.Deadline;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Shows that a cluster stays up with a large and old registry, and what its work costs there. */
@Command(name = "bench scale", showDefaultValues = true, sortOptions = false)
final class ScaleBench implements Callable<Integer> {
  private static final int SAVERS = 16;
  private static final double MAX_RATIO = 2;
  private static final Duration MONTH = Duration.ofDays(30);

  enum Part {
    APPLY,
    ALONE,
    LOAD,
    SAVES,
    JOIN,
    RECOVER
  }

  @Option(
      names = "--parts",
      split = ",",
      description =
          "apply: the cost of each operation, also at a tenth of the size; alone: the saves that one node accepts; load: three nodes under load; saves: the saves that they accept; join: a new node; recover: vm recover on an empty node. The upgrade is always measured.")
  private Set<Part> parts = EnumSet.allOf(Part.class);

  @Option(names = "--live", description = "Live VMs, at least 1000.")
  private int live = 100_000;

  @Option(names = "--deleted", description = "Deleted VMs that can still be undeleted.")
  private int deleted = 300_000;

  @Option(names = "--erased", description = "Erased VMs.")
  private int erased = 200_000;

  @Option(names = "--seconds", description = "The least duration of the load.")
  private int seconds = 600;

  @Option(
      names = "--rate",
      description =
          "Rounds of the load a second. Each creates, forks, deletes and erases a VM, and saves two.")
  private double rate = 1;

  @Option(names = "--sample-seconds", description = "How long saves and idle requests are counted.")
  private int sampleSeconds = 20;

  @Option(names = "--help", usageHelp = true, description = "Prints this.")
  boolean help;

  private final Report report;
  private final Path directory;
  private final Stopwatch sinceStart = Stopwatch.createStarted();
  private final List<List<String>> results = new ArrayList<>();
  private final List<List<String>> applyTimes = new ArrayList<>();
  private final List<List<String>> requests = new ArrayList<>();
  private final List<String> failures = new ArrayList<>();

  private ScaleBench(Report report, Path directory) {
    this.report = report;
    this.directory = directory;
  }

  /** Returns the exit code. */
  static int run(Report report, Path directory, boolean quick, List<String> flags) {
    ScaleBench bench = new ScaleBench(report, directory);
    if (quick) {
      bench.live /= 100;
      bench.deleted /= 100;
      bench.erased /= 100;
      bench.seconds = 20;
      bench.sampleSeconds = 3;
    }
    return new CommandLine(bench)
        .setCaseInsensitiveEnumValuesAllowed(true)
        .execute(flags.toArray(String[]::new));
  }

  @Override
  public Integer call() throws Exception {
    report.heading(text("%,d live VMs, %,d deleted ones and %,d erasures", live, deleted, erased));
    try {
      measure(new LargeRegistry.Size(live, deleted, erased));
    } finally {
      table(List.of("`scale` measures", "result"), results);
      table(
          List.of("CPU time in apply", "at a tenth, ms", "at full size, ms", "ratio"), applyTimes);
      table(row("S3 requests", RequestCounts.COLUMNS, "$ a month", "for"), requests);
      failures.stream().limit(20).forEach(failure -> report.line("- FAILED: %s", failure));
    }
    return failures.isEmpty() ? 0 : 1;
  }

  private void measure(LargeRegistry.Size size) throws Exception {
    int operations = Math.min(100, live / 100);
    Map<Operation, Cost> atTenth = Map.of();
    if (parts.contains(Part.APPLY)) {
      try (LargeFleet fleet = new LargeFleet(directory.resolve("tenth"))) {
        fleet.build(size.tenth());
        fleet.start();
        upgrade(fleet);
        atTenth = measureOperations(fleet, "a tenth of the size", operations);
        progress("measured a tenth of the size");
      }
    }
    try (LargeFleet fleet = new LargeFleet(directory.resolve("full"))) {
      fleet.build(size);
      progress("built the registry");
      timed(
          "a node's start, with the check of its registry and the step to format level 11",
          fleet,
          fleet::start);
      timed("the upgrade from format level 11, while writes wait", fleet, () -> upgrade(fleet));
      result("the registry", "%,d MiB", Files.size(fleet.database()) / VmFleet.MIB);
      if (parts.contains(Part.APPLY)) {
        compare(atTenth, measureOperations(fleet, "full size", operations));
      }
      if (parts.contains(Part.ALONE)) {
        saveAtOnce("one node", fleet);
      }
      if (!Collections.disjoint(parts, Set.of(Part.LOAD, Part.SAVES, Part.JOIN))) {
        fleet.growToThree();
        progress("started three nodes");
      }
      if (parts.contains(Part.LOAD)) {
        load(fleet);
      }
      if (parts.contains(Part.SAVES)) {
        saveAtOnce("three nodes", fleet);
      }
      if (parts.contains(Part.JOIN)) {
        join(fleet);
      }
      if (parts.contains(Part.RECOVER)) {
        recover(fleet);
      }
      fleet.cluster().assertAllRun();
    }
  }

  private Map<Operation, Cost> measureOperations(LargeFleet fleet, String size, int count)
      throws Exception {
    try (BusyHost host = new BusyHost(fleet)) {
      long commands = host.fill();
      result(
          text(
              "commands in the log for %,d prepared directories under %d retention rules, at %s",
              BusyHost.DIRECTORIES, BusyHost.RULES, size),
          "%d",
          commands);
      if (commands > BusyHost.DIRECTORIES / 10) {
        failures.add(text("the prepares and reports of a host have caused %d commands", commands));
      }
      return OperationCosts.measure(fleet, count);
    }
  }

  private static void upgrade(LargeFleet fleet) {
    var _ =
        ClusterServiceGrpc.newBlockingStub(fleet.first().channel())
            .withDeadlineAfter(LargeFleet.PATIENCE)
            .upgradeCluster(UpgradeClusterRequest.getDefaultInstance());
  }

  private void compare(Map<Operation, Cost> atTenth, Map<Operation, Cost> atFull) {
    atFull.forEach((operation, cost) -> {
      String name = operation.name().toLowerCase(Locale.ROOT);
      double small = Objects.requireNonNull(atTenth.get(operation)).applyMillis();
      double ratio = cost.applyMillis() / small;
      applyTimes.add(
          List.of(
              name, text("%.2f", small), text("%.2f", cost.applyMillis()), text("%.2f", ratio)));
      priced(name, cost.requests(), 1e6, "a million");
      if (ratio > MAX_RATIO) {
        failures.add(
            text("%s takes %.2f times as long in apply as at a tenth of the size", name, ratio));
      }
    });
    progress("measured the operations: " + applyTimes);
  }

  /** Saves as fast as the nodes allow. The first half of the time is for warming up. */
  private void saveAtOnce(String who, LargeFleet fleet) throws Exception {
    List<VmCalls.Claim> claims =
        Stream.generate(fleet.paused::remove).limit(SAVERS).map(fleet.calls::claim).toList();
    var _ = saveFor(sampleSeconds / 2, claims, fleet.calls);
    long cpu = NodeMeters.cpuNanos(fleet.cluster().running());
    Stopwatch watch = Stopwatch.createStarted();
    int saves = saveFor(sampleSeconds, claims, fleet.calls);
    result(
        "saves accepted by " + who + ", " + SAVERS + " at a time",
        "%.0f a second; %.0f ms of the nodes' CPU for each",
        saves / seconds(watch.elapsed()),
        (double) (NodeMeters.cpuNanos(fleet.cluster().running()) - cpu) / 1e6 / saves);
    claims.forEach(fleet.calls::release);
  }

  private static int saveFor(int seconds, List<VmCalls.Claim> claims, VmCalls calls)
      throws Exception {
    Deadline end = Deadline.after(seconds, TimeUnit.SECONDS);
    AtomicInteger saves = new AtomicInteger();
    VmFleet.each(
        0,
        SAVERS,
        SAVERS,
        number -> {
          while (!end.isExpired()) {
            calls.save(claims.get(number));
            saves.incrementAndGet();
          }
        });
    return saves.get();
  }

  private void load(LargeFleet fleet) throws Exception {
    fleet.settle();
    Multiset<CountingS3.Request> before = fleet.bucket.requests();
    Await.pauseOrThrow(Duration.ofSeconds(sampleSeconds));
    RequestCounts idle = RequestCounts.of(fleet.bucket.requestsSince(before), Purpose.OTHER);
    priced(
        "three idle nodes, a minute",
        idle.times(60.0 / sampleSeconds),
        (double) MONTH.toMinutes(),
        "all minutes");

    FleetWorkload.Result load = new FleetWorkload(fleet).run(Duration.ofSeconds(seconds), rate);
    failures.addAll(load.failures());
    result(
        "the load",
        "%.0f s; %,d VMs each created, forked and deleted; %,d saves; %d repeated calls",
        seconds(load.time()),
        load.rounds(),
        2 * load.rounds(),
        fleet.calls.repeated());
    result("failed calls and jobs", "%d", load.failures().size());
    waits("metald's seven calls for a VM", load.metaldMillis());
    waits("an erasure", load.erasureMillis());
    result("the killed leader's restart, under load", "%.0f s", seconds(load.restart()));
    result(
        "a backup, under load",
        "%.0f s; %,d MiB",
        seconds(load.backup().time()),
        load.backupBytes() / VmFleet.MIB);
    result("a sweep, under load", "%.0f s", seconds(load.sweep().time()));
    memory(fleet.cluster().running());

    // A sweep includes a reconciliation. Others run meanwhile, so their requests are averaged.
    double records = fleet.bucket.requestsPerRecordScan();
    double blobs = RequestCounts.of(load.sweep().requests(), Purpose.BLOB_SCAN).list();
    priced(
        "a reconciliation",
        new RequestCounts(0, records, 0, 0, 0),
        (double) MONTH.toHours(),
        "one an hour");
    priced(
        "a sweep's listings",
        new RequestCounts(0, blobs + records, 0, 0, 0),
        (double) MONTH.toDays(),
        "one a day");
    priced(
        "a backup",
        RequestCounts.of(load.backup().requests(), Purpose.BACKUP),
        (double) MONTH.toDays(),
        "one a day");
    requests.add(
        row(
            "all others during the sweep, with the load's",
            RequestCounts.of(load.sweep().requests(), Purpose.OTHER).cells(),
            "",
            ""));
  }

  private void waits(String what, List<Double> millis) {
    if (millis.isEmpty()) {
      failures.add("the load has not reached " + what);
      return;
    }
    result(
        what,
        "%,d times; median %,.0f ms, 99th percentile %,.0f ms, at most %,.0f ms",
        millis.size(),
        Quantiles.median().compute(millis),
        Quantiles.percentiles().index(99).compute(millis),
        Collections.max(millis));
  }

  private void memory(List<Node> nodes) throws IOException {
    long resident = 0;
    long peak = 0;
    long heap = 0;
    for (Node node : nodes) {
      heap = Math.max(heap, NodeMeters.liveHeapBytes(List.of(node)));
      ProcessMemory memory = new ProcessMemory(node.pid());
      resident = Math.max(resident, memory.residentBytes());
      peak = Math.max(peak, memory.peakResidentBytes());
    }
    result(
        "the largest node's memory",
        "%,d MiB of live heap and %,d MiB resident at the end; at most %,d MiB, with mapped files",
        heap / VmFleet.MIB,
        resident / VmFleet.MIB,
        peak / VmFleet.MIB);
  }

  private void join(LargeFleet fleet) {
    TestCluster cluster = fleet.cluster();
    long committed =
        cluster.statuses(false).stream().mapToLong(NodeStatus::getCommitIndex).max().orElseThrow();
    Stopwatch watch = Stopwatch.createStarted();
    Node node = cluster.addNode("n4", "listener");
    cluster.start(node);
    fleet.await(
        "the new node has caught up",
        () ->
            node.isReady()
                && cluster.statuses(false).stream()
                    .anyMatch(status ->
                        status.getNodeId().equals(node.id())
                            && status.getAppliedIndex() >= committed));
    result(
        "a new node's catch-up, from its start",
        "%.0f s; %.0f s of its CPU",
        seconds(watch.elapsed()),
        (double) NodeMeters.cpuNanos(List.of(node)) / 1e9);
  }

  private void recover(LargeFleet fleet) throws IOException, InterruptedException {
    fleet.loseNodes();
    Multiset<CountingS3.Request> before = fleet.bucket.requests();
    Stopwatch watch = Stopwatch.createStarted();
    long recovered = fleet.recover();
    result(
        "`vm recover` on an empty node",
        "%.0f s for %,d live VMs",
        seconds(watch.elapsed()),
        recovered);
    priced(
        "`vm recover`",
        RequestCounts.of(fleet.bucket.requestsSince(before), Purpose.values()),
        1,
        "one");
    if (recovered < live) {
      failures.add(text("only %,d of %,d VMs were recovered", recovered, live));
    }
  }

  private void timed(String what, LargeFleet fleet, Runnable step) {
    long cpu = NodeMeters.cpuNanos(fleet.cluster().running());
    Stopwatch watch = Stopwatch.createStarted();
    step.run();
    result(
        what,
        "%.0f s; %.0f s of CPU",
        seconds(watch.elapsed()),
        (double) (NodeMeters.cpuNanos(fleet.cluster().running()) - cpu) / 1e9);
  }

  @FormatMethod
  private void result(String what, @FormatString String format, Object... values) {
    results.add(List.of(what, text(format, values)));
    progress(what + ": " + text(format, values));
  }

  private void priced(String what, RequestCounts counts, double perMonth, String howOften) {
    requests.add(row(what, counts.cells(), text("%.2f", counts.dollars() * perMonth), howOften));
  }

  private static List<String> row(
      String first, List<String> counts, String dollars, String howOften) {
    return ImmutableList.<String>builder().add(first).addAll(counts).add(dollars, howOften).build();
  }

  private void table(List<String> columns, List<List<String>> rows) {
    if (!rows.isEmpty()) {
      report.table(columns, rows);
    }
  }

  private void progress(String what) {
    System.err.println(text("%4d s  %s", sinceStart.elapsed().toSeconds(), what));
  }

  @FormatMethod
  private static String text(String format, Object... values) {
    return String.format(Locale.ROOT, format, values);
  }

  private static double seconds(Duration time) {
    return (double) time.toMillis() / 1e3;
  }
}
