package dev.assetmanagerd.clustertests.chaos.nemesis;

import java.util.List;
import java.util.NoSuchElementException;
import java.util.stream.Stream;

/** The list of all nemeses. */
public final class Nemeses {
  private Nemeses() {}

  /** Returns all nemeses in the order in which they are listed. */
  public static List<Nemesis> all() {
    return Stream.of(
            ProcessFaults.all(),
            NetworkFaults.all(),
            ClockFaults.all(),
            DiskFaults.all(),
            FileDamageFaults.all(),
            MembershipFaults.all(),
            ExternalServiceFaults.all())
        .flatMap(List::stream)
        .toList();
  }

  /**
   * Returns the nemesis with this name.
   *
   * @throws NoSuchElementException if there is none
   */
  public static Nemesis named(String id) {
    return all().stream()
        .filter(nemesis -> nemesis.id().equals(id))
        .findFirst()
        .orElseThrow(() -> new NoSuchElementException("no nemesis is called " + id));
  }
}
