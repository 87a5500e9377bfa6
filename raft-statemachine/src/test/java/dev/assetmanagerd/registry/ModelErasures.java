package dev.assetmanagerd.registry;

import dev.assetmanagerd.log.v1.EraseVm;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.RecoverErasure;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.VmNote;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.vm.v1.Erasure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** The erasures of the {@link ModelManagedVm}, and of other VMs with its name. */
final class ModelErasures {
  private static final long REMEMBERED_MILLIS = Duration.ofDays(90).toMillis();

  private record Entry(Erasure erasure, long at) {}

  /** The blobs of the saves that the VM has given up. */
  final Set<String> formerBlobs = new TreeSet<>();

  private final List<Entry> entries = new ArrayList<>();
  private final Model model;
  private final ModelManagedVm vm;

  ModelErasures(Model model, ModelManagedVm vm) {
    this.model = model;
    this.vm = vm;
  }

  private static boolean covers(Erasure erasure, VmRecord state) {
    return List.of("", ModelManagedVm.uid(state)).contains(erasure.getUid())
        && state.getFirstNumber() < erasure.getRevision()
        && state.getRevision() <= erasure.getRevision()
        && state.getCreatedAt() <= erasure.getErasedAt();
  }

  boolean cover(VmRecord state) {
    return entries.stream().anyMatch(entry -> covers(entry.erasure(), state));
  }

  /** A late record does not revive an erased VM, unless the VM has continued since. */
  boolean forbid(VmNote record) {
    String uid = ModelManagedVm.uid(record.getRecord());
    boolean exists = !vm.state.getDeleted() && vm.uid().equals(uid);
    long savedAt =
        record.getSavesList().stream()
            .mapToLong(save -> save.getAsset().getCreatedAt())
            .max()
            .orElseThrow();
    return cover(record.getRecord())
        || (!exists
            && entries.stream()
                .map(Entry::erasure)
                .anyMatch(
                    erasure -> erasure.getUid().equals(uid) && savedAt <= erasure.getErasedAt()));
  }

  String erase(EraseVm c) {
    if (c.getBackendValue() == 0) {
      return Model.no(Rule.RULE_INVALID, "backend");
    }
    if (vm.sequence == 0) {
      return ModelManagedVm.UNKNOWN;
    }
    if (model.store.isMoving()) {
      return Model.no(Rule.RULE_STORE_MOVE, "erase");
    }
    if (!vm.isMeantBy(c.getUid())) {
      return ModelManagedVm.REPLACED;
    }
    String outcome = vm.state.getDeleted() ? ModelManagedVm.DONE : vm.remove(c.getForce());
    if (outcome.equals(ModelManagedVm.DONE)) {
      vm.changed();
      model.vms.of(ModelManagedVm.NAME).forEach(this::delete);
      formerBlobs.forEach(this::eraseBlob);
      add(
          Erasure.newBuilder()
              .setUid(vm.uid())
              .setRevision(vm.state.getDeletedRevision())
              .setErasedAt(model.wall)
              .build());
    }
    return outcome;
  }

  String recover(RecoverErasure c) {
    if (c.getBackendValue() == 0) {
      return Model.no(Rule.RULE_INVALID, "erasure");
    }
    Erasure erasure = c.getErasure();
    List<String> kept =
        model.vms.of(ModelManagedVm.NAME).stream().filter(model.vms::keeps).toList();
    boolean onlyOlderSaves =
        !kept.isEmpty()
            && vm.uid().equals(erasure.getUid())
            && kept.stream()
                .allMatch(id -> model.assets.existing(id).getCreatedAt() < erasure.getErasedAt());
    boolean covered = onlyOlderSaves || (vm.sequence != 0 && covers(erasure, vm.state.build()));
    if (covered) {
      vm.delete();
      if (vm.state.getRevision() != erasure.getRevision()) {
        vm.state.setRevision(erasure.getRevision()).setDeletedRevision(erasure.getRevision());
        vm.changed();
      }
    }
    Set<String> condemnedBefore = Set.copyOf(model.assets.blobs.condemned);
    for (String id : model.vms.of(ModelManagedVm.NAME)) {
      if (covered || (!model.vms.keeps(id) && erasure.getLocationsList().contains(location(id)))) {
        delete(id);
      }
    }
    // A fork that is not recovered yet may need the blobs that the erasure does not list.
    model.assets.blobs.condemned.retainAll(condemnedBefore);
    erasure.getLocationsList().forEach(this::eraseBlob);
    erasure.getLocationsList().stream()
        .filter(location -> !model.assets.blobs.condemned.contains(location))
        .forEach(formerBlobs::add);
    add(erasure);
    return ModelManagedVm.DONE;
  }

  private String location(String id) {
    return model.assets.existing(id).getLocation();
  }

  private void delete(String save) {
    if (vm.deletedSaves().contains(save)) {
      vm.state.putDeletedSaves(save, model.vms.records.get(save).getNumber());
      vm.changed();
    }
    formerBlobs.add(location(save));
    model.sets.members.get(save).forEach(file -> formerBlobs.add(location(file)));
    var unused = model.assets.mark(MarkDeleting.newBuilder().addAssetIds(save).build());
  }

  private void eraseBlob(String location) {
    if (model.assets.blobs.condemnUnlessUsed(location)) {
      model.backups.giveUp(location);
    }
  }

  private void add(Erasure erasure) {
    entries.add(new Entry(erasure, model.clock));
    entries
        .subList(0, Math.min(2, entries.size()))
        .removeIf(entry -> entry.at() < model.clock - REMEMBERED_MILLIS);
  }
}
