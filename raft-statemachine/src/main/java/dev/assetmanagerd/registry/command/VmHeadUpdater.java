package dev.assetmanagerd.registry.command;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.log.v1.NewHead;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.vm.SaveRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.registry.transaction.Transaction;
import dev.assetmanagerd.vm.v1.ReportedSave;
import dev.assetmanagerd.vm.v1.VmOptions;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Updates a VM's record when a new save is registered as its head. */
record VmHeadUpdater(Transaction tx) {
  @Nullable Outcome refusal(RegisterSet command) {
    VmRows vms = tx.vms();
    String name = command.getSnapshot().getVm();
    if (command.getHead().hasCreate()) {
      return VmHandler.taken(vms, name);
    }
    if (command.hasHead()) {
      Outcome refusal = VmHandler.refusal(vms, name, command.getHead().getEdit());
      if (refusal != null) {
        return refusal;
      }
      long claim = command.getHead().getClaim();
      if (claim != 0 && claim != vms.get(name).getClaim()) {
        return Rejections.rejected(
            Rule.RULE_CHANGED, "claim", "this prepare no longer has the VM \"" + name + "\"");
      }
      Optional<String> busy = VmRows.busy(name, vms.get(name));
      if (claim == 0 && busy.isPresent()) {
        return Rejections.rejected(Rule.RULE_VM_STATE, "name", busy.get());
      }
      if (vms.saves().newest(name).isEmpty()) {
        return Rejections.rejected(
            Rule.RULE_CHANGED, "name", "another VM has got the name \"" + name + "\" meanwhile");
      }
    }
    return vms.saves()
        .conflict(command)
        .map(why -> Rejections.rejected(Rule.RULE_CHANGED, "vm", why))
        .orElse(null);
  }

  void add(String id, RegisterSet command) {
    VmRows vms = tx.vms();
    SaveRows snapshots = vms.saves();
    SaveRecord snapshot = withImage(snapshots, command);
    String name = snapshot.getVm();
    List<String> replaced = snapshots.replacedBy(command);
    if (name.isEmpty() || !tx.has(FormatFeature.VMS)) {
      replaced.forEach(old -> snapshots.setKept(old, false));
      var _ = snapshots.append(id, snapshot, 0);
      snapshots.applyTtl(name);
      return;
    }
    VmRecord.Builder vm = changed(vms, name, command).clearDeletedSaves();
    takeBlobs(name, vm, command);
    Iterables.concat(replaced, snapshots.endedWith(name))
        .forEach(old -> snapshots.setKept(old, false));
    List<ReportedSave> others =
        vm.getPendingList().stream()
            .filter(save -> !save.getPublication().equals(snapshot.getPublication()))
            .toList();
    append(vms, vm.clearPending().addAllPending(others), id, snapshot);
    vms.renew(name, vm);
  }

  /** Makes the uploaded blobs those of the VM's save. */
  private void takeBlobs(String name, VmRecord.Builder vm, RegisterSet command) {
    String uid = VmRows.uid(name, vm);
    for (RegisterAsset part : Iterables.concat(List.of(command.getSet()), command.getFilesList())) {
      String location = part.getAsset().getLocation();
      tx.erasures().removeFormer(name, uid, location);
      if (tx.has(FormatFeature.BLOB_WRITERS)) {
        tx.writers().created(location, name, uid);
        if (SetRows.isFile(part.getAsset()) && !tx.writers().wrote(uid, location)) {
          vm.clearWritesRecorded();
        }
      }
    }
  }

  /**
   * Returns the save's record with its image set. A save from the VM's owner inherits the image of
   * the previous head.
   */
  private SaveRecord withImage(SaveRows snapshots, RegisterSet command) {
    SaveRecord.Builder snapshot =
        command.getSnapshot().toBuilder()
            .setImage(command.getHead().getImage())
            .setMemoryDropped(command.getHead().getClaim() != 0);
    if (command.getClaim() != 0 && tx.has(FormatFeature.VM_IDENTITY)) {
      snapshots
          .newest(snapshot.getVm())
          .flatMap(snapshots::find)
          .ifPresent(head -> snapshot.setImage(head.getImage()));
    }
    return snapshot.build();
  }

  static void append(VmRows vms, VmRecord.Builder vm, String id, SaveRecord snapshot) {
    SaveRecord own = snapshot.toBuilder().setUid(VmRows.uid(snapshot.getVm(), vm)).build();
    vm.setRevision(vms.saves().append(id, own, Math.max(1, vm.getRevision()) + 1))
        .clearDiverged()
        .clearLast()
        .addAllLast(vms.saves().names(id));
  }

  /**
   * Returns what a new VM was created from: the source asset's id or, for a fork, the source VM's
   * name, because the forked save will expire.
   */
  private static String origin(VmRows vms, String source) {
    String other = vms.saves().find(source).map(SaveRecord::getVm).orElse("");
    return other.isEmpty() ? source : "vm:" + other;
  }

  private static void nameIfUnnamed(SaveRows saves, String id, String checkpoint) {
    if (saves.find(id).orElseThrow().getNote().getCheckpoint().isEmpty()) {
      saves.setCheckpoint(id, checkpoint);
    }
  }

  private VmRecord.Builder changed(VmRows vms, String name, RegisterSet command) {
    NewHead head = command.getHead();
    if (head.hasCreate()) {
      String source = command.getSnapshot().getParent();
      tx.audit().objects().add(source);
      vms.saves().find(source).ifPresent(save -> tx.audit().objects().addVm(save.getVm()));
      return new VmHandler(tx)
          .create(name, head.getCreate())
          .setHost(head.getEdit().getHost())
          .setOriginChannel(head.getOriginChannel())
          .setOrigin(
              tx.has(FormatFeature.VM_ORIGINS)
                  ? origin(vms, command.getSnapshot().getParent())
                  : "");
    }
    if (command.hasHead()) {
      VmRecord.Builder vm = VmHandler.edited(vms, name, head.getEdit());
      SaveRows saves = vms.saves();
      saves.newest(name).ifPresent(id -> nameIfUnnamed(saves, id, head.getCheckpoint()));
      Set<String> fallbacks = new HashSet<>(head.getMoreFallbacksList());
      fallbacks.add(head.getIntactSave());
      saves.kept(name).stream()
          .filter(fallbacks::contains)
          .forEach(id -> nameIfUnnamed(saves, id, head.getIntactCheckpoint()));
      return vm;
    }
    if (command.getClaim() != 0) {
      return vms.get(name).toBuilder().setSaveNumber(command.getSaveNumber());
    }
    // Each PublishSnapshot call replaces all of the VM's options.
    return vms.find(name)
        .filter(vm -> !vm.getDeleted())
        .map(VmRecord::toBuilder)
        .orElseGet(() -> vms.begin(name, tx.wallSeconds()))
        .setOptions(
            VmOptions.newBuilder()
                .setKeep(Math.max(1, command.getKeep()))
                .setTtlSeconds(command.getSnapshot().getTtlMillis() / 1000)
                .putAllLabels(command.getSet().getAsset().getLabelsMap()));
  }
}
