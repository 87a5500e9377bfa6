package dev.assetmanagerd.agent.vm;

import static dev.assetmanagerd.model.OwnershipTokens.areOfOneClaim;
import static dev.assetmanagerd.model.OwnershipTokens.ofClaim;
import static dev.assetmanagerd.model.OwnershipTokens.ofRun;
import static dev.assetmanagerd.model.OwnershipTokens.permits;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.save.journal.SaveAncestry;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.upload.UploadQueue;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.errors.VmErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.manifest.VmRequestChecks;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.model.Warnings;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.vm.v1.AwaitVmRequest;
import dev.assetmanagerd.vm.v1.ClaimHistory;
import dev.assetmanagerd.vm.v1.GetVmRequest;
import dev.assetmanagerd.vm.v1.Save;
import dev.assetmanagerd.vm.v1.Vm;
import dev.assetmanagerd.vm.v1.VmResponse;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Waits for the saves and releases of VMs. A caller deletes its directory after a success, so a
 * wait fails unless the cluster confirms the save. Thread-safe; blocks.
 */
public record SaveAndReleaseWaiter(
    ClusterClient cluster,
    SaveJournal journal,
    UploadQueue uploads,
    VmOwnership ownership,
    ClaimStore claims,
    VmStateReporter reports) {
  /** Answers AwaitVm. */
  public VmResponse await(AwaitVmRequest request) throws IOException {
    String name = FieldChecks.id("name", request.getName());
    String token = VmRequestChecks.ownershipToken(request.getOwnershipToken());
    String id = FieldChecks.optionalId("save_id", request.getSaveId());
    if (request.getReleaseOnly() && !id.isEmpty()) {
      throw ApiErrors.invalid("release_only", "must not be set together with save_id");
    }
    VmResponse.Builder response =
        request.getReleaseOnly()
            ? settled(afterRelease(name))
            : id.isEmpty() ? awaitRun(name, token) : awaitSave(name, id).setSaveId(id);
    return response.setVm(response.getVm().toBuilder().clearSaves()).build();
  }

  private VmResponse.Builder awaitSave(String name, String id) throws IOException {
    Optional<SaveEntry> save = lastSave(name, entry -> entry.getSet().getId().equals(id));
    save.filter(one -> durableSince(one).isEmpty()).ifPresent(this::awaitIfPending);
    VmResponse.Builder response = afterRelease(name);
    if (!save.map(one -> confirms(response.getVm(), one))
        .orElseGet(() -> keepsIntact(response.getVm(), id))) {
      throw unconfirmed(name, id);
    }
    return response;
  }

  /** Waits for the last save of the token's run, or else of this host's last claim. */
  private VmResponse.Builder awaitRun(String name, String given) throws IOException {
    Predicate<Claim> meant = one -> VmOwnership.hasRun(one) && permits(given, one.getId(), 0);
    Predicate<Claim> ofThisVm =
        one -> !given.isEmpty() || one.getGrant().getUid().equals(get(name).getVm().getUid());
    Optional<Claim> claim =
        claim(name).filter(meant).or(() -> claims.lastEnded(name).filter(meant.and(ofThisVm)));
    String token = given.isEmpty() ? claim.map(one -> ofClaim(one.getId())).orElse("") : given;
    Optional<SaveEntry> last =
        lastSave(name, save -> token.isEmpty() || isOfRun(save, token))
            .filter(save -> !token.isEmpty() || !ownership.isOfEarlierVm(save));
    claim.flatMap(ownership::pendingSave).ifPresent(this::awaitIfPending); // of any of its runs
    VmResponse.Builder response =
        last.isPresent() ? awaitSave(name, last.get().getSet().getId()) : afterRelease(name);
    Vm vm = response.getVm();
    boolean stranger = !given.isEmpty() && claim.isEmpty() && last.isEmpty();
    if (given.isEmpty() || stranger || areOfOneClaim(given, vm.getOwnershipToken())) {
      settled(response); // otherwise a later owner does not concern the caller
    }
    // Only the claim, or its orderly end, proves that the journal has lost no later save.
    CreateSetRequest seen =
        lastSave(name, save -> permits(token, save.getSet().getClaim(), 0))
            .orElse(SaveEntry.getDefaultInstance())
            .getSet();
    if (claim.isPresent()
        ? claim.get().getSaveNumber() > seen.getSaveNumber()
            && !keepsIntact(vm, claim.get().getLastSave())
        : stranger
            || ownership.history(name, given.isEmpty() ? 0 : seen.getClaim()).getCutShort()) {
      throw unconfirmed(name, claim.map(Claim::getLastSave).orElse(""));
    }
    journal.pendingOf(name).stream()
        .filter(save -> given.isEmpty() && ownership.isOfEarlierVm(save))
        .forEach(save -> Warnings.add(response, leftBehind(save)));
    return response;
  }

  /** Whether the cluster has registered a save, or a later one of the same run. */
  private boolean confirms(Vm vm, SaveEntry accepted) {
    if (accepted.hasSave() && keepsIntact(vm, accepted.getToken())) {
      return true; // even if it was discarded too late
    }
    SaveEntry save = durableSince(accepted).orElseThrow(() -> UploadQueue.discarded(accepted));
    if (keepsIntact(vm, save.getSet().getId())) {
      return true;
    }
    ClaimHistory history = ownership.history(vm.getName(), save.getSet().getClaim());
    return save.hasSave() && history.getSaveNumber() >= save.getSet().getSaveNumber();
  }

  /** The last durable one among a save and the later ones of its run. */
  private Optional<SaveEntry> durableSince(SaveEntry save) {
    String run = ofRun(save.getSet().getClaim(), save.getRun());
    return lastSave(
            save.getSet().getVm().getName(),
            one -> one.hasDurable() && (one.getNumber() == save.getNumber() || isOfRun(one, run)))
        .filter(one -> one.getNumber() >= save.getNumber());
  }

  private static boolean isOfRun(SaveEntry save, String token) {
    long claim = save.getSet().getClaim();
    return save.hasSave() && List.of(ofClaim(claim), ofRun(claim, save.getRun())).contains(token);
  }

  /** Throws if the VM has the save, but damaged: after a restore, the head does not show that. */
  private static boolean keepsIntact(Vm vm, String id) {
    Optional<Save> save =
        vm.getSavesList().stream().filter(one -> one.getId().equals(id)).findAny();
    save.ifPresent(SaveAndReleaseWaiter::requireIntact);
    return save.isPresent();
  }

  private StatusRuntimeException unconfirmed(String name, String id) throws IOException {
    String why =
        id.isEmpty()
            ? "this agent does not know the last save of the run"
            : "the cluster does not confirm the save " + ApiErrors.quoted(id);
    return claim(name)
        .filter(claim -> !id.isEmpty() && claim.getLastSave().equals(id))
        .map(OwnershipErrors::lastSaveMissing)
        .orElse(
            ErrorReason.SAVE_UNCONFIRMED.error(
                "name: " + why + "; keep the VM's directory", Map.of("save_id", id)));
  }

  static Warning leftBehind(SaveEntry save) {
    return WarningReason.SAVE_LEFT_BEHIND.of(
        "the save \"%1$s\" of a deleted VM stays on this host until you run \"vm discard %1$s\""
            .formatted(save.getSet().getId()),
        Map.of("save_id", save.getSet().getId()));
  }

  private Optional<Claim> claim(String name) throws IOException {
    return ownership.with(name, found -> found);
  }

  private Optional<SaveEntry> lastSave(String name, Predicate<SaveEntry> wanted) {
    return journal.latest(
        entry -> entry.getSet().getVm().getName().equals(name) && wanted.test(entry));
  }

  /** Finishes this host's release, if it has begun one. Returns the VM. */
  private VmResponse.Builder afterRelease(String name) throws IOException {
    if (claim(name).filter(one -> !VmOwnership.isHeld(one)).isPresent()) {
      awaitSaved(name);
      var _ = get(name); // fails in an outage, before the release counts as sent
      reports.sendWhenIdle(name);
    }
    VmResponse.Builder response = get(name).toBuilder();
    requireIntact(response.getVm().getHead());
    return response;
  }

  private static void requireIntact(Save save) {
    if (save.getDamaged()) {
      throw ErrorReason.SAVE_DAMAGED.error(
          "name: the store has lost bytes of the save " + ApiErrors.quoted(save.getId()),
          Map.of("save_id", save.getId()));
    }
  }

  /** Throws if the VM is being released, or runs on a host that did not get it from this one. */
  @CanIgnoreReturnValue
  private VmResponse.Builder settled(VmResponse.Builder response) throws IOException {
    Vm vm = response.getVm();
    Optional<Claim> claim = claim(vm.getName());
    if (vm.getOwner().getReleasing() && claim.filter(VmOwnership::isHeld).isEmpty()) {
      throw ErrorReason.VM_RELEASING.addTo(
          ApiErrors.unchanged(
              "name: the release of the VM by "
                  + VmLocationText.owner(vm.getOwner())
                  + " is under way; call again"),
          VmErrors.values(vm.getOwner()));
    }
    if (!vm.hasOwner() || claim.filter(own -> !ownership.isInDoubt(own)).isPresent()) {
      return response;
    }
    // Only a host that has handed the VM over has something to confirm.
    String why =
        "this agent knows only its own saves, and the VM's owner is "
            + VmLocationText.owner(vm.getOwner());
    if (lastSave(vm.getName(), SaveEntry::hasSave).isEmpty()) {
      throw ErrorReason.NOT_OWNER.error("name: " + why, VmErrors.values(vm.getOwner()));
    }
    return Warnings.add(
        response, WarningReason.OTHER_OWNER.of(why, VmErrors.values(vm.getOwner())));
  }

  /**
   * Waits for the VM's pending saves from PublishSnapshot of 0.4.0, which the cluster would reject
   * after a claim.
   */
  void awaitPublished(String name) {
    for (SaveEntry entry : journal.pendingOf(name)) {
      if (!entry.hasSave()
          && !entry.getConflict()
          && new SaveAncestry(journal).lost(entry).isEmpty()) {
        awaitIfPending(entry);
      }
    }
  }

  /** Waits for the last save of a VM that this host owns. */
  void awaitSaved(String name) throws IOException {
    claim(name).flatMap(ownership::pendingSave).ifPresent(this::awaitIfPending);
  }

  private void awaitIfPending(SaveEntry entry) {
    if (SaveJournal.isPending(entry)) {
      CallScope.current().doing("the save " + entry.getSet().getId() + " is being uploaded");
      var _ = ClusterClient.await(uploads.outcome(entry));
      CallScope.current().done();
    }
  }

  /** The VM as the cluster has it now. */
  VmResponse get(String name) {
    var request = GetVmRequest.newBuilder().setName(name).build();
    return cluster.ask(VmServiceGrpc.getGetVmMethod(), request);
  }
}
