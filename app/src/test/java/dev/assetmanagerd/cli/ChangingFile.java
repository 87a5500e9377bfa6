package dev.assetmanagerd.cli;

import dev.assetmanagerd.testsupport.TcpRelay;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Random;

/** Passes an upload on to a node, and changes the uploaded file on the way. */
final class ChangingFile {
  /** More than the buffers between the command and the relay hold. */
  private static final int SIZE = 12 << 20;

  private static final Random NOISE = new Random(1);

  enum Change {
    REWRITTEN,
    /** As by a write through a mapping. */
    REWRITTEN_WITH_THE_SAME_TIME,
    GROWN,
    SHRUNK;

    void applyTo(Path file) throws IOException {
      FileTime before = Files.getLastModifiedTime(file);
      try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
        switch (this) {
          case GROWN -> open.setLength(SIZE + 1);
          case SHRUNK -> open.setLength(SIZE - 1);
          default -> open.write("B".repeat(SIZE).getBytes(StandardCharsets.US_ASCII));
        }
      }
      if (this == REWRITTEN_WITH_THE_SAME_TIME) {
        Files.setLastModifiedTime(file, before);
      }
    }
  }

  private ChangingFile() {}

  /** Fills the file and uploads it. Changes it once the command has sent so many bytes. */
  static CliRun upload(int nodePort, Path file, Change change, int afterBytes, String options)
      throws IOException {
    byte[] noise = new byte[SIZE]; // does not shrink on the way, and is new to the node
    NOISE.nextBytes(noise);
    Files.write(file, noise);
    try (TcpRelay relay = TcpRelay.to(nodePort)) {
      relay.after(afterBytes, () -> change.applyTo(file));
      return CliRun.of(
          "asset upload %s --type rootfs --endpoint %s%s"
              .formatted(file, relay.address(), options)
              .split(" ", -1));
    }
  }
}
