package dev.assetmanagerd.agent.snapshot;

import dev.assetmanagerd.agent.snapshot.VmOracle.Content;
import dev.assetmanagerd.agent.snapshot.VmOracle.Save;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.EditVm;
import dev.assetmanagerd.log.v1.EraseVm;
import dev.assetmanagerd.log.v1.ExpireVm;
import dev.assetmanagerd.log.v1.ForceRelease;
import dev.assetmanagerd.log.v1.ImportVm;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RemoveVm;
import dev.assetmanagerd.log.v1.UndeleteAsset;
import dev.assetmanagerd.log.v1.UndeleteVm;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.vm.HeadPlans;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.RestoreVmRequest;
import dev.assetmanagerd.vm.v1.UpdateVmRequest;
import dev.assetmanagerd.vm.v1.VmOptions;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.Function;

/** Makes the calls that need no host, and does the leader's jobs. */
record SimulatedOperator(SimulatedWorld world, VmOracle vm) {
  private static final long UNDELETE_MILLIS = Duration.ofDays(1).toMillis();

  void create() {
    Save image = world.anyImage();
    createFrom(
        "create",
        image,
        CreateVmRequest.newBuilder().setFrom(image.id),
        VmOptions.getDefaultInstance());
  }

  void fork() {
    VmOracle other = world.vms.get(1 - world.vms.indexOf(vm));
    Save source = world.any(other.kept());
    createFrom(
        "fork",
        source,
        CreateVmRequest.newBuilder()
            .setFrom("vm:" + other.name)
            .setCheckpoint(other.kept().indexOf(source) == 0 ? "" : source.id),
        other.life.options);
  }

  private void createFrom(
      String verb, Save source, CreateVmRequest.Builder request, VmOptions inherited) {
    VmOptions options = world.anyOptions().toBuilder().setMonitor(inherited.getMonitor()).build();
    request
        .setName(vm.name)
        .setKeep(options.getKeep())
        .setTtlSeconds(options.getTtlSeconds())
        .putAllLabels(options.getLabelsMap());
    addHead(
        verb,
        plans -> plans.create(request.build()),
        source.content,
        head -> {
          vm.created(options);
          vm.push(head);
        });
  }

  void importVm() {
    Save head = world.newSave(vm, new Content(0, 1, 0));
    CreateSetRequest.Builder upload = CreateSetRequest.newBuilder().setId(head.id);
    upload.getManifestBuilder().addVariantsBuilder().addFiles(SimulatedCluster.file("disk", 1));
    world.cluster.apply(world.cluster.registration(upload.build()));
    VmOptions options = world.anyOptions();
    if (propose(
        "import",
        Command.newBuilder()
            .setImportVm(
                ImportVm.newBuilder()
                    .setName(vm.name)
                    .setOptions(options)
                    .addSnapshotIds(head.id)))) {
      vm.created(options);
      vm.push(head);
    }
  }

  void restore() {
    Save source = world.any(vm.kept());
    Save former = vm.kept().get(0);
    addHead(
        "restore",
        plans ->
            plans.restore(
                RestoreVmRequest.newBuilder().setName(vm.name).setCheckpoint(source.id).build()),
        source.content,
        head -> vm.replaced(former, head));
  }

  void newImage() {
    Save image = world.anyImage();
    Save former = world.any(vm.kept().stream().limit(1).toList());
    addHead(
        "new image",
        plans ->
            plans.update(
                UpdateVmRequest.newBuilder().setName(vm.name).setImage(image.id).build(),
                EditVm.getDefaultInstance()),
        new Content(image.content.root(), former.content.disk(), 0),
        head -> vm.replaced(former, head));
  }

  /** Anything can happen between a node's plan and its command. */
  private void addHead(
      String verb,
      Function<HeadPlans, HeadPlans.Plan> planner,
      Content content,
      Consumer<Save> done) {
    HeadPlans.Plan plan = world.cluster.plan(planner);
    Save head = world.newSave(vm, content);
    Command.Builder command =
        world.cluster.registration(plan.set().toBuilder().setId(head.id).build());
    command.getRegisterSetBuilder().setHead(plan.head());
    Runnable arrival =
        () -> {
          if (propose(verb, command)) {
            done.accept(head);
          }
        };
    if (world.oneIn(5)) {
      world.delay(arrival);
    } else {
      arrival.run();
    }
  }

