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
import dev.assetmanagerd.agent.snapshot.validate.SavePlan;
import dev.assetmanagerd.agent.snapshot.validate.Validation;
import dev.assetmanagerd.agent.snapshot.validate.VmHistory;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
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

/**
 * Takes a save from its inventory to the journal: validate, capture, accept. It rejects all that it
 * can while the VM is still paused, because an accepted save must become durable. Thread-safe, but
 * the caller holds the lock of the VM's directory.
 */
final class SavePipeline {
  /** The cluster's quotas, limits and roles. Both methods throw if it rejects the save. */
  interface Admission {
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
    String token = earlier.map(UnfinishedSaves.Unfinished::token).orElse(receipt.token());
    CapturedSave save = earlier.map(UnfinishedSaves.Unfinished::save).orElse(null);
    SavePlan plan = save == null ? validate(directory, input) : save.plan();
    Publication planned = NewEntries.planned(receipt.withToken(token), plan);
    PendingFiles files =
        save == null ? journal.begin(token, planned.getSet().getId()) : save.files();
    boolean keepForRetry = false;
    try (Capture capture = new Capture(journal, directory, plan, files)) {
      // A retry asks again, because the VM may have changed its owner meanwhile.
      Verdict verdict =
          admission.checkEstimate(planned, save == null ? capture.linkParents() : save.dataBytes());
      if (save == null) {
        save = capture.copy();
      }
      return journal.accept(entry(planned, save, verdict), files);
    } catch (StatusRuntimeException e) {
      if (save != null && !Answers.isAwaited() && journal.find(token).isEmpty()) {
        keepForRetry = true;
        unfinished.keep(new UnfinishedSaves.Unfinished(token, input, save));
      }
      throw e;
    } catch (IOException e) {
      if (e instanceof CacheFullException
          || DiskFailure.of(e, files.directory(), 0) == DiskFailure.NO_SPACE) {
        unfinished.discardAll(); // so that the retry has their space
        throw noSpace(e);
      }
      throw e;
    } finally {
      if (!keepForRetry && journal.find(token).isEmpty()) {
        files.release();
      }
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

  private StatusRuntimeException noSpace(IOException cause) {
    int pending = journal.pending().size();
    return ApiErrors.resourceExhausted(
        "files: MAX_CACHE_SIZE or the disk of the cache leaves no room for them: "
            + cause.getMessage()
            + (pending == 0
                ? ""
                : ". Saves that wait for their upload take space too; \"vm pending\" lists these "
                    + pending));
  }
}
