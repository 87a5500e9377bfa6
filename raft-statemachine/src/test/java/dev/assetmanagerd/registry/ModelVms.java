package dev.assetmanagerd.registry;

import com.google.common.collect.Sets;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.model.VmLocationText;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The snapshots of VMs. */
final class ModelVms {
  // Times of expiry that say why a snapshot is not kept.
  static final long REPLACED = 0;
  static final long DELETED = -1;

  /** By the ids of their sets. */
  final Map<String, SaveRecord> records = new HashMap<>();

  /** Blobs that no backup lists. */
  final Set<String> unlisted = new HashSet<>();

  final Map<String, Long> expiry = new HashMap<>();

  private final Model model;

  // Of the only name that RegisterSet and ExpireVm use.
  private long revision = 1;
  private long firstNumber;
  private long deletedRevision;
  private boolean deleted = true;
  private @Nullable String uid;

  ModelVms(Model model) {
    this.model = model;
  }

  List<String> of(String vm) {
    return records.keySet().stream()
        .filter(id -> records.get(id).getVm().equals(vm))
        .sorted(
            Comparator.<String>comparingLong(id -> records.get(id).getNumber())
                .thenComparing(id -> id)
                .reversed())
        .toList();
  }

  boolean keeps(String id) {
    return records.containsKey(id)
        && !records.get(id).getVm().isEmpty()
        && expiry.get(id) > model.clock;
  }

  List<String> kept(String vm) {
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
    String earlier = deleted ? uid : null;
    if (deleted) {
      firstNumber = Math.max(revision + 1, model.clock);
      deleted = false;
      uid = VmLocationText.uid(vm, firstNumber, model.wall);
    }
    revision = Math.max(Math.max(last, revision) + 1, model.clock);
    replaced(c).forEach(old -> expiry.put(old, REPLACED));
    restore(id, c.getSnapshot().toBuilder().setNumber(revision).setUid(uid).build());
    if (earlier != null) {
      model.uids.add(vm, earlier);
    }
  }

  private Stream<String> replaced(RegisterSet c) {
    return kept(c.getSnapshot().getVm()).stream().skip(Math.max(0, c.getKeep() - 1));
  }

  /** The ids of the assets that quotas credit to a save. */
  Set<String> credited(RegisterSet c) {
    Set<String> sets =
        Stream.concat(
                replaced(c),
                records.keySet().stream()
                    .filter(id -> c.hasSnapshot() && expiry.get(id) == REPLACED))
            .filter(this::isFree)
            .collect(Collectors.toSet());
    Set<String> files =
        sets.stream()
            .flatMap(id -> model.sets.members.get(id).stream())
            .filter(id ->
                ModelSets.isFile(model.assets.existing(id))
                    && isFree(id)
                    && sets.containsAll(model.sets.holders(id)))
            .filter(id -> !c.getMembersList().contains(ModelSets.member(model.assets.existing(id))))
            .collect(Collectors.toSet());
    return Sets.union(sets, files);
  }

  private boolean isFree(String id) {
    return model.leases.leases.values().stream().noneMatch(lease -> lease.asset.equals(id))
        && !model.channels.keeps(id, true);
  }

  void restore(String id, SaveRecord record) {
    records.put(id, record);
    expiry.put(id, Long.MAX_VALUE);
    if (record.getVm().isEmpty() || record.getNumber() < Math.min(firstNumber, deletedRevision)) {
      records.put(id, record.toBuilder().clearVm().build());
      return;
    }
    if (deleted) {
      deletedRevision = firstNumber;
      deleted = false;
    }
    of(record.getVm()).stream()
        .filter(old -> !keeps(old))
        .forEach(old -> expiry.put(old, REPLACED));
    List<String> kept = kept(record.getVm());
    long ttl = records.get(kept.getFirst()).getTtlMillis();
    kept.forEach(one -> expiry.put(one, ttl > 0 ? model.after(ttl) : Long.MAX_VALUE));
  }

  String expire(String vm) {
    kept(vm).forEach(id -> expiry.put(id, DELETED));
    deleted = true;
    deletedRevision = ++revision;
    uid = uid == null ? VmLocationText.uid(vm, 0, 0) : uid;
    return "VM expired " + of(vm);
  }
}
