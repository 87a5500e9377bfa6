package dev.assetmanagerd.registry;

import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.SnapshotRecord;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The snapshots of VMs. */
final class ModelVms {
  /** By the ids of their sets. */
  final Map<String, SnapshotRecord> records = new HashMap<>();

  /** Blobs that no backup lists. */
  final Set<String> unlisted = new HashSet<>();

  private final Map<String, Long> expiry = new HashMap<>();
  private final Map<String, Long> revisions = new HashMap<>();
  private final Model model;

  ModelVms(Model model) {
    this.model = model;
  }

  private List<String> of(String vm) {
    return records.keySet().stream()
        .filter(id -> records.get(id).getVm().equals(vm))
        .sorted(
            Comparator.<String>comparingLong(id -> records.get(id).getNumber())
                .thenComparing(id -> id)
                .reversed())
        .toList();
  }

  boolean keeps(String id) {
    return records.containsKey(id) && expiry.get(id) > model.clock;
  }

  private List<String> kept(String vm) {
    return of(vm).stream().filter(this::keeps).toList();
  }

  boolean conflicts(RegisterSet c) {
    return kept(c.getSnapshot().getVm()).stream()
        .limit(1)
        .anyMatch(id -> !c.getAncestorsList().contains(id));
  }

  void add(String id, RegisterSet c) {
    String vm = c.getSnapshot().getVm();
    long last = of(vm).stream().mapToLong(other -> records.get(other).getNumber()).max().orElse(0);
    long number = Math.max(Math.max(last, revisions.getOrDefault(vm, 1L)) + 1, model.clock);
    revisions.put(vm, number);
    kept(vm).stream().skip(Math.max(0, c.getKeep() - 1)).forEach(old -> expiry.put(old, 0L));
    restore(id, c.getSnapshot().toBuilder().setNumber(number).build());
  }

  void restore(String id, SnapshotRecord record) {
    records.put(id, record);
    expiry.put(id, Long.MAX_VALUE);
    List<String> kept = kept(record.getVm());
    long ttl = records.get(kept.get(0)).getTtlMillis();
    kept.forEach(one -> expiry.put(one, ttl > 0 ? model.after(ttl) : Long.MAX_VALUE));
  }

  String expire(String vm) {
    of(vm).forEach(id -> expiry.put(id, 0L));
    return "VM expired " + of(vm);
  }
}
