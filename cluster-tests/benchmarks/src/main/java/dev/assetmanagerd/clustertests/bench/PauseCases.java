package dev.assetmanagerd.clustertests.bench;

import static dev.assetmanagerd.clustertests.bench.SyntheticVm.Snapshot.DIFF;
import static dev.assetmanagerd.clustertests.bench.SyntheticVm.Snapshot.FULL;

import com.google.common.base.Stopwatch;
import com.google.common.io.Closer;
import dev.assetmanagerd.clustertests.bench.LargeVmBench.Side;
import dev.assetmanagerd.clustertests.bench.SimulatedVmm.Pause;
import dev.assetmanagerd.clustertests.bench.SyntheticVm.Snapshot;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.DoubleStream;
import java.util.stream.Stream;

/**
 * The guest's whole pause in a save, beside the same snapshot by hand. The builds take turns, so
 * that other load affects both.
 */
final class PauseCases {
  static final List<String> COLUMNS =
      List.of(
          "snapshot",
          "whole pause",
          "the snapshot by hand",
          "ratio",
          "after the VMM's write",
          "the same, old build",
          "ratio");

  /** A running VM on a host of one build. */
  private record Contender(LargeVmCases guest, MeteredHost host, SyntheticVm vm, SimulatedVmm vmm) {
    Pause save(int mib, Snapshot snapshot) throws Exception {
      guest.changed(vm, mib).flushDisk(host);
      List<Pause> pause = new ArrayList<>();
      // This also waits until the agent is idle, so that it does not slow the next one.
      var _ = host.measure(() -> pause.add(pause(snapshot)), () -> vm.awaitDurable(host));
      vm.deleteSnapshot(host);
      return pause.getFirst();
    }

    private Pause pause(Snapshot snapshot) throws Exception {
      if (host.takesSnapshots()) {
        vm.saveRunning(host, snapshot, false);
        return vmm.lastPause();
      }
      Stopwatch time = Stopwatch.createStarted();
      vm.snapshotByHand(host, snapshot);
      Duration writing = time.elapsed();
      vm.saveFiles(host, snapshot, false);
      return new Pause(time.elapsed(), writing);
    }

    /** Writes a copy of the guest, whose own dirty pages must stay for its next save. */
    Pause byHand(int mib, Snapshot snapshot) throws Exception {
      var copy =
          new SyntheticVm(vm.name(), vm.memory().copy(), vm.disk().copy(), vm.state().copy());
      guest.changed(copy, mib);
      Stopwatch time = Stopwatch.createStarted();
      copy.snapshotByHand(host, snapshot);
      Duration writing = time.elapsed();
      copy.deleteSnapshot(host);
      return new Pause(writing, writing);
    }
  }

  private PauseCases() {}

  /** Returns a row for each file system and kind of snapshot. */
  static List<List<String>> measure(Map<Side, VmFleet> builds, int mib, int rounds)
      throws Exception {
    List<List<String>> rows = new ArrayList<>();
    for (boolean xfs : List.of(false, true)) {
      try (Closer open = Closer.create()) {
        List<Contender> contenders = new ArrayList<>();
        for (VmFleet fleet : builds.values()) {
          MeteredHost host =
              open.register(xfs ? MeteredHost.onXfs(fleet) : MeteredHost.onExt4(fleet));
          SyntheticVm vm = LargeVmCases.boot(host, "paused-" + rows.size(), mib);
          var guest = new LargeVmCases(fleet, (_, _) -> {});
          contenders.add(new Contender(guest, host, vm, open.register(vm.startVmm(host))));
          var _ = contenders.getLast().save(mib, FULL);
        }
        for (Snapshot snapshot : List.of(FULL, DIFF)) {
          String name =
              "%d MiB, %s, %s"
                  .formatted(mib, xfs ? "XFS" : "ext4", snapshot == FULL ? "full" : "diff");
          rows.add(row(name, contenders, mib, snapshot, rounds));
        }
        for (Contender one : contenders) {
          one.vm.fork(one.host, one.vm.name() + "-fork").measureResume(one.host);
        }
      }
    }
    return rows;
  }

  private static List<String> row(
      String name, List<Contender> contenders, int mib, Snapshot snapshot, int rounds)
      throws Exception {
    Contender first = contenders.getFirst();
    List<Pause> current = new ArrayList<>();
    List<Pause> old = new ArrayList<>();
    List<Pause> byHand = new ArrayList<>();
    List<Contender> turns = new ArrayList<>(contenders);
    for (int round = 0; round < rounds; round++) {
      for (Contender one : turns) {
        (one.equals(first) ? current : old).add(one.save(mib, snapshot));
      }
      byHand.add(first.byHand(mib, snapshot));
      Collections.reverse(turns);
    }
    double whole = median(current, Pause::whole);
    double alone = median(byHand, Pause::whole);
    double after = median(current, PauseCases::afterWrite);
    double afterInOld = median(old, PauseCases::afterWrite);
    return Stream.concat(
            Stream.of(name),
            DoubleStream.of(whole, alone, whole / alone, after, afterInOld, after / afterInOld)
                .mapToObj(
                    value -> Double.isNaN(value) ? "-" : String.format(Locale.ROOT, "%.3f", value)))
        .toList();
  }

  private static Duration afterWrite(Pause pause) {
    return pause.whole().minus(pause.writing());
  }

  private static double median(List<Pause> pauses, Function<Pause, Duration> part) {
    return pauses.isEmpty()
        ? Double.NaN
        : RepeatedMeasurements.of(
                pauses.stream().map(part).mapToDouble(time -> time.toNanos() / 1e9).toArray())
            .median();
  }
}
