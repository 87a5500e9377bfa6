package dev.assetmanagerd.storage.file;

import java.nio.ByteBuffer;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;

/**
 * A pool of buffers for bulk bytes. They are on the heap, because digests copy any others.
 * Thread-safe.
 */
public final class Buffers {
  /** Small enough to stay in the CPU's cache between reading, hashing and writing. */
  public static final int BYTES = 512 << 10;

  private static final BlockingQueue<ByteBuffer> FREE = new ArrayBlockingQueue<>(16);

  private Buffers() {}

  public static ByteBuffer take() {
    ByteBuffer free = FREE.poll();
    return free == null ? ByteBuffer.allocate(BYTES) : free.clear();
  }

  /** Do not call this after a failure: a call that hangs on NFS may still use the buffer. */
  public static void giveBack(ByteBuffer buffer) {
    var unused = FREE.offer(buffer);
  }
}
