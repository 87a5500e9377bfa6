package dev.assetmanagerd.storage.cache;

import static dev.assetmanagerd.storage.file.SparseFiles.BLOCK_BYTES;

import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.index.BlockIndex;
import dev.assetmanagerd.storage.index.IndexReader;
import dev.assetmanagerd.storage.index.KnownBlocks.Place;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Goes through the index of a blob, copies the blocks that bases have, and tells which ones must be
 * fetched. For one thread.
 */
final class BlockPlan implements Closeable {
  private static final int RUN_BLOCKS = 64;

  /** What is left to do for a range, and which bytes need not be fetched. */
  record Missing(BitSet wanted, long zeroBytes, long reusedBytes) {}

  private final InputStream in;
  private final IndexReader index;
  private final Bases bases;
  private final ByteBuffer buffer = ByteBuffer.allocate(RUN_BLOCKS * BLOCK_BYTES);
  private long indexPosition;

  // Blocks that follow each other in a base, too, and are copied together.
  private final long[] runHashes = new long[RUN_BLOCKS];
  private @Nullable Place runPlace;
  private long runStart;
  private int runBytes;

  BlockPlan(Path indexFile, long blobBytes, Bases bases) throws IOException {
    this.in = Files.newInputStream(indexFile);
    try {
      this.index = new IndexReader(in, blobBytes);
    } catch (IOException e) {
      in.close();
      throw e;
    }
    this.bases = bases;
  }

  /** Writes the known blocks of a range to a file. Ranges come in order, and begin with a block. */
  Missing copyKnown(long start, long end, FileChannel file) throws IOException {
    for (; indexPosition < start; indexPosition += BLOCK_BYTES) {
      var unused = index.next();
    }
    BitSet wanted = new BitSet();
    long zeros = 0;
    long reused = 0;
    for (; indexPosition < end; indexPosition += BLOCK_BYTES) {
      long hash = index.next();
      int bytes = (int) Math.min(BLOCK_BYTES, end - indexPosition);
      if (hash == BlockIndex.ZEROS) {
        long more = index.skipZeros((end - indexPosition - bytes) / BLOCK_BYTES) * BLOCK_BYTES;
        indexPosition += more;
        zeros += bytes + more;
        continue;
      }
      wanted.set((int) ((indexPosition - start) / BLOCK_BYTES));
      Place place = bases.find(hash);
      if (place != null) {
        if (!continuesRun(place)) {
          reused += copyRun(start, wanted, file);
          runPlace = place;
          runStart = indexPosition;
        }
        runHashes[runBytes / BLOCK_BYTES] = hash;
        runBytes += bytes;
      }
    }
    reused += copyRun(start, wanted, file);
    return new Missing(wanted, zeros, reused);
  }

  private boolean continuesRun(Place place) {
    return runPlace != null
        && runBytes < buffer.capacity()
        && indexPosition == runStart + runBytes
        && place.base() == runPlace.base()
        && place.offset() == runPlace.offset() + runBytes;
  }

  /** Takes the copied blocks out of the wanted ones, and returns their bytes. */
  private int copyRun(long rangeStart, BitSet wanted, FileChannel file) throws IOException {
    Place place = runPlace;
    int bytes = runBytes;
    runPlace = null;
    runBytes = 0;
    if (place == null || !bases.read(place, runHashes, buffer.clear().limit(bytes))) {
      return 0;
    }
    SparseFiles.write(file, buffer.flip(), runStart);
    int first = (int) ((runStart - rangeStart) / BLOCK_BYTES);
    wanted.clear(first, first + (int) BlockIndex.blocks(bytes));
    return bytes;
  }

  @Override
  public void close() throws IOException {
    in.close();
  }
}
