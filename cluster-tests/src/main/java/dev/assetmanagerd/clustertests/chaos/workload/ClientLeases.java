package dev.assetmanagerd.clustertests.chaos.workload;

import dev.assetmanagerd.clustertests.client.LeaseBook;
import dev.assetmanagerd.clustertests.observe.Promise;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The leases that a client believes to hold, without those of its session. For one thread. */
final class ClientLeases {
  private static final int FOR_EVER_MAX = 10;
  private static final int MORTAL_MAX = 12;

  /**
   * A lease.
   *
   * @param ttlMillis lifetime; 0 = no end
   * @param booked the lease's entry in the book; null if it may end by itself
   * @param promise null if no stopwatch measures the lease
   */
  record Lease(
      String id,
      String asset,
      long ttlMillis,
      LeaseBook.@Nullable Held booked,
      @Nullable Promise promise) {
    boolean isMortal() {
      return ttlMillis > 0;
    }

    /** Returns whether the client must let the lease expire. */
    boolean isTimed() {
      return promise != null;
    }
  }

  private final List<Lease> leases = new ArrayList<>();

  void add(Lease lease) {
    leases.add(lease);
    if (leases.stream().filter(Lease::isMortal).count() > MORTAL_MAX) {
      any(Lease::isMortal).ifPresent(leases::remove);
    }
  }

  void remove(Lease lease) {
    leases.remove(lease);
  }

  void removeAll(Collection<String> ids) {
    leases.removeIf(lease -> ids.contains(lease.id()));
  }

  /** Returns whether the client should release leases before it acquires more. */
  boolean isFull() {
    return leases.stream().filter(lease -> !lease.isMortal()).count() >= FOR_EVER_MAX;
  }

  /** Returns the matching lease that was held the longest. */
  private Optional<Lease> any(Predicate<Lease> which) {
    return leases.stream().filter(which).findFirst();
  }

  /** Returns a random matching lease. */
  Optional<Lease> any(RandomGenerator random, Predicate<Lease> which) {
    List<Lease> some = leases.stream().filter(which).toList();
    return some.isEmpty() ? Optional.empty() : Optional.of(some.get(random.nextInt(some.size())));
  }

  List<Lease> all() {
    return List.copyOf(leases);
  }
}
