package dev.assetmanagerd.agent.snapshot;

import dev.assetmanagerd.agent.snapshot.capture.Capture;
import dev.assetmanagerd.agent.snapshot.capture.Comparer;
import dev.assetmanagerd.agent.snapshot.inventory.SaveInput;
import dev.assetmanagerd.agent.snapshot.inventory.SaveRequest;
import dev.assetmanagerd.agent.snapshot.journal.CapturedSave;
import dev.assetmanagerd.agent.snapshot.journal.Lineage;
import dev.assetmanagerd.agent.snapshot.journal.NewEntries;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles;
import dev.assetmanagerd.agent.snapshot.journal.Receipt;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.snapshot.pack.UploadSpace;
import dev.assetmanagerd.agent.snapshot.validate.SavePlan;
import dev.assetmanagerd.agent.snapshot.validate.Validation;
import dev.assetmanagerd.agent.snapshot.validate.VmHistory;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.storage.cache.CacheFullException;
import dev.assetmanagerd.storage.file.DiskFailure;
import dev.assetmanagerd.storage.place.VmFiles;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Takes a save from its inventory to the journal: validate, capture, accept. It rejects all that it
 * can while the VM is still paused, because an accepted save must become durable. Thread-safe, but
 * the caller holds the lock of the VM's directory.
 */
final class SavePipeline {
  /** The cluster's quotas, limits and roles. The checks throw if it rejects the save. */
  interface Admission {
    /** Whether the cluster's format level allowed layered packs when it was last heard from. */
    boolean acceptsLayers();

    /** Takes an upper limit of the data in each new file. */
    Verdict checkEstimate(Publication entry, Map<String, Long> dataBytes);

    /** Writes the packs to learn their exact sizes, and returns them. */
    Variant checkPacks(Publication entry, PendingFiles files) throws IOException;
  }

  /**
   * @param nearLimit whether the save fits only if it compresses well
   */
  record Verdict(CheckSnapshotResponse answer, boolean nearLimit) {}

  private final SnapshotJournal journal;
  private final Admission admission;
  private final UnfinishedSaves unfinished;
  private final Function<SaveRequest, KnownSet> namedParents;

  /**
   * @param namedParents looks up the parent that a request names
   */
  SavePipeline(
      SnapshotJournal journal,
      Admission admission,
      UnfinishedSaves unfinished,
      Function<SaveRequest, KnownSet> namedParents) {
    this.journal = journal;
    this.admission = admission;
    this.unfinished = unfinished;
    this.namedParents = namedParents;
  }

  /** When this returns, the save survives a power cut. */
  Publication run(VmFiles directory, SaveInput input, Receipt receipt) throws IOException {
    Optional<UnfinishedSaves.Unfinished> earlier = unfinished.take(input);
    if (earlier.isPresent()) {
      CapturedSave save = earlier.get().save();
      Publication planned =
          NewEntries.planned(receipt.withToken(earlier.get().token()), save.plan());
      // The cluster is asked again, because the VM may have another owner by now.
      return accept(input, planned, save, () -> admission.checkEstimate(planned, save.dataBytes()));
    }
    SavePlan plan = validate(directory, input);
    Publication planned = NewEntries.planned(receipt, plan);
    PendingFiles files = journal.begin(receipt.token(), planned.getSet().getId());
    Verdict verdict;
    CapturedSave save;
    try (Capture capture =
        new Capture(
            journal,
            directory,
            plan,
            files,
            new UploadSpace(journal, planned, files, admission.acceptsLayers()))) {
      verdict = admission.checkEstimate(planned, capture.linkParents());
      save = capture.copy();
    } catch (IOException | RuntimeException e) {
      discard(files, e);
      throw e;
    }
    return accept(input, planned, save, () -> verdict);
  }

  /**
   * Hands the copy to the journal. If the caller has timed out, it is kept for the retry instead.
   */
  private Publication accept(
      SaveInput input, Publication planned, CapturedSave save, Supplier<Verdict> verdict)
      throws IOException {
    try {
      return journal.accept(entry(planned, save, verdict.get()), save.files());
    } catch (IOException | RuntimeException e) {
      if (journal.find(planned.getToken()).isPresent()) {
        throw e; // it is accepted, so the files are the journal's
      }
      if (e instanceof StatusRuntimeException && !Answers.isAwaited()) {
        unfinished.keep(new UnfinishedSaves.Unfinished(planned.getToken(), input, save));
      } else {
        discard(save.files(), e);
      }
      throw e;
    }
  }

  /**
   * Deletes the files of a failed save, and throws a clearer error if the cause is a lack of space.
   */
  private void discard(PendingFiles files, Exception cause) {
    boolean full =
        cause instanceof CacheFullException
            || (cause instanceof IOException failure
                && DiskFailure.of(failure, files.directory(), 0) == DiskFailure.NO_SPACE);
    files.release();
    if (full) {
      unfinished.discardAll(); // so that the retry has their space
      throw noSpace(cause);
    }
  }

  private SavePlan validate(VmFiles directory, SaveInput input) throws IOException {
    Validation.checkFields(input.request());
    VmHistory history = history(input);
    journal.requireRoomAfter(history.parent());
    journal.requireRoomFor(input.request().set().getId());
    input.requireReadable(directory);
    return Validation.plan(history, Comparer.compare(journal, directory, history));
  }

  private VmHistory history(SaveInput input) {
    if (!VmHistory.continuesRecord(input)) {
      return VmHistory.begin(
          input,
          Optional.of(input.request())
              .filter(request -> !request.parent().isEmpty())
              .map(namedParents));
    }
    DirectoryRecord record = input.record();
    KnownSet parent = journal.current(record.getLast());
    return new VmHistory(
        input, parent, record.hasPrepared() ? journal.current(record.getPrepared()) : parent);
  }

  private Publication entry(Publication planned, CapturedSave save, Verdict verdict)
      throws IOException {
    Publication entry = NewEntries.captured(planned, save, verdict.answer(), new Lineage(journal));
    // Packs can be written only once their base is durable.
    return (verdict.nearLimit() && journal.pending(entry.getParent().getId()).isEmpty())
        ? NewEntries.withPacks(entry, admission.checkPacks(entry, save.files()))
        : entry;
  }

  private StatusRuntimeException noSpace(Exception cause) {
    int pending = journal.pending().size();
    return ErrorReason.HOST_FULL.error(
        "files: MAX_CACHE_SIZE or the disk of the cache leaves no room for the files of"
            + " this save: "
            + cause.getMessage()
            + (pending == 0
                ? ""
                : ". Saves that wait for their upload take space too; \"vm pending\" lists these "
                    + pending));
  }
}
