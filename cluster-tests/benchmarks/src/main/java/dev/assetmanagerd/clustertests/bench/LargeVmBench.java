package dev.assetmanagerd.clustertests.bench;

import com.google.common.collect.Sets;
import com.google.common.io.Closer;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.TcpRelay;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs the {@link LargeVmCases} for this build and an older one in turns, and prints one table. */
@Command(
    name = "bench large",
    showDefaultValues = true,
    sortOptions = false,
    mixinStandardHelpOptions = true)
final class LargeVmBench implements Callable<Integer> {
  /** A group of rows that share their VMs and hosts. */
  enum Case {
    LIFE,
    PAUSE,
    MOVE,
    RETURNS,
    THROTTLED,
    FINGERPRINTS,
    FORKS,
    HISTORY,
    DRAIN,
    HUGE
  }

  enum Side {
    NEW,
    OLD
  }

  @Option(names = "--cases", split = ",", description = "The groups of rows.")
  private Set<Case> cases = EnumSet.allOf(Case.class);

  @Option(names = "--sides", split = ",", description = "The builds to measure. OLD needs --old.")
  private Set<Side> sides = EnumSet.allOf(Side.class);

  @Option(names = "--old", description = "The absolute path of a built, older source tree.")
  private @Nullable Path oldTree;

  @Option(names = "--life-mib", split = ",", description = "The data of the VMs in LIFE.")
  private List<Integer> lifeMib = new ArrayList<>(List.of(24, 3072));

  @Option(names = "--move-mib", description = "The data of the VMs in PAUSE, MOVE and RETURNS.")
  private int moveMib = 3072;

  @Option(names = "--pauses", description = "The rounds of each row in PAUSE.")
  private int pauses = 5;

  @Option(names = "--returns", description = "How often the VM returns in RETURNS.")
  private int returns = 20;

  @Option(
      names = "--throttled-mib",
      description = "The incompressible data in THROTTLED, which needs rclone or s5cmd.")
  private int throttledMib = 576;

  @Option(names = "--connection-mb", description = "The MB/s of each S3 connection in THROTTLED.")
  private int connectionMb = 5;

  @Option(names = "--fork-mib", description = "The data of the template in FORKS.")
  private int forkMib = 300;

  @Option(names = "--history-mib", description = "The data of the VM in HISTORY.")
  private int historyMib = 64;

  @Option(names = "--saves", description = "The saves in HISTORY. OLD stops after 60.")
  private int saves = 500;

  @Option(names = "--drain-vms", description = "The concurrent saves in DRAIN.")
  private int drainVms = 100;

  @Option(names = "--drain-mib", description = "The diff of each save in DRAIN.")
  private int drainMib = 128;

  @Option(names = "--huge-mib", description = "The incompressible data in HUGE, up to 10240.")
  private int hugeMib = 5200;

  @Option(names = "--through-node", description = "Turns direct transfers to the bucket off.")
  private boolean throughNode;

  private final Report report;
  private final Path directory;
  private final List<String> summary = new ArrayList<>();
  private final List<List<String>> pauseRows = new ArrayList<>();
  private boolean failed;

  private LargeVmBench(Report report, Path directory) {
    this.report = report;
    this.directory = directory;
  }

  /** Returns the exit code. */
  static int run(Report report, Path directory, boolean quick, List<String> options) {
    LargeVmBench bench = new LargeVmBench(report, directory);
    if (quick) {
      bench.lifeMib = new ArrayList<>(List.of(96));
      bench.forkMib = 12;
      bench.moveMib = 96;
      bench.returns = 5;
      bench.throttledMib = 40;
      bench.historyMib = 8;
      bench.saves = 8;
      bench.drainVms = 2;
      bench.hugeMib = 200;
    }
    return new CommandLine(bench)
        .setCaseInsensitiveEnumValuesAllowed(true)
        .execute(options.toArray(String[]::new));
  }

  @Override
  public Integer call() throws Exception {
    report.heading("Saves and resumes, with one node over MinIO");
    report.line(
        "Sizes are a VM's data. The rows marked ext4 run on %s.",
        Files.getFileStore(Files.createDirectories(directory)).type());
    report.tableHeader(
        Stream.concat(Stream.of("case", "side"), SaveResumeCost.COLUMNS.stream()).toList());
    URI minio = RealServer.MINIO.shared().endpoint();
    playAll(Sets.difference(cases, Set.of(Case.THROTTLED)), minio);
    // The other cases bypass the relay, because it takes CPU time.
    try (TcpRelay relay = TcpRelay.to(minio.getPort())) {
      relay.throttle(connectionMb * 1_000_000L);
      playAll(
          Sets.intersection(cases, Set.of(Case.THROTTLED)),
          URI.create("http://" + relay.address()));
    }
    if (!pauseRows.isEmpty()) {
      report.heading("The guest's pause, in seconds (medians of " + pauses + ")");
      report.tableHeader(PauseCases.COLUMNS);
      pauseRows.forEach(report::row);
    }
    report.line("");
    summary.forEach(sentence -> report.line("- %s", sentence));
    return failed ? 1 : 0;
  }

