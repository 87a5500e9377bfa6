package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.index.BlockIndex;
import dev.assetmanagerd.storage.index.BlockIndexReader;
import dev.assetmanagerd.storage.index.BlockIndexWriter;
import dev.assetmanagerd.storage.stream.SparseDigest;
import dev.assetmanagerd.storage.stream.StreamDigester;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * An unfinished download, with the digests and the block index of the bytes it has so far. If a
 * source fails, the next one continues from there. Ranges are read back to be hashed, so the
 * digests are those of the file. One thread appends, any thread may read.
 */
final class PartialBlob {
  /** A downloaded range with its part of the sparse digest and of the block index. */
  record Range(long length, SparseDigest digest, ByteArrayOutputStream index) {}

  private final Path path;
  private final long sizeBytes;
  private final SparseDigest sparse = new SparseDigest();
  private final @Nullable StreamDigester inOrder;
  private final Path indexFile;

  /** Null if the blob has no index, or it cannot be written. */
  private @Nullable BlockIndexWriter index;

  private OutputStream indexOut = OutputStream.nullOutputStream();
  private volatile long position;
  private volatile long arrived;

  /**
   * Creates the temporary files for the blob and its index.
   *
   * @param inOrder digests to compute sequentially; null to compute only the sparse digest, which
   *     requires ranges aligned to its segments
   */
  PartialBlob(CacheFiles files, long sizeBytes, @Nullable StreamDigester inOrder)
      throws IOException {
    this.path = files.newPartial(sizeBytes);
    this.sizeBytes = sizeBytes;
    this.inOrder = inOrder;
    this.indexFile = path.resolveSibling(path.getFileName() + ".blocks");
    if (sizeBytes >= BlockIndex.MIN_BLOB_BYTES) {
      try {
        indexOut = Files.newOutputStream(indexFile);
        index = new BlockIndexWriter(indexOut);
      } catch (IOException e) {
        discardIndex(); // the index is optional
      }
    }
  }

  Path path() {
    return path;
  }

  long sizeBytes() {
    return sizeBytes;
  }

  /** Returns how many bytes are in the file and digested. */
  long position() {
    return position;
  }

  /** Returns how many bytes are in the file, also in ranges that are not digested yet. */
  long arrived() {
    return arrived;
  }

  void arrived(long bytes) {
    arrived = bytes;
  }

  /** Hashes one range of the file while it arrives. For one thread, which may be any. */
  final class RangeHasher {
    private static final long STEP_BYTES = 1 << 20;

    private final Range range;
    private final BlockIndexWriter blocks;
    private final long end;
    private long hashed;

    RangeHasher(long start, long length) throws IOException {
      this.range = new Range(length, new SparseDigest(start), new ByteArrayOutputStream());
      this.blocks = new BlockIndexWriter(range.index());
      this.end = start + length;
      this.hashed = start;
    }

    /** Reports that the range's bytes before this offset will not change again. */
    void written(long offset) throws CacheDiskException {
      if (offset - hashed >= STEP_BYTES) {
        hashUpTo(offset - offset % STEP_BYTES);
      }
    }

    Range finish() throws IOException {
      hashUpTo(end);
      blocks.finish();
      return range;
    }

    private void hashUpTo(long offset) throws CacheDiskException {
      readBack(hashed, offset - hashed, inOrder == null ? blocks.andThen(range.digest()) : blocks);
      hashed = offset;
    }
  }

  /** Adds the next range, which must start at {@link #position}, to the digests and the index. */
  void append(Range range) throws IOException {
    if (inOrder == null) {
      sparse.append(range.digest());
    } else {
      readBack(position, range.length(), inOrder);
    }
    long end = position + range.length();
    position = end;
    try {
      if (index != null) {
        index.append(
            new BlockIndexReader(
                new ByteArrayInputStream(range.index().toByteArray()), range.length()));
        if (end == sizeBytes) {
          index.finish(sizeBytes);
        }
      }
    } catch (IOException e) {
      discardIndex();
    }
  }

  private void readBack(long start, long length, ByteSink sink) throws CacheDiskException {
    try {
      if (SparseReader.copy(path, start, length, sink) < length) {
        throw new EOFException("the file ends before byte " + (start + length));
      }
    } catch (IOException e) {
      throw new CacheDiskException("cannot read back what was written to the cache", e);
    }
  }

  /** Returns the digests of the complete file. Call it once. */
  StreamDigester.Result finish() throws IOException {
    return inOrder == null ? new StreamDigester.Result("", sparse.finish()) : inOrder.finish();
  }

  /** Returns the index of the complete file, if it could be written. */
  Optional<Path> index() {
    return index == null ? Optional.empty() : Optional.of(indexFile);
  }

  /** Closes the index, and deletes it unless it was moved. */
  void discardIndex() {
    index = null;
    try {
      indexOut.close();
    } catch (IOException e) {
      // Readers detect a truncated index.
    }
    DurableFiles.discard(indexFile);
  }
}
