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
  private final CRC32C crc = new CRC32C();
  private final ByteBuffer number = ByteBuffer.allocate(Long.BYTES);
  private long nextBlock;

  public static int of(Path file) throws IOException {
    SparseCrc crc = new SparseCrc();
    SparseReader.copy(file, 0, Long.MAX_VALUE, crc);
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
