package dev.assetmanagerd.storage.stream;

import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.ZeroBlockSplitter;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HexFormat;

/**
 * A cryptographic digest that can be updated page by page, given the hashes of the other pages.
 *
 * <pre>
 *   digest  = SHA-256(for each segment with data: its number, its hash; then the size of the file)
 *   segment = SHA-256(32 bytes with a bit for each page that is not all zeros; the SHA-256 of each)
 * </pre>
 *
 * <p>A short last page is padded with zeros. Sizes, numbers and bits are as in {@link
 * SparseDigest}. The digests are stored, so the algorithm must not change.
 */
public final class TreeDigest extends ZeroBlockSplitter {
  private static final int PAGE_BYTES = SparseFiles.BLOCK_BYTES;
  private static final int PAGES = SparseDigest.SEGMENT_BYTES / PAGE_BYTES;

  /** Combines the segment hashes into the final digest. */
  public static final class Root {
    private final MessageDigest digest = StreamDigester.newSha256();

    /** Adds the hash of a segment that has data. Segments must be added in ascending order. */
    public void add(long number, ByteBuffer hash) {
      digest.update(ByteBuffer.allocate(Long.BYTES).putLong(0, number));
      digest.update(hash);
    }

    /** Returns the digest in lower-case hexadecimal. Call it once. */
    public String finish(long sizeBytes) {
      digest.update(ByteBuffer.allocate(Long.BYTES).putLong(0, sizeBytes));
      return HexFormat.of().formatHex(digest.digest());
    }
  }

  private final Root root = new Root();
  private final MessageDigest sha256 = StreamDigester.newSha256();
  private final BitSet present = new BitSet(PAGES);
  private final ByteArrayOutputStream hashes = new ByteArrayOutputStream();
  private long nextPage;
  private long segment;

  @Override
  protected void dataBlock(ByteBuffer page) {
    if (nextPage / PAGES != segment) {
      endSegment();
      segment = nextPage / PAGES;
    }
    present.set((int) (nextPage++ % PAGES));
    byte[] padding = new byte[PAGE_BYTES - page.remaining()];
    sha256.update(page);
    hashes.writeBytes(sha256.digest(padding));
  }

  @Override
  protected void zeroBlocks(long count) {
    nextPage += count;
  }

  private void endSegment() {
    if (!present.isEmpty()) {
      sha256.update(Arrays.copyOf(present.toByteArray(), PAGES / Byte.SIZE));
      root.add(segment, ByteBuffer.wrap(sha256.digest(hashes.toByteArray())));
      present.clear();
      hashes.reset();
    }
  }

  /** Returns the digest in lower-case hexadecimal. Call it once. */
  public String finish() throws IOException {
    endBlock();
    endSegment();
    return root.finish(sizeBytes());
  }
}
