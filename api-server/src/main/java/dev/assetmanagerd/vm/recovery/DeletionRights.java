package dev.assetmanagerd.vm.recovery;

/**
 * What the leader may delete from the registry unasked, at one moment. Ask {@code DeletionGate} for
 * each decision, because a kept value would miss a takeover. It also lists the further checks
 * before a blob is deleted.
 *
 * <p>"Earlier" means deleted before this process started. A rollback and a restore both need a
 * restart, so only such a deletion can have been undone without the registry knowing.
 *
 * @param current whether the cluster owns its store, and this process has found no newer VMs there
 * @param keepsOrphans whether the registry was rolled back or recovered, and not swept since
 * @param collects whether collection is on. A short rollback cannot be detected, so the guide has
 *     operators turn it off after any
 */
public record DeletionRights(boolean current, boolean keepsOrphans, boolean collects) {
  /** Whether collections and sweeps may run. They are only scheduled if collection is on. */
  public boolean mayCollect() {
    return current;
  }

  /** Recovery records protect the saves of VMs, so a short rollback does not endanger them. */
  public boolean mayPurgeEarlierSaves() {
    return current && !keepsOrphans;
  }

  /** Also covers the blobs that are kept only for backups. */
  public boolean mayPurgeEarlierAssets() {
    return collects && mayPurgeEarlierSaves();
  }
}