  void update() {
    EditVm.Builder edit = EditVm.newBuilder().setName(vm.name);
    VmOptions.Builder expected = vm.life.options.toBuilder();
    int value = world.random.nextInt(3);
    // The next publish would replace the ttl and the monitor of a VM that was never claimed.
    switch (world.random.nextInt(vm.life.managed ? 6 : 4)) {
      case 0 -> expected.setKeep(edit.setKeep(value + 1).getKeep());
      case 1 -> expected.putAllLabels(edit.putLabels("key" + value, "later").getLabelsMap());
      case 2 -> expected.removeLabels(edit.addRemoveLabels("key" + value).getRemoveLabels(0));
      case 3 -> edit.addRemoveCheckpoints(world.any(vm.kept()).id);
      case 4 -> expected.setTtlSeconds(edit.setTtlSeconds(10L * value).getTtlSeconds());
      default -> expected.setMonitor(edit.setMonitor("monitor " + value).getMonitor());
    }
    if (propose("update", Command.newBuilder().setEditVm(edit))) {
      vm.life.options = expected.build();
      edit.getRemoveCheckpointsList().forEach(id -> vm.checkpointRemoved(world.save(id)));
      if (edit.hasTtlSeconds()) {
        vm.life.idleSeconds = 0;
      }
    }
  }

  void force() {
    if (propose(
        "force",
        Command.newBuilder().setForceRelease(ForceRelease.newBuilder().setName(vm.name)))) {
      vm.forced();
    }
  }

  void delete() {
    boolean force = world.oneIn(2);
    if (propose(
        "delete",
        Command.newBuilder().setRemoveVm(RemoveVm.newBuilder().setName(vm.name).setForce(force)))) {
      vm.deleted(force);
    }
  }

  void erase() {
    boolean force = world.oneIn(2);
    if (propose(
        "erase",
        Command.newBuilder()
            .setEraseVm(
                EraseVm.newBuilder()
                    .setName(vm.name)
                    .setForce(force)
                    .setBackend(StorageBackend.STORAGE_BACKEND_LOCAL)))) {
      vm.erased(force);
    }
  }

  void deleteAsReleased() {
    if (propose(
        "delete-vm", Command.newBuilder().setExpireVm(ExpireVm.newBuilder().setName(vm.name)))) {
      vm.deleted(false);
    }
  }

  void undelete() {
    vm.undeleted(
        propose(
            "undelete",
            Command.newBuilder().setUndeleteVm(UndeleteVm.newBuilder().setName(vm.name))));
  }

  void deleteAsset() {
    Save save = anySave();
    if (propose(
        "asset delete",
        Command.newBuilder()
            .setMarkDeleting(
                MarkDeleting.newBuilder()
                    .addAssetIds(save.id)
                    .setUndeleteMillis(UNDELETE_MILLIS)))) {
      vm.assetDeleted(save);
    }
  }

  void undeleteAsset() {
    Save save = anySave();
    if (propose(
        "asset undelete",
        Command.newBuilder().setUndeleteAsset(UndeleteAsset.newBuilder().setAssetId(save.id)))) {
      vm.assetUndeleted(save);
    }
  }

  private Save anySave() {
    return world.any(
        world.saves.values().stream()
            .filter(save -> save.order != 0 && save.vm.equals(vm.name))
            .toList());
  }

  /** Offers all saves as garbage, so the registry alone decides what goes. */
  void collect() {
    var unused =
        propose(
            "collect",
            Command.newBuilder()
                .setMarkDeleting(
                    MarkDeleting.newBuilder()
                        .addAllAssetIds(world.saves.keySet())
                        .setReason(MarkDeleting.Reason.REASON_GARBAGE)
                        .setUndeleteMillis(UNDELETE_MILLIS)));
  }

  void passTime() {
    long seconds = 1L + world.random.nextInt(12);
    world.cluster.pass(seconds);
    world.vms.forEach(each -> each.pass(seconds));
  }

  private boolean propose(String verb, Command.Builder command) {
    Outcome outcome = world.cluster.apply(command);
    boolean done =
        command.hasMarkDeleting()
            ? outcome.getDeletionMarked().getMarkedCount() > 0
            : !outcome.hasRejection();
    world.note(verb + (done ? " done" : " refused"));
    return done;
  }
}
