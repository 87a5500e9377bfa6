package dev.assetmanagerd.packing;

import static dev.assetmanagerd.storage.file.SparseFiles.BLOCK_BYTES;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.assetmanagerd.packing.v1.PackedChunk;
import dev.assetmanagerd.packing.v1.Packing;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.index.ByteCounts;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import org.jspecify.annotations.Nullable;

/**
 * Turns the bytes of a stream into chunks: {@link #read} some, then {@link #pack} them. A chunk
 * without runs has only plain data, which is sent in the field that all receivers know. For one
 * thread.
 */
public final class Packer {
  /** With runs and headers, a message stays below 256 KiB. */
  public static final int CHUNK_BYTES = 248 << 10;

  /** A run takes up to 16 bytes. */
  private static final int RUNS_MAX = 256;

  /** Keeps the work for one chunk short, so that progress shows. */
  private static final long SPAN_MAX = 16 << 20;

  /** Says where the receiver can get a block that is not zeros. */
  public interface Sources {
    /** Only from the sender. */
    long DATA = -1;

    /** It needs none, so zeros may stand for it. */
    long ZEROS = -2;

    /** Returns an offset in the base, or one of the constants. */
    long find(long position, ByteBuffer block) throws IOException;
  }

  private final Packing packing;
  private final int chunkBytes;
  private final Sources sources;
  private final ByteCounts counts;
  private final Compressor compressor = new Compressor();
  private final PackedChunk.Builder chunk = PackedChunk.newBuilder();
  private long position;
  private long span;

  /** Null after a chunk has taken its array. */
  private @Nullable ByteBuffer buffer;

  private long runSource;
  private long runLength;

  /**
   * @param packing what the receiver can unpack
   * @param position of the first byte in its blob
   * @param chunkBytes the most data in one chunk
   * @param counts gets the bytes of all chunks
   */
  public Packer(
      Packing packing, long position, int chunkBytes, Sources sources, ByteCounts counts) {
    this.packing = packing;
    this.position = position;
    this.chunkBytes = chunkBytes;
    this.sources = sources;
    this.counts = counts;
  }

  /** Returns what this process can unpack. */
  public static Packing accepted() {
    return Compressor.isAvailable() ? Packing.PACKING_ZSTD : Packing.PACKING_ZEROS;
  }

  /**
   * Reads the next bytes, up to the end of a block if possible.
   *
   * @return a view of them, valid until {@link #pack}; empty at the end of the channel
   */
  public ByteBuffer read(ReadableByteChannel in, long mostBytes) throws IOException {
    int aligned = chunkBytes - (int) ((position + chunkBytes) % BLOCK_BYTES);
    int size = (int) Math.min(mostBytes, aligned > 0 ? aligned : chunkBytes);
    ByteBuffer target =
        buffer != null && buffer.capacity() >= size ? buffer : ByteBuffer.allocate(size);
    buffer = target.clear().limit(size);
    while (target.hasRemaining() && in.read(target) >= 0) {
      // A channel may give less than there is room for.
    }
    return target.flip().duplicate();
  }

  /**
   * Packs what was read.
   *
   * @param last whether the stream ends here
   * @return null if there is nothing to send yet
   */
  public @Nullable PackedChunk pack(boolean last) throws IOException {
    ByteBuffer read = buffer == null ? ByteBuffer.allocate(0) : buffer;
    int dataBytes = packing == Packing.PACKING_UNSPECIFIED ? read.limit() : compact(read);
    position += read.limit();
    span += read.limit();
    if (span == 0
        || (dataBytes == 0 && !last && span < SPAN_MAX && chunk.getRunsCount() < RUNS_MAX)) {
      return null;
    }
    endRun();
    ByteString frame =
        packing == Packing.PACKING_ZSTD ? compressor.compress(read.array(), dataBytes) : null;
    if (frame != null) {
      chunk.setData(frame).setZstd(true);
    } else if (dataBytes > 0) {
      chunk.setData(UnsafeByteOperations.unsafeWrap(read.array(), 0, dataBytes));
      buffer = null;
    }
    PackedChunk packed = (frame == null && dataBytes == span ? chunk.clearRuns() : chunk).build();
    counts.add(packed.getData().size(), 0, 0);
    chunk.clear();
    span = 0;
    return packed;
  }

  /** Notes the runs of a buffer, and moves its data to the front. Returns their length. */
  private int compact(ByteBuffer read) throws IOException {
    int dataBytes = 0;
    for (int at = 0; at < read.limit(); ) {
      int length = Math.min(read.limit() - at, BLOCK_BYTES - (int) ((position + at) % BLOCK_BYTES));
      ByteBuffer block = read.slice(at, length);
      boolean zeros = SparseFiles.isZero(block);
      long source = zeros ? Sources.ZEROS : sources.find(position + at, block);
      if (source == Sources.DATA) {
        if (dataBytes < at) {
          read.put(dataBytes, block, 0, length);
        }
        dataBytes += length;
      } else {
        counts.add(0, zeros ? length : 0, zeros ? 0 : length);
      }
      if (source < 0 ? source != runSource : runSource < 0 || source != runSource + runLength) {
        endRun();
      }
      runSource = runLength == 0 ? source : runSource;
      runLength += length;
      at += length;
    }
    return dataBytes;
  }

  private void endRun() {
    if (runLength > 0) {
      PackedChunk.Run.Builder run = chunk.addRunsBuilder().setLength(runLength);
      if (runSource == Sources.ZEROS) {
        run.setZeros(true);
      } else if (runSource >= 0) {
        run.setBaseOffset(runSource);
      }
    }
    runLength = 0;
  }
}
