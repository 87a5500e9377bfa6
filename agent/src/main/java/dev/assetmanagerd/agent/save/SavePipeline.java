package dev.assetmanagerd.agent.save;

import dev.assetmanagerd.agent.save.capture.CaptureEstimate;
import dev.assetmanagerd.agent.save.capture.EarlierSaveReader;
import dev.assetmanagerd.agent.save.capture.SaveCapture;
import dev.assetmanagerd.agent.save.capture.SourceFacts;
import dev.assetmanagerd.agent.save.inventory.SaveInput;
import dev.assetmanagerd.agent.save.journal.CapturedSave;
import dev.assetmanagerd.agent.save.journal.JournalEntryBuilder;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles;
import dev.assetmanagerd.agent.save.journal.SaveAncestry;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.journal.SaveReceipt;
import dev.assetmanagerd.agent.save.pack.UploadDiskReservation;
import dev.assetmanagerd.agent.save.validate.SavePlan;
import dev.assetmanagerd.agent.save.validate.SaveValidator;
import dev.assetmanagerd.agent.save.validate.SaveWithAncestors;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.base.DiskSpace;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.storage.cache.CacheFullException;
import dev.assetmanagerd.storage.file.DiskFailure;
import dev.assetmanagerd.storage.place.VmFiles;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Semaphore;

/**
 * Takes a save from its inventory to the journal: validate, capture, accept. It rejects all that it
 * can at once, because an accepted save must become durable. Thread-safe, but the caller holds the
 * VM's lock.
 */
final class SavePipeline {
  /** Further saves wait before they copy anything. */
  private static final int MAX_COPYING = 32;

  private final SaveJournal journal;
  private final Admission admission;
  private final SaveHeapLimiter heap;
  private final Semaphore copying = new Semaphore(MAX_COPYING, true);

  SavePipeline(SaveJournal journal, Admission admission, SaveHeapLimiter heap) {
    this.journal = journal;
    this.admission = admission;
    this.heap = heap;
  }

  /** The cluster's quotas, limits and roles. The checks throw if it rejects the save. */
  interface Admission {
    /** Takes an upper limit of the data in each new file. */
    Verdict checkEstimate(SaveEntry entry, Map<String, Long> dataBytes);

    /** Writes the packs to learn their exact sizes, and returns them. */
    Variant checkPacks(SaveEntry entry, PendingSaveFiles files) throws IOException;
  }

  /**
   * @param nearLimit whether the save fits only if it compresses well
   */
  record Verdict(CheckSnapshotResponse answer, boolean nearLimit) {}

  /**
   * When this returns, the save survives a power cut.
   *
   * @param reserved on the cache's file system, for the copies and packs
   * @param copied runs once the files that the guest can change are no longer needed. If it throws,
   *     there is no save
   */
  SaveEntry run(
      VmFiles directory,
      SavePlan plan,
      SourceFacts facts,
      SaveReceipt receipt,
      DiskSpace reserved,
      Runnable copied)
      throws IOException {
    SaveEntry planned = JournalEntryBuilder.planned(receipt, plan);
    PendingSaveFiles files = journal.begin(receipt.token(), planned.getSet().getId());
    files.reservations.useDisk(reserved);
    try {
      Verdict verdict;
      CapturedSave save;
      var space = new UploadDiskReservation(journal, planned, files);
      try (var capture = new SaveCapture(journal, directory, plan, facts, files, space)) {
        try (Turn _ = awaitTurn(directory, plan)) {
          verdict = admission.checkEstimate(planned, capture.linkParents());
          capture.copyWhilePaused();
        }
        // This may wait for a VMM, which must not delay other saves.
        copied.run();
        if (!facts.finished().isEmpty()) {
          try (Turn _ = awaitTurn(directory, plan)) {
            capture.copyTheRest();
          }
        }
        save = capture.result();
      }
      return journal.accept(entry(planned, save, verdict), files);
    } catch (IOException | RuntimeException e) {
      if (journal.find(planned.getToken()).isEmpty()) { // otherwise the files are the journal's
        discard(files, e);
      }
      throw e;
    }
  }

  /** Measures the disk space that {@link #run} would need for some files of a running guest. */
  long estimate(VmFiles directory, DirectoryRecord record, Set<String> names) throws IOException {
    Runnable releaseHeap = heap.acquire(directory, List.of());
    try {
      return new CaptureEstimate(journal, record).bytesFor(directory, names);
    } finally {
      releaseHeap.run();
    }
  }

  /** A save's share of the memory and the disk for copying. */
  private interface Turn extends AutoCloseable {
    @Override
    void close();
  }

  private Turn awaitTurn(VmFiles directory, SavePlan plan) throws IOException {
    Runnable releaseHeap = heap.acquire(directory, plan.input().requested());
    copying.acquireUninterruptibly();
    return () -> {
      copying.release();
      releaseHeap.run();
    };
  }

  /**
   * Deletes the files of a failed save, and throws a clearer error if the cause is a lack of space.
   */
  private void discard(PendingSaveFiles files, Exception cause) {
    boolean full =
        cause instanceof CacheFullException
            || (cause instanceof IOException failure
                && DiskFailure.of(failure, files.directory(), 0) == DiskFailure.NO_SPACE);
    files.release();
    if (full) {
      throw noSpace(cause);
    }
  }

  SavePlan validate(VmFiles directory, SaveInput input) throws IOException {
    SaveWithAncestors history = history(input);
    journal.requireCapacityAfter(history.parent());
    journal.requireCapacityFor(input.set().getId());
    return SaveValidator.plan(
        history, new EarlierSaveReader(journal, directory).differentLinks(history));
  }

  private SaveWithAncestors history(SaveInput input) {
    if (!SaveWithAncestors.continuesRecord(input)) {
      return SaveWithAncestors.begin(input);
    }
    DirectoryRecord record = input.record();
    KnownSet parent = journal.current(record.getLast());
    return new SaveWithAncestors(
        input, parent, record.hasPrepared() ? journal.current(record.getPrepared()) : parent);
  }

  private SaveEntry entry(SaveEntry planned, CapturedSave save, Verdict verdict)
      throws IOException {
    SaveEntry entry =
        JournalEntryBuilder.captured(planned, save, verdict.answer(), new SaveAncestry(journal));
    // Packs can be written only once their base is durable.
    return (verdict.nearLimit() && journal.pending(entry.getParent().getId()).isEmpty())
        ? JournalEntryBuilder.withPacks(entry, admission.checkPacks(entry, save.files()))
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
