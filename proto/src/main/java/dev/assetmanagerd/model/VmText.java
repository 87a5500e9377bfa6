package dev.assetmanagerd.model;

import dev.assetmanagerd.vm.v1.Owner;
import dev.assetmanagerd.vm.v1.PendingSave;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** How the registry, nodes and agents say where a VM is. */
public final class VmText {
  private VmText() {}

  public static String unknown(String name) {
    return "no VM has the name \"" + name + '"';
  }

  public static String owner(Owner owner) {
    return "the directory \"%s\" on host %s, since %s"
        .formatted(owner.getDirectory(), owner.getHost(), Instant.ofEpochSecond(owner.getSince()));
  }

  public static String pending(PendingSave save) {
    return "the save \"%s\" of %s is only on host %s"
        .formatted(save.getId(), Instant.ofEpochSecond(save.getAcceptedAt()), save.getHost());
  }

  /**
   * Says why a VM is not free; empty if it is.
   *
   * @param owner has no host if there is none
   */
  public static Optional<String> busy(String name, Owner owner, List<PendingSave> pending) {
    List<String> reasons = new ArrayList<>();
    if (!owner.getHost().isEmpty()) {
      reasons.add("its owner is " + owner(owner));
    }
    pending.stream()
        .filter(save -> !save.getLost())
        .reduce((earlier, later) -> later)
        .ifPresent(
            save ->
                reasons.add(
                    pending(save)
                        + (save.getProblem().isEmpty() ? "" : " (" + save.getProblem() + ")")));
    String advice =
        owner.getReleasing() || owner.getHost().isEmpty()
            ? "Try again when that host has uploaded it"
            : "Release it there";
    return reasons.isEmpty()
        ? Optional.empty()
        : Optional.of(
            "the VM \"%s\" is not free: %s. %s, or use \"vm release --force\" if the host is lost"
                .formatted(name, String.join(", and ", reasons), advice));
  }
}
