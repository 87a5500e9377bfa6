package dev.assetmanagerd.clustertests.bench;

import static dev.assetmanagerd.clustertests.bench.SyntheticVm.Snapshot.DIFF;
import static dev.assetmanagerd.clustertests.bench.SyntheticVm.Snapshot.FULL;
import static dev.assetmanagerd.clustertests.bench.VmFleet.MIB;
import static dev.assetmanagerd.clustertests.bench.VmFleet.PAGE;

import dev.assetmanagerd.testsupport.RealServer;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * The rows of {@link LargeVmBench} in which a VM changes its host. Plain tools work on the same
 * files just before the agent does.
 *
 * @param ours takes the agent's rows
 * @param tools takes the rows of the plain tools
 * @param summary takes sentences that compare them
 */
record MoveCases(
    VmFleet fleet,
    BiConsumer<String, List<SaveResumeCost>> ours,
    BiConsumer<String, List<SaveResumeCost>> tools,
    Consumer<String> summary) {
  private static final int MAX_DIFF_MIB = 96;

  private SaveResumeCost row(String name, SaveResumeCost cost) {
    ours.accept(name, List.of(cost));
    return cost;
  }

  private SaveResumeCost baseline(String name, SaveResumeCost cost) {
    tools.accept(name, List.of(cost));
    return cost;
  }

  private void compare(String what, double seconds, double baselineSeconds) {
    summary.accept(
        String.format(
            Locale.ROOT, "%s: %.2f times the plain tools' time", what, seconds / baselineSeconds));
  }

  /** A VM is saved on one ext4 host, runs on another, and returns into a new directory. */
  void move(int mib) throws Exception {
    String size = mib + " MiB, ext4: ";
    try (MeteredHost home = MeteredHost.onExt4(fleet);
        MeteredHost away = MeteredHost.onExt4(fleet);
        PlainTools plain =
            new PlainTools(
                Path.of(home.jails().getParent() + "-tools"),
                RealServer.MINIO.shared().endpoint())) {
      SyntheticVm warmUp = LargeVmCases.boot(home, "warm-up", Math.max(3, mib / 32));
      warmUp.measureSave(home, FULL);
      warmUp.measureResume(away);

      SyntheticVm vm = LargeVmCases.boot(home, "moved", mib);
      vm.flushDisk(home);
      vm.snapshotByHand(home, FULL);
      plain.settle(vm.directory(home));
      SaveResumeCost archived =
          baseline(size + "save with tar, zstd -1 -T0 and curl", plain.save(vm.directory(home)));
      plain.settle(vm.directory(home));
      SaveResumeCost copied = baseline(size + "cp and sync", plain.copy(vm.directory(home)));
      plain.settle(vm.directory(home));
      SaveResumeCost first = row(size + "first save", vm.measureSaveOfFiles(home));
      vm.removeDirectory(home);
      SaveResumeCost restored =
          baseline(size + "resume with curl, zstd, tar and sync", plain.resume(vm));
      SaveResumeCost empty = row(size + "resume on an empty host", vm.measureResume(away));
      new LargeVmCases(fleet, ours).changed(vm, mib).measureSave(away, DIFF);
      vm.removeDirectory(away);
      SaveResumeCost back = row(size + "return, into a new directory", vm.measureResume(home));

      compare("the copy at a first save", first.waiting(), copied.total());
      compare("a first save, until it is durable", first.total(), archived.total());
      compare("a resume on an empty host", empty.total(), restored.total());
      compare("a return to an ext4 host", back.total(), restored.total());
    }
  }

  /** A VM moves back and forth between two XFS hosts, and changes a 150th of its data each time. */
  void returns(int mib, int count) throws Exception {
    try (MeteredHost first = MeteredHost.onXfs(fleet);
        MeteredHost second = MeteredHost.onXfs(fleet)) {
      LargeVmCases guest = new LargeVmCases(fleet, ours);
      SyntheticVm vm = LargeVmCases.boot(first, "returning", mib);
      vm.measureSave(first, FULL);
      vm.removeDirectory(first);
      List<SaveResumeCost> resumes = new ArrayList<>();
      List<SaveResumeCost> saves = new ArrayList<>();
      for (int move = 0; move <= count; move++) {
        MeteredHost host = move % 2 == 0 ? second : first;
        resumes.add(vm.measureResume(host));
        saves.add(guest.changed(vm, mib, mib * (MIB / PAGE) / 300).measureSave(host, DIFF));
        vm.removeDirectory(host);
      }
      List<SaveResumeCost> returns = resumes.subList(1, resumes.size());
      ours.accept(mib + " MiB, XFS: save with a diff before a move", saves);
      ours.accept(mib + " MiB, XFS: return", returns);
      SaveResumeCost worst =
          row(
              mib + " MiB, XFS: the return that wrote most",
              Collections.max(returns, Comparator.comparingDouble(SaveResumeCost::written)));
      summary.accept(
          String.format(
              Locale.ROOT,
              "%d returns to an XFS host: each wrote at most %.1f %% of the VM",
              count,
              100 * worst.written() / mib));
    }
  }

  /** The VM's memory does not compress and its disk is empty, so all sides move the same bytes. */
  void throttled(int mib, URI store) throws Exception {
    String size = mib + " MiB, throttled: ";
    int diffMib = Math.min(MAX_DIFF_MIB, mib / 2);
    String ofDiff = "save of a " + diffMib + " MiB diff";
    try (MeteredHost home = MeteredHost.onExt4(fleet);
        MeteredHost away = MeteredHost.onExt4(fleet)) {
      Path work = Path.of(home.jails().getParent() + "-tools");
      SyntheticVm vm = SyntheticVm.boot(home, "throttled", GuestFile.randomSample(), mib);
      vm.memory().change(IntStream.range(0, vm.memory().pages()));
      vm.flushDisk(home);
      vm.snapshotByHand(home, FULL);
      List<Double> uploads = new ArrayList<>();
      List<Double> downloads = new ArrayList<>();
      for (S3Tool tool : S3Tool.parallel()) {
        try (PlainTools plain = new PlainTools(work, store)) {
          uploads.add(
              baseline(
                      size + "upload with " + tool,
                      plain.upload(tool, vm.directory(home).resolve("memory.new")))
                  .total());
          downloads.add(baseline(size + "download with " + tool, plain.download(tool)).total());
        }
      }
      compare(
          "throttled, a first save",
          row(size + "first save", vm.measureSaveOfFiles(home)).total(),
          Collections.min(uploads));
      compare(
          "throttled, a resume",
          row(size + "resume on an empty host", vm.measureResume(away)).total(),
          Collections.min(downloads));

      vm.memory()
          .change(IntStream.range(0, diffMib * (MIB / PAGE)).map(page -> page * (mib / diffMib)));
      // A copy writes the tools' diff, so that the agent's has the same pages.
      vm.memory().copy().writeChanges(vm.directory(away).resolve("memory.new"), false);
      uploads.clear();
      for (S3Tool tool : S3Tool.parallel()) {
        try (PlainTools plain = new PlainTools(work, store)) {
          uploads.add(
              baseline(
                      size + ofDiff + " with " + tool,
                      plain.upload(tool, vm.directory(away).resolve("memory.new")))
                  .total());
        }
      }
      compare(
          "throttled, a " + ofDiff,
          row(size + ofDiff, vm.measureSave(away, DIFF)).total(),
          Collections.min(uploads));
      vm.removeDirectory(home);
      vm.measureResume(home);
    }
  }
}
