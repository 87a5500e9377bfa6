package dev.assetmanagerd.vm;

import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.access.Role;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.SyncVm;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.manifest.VmRequestChecks;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.vm.recovery.RecoveryRecordWriter;
import dev.assetmanagerd.vm.v1.ClaimHistory;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.OwnerServiceGrpc;
import dev.assetmanagerd.vm.v1.SyncVmResponse;
import dev.assetmanagerd.vm.v1.VmOptions;
import java.io.IOException;
import java.util.Collections;
import java.util.Set;
import java.util.function.Function;

/** Answers the messages with which agents claim, report and release VMs. */
public record OwnerService(
    VmService service,
    RegistryAccess registry,
    RecoveryRecordWriter recoveryRecords,
    boolean confinesVms) {
  private static final int MAX_STATE_BYTES = 256 << 10;

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(OwnerServiceGrpc.getSyncVmMethod(), service.threads(), "name", this::syncVm);
  }

  private SyncVmResponse syncVm(CallScope scope, HostState state) throws IOException {
    if (Collections.disjoint(Caller.current().roles(), Set.of(Role.SNAPSHOTTER, Role.OPERATOR))) {
      throw ApiErrors.permissionDenied("this host's agent needs the role snapshotter to own VMs");
    }
    String name = FieldChecks.id("name", state.getName());
    FieldChecks.id("owner.host", state.getOwner().getHost());
    FieldChecks.size("the request's size", state.getSerializedSize(), MAX_STATE_BYTES);
    VmRequestChecks.checked(state.getOptions());
    if (hasUnknownClaim(state) || resumesAsOwner(state)) {
      recoveryRecords.refresh(name); // the store may know more
    }
    if (state.getStep() == HostState.Step.STEP_READ || isFromAnotherRegistry(state)) {
      return service.read(vms -> vms.forHost(state));
    }
    SyncVm.Builder sync =
        SyncVm.newBuilder()
            .setState(state.toBuilder().clearHeldEpoch().clearHeldSequence())
            .setProvedHost(Caller.current().agentName().map(Caller::hostOf).orElse(""))
            .setConfined(confinesVms);
    if (state.getStep() == HostState.Step.STEP_CLAIM
        || state.getStep() == HostState.Step.STEP_ADOPT) {
      service.waits().awaitRelease(name);
      recoveryRecords.requireResumable(name);
      SyncVmResponse current = service.read(vms -> vms.forHost(state));
      if (mayBeDelayed(state, current.getHistory())) {
        return current;
      }
    }
    if (state.getStep() != HostState.Step.STEP_REPORT
        && state.getStep() != HostState.Step.STEP_RELEASE) {
      sync.setOfHead(service.<VmOptions>read(vms -> vms.ofHead(name)));
    }
    var _ =
        registry.proposeAndWait(
            scope, scope.withOrigin(Command.newBuilder().setSyncVm(sync)), registry.deadline());
    if (state.getStep() == HostState.Step.STEP_RELEASE) {
      var unusedWarning = recoveryRecords.awaitBriefly(name);
    }
    return service.read(vms -> vms.forHost(state));
  }

  /** Whether a claim could be a late copy of one whose end the registry has forgotten. */
  private static boolean mayBeDelayed(HostState state, ClaimHistory now) {
    boolean hostRepeats = state.getClaim() % 2 == 0;
    return hostRepeats
        && now.getTruncated()
        && now.getEpoch() != 0
        && (state.getHeldEpoch() != now.getEpoch() || state.getHeldSequence() != now.getSequence());
  }

  /**
   * A host whose claim has ended must hear so at once, before it falls back to an offline answer.
   */
  private boolean resumesAsOwner(HostState state) {
    return state.getStep() == HostState.Step.STEP_READ
        && !state.getLastSave().isEmpty()
        && service.<Boolean>read(vms -> vms.forHost(state).getOwns());
  }

  private boolean hasUnknownClaim(HostState state) {
    long claim = state.getClaim();
    if (claim == 0
        || state.getStep() == HostState.Step.STEP_CLAIM
        || state.getStep() == HostState.Step.STEP_ADOPT) {
      return false;
    }
    VmRecord vm = registry.readLocal(view -> view.saves().vms().get(state.getName()));
    return vm.getClaim() != claim && !vm.getEndedClaimsList().contains(claim);
  }

  /**
   * Whether a host reports or releases a VM that has never had an owner here, as in a cluster that
   * was started on the wrong store. Recording that would end a claim that still holds elsewhere.
   */
  private boolean isFromAnotherRegistry(HostState state) {
    boolean granted =
        state.getStep() == HostState.Step.STEP_RELEASE
            ? !state.getLastSave().isEmpty()
            : state.getStep() == HostState.Step.STEP_REPORT && state.getClaim() != 0;
    Function<RegistryView, Boolean> unknown =
        view -> !view.saves().vms().get(state.getName()).getManaged();
    return granted
        && registry.readLocal(unknown)
        && registry.readLinearizableAndWait(registry.deadline(), unknown);
  }
}
