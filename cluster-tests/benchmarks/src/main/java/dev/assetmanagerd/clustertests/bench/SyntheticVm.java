package dev.assetmanagerd.clustertests.bench;

import static dev.assetmanagerd.clustertests.bench.VmFleet.MIB;
import static dev.assetmanagerd.clustertests.bench.VmFleet.PAGE;
import static dev.assetmanagerd.clustertests.bench.VmFleet.SETS;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.JsonObject;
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

  /** Writes what the guest has changed on its disk. */
  void flushDisk(MeteredHost host) throws IOException {
    disk.writeChanges(directory(host).resolve("disk"), true);
  }

  private void writeSnapshot(Path ofMemory, Path ofState, boolean diff, boolean flush)
      throws IOException {
    state.change(IntStream.range(0, 4));
    state.writeAll(ofState, flush);
    if (diff) {
      memory.writeChanges(ofMemory, flush);
    } else {
      memory.writeAll(ofMemory, flush);
    }
  }

  /** Takes a snapshot without the agent, into memory.new and state, and does not flush it. */
  void snapshotByHand(MeteredHost host, Snapshot snapshot) throws IOException {
    Path directory = directory(host);
    writeSnapshot(
        directory.resolve("memory.new"),
        directory.resolve("state"),
        snapshot == Snapshot.DIFF,
        false);
  }

  void deleteSnapshot(MeteredHost host) throws IOException {
    Files.deleteIfExists(directory(host).resolve("memory.new"));
  }

  /** Saves what {@link #snapshotByHand} has written. Only old agents accept a diff. */
  void saveFiles(MeteredHost host, Snapshot snapshot, boolean release) throws Exception {
    host.call(
        "SaveVm",
        "{'name': '%s', 'files': [{'name': 'memory', 'source': 'memory.new', 'diff': %b}, {'name': 'state'}], 'assumeConsistent': true, 'release': %b}"
            .formatted(name, snapshot == Snapshot.DIFF, release));
  }

  SimulatedVmm startVmm(MeteredHost host) throws IOException {
    return new SimulatedVmm(
        directory(host), (long) memory.pages() * PAGE / MIB, this::writeSnapshot);
  }

  /** Has the agent take the snapshot. */
  void saveRunning(MeteredHost host, Snapshot snapshot, boolean release) throws Exception {
    boolean diff = snapshot == Snapshot.DIFF;
    JsonObject saved =
        host.call(
            "SaveRunningVm",
            "{'name': '%s', 'socket': '%s', 'allowDiff': %b, 'release': %b}"
                .formatted(name, SimulatedVmm.SOCKET, diff, release));
    if (saved.has("diff") != diff) {
      throw new IOException("the agent has taken another kind of snapshot than " + snapshot);
    }
  }

  /** Takes the snapshot and saves it, in the way of the host's build. */
  void save(MeteredHost host, Snapshot snapshot, boolean release) throws Exception {
    if (snapshot == Snapshot.DISK_ONLY) {
      host.call("SaveVm", "{'name': '%s', 'release': %b}".formatted(name, release));
    } else if (host.takesSnapshots()) {
      try (var _ = startVmm(host)) {
        saveRunning(host, snapshot, release);
      }
    } else {
      snapshotByHand(host, snapshot);
      saveFiles(host, snapshot, release);
    }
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

  /** Saves and releases the VM. The guest's wait includes the VMM's write. */
  @CanIgnoreReturnValue
  SaveResumeCost measureSave(MeteredHost host, Snapshot snapshot) throws Exception {
    flushDisk(host);
    deleteSnapshot(host);
    return host.measure(() -> save(host, snapshot, true), () -> awaitDurable(host));
  }

  /** Saves and releases the VM after a full {@link #snapshotByHand}. */
  SaveResumeCost measureSaveOfFiles(MeteredHost host) throws Exception {
    return host.measure(() -> saveFiles(host, Snapshot.FULL, true), () -> awaitDurable(host));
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
