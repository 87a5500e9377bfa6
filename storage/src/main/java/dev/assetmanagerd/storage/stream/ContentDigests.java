package dev.assetmanagerd.storage.stream;

import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.file.SparseCrc;
import java.io.IOException;

/**
 * Encodes the digests that verify a local file whose SHA-256 is unknown. A prefix names the
 * algorithm; no prefix means a {@link SparseDigest}. The strings are stored, so the format must not
 * change.
 */
public final class ContentDigests {
  private static final String TREE = "tree:";
  private static final String CRC = "crc:";

  private ContentDigests() {}

  public static String ofTree(String treeDigest) {
    return TREE + treeDigest;
  }

  /**
   * Encodes a CRC. It does not detect tampering, so use it only for files that stay on this host.
   */
  public static String ofCrc(int sparseCrc) {
    return CRC + Integer.toHexString(sparseCrc);
  }

  /** Passes all bytes of a file to a sink. */
  public interface Source {
    void copyTo(ByteSink sink) throws IOException;
  }

  /** Whether the content matches {@code digest}, or {@code sha256} if {@code digest} is empty. */
  public static boolean matches(Source bytes, String sha256, String digest) throws IOException {
    if (digest.startsWith(TREE)) {
      TreeDigest tree = new TreeDigest();
      bytes.copyTo(tree);
      return digest.equals(ofTree(tree.finish()));
    }
    if (digest.startsWith(CRC)) {
      SparseCrc crc = new SparseCrc();
      bytes.copyTo(crc);
      return digest.equals(ofCrc(crc.finish()));
    }
    StreamDigester digests = StreamDigester.toVerify(digest);
    bytes.copyTo(digests);
    return digests.finish().matches(sha256, digest);
  }
}
