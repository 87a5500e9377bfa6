package dev.assetmanagerd.agent.save;

import static dev.assetmanagerd.agent.save.inventory.SaveMessages.quoting;

import com.google.common.base.Strings;
import dev.assetmanagerd.agent.catalog.ClusterAssetResolver;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.lease.OfflineLeaseQueue;
import dev.assetmanagerd.agent.save.inventory.SaveCall;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryRecords;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.journal.SaveReceipt;
import dev.assetmanagerd.agent.save.upload.UploadQueue;
import dev.assetmanagerd.agent.save.vmm.PausedGuests;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.base.Ulids;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.host.prepare.AssetPreparer;
import dev.assetmanagerd.host.prepare.VmDirectory;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.PlacementException;
import dev.assetmanagerd.storage.place.VmFiles;
import dev.assetmanagerd.text.FileText;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Clock;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Opens the directory for each save, and runs the save. Thread-safe; blocks. */
public final class SaveRunner {
  public final DiffBases bases = new DiffBases();
  public final PausedGuests guests;

  private final AssetPreparer preparation;
  private final SaveJournal journal;
  private final VmDirectoryRecords directories;
  private final FilePlacer placement;
  private final FailPoints failPoints;
  private final Clock clock;
  private final Ulids ids = new Ulids(new SecureRandom());
  private final SavePipeline pipeline;
  private final SaveSpace space;

  /** The directories of the saves in progress, by the name of the VM. */
  private final Map<String, DirectoryRecord> running = new ConcurrentHashMap<>();

  public SaveRunner(
      ClusterClient cluster,
      ClusterAssetResolver assets,
      AssetPreparer preparation,
      SaveJournal journal,
      UploadQueue uploads,
      VmDirectoryRecords directories,
      FilePlacer placement,
      PausedGuests guests,
      FailPoints failPoints,
      Clock clock) {
    this.failPoints = failPoints;
    this.clock = clock;
    this.preparation = preparation;
    this.journal = journal;
    this.directories = directories;
    this.placement = placement;
    this.guests = guests;
    this.space = new SaveSpace(journal.durableSets().cache(), uploads::isUploading);
    this.pipeline =
        new SavePipeline(
            journal, new SavePreflightCheck(cluster, assets, journal), new SaveHeapLimiter());
  }

  /** Saves the VM of a claim. The caller holds the VM's lock. */
  public SaveOutcome save(SaveCall call, Claim claim, Metadata received) {
    DirectoryRecord owner = claim.getDirectory();
    preparation.requireAccess(CallScope.current(), owner.getPath());
    try (SaveSpace.Share share = space.newShare();
        VmFiles directory = placement.open(Path.of(owner.getPath()))) {
      DirectoryRecord record =
          directories
              .find(directory)
              .filter(found -> found.getInstance().equals(owner.getInstance()))
              .orElseThrow(() ->
                  ErrorReason.DIRECTORY_UNUSABLE.error(
                      quoting(
                          "name: the VM %s was prepared in %s, but that directory has been replaced. If it is a copy, run \"vm create NAME --directory DIR\" with these two, and save again",
                          claim.getName(), owner.getPath())));
      return save(new SaveContext(call, claim, record, directory, share, receipt(received)));
    } catch (IOException e) {
      throw explained(e);
    }
  }

  private SaveOutcome save(SaveContext context) throws IOException {
    running.put(context.vm(), context.record());
    try {
      if (context.call().usesVmm()) {
        return new RunningVmSave(context, pipeline, journal, guests, bases, failPoints).run();
      }
      bases.forget(context.vm()); // the caller may have taken a snapshot
      return new StoppedVmSave(context, pipeline, journal, directories).run();
    } catch (PlacementException e) {
      StatusRuntimeException error = explained(e);
      // The directory is open, so what is in the way is one of its files.
      throw e.reason() == PlacementException.Reason.IN_THE_WAY
          ? ErrorReason.FILE_UNREADABLE.addTo(error, Map.of("file", e.fileName()))
          : error;
    } finally {
      running.remove(context.vm());
    }
  }

  /** Whether a call may be copying a VM's files, which the journal does not list yet. */
  public boolean isSaving(String vm) {
    return running.containsKey(vm)
        || running.values().stream()
            .anyMatch(record -> record.getLast().getInfo().getVm().getName().equals(vm));
  }

  private static String fileOf(IOException e) {
    String path =
        e instanceof FileSystemException failure ? Strings.nullToEmpty(failure.getFile()) : "";
    return path.substring(path.lastIndexOf('/') + 1);
  }

  private SaveReceipt receipt(Metadata received) {
    received.discardAll(CallHeaders.SESSION); // a save outlives the session
    return new SaveReceipt(
        ids.next(clock.millis()),
        clock.instant(),
        SaveReceipt.currentCallerKey(),
        OfflineLeaseQueue.keep(
            ClusterClient.passedOn(SetServiceGrpc.getUploadSnapshotMethod(), received)));
  }

  private static StatusRuntimeException explained(IOException e) {
    if (e instanceof PlacementException refusal) {
      return VmDirectory.refused("directory", refusal);
    }
    if (e instanceof NoSuchFileException missing) {
      return ErrorReason.FILE_NOT_FOUND.error(
          "directory: "
              + missing.getFile()
              + " does not exist; write it, correct its name, or name it in omit (--omit). If a VM's directory has moved, run \"vm create NAME --directory DIR\"",
          Map.of("file", fileOf(e)));
    }
    return ErrorReason.FILE_UNREADABLE.error(
        (e instanceof AccessDeniedException
                ? "files: this agent may not read or copy them; for those of another user, it needs CAP_DAC_OVERRIDE: "
                : "files: cannot copy them to the cache: ")
            + FileText.describe(e),
        Map.of("file", fileOf(e)));
  }
}
