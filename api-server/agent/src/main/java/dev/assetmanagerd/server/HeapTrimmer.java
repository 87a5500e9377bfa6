package dev.assetmanagerd.server;

import dev.assetmanagerd.base.Threads;
import java.time.Duration;

/**
 * Collects the whole heap when it has grown. Java 25 would let old garbage fill the largest heap
 * first, and an agent's memory is missing for VMs.
 */
final class HeapTrimmer implements Runnable {
  private static final Duration INTERVAL = Duration.ofSeconds(10);
  private static final double GROWTH = 1.15;

  private long trimmedBytes;

  static void start() {
    Threads.repeat(Threads.timer("heap-trimmer"), INTERVAL, INTERVAL, new HeapTrimmer());
  }

  @Override
  public void run() {
    if (Runtime.getRuntime().totalMemory() > GROWTH * trimmedBytes) {
      System.gc();
      trimmedBytes = Runtime.getRuntime().totalMemory();
    }
  }
}
