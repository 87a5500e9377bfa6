package dev.assetmanagerd.storage.cache;

import static dev.assetmanagerd.storage.file.SparseFiles.BLOCK_BYTES;

import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.index.BlockHashLookup;
import dev.assetmanagerd.storage.index.BlockIndex;
import dev.assetmanagerd.storage.index.BlockIndexReader;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The cached files ("bases") from which a fetch copies matching blocks instead of downloading them.
 * They need no protection from eviction, because open files stay readable. Not thread-safe.
 */
final class CachedBaseFiles implements Closeable {
  private static final Logger log = LoggerFactory.getLogger(CachedBaseFiles.class);

  private static final int BASES_MAX = 8;

  /** Stop adding bases at 2 GiB of data, because loading their indexes delays the download. */
  private static final int ENOUGH_BLOCKS = 1 << 19;

  private final BlockHashLookup blocks;
  private final List<FileChannel> opened = new ArrayList<>();
  private final Consumer<CacheEntry> suspects;

  /** The cache entries of the open bases, by position. Removed once reported as damaged. */
  private final Map<Integer, CacheEntry> trusted = new HashMap<>();

  /**
   * Opens the bases: first the similar blobs, then the most recently used ones.
   *
   * @param similar may include blobs that are not cached
   * @param suspects receives each file whose blocks do not match its index
   */
  CachedBaseFiles(
      CacheFiles files, CacheContents contents, List<Sha256> similar, Consumer<CacheEntry> suspects)
      throws IOException {
    this.suspects = suspects;
    this.blocks = new BlockHashLookup(files.newPartial());
    BlockIndexFiles indexes = new BlockIndexFiles(files);
    List<Sha256> recent = new ArrayList<>(contents.digests());
    Collections.reverse(recent);
    for (Sha256 digest : Stream.concat(similar.stream(), recent.stream()).distinct().toList()) {
      if (opened.size() == BASES_MAX || blocks.size() >= ENOUGH_BLOCKS) {
        break;
      }
      long sizeBytes = contents.peek(digest).map(entry -> entry.sizeBytes).orElse(0L);
      try {
        if (sizeBytes < BlockIndex.MIN_BLOB_BYTES) {
          continue;
        }
        // Building an index reads the whole file while a VM may wait, so do it only for a similar
        // blob.
        if (opened.isEmpty() && similar.contains(digest) && Files.notExists(indexes.path(digest))) {
          indexes.make(digest);
        }
        try (InputStream in = Files.newInputStream(indexes.path(digest))) {
          BlockIndexReader index = new BlockIndexReader(in, sizeBytes);
          opened.add(files.openToRead(digest));
          contents.peek(digest).ifPresent(entry -> trusted.put(opened.size() - 1, entry));
          blocks.add(index);
          index.finish();
        }
      } catch (IOException e) {
        log.debug("no blocks are taken from {}: {}", digest, e.toString());
        indexes.delete(digest);
      }
    }
  }

  BlockHashLookup.@Nullable Place find(long hash) throws IOException {
    return blocks.find(hash);
  }

  /**
   * Fills a buffer with consecutive blocks of a base.
   *
   * @param hashes the expected hash of each block
   * @return false if the base is damaged, or its index is wrong
   */
  boolean read(BlockHashLookup.Place start, long[] hashes, ByteBuffer target) {
    boolean right = readAndCompare(start, hashes, target);
    if (!right && !Thread.currentThread().isInterrupted()) {
      Optional.ofNullable(trusted.remove(start.base())).ifPresent(suspects);
    }
    return right;
  }

  private boolean readAndCompare(BlockHashLookup.Place start, long[] hashes, ByteBuffer target) {
    try {
      while (target.hasRemaining()) {
        if (opened.get(start.base()).read(target, start.offset() + target.position()) < 0) {
          return false;
        }
      }
    } catch (IOException e) {
      return false;
    }
    for (int at = 0; at < target.limit(); at += BLOCK_BYTES) {
      ByteBuffer block = target.slice(at, Math.min(BLOCK_BYTES, target.limit() - at));
      if (BlockIndex.hash(block) != hashes[at / BLOCK_BYTES]) {
        return false;
      }
    }
    return true;
  }

  @Override
  public void close() throws IOException {
    for (FileChannel base : opened) {
      base.close();
    }
    blocks.close();
  }
}
