package dev.assetmanagerd.storage.index;

import static dev.assetmanagerd.storage.file.SparseFiles.BLOCK_BYTES;

import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;

/**
 * The format of an index. Numbers are big-endian.
 *
 * <pre>
 *   "AMB1"
 *   any number of: int32 n, then n hashes of int64     n blocks with data, at most 1024
 *              or: int32 -n                            n blocks of zeros
 *   int32 0, int64 size of the blob, int32 CRC-32C of all bytes before it
 * </pre>
 */
public final class BlockIndex {
  /** Smaller blobs have no index, because asking for it would take longer than it saves. */
  public static final long MIN_BLOB_BYTES = 4 << 20;

  /** The hash of a block of zeros, and of no other. */
  public static final long ZEROS = 0;

  static final int MAGIC = 0x414d4231;
  static final int RECORD_BLOCKS_MAX = 1024;

  private static final int BUFFER_BYTES = 256 << 10;

  private BlockIndex() {}

  /** Returns the number of blocks that hold these bytes. The last one may be short. */
  public static long blocks(long bytes) {
    return (bytes + BLOCK_BYTES - 1) / BLOCK_BYTES;
  }

  /**
   * Returns the CRC-32C and the CRC-32 of the remaining bytes, which stay in the buffer. The CPU
   * computes both, and a collision only costs time.
   */
  public static long hash(ByteBuffer block) {
    if (SparseFiles.isZero(block)) {
      return ZEROS;
    }
    CRC32C high = new CRC32C();
    CRC32 low = new CRC32();
    high.update(block.duplicate());
    low.update(block.duplicate());
    long hash = high.getValue() << 32 | low.getValue();
    return hash == ZEROS ? 1 : hash;
  }

  /** Writes the index of a file. */
  public static void write(Path blob, Path index) throws IOException {
    try (SparseReader in = SparseReader.open(blob, 0);
        OutputStream out = Files.newOutputStream(index)) {
      IndexWriter writer = new IndexWriter(out);
      ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
      while (in.read(buffer.clear()) >= 0) {
        writer.add(buffer.flip());
      }
      writer.finish();
    }
  }

  /**
   * Copies an index.
   *
   * @throws IOException as soon as it shows that the index is damaged, or not for a blob of this
   *     size
   */
  public static void copy(InputStream in, long blobBytes, OutputStream out) throws IOException {
    IndexReader reader = new IndexReader(in, blobBytes);
    IndexWriter writer = new IndexWriter(out);
    while (reader.hasNext()) {
      writer.addHash(reader.next());
    }
    reader.finish();
    writer.finish(blobBytes);
  }

  /** Returns the bytes of the blocks that are not zeros. The last block always takes space. */
  public static long dataBytes(InputStream index, long blobBytes) throws IOException {
    IndexReader reader = new IndexReader(index, blobBytes);
    long blocks = 0;
    while (reader.hasNext()) {
      blocks += reader.next() == ZEROS && reader.hasNext() ? 0 : 1;
    }
    return Math.min(blobBytes, blocks * BLOCK_BYTES);
  }
}
