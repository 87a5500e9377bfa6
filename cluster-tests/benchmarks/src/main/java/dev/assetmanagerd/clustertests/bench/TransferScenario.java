package dev.assetmanagerd.clustertests.bench;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.SplittableRandom;

/** An image, and the way that it travels in a {@link TransferComparison}. */
enum TransferScenario {
  RANDOM(1, false),
  COMPRESSIBLE(1, true),
  SLOW_LINK(4, true),
  GIGABIT(2, true),
  KERNEL(0, true),
  DIRECT(4, false),
  EIGHT_HOSTS(8, true),
  TLS(4, true),
  SPARSE(0, true);

  private static final int MIB = 1 << 20;

  /** How many times smaller than the largest image it is; 0 if its size is fixed. */
  private final int divisor;

  private final boolean compressible;

  TransferScenario(int divisor, boolean compressible) {
    this.divisor = divisor;
    this.compressible = compressible;
  }

  /** The data of the image, given that of the largest. */
  int dataMib(int largestMib) {
    return switch (this) {
      case KERNEL -> 10;
      case SPARSE -> 100;
      default -> Math.max(1, largestMib / divisor);
    };
  }

  /** The limit between the node and its clients; 0 for none. */
  int megabits() {
    return this == SLOW_LINK ? 200 : this == GIGABIT ? 1000 : 0;
  }

  int hosts() {
    return this == EIGHT_HOSTS ? 8 : 1;
  }

  /** Compressible data is the code and tables of the JDK. Each block is new to the cluster. */
  void write(Path image, int largestMib, SplittableRandom random) throws IOException {
    int mib = dataMib(largestMib);
    long size = this == SPARSE ? 10L << 30 : (long) mib * MIB;
    byte[] piece = new byte[MIB];
    Path modules = Path.of(System.getProperty("java.home"), "lib", "modules");
    Files.deleteIfExists(image);
    try (RandomAccessFile code = new RandomAccessFile(modules.toFile(), "r");
        RandomAccessFile out = new RandomAccessFile(image.toFile(), "rw")) {
      out.setLength(size);
      for (int i = 0; i < mib; i++) {
        if (compressible) {
          code.seek(random.nextLong(code.length() - MIB));
          code.readFully(piece);
          for (int at = 0; at < MIB; at += 4096) {
            ByteBuffer.wrap(piece).putLong(at, random.nextLong());
          }
        } else {
          random.nextBytes(piece);
        }
        out.seek(size / MIB / mib * i * MIB);
        out.write(piece);
      }
    }
  }

  String title(int largestMib) {
    return "%s, %d MiB"
        .formatted(name().toLowerCase(Locale.ROOT).replace('_', ' '), dataMib(largestMib));
  }
}
