package dev.assetmanagerd.agent.vm;

import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.vm.v1.ClaimHistory;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.Owner;
import dev.assetmanagerd.vm.v1.SyncVmResponse;
import dev.assetmanagerd.vm.v1.Vm;
import java.util.Optional;
import java.util.Random;

/**
 * Builds the messages about a claim, and interprets the cluster's answers. It stores nothing.
 *
 * <p>A registry that does not know a claim may be outdated, or the wrong one. So a claim counts as
 * ended only if the registry has seen it end.
 *
 * @param host this agent's HOST_ID
 */
record ClaimProtocol(String host, VmOwnership.Registry registry) {
  private static final int MAX_REPEATS = 3;

  enum Standing {
    HOLDS,
    /** It was released, perhaps by force, or its VM was deleted. This is final. */
    ENDED,
    /** The cluster does not confirm it for this host, but may do so after a recovery. */
    UNCONFIRMED
  }

  record Verdict(Standing standing, SyncVmResponse answer) {}

  /** Never zero, and even, which tells nodes that this agent repeats a {@link #request}. */
  static long newId(Random random) {
    return (random.nextLong() | 1) << 1;
  }

  /**
   * Asks for a VM. A cluster that has forgotten some of its ended claims cannot recognise a delayed
   * copy of one, so the request must then name the VM's current version.
   */
  SyncVmResponse request(HostState message) {
    SyncVmResponse answer = registry.send(message);
    for (int i = 0; i < MAX_REPEATS && !answer.getOwns() && !answer.getVm().hasOwner(); i++) {
      ClaimHistory now = answer.getHistory();
      HostState current =
          message.toBuilder()
              .setHeldEpoch(now.getEpoch())
              .setHeldSequence(now.getSequence())
              .build();
      if (!now.getTruncated() || now.getEpoch() == 0 || current.equals(message)) {
        break;
      }
      message = current;
      answer = registry.send(message);
    }
    return answer;
  }

  HostState message(Claim claim, HostState.Step step) {
    ClaimHistory held = claim.getGrant().getHistory();
    return HostState.newBuilder()
        .setName(claim.getName())
        .setClaim(claim.getId())
        .setHeldEpoch(held.getEpoch())
        .setHeldSequence(held.getEpoch() == 0 ? 0 : held.getSequence())
        .setStep(step)
        .setNotStarted(step == HostState.Step.STEP_RELEASE && !VmOwnership.hasRun(claim))
        .setLastSave(step == HostState.Step.STEP_RELEASE ? claim.getLastSave() : "")
        .setOwner(
            Owner.newBuilder()
                .setHost(host)
                .setDirectory(claim.getDirectory().getPath())
                .setReleasing(claim.getState() == Claim.State.STATE_RELEASING)
                .setRun(held.getSupportsRuns() ? claim.getRun() : 0))
        .build();
  }

  /** Has all that a registry needs to restore the claim. */
  HostState reclaim(Claim claim) {
    Claim.Grant grant = claim.getGrant();
    HostState.Builder state = message(claim, HostState.Step.STEP_RECLAIM).toBuilder();
    state
        .setUid(grant.getUid())
        .setLastSave(grant.getHead())
        .getOwnerBuilder()
        .setSince(grant.getSince());
    return state.build();
  }

  /** Whether the claim came with a copy of another host's AGENT_DIR. */
  boolean isForeign(Claim claim) {
    return claim.hasGrant() && !claim.getGrant().getHost().equals(host);
  }

  Verdict send(Claim claim, HostState.Step step) {
    return judge(claim, registry.send(message(claim, step)));
  }

  /** Also has the cluster look for a newer save in the store. Empty if it is unreachable. */
  Optional<Verdict> read(Claim claim) {
    return registry
        .read(
            message(claim, HostState.Step.STEP_READ).toBuilder()
                .setLastSave(claim.getLastSave())
                .build())
        .map(answer -> judge(claim, answer));
  }

  /** Interprets an answer. If the registry has lost the claim, this first tries to restore it. */
  Verdict judge(Claim claim, SyncVmResponse first) {
    SyncVmResponse answer = mayReclaim(claim, first) ? registry.send(reclaim(claim)) : first;
    if (answer.getOwns()) {
      return new Verdict(
          isForeign(updated(claim, answer)) ? Standing.UNCONFIRMED : Standing.HOLDS, answer);
    }
    return new Verdict(hasEnded(claim, answer) ? Standing.ENDED : Standing.UNCONFIRMED, answer);
  }

  private boolean mayReclaim(Claim claim, SyncVmResponse answer) {
    return !answer.getOwns()
        && !hasEnded(claim, answer)
        && answer.getHistory().getSupportsRuns()
        && answer.hasVm()
        && answer.getVm().getUid().equals(claim.getGrant().getUid())
        && VmOwnership.isActive(claim)
        && !isForeign(claim);
  }

  private static boolean hasEnded(Claim claim, SyncVmResponse answer) {
    ClaimHistory then = claim.getGrant().getHistory();
    ClaimHistory now = answer.getHistory();
    // The registry that granted a claim has seen its end, even if it has forgotten that since.
    // With an epoch the node decides that, because it can also rule out a rollback.
    boolean forgotten =
        then.getEpoch() == 0
            && now.getTruncated()
            && now.getRegistry().equals(then.getRegistry())
            && now.getSequence() > then.getSequence();
    return now.getEnded() || forgotten;
  }

  /** Returns the claim with what an answer says about it. */
  Claim updated(Claim claim, SyncVmResponse answer) {
    Vm vm = answer.getVm();
    Claim.Grant.Builder grant = claim.getGrant().toBuilder();
    if (!claim.hasGrant()) {
      grant.setHost(answer.getOwns() ? vm.getOwner().getHost() : host);
    }
    if (answer.getOwns() && !grant.getUid().equals(vm.getUid())) {
      grant.setUid(vm.getUid()).setSince(vm.getOwner().getSince()).setHead(vm.getHead().getId());
    }
    ClaimHistory now = answer.getHistory();
    if (answer.getOwns()
        && (!now.getRegistry().equals(grant.getHistory().getRegistry())
            || now.getEpoch() != grant.getHistory().getEpoch()
            || now.getSupportsRuns() != grant.getHistory().getSupportsRuns())) {
      grant.setHistory(now);
    }
    // With CONFINE_VMS, only the sequence shows that the VM exists on another host.
    boolean known = answer.hasVm() || now.getSequence() != 0;
    return claim.toBuilder()
        .setGrant(grant)
        .setDisputed(!answer.getOwns() && (known || claim.getDisputed()))
        .build();
  }
}
