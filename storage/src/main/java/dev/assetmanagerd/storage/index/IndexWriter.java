package dev.assetmanagerd.storage.index;

import static dev.assetmanagerd.storage.file.SparseFiles.BLOCK_BYTES;

import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;
import java.util.zip.Checksum;

/**
 * Writes a {@link BlockIndex} while the bytes of its blob pass. Until {@link #finish}, nothing is
 * written for the first 4 MiB. For one thread.
 */
public final class IndexWriter {
  private static final int BUFFER_BYTES = 32 << 10;

  private final Checksum crc = new CRC32C();
  private final DataOutputStream out;
  private final ByteBuffer hashes = ByteBuffer.allocate(BlockIndex.RECORD_BLOCKS_MAX * Long.BYTES);

  /** The start of a block whose end has not come yet. */
  private final ByteBuffer begun = ByteBuffer.allocate(BLOCK_BYTES);

  private int zeroBlocks;
  private long sizeBytes;

  /** The caller closes the stream. */
  public IndexWriter(OutputStream target) throws IOException {
    out =
        new DataOutputStream(
            new CheckedOutputStream(new BufferedOutputStream(target, BUFFER_BYTES), crc));
    out.writeInt(BlockIndex.MAGIC);
  }

  /** Consumes the next bytes of the blob. */
  public void add(ByteBuffer bytes) throws IOException {
    sizeBytes += bytes.remaining();
    while (bytes.hasRemaining()) {
      ByteBuffer piece =
          bytes.slice(bytes.position(), Math.min(begun.remaining(), bytes.remaining()));
      bytes.position(bytes.position() + piece.remaining());
      if (piece.remaining() == BLOCK_BYTES) {
        addHash(BlockIndex.hash(piece));
      } else if (!begun.put(piece).hasRemaining()) {
        addHash(BlockIndex.hash(begun.flip()));
        begun.clear();
      }
    }
  }

  void addHash(long hash) throws IOException {
    boolean full =
        hash == BlockIndex.ZEROS
            ? hashes.position() > 0 || zeroBlocks == Integer.MAX_VALUE
            : zeroBlocks > 0 || !hashes.hasRemaining();
    if (full) {
      endRecord();
    }
    if (hash == BlockIndex.ZEROS) {
      zeroBlocks++;
    } else {
      hashes.putLong(hash);
    }
  }

  private void endRecord() throws IOException {
    if (zeroBlocks > 0 || hashes.position() > 0) {
      out.writeInt(zeroBlocks > 0 ? -zeroBlocks : hashes.position() / Long.BYTES);
      out.write(hashes.array(), 0, hashes.position());
    }
    zeroBlocks = 0;
    hashes.clear();
  }

  /** Writes the rest. Call it once. */
  public void finish() throws IOException {
    if (begun.position() > 0) {
      addHash(BlockIndex.hash(begun.flip()));
    }
    finish(sizeBytes);
  }

  void finish(long blobBytes) throws IOException {
    endRecord();
    out.writeInt(0);
    out.writeLong(blobBytes);
    out.writeInt((int) crc.getValue());
    out.flush();
  }
}
