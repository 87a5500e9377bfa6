package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;

import com.google.common.collect.Lists;
import dev.assetmanagerd.log.v1.EditVm;
import dev.assetmanagerd.log.v1.ImportVm;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.RemoveVm;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.log.v1.UndeleteVm;
import dev.assetmanagerd.log.v1.VmChanged;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.ScaleIndexes;
import dev.assetmanagerd.registry.table.search.AssetListing;
import dev.assetmanagerd.registry.table.vm.SaveRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.registry.transaction.Transaction;
import dev.assetmanagerd.vm.v1.VmOptions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Edits, deletes, undeletes and imports VMs. */
record VmHandler(Transaction tx) {
  static final RegistryFeature<VmHandler> FEATURE =
      new RegistryFeature<>(
          VmHandler::new,
          List.of(
              command(
                  EditVm.class,
                  FormatFeature.VMS,
                  AuditEventDefinition.id(EditVm::getName),
                  VmHandler::edit),
              command(
                  RemoveVm.class,
                  FormatFeature.VMS,
                  AuditEventDefinition.id(RemoveVm::getName),
                  VmHandler::remove),
              command(
                  UndeleteVm.class,
                  FormatFeature.VMS,
                  AuditEventDefinition.id(UndeleteVm::getName),
                  VmHandler::undelete),
              command(
                  ImportVm.class,
                  FormatFeature.VMS,
                  AuditEventDefinition.id(ImportVm::getName),
                  VmHandler::importVm)),
          List.of(VmRows.TABLE, VmRows.LABELS, ScaleIndexes.TABLE));

  static Outcome changed(List<String> warnings) {
    return Outcome.newBuilder()
        .setVmChanged(VmChanged.newBuilder().addAllWarnings(warnings))
        .build();
  }

  static Outcome unknown(String name) {
    return Rejections.rejected(Rule.RULE_VM_NOT_FOUND, "name", VmLocationText.unknown(name));
  }

  /** Rejects a command that was meant for another VM of this name; null if it was not. */
  static @Nullable Outcome replaced(VmRows vms, String name, String uid) {
    return uid.isEmpty() || uid.equals(VmRows.uid(name, vms.get(name)))
        ? null
        : Rejections.rejected(Rule.RULE_VM_REPLACED, "uid", VmLocationText.replaced(name));
  }

  /**
   * Adds the VM's identity to an outcome, so that a retried call describes the same VM even if its
   * name has been reused.
   */
  static Outcome about(VmRows vms, String name, Outcome outcome) {
    return FormatFeature.VM_IDENTITY.isIn(vms.formatLevel())
        ? about(vms.get(name), outcome)
        : outcome;
  }

  static Outcome about(VmRecord vm, Outcome outcome) {
    return outcome.toBuilder()
        .setVm(
            VmRecord.newBuilder()
                .setFirstNumber(vm.getFirstNumber())
                .setCreatedAt(vm.getCreatedAt())
                .setOptions(vm.getOptions())
                .setOrigin(vm.getOrigin()))
        .build();
  }

  /** Why a new VM cannot have this name; null if it can. */
  static @Nullable Outcome taken(VmRows vms, String name) {
    if (name.isEmpty()) {
      return Rejections.invalid("name", "the VM has no name");
    }
    return vms.live(name).isPresent()
        ? Rejections.rejected(Rule.RULE_VM_EXISTS, "name", "the VM \"" + name + "\" exists")
        : null;
  }

  VmRecord.Builder create(String name, VmOptions options) {
    VmRecord.Builder vm = tx.vms().begin(name, tx.wallSeconds());
    return vm.setManaged(true)
        .setRevision(vm.getFirstNumber())
        .setDeletedRevision(vm.getFirstNumber())
        .setOptions(VmOptions.newBuilder().setKeep(VmRows.DEFAULT_KEEP).mergeFrom(options));
  }

  private Outcome edit(EditVm command) {
    VmRows vms = tx.vms();
    String name = command.getName();
    Outcome refusal = refusal(vms, name, command);
    if (refusal != null) {
      return refusal;
    }
    VmRecord.Builder vm = edited(vms, name, command);
    if (command.hasTtlSeconds()) {
      vms.renew(name, vm);
    } else {
      vms.put(name, vm);
    }
    return about(
        vms,
        name,
        changed(
            vm.getManaged()
                ? List.of()
                : List.of(
                    "the next \"set publish\" of this VM replaces its labels, keep and ttl; \"vm prepare\" ends that")));
  }

  static @Nullable Outcome refusal(VmRows vms, String name, EditVm edit) {
    Optional<VmRecord> vm = vms.live(name);
    if (vm.isEmpty()) {
      return unknown(name);
    }
    Outcome replaced = replaced(vms, name, edit.getUid());
    if (replaced != null) {
      return replaced;
    }
    if (edit.hasHost()
        && vm.get().hasOwner()
        && !List.of(vm.get().getHost(), vm.get().getOwner().getHost()).contains(edit.getHost())) {
      return Rejections.rejected(
          Rule.RULE_VM_STATE, "host", VmRows.busy(name, vm.get()).orElseThrow());
    }
    if (options(vm.get(), edit).getLabelsCount() > AssetListing.LABELS_MAX) {
      return Rejections.invalid("labels", "the VM would have more than " + AssetListing.LABELS_MAX);
    }
    return vms.saves().kept(name).containsAll(edit.getRemoveCheckpointsList())
        ? null
        : Rejections.rejected(
            Rule.RULE_CHANGED, "remove_checkpoints", "the VM does not keep all of them");
  }

