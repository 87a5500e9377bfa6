package dev.assetmanagerd.clustertests.chaos.agent;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Random;
import java.util.stream.IntStream;

/** What happens to the files of a host. A file keeps its modification time. */
enum FileDamage {
  PENDING_FLIPPED,
  PENDING_CUT,
  PARENT_FLIPPED,
  PARENT_CUT,
  ENTRY_FLIPPED,
  ENTRY_CUT,
  EMPTY_AGENT_DIR;

  /** Flips a bit or cuts the file, always at a byte that is not zero: a hole may mean nothing. */
  void applyTo(Path file, Random random) throws IOException {
    FileTime modified = Files.getLastModifiedTime(file);
    byte[] bytes = Files.readAllBytes(file);
    int[] data = IntStream.range(0, bytes.length).filter(i -> bytes[i] != 0).toArray();
    int at = data[random.nextInt(data.length)];
    try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
      if (this == PENDING_CUT || this == PARENT_CUT || this == ENTRY_CUT) {
        out.setLength(at);
      } else {
        out.seek(at);
        out.write(bytes[at] ^ (1 << random.nextInt(Byte.SIZE)));
      }
    }
    Files.setLastModifiedTime(file, modified);
  }
}
