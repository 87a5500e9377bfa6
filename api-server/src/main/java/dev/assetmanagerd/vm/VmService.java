package dev.assetmanagerd.vm;

import com.google.protobuf.Message;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.errors.VmErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.EditVm;
import dev.assetmanagerd.log.v1.ImportVm;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RemoveVm;
import dev.assetmanagerd.log.v1.TouchAssets;
import dev.assetmanagerd.log.v1.UndeleteVm;
import dev.assetmanagerd.manifest.SaveRequestChecks;
import dev.assetmanagerd.manifest.VmRequestChecks;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.model.Warnings;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.set.SetService;
import dev.assetmanagerd.set.v1.FileUses;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.vm.recovery.RecoveryRecordWriter;
import dev.assetmanagerd.vm.recovery.VmReconciler;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.GetVmRequest;
import dev.assetmanagerd.vm.v1.ImportVmRequest;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import dev.assetmanagerd.vm.v1.ListVmsResponse;
import dev.assetmanagerd.vm.v1.ReleaseVmRequest;
import dev.assetmanagerd.vm.v1.RestoreVmRequest;
import dev.assetmanagerd.vm.v1.UndeleteVmRequest;
import dev.assetmanagerd.vm.v1.UpdateVmRequest;
import dev.assetmanagerd.vm.v1.Vm;
import dev.assetmanagerd.vm.v1.VmResponse;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;

/**
 * Answers the calls about VMs that need no directory.
 *
 * @param threads wait for the log, the store and releases; may refuse a call
 */
