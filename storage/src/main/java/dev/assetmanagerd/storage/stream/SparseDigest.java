package dev.assetmanagerd.storage.stream;

import static dev.assetmanagerd.storage.file.SparseFiles.BLOCK_BYTES;

import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.file.ZeroBlockSplitter;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/**
 * A cryptographic digest that skips blocks of zeros, and whose parts can be computed in any order.
 *
 * <pre>
 *   digest  = SHA-256(for each segment with data: its number, its hash; then the size of the blob)
 *   segment = SHA-256(its blocks that are not all zeros; then 32 bytes with a bit for each of them)
 * </pre>
 *
 * <p>A block has 4 KiB and a segment 1 MiB; the last ones may be short. Numbers have 64 bits and
 * are big-endian. The lowest bit of the first byte stands for the first block. The digests are
 * stored, so the algorithm must not change.
 */
public final class SparseDigest extends ZeroBlockSplitter {
  /** Smaller blobs have no sparse digest, because computing their SHA-256 is just as fast. */
  public static final long MIN_BLOB_BYTES = 4 << 20;

  public static final int SEGMENT_BYTES = 1 << 20;

  private static final int SEGMENT_BLOCKS = SEGMENT_BYTES / BLOCK_BYTES;
  private static final long PART_BYTES = 64 << 20;

  private final MessageDigest segment = StreamDigester.newSha256();
  private final MessageDigest whole = StreamDigester.newSha256();
  private final BitSet present = new BitSet(SEGMENT_BLOCKS);

  /** Collects the segment hashes of a part for {@link #append}; null when hashing a whole blob. */
  private final @Nullable ByteArrayOutputStream ofPart;

  private long nextBlock;
  private long segmentNumber;
  private long appendedBytes;

  public SparseDigest() {
    ofPart = null;
  }

  /**
   * Starts the digest of one part, for {@link #append}. The offset must be at a segment boundary.
   */
  public SparseDigest(long offset) {
    ofPart = new ByteArrayOutputStream();
    nextBlock = offset / BLOCK_BYTES;
  }

  /** Computes the digest of a file on all cores. */
  public static String of(Path file) throws IOException {
    SparseDigest digest = new SparseDigest();
    long parts = Files.size(file) / PART_BYTES + 1;
    int atOnce = Runtime.getRuntime().availableProcessors();
    ExecutorService threads = Threads.pool("digest-%d", atOnce);
    try {
      Queue<Future<SparseDigest>> running = new ArrayDeque<>();
      for (long next = 0; next < parts || !running.isEmpty(); ) {
        while (next < parts && running.size() < 2 * atOnce) {
          long offset = next++ * PART_BYTES;
          running.add(threads.submit(() -> part(file, offset)));
        }
        digest.append(Await.result(running.remove(), Await.FOREVER, Await::asIo));
      }
      return digest.finish();
    } finally {
      threads.shutdownNow();
    }
  }

  private static SparseDigest part(Path file, long offset) throws IOException {
    SparseDigest part = new SparseDigest(offset);
    SparseReader.copy(file, offset, PART_BYTES, part);
    return part;
  }

  @Override
  protected void dataBlock(ByteBuffer block) {
    if (nextBlock / SEGMENT_BLOCKS != segmentNumber) {
      endSegment();
      segmentNumber = nextBlock / SEGMENT_BLOCKS;
    }
    present.set((int) (nextBlock++ % SEGMENT_BLOCKS));
    segment.update(block);
  }

  @Override
  protected void zeroBlocks(long count) {
    nextBlock += count;
  }

  private void endSegment() {
    if (present.isEmpty()) {
      return;
    }
    byte[] hash = segment.digest(Arrays.copyOf(present.toByteArray(), SEGMENT_BLOCKS / Byte.SIZE));
    byte[] entry =
        ByteBuffer.allocate(Long.BYTES + hash.length).putLong(segmentNumber).put(hash).array();
    present.clear();
    if (ofPart == null) {
      whole.update(entry);
    } else {
      ofPart.writeBytes(entry);
    }
  }

  /** Adds the next part of the blob, which was hashed separately. */
  public void append(SparseDigest part) throws IOException {
    part.endBlock();
    part.endSegment();
    whole.update(Objects.requireNonNull(part.ofPart).toByteArray());
    appendedBytes += part.sizeBytes();
  }

  /** Returns the digest in lower-case hexadecimal. Call it once. */
  public String finish() throws IOException {
    endBlock();
    endSegment();
    byte[] size = ByteBuffer.allocate(Long.BYTES).putLong(sizeBytes() + appendedBytes).array();
    return HexFormat.of().formatHex(whole.digest(size));
  }
}
