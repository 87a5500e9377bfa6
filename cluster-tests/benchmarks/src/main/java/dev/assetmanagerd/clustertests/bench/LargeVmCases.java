package dev.assetmanagerd.clustertests.bench;

import static dev.assetmanagerd.clustertests.bench.SyntheticVm.Snapshot.DIFF;
import static dev.assetmanagerd.clustertests.bench.SyntheticVm.Snapshot.DISK_ONLY;
import static dev.assetmanagerd.clustertests.bench.SyntheticVm.Snapshot.FULL;
import static dev.assetmanagerd.clustertests.bench.VmFleet.MIB;
import static dev.assetmanagerd.clustertests.bench.VmFleet.PAGE;

import com.google.common.base.Stopwatch;
import com.google.common.collect.ArrayListMultimap;
import com.google.common.collect.ListMultimap;
import com.google.common.io.Closer;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;

/** The rows of {@link LargeVmBench} for one build. Each case starts its own hosts. */
final class LargeVmCases {
  /** The number of saves after which {@link #history} reports for the first time. */
  static final int EARLY_SAVES = 60;

  private static final int PAGES_PER_MIB = MIB / PAGE;
  private static final int PAGES_PER_DISK_WRITE = 16;
  private static final int SMALL_MIB = 64;
  private static final int FORKS = 20;

  private final VmFleet fleet;
  private final BiConsumer<String, List<SaveResumeCost>> table;
  private final Random random = new Random(1);

  /**
   * @param table takes the name of a row, and its cost in each round
   */
  LargeVmCases(VmFleet fleet, BiConsumer<String, List<SaveResumeCost>> table) {
    this.fleet = fleet;
    this.table = table;
  }

  private static int memoryMib(int dataMib) {
    return dataMib * 2 / 3;
  }

  /** Puts half of the data on the disk, and half into three quarters of the memory. */
  private static void fill(GuestFile memory, GuestFile disk, int dataMib) {
    memory.change(
        IntStream.range(0, memory.pages())
            .filter(page -> page % PAGES_PER_MIB < PAGES_PER_MIB * 3 / 4));
    disk.change(IntStream.range(0, dataMib / 2 * PAGES_PER_MIB));
  }

  static SyntheticVm boot(MeteredHost host, String name, int mib) throws Exception {
    SyntheticVm vm = SyntheticVm.boot(host, name, GuestFile.programSample(), memoryMib(mib));
    fill(vm.memory(), vm.disk(), mib);
    return vm;
  }

  private static SyntheticVm bootWithRandomDisk(MeteredHost host, String name, int mib)
      throws Exception {
    SyntheticVm vm = SyntheticVm.boot(host, name, GuestFile.randomSample(), 0);
    vm.disk().change(IntStream.range(0, mib * PAGES_PER_MIB));
    return vm;
  }

  private IntStream scattered(int count, int bound) {
    return random.ints(0, bound).distinct().limit(count).sorted();
  }

  /**
   * Changes 20 MiB, or a twelfth of a small VM: half in pages of memory, half in runs on the disk.
   */
  SyntheticVm changed(SyntheticVm vm, int mib) {
    return changed(vm, mib, Math.min(10 * PAGES_PER_MIB, mib * PAGES_PER_MIB / 24));
  }

  /** Changes so many pages of the memory, and as many of the disk. */
  SyntheticVm changed(SyntheticVm vm, int mib, int pages) {
    vm.memory().change(scattered(pages, vm.memory().pages()));
    vm.disk()
        .change(
            scattered(pages / PAGES_PER_DISK_WRITE, mib / 2 * PAGES_PER_MIB / PAGES_PER_DISK_WRITE)
                .flatMap(run ->
                    IntStream.range(run * PAGES_PER_DISK_WRITE, (run + 1) * PAGES_PER_DISK_WRITE)));
    return vm;
  }

  private void row(String name, SaveResumeCost cost) {
    table.accept(name, List.of(cost));
  }

  static int rounds(int mib) {
    return mib <= SMALL_MIB ? 9 : 1;
  }

  /**
   * Each round saves a template, and moves a fork of it from ext4 to XFS. The hosts stay between
   * rounds, so small VMs also warm the agents up.
   */
  final class Life implements Closeable {
    private final Closer hosts = Closer.create();
    private final ListMultimap<String, SaveResumeCost> costs = ArrayListMultimap.create();
    private final MeteredHost ext4;
    private final MeteredHost xfs;

