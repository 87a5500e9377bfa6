package dev.assetmanagerd.agent.vm;

import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.vm.v1.ClaimHistory;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.Owner;
import dev.assetmanagerd.vm.v1.Save;
import dev.assetmanagerd.vm.v1.SyncVmResponse;
import dev.assetmanagerd.vm.v1.Vm;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** What a cluster knows of one VM. The real rules are tested with the state machine. */
final class FakeRegistry implements VmOwnership.Registry {
  final List<HostState> received = new ArrayList<>();
  final Set<Long> ended = new HashSet<>();
  final Vm.Builder vm =
      Vm.newBuilder().setName("vm").setUid("uid").setHead(Save.newBuilder().setId("head"));
  final ClaimHistory.Builder history =
      ClaimHistory.newBuilder().setRegistry("first").setSequence(10).setSupportsRuns(true);
  long claim;
  boolean exists = true;
  boolean reachable = true;
  boolean losesAnswers;
  boolean overloadedOnce;

  void forceRelease() {
    ended.add(claim);
    forgetOwner();
  }

  void forgetOwner() {
    claim = 0;
    vm.clearOwner();
  }

  void giveToAnotherHost() {
    claim = 2;
    vm.setOwner(Owner.newBuilder().setHost("other"));
  }

  List<HostState.Step> steps() {
    return received.stream().map(HostState::getStep).toList();
  }

  @Override
  public Optional<SyncVmResponse> read(HostState state) {
    return reachable ? Optional.of(send(state)) : Optional.empty();
  }

  @Override
  public SyncVmResponse send(HostState state) {
    if (!reachable) {
      throw ApiErrors.unavailable("outage");
    }
    if (overloadedOnce) {
      overloadedOnce = false;
      throw ApiErrors.resourceExhausted("too many calls wait");
    }
    received.add(state);
    exists |= state.getStep() == HostState.Step.STEP_ADOPT;
    if (!exists) {
      return SyncVmResponse.newBuilder()
          .setHistory(ClaimHistory.newBuilder().setRegistry("empty").setSupportsRuns(true))
          .build();
    }
    apply(state);
    if (losesAnswers) {
      throw ApiErrors.unavailable("the answer is lost");
    }
    return SyncVmResponse.newBuilder()
        .setVm(vm)
        .setOwns(claim != 0 && claim == state.getClaim())
        .setHistory(history.setEnded(ended.contains(state.getClaim())))
        .build();
  }

  private void apply(HostState state) {
    boolean headFits = List.of("", vm.getHead().getId()).contains(state.getLastSave());
    switch (state.getStep()) {
      case STEP_CLAIM, STEP_ADOPT, STEP_RECLAIM -> {
        if (claim == 0 && headFits && !ended.contains(state.getClaim())) {
          claim = state.getClaim();
          vm.setOwner(state.getOwner().toBuilder().setSince(100));
        }
      }
      case STEP_RELEASE -> {
        if (claim != state.getClaim()) {
          ended.add(state.getClaim());
        } else if (headFits) {
          forceRelease();
        }
      }
      case STEP_REPORT -> {
        vm.clearPending();
        state.getPendingList().forEach(save -> vm.addPending(save.getSave()));
        if (claim != 0 && claim == state.getClaim()) {
          vm.setOwner(state.getOwner().toBuilder().setSince(100));
        }
      }
      case STEP_READ, UNRECOGNIZED -> {}
    }
  }
}
