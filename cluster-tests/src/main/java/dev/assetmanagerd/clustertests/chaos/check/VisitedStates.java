package dev.assetmanagerd.clustertests.chaos.check;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The configurations that a search has visited: the placed operations, and the state that they led
 * to. A configuration covers those that differ only in that they have placed further optional
 * operations. Configurations are compared exactly, not by their hashes.
 *
 * <p>Of the operations that must be placed, all before some first one are placed, and none far
 * behind it, because no more operations are concurrent than there are processes. Only the part
 * between is stored.
 */
final class VisitedStates {
  private static final int POSITION_BYTES = 192;
  private static final int OPTIONS_BYTES = 24;

  /** A configuration without its optional operations. */
  private record Position(int first, BitSet placed, Object state) {}

  /** The sets of optional operations that led to each position. None contains another. */
  private final Map<Position, List<long[]>> positions = new HashMap<>();

  private long bytes;
  private int size;

  /**
   * Adds a configuration, unless a visited one covers it.
   *
   * @param first the first operation that must be placed and is not
   * @param placed the placed ones of the operations that must be placed
   * @param optional the placed ones of the optional operations
   * @param state the {@linkplain Model#essence essence} of the state
   * @param stateBytes approximate size of the state
   * @return whether the configuration was added
   */
  boolean add(int first, BitSet placed, BitSet optional, Object state, int stateBytes) {
    BitSet window = placed.get(first, Math.max(first, placed.length()));
    List<long[]> known =
        positions.computeIfAbsent(new Position(first, window, state), none -> new ArrayList<>(1));
    long[] chosen = optional.toLongArray();
    for (long[] other : known) {
      if (isSubset(other, chosen)) {
        return false;
      }
    }
    if (known.isEmpty()) {
      bytes += POSITION_BYTES + window.size() / Byte.SIZE + stateBytes;
    }
    known.removeIf(other -> isSubset(chosen, other));
    known.add(chosen);
    bytes += OPTIONS_BYTES + (long) Long.BYTES * chosen.length;
    size++;
    return true;
  }

  /** Takes results of {@link BitSet#toLongArray}, whose last word is never zero. */
  private static boolean isSubset(long[] part, long[] whole) {
    if (part.length > whole.length) {
      return false;
    }
    // Sets of one search differ mostly in their latest operations.
    for (int i = part.length - 1; i >= 0; i--) {
      if ((part[i] & ~whole[i]) != 0) {
        return false;
      }
    }
    return true;
  }

  /** Returns an upper estimate of the memory in use. */
  long bytes() {
    return bytes;
  }

  /** Returns the number of configurations that were added. */
  int size() {
    return size;
  }
}
