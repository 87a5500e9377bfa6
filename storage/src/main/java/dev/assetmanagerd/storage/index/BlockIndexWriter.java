package dev.assetmanagerd.storage.index;

import dev.assetmanagerd.storage.file.ZeroBlockSplitter;
import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;
import java.util.zip.Checksum;

/**
 * Writes a {@link BlockIndex} from a stream of the blob's content. Output is buffered, so for a
 * blob under 4 MiB nothing is written until {@link #finish}. Not thread-safe.
 */
public final class BlockIndexWriter extends ZeroBlockSplitter {
  private static final int BUFFER_BYTES = 32 << 10;

  private final Checksum crc = new CRC32C();
  private final DataOutputStream out;
  private final ByteBuffer hashes = ByteBuffer.allocate(BlockIndex.RECORD_BLOCKS_MAX * Long.BYTES);

  private int zeroBlocks;

  /** Starts an index on {@code target}. The caller closes the stream. */
  public BlockIndexWriter(OutputStream target) throws IOException {
    out =
        new DataOutputStream(
            new CheckedOutputStream(new BufferedOutputStream(target, BUFFER_BYTES), crc));
    out.writeInt(BlockIndex.MAGIC);
  }

  @Override
  protected void dataBlock(ByteBuffer block) throws IOException {
    addHash(BlockIndex.hash(block));
  }

  @Override
  protected void zeroBlocks(long count) throws IOException {
    for (long left = count; left > 0; ) {
      if (hashes.position() > 0 || zeroBlocks == Integer.MAX_VALUE) {
        endRecord();
      }
      int more = (int) Math.min(left, Integer.MAX_VALUE - zeroBlocks);
      zeroBlocks += more;
      left -= more;
    }
  }

  void addHash(long hash) throws IOException {
    if (zeroBlocks > 0 || !hashes.hasRemaining()) {
      endRecord();
    }
    hashes.putLong(hash);
  }

  /** Appends all blocks of another index, and verifies that index's blob size and CRC. */
  public void append(BlockIndexReader part) throws IOException {
    while (part.hasNext()) {
      long hash = part.next();
      if (hash == BlockIndex.ZEROS) {
        zeroBlocks(1 + part.skipZeros(Long.MAX_VALUE));
      } else {
        addHash(hash);
      }
    }
    part.finish();
  }

  private void endRecord() throws IOException {
    if (zeroBlocks > 0 || hashes.position() > 0) {
      out.writeInt(zeroBlocks > 0 ? -zeroBlocks : hashes.position() / Long.BYTES);
      out.write(hashes.array(), 0, hashes.position());
    }
    zeroBlocks = 0;
    hashes.clear();
  }

  /** Writes the buffered hashes and the trailer, and flushes the stream. Call it once. */
  public void finish() throws IOException {
    finish(sizeBytes());
  }

  /**
   * Like {@link #finish()}, but takes the blob's size, which the writer does not know after
   * appending other indexes.
   */
  public void finish(long blobBytes) throws IOException {
    endBlock();
    endRecord();
    out.writeInt(0);
    out.writeLong(blobBytes);
    out.writeInt((int) crc.getValue());
    out.flush();
  }
}
