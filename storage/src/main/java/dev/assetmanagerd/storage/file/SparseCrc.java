package dev.assetmanagerd.storage.file;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.zip.CRC32C;

/**
 * A checksum that is cheap enough for a paused VM: the CRC32C of each block that is not all zeros,
 * preceded by its number, and then of the size. It finds damage, but no forgery. This is stored
 * format.
 */
public final class SparseCrc extends BlockSink {
  private static final int READ_BYTES = 64 << 10;

  private final CRC32C crc = new CRC32C();
  private final ByteBuffer number = ByteBuffer.allocate(Long.BYTES);
  private long nextBlock;

  /**
   * Hundreds of resumes may call this at once, and each thread keeps a buffer of the size that it
   * reads.
   */
  public static int of(Path file) throws IOException {
    SparseCrc crc = new SparseCrc();
    ByteBuffer buffer = ByteBuffer.allocate(READ_BYTES);
    try (SparseReader in = SparseReader.open(file, 0)) {
      do {
        crc.write(buffer.flip());
        crc.writeZeros(in.skipZeros(Long.MAX_VALUE));
      } while (in.read(buffer.clear()) >= 0);
    }
    return crc.finish();
  }

  @Override
  protected void dataBlock(ByteBuffer block) {
    crc.update(number.clear().putLong(0, nextBlock++));
    crc.update(block);
  }

  @Override
  protected void zeroBlocks(long count) {
    nextBlock += count;
  }

  /** Returns the checksum. Call it once. */
  public int finish() throws IOException {
    endBlock();
    crc.update(number.clear().putLong(0, sizeBytes()));
    return (int) crc.getValue();
  }
}
