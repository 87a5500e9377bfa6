package dev.assetmanagerd.agent.save;

import static dev.assetmanagerd.agent.save.inventory.SaveMessages.quoting;
import static dev.assetmanagerd.agent.save.inventory.SaveMessages.rejected;

import dev.assetmanagerd.agent.save.capture.EarlierSaveReader;
import dev.assetmanagerd.agent.save.capture.SourceFacts;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.inventory.SaveFile;
import dev.assetmanagerd.agent.save.inventory.SaveInput;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryRecords;
import dev.assetmanagerd.agent.save.inventory.VmFileInfo;
import dev.assetmanagerd.agent.save.inventory.VmFileInfo.Trait;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.validate.PlannedSaveFile;
import dev.assetmanagerd.agent.save.validate.SavePlan;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Saves the files that are in a VM's directory, for SaveVm. */
record StoppedVmSave(
    SaveContext context, SavePipeline pipeline, SaveJournal journal, VmDirectoryRecords records) {

  private static final Duration CLOSE_POLL = Duration.ofMillis(50);

  /** A socket outlasts its close until the thread that accepts on it has run again. */
  private static final int SOCKET_POLLS = 40;

  SaveOutcome run() throws IOException {
    SaveVmRequest request = context.call().request();
    for (SnapshotFile file : request.getFilesList()) {
      if (file.getDiff()) {
        throw rejected(
            ErrorReason.SNAPSHOT_UNVERIFIED,
            "files: %s is a diff, and the agent cannot know what it is based on. Let the agent take the snapshot, with SaveRunningVm (--socket PATH --allow-diff)",
            file.getName());
      }
    }
    SaveSpace.Share space = context.space();
    if (!space.tryReserve(context.directory(), /* memoryBytes= */ 0, /* copiesAll= */ false)) {
      space.await(context.directory(), () -> 0); // a late failure pauses no guest
    }
    SaveInput input = context.read(request.getFilesList());
    SavePlan plan = pipeline.validate(context.directory(), input);
    if (request.getRelease() || !request.getAssumeConsistent()) {
      requireStopped(input);
    }
    if (!request.getAssumeConsistent()) {
      requireNoVmm(input);
    }
    Optional<SaveOutcome> unchanged =
        input.vmmFiles().isEmpty() ? keepPausedHead(input, plan) : Optional.empty();
    if (unchanged.isPresent()) {
      return unchanged.get();
    }
    UnaryResponses.checkAwaited();
    return SaveContext.toTheEnd(() ->
        SaveOutcome.of(
            pipeline.run(
                context.directory(),
                plan,
                SourceFacts.NONE,
                context.receipt(),
                space.inCache,
                () -> {})));
  }

  private void requireStopped(SaveInput input) throws IOException {
    boolean vouchedFor = context.call().request().getAssumeConsistent();
    for (SaveFile disk : input.with(VmFileRole.DISK)) {
      // A shared file is open in other VMs.
      if (!disk.source().is(Trait.WRITABLE) && disk.source().is(Trait.HARD_LINKED)) {
        continue;
      }
      VmFile.Use use = context.directory().file(disk.source().name()).awaitClose();
      if (use == VmFile.Use.OPEN) {
        throw rejected(
            ErrorReason.VM_RUNNING,
            "name: a process has the disk %s open, so the guest may still write to it. Save a running VM with SaveRunningVm (--socket PATH), or end its VMM first",
            disk.source().name());
      }
      if (use == VmFile.Use.UNKNOWN && !vouchedFor) {
        throw rejected(
            ErrorReason.VM_RUNNING,
            "name: this agent cannot tell whether a process has the disk %s open; that needs CAP_LEASE and a local file system. Save a running VM with SaveRunningVm (--socket PATH). If its VMM has ended, set assume_consistent (--assume-consistent)",
            disk.source().name());
      }
    }
  }

  /**
   * A guest can run without any of its writable disks. Closed disks show that it has stopped only
   * if it has written to one; otherwise any listener in the directory may be its VMM. The socket of
   * the last save is known to be a VMM's, so it always counts.
   */
  private void requireNoVmm(SaveInput input) throws IOException {
    Path owner = Path.of(input.record().getPath());
    Optional<Path> known =
        journal
            .find(input.record().getLast().getPublication())
            .map(last -> owner.resolve(last.getSocket()).normalize());
    boolean written = input.with(VmFileRole.DISK).stream().anyMatch(disk -> isWritten(disk, input));
    int polls = 0;
    for (String entry : input.inventory().others()) {
      while (true) {
        Optional<String> socket =
            context.directory().socketsWithListener(entry).stream()
                .filter(path -> !written || known.equals(Optional.of(owner.resolve(path))))
                .findFirst();
        if (socket.isEmpty()) {
          break;
        }
        if (polls++ >= SOCKET_POLLS || !Await.pause(CLOSE_POLL)) {
          throw rejected(
              ErrorReason.VM_RUNNING,
              "name: a process listens on the socket %s, so the guest may still run, although none of the VM's disks is open. Save a running VM with SaveRunningVm (--socket PATH), or end its VMM first. If that process is no VMM, set assume_consistent (--assume-consistent)",
              socket.get());
        }
      }
    }
  }

  /** Since the last prepare or save. A file that was added or replaced is the caller's work. */
  private static boolean isWritten(SaveFile disk, SaveInput input) {
    VmFileInfo file = disk.source();
    return !input.inventory().isSaved(file.name())
        && (file.isSameFileAs(input.record().getPlacedMap().get(file.name()))
            || file.isSameFileAs(input.record().getPublishedMap().get(disk.name())));
  }

  /** A new save of the same disks would only lose the memory of a paused guest. */
  private Optional<SaveOutcome> keepPausedHead(SaveInput input, SavePlan plan) throws IOException {
    SaveVmRequest request = context.call().request();
    KnownSet head = plan.parent();
    var vmmFiles = VmFileRole.vmmFiles(head.getVariant(), head.getInfo().getNote());
    // An adopted VM has no head that could stay.
    boolean neverSaved =
        context.claim().getLastSave().isEmpty() && context.claim().getSaveNumber() == 0;
    if (vmmFiles.isEmpty()
        || !(neverSaved || head.getId().equals(context.claim().getLastSave()))
        || journal.find(head.getPublication()).filter(SaveEntry::getDamaged).isPresent()
        || request.getOmitList().stream()
            .anyMatch(name -> JournalMessages.file(head, name).isPresent())) {
      return Optional.empty();
    }
    DirectoryRecord record = input.record();
    List<Warning> warnings = new ArrayList<>();
    for (PlannedSaveFile file : plan.files()) {
      if (file.kind() == PlannedSaveFile.Kind.INHERITED) {
        continue;
      }
      VmFileInfo source = input.inventory().find(file.source()).orElseThrow();
      boolean asPrepared = source.isUnchangedSince(record.getPlacedMap().get(file.name()));
      boolean same =
          new EarlierSaveReader(journal, context.directory())
              .isSame(head, file)
              .orElse(
                  asPrepared || source.isUnchangedSince(record.getPublishedMap().get(file.name())));
      // What only the prepare has added, such as new settings, is not worth the guest's memory.
      boolean fromPrepare =
          file.name().equals(VmSettingsFile.NAME)
              || (asPrepared && JournalMessages.file(head, file.name()).isEmpty());
      if (!same && !fromPrepare) {
        return Optional.empty();
      }
      if (!same) {
        warnings.add(
            WarningReason.CHANGES_DISCARDED.of(
                quoting(
                    "the guest has not run, so its last save stays the head, without the new %s of this prepare",
                    file.name()),
                Map.of("file", file.name())));
      }
    }
    if (neverSaved) {
      String file = Collections.min(vmmFiles);
      throw ErrorReason.FILE_NOT_SAVED.error(
          quoting(
              "files: no disk has changed since the paused save %s, and this save would lose its memory. To keep it, adopt a directory in which that save has just been prepared, and save its memory and state with assume_consistent (--assume-consistent). To boot instead, name %s in omit (--omit)",
              head.getId(), file),
          Map.of("file", file));
    }
    if (!request.getCheckpoint().isEmpty()) {
      throw ApiErrors.invalid(
          "checkpoint",
          request.getCheckpoint(),
          quoting(
              "needs a new save, but no disk has changed since the paused save %s. Resume the VM, and save it with SaveRunningVm (--socket PATH)",
              head.getId()));
    }
    records.put(record.toBuilder().putAllPublished(input.stamps()).build());
    return Optional.of(new SaveOutcome(Optional.empty(), warnings));
  }
}
