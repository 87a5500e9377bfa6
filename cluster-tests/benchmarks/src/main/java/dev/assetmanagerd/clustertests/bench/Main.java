package dev.assetmanagerd.clustertests.bench;

import com.google.common.collect.Iterables;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Runs benchmarks by name; see the script {@code cluster-tests/bench}. */
public final class Main {
  private static final List<String> ALL =
      List.of(
          "start",
          "cold",
          "transfer",
          "failover",
          "prepare",
          "fleet",
          "agent",
          "sets",
          "costs",
          "footprint",
          "scopes",
          "scale",
          "large");

  /** Parts of "cold", "fleet" and "agent". */
  private static final List<String> PARTS = List.of("writes", "swarm", "metald");

  private Main() {}

  /** Runs benchmarks. The arguments are {@code all} or names of benchmarks, and {@code --quick}. */
  public static void main(String[] arguments) throws Exception {
    List<String> names = new ArrayList<>(Arrays.asList(arguments));
    boolean quick = names.remove("--quick");
    List<String> flags = names.stream().dropWhile(name -> !name.startsWith("--")).toList();
    if (names.contains("large") || names.contains("transfer") || names.contains("scale")) {
      names = names.subList(0, names.size() - flags.size());
    }
    if (names.contains("all")) {
      names = ALL;
    }

    if (names.isEmpty() || !names.stream().allMatch(n -> ALL.contains(n) || PARTS.contains(n))) {
      System.err.println(
          "usage: bench [--quick] all | " + String.join(" | ", Iterables.concat(ALL, PARTS)));
      System.exit(2);
    }
    Path target = Path.of(System.getProperty("bench.target", "target")).toAbsolutePath();
    Path directory = target.resolve("bench").resolve("run-" + System.currentTimeMillis());
    List<String> jvm =
        List.of(System.getProperty("bench.node.jvm", "-Xmx512m").strip().split("\\s+"));
    BenchOptions options =
        quick ? BenchOptions.quick(directory, jvm) : BenchOptions.full(directory, jvm);
    Report report = new Report(target.resolve("bench-results.md"));
    report.line("# Benchmarks");
    report.line("");
    report.line(
        "Java %s, %d cores for everything, load included; nodes run with %s.",
        Runtime.version(), Runtime.getRuntime().availableProcessors(), String.join(" ", jvm));
    int exitCode = 0;
    for (String name : names) {
      if (name.equals("large")) {
        exitCode |= LargeVmBench.run(report, directory.resolve(name), quick, flags);
      } else if (name.equals("transfer")) {
        exitCode |= TransferBench.run(report, directory.resolve(name), quick, flags);
      } else if (name.equals("scale")) {
        exitCode |= ScaleBench.run(report, directory.resolve(name), quick, flags);
      } else {
        run(name, options, report, quick);
      }
    }
    System.exit(exitCode); // client libraries leave non-daemon threads
  }

  private static void run(String name, BenchOptions options, Report report, boolean quick)
      throws Exception {
    switch (name) {
      case "start" -> new StartBench(options, report, quick).run();
      case "cold" -> new ColdBench(options, report).run(false);
      case "writes" -> new ColdBench(options, report).run(true);
      case "prepare" -> new PrepareBench(options, report).run();
      case "metald" -> new AgentBench(options, report, quick).compareWithRelease();
      case "agent" -> new AgentBench(options, report, quick).run();
      case "fleet", "swarm" -> new FleetBench(options, report, quick).run(name);
      case "sets" -> new SetBench(report, options.directory().resolve("sets")).run();
      case "costs" -> new SaveCostBench(report, options.directory().resolve(name)).run();
      case "footprint" -> new FootprintBench(options, report).run();
      case "scopes" -> new ScopeBench(options, report).run();
      case "failover" -> new FailoverBench(options, report).run();
      default -> throw new IllegalArgumentException(name);
    }
  }
}
