package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.clustertests.network.Shell;
import dev.assetmanagerd.packing.LayeredFile;
import dev.assetmanagerd.packing.PackThreads;
import dev.assetmanagerd.packing.PageHashScan;
import dev.assetmanagerd.packing.PageHashTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** Measures the CPU time for comparing a cached file with its page table, in a JVM of its own. */
public final class FingerprintBench {
  private static final int ROUNDS = 3;
  private static final int PASSES_PER_GIB = 16;

  private FingerprintBench() {}

  /** Compares the JVM options of a running agent with Java's defaults. */
  static String compare(MeteredHost host) throws IOException {
    List<String> options =
        host.commandLine().stream()
            .filter(word -> word.startsWith("-XX:") && !word.startsWith("-XX:AOTCache="))
            .toList();
    return "reading and fingerprinting 1 GiB: %s CPU s with the agent's JVM options, %s with Java's defaults"
        .formatted(run(host, options), run(host, List.of()));
  }

  private static String run(MeteredHost host, List<String> options) throws IOException {
    List<String> command = new ArrayList<>(host.commandLine().subList(0, 1));
    command.addAll(options);
    command.addAll(
        List.of(
            "-cp",
            System.getProperty("java.class.path"),
            FingerprintBench.class.getName(),
            host.jails().toString()));
    return Shell.run(command).lines().reduce("", (earlier, last) -> last);
  }

  /** Prints the seconds of the best round. The argument is a directory for its files. */
  public static void main(String[] arguments) throws IOException {
    LayeredFile file =
        LayeredFile.of(
            Files.write(Path.of(arguments[0], "pages"), GuestFile.randomSample().array()));
    PackThreads threads = new PackThreads();
    PageHashScan first =
        new PageHashScan(
            file, Optional.empty(), Optional.of(Path.of(arguments[0], "table")), threads);
    PageHashTable table = PageHashTable.open(first.run().table().orElseThrow().path());
    double best = Double.MAX_VALUE;
    for (int round = 0; round < ROUNDS; round++) {
      SaveResumeCost.Counters before = SaveResumeCost.Counters.of(ProcessHandle.current().pid());
      for (int pass = 0; pass < PASSES_PER_GIB; pass++) {
        if (!PageHashScan.changes(file, table, threads).ranges().isEmpty()) {
          throw new IOException("the file differs from its own table");
        }
      }
      best = Math.min(best, before.costSince(Duration.ZERO, Duration.ZERO, 0).cpu());
    }
    System.out.printf(Locale.ROOT, "%.2f%n", best);
  }
}
