package dev.assetmanagerd.simulation;

import static dev.assetmanagerd.simulation.Moment.MEMORY;
import static dev.assetmanagerd.simulation.Moment.STATE;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.testsupport.FakeFirecracker;
import dev.assetmanagerd.vm.v1.SaveRunningVmRequest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;

/** One run of a VM under Firecracker. It knows its true content. */
final class Guest {
  static final String FULL_FILE = "memory.new";
  static final String SOCKET = "run/api.socket";
  static final int PAGES = 8;
  private static final int UNUSED_AT_BOOT = 2;

  final SimulatedHost host;
  final Path directory;
  final String token;
  private final Script script;
  private final Set<Integer> dirty = new HashSet<>();

  /** What each disk had when the guest or the agent last flushed it. */
  private final Map<String, Pages> flushed;

  private final Moment start;
  private Moment now;

  /** Started by the first save that needs it. */
  private FakeFirecracker vmm;

  Guest(Script script, SimulatedHost host, Path directory, String token, Moment start) {
    this(script, host, directory, token, start, PAGES);
  }

  /**
   * @param memoryPages applies if the guest boots
   */
  Guest(
      Script script,
      SimulatedHost host,
      Path directory,
      String token,
      Moment start,
      int memoryPages) {
    this.script = script;
    this.host = host;
    this.directory = directory;
    this.token = token;
    this.flushed = new HashMap<>(start.files());

    this.start = start;
    this.now = start;
    if (!start.resumes()) {
      Map<Integer, ByteString> used = Pages.of(memoryPages - UNUSED_AT_BOOT, script::page).data();
      now = start.with(MEMORY, new Pages((long) memoryPages * Pages.BYTES, used));
      dirty.addAll(used.keySet());
    }
  }

  Moment now() {
    return now;
  }

  /** Writes to the memory, and to some disks or none. */
  void work() throws IOException {
    touchMemory(script.below(PAGES));
    for (String disk : now.disks()) {
      if (script.oneIn(2)) {
        write(disk);
      }
    }
  }

  void touchMemory(int page) {
    now = now.with(MEMORY, now.files().get(MEMORY).with(page, script.page()));
    dirty.add(page);
  }

  void touchMemory(int first, int count) {
    int pages = (int) (now.files().get(MEMORY).size() / Pages.BYTES);
    IntStream.range(first, first + count).forEach(page -> touchMemory(page % pages));
  }

  void write(String disk) throws IOException {
    writeWithoutFlush(disk);
    if (script.oneIn(2)) {
      flush(disk);
    }
  }

  void writeWithoutFlush(String disk) throws IOException {
    host.disk.awaitLaterTimestamp();
    rememberIfFlushed(disk);
    int page = 1 + script.below(PAGES - 1); // the first has the superblock
    Pages content = now.files().get(disk).with(page, script.page());
    content.only(Set.of(page)).writeOnto(directory.resolve(disk));
    now = now.with(disk, content);
  }

  void attach(String disk, Pages content) {
    now = now.with(disk, content);
    flush(disk);
  }

  private void flush(String disk) {
    host.disk.flushed(directory.resolve(disk));
  }

  private void rememberIfFlushed(String disk) throws IOException {
    if (host.disk.isFlushed(directory.resolve(disk))) {
      flushed.put(disk, now.files().get(disk));
    }
  }

  /** Takes a full snapshot without the agent, and returns the files for its save. */
  List<SnapshotFile> snapshot() throws IOException {
    host.disk.awaitLaterTimestamp();
    now = now.with(STATE, Pages.of(1, script::page));
    now.files().get(STATE).writeOnto(directory.resolve(STATE));
    now.files().get(MEMORY).withZeroPages().writeOnto(directory.resolve(FULL_FILE));
    return List.of(
        SnapshotFile.newBuilder().setName(MEMORY).setSource(FULL_FILE).build(),
        SnapshotFile.newBuilder().setName(STATE).build());
  }

  /** Brings the VMM up to date with the guest, and returns a request that saves it. */
  SaveRunningVmRequest.Builder live() throws IOException {
    Pages memory = now.files().get(MEMORY);
    if (vmm == null) {
      ByteBuffer first = ByteBuffer.allocate((int) memory.size());
      if (start.resumes()) {
        start
            .files()
            .get(MEMORY)
            .data()
            .forEach((page, bytes) -> first.put(page * Pages.BYTES, bytes.toByteArray()));
      }
      vmm = host.closedAtTheEnd(new FakeFirecracker(directory, SOCKET, first.array()));
    }
    for (String disk : now.disks()) {
      vmm.attach(disk);
    }
    dirty.forEach(page -> vmm.write(page * Pages.BYTES, memory.data().get(page).toByteArray()));
    dirty.clear();
    now = now.with(STATE, Pages.of(1, script::page));
    vmm.state = now.files().get(STATE).firstPage().toByteArray();
    return SaveRunningVmRequest.newBuilder().setSocket(SOCKET).setAllowDiff(true);
  }

  FakeFirecracker vmm() {
    return vmm;
  }

  void endVmm() {
    try {
      if (vmm != null) {
        vmm.close();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Takes the disks back to their last flush. Their timestamps do not reveal that. */
  void loseUnflushedWrites() throws IOException {
    for (String disk : now.disks()) {
      rememberIfFlushed(disk);
      if (!flushed.get(disk).equals(now.files().get(disk))) {
        HostDisk.revert(directory.resolve(disk), flushed.get(disk));
        now = now.with(disk, flushed.get(disk));
      }
    }
  }
}
