package dev.assetmanagerd.agent.vm;

import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.save.SaveOutcome;
import dev.assetmanagerd.agent.save.SaveRunner;
import dev.assetmanagerd.agent.save.inventory.SaveCall;
import dev.assetmanagerd.agent.save.inventory.VmDirectories;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryRecords;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.upload.UploadQueue;
import dev.assetmanagerd.agent.v1.AnsweredCall;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.call.CallScope;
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
 * Answers SaveVm and SaveRunningVm. It checks that the caller owns the VM, and recognises a
 * repeated call. Thread-safe; blocks.
 */
public record SaveVmHandler(
    SaveRunner saves,
    SaveJournal journal,
    UploadQueue uploads,
    ClusterClient cluster,
    ClaimStore claims,
    VmDirectoryRecords records,
    VmDirectories directories,
    VmOwnership ownership,
    IdempotentResponseStore calls,
    SaveAndReleaseWaiter waits,
    VmReportSchedule schedule,
    AnsweredSaves answered) {
  private static final String RESCUE =
      ". To keep the changes in a directory here, make it a new VM with \"vm create NAME --directory DIR\"";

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
    answered.answering(response.getSaveId());
    return response.build();
  }

  private SaveVmResponse.Builder accept(
      SaveCall call, Optional<Claim> found, Metadata received, long arrived) throws IOException {
    UnaryResponses.checkAwaited();
    Optional<SaveVmResponse.Builder> replay = replay(call, found, arrived);
    if (replay.isPresent()) {
      return replay.get();
    }
    Claim claim;
    try {
      claim = requireOwner(call.request(), found);
    } catch (StatusRuntimeException e) {
      SaveEntry earlier =
          finalSave(call, found)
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
      AnsweredCall.Builder answer = AnsweredCall.newBuilder().setOwnershipToken(run);
      answer.getVmBuilder().setSaveId(claim.getLastSave());
      keyOf(call).ifPresent(key -> calls.put(key, answer.build()));
      ownership.release(claim);
    }
    return SaveVmResponse.newBuilder().setSaveId(claim.getLastSave()).setOwnershipToken(run);
  }

  private static Optional<String> keyOf(SaveCall call) {
    return IdempotentResponseStore.keyOf(CallScope.current(), call.request());
  }

  /** The answer to an earlier call with this idempotency key. */
  private Optional<SaveVmResponse.Builder> replay(
      SaveCall call, Optional<Claim> found, long arrived) throws IOException {
    Optional<String> run = found.filter(VmOwnership::isHeld).map(VmOwnership::tokenOf);
    Optional<SaveEntry> earlier = saves.repeated(call);
    Optional<SaveVmResponse.Builder> answer =
        earlier
            .map(this::responseOf)
            .or(() ->
                keyOf(call)
                    .flatMap(calls::find)
                    // If its run still lasts, that call has failed before the release.
                    .filter(kept -> !run.equals(Optional.of(kept.getOwnershipToken())))
                    .map(kept ->
                        SaveVmResponse.newBuilder()
                            .setSaveId(kept.getVm().getSaveId())
                            .setOwnershipToken(kept.getOwnershipToken())));
    if (answer.isPresent()) {
      // A success would make the caller believe that the present run is saved.
      if (run.filter(token -> !token.equals(answer.get().getOwnershipToken())).isPresent()) {
        throw OwnershipErrors.runHasEnded(call.request().getName());
      }
      // So would a success for a key that is reused within the run.
      if (run.isPresent()
          && earlier.isPresent()
          && answered.wasAnsweredBefore(earlier.get().getToken(), arrived)
          && isOutdated(earlier.get(), found.orElseThrow())) {
        throw OwnershipErrors.keyIsUsed(earlier.get().getToken());
      }
      CallScope.current().replayed();
    }
    return answer;
  }

  /** Whether the VM may have changed since a save of its present run. A running guest has. */
  private boolean isOutdated(SaveEntry save, Claim claim) throws IOException {
    return !save.getSocket().isEmpty()
        || !claim.getLastSave().equals(save.getToken())
        || hasRunSince(save);
  }

  /** Finds the save with which the same request has already ended its run. */
  private Optional<SaveEntry> finalSave(SaveCall call, Optional<Claim> found) throws IOException {
    SaveVmRequest request = call.request();
    Optional<SaveEntry> save =
        journal
            .latest(entry -> request.getRelease() && call.isRepeatOf(entry))
            .filter(entry -> !entry.getDiscarded() && !entry.getConflict());
    if (save.isEmpty() || hasRunSince(save.get())) {
      return Optional.empty();
    }
    if (!request.getOwnershipToken().isEmpty()) {
      return save;
    }
    // Without a token, the caller may mean a later run. A new idempotency key says that it does.
    if (CallScope.current().idempotencyKey().isPresent()) {
      return Optional.empty();
    }
    String id = save.get().getToken();
    if (found.filter(VmOwnership::isActive).isPresent()) {
      return save.filter(
          any -> VmOwnership.isReleased(found.get()) && found.get().getLastSave().equals(id));
    }
    if (!cluster.isConnected()) {
      return Optional.empty();
    }
    Vm vm = waits.get(request.getName()).getVm();
    boolean otherOwner =
        vm.hasOwner()
            && !OwnershipTokens.permits(vm.getOwnershipToken(), save.get().getSet().getClaim(), 0);
    return save.filter(any -> !otherOwner && vm.getHead().getId().equals(id));
  }

  /**
   * Whether a directory has changed since this save. Answering a new call with this save would then
   * make the caller believe that the changes are saved.
   */
  private boolean hasRunSince(SaveEntry save) throws IOException {
    for (DirectoryRecord record : records.all()) {
      if (record.getLast().getPublication().equals(save.getToken())
          && !record.getPrepared().getId().equals(save.getToken())
          && directories.current(record).isPresent()
          && directories.hasUnsaved(record, save.getSave().getFilesList())) {
        return true;
      }
    }
    return false;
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
    if (!cluster.isConnected()) {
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
