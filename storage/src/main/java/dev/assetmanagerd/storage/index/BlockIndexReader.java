package dev.assetmanagerd.storage.index;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import java.util.zip.Checksum;

/** Reads the hashes of a {@link BlockIndex} in order. Not thread-safe. */
public final class BlockIndexReader {
  private final Checksum crc = new CRC32C();
  private final DataInputStream in;
  private final long blobBytes;
  private long blocksLeft;
  private long leftInRecord;
  private boolean zeros;

  /** Reads and checks the index's header. The caller closes the stream. */
  public BlockIndexReader(InputStream source, long blobBytes) throws IOException {
    this.in = new DataInputStream(new CheckedInputStream(new BufferedInputStream(source), crc));
    this.blobBytes = blobBytes;
    this.blocksLeft = BlockIndex.blocks(blobBytes);
    if (in.readInt() != BlockIndex.MAGIC) {
      throw new IOException("the block index has an unknown format");
    }
  }

  public boolean hasNext() {
    return blocksLeft > 0;
  }

  /** Returns the hash of the next block. */
  public long next() throws IOException {
    if (leftInRecord == 0) {
      long count = in.readInt();
      if (count == 0 || Math.abs(count) > blocksLeft) {
        throw otherSize();
      }
      zeros = count < 0;
      leftInRecord = Math.abs(count);
    }
    leftInRecord--;
    blocksLeft--;
    return zeros ? BlockIndex.ZEROS : in.readLong();
  }

  /** Skips the rest of the current run of zero blocks, and returns how many it skipped. */
  public long skipZeros(long maxBlocks) {
    long count = zeros ? Math.min(leftInRecord, maxBlocks) : 0;
    leftInRecord -= count;
    blocksLeft -= count;
    return count;
  }

  /** Checks the end of the index, after the last hash. */
  public void finish() throws IOException {
    if (in.readInt() != 0 || in.readLong() != blobBytes) {
      throw otherSize();
    }
    if ((int) crc.getValue() != in.readInt()) {
      throw new IOException("the block index is damaged");
    }
  }

  private IOException otherSize() {
    return new IOException("the block index is not that of a blob of " + blobBytes + " bytes");
  }
}
