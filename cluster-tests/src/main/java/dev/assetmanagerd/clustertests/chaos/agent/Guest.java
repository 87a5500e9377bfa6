package dev.assetmanagerd.clustertests.chaos.agent;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.clustertests.network.Shell;
import dev.assetmanagerd.testsupport.FakeFirecracker;
import dev.assetmanagerd.testsupport.FakeFirecracker.Mishap;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;

/**
 * A guest under a fake Firecracker. It writes to its disk while it runs, and its memory and state
 * reach files only in a snapshot. It knows nothing of the agent's API.
 */
final class Guest {
  static final String MONITOR = "firecracker 1.16";
  static final String SOCKET = "api.socket";
  static final String KERNEL = "vmlinux";
  static final String DISK = "disk";
  static final String STATE = "state";
  static final String MEMORY = "memory";

  /** A resumed guest maps {@link #MEMORY}, so a snapshot needs other files. */
  static final String OWN_MEMORY = "memory.new";

  static final String OWN_STATE = "state.new";

  private static final int PAGE = 4096;
  private static final int PAGES_IN_USE = 256;

  private final Path directory;
  private final Random random;
  private final ByteString kernel;
  private final int pages;
  private final byte[] disk;
  private final FakeFirecracker vmm;

  private Guest(Path directory, Random random, ByteString kernel, byte[] memory, ByteString disk)
      throws IOException {
    this.directory = directory;
    this.random = random;
    this.kernel = kernel;
    this.pages = memory.length / PAGE;
    this.disk = disk.toByteArray();
    this.vmm = new FakeFirecracker(directory, SOCKET, memory);
    vmm.attach(DISK);
  }

  /** Boots in a directory whose kernel and disk both have the bytes of the template. */
  static Guest boot(Path directory, ByteString template, int mebibytes, Random random)
      throws IOException {
    Guest guest = new Guest(directory, random, template, new byte[mebibytes << 20], template);
    guest.writePages(100);
    return guest;
  }

  /** Boots in a directory that has the kernel and the disk of the moment. */
  static Guest boot(Path directory, GuestContentAtSave moment, Random random) throws IOException {
    Guest guest =
        new Guest(directory, random, moment.file(KERNEL), new byte[1 << 20], moment.file(DISK));
    guest.writePages(100);
    return guest;
  }

  /** Resumes in a directory that has the files of the moment. */
  static Guest resume(Path directory, GuestContentAtSave moment, Random random) throws IOException {
    Guest guest =
        new Guest(
            directory,
            random,
            moment.file(KERNEL),
            moment.file(MEMORY).toByteArray(),
            moment.file(DISK));
    guest.vmm.state = moment.file(STATE).toByteArray();
    return guest;
  }

  Path directory() {
    return directory;
  }

  /** Changes memory, state and disk, so that no two moments share one of them. */
  void run() throws IOException {
    try {
      // An agent that was killed in a save resumes the guest when it is back.
      Awaitility.await()
          .pollDelay(Duration.ZERO)
          .atMost(Duration.ofMinutes(2))
          .until(() -> !vmm.isPaused());
    } catch (ConditionTimeoutException _) {
      throw new BrokenPromise(SaveRun.RUNS_ON, directory + " stays paused");
    }
    writePages(20);
    vmm.state = randomPage();
    ByteBuffer.wrap(disk).put(random.nextInt(disk.length - PAGE), randomPage());
    Files.write(directory.resolve(DISK), disk, StandardOpenOption.WRITE);
  }

  void writePages(int count) {
    for (int i = 0; i < count; i++) {
      int number = random.nextInt(PAGES_IN_USE) * (pages / PAGES_IN_USE);
      vmm.write(number * PAGE, i % 5 == 0 ? new byte[PAGE] : randomPage());
    }
  }

  private byte[] randomPage() {
    byte[] page = new byte[PAGE];
    random.nextBytes(page);
    return page;
  }

  void failNextSnapshot() {
    AtomicBoolean failed = new AtomicBoolean();
    vmm.mishaps =
        request -> request.startsWith("PUT") && !failed.getAndSet(true) ? Mishap.FAIL : Mishap.NONE;
  }

  /** Pauses the guest, and takes a diff, as another client of its VMM. */
  void pauseAndLoseDiff() throws IOException {
    vmm.setPaused(true);
    Shell.run(
        List.of(
            "env",
            "-C",
            directory.toString(),
            "curl",
            "-fsS",
            "--noproxy",
            "*",
            "--unix-socket",
            SOCKET,
            "-XPUT",
            "localhost/snapshot/create",
            "-d",
            "{\"snapshot_type\": \"Diff\", \"snapshot_path\": \"%s\", \"mem_file_path\": \"%s\"}"
                .formatted(OWN_STATE, OWN_MEMORY)));
    deleteOwnFiles();
  }

  void endOwnPause() {
    if (!vmm.isPaused()) {
      throw new BrokenPromise(
          SaveRun.RUNS_ON, directory + " was resumed, but not by who paused it");
    }
    vmm.setPaused(false);
  }

  void writeOwnFiles() throws IOException {
    Files.write(directory.resolve(OWN_MEMORY), vmm.memory());
    Files.write(directory.resolve(OWN_STATE), vmm.state);
  }

  /** Fails if the agent has not left them alone. */
  void deleteOwnFiles() throws IOException {
    Files.delete(directory.resolve(OWN_MEMORY));
    Files.delete(directory.resolve(OWN_STATE));
  }

  /** Ends the VMM after a save that has released the VM. */
  void stopReleased() throws IOException {
    if (!vmm.isPaused()) {
      throw new BrokenPromise(SaveRun.RUNS_ON, directory + " runs after its release");
    }
    stop();
  }

  void stop() throws IOException {
    vmm.close();
  }

  /** Ends the VMM, and deletes the directory. */
  void remove() throws IOException {
    stop();
    DurableFiles.deleteRecursively(directory);
  }

  GuestContentAtSave moment() {
    return new GuestContentAtSave(
        Map.of(
            KERNEL,
            kernel,
            MEMORY,
            ByteString.copyFrom(vmm.memory()),
            STATE,
            ByteString.copyFrom(vmm.state),
            DISK,
            ByteString.copyFrom(disk)));
  }
}
