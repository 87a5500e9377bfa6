package dev.assetmanagerd.clustertests.chaos.agent;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.BitSet;
import java.util.Map;
import java.util.Random;

/**
 * A guest under a monitor like Firecracker. It writes to its disk while it runs, and its memory and
 * state reach files only in a save. It knows nothing of the API. For one thread.
 */
final class Guest {
  static final String MONITOR = "firecracker 1.16";
  static final String KERNEL = "vmlinux";
  static final String DISK = "disk";
  static final String STATE = "state";
  static final String MEMORY = "memory";

  /** A resumed guest maps {@link #MEMORY}, so a save needs another file. */
  static final String SAVED_MEMORY = "memory.new";

  private static final int PAGE = 4096;
  private static final int PAGES_IN_USE = 256;

  private final Path directory;
  private final Random random;
  private final ByteString kernel;
  private final byte[] memory;
  private final byte[] disk;
  private final byte[] state = new byte[1000];
  private final BitSet dirty = new BitSet();

  private Guest(Path directory, Random random, ByteString kernel, byte[] memory, ByteString disk) {
    this.directory = directory;
    this.random = random;
    this.kernel = kernel;
    this.memory = memory;
    this.disk = disk.toByteArray();
  }

  /** Boots in a directory whose kernel and disk both have the bytes of the template. */
  static Guest boot(Path directory, ByteString template, int mebibytes, Random random) {
    Guest guest = new Guest(directory, random, template, new byte[mebibytes << 20], template);
    guest.writePages(100);
    return guest;
  }

  /** Boots in a directory that has the kernel and the disk of the moment. */
  static Guest boot(Path directory, GuestContentAtSave moment, Random random) {
    Guest guest =
        new Guest(directory, random, moment.file(KERNEL), new byte[1 << 20], moment.file(DISK));
    guest.writePages(100);
    return guest;
  }

  /** Resumes in a directory that has the files of the moment. */
  static Guest resume(Path directory, GuestContentAtSave moment, Random random) {
    return new Guest(
        directory,
        random,
        moment.file(KERNEL),
        moment.file(MEMORY).toByteArray(),
        moment.file(DISK));
  }

  Path directory() {
    return directory;
  }

  /** Changes memory, state and disk, so that no two moments share one of them. */
  void run() throws IOException {
    writePages(20);
    random.nextBytes(state);
    ByteBuffer.wrap(disk).put(random.nextInt(disk.length - PAGE), randomPage());
    Files.write(directory.resolve(DISK), disk, StandardOpenOption.WRITE);
  }

  void writePages(int count) {
    for (int i = 0; i < count; i++) {
      int number = random.nextInt(PAGES_IN_USE) * (memory.length / PAGE / PAGES_IN_USE);
      ByteBuffer.wrap(memory).put(number * PAGE, i % 5 == 0 ? new byte[PAGE] : randomPage());
      dirty.set(number);
    }
  }

  private byte[] randomPage() {
    byte[] page = new byte[PAGE];
    random.nextBytes(page);
    return page;
  }

  /**
   * Adds all pages, or the dirty ones, to the file that is there. Each save resets the dirty pages,
   * whatever becomes of its files.
   */
  void save(boolean diff) throws IOException {
    try (RandomAccessFile out =
        new RandomAccessFile(directory.resolve(SAVED_MEMORY).toFile(), "rw")) {
      out.setLength(memory.length);
      for (int page = 0; page < memory.length / PAGE; page++) {
        if (!diff || dirty.get(page)) {
          out.seek((long) page * PAGE);
          out.write(memory, page * PAGE, PAGE);
        }
      }
    }
    dirty.clear();
    Files.write(directory.resolve(STATE), state);
  }

  /** After this, the next diff has only its own pages. */
  void deleteSavedMemory() throws IOException {
    Files.deleteIfExists(directory.resolve(SAVED_MEMORY));
  }

  GuestContentAtSave moment() {
    return new GuestContentAtSave(
        Map.of(
            KERNEL,
            kernel,
            MEMORY,
            ByteString.copyFrom(memory),
            STATE,
            ByteString.copyFrom(state),
            DISK,
            ByteString.copyFrom(disk)));
  }
}
