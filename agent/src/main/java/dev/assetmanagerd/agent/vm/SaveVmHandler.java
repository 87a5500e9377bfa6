package dev.assetmanagerd.agent.vm;

import dev.assetmanagerd.agent.save.SaveOutcome;
import dev.assetmanagerd.agent.save.SaveRunner;
import dev.assetmanagerd.agent.save.inventory.SaveCall;
import dev.assetmanagerd.agent.save.upload.UploadQueue;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.manifest.VmRequestChecks;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.model.Warnings;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.vm.v1.SaveRunningVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmResponse;
import dev.assetmanagerd.vm.v1.Vm;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.Optional;

/**
 * The entrance of every save: answers SaveVm and SaveRunningVm. A repeated call gets its answer
 * from {@link SaveReplays}. Any other must come from the VM's owner, and goes to {@link
 * SaveRunner}. Thread-safe; blocks.
 */
public final class SaveVmHandler {
  private static final String RESCUE =
      ". To keep the changes in a directory here, make it a new VM with \"vm create NAME --directory DIR\"";

  private final SaveRunner saves;
  private final SaveReplays replays;
  private final UploadQueue uploads;
  private final ClaimStore claims;
  private final VmOwnership ownership;
  private final SaveAndReleaseWaiter waits;
  private final VmReportSchedule schedule;

  SaveVmHandler(
      SaveRunner saves,
      SaveReplays replays,
      UploadQueue uploads,
      ClaimStore claims,
      VmOwnership ownership,
      SaveAndReleaseWaiter waits,
      VmReportSchedule schedule) {
    this.saves = saves;
    this.replays = replays;
    this.uploads = uploads;
    this.claims = claims;
    this.ownership = ownership;
    this.waits = waits;
    this.schedule = schedule;
  }

  public SaveVmResponse save(SaveVmRequest request, Metadata received) throws IOException {
    return answer(SaveCall.of(request), received);
  }

  public SaveVmResponse saveRunning(SaveRunningVmRequest request, Metadata received)
      throws IOException {
    return answer(SaveCall.of(request), received);
  }

  private SaveVmResponse answer(SaveCall call, Metadata received) throws IOException {
    String name = FieldChecks.id("name", call.request().getName());
    long arrived = System.nanoTime();
    SaveVmResponse.Builder response =
        ownership.with(name, found -> accept(call, found, received, arrived));
    if (call.request().getRelease()) {
      schedule.announceRelease(name).ifPresent(warning -> Warnings.add(response, warning));
    } else {
      schedule.sendSoon(name);
    }
    replays.rememberAnswer(response.getSaveId());
    return response.build();
  }

  private SaveVmResponse.Builder accept(
      SaveCall call, Optional<Claim> found, Metadata received, long arrived) throws IOException {
    UnaryResponses.checkAwaited();
    Optional<SaveVmResponse.Builder> replay =
        replays.findByKey(call, found, arrived, this::responseOf);
    if (replay.isPresent()) {
      return replay.get();
    }
    Claim claim;
    try {
      claim = requireOwner(call.request(), found);
    } catch (StatusRuntimeException e) {
      SaveEntry earlier =
          replays
              .findFinalSave(call, found)
              .orElseThrow(() -> found.isEmpty() ? notOwner(call.request().getName()) : e);
      return Warnings.add(
          responseOf(earlier),
          WarningReason.ALREADY_SAVED.of(
              "an earlier call has already made this save and released the VM"));
    }
    try {
      SaveOutcome outcome = saves.save(call, claim, received);
      return Warnings.add(
          outcome.entry().isPresent() ? responseOf(outcome.entry().get()) : keepHead(call, claim),
          outcome.warnings());
    } catch (StatusRuntimeException e) {
      if (ErrorReason.of(e) == ErrorReason.CLAIM_REJECTED) {
        schedule.checkSoon(claim.getName());
        ownership.dispute(claim);
      }
      throw e;
    } finally {
      uploads.wake();
      claims.flush(claim.getName());
    }
  }

  private SaveVmResponse.Builder responseOf(SaveEntry entry) {
    String name = entry.getSet().getVm().getName();
    var _ = uploads.outcome(entry).thenRun(() -> schedule.sendSoon(name));
    return Warnings.add(
        SaveVmResponse.newBuilder()
            .setSaveId(entry.getToken())
            .setOwnershipToken(OwnershipTokens.ofRun(entry.getSet().getClaim(), entry.getRun()))
            .setDiff(entry.getRequest().getFilesList().stream().anyMatch(SnapshotFile::getDiff)),
        Warnings.of(entry.getResponse()));
  }

  /** Answers a save that has found no change. The journal has no entry that would release it. */
  private SaveVmResponse.Builder keepHead(SaveCall call, Claim claim) throws IOException {
    String run = VmOwnership.tokenOf(claim);
    if (call.request().getRelease()) {
      replays.rememberRelease(call, claim);
      ownership.release(claim);
    }
    return SaveVmResponse.newBuilder().setSaveId(claim.getLastSave()).setOwnershipToken(run);
  }

  private Claim requireOwner(SaveVmRequest request, Optional<Claim> found) throws IOException {
    String name = request.getName();
    Claim claim =
        found
            .filter(VmOwnership::isHeld)
            .orElseThrow(
                () -> OwnershipErrors.notOwner(name, "this host has released it" + RESCUE));
    VmRunLifecycle.requireRun(
        claim, request.getDirectory(), VmRequestChecks.ownershipToken(request.getOwnershipToken()));
    ownership.requireOwn(claim);
    return claim.getDisputed() ? ownership.verify(claim).orElseThrow(() -> notOwner(name)) : claim;
  }

  /** Asks the cluster who owns a VM for which this host has no claim. */
  private StatusRuntimeException notOwner(String name) {
    if (!waits.cluster().isConnected()) {
      return OwnershipErrors.notOwner(name, "this host does not own it");
    }
    Vm vm = waits.get(name).getVm();
    return OwnershipErrors.notOwner(
        name,
        (vm.hasOwner() ? "its owner is " + VmLocationText.owner(vm.getOwner()) : "it has no owner")
            + RESCUE,
        vm.getOwner());
  }
}
