package dev.assetmanagerd.storage.file;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SparseReaderTest {
  @Test
  void fileWithHolesReadsAsItIsFromEveryOffset(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("disk");
    Random random = new Random(1);
    try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
      out.setLength((40 << 20) + 5);
      for (int piece = 0; piece < 200; piece++) {
        byte[] data = new byte[random.nextInt(20_000)];
        random.nextBytes(data);
        out.seek((1 << 20) + random.nextInt(30 << 20));
        out.write(data);
      }
    }
    byte[] all = Files.readAllBytes(file);

    try (SparseReader reader = SparseReader.open(file, 0)) {
      for (int offset : new int[] {0, 2_000_001, 35 << 20, 77, all.length}) {
        reader.seek(offset);
        ByteBuffer rest = ByteBuffer.allocate(all.length - offset + 1);
        Arrays.fill(rest.array(), (byte) 1);
        while (reader.read(rest.limit(Math.min(rest.capacity(), rest.position() + 100_000))) >= 0) {
          assertThat(rest.position()).isLessThan(rest.capacity());
        }
        assertThat(rest.flip().mismatch(ByteBuffer.wrap(all, offset, all.length - offset)))
            .isEqualTo(-1);
      }
    }
  }
}
