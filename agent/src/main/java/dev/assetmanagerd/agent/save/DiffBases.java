package dev.assetmanagerd.agent.save;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/**
 * Knows since which save each VMM has tracked its dirty pages. A VMM forgets them at every
 * snapshot, saved or not, so a base is forgotten before each. It is kept only in memory: a crash
 * then costs one full snapshot, and never a wrong page. Thread-safe.
 */
public final class DiffBases {
  /**
   * @param socket the identity of the socket; empty after a prepare, when the VMM is yet to start
   */
  record Base(String run, String saveId, String socket) {}

  private final Map<String, Base> byVm = new ConcurrentHashMap<>();

  /** Call it only for a prepare that starts a run. */
  public void prepared(String vm, String run, String saveId) {
    byVm.put(vm, new Base(run, saveId, ""));
  }

  void saved(String vm, Base base) {
    byVm.put(vm, base);
  }

  /**
   * @param hasLoadedPrepared whether the VMM may have loaded the prepared memory, which matters
   *     until its first save
   */
  boolean has(String vm, Base wanted, boolean hasLoadedPrepared) {
    Base known = byVm.get(vm);
    return wanted.equals(known)
        || (hasLoadedPrepared && new Base(wanted.run(), wanted.saveId(), "").equals(known));
  }

  void forget(String vm) {
    byVm.remove(vm);
  }

  public void retain(Predicate<String> claimed) {
    byVm.keySet().removeIf(claimed.negate());
  }
}
