package dev.assetmanagerd.storage.scrub;

import java.time.Duration;

/**
 * Chooses the digest at which a scrub begins, based on the time: halfway through the scrub
 * interval, it begins halfway through the sorted digests. So no progress needs to be stored. After
 * a restart, or on another node, scrubbing continues close to where it was, and reaches all blobs
 * in time even if it is often interrupted.
 */
public final class ScrubStartPosition {
  private static final int PLACES = 1 << 16;

  private ScrubStartPosition() {}

  /**
   * Returns the first four hexadecimal digits of the digest at which to start.
   *
   * @param nowMillis wall time
   * @param interval from the start of a round to the next
   */
  public static String at(long nowMillis, Duration interval) {
    long length = Math.max(1, interval.toMillis());
    double share = (double) Math.floorMod(nowMillis, length) / length;
    return "%04x".formatted((int) (share * PLACES));
  }
}
