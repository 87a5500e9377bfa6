package dev.assetmanagerd.storage.bounded;

import dev.assetmanagerd.storage.file.StaleNfsHandleRetry.IoCall;
import java.io.IOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** Blocks calls until it is freed, like a file system whose server is gone. */
final class HungFile {
  private final CountDownLatch freed = new CountDownLatch(1);
  private final AtomicInteger inside = new AtomicInteger();

  /** Returns a call that hangs first. */
  <T> IoCall<T> before(IoCall<T> call) {
    return () -> {
      hang();
      return call.run();
    };
  }

  void hang() throws IOException {
    inside.incrementAndGet();
    boolean free = false;
    while (!free) {
      try {
        free = freed.await(1, TimeUnit.MINUTES);
      } catch (InterruptedException e) {
        // As in the kernel, an interrupt does not help.
      }
    }
    inside.decrementAndGet();
  }

  /** Returns how many threads hang. */
  int inside() {
    return inside.get();
  }

  void free() {
    freed.countDown();
  }
}