  private static VmOptions.Builder options(VmRecord vm, EditVm edit) {
    VmOptions.Builder options = vm.getOptions().toBuilder();
    edit.getRemoveLabelsList().forEach(options::removeLabels);
    return options
        .putAllLabels(edit.getLabelsMap())
        .putAllRequires(edit.getRequiresMap())
        .setKeep(edit.hasKeep() ? edit.getKeep() : options.getKeep())
        .setTtlSeconds(edit.hasTtlSeconds() ? edit.getTtlSeconds() : options.getTtlSeconds())
        .setMonitor(edit.hasMonitor() ? edit.getMonitor() : options.getMonitor());
  }

  /**
   * Removes the checkpoints that the edit lists, and returns the VM's record with the edited
   * options and host.
   */
  static VmRecord.Builder edited(VmRows vms, String name, EditVm edit) {
    VmRecord vm = vms.get(name);
    SaveRows snapshots = vms.saves();
    for (String id : edit.getRemoveCheckpointsList()) {
      if (snapshots.newest(name).equals(Optional.of(id))) {
        snapshots.setCheckpoint(id, "");
      } else {
        snapshots.setKept(id, false);
      }
      vms.recoveryRecords().changed(name);
    }
    return vm.toBuilder()
        .setOptions(options(vm, edit))
        .setHost(edit.hasHost() ? edit.getHost() : vm.getHost());
  }

  Outcome remove(RemoveVm command) {
    VmRows vms = tx.vms();
    String name = command.getName();
    Optional<VmRecord> vm = vms.live(name);
    if (vm.isEmpty()) {
      return unknown(name);
    }
    Outcome replaced = replaced(vms, name, command.getUid());
    if (replaced != null) {
      return replaced;
    }
    Optional<String> busy = VmRows.busy(name, vm.get());
    if (busy.isPresent() && !command.getForce()) {
      return Rejections.rejected(
          Rule.RULE_VM_STATE, "name", busy.get() + ". \"vm delete --force\" deletes it as it is");
    }
    vms.delete(name);
    return about(vms, name, changed(VmOwnerHandler.givenUp(vm.get())));
  }

  /**
   * Undeletes a VM. Its latest save must still be restorable; older saves may already be purged.
   */
  private Outcome undelete(UndeleteVm command) {
    VmRows vms = tx.vms();
    String name = command.getName();
    Outcome taken = taken(vms, name);
    if (taken != null) {
      return taken;
    }
    VmRecord vm = vms.get(name);
    if (new ErasedVms(tx).isErased(name, vm)) {
      return Rejections.rejected(
          Rule.RULE_VM_NOT_FOUND,
          "name",
          "the VM \"" + name + "\" was erased, which cannot be undone");
    }
    SaveRows snapshots = vms.saves();
    List<String> present = snapshots.endedWith(name);
    Map<Long, String> saves = new TreeMap<>(Comparator.reverseOrder());
    new TreeMap<>(vm.getDeletedSavesMap()).forEach((id, number) -> saves.put(number, id));
    present.forEach(id -> saves.put(snapshots.find(id).orElseThrow().getNumber(), id));
    if (saves.isEmpty()) {
      return Rejections.rejected(
          Rule.RULE_VM_NOT_FOUND, "name", "no deleted VM with a save has the name \"" + name + '"');
    }
    List<String> warnings = new ArrayList<>();
    for (var save : saves.entrySet()) {
      String id = save.getValue();
      if (present.contains(id)) {
        snapshots.setKept(id, true);
        continue;
      }
      Outcome outcome =
          tx.deleted()
              .deletion(id, 0)
              .filter(found ->
                  found.record().getSnapshot().getVm().equals(name)
                      && found.record().getSnapshot().getNumber() == save.getKey())
              .map(found -> new UndeleteHandler(tx).undelete(found))
              .orElseGet(() ->
                  Rejections.rejected(
                      Rule.RULE_VM_NOT_FOUND, "name", "the save \"" + id + "\" is purged"));
      if (outcome.hasRejection() && snapshots.newest(name).isEmpty()) {
        return outcome;
      }
      if (outcome.hasRejection()) {
        warnings.add(
            "the save \"" + id + "\" stays deleted: " + outcome.getRejection().getMessage());
      }
    }
    vms.renew(name, VmRows.undeleted(vm));
    return about(vms, name, changed(warnings));
  }

  private Outcome importVm(ImportVm command) {
    VmRows vms = tx.vms();
    String name = command.getName();
    Outcome taken = taken(vms, name);
    if (taken != null) {
      return taken;
    }
    List<String> ids = command.getSnapshotIdsList();
    if (ids.isEmpty() || Set.copyOf(ids).size() < ids.size()) {
      return Rejections.invalid("snapshot_ids", "must name a snapshot, and none twice");
    }
    for (String id : ids) {
      if (vms.saves().find(id).filter(snapshot -> snapshot.getVm().isEmpty()).isEmpty()) {
        return Rejections.invalid(
            "snapshot_ids", "\"" + id + "\" is no snapshot, or belongs to a VM");
      }
    }
    VmRecord.Builder vm = create(name, command.getOptions()).clearWritesRecorded();
    for (String id : Lists.reverse(ids)) {
      SaveRecord snapshot = vms.saves().find(id).orElseThrow();
      vms.saves().remove(id);
      VmHeadUpdater.append(vms, vm, id, snapshot.toBuilder().setVm(name).build());
    }
    vms.renew(name, vm);
    return about(vms, name, changed(List.of()));
  }
}
