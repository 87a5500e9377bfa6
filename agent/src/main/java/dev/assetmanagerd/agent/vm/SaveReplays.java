package dev.assetmanagerd.agent.vm;

import dev.assetmanagerd.agent.save.inventory.SaveCall;
import dev.assetmanagerd.agent.save.inventory.VmDirectories;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryRecords;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.journal.SaveReceipt;
import dev.assetmanagerd.agent.save.upload.UploadQueue;
import dev.assetmanagerd.agent.v1.AnsweredCall;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmResponse;
import dev.assetmanagerd.vm.v1.Vm;
import java.io.IOException;
import java.time.Clock;
import java.util.Optional;
import java.util.function.Function;

/**
 * Recognises a call that repeats an earlier save, and gives it that save's answer. The journal has
 * the saves by their idempotency keys, {@link IdempotentResponseStore} has the releases that made
 * no new save, and {@link AnsweredSaves} says which answers were sent. Thread-safe, but the caller
 * holds the VM's lock; blocks.
 */
final class SaveReplays {
  private final SaveJournal journal;
  private final IdempotentResponseStore calls;
  private final AnsweredSaves answered;
  private final VmDirectoryRecords records;
  private final VmDirectories directories;
  private final SaveAndReleaseWaiter waits;
  private final Clock clock;

  SaveReplays(
      SaveJournal journal,
      IdempotentResponseStore calls,
      AnsweredSaves answered,
      VmDirectoryRecords records,
      VmDirectories directories,
      SaveAndReleaseWaiter waits,
      Clock clock) {
    this.journal = journal;
    this.calls = calls;
    this.answered = answered;
    this.records = records;
    this.directories = directories;
    this.waits = waits;
    this.clock = clock;
  }

  /** Records that the current call is being answered with a save. */
  void rememberAnswer(String saveId) {
    answered.answering(saveId);
  }

  /** Records a release that keeps the VM's head, and so has no entry in the journal. */
  void rememberRelease(SaveCall call, Claim claim) {
    AnsweredCall.Builder answer =
        AnsweredCall.newBuilder().setOwnershipToken(VmOwnership.tokenOf(claim));
    answer.getVmBuilder().setSaveId(claim.getLastSave());
    keyOf(call).ifPresent(key -> calls.put(key, answer.build()));
  }

  /**
   * Returns the answer to an earlier call with this idempotency key.
   *
   * @param arrived the {@link System#nanoTime} at which this call arrived
   */
  Optional<SaveVmResponse.Builder> findByKey(
      SaveCall call,
      Optional<Claim> found,
      long arrived,
      Function<SaveEntry, SaveVmResponse.Builder> responseOf)
      throws IOException {
    Optional<String> run = found.filter(VmOwnership::isHeld).map(VmOwnership::tokenOf);
    Optional<SaveEntry> earlier = findInJournal(call);
    Optional<SaveVmResponse.Builder> answer =
        earlier
            .map(responseOf)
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

  /** Returns what an earlier call with this idempotency key has got. */
  private Optional<SaveEntry> findInJournal(SaveCall call) {
    Optional<SaveEntry> before = journal.withKey(SaveReceipt.currentCallerKey(), clock.instant());
    before.ifPresent(entry -> {
      if (!call.isRepeatOf(entry)) {
        throw ApiErrors.invalid("header Idempotency-Key", "was used for another request");
      }
      if (entry.getDiscarded()) {
        throw UploadQueue.discarded(entry);
      }
    });
    return before;
  }

  private static Optional<String> keyOf(SaveCall call) {
    return IdempotentResponseStore.keyOf(CallScope.current(), call.request());
  }

  /**
   * Whether a call of SaveVm has other files than this earlier save of the present run, and so is
   * another request. A call of SaveRunningVm brings no files, and its guest has always run since,
   * so a repeat after a lost answer looks like any other repeat.
   */
  private boolean isOutdated(SaveEntry save, Claim claim) throws IOException {
    return save.getSocket().isEmpty()
        && (!claim.getLastSave().equals(save.getToken()) || hasRunSince(save));
  }

  /** Finds the save with which the same request has already ended its run. */
  Optional<SaveEntry> findFinalSave(SaveCall call, Optional<Claim> found) throws IOException {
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
    if (!waits.cluster().isConnected()) {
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
}
