package dev.assetmanagerd.storage.index;

import static dev.assetmanagerd.storage.file.SparseFiles.BLOCK_BYTES;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Finds blocks by their hashes in a few blobs, called bases, with at most 8 MiB of memory.
 *
 * <p>All blocks are listed in a file, in their order. A table in memory points into that list. If
 * the blocks are too many, the table has only a sample. Few matches are lost, because matching
 * blocks come in runs, and the block after a match is tried first. Not thread-safe.
 */
public final class BlockHashLookup implements Closeable {
  /** An entry has a hash, then the number of a base in one byte and an offset in seven. */
  private static final int ENTRY_BYTES = 16;

  private static final int OFFSET_BITS = 56;
  private static final int WINDOW_ENTRIES = 256;
  private static final int SLOTS_MAX = 1 << 20;
  private static final int PROBES = 16;
  private static final long LOW_HALF = 0xffffffffL;

  /** The position of a block: the number of its base, and its byte offset there. */
  public record Place(int base, long offset) {}

  private final FileChannel list;
  private final ByteBuffer window = ByteBuffer.allocate(WINDOW_ENTRIES * ENTRY_BYTES);
  private long windowStart = -1;
  private int entries;
  private int bases;

  /** The hash table. Each slot packs the upper half of a hash with its entry's number plus one. */
  private long @Nullable [] slots;

  private int lastFound = -1;

  /**
   * @param scratch an empty file for the list of blocks; deleted on closing at the latest
   */
  public BlockHashLookup(Path scratch) throws IOException {
    this.list = FileChannel.open(scratch, READ, WRITE, DELETE_ON_CLOSE);
  }

  /** Returns the number of known blocks. */
  public int size() {
    return entries;
  }

  /** Adds the blocks of the next base, before the first search. Bases are numbered from 0. */
  public void add(BlockIndexReader index) throws IOException {
    long base = (long) bases++ << OFFSET_BITS;
    for (long offset = 0;
        index.hasNext() && entries < Integer.MAX_VALUE - WINDOW_ENTRIES;
        offset += BLOCK_BYTES) {
      long hash = index.next();
      offset += index.skipZeros(Long.MAX_VALUE) * BLOCK_BYTES;
      if (hash != BlockIndex.ZEROS && !window.putLong(hash).putLong(base | offset).hasRemaining()) {
        append();
      }
    }
    append();
  }

  private void append() throws IOException {
    try {
      for (window.flip(); window.hasRemaining(); ) {
        list.write(window, (long) entries * ENTRY_BYTES + window.position());
      }
      entries += window.limit() / ENTRY_BYTES;
    } finally {
      window.clear();
    }
  }

  /** Returns a block with this hash, or null. */
  public @Nullable Place find(long hash) throws IOException {
    long[] table = slots == null ? table() : slots;
    slots = table;
    int entry = lastFound + 1;
    if (lastFound < 0 || entry == entries || field(entry, 0) != hash) {
      int slot = slot(table, hash);
      entry = slot < 0 ? -1 : (int) table[slot] - 1;
    }
    lastFound = entry >= 0 && field(entry, 0) == hash ? entry : -1;
    if (lastFound < 0) {
      return null;
    }
    long place = field(entry, 1);
    return new Place((int) (place >>> OFFSET_BITS), place & ((1L << OFFSET_BITS) - 1));
  }

  private long[] table() throws IOException {
    long[] table = new long[Integer.highestOneBit(Math.min(entries + 1, SLOTS_MAX / 4)) * 4];
    int stride = 1 + entries / (SLOTS_MAX / 2);
    for (int entry = 0; entry < entries; entry += stride) {
      long hash = field(entry, 0);
      int slot = slot(table, hash);
      if (slot >= 0 && table[slot] == 0) {
        table[slot] = (hash & ~LOW_HALF) | (entry + 1);
      }
    }
    return table;
  }

  /** Returns the slot that has a hash or is free for it; -1 if there is none. */
  private static int slot(long[] table, long hash) {
    for (int probe = 0; probe < PROBES; probe++) {
      int slot = ((int) hash + probe) & (table.length - 1);
      if (table[slot] == 0 || (table[slot] & ~LOW_HALF) == (hash & ~LOW_HALF)) {
        return slot;
      }
    }
    return -1;
  }

  private long field(int entry, int number) throws IOException {
    long start = (long) entry - entry % WINDOW_ENTRIES;
    if (start != windowStart) {
      windowStart = -1;
      window.clear().limit((int) Math.min(WINDOW_ENTRIES, entries - start) * ENTRY_BYTES);
      while (window.hasRemaining()) {
        if (list.read(window, start * ENTRY_BYTES + window.position()) < 0) {
          throw new EOFException("the list of known blocks is truncated");
        }
      }
      windowStart = start;
    }
    return window.getLong(entry % WINDOW_ENTRIES * ENTRY_BYTES + number * Long.BYTES);
  }

  @Override
  public void close() throws IOException {
    list.close();
  }
}
