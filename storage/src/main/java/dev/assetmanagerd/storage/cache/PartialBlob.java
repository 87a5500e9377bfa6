package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.index.BlockIndex;
import dev.assetmanagerd.storage.index.IndexWriter;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * An unfinished download, with the digest and the block index of the bytes it has so far. If a
 * source fails, the next one continues from there. One thread writes, any thread may read.
 */
final class PartialBlob {
  private record Index(Path path, OutputStream out, IndexWriter writer) {}

  private final Path path;
  private final long sizeBytes;
  private final Hashing.Digester digester = Hashing.newDigester();
  private @Nullable Index index;
  private volatile long position;
  private volatile long arrived;

  /** Creates the files. */
  PartialBlob(CacheFiles files, long sizeBytes) throws IOException {
    this.path = files.newPartial(sizeBytes);
    this.sizeBytes = sizeBytes;
    if (sizeBytes >= BlockIndex.MIN_BLOB_BYTES) {
      Path file = path.resolveSibling(path.getFileName() + ".blocks");
      try {
        OutputStream out = Files.newOutputStream(file);
        index = new Index(file, out, new IndexWriter(out));
      } catch (IOException e) {
        DurableFiles.discard(file); // the blob can do without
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

  /** Adds the next bytes of the file to the digest and the index. */
  void digest(ByteBuffer bytes) {
    long end = position + bytes.remaining();
    digester.update(bytes.duplicate());
    try {
      if (index != null) {
        index.writer().add(bytes);
      }
    } catch (IOException e) {
      discardIndex();
    }
    position = end;
  }

  /** Returns the digest of the complete file. Call it once. */
  Sha256 finish() {
    return digester.finish();
  }

  /** Returns the index of the complete file, if it could be written. Call it once. */
  Optional<Path> finishIndex() {
    try {
      if (index != null) {
        index.writer().finish();
      }
    } catch (IOException e) {
      discardIndex();
    }
    return Optional.ofNullable(index).map(Index::path);
  }

  /** Closes the index, and deletes it unless it was moved. */
  void discardIndex() {
    Index gone = index;
    index = null;
    if (gone != null) {
      try {
        gone.out().close();
      } catch (IOException e) {
        // Readers of an index notice if it is cut off.
      }
      DurableFiles.discard(gone.path());
    }
  }
}