    Life() throws Exception {
      ext4 = hosts.register(MeteredHost.onExt4(fleet));
      try {
        xfs = hosts.register(MeteredHost.onXfs(fleet));
      } catch (Exception e) {
        hosts.close();
        throw e;
      }
    }

    void play(int mib, int round) throws Exception {
      oneLife(
          ext4,
          xfs,
          mib + "-" + round,
          mib,
          (name, cost) -> {
            costs.put(name, cost);
            if (round == rounds(mib) - 1) {
              table.accept(mib + " MiB, " + name, costs.removeAll(name));
            }
          });
    }

    @Override
    public void close() throws IOException {
      hosts.close();
    }
  }

  private void oneLife(
      MeteredHost ext4,
      MeteredHost xfs,
      String id,
      int mib,
      BiConsumer<String, SaveResumeCost> rows)
      throws Exception {
    ext4.resetUsedSpace();
    xfs.resetUsedSpace();
    SyntheticVm template = boot(ext4, "template-" + id, mib);
    rows.accept("ext4: first save", template.measureSave(ext4, FULL));
    template.removeDirectory(ext4);

    SyntheticVm vm = template.fork(ext4, "vm-" + id);
    rows.accept("ext4: resume on the host that saved the template", vm.measureResume(ext4));
    rows.accept("ext4: save with a full memory file", changed(vm, mib).measureSave(ext4, FULL));
    rows.accept("ext4: resume in the same directory", vm.measureResume(ext4));
    rows.accept("ext4: save with a diff", changed(vm, mib).measureSave(ext4, DIFF));
    vm.removeDirectory(ext4);

    SyntheticVm sibling = template.fork(xfs, "sibling-" + id);
    rows.accept("XFS: resume on an empty host", sibling.measureResume(xfs));
    xfs.call("ReleaseVm", "{'name': '%s'}".formatted(sibling.name()));
    sibling.awaitDurable(xfs);
    sibling.removeDirectory(xfs);

    rows.accept("XFS: resume on a host that has the template", vm.measureResume(xfs));
    rows.accept("XFS: save with a diff", changed(vm, mib).measureSave(xfs, DIFF));
    rows.accept("XFS: resume in the same directory", vm.measureResume(xfs));
    rows.accept("XFS: save with a full memory file", changed(vm, mib).measureSave(xfs, FULL));
    vm.removeDirectory(xfs);
  }

  /** Compares the space of many forks with that of one. */
  void forks(int mib) throws Exception {
    try (MeteredHost source = MeteredHost.onExt4(fleet);
        MeteredHost host = MeteredHost.onXfs(fleet)) {
      for (int count : List.of(1, FORKS)) {
        SyntheticVm template = boot(source, "template-of-" + count, mib);
        template.measureSave(source, FULL);
        host.resetUsedSpace();
        List<SyntheticVm> forks = new ArrayList<>();
        for (int i = 0; i < count; i++) {
          forks.add(template.fork(host, "fork-" + i + "-of-" + count));
        }
        SaveResumeCost cost =
            host.measure(() -> VmFleet.each(0, count, count, i -> forks.get(i).prepare(host)));
        for (SyntheticVm fork : forks) {
          fork.verify(host);
        }
        row(
            "%d MiB, XFS: %s on a host without the template"
                .formatted(mib, count == 1 ? "one fork" : count + " forks at once"),
            cost);
      }
    }
  }

