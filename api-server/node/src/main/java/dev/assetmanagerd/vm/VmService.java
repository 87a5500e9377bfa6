package dev.assetmanagerd.vm;

import com.google.common.collect.Comparators;
import com.google.protobuf.Message;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.call.VmErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.EditVm;
import dev.assetmanagerd.log.v1.ForceRelease;
import dev.assetmanagerd.log.v1.ImportVm;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RemoveVm;
import dev.assetmanagerd.log.v1.TouchAssets;
import dev.assetmanagerd.log.v1.UndeleteVm;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.manifest.SnapshotRequests;
import dev.assetmanagerd.manifest.VmRequests;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.model.Warnings;
import dev.assetmanagerd.recovery.VmNotes;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.registry.table.Listing;
import dev.assetmanagerd.registry.table.VmRows;
import dev.assetmanagerd.set.SetService;
import dev.assetmanagerd.set.v1.FileUses;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.vm.v1.AwaitVmRequest;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.GetVmRequest;
import dev.assetmanagerd.vm.v1.ImportVmRequest;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import dev.assetmanagerd.vm.v1.ListVmsResponse;
import dev.assetmanagerd.vm.v1.PrepareVmRequest;
import dev.assetmanagerd.vm.v1.PrepareVmResponse;
import dev.assetmanagerd.vm.v1.ReleaseVmRequest;
import dev.assetmanagerd.vm.v1.RestoreVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmResponse;
import dev.assetmanagerd.vm.v1.UndeleteVmRequest;
import dev.assetmanagerd.vm.v1.UpdateVmRequest;
import dev.assetmanagerd.vm.v1.VmResponse;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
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
    VmNotes notes,
    VmEraser eraser,
    Clock clock,
    Executor threads)
    implements VmServiceGrpc.AsyncService {
  private static final Duration RELEASE_WAIT = Duration.ofSeconds(4);
  private static final Duration POLL = Duration.ofMillis(20);

  /** Changes a VM, and returns warnings. */
  private interface Change {
    List<Warning> make(CallScope scope, String name) throws IOException;
  }

  @Override
  public void createVm(CreateVmRequest request, StreamObserver<VmResponse> response) {
    change(
        request,
        request.getName(),
        response,
        (scope, name) -> {
          if (request.getFrom().isEmpty() && !request.getDirectory().isEmpty()) {
            throw notAnAgent();
          }
          Optional<String> original = Fields.vmOf(request.getFrom());
          original.ifPresent(this::awaitRelease);
          if (original.isPresent() && request.getCheckpoint().isEmpty()) {
            notes.requireResumable(Fields.id("from", original.get()));
          }
          return addHead(scope, request.getFrom(), plans -> plans.create(request));
        });
  }

  @Override
  public void restoreVm(RestoreVmRequest request, StreamObserver<VmResponse> response) {
    change(
        request,
        request.getName(),
        response,
        (scope, name) -> {
          awaitRelease(name);
          return addHead(scope, "", plans -> plans.restore(request));
        });
  }

  @Override
  public void updateVm(UpdateVmRequest request, StreamObserver<VmResponse> response) {
    change(
        request,
        request.getName(),
        response,
        (scope, name) -> {
          EditVm edit = read(vms -> edit(vms, request));
          if (request.getImage().isEmpty() && request.getDiskBytesCount() == 0) {
            return propose(scope, request, Command.newBuilder().setEditVm(edit));
          }
          awaitRelease(name);
          notes.requireResumable(name);
          GetSetResponse head = read(vms -> SetService.describe(vms.view(), "name", "vm:" + name));
          FileUses disks =
              request.getImage().isEmpty()
                  ? FileUses.getDefaultInstance()
                  : new SavedDisks(sets.files(), head).uses();
          return addHead(
              scope,
              request.getImage(),
              plans -> plans.update(request, edit, head.getAsset().getId(), disks));
        });
  }

  private static EditVm edit(VmViews vms, UpdateVmRequest request) {
    var unused = vms.live("name", request.getName());
    EditVm.Builder edit =
        EditVm.newBuilder()
            .setName(request.getName())
            .putAllLabels(Fields.labels("labels", request.getLabelsMap()));
    for (String key : Set.copyOf(request.getRemoveLabelsList())) {
      if (request.containsLabels(key)) {
        throw ApiErrors.invalid("remove_labels", key, "is also among the labels to set");
      }
      edit.addRemoveLabels(Fields.requiredText("remove_labels", key, Fields.MAX_LABEL_KEY_CHARS));
    }
    if (edit.getRemoveLabelsCount() > Listing.LABELS_MAX) {
      throw ApiErrors.invalid("remove_labels", "may have at most " + Listing.LABELS_MAX + " keys");
    }
    request.getRemoveCheckpointsList().stream()
        .distinct()
        .forEach(
            text ->
                edit.addRemoveCheckpoints(
                    vms.checkpoint("remove_checkpoints", request.getName(), text)));
    if (request.hasKeep()) {
      VmRequests.checkKeep(request.getKeep());
      edit.setKeep(request.getKeep());
    }
    if (request.hasTtlSeconds()) {
      edit.setTtlSeconds(Fields.seconds("ttl_seconds", request.getTtlSeconds()));
    }
    if (request.hasHost()) {
      edit.setHost(VmRequests.host(request.getHost()));
    }
    if (request.hasMonitor()) {
      edit.setMonitor(Fields.text("monitor", request.getMonitor(), Fields.MAX_NAME_CHARS));
    }
    return edit.build();
  }

  @Override
  public void releaseVm(ReleaseVmRequest request, StreamObserver<VmResponse> response) {
    change(
        request,
        request.getName(),
        response,
        (scope, name) -> {
          VmRequests.ownershipToken(request.getOwnershipToken());
          if (request.getForce()) {
            return propose(
                scope,
                request,
                Command.newBuilder()
                    .setForceRelease(this.<ForceRelease>read(vms -> forceRelease(vms, request))));
          }
          awaitRelease(name);
          Optional<String> busy = read(vms -> VmRows.busy(name, vms.live("name", name)));
          if (busy.isPresent()) {
            throw ErrorReason.VM_OWNED.error("name: " + busy.get());
          }
          return List.of();
        });
  }

  private static ForceRelease forceRelease(VmViews vms, ReleaseVmRequest request) {
    ForceRelease command =
        ForceRelease.newBuilder()
            .setName(request.getName())
            .setExpectedHead(Fields.optionalId("expected_head", request.getExpectedHead()))
            .setOwnershipToken(request.getOwnershipToken())
            .setDirectory(
                Fields.text("directory", request.getDirectory(), Fields.MAX_LOCATION_CHARS))
            .build();
    if (vms.view().has(Feature.VM_RUNS)) {
      return command;
    }
    // At this format level the command cannot carry the preconditions, so check them just before.
    Optional<String> otherOwner = VmRows.otherOwner(command, vms.rows().get(request.getName()));
    if (otherOwner.isPresent()) {
      throw ErrorReason.VM_OWNED.error("name: " + otherOwner.get());
    }
    return command.toBuilder().clearOwnershipToken().clearDirectory().build();
  }

  @Override
  public void deleteVm(DeleteVmRequest request, StreamObserver<VmResponse> response) {
    change(
        request,
        request.getName(),
        response,
        (scope, name) -> {
          if (!request.getForce()) {
            awaitRelease(name);
          }
          if (request.getErase()) {
            notes.reconciler().catchUp(); // a fork that only the store knows may share its blobs
          }
          return propose(
              scope,
              request,
              request.getErase()
                  ? eraser.command(request)
                  : Command.newBuilder()
                      .setRemoveVm(
                          RemoveVm.newBuilder().setName(name).setForce(request.getForce())));
        });
  }

  @Override
  public void undeleteVm(UndeleteVmRequest request, StreamObserver<VmResponse> response) {
    change(
        request,
        request.getName(),
        response,
        (scope, name) ->
            propose(
                scope,
                request,
                Command.newBuilder().setUndeleteVm(UndeleteVm.newBuilder().setName(name))));
  }

  @Override
  public void importVm(ImportVmRequest request, StreamObserver<VmResponse> response) {
    change(
        request,
        request.getName(),
        response,
        (scope, name) -> {
          if (request.getSnapshotIdsCount() > SnapshotRequests.MAX_SAVES) {
            throw ApiErrors.invalid(
                "snapshot_ids", "may have at most " + SnapshotRequests.MAX_SAVES + " entries");
          }
          request.getSnapshotIdsList().forEach(id -> Fields.id("snapshot_ids", id));
          return propose(
              scope,
              request,
              Command.newBuilder()
                  .setImportVm(
                      ImportVm.newBuilder()
                          .setName(name)
                          .setOptions(VmRequests.checked(request.getOptions()))
                          .addAllSnapshotIds(request.getSnapshotIdsList())));
        });
  }

  @Override
  public void getVm(GetVmRequest request, StreamObserver<VmResponse> response) {
    List<Warning> doubts = doubts();
    Answers.answer(
        request,
        response,
        (scope, asked) ->
            registry.read(
                scope,
                registry.deadline(),
                view -> {
                  return Warnings.add(views(view).get(Fields.id("name", asked.getName())), doubts)
                      .build();
                }));
  }

  @Override
  public void listVms(ListVmsRequest request, StreamObserver<ListVmsResponse> response) {
    List<Warning> doubts = doubts();
    Answers.answer(
        request,
        response,
        (scope, asked) ->
            registry.read(
                scope,
                registry.deadline(),
                view -> Warnings.add(views(view).list(asked).toBuilder(), doubts).build()));
  }

  private List<Warning> doubts() {
    return notes.ownership().refusal().map(WarningReason.STORE_NOT_OWNED::of).stream().toList();
  }

  @Override
  public void prepareVm(PrepareVmRequest request, StreamObserver<PrepareVmResponse> response) {
    response.onError(notAnAgent());
  }

  @Override
  public void saveVm(SaveVmRequest request, StreamObserver<SaveVmResponse> response) {
    response.onError(notAnAgent());
  }

  @Override
  public void awaitVm(AwaitVmRequest request, StreamObserver<VmResponse> response) {
    response.onError(notAnAgent());
  }

  private void change(
      Message request, String name, StreamObserver<VmResponse> response, Change change) {
    Answers.answerOn(
        threads,
        "name",
        response,
        () -> {
          CallScope scope = CallScope.current();
          Fields.id("name", name);
          scope.asksFor(request);
          notes.refresh(name);
          Optional<Outcome> before = registry.replayed(scope, registry.deadline());
          List<Warning> warnings = new ArrayList<>();
          try {
            warnings.addAll(
                before.isPresent() ? warningsOf(request, before.get()) : change.make(scope, name));
          } catch (StatusRuntimeException e) {
            throw ErrorReason.of(e) == ErrorReason.VM_OWNED ? withOwner(e, request, name) : e;
          }
          if (movesNoBytes(request)) {
            notes
                .awaitBriefly(name)
                .map(WarningReason.RECOVERY_RECORD_DELAYED::of)
                .ifPresent(warnings::add);
          } else {
            notes.await(name);
          }
          if (request instanceof DeleteVmRequest deletion && deletion.getErase()) {
            eraser.finish(name);
          }
          return read(
              vms ->
                  Warnings.add(
                          VmResponse.newBuilder().setVm(vms.describe(name).clearSaves()), warnings)
                      .build());
        });
  }

  /** Such calls work while the store is away, so that a VM can move to another host. */
  private static boolean movesNoBytes(Message request) {
    return request instanceof ReleaseVmRequest
        || (request instanceof UpdateVmRequest update
            && update.getImage().isEmpty()
            && update.getDiskBytesCount() == 0);
  }

  private List<Warning> propose(CallScope scope, Message request, Command.Builder command) {
    return warningsOf(
        request, registry.proposeAndWait(scope, scope.keyed(command), registry.deadline()));
  }

  /** Outcomes are stored without reasons, but each command has only one kind of warning. */
  private static List<Warning> warningsOf(Message request, Outcome outcome) {
    WarningReason reason = WarningReason.OWNER_ABANDONED;
    if (request instanceof UpdateVmRequest) {
      reason = WarningReason.OPTIONS_NOT_KEPT;
    } else if (request instanceof UndeleteVmRequest) {
      reason = WarningReason.SAVE_NOT_UNDELETED;
    }
    return reason.ofAll(outcome.getVmChanged().getWarningsList());
  }

  /** A rejection says only that the VM is not free. */
  private StatusRuntimeException withOwner(
      StatusRuntimeException error, Message request, String name) {
    VmRecord vm = read(vms -> vms.rows().get(name));
    if (request instanceof ReleaseVmRequest release) {
      if (vm.hasOwner()
          && !OwnershipTokens.permits(
              release.getOwnershipToken(), vm.getClaim(), vm.getOwner().getRun())) {
        return ErrorReason.STALE_TOKEN.addTo(error);
      }
      if (release.getForce()) {
        return ErrorReason.NOT_OWNER.addTo(error, VmErrors.values(vm.getOwner()));
      }
    }
    return VmErrors.busy(error, vm.getOwner(), VmRows.pending(vm));
  }

  /**
   * @param source the set or channel that the head is made from; may be empty
   */
  private List<Warning> addHead(
      CallScope scope, String source, Function<HeadPlans, HeadPlans.Plan> planner)
      throws IOException {
    HeadPlans.Plan plan = read(vms -> planner.apply(new HeadPlans(vms, signatures.policy())));
    if (!source.isEmpty() && Fields.vmOf(source).isEmpty()) {
      recordUse(source);
    }
    sets.addHead(scope, plan.set(), plan.head());
    return plan.warnings();
  }

  /** A VM prepares its own head, so garbage collection would never see that its set is used. */
  private void recordUse(String source) {
    String id = read(vms -> AssetReads.resolved(vms.view(), "from", source));
    var unused =
        registry.proposeAndWait(
            CallScope.ofThisNode(),
            Command.newBuilder().setTouchAssets(TouchAssets.newBuilder().addAssetIds(id)),
            registry.deadline());
  }

  /** Waits a short time for a VM that only an upload keeps from being free. The command decides. */
  void awaitRelease(String name) {
    Deadline end =
        Deadlines.after(
            Comparators.min(RELEASE_WAIT, Deadlines.left(registry.deadline()).dividedBy(2)));
    VmRecord vm = read(vms -> vms.rows().get(name));
    while ((vm.hasOwner() ? vm.getOwner().getReleasing() : VmRows.busy(name, vm).isPresent())
        && !end.isExpired()) {
      Await.pauseUninterruptibly(POLL);
      Answers.checkAwaited();
      vm = registry.readLocal(view -> view.snapshots().vms().get(name));
    }
  }

  <T> T read(Function<VmViews, T> query) {
    return registry.readLinearizableAndWait(registry.deadline(), view -> query.apply(views(view)));
  }

  private VmViews views(RegistryView view) {
    return new VmViews(view, clock.instant().getEpochSecond());
  }

  private static RuntimeException notAnAgent() {
    return ErrorReason.NOT_AN_AGENT.error(
        "this is a node; call the agent of the VM's host (port 8093)");
  }
}
