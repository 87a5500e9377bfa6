package dev.assetmanagerd.storage.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.storage.file.SparseFiles.Data;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SparseFilesTest {
  private static final int BLOCK = 4096;

  @TempDir private Path temp;

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7, 8})
  void fileHasTheBytesThatWereWrittenWhateverTheirPieces(int seed) throws IOException {
    Random random = new Random(seed);
    byte[] bytes = patches(random);

    Path file = write(bytes, random);

    assertThat(file).hasBinaryContent(bytes);
    Path copy = temp.resolve("copy");
    assertThat(SparseFiles.copy(file, copy)).isEqualTo(bytes.length);
    assertThat(copy).hasBinaryContent(bytes);
    assertThat(SparseFiles.dataBytes(copy)).isLessThanOrEqualTo(SparseFiles.dataBytes(file));
  }

  @Test
  void failedSearchForHolesDoesNotMeanThatThereAreNone() {
    // This file refuses SEEK_DATA.
    assertThatThrownBy(() -> SparseFiles.findData(Path.of("/proc/self/status"), count -> true))
        .hasMessageContaining("cannot find the holes");
  }

  @Test
  void dataThatAFileSystemReportsAsAHoleIsFoundByReading() throws IOException {
    byte[] bytes = new byte[200 * BLOCK + 5];
    for (int block : List.of(3, 100, 101, 200)) {
      bytes[block * BLOCK + 4] = 1;
    }
    Path file = Files.write(temp.resolve("file"), bytes);
    BoundedRanges reported = new BoundedRanges(_ -> true);
    reported.add(new Data(100 * BLOCK, 101 * BLOCK));

    assertThat(SparseFiles.withDataInHoles(file, reported, _ -> true).ranges())
        .containsExactly(
            new Data(3 * BLOCK, 4 * BLOCK),
            new Data(100 * BLOCK, 102 * BLOCK),
            new Data(200 * BLOCK, bytes.length));
  }

  @Test
  void holesAreTrustedOnlyWhereTheyAreKnownToBeRight() {
    assertThat(DiskStat.hasTrueHoles(Path.of("/proc"))).isFalse();
    assertThat(List.of("", "0.8.3-1ubuntu12", "2.0.7-1", "2.1.13-1", "2.2.0-rc3", "2.2.1-1\n"))
        .noneMatch(DiskStat::zfsHasTrueHoles);
    assertThat(List.of("2.1.14-1\n", "2.2.2-0ubuntu9", "2.2.10-pve1", "2.3.0-1", "3.0.0"))
        .allMatch(DiskStat::zfsHasTrueHoles);
  }

  @Test
  void blocksOfZerosTakeNoSpace() throws IOException {
    byte[] bytes = new byte[100 * BLOCK];
    bytes[50 * BLOCK] = 1;

    Path file = write(bytes, new Random(1));

    // The last block is there for the size.
    assertThat(SparseFiles.dataBytes(file)).isEqualTo(2 * BLOCK);
  }

  @Test
  void copyDropsZerosThatTheSourceHasOnDisk() throws IOException {
    Path source = Files.write(temp.resolve("source"), new byte[100 * BLOCK]);
    assertThat(SparseFiles.dataBytes(source)).isEqualTo(100 * BLOCK);

    SparseFiles.copy(source, temp.resolve("copy"));

    assertThat(SparseFiles.dataBytes(temp.resolve("copy"))).isEqualTo(BLOCK);
  }

  @Test
  void emptyFileCanBeCopied() throws IOException {
    Path source = Files.createFile(temp.resolve("source"));

    assertThat(SparseFiles.copy(source, temp.resolve("copy"))).isZero();

    assertThat(temp.resolve("copy")).isEmptyFile();
    assertThat(SparseFiles.dataBytes(source)).isZero();
  }

  @Test
  void oneChangedByteIsNoticedInDataAndInHolesOfEitherFile() throws IOException {
    Random random = new Random(7);
    byte[] bytes = Arrays.copyOf(patches(random), 200 * BLOCK);
    Path source = write(bytes, random);
    for (int i = 0; i < 50; i++) {
      Path copy = temp.resolve("copy" + i);
      SparseFiles.copy(source, copy);
      assertThat(SparseFiles.haveSameBytes(source, copy)).isTrue();

      int at = random.nextInt(bytes.length);
      try (FileChannel file = FileChannel.open(copy, StandardOpenOption.WRITE)) {
        file.write(ByteBuffer.wrap(new byte[] {(byte) ~bytes[at]}), at);
      }

      assertThat(SparseFiles.haveSameBytes(source, copy)).isFalse();
      assertThat(SparseFiles.haveSameBytes(copy, source)).isFalse();
    }
  }

  private Path write(byte[] bytes, Random random) throws IOException {
    Path file = temp.resolve("file");
    try (FileChannel channel =
        FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
      SparseAppender appender = new SparseAppender(channel, 0);
      for (int at = 0; at < bytes.length; ) {
        int length = Math.min(bytes.length - at, 1 + random.nextInt(5 * BLOCK));
        ByteBuffer piece = ByteBuffer.wrap(bytes, at, length);
        appender.write(piece);
        assertThat(piece.hasRemaining()).isFalse();
        at += length;
      }
      appender.finish();
    }
    return file;
  }

  /** Data and zeros in turn, neither beginning nor ending at blocks. */
  private static byte[] patches(Random random) {
    byte[] bytes = new byte[random.nextInt(200 * BLOCK)];
    for (int at = 0; at < bytes.length; at += random.nextInt(20 * BLOCK)) {
      byte[] patch = new byte[Math.min(bytes.length - at, 1 + random.nextInt(3 * BLOCK))];
      random.nextBytes(patch);
      System.arraycopy(patch, 0, bytes, at, patch.length);
      at += patch.length;
    }
    return bytes;
  }
}
