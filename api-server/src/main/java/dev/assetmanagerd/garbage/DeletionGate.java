package dev.assetmanagerd.garbage;

import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.BlobRef;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.vm.recovery.DeletionRights;
import dev.assetmanagerd.vm.recovery.RecoveryFeature;
import java.util.List;
import java.util.function.Predicate;

/**
 * Answers "may this be deleted?" for the leader's jobs. It keeps no answer, because a kept one
 * would miss a takeover. Thread-safe.
 *
 * <p>A blob passes these checks in this order. Each prevents another loss:
 *
 * <ol>
 *   <li>{@link #rights}, before a job deletes or purges an asset unasked. A registry that was
 *       restored or rolled back does not know that the asset was used or undeleted since.
 *   <li>The command that condemns the blob. Another asset or a backup may refer to it.
 *   <li>{@link #postponed}. After a recovery, an erased VM may share the blob with a fork that only
 *       the store knows.
 *   <li>{@link #deletableNow}. Another cluster may have taken the store over, or a recovery record
 *       may still name the blob, so that a recovery would return a VM without its files.
 *   <li>{@link DeletionWorker} reads the registry again. It may no longer lead, or a move may have
 *       begun to copy the blob.
 *   <li>{@link SafeBlobDeleter}. The path may have a new file, or be a link to a needed one.
 *   <li>{@code SwitchingBlobStore}. This node may have opened the store of another cluster.
 * </ol>
 */
public final class DeletionGate {
  private final StoreOwnership ownership;
  private final RecoveryFeature recovery;
  private final boolean collects;

  /**
   * @param collects whether garbage collection is on
   */
  public DeletionGate(StoreOwnership ownership, RecoveryFeature recovery, boolean collects) {
    this.ownership = ownership;
    this.recovery = recovery;
    this.collects = collects;
  }

  /** What may be deleted from the registry unasked. Does not call the store. */
  public DeletionRights rights() {
    return recovery.reconciler().deletionRights(collects);
  }

  /** Enough for condemning blobs that were erased on request. Does not call the store. */
  boolean ownsStore() {
    return ownership.refusal().isEmpty();
  }

  /** A test for the condemned locations that must wait for the next reconciliation. */
  Predicate<String> postponed(RegistryView view) {
    return recovery.reconciler().postponed(view);
  }

  /** Returns those of the condemned blobs that may be deleted now. Calls the store, and blocks. */
  List<BlobRef> deletableNow(List<BlobRef> condemned) throws BlobStoreUnavailableException {
    return recovery.records().deletable(condemned);
  }
}
