package dev.assetmanagerd.vm.recovery;

import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.FingerprintSet;
import dev.assetmanagerd.store.StoreOwnerMarkers;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.store.StoredBackupName;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The part of a store move that concerns recovery. The target gets the recovery records before the
 * cluster switches to it, and the source keeps a pointer to the target. Blocks.
 */
public record RecoveryRecordMover(
    StoreOwnership ownership,
    VmReconciler reconciler,
    BlobStore source,
    BlobStore target,
    String targetName) {
  private static final Logger log = LoggerFactory.getLogger(RecoveryRecordMover.class);

  /** The second round is short, and copies what has changed during the first. */
  private static final int ROUNDS = 2;

  /**
   * Throws if the move would leave VMs behind, or lead into another cluster's store. A cluster that
   * has yet to recover may only follow an earlier move, and then has to recover in the target.
   */
  public void checkBegin() throws IOException {
    Optional<String> refusal = ownership.look();
    StoreOwnerMarkers there = StoreOwnerMarkers.read(target.files());
    Optional<String> owner = there.owner();
    if (refusal.isPresent() && (owner.isEmpty() || hasWrongSource())) {
      throw ApiErrors.failedPrecondition(refusal.get());
    }
    List<String> ours = new ArrayList<>(ownership.markers().names());
    ours.addAll(ownership.identity().expectedMarkers());
    // A backup from before markers existed knows none.
    boolean follows = refusal.isPresent() && (ours.isEmpty() || there.hasAny(ours));
    if (owner.isPresent() && !ours.contains(owner.get()) && !follows) {
      throw ApiErrors.failedPrecondition(
          "NEXT_STORE_FILE: "
              + targetName
              + " belongs to "
              + there.describe(owner.get())
              + ", which would delete the moved blobs; choose an unused directory or prefix");
    }
  }

  /** Whether this node would take all blobs for lost. A restored cluster may lack its old store. */
  public boolean hasWrongSource() {
    return ownership.identity().mismatch().isPresent()
        && ownership.recorded().filter(ownership::hasMarker).isPresent();
  }

  /** Copies the records. This may find VMs whose blobs the move has yet to copy. */
  public void copyRecords(Executor threads) throws IOException {
    checkBegin();
    if (ownership.look().isPresent()) {
      return;
    }
    reconciler.reconcileAll(false);
    StoreOwnerMarkers there = StoreOwnerMarkers.read(target.files());

    there.delete(StoreOwnerMarkers.MOVED); // the cluster may be returning to an earlier store
    for (int round = 0; round < ROUNDS; round++) {
      // A file that does not fit into this set is only copied again.
      FingerprintSet present = new FingerprintSet(FingerprintSet.CAPACITY);
      target.files().eachPage(RecoveryRecordFiles.DIRECTORY, page -> page.forEach(present::add));
      present.seal();
      source.files().eachPage(RecoveryRecordFiles.DIRECTORY, page -> copy(page, present, threads));
    }
  }

  private void copy(List<String> files, FingerprintSet present, Executor threads)
      throws IOException {
    List<Future<Boolean>> copies =
        files.stream()
            .filter(file ->
                !present.contains(file)
                    && !file.startsWith(StoredBackupName.DIRECTORY)
                    && !file.startsWith(StoreOwnerMarkers.DIRECTORY + StoreOwnerMarkers.MOVED))
            .map(file -> Threads.submit(threads, () -> copy(file)))
            .toList();
    for (Future<Boolean> copy : copies) {
      var _ = Await.result(copy, Await.FOREVER, Await::asIoOrThrow);
    }
  }

  /**
   * Copies a record that the last round may miss. Until the first round has copied this cluster's
   * marker, that is unnecessary, and the target may belong to another cluster. A broken target must
   * not stop saves.
   */
  public void copyNew(RecoveryRecord record) {
    try {
      StoreOwnerMarkers there = StoreOwnerMarkers.read(target.files());
      if (ownership.recorded().filter(own -> there.isOwner(own.getMarker())).isPresent()) {
        new RecoveryRecordFiles(target.files()).put(record);
      }
    } catch (IOException e) {
      log.warn(
          "the next store gets the recovery record of {} later: {}",
          record.getName(),
          e.getMessage());
    }
  }

  private boolean copy(String file) throws IOException {
    byte[] bytes;
    try {
      bytes = source.files().read(file);
    } catch (NoSuchFileException replaced) {
      // Its successor is not in this round's listing.
      for (String successor : new RecoveryRecordFiles(source.files()).ofSameVm(file)) {
        var _ = copy(successor);
      }
      return false;
    }
    target.files().put(file, bytes);
    return true;
  }

  /** Call it just before the switch. */
  public void leavePointer(String moveId) throws IOException {
    if (ownership.recorded().isPresent() && ownership.refusal().isEmpty()) {
      StoreOwnerMarkers.read(source.files())
          .put(
              StoreOwnerMarkers.MOVED + moveId,
              targetName,
              "The cluster has moved to that store. Keep this file.");
    }
  }

  /** Call it before a move is aborted. */
  public static void removePointer(BlobStore source, String moveId) throws IOException {
    StoreOwnerMarkers.read(source.files()).delete(StoreOwnerMarkers.MOVED + moveId);
  }
}
