package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Stopwatch;
import com.google.common.io.Closer;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.network.Shell;
import dev.assetmanagerd.s3server.RealServer;
import dev.assetmanagerd.s3server.S3Server;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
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
    FORKS,
    HISTORY,
    DRAIN,
    HUGE
  }

  enum Side {
    NEW,
    OLD,
    TAR
  }

  @Option(names = "--cases", split = ",", description = "The groups of rows.")
  private Set<Case> cases = EnumSet.allOf(Case.class);

  @Option(names = "--sides", split = ",", description = "What to compare. OLD needs --old.")
  private Set<Side> sides = EnumSet.allOf(Side.class);

  @Option(names = "--old", description = "The absolute path of a built, older source tree.")
  private @Nullable Path oldTree;

  @Option(names = "--life-mib", split = ",", description = "The data of the VMs in LIFE.")
  private List<Integer> lifeMib = new ArrayList<>(List.of(24, 3072));

  @Option(names = "--fork-mib", description = "The data of the template in FORKS.")
  private int forkMib = 300;

  @Option(names = "--history-mib", description = "The data of the VM in HISTORY.")
  private int historyMib = 64;

  @Option(names = "--saves", description = "The saves in HISTORY. OLD stops after 60.")
  private int saves = 500;

  @Option(names = "--drain-vms", description = "The concurrent saves in DRAIN.")
  private int drainVms = 100;

  @Option(names = "--huge-mib", description = "The incompressible data in HUGE, up to 10240.")
  private int hugeMib = 5200;

  @Option(names = "--through-node", description = "Turns direct transfers to the bucket off.")
  private boolean throughNode;

  private final Report report;
  private final Path directory;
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
    report.tableHeader(Stream.concat(Stream.of("case", "side"), Cost.COLUMNS.stream()).toList());
    try (VmFleet current =
            sides.contains(Side.NEW)
                ? start("new", System.getProperty("bench.launcher.new"))
                : null;
        VmFleet old =
            sides.contains(Side.OLD) && oldTree != null
                ? start("old", oldTree + "/assetmanagerd")
                : null) {
      for (Case chosen : cases) {
        Map<Side, LargeVmCases> builds = new EnumMap<>(Side.class);
        if (current != null) {
          builds.put(Side.NEW, rows(Side.NEW, current));
        }
        if (old != null && chosen != Case.DRAIN && chosen != Case.HUGE) {
          builds.put(Side.OLD, rows(Side.OLD, old));
        }
        if (chosen == Case.LIFE) {
          lifeInTurns(builds);
        } else {
          builds.forEach((side, rows) -> attempt(chosen, side, () -> play(chosen, side, rows)));
        }
        if (sides.contains(Side.TAR) && chosen == Case.LIFE) {
          attempt(chosen, Side.TAR, this::tar);
        }
      }
    }
    return failed ? 1 : 0;
  }

  private VmFleet start(String name, String launcher) throws Exception {
    ClusterOptions node =
        ClusterOptions.of(1, directory.resolve(name))
            .with("UNDELETE_WINDOW", "24h")
            .with("S3_DIRECT_HOSTS", Boolean.toString(!throughNode));
    VmFleet fleet = new VmFleet(node, RealServer.MINIO.shared().endpoint(), launcher);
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
    return new LargeVmCases(fleet, (name, rounds) -> print(name, side, rounds));
  }

  /** The builds alternate in each round, and in going first, so that other load affects both. */
  private void lifeInTurns(Map<Side, LargeVmCases> builds) throws IOException {
    try (Closer open = Closer.create()) {
      List<Map.Entry<Side, LargeVmCases.Life>> turns = new ArrayList<>();
      builds.forEach(
          (side, rows) ->
              attempt(
                  Case.LIFE,
                  side,
                  () -> turns.add(Map.entry(side, open.register(rows.new Life())))));
      for (int mib : lifeMib) {
        int rounds = LargeVmCases.rounds(mib);
        for (int round : IntStream.range(0, rounds).toArray()) {
          boolean last = mib == lifeMib.get(lifeMib.size() - 1) && round == rounds - 1;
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

  private void play(Case chosen, Side side, LargeVmCases rows) throws Exception {
    switch (chosen) {
      case LIFE -> throw new IllegalArgumentException("LIFE runs for all builds together");
      case FORKS -> rows.forks(forkMib);
      case HISTORY ->
          rows.history(
              historyMib, side == Side.OLD ? Math.min(saves, LargeVmCases.EARLY_SAVES) : saves);
      case DRAIN -> rows.drain(drainVms);
      case HUGE -> rows.huge(hugeMib);
    }
  }

  private void print(String name, Side side, List<Cost> rounds) {
    String title = rounds.size() == 1 ? name : name + " (median of " + rounds.size() + ")";
    report.row(Stream.concat(Stream.of(title, side.name()), Cost.cells(rounds).stream()).toList());
  }

  /** The baseline stores everything each time, so one row stands for all saves. */
  private void tar() throws Exception {
    S3Server minio = RealServer.MINIO.shared();
    String curl =
        "curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -u %s:%s %s/%s/vm"
            .formatted(S3Server.KEY, S3Server.SECRET, minio.endpoint(), minio.newBucket());
    for (int mib : lifeMib) {
      Path vm = Files.createDirectories(directory.resolve("tar"));
      GuestFile memory = new GuestFile(GuestFile.programSample(), LargeVmCases.memoryMib(mib));
      GuestFile disk = new GuestFile(GuestFile.programSample(), SyntheticVm.DISK_MIB);
      LargeVmCases.fill(memory, disk, mib);
      disk.writeChanges(vm.resolve("disk"), true);
      memory.writeAll(vm.resolve("memory"));
      Cost save = measure(vm, "tar -cS memory disk | zstd -1 -q -o vm.zst", curl + " -T vm.zst");
      print(mib + " MiB, ext4: any save", Side.TAR, List.of(save));
      shell(vm, "rm memory disk vm.zst");
      Cost resume = measure(vm, curl + " | zstd -d | tar -x; sync memory disk", "true");
      memory.verify(vm.resolve("memory"));
      disk.verify(vm.resolve("disk"));
      print(mib + " MiB, ext4: any resume", Side.TAR, List.of(resume));
      DurableFiles.deleteRecursively(vm);
    }
  }

  private static Cost measure(Path vm, String whileGuestWaits, String afterwards)
      throws IOException {
    Cost.Counters before = Cost.Counters.of(ProcessHandle.current().pid());
    Stopwatch time = Stopwatch.createStarted();
    shell(vm, whileGuestWaits);
    Duration waiting = time.elapsed();
    shell(vm, afterwards);
    return before.costSince(
        waiting, time.elapsed(), Double.parseDouble(shell(vm, "du -sm | cut -f1")));
  }

  @CanIgnoreReturnValue
  private static String shell(Path directory, String script) {
    return Shell.run(
        List.of("env", "-C", directory.toString(), "bash", "-eo", "pipefail", "-c", script));
  }
}
