package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.testsupport.FakeFirecracker;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;
import java.util.Random;

/**
 * A guest that changes its memory and its disk in all ways that could hide a change, and knows what
 * they must contain.
 */
final class RandomGuest {
  private static final int PAGE = 4096;
  static final int BYTES = 2_400_256;

  private final Random random;
  final byte[] memory = new byte[BYTES];
  byte[] disk;

  RandomGuest(Random random, byte[] disk) {
    this.random = random;
    this.disk = disk.clone();
    random.nextBytes(memory);
  }

  private byte[] data(int length) {
    byte[] bytes = new byte[length];
    if (random.nextInt(5) > 0) {
      random.nextBytes(bytes);
    }
    return bytes;
  }

  void changeDisk(Path file) throws Exception {
    int length = 1 + random.nextInt(random.nextInt(12) == 0 ? disk.length / 2 : 40_000);
    int at = random.nextInt(disk.length - length);
    byte[] bytes = data(length);
    switch (random.nextInt(14)) {
      case 0 -> {
        disk = Arrays.copyOf(disk, BYTES / 2 + random.nextInt(BYTES));
        SavesFixture.resize(file, disk.length);
      }
      case 1, 2, 3 -> {
        fallocate(random.nextBoolean() ? "--punch-hole" : "--zero-range", file, at, length);
        Arrays.fill(disk, at, at + length, (byte) 0);
      }
      case 4, 5 -> fallocate("--keep-size", file, at, BYTES);
      case 6, 7, 8 -> {
        FileTime time = Files.getLastModifiedTime(file);
        try (FileChannel channel =
            FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
          channel.map(FileChannel.MapMode.READ_WRITE, at, length).put(bytes);
        }
        Files.setLastModifiedTime(file, time);
        System.arraycopy(bytes, 0, disk, at, length);
      }
      default -> writeDisk(file, at, bytes);
    }
  }

  void writeDisk(Path file, int at, byte[] bytes) throws IOException {
    SetFixture.write(file, at, bytes);
    System.arraycopy(bytes, 0, disk, at, bytes.length);
  }

  private static void fallocate(String mode, Path file, int at, int length) throws Exception {
    assertThat(
            SetFixture.exec("fallocate", mode, "-o", "" + at, "-l", "" + length, file.toString()))
        .isZero();
  }

  /** Changes some pages of the memory, and returns the fields of a save. */
  String pause(Path directory, boolean diff) throws Exception {
    FakeFirecracker vmm = SavesFixture.vmm(directory, memory);
    vmm.setPaused(false); // a release has left it paused
    for (int i = 0; i < 8; i++) {
      int at = random.nextInt(BYTES / PAGE) * PAGE;
      byte[] page = data(PAGE);
      System.arraycopy(page, 0, memory, at, PAGE);
      vmm.write(at, page);
    }
    vmm.state = ("state " + random.nextLong()).getBytes(UTF_8);
    return ", " + (diff ? SavesFixture.DIFF : SavesFixture.LIVE);
  }
}