public record VmService(
    RegistryAccess registry,
    SetService sets,
    SignatureCheck signatures,
    StoreOwnership ownership,
    VmReconciler reconciler,
    RecoveryRecordWriter recoveryRecords,
    VmEraser eraser,
    VmOwnerWaiter waits,
    Clock clock,
    Executor threads) {

  /** Changes a VM, and returns the outcome of its command. */
  private interface Change<Q> {
    Outcome make(CallScope scope, String name, Q request) throws IOException;
  }

  public void bindTo(RpcTable rpcs) {
    bindChange(rpcs, VmServiceGrpc.getCreateVmMethod(), CreateVmRequest::getName, this::createVm);
    bindChange(
        rpcs, VmServiceGrpc.getRestoreVmMethod(), RestoreVmRequest::getName, this::restoreVm);
    bindChange(rpcs, VmServiceGrpc.getUpdateVmMethod(), UpdateVmRequest::getName, this::updateVm);
    bindChange(
        rpcs, VmServiceGrpc.getReleaseVmMethod(), ReleaseVmRequest::getName, this::releaseVm);
    bindChange(rpcs, VmServiceGrpc.getDeleteVmMethod(), DeleteVmRequest::getName, this::deleteVm);
    bindChange(
        rpcs, VmServiceGrpc.getUndeleteVmMethod(), UndeleteVmRequest::getName, this::undeleteVm);
    bindChange(rpcs, VmServiceGrpc.getImportVmMethod(), ImportVmRequest::getName, this::importVm);
    rpcs.async(VmServiceGrpc.getGetVmMethod(), this::getVm);
    rpcs.blocking(VmServiceGrpc.getListVmsMethod(), this::listVms);
    rpcs.refuse(VmServiceGrpc.getPrepareVmMethod(), VmService::notAnAgent);
    rpcs.refuse(VmServiceGrpc.getSaveRunningVmMethod(), VmService::notAnAgent);
    rpcs.refuse(VmServiceGrpc.getSaveVmMethod(), VmService::notAnAgent);
    rpcs.refuse(VmServiceGrpc.getAwaitVmMethod(), VmService::notAnAgent);
  }

  private Outcome createVm(CallScope scope, String name, CreateVmRequest request)
      throws IOException {
    if (request.getFrom().isEmpty() && !request.getDirectory().isEmpty()) {
      throw notAnAgent();
    }
    Optional<String> original = FieldChecks.vmOf(request.getFrom());
    original.ifPresent(waits::awaitRelease);
    boolean forksHead = original.isPresent() && request.getCheckpoint().isEmpty();
    if (forksHead) {
      recoveryRecords.requireResumable(FieldChecks.id("from", original.get()));
    }
    boolean ownerIsSilent = forksHead && !waits.awaitAcceptedSaves(original.get());
    return addHead(scope, request.getFrom(), plans -> plans.create(request, ownerIsSilent));
  }

  private Outcome restoreVm(CallScope scope, String name, RestoreVmRequest request)
      throws IOException {
    waits.awaitRelease(name);
    return addHead(scope, "", plans -> plans.restore(request));
  }

  private Outcome updateVm(CallScope scope, String name, UpdateVmRequest request)
      throws IOException {
    EditVm edit = read(vms -> VmChangeCommands.edit(vms, request));
    if (!VmChangeCommands.needsNewHead(request)) {
      return propose(scope, Command.newBuilder().setEditVm(edit));
    }
    waits.awaitRelease(name);
    recoveryRecords.requireResumable(name);
    GetSetResponse head = read(vms -> SetService.describe(vms.view(), "name", "vm:" + name));
    VmChangeCommands.requireHead(request.getExpectedHead(), head.getAsset().getId());
    FileUses disks =
        request.getImage().isEmpty()
            ? FileUses.getDefaultInstance()
            : new SavedVolumeDetector(sets.files(), head).uses();
    return addHead(
        scope,
        request.getImage(),
        plans -> plans.update(request, edit, head.getAsset().getId(), disks));
  }

  private Outcome releaseVm(CallScope scope, String name, ReleaseVmRequest request) {
    VmRequestChecks.ownershipToken(request.getOwnershipToken());
    if (request.getForce()) {
      return propose(
          scope, Command.newBuilder().setForceRelease(VmChangeCommands.forceRelease(request)));
    }
    waits.awaitRelease(name);
    Optional<String> busy = read(vms -> VmRows.busy(name, vms.live("name", name)));
    if (busy.isPresent()) {
      throw ErrorReason.VM_OWNED.error("name: " + busy.get());
    }
    return Outcome.getDefaultInstance();
  }

  private Outcome deleteVm(CallScope scope, String name, DeleteVmRequest request)
      throws IOException {
    if (!request.getForce() && !erasesEarlier(request)) {
      waits.awaitRelease(name);
    }
    if (request.getErase()) {
      reconciler.prepareErasure();
      // An erasure would succeed, and miss a VM whose record has yet to reach the store.
      if (!read(vms -> vms.rows().hasExisted(name))) {
        throw VmErrors.unknown("name", name);
      }
    }
    String uid =
        erasesEarlier(request)
            ? request.getUid()
            : read(vms -> vms.checkedUid(name, request.getUid()));
    return propose(
        scope,
        request.getErase()
            ? eraser.command(request, uid)
            : Command.newBuilder()
                .setRemoveVm(
                    RemoveVm.newBuilder().setName(name).setUid(uid).setForce(request.getForce())));
  }

  private boolean erasesEarlier(DeleteVmRequest request) {
    return request.getErase()
        && !request.getUid().isEmpty()
        && read(vms -> vms.rows().earlier(request.getName(), request.getUid()).isPresent());
  }

  private Outcome undeleteVm(CallScope scope, String name, UndeleteVmRequest request) {
    return propose(
        scope, Command.newBuilder().setUndeleteVm(UndeleteVm.newBuilder().setName(name)));
  }

  private Outcome importVm(CallScope scope, String name, ImportVmRequest request) {
    if (request.getSnapshotIdsCount() > SaveRequestChecks.MAX_SAVES) {
      throw ApiErrors.invalid(
          "snapshot_ids", "may have at most " + SaveRequestChecks.MAX_SAVES + " entries");
    }
    request.getSnapshotIdsList().forEach(id -> FieldChecks.id("snapshot_ids", id));
    return propose(
        scope,
        Command.newBuilder()
            .setImportVm(
                ImportVm.newBuilder()
                    .setName(name)
                    .setOptions(VmRequestChecks.checked(request.getOptions()))
                    .addAllSnapshotIds(request.getSnapshotIdsList())));
  }

  private CompletableFuture<VmResponse> getVm(CallScope scope, GetVmRequest request) {
    List<Warning> doubts = doubts();
    return registry.read(
        scope,
        registry.deadline(),
        view ->
            Warnings.add(views(view).get(FieldChecks.id("name", request.getName())), doubts)
                .build());
  }

  private ListVmsResponse listVms(CallScope scope, ListVmsRequest request) {
    List<Warning> doubts = doubts();
    return registry.readAndWait(
        scope,
        registry.deadline(),
        view -> Warnings.add(views(view).list(request).toBuilder(), doubts).build());
  }

  private List<Warning> doubts() {
    return ownership.refusal().map(WarningReason.STORE_NOT_OWNED::of).stream().toList();
  }

  private <Q extends Message> void bindChange(
      RpcTable rpcs,
      MethodDescriptor<Q, VmResponse> method,
      Function<Q, String> name,
      Change<Q> change) {
    rpcs.blocking(
        method,
        threads,
        "name",
        (scope, request) -> change(scope, name.apply(request), request, change));
  }

  private <Q extends Message> VmResponse change(
      CallScope scope, String name, Q request, Change<Q> change) throws IOException {
    FieldChecks.id("name", name);
    scope.asksFor(request);
    Outcome outcome = makeOnce(scope, request, name, change);
    return ApiErrors.afterChange(() -> finish(name, request, outcome));
  }

  private VmResponse finish(String name, Message request, Outcome outcome) throws IOException {
    List<Warning> warnings = new ArrayList<>(VmChangeCommands.warningsOf(request, outcome));
    if (VmChangeCommands.movesNoBytes(request)) {
      recoveryRecords
          .awaitBriefly(name)
          .map(WarningReason.RECOVERY_RECORD_DELAYED::of)
          .ifPresent(warnings::add);
    } else {
      recoveryRecords.await(name);
    }
    Vm.Builder vm = read(vms -> vms.describeChanged(name, outcome));
    if (request instanceof DeleteVmRequest deletion && deletion.getErase()) {
      eraser.finish(name, deletion.getUid(), outcome);
      if (!deletion.getUid().isEmpty()) {
        vm.setUid(deletion.getUid()); // a recovery may have left nothing else of an earlier VM
      }
    }
    return Warnings.add(VmResponse.newBuilder().setVm(vm), warnings).build();
  }

  private <Q extends Message> Outcome makeOnce(
      CallScope scope, Q request, String name, Change<Q> change) throws IOException {
    try {
      // Only an agent makes a plain release, so the log has no answer to one.
      Optional<Outcome> before =
          request instanceof ReleaseVmRequest release && !release.getForce()
              ? Optional.empty()
              : registry.replayed(scope, registry.deadline());
      if (before.isPresent()) {
        return before.get();
      }
      recoveryRecords.refresh(name);
      return change.make(scope, name, request);
    } catch (StatusRuntimeException e) {
      throw ErrorReason.of(e) == ErrorReason.VM_OWNED
          ? VmChangeCommands.withOwner(e, request, read(vms -> vms.rows().get(name)))
          : e;
    }
  }

  private Outcome propose(CallScope scope, Command.Builder command) {
    return registry.proposeAndWait(scope, scope.keyed(command), registry.deadline());
  }

  /**
   * @param source the set or channel that the head is made from; may be empty
   */
  private Outcome addHead(
      CallScope scope, String source, Function<VmHeadPlanner, VmHeadPlanner.Plan> planner)
      throws IOException {
    VmHeadPlanner.Plan plan =
        read(vms -> planner.apply(new VmHeadPlanner(vms, signatures.policy())));
    if (!source.isEmpty() && FieldChecks.vmOf(source).isEmpty()) {
      recordUse(source);
    }
    return sets.addHead(
        scope, plan.set(), plan.head().toBuilder().addAllWarnings(plan.warnings()).build());
  }

  /** A VM prepares its own head, so garbage collection would never see that its set is used. */
  private void recordUse(String source) {
    String id = read(vms -> AssetReads.resolved(vms.view(), "from", source));
    var _ =
        registry.proposeAndWait(
            CallScope.ofThisNode(),
            Command.newBuilder().setTouchAssets(TouchAssets.newBuilder().addAssetIds(id)),
            registry.deadline());
  }

  <T> T read(Function<VmDescriptions, T> query) {
    return registry.readLinearizableAndWait(registry.deadline(), view -> query.apply(views(view)));
  }

  private VmDescriptions views(RegistryView view) {
    return new VmDescriptions(view, clock.instant().getEpochSecond());
  }

  private static RuntimeException notAnAgent() {
    return ErrorReason.NOT_AN_AGENT.error(
        "this is a node; call the agent of the VM's host (port 8093)");
  }
}
