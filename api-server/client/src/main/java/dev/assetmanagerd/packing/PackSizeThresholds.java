package dev.assetmanagerd.packing;

import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.SetFile;
import java.util.List;

/** The sizes from which files are treated as large. Tests lower them with system properties. */
public final class PackSizeThresholds {
  public static final String SMALL_PROPERTY = "assetmanagerd.packs.smallBytes";
  public static final String PIECE_PROPERTY = "assetmanagerd.packs.pieceBytes";

  /** With the pages that later layers supersede, pieces take at most half of a set's layers. */
  private static final int PIECES_PER_SET = 300;

  /** S3 takes 5 GiB in one request. */
  private static final long MAX_PIECE_BYTES = 4L << 30;

  /** Each piece is uploaded on a connection of its own. */
  private static final int PIECES_PER_LAYER = 8;

  private PackSizeThresholds() {}

  private static long smallBytes() {
    return Long.getLong(SMALL_PROPERTY, 1 << 20);
  }

  /** For a small file, a table and more members would cost more than they save. */
  public static boolean deservesLayers(long sizeBytes) {
    return sizeBytes > smallBytes();
  }

  /** Whether reading so much data just to check it would delay a VM noticeably. */
  public static boolean isLarge(long dataBytes) {
    return dataBytes > 16 * smallBytes();
  }

  /** The largest size at which a pack of one of these files is continued in another piece. */
  public static long pieceBytes(List<SetFile> set) {
    return Math.max(
        usualPieceBytes(),
        Math.min(MAX_PIECE_BYTES, Packs.maxBytes(totalBytes(set)) / PIECES_PER_SET));
  }

  /**
   * The size of the pieces of one layer. A layer of medium size is split too, if the file has
   * enough members to spare for all its generations.
   *
   * @param pageBytes an upper limit of the layer's pages, before compression
   */
  public static long pieceBytes(List<SetFile> set, long pageBytes, long spareMembers) {
    long pieces =
        Math.max(1, Math.min(PIECES_PER_LAYER, spareMembers / LayerStack.MAX_GENERATIONS));
    return Math.min(
        pieceBytes(set),
        Math.max(usualPieceBytes() / PIECES_PER_LAYER, Packs.maxBytes(pageBytes) / pieces));
  }

  private static long usualPieceBytes() {
    return Long.getLong(PIECE_PROPERTY, 128 << 20);
  }

  /** A file's share of the layers that its set may have. */
  public static long maxLayers(long sizeBytes, List<SetFile> set) {
    int half = Manifests.MAX_LAYERS / 2;
    return half / set.size() + half * sizeBytes / Math.max(1, totalBytes(set));
  }

  private static long totalBytes(List<SetFile> set) {
    return set.stream().mapToLong(SetFile::getSizeBytes).sum();
  }
}
