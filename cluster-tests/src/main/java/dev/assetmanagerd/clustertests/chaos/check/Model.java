package dev.assetmanagerd.clustertests.chaos.check;

import org.jspecify.annotations.Nullable;

/**
 * A model that does one operation at a time. Concurrent histories are compared with it. Stateless.
 *
 * @param <S> states, which are immutable and have equals and hashCode
 * @param <I> operations with their answers
 */
public interface Model<S, I> {
  /** Returns the state before all operations. */
  S initial();

  /** Returns the state after an operation, or null if it cannot have this answer in this state. */
  @Nullable S step(S state, I operation);

  /** Returns whether an operation never changes the state. */
  boolean isRead(I operation);

  /**
   * Returns a key that interchangeable optional operations share. Operations are interchangeable if
   * the following holds: when a history can be explained with the later one and without the earlier
   * one, or with the later one first, it can also be explained with the earlier one first. Null if
   * no other operation can replace this one.
   */
  default @Nullable Object kin(I operation) {
    return null;
  }

  /**
   * Returns the time by which an optional operation must have taken effect, or {@link
   * Operation#NEVER} if there is no such time. This is for operations that matter only by their
   * number and by that time: the search tries only the most urgent of those that are possible. Null
   * for other operations.
   */
  default @Nullable Long dueBy(I operation) {
    return null;
  }

  /**
   * Returns whether an optional operation can wait until another operation {@linkplain #demands
   * demands} it. The following must hold: when a history can be explained, it can also be
   * explained, with no more operations, by an order in which such operations come only in rows, and
   * the operation right after a row demands more in the state before each of them.
   */
  default boolean isOnDemand(I operation) {
    return false;
  }

  /** Returns whether an operation may need one that is {@linkplain #isOnDemand on demand} first. */
  default boolean demands(S state, I operation) {
    return true;
  }

  /**
   * Returns what matters of a state for the rest of a search, as a value with equals and hashCode.
   * If two states have the same essence after the same certain operations, and one was reached with
   * a subset of the other's optional operations, it must explain whatever the other one explains.
   */
  default Object essence(S state) {
    return state;
  }

  /** Describes a state for a report. */
  String describe(S state);

  /** Returns the approximate size of a state in bytes. */
  int sizeOf(S state);
}
