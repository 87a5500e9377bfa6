package dev.assetmanagerd.storage.file;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.storage.place.DiffRanges;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DefragmenterTest {
  private static final int MIB = 1 << 20;

  @Test
  void rewritesOnlyTheWorstPartAndKeepsBytesAndHoles(@TempDir Path directory) throws Exception {
    try (ScratchFileSystem xfs = ScratchFileSystem.xfs(directory)) {
      byte[] bytes = new byte[4 * MIB - 7];
      new Random(1).nextBytes(bytes);
      Path source = cloneOf(Files.write(xfs.directory().resolve("file"), bytes));
      try (RandomAccessFile out = new RandomAccessFile(source.toFile(), "rw")) {
        for (int at = 0; at < bytes.length; at += at < 3 * MIB ? MIB / 2 : 16 << 10) {
          out.seek(at);
          out.writeLong(at);
        }
      }
      assertThat(Preallocation.tryPunchHole(source, 3 * MIB + MIB / 4, MIB / 4)).isTrue();
      Path clone = cloneOf(source);

      Defragmenter.rewrite(source, clone, MIB / 2);

      assertThat(DiffRanges.bytes(FileExtents.differences(source, clone).orElseThrow()))
          .isEqualTo(3 * MIB / 4 - 7);
      assertThat(FileExtents.count(clone)).isLessThan(FileExtents.count(source) / 4);
      assertThat(Files.mismatch(source, clone)).isEqualTo(-1);
    }
  }

  private static Path cloneOf(Path file) throws Exception {
    Path clone = Path.of(file + ".clone");
    assertThat(Reflink.ofPlatform().tryClone(file, clone)).isTrue();
    return clone;
  }
}
