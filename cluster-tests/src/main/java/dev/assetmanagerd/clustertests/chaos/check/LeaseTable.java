package dev.assetmanagerd.clustertests.chaos.check;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Numbers the leases and contents of one asset, and records what is known of each lease. */
final class LeaseTable {
  /** The end of a lease that does not end by itself. */
  static final long NEVER = Long.MAX_VALUE;

  private static final class Lease {
    private final String name;
    private long endsFrom = NEVER;
    private long mayBeGoneFrom = NEVER;
    private long goneBy = NEVER;
    private int releases;
    private int refusals;
    private boolean surelyReleased;
    private long renewedUntil = Long.MIN_VALUE;
    private boolean named;
    private boolean fleeting;

    private Lease(String name) {
      this.name = name;
    }
  }

  private final Map<String, Integer> numbers = new HashMap<>();
  private final List<Lease> leases = new ArrayList<>();
  private final Map<String, Integer> contents = new HashMap<>();
  private final List<String> contentNames = new ArrayList<>();
  private boolean deletedByForce;

  int lease(String name) {
    return numbers.computeIfAbsent(
        name,
        id -> {
          leases.add(new Lease(id));
          return leases.size() - 1;
        });
  }

  int content(String name) {
    return name.isEmpty()
        ? AssetOperation.ANY
        : contents.computeIfAbsent(
            name,
            text -> {
              contentNames.add(text);
              return contentNames.size() - 1;
            });
  }

  /**
   * Sets the earliest time at which a lease may end by itself, in nanoseconds since the run began.
   */
  void endsFrom(int lease, long nanos) {
    leases.get(lease).endsFrom = nanos;
  }

  long endsFrom(int lease) {
    return leases.get(lease).endsFrom;
  }

  /** Records that a call released a lease. */
  void released(int lease) {
    leases.get(lease).releases++;
    leases.get(lease).surelyReleased = true;
  }

  /** Records that a call may release a lease, at {@code nanos} or later. */
  void perhapsReleased(int lease, long nanos) {
    Lease of = leases.get(lease);
    of.releases++;
    of.mayBeGoneFrom = Math.min(of.mayBeGoneFrom, nanos);
  }

  /** Records that a lease was renewed, so it existed at some time before {@code returnNanos}. */
  void renewed(int lease, long returnNanos) {
    Lease of = leases.get(lease);
    of.renewedUntil = Math.max(of.renewedUntil, returnNanos);
  }

  /** Records that a call ends a lease if it still exists. The lease then counts as released. */
  void closed(int lease) {
    leases.get(lease).releases++;
  }

  /** Records that a lease could not be released, so it had ended before {@code returnNanos}. */
  void releaseRefused(int lease, long returnNanos) {
    Lease of = leases.get(lease);
    of.refusals++;
    of.goneBy = Math.min(of.goneBy, returnNanos);
  }

  /** Returns whether an answer says that there was no lease to release. */
  boolean isReleaseRefused(int lease) {
    return leases.get(lease).refusals > 0;
  }

  /** Records any other answer that depends on whether a lease exists. */
  void named(int lease) {
    leases.get(lease).named = true;
  }

  /** Records that no call names a lease, and that it may end as soon as it is granted. */
  void fleeting(int lease) {
    leases.get(lease).fleeting = true;
  }

  boolean isFleeting(int lease) {
    return leases.get(lease).fleeting;
  }

  /** Returns whether a call released the lease, so that it cannot have ended by itself before. */
  boolean isSurelyReleased(int lease) {
    return leases.get(lease).surelyReleased;
  }

  /**
   * Returns the earliest time at which a lease may be gone, because its time is over or because a
   * release with unknown outcome took effect.
   */
  long mayBeGoneFrom(int lease) {
    return Math.min(leases.get(lease).endsFrom, leases.get(lease).mayBeGoneFrom);
  }

  /** Returns the time by which a lease was gone, according to an answer. */
  long goneBy(int lease) {
    return leases.get(lease).goneBy;
  }

  /**
   * Returns whether, once the lease may be gone, answers depend only on the number of leases, or
   * say that this one is gone. It then makes little difference which of several such leases are
   * gone.
   */
  boolean isOneOfMany(int lease) {
    Lease of = leases.get(lease);
    return !of.named
        && !of.surelyReleased
        && (of.releases == 0 || of.releases + of.refusals == 1)
        && of.renewedUntil < mayBeGoneFrom(lease);
  }

  /** Records that a call may delete the asset together with its leases. */
  void deletedByForce() {
    deletedByForce = true;
  }

  /** Returns whether a forced deletion may have ended leases early. */
  boolean mayHaveBeenDeletedByForce() {
    return deletedByForce;
  }

  /** Returns whether a later answer depends on the release of this lease. */
  boolean isReleasedRepeatedly(int lease) {
    return leases.get(lease).releases + leases.get(lease).refusals > 1;
  }

  String leaseName(int lease) {
    return lease == AssetOperation.NAMELESS ? "of unknown id" : leases.get(lease).name;
  }

  String contentName(int content) {
    return content == AssetOperation.ANY ? "any content" : contentNames.get(content);
  }
}