  private void playAll(Set<Case> some, URI store) throws Exception {
    if (some.isEmpty()) {
      return;
    }
    try (VmFleet current =
            sides.contains(Side.NEW)
                ? start("new", System.getProperty("bench.launcher.new"), store)
                : null;
        VmFleet old =
            sides.contains(Side.OLD) && oldTree != null
                ? start("old", oldTree + "/assetmanagerd", store)
                : null) {
      for (Case chosen : some) {
        Map<Side, VmFleet> builds = new EnumMap<>(Side.class);
        if (current != null) {
          builds.put(Side.NEW, current);
        }
        if (old != null && chosen != Case.DRAIN && chosen != Case.HUGE) {
          builds.put(Side.OLD, old);
        }
        if (chosen == Case.LIFE) {
          lifeInTurns(builds);
        } else if (chosen == Case.PAUSE) {
          attempt(
              chosen,
              Side.NEW,
              () -> pauseRows.addAll(PauseCases.measure(builds, moveMib, pauses)));
        } else {
          builds.forEach(
              (side, fleet) -> attempt(chosen, side, () -> play(chosen, side, fleet, store)));
        }
      }
    }
  }

  private VmFleet start(String name, String launcher, URI store) throws Exception {
    ClusterOptions node =
        ClusterOptions.of(1, directory.resolve(name + "-" + store.getPort()))
            .with("UNDELETE_WINDOW", "24h")
            .with("S3_DIRECT_HOSTS", Boolean.toString(!throughNode));
    VmFleet fleet = new VmFleet(node, store, launcher);
    SyntheticVm.createImage(fleet);
    return fleet;
  }

  @CanIgnoreReturnValue
  private boolean attempt(Case chosen, Side side, MeteredHost.Work work) {
    try {
      work.run();
      return true;
    } catch (Exception e) {
      failed = true;
      report.row(
          List.of(chosen + " FAILED: " + e.toString().replaceAll("[\n|]", " "), side.name()));
      return false;
    }
  }

  private LargeVmCases rows(Side side, VmFleet fleet) {
    return new LargeVmCases(fleet, (name, rounds) -> print(name, side.name(), rounds));
  }

  /** The builds alternate in each round, and in going first, so that other load affects both. */
  private void lifeInTurns(Map<Side, VmFleet> builds) throws IOException {
    try (Closer open = Closer.create()) {
      List<Map.Entry<Side, LargeVmCases.Life>> turns = new ArrayList<>();
      builds.forEach((side, fleet) ->
          attempt(
              Case.LIFE,
              side,
              () -> turns.add(Map.entry(side, open.register(rows(side, fleet).new Life())))));
      for (int mib : lifeMib) {
        int rounds = LargeVmCases.rounds(mib);
        for (int round : IntStream.range(0, rounds).toArray()) {
          boolean last = mib == lifeMib.getLast() && round == rounds - 1;
          for (var turn : List.copyOf(turns)) {
            if (!attempt(Case.LIFE, turn.getKey(), () -> turn.getValue().play(mib, round))
                || last) {
              turns.remove(turn);
              // The other build may need the disk space.
              attempt(Case.LIFE, turn.getKey(), turn.getValue()::close);
            }
          }
          Collections.reverse(turns);
        }
      }
    }
  }

  private void play(Case chosen, Side side, VmFleet fleet, URI store) throws Exception {
    LargeVmCases rows = rows(side, fleet);
    MoveCases moves =
        new MoveCases(
            fleet,
            (name, rounds) -> print(name, side.name(), rounds),
            (name, rounds) -> print(name, "TOOLS", rounds),
            sentence -> summary.add(side + ", " + sentence));
    switch (chosen) {
      case MOVE -> moves.move(moveMib);
      case RETURNS -> moves.returns(moveMib, returns);
      case THROTTLED -> moves.throttled(throttledMib, store);
      case FINGERPRINTS -> {
        try (MeteredHost host = MeteredHost.onExt4(fleet)) {
          summary.add(side + ", " + FingerprintBench.compare(host));
        }
      }
      case LIFE, PAUSE ->
          throw new IllegalArgumentException(chosen + " runs for all builds together");
      case FORKS -> rows.forks(forkMib);
      case HISTORY ->
          rows.history(
              historyMib, side == Side.OLD ? Math.min(saves, LargeVmCases.EARLY_SAVES) : saves);
      case DRAIN -> rows.drain(drainVms, drainMib);
      case HUGE -> rows.huge(hugeMib);
    }
  }

  private void print(String name, String side, List<SaveResumeCost> rounds) {
    String title = rounds.size() == 1 ? name : name + " (median of " + rounds.size() + ")";
    report.row(
        Stream.concat(Stream.of(title, side), SaveResumeCost.cells(rounds).stream()).toList());
  }
}
