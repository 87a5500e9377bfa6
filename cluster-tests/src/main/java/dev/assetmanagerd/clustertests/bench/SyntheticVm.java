package dev.assetmanagerd.clustertests.bench;

import static dev.assetmanagerd.clustertests.bench.VmFleet.MIB;
import static dev.assetmanagerd.clustertests.bench.VmFleet.PAGE;
import static dev.assetmanagerd.clustertests.bench.VmFleet.SETS;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;

/**
 * Writes the files that a guest and Firecracker would, and saves and resumes them through
 * VmService.
 *
 * @param memory has no pages in a VM of which only the disk is saved
 */
record SyntheticVm(String name, GuestFile memory, GuestFile disk, GuestFile state) {
  static final int DISK_MIB = 10 << 10;

  /** How the VMM writes the memory. */
  enum Snapshot {
    FULL,
    DIFF,
    DISK_ONLY
  }

  /** Creates the set that all VMs boot from. */
  static void createImage(VmFleet fleet) throws Exception {
    fleet.uploadKernel("kernel", PAGE);
    fleet.call(
        SETS + "CreateSet",
        "{'id': 'image', 'manifest': {'variants': [{'files': [{'name': 'vmlinux', 'assetId': 'kernel', 'shared': true}, {'name': 'disk', 'empty': true, 'sizeBytes': %d}]}]}}"
            .formatted((long) DISK_MIB * MIB));
  }

  /** Creates and prepares a VM whose memory and disk are all zeros. */
  static SyntheticVm boot(MeteredHost host, String name, ByteBuffer sample, int memoryMib)
      throws Exception {
    SyntheticVm vm =
        new SyntheticVm(
            name,
            new GuestFile(sample, memoryMib),
            new GuestFile(sample, DISK_MIB),
            new GuestFile(sample, 1));
    host.call(
        "CreateVm", "{'name': '%s', 'from': 'image', 'monitor': 'firecracker'}".formatted(name));
    vm.prepare(host);
    Files.write(vm.directory(host).resolve("disk"), new byte[0]); // discards its file system
    return vm;
  }

  SyntheticVm fork(MeteredHost host, String forkName) throws Exception {
    host.call("CreateVm", "{'name': '%s', 'from': 'vm:%s'}".formatted(forkName, name));
    return new SyntheticVm(forkName, memory.copy(), disk.copy(), state.copy());
  }

  Path directory(MeteredHost host) {
    return host.jails().resolve(name);
  }

  /** Writes the disk first, because a save is rejected if it is newer than memory and state. */
  void pause(MeteredHost host, Snapshot snapshot) throws IOException {
    Path directory = directory(host);
    disk.writeChanges(directory.resolve("disk"), true);
    Path memoryFile = directory.resolve("memory.new");
    Files.deleteIfExists(memoryFile);
    switch (snapshot) {
      case FULL -> memory.writeAll(memoryFile);
      case DIFF -> memory.writeChanges(memoryFile, false);
      case DISK_ONLY -> {
        return;
      }
    }
    state.change(IntStream.range(0, 4));
    state.writeAll(directory.resolve("state"));
  }

  void save(MeteredHost host, Snapshot snapshot, boolean release) throws Exception {
    String files =
        snapshot == Snapshot.DISK_ONLY
            ? ""
            : "{'name': 'memory', 'source': 'memory.new', 'diff': %b}, {'name': 'state'}"
                .formatted(snapshot == Snapshot.DIFF);
    host.call(
        "SaveVm", "{'name': '%s', 'files': [%s], 'release': %b}".formatted(name, files, release));
  }

  void awaitDurable(MeteredHost host) throws Exception {
    host.call("AwaitVm", "{'name': '%s'}".formatted(name));
  }

  void prepare(MeteredHost host) throws Exception {
    host.call("PrepareVm", "{'name': '%s', 'targetPath': '%s'}".formatted(name, directory(host)));
  }

  void verify(MeteredHost host) throws IOException {
    disk.verify(directory(host).resolve("disk"));
    if (memory.pages() > 0) {
      memory.verify(directory(host).resolve("memory"));
      state.verify(directory(host).resolve("state"));
    }
  }

  /** Pauses, saves and releases the VM. */
  @CanIgnoreReturnValue
  SaveResumeCost measureSave(MeteredHost host, Snapshot snapshot) throws Exception {
    pause(host, snapshot);
    return measurePausedSave(host, snapshot);
  }

  SaveResumeCost measurePausedSave(MeteredHost host, Snapshot snapshot) throws Exception {
    return host.measure(() -> save(host, snapshot, true), () -> awaitDurable(host));
  }

  /** Prepares the VM, and then verifies its files. */
  @CanIgnoreReturnValue
  SaveResumeCost measureResume(MeteredHost host) throws Exception {
    SaveResumeCost cost = host.measure(() -> prepare(host));
    verify(host);
    return cost;
  }

  void removeDirectory(MeteredHost host) throws IOException {
    DurableFiles.deleteRecursively(directory(host));
  }
}