  /** Saves a disk many times. Its data does not compress, so uploads compare with the changes. */
  void history(int mib, int saves) throws Exception {
    try (MeteredHost host = MeteredHost.onXfs(fleet);
        MeteredHost empty = MeteredHost.onExt4(fleet)) {
      SyntheticVm vm = bootWithRandomDisk(host, "aged", mib);
      saveAndContinue(host, vm);
      int[] order =
          random
              .ints(0, mib * PAGES_PER_MIB)
              .distinct()
              .limit((long) mib * PAGES_PER_MIB)
              .toArray();
      int step = order.length / 100;
      SaveResumeCost.Counters before = host.counters();
      Stopwatch time = Stopwatch.createStarted();
      Duration frozen = Duration.ZERO;
      for (int save = 1; save <= saves; save++) {
        vm.disk()
            .change(
                IntStream.range(save * step, (save + 1) * step).map(i -> order[i % order.length]));
        frozen = frozen.plus(saveAndContinue(host, vm));
        if (save == EARLY_SAVES || save == saves) {
          row(
              "%d MiB, XFS: %d saves that each change another 1%%, %d MiB in all"
                  .formatted(mib, save, save * step / PAGES_PER_MIB),
              before.costSince(frozen, time.elapsed(), host.usedMib()));
        }
      }
      // These VMs share no data, so the host is empty for each, but its agent is warm.
      List<SaveResumeCost> young = new ArrayList<>();
      for (int i = 0; i < 5; i++) {
        SyntheticVm other = bootWithRandomDisk(host, "young-" + i, mib);
        other.measureSave(host, DISK_ONLY);
        young.add(other.measureResume(empty));
      }
      table.accept(mib + " MiB, ext4: resume on an empty host after one save", young);
      row(
          "%d MiB, ext4: resume on an empty host after %d saves".formatted(mib, saves),
          vm.fork(empty, "aged-fork").measureResume(empty));
    }
  }

  /** Returns how long the guest was frozen. */
  @CanIgnoreReturnValue
  private static Duration saveAndContinue(MeteredHost host, SyntheticVm vm) throws Exception {
    vm.flushDisk(host);
    Stopwatch time = Stopwatch.createStarted();
    vm.save(host, DISK_ONLY, false);
    Duration frozen = time.elapsed();
    vm.awaitDurable(host);
    return frozen;
  }

  /** Tests the agent's heap. The pages are nearly all zeros, which keeps the packs small. */
  void drain(int count, int diffMib) throws Exception {
    try (MeteredHost host = MeteredHost.onExt4(fleet)) {
      SyntheticVm template = SyntheticVm.boot(host, "drained", ByteBuffer.allocate(PAGE), 2048);
      template.memory().change(IntStream.of(0));
      template.measureSave(host, FULL);
      template.removeDirectory(host);
      List<SyntheticVm> vms = new ArrayList<>();
      for (int i = 0; i < count; i++) {
        SyntheticVm vm = template.fork(host, "drained-" + i);
        vm.prepare(host);
        // Like a real guest, it leaves page 0 alone, so its diff never looks like that of a boot.
        int others = vm.memory().pages() - 1;
        vm.memory().change(scattered(diffMib * PAGES_PER_MIB, others).map(page -> page + 1));
        vm.flushDisk(host);
        vms.add(vm);
      }
      SaveResumeCost cost =
          host.measure(
              () -> VmFleet.each(0, count, count, i -> vms.get(i).save(host, DIFF, true)),
              () -> VmFleet.each(0, count, 1, i -> vms.get(i).awaitDurable(host)));
      vms.get(count - 1).measureResume(host);
      row(
          "ext4: %d saves at once, each a scattered diff of %d MiB in 2 GiB"
              .formatted(count, diffMib),
          cost);
    }
  }

  /** Kills the agent in the middle of an upload that is too large for one PUT. */
  void huge(int mib) throws Exception {
    SyntheticVm vm;
    try (MeteredHost host = MeteredHost.onXfs(fleet)) {
      vm = bootWithRandomDisk(host, "huge", mib);
      vm.flushDisk(host);
      SaveResumeCost.Counters node = SaveResumeCost.Counters.of(fleet.cluster.leader().pid());
      SaveResumeCost.Counters before = host.counters();
      Stopwatch time = Stopwatch.createStarted();
      vm.save(host, DISK_ONLY, true);
      Duration frozen = time.elapsed();
      Awaitility.await("half of the save is uploaded")
          .atMost(Duration.ofMinutes(10))
          .until(() -> SaveResumeCost.Counters.loopbackMib() - before.network() > mib / 2.0);
      String name = mib + " MiB that do not compress, ";
      row(
          name + "XFS: first save, until the agent is killed",
          before.costSince(frozen, time.elapsed(), host.usedMib()));
      host.killAndRestart();
      row(
          name + "XFS: the rest, after its restart",
          host.measure(() -> {}, () -> vm.awaitDurable(host)));
      row(name + "the node during that whole save", node.costSince(frozen, time.elapsed(), 0));
    }
    try (MeteredHost host = MeteredHost.onExt4(fleet)) {
      row(mib + " MiB that do not compress, ext4: resume on an empty host", vm.measureResume(host));
    }
  }
}
