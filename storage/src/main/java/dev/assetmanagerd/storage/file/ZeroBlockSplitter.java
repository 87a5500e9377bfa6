package dev.assetmanagerd.storage.file;

import static dev.assetmanagerd.storage.file.SparseFiles.BLOCK_BYTES;

import java.io.IOException;
import java.nio.ByteBuffer;

/** Splits a stream into fixed-size blocks, and separates data blocks from all-zero ones. */
public abstract class ZeroBlockSplitter implements ByteSink {
  /** Buffers an incomplete block between writes. */
  private final ByteBuffer begun = ByteBuffer.allocate(BLOCK_BYTES);

  private long sizeBytes;

  /** Takes a block that is not all zeros. The last one may be short. */
  protected abstract void dataBlock(ByteBuffer block) throws IOException;

  protected abstract void zeroBlocks(long count) throws IOException;

  @Override
  public final void write(ByteBuffer bytes) throws IOException {
    sizeBytes += bytes.remaining();
    while (bytes.hasRemaining()) {
      ByteBuffer piece =
          bytes.slice(bytes.position(), Math.min(begun.remaining(), bytes.remaining()));
      bytes.position(bytes.position() + piece.remaining());
      if (piece.remaining() == BLOCK_BYTES) {
        block(piece);
      } else if (!begun.put(piece).hasRemaining()) {
        endBlock();
      }
    }
  }

  @Override
  public final void writeZeros(long count) throws IOException {
    long head = Math.min(count, begun.remaining() % BLOCK_BYTES);
    long blocks = (count - head) / BLOCK_BYTES;
    write(SparseFiles.zeros(head));
    if (blocks > 0) {
      zeroBlocks(blocks);
      sizeBytes += blocks * BLOCK_BYTES;
    }
    write(SparseFiles.zeros((count - head) % BLOCK_BYTES));
  }

  private void block(ByteBuffer block) throws IOException {
    if (SparseFiles.isZero(block)) {
      zeroBlocks(1);
    } else {
      dataBlock(block);
    }
  }

  /** Emits the buffered block, even if it is short. Call this at the end of the stream. */
  protected final void endBlock() throws IOException {
    if (begun.position() > 0) {
      block(begun.flip());
      begun.clear();
    }
  }

  protected final long sizeBytes() {
    return sizeBytes;
  }
}
