package dev.assetmanagerd.registry.model;

/**
 * The features that each format level introduces. A new command, table or rule gets a constant
 * here.
 *
 * <p>Add constants only at the end, because the state hash, which nodes use to compare their
 * registries, reads the tables in this order.
 */
public enum FormatFeature {
  /** Assets, leases, sessions, blobs, builds and uploads. */
  BASE(2),

  /** Commands that raise the format level, compare replicas, and record changes to the cluster. */
  CLUSTER_COMMANDS(3),
  IMPORTS(3),
  BACKUPS(3),
  MEMBER_NOTES(3),
  /** Idle times are measured on the cluster clock. */
  ASSET_USE(3),
  /** The audit trail, and the origin of commands. */
  AUDIT(3),
  QUOTAS(3),
  /** Limits on the size of an asset, and on the labels returned with a batch of new leases. */
  SIZE_LIMITS(3),
  /**
   * A deletion that found nothing is not stored under its idempotency key, so a retry runs again.
   */
  REPEATABLE_DELETIONS(3),
  LARGER_PRUNING_BATCHES(3),

  CHANNELS(4),
  LABEL_CHANGES(4),
  SIGNATURES(4),
  UNDELETE(4),

  /** Signatures can be removed, and an upload can have several. */
  SIGNATURE_LISTS(5),
  /** A build's result that has lost its labels is built again. */
  REBUILD_AFTER_RELABEL(5),
  /**
   * Channels remember which hosts should prefetch their target, and a move can wait for a
   * percentage of those hosts.
   */
  WARM_HOSTS(5),
  /** Pulls, and the metadata of images that the leader has built. */
  PULLS(5),
  /** Indexes for searching and sorting assets. */
  SEARCH(5),
  /** Deleted assets record which garbage collection run deleted them. */
  COLLECTIONS(5),
  /**
   * Pulls can add an init program to the image, and let hosts prefetch it before moving a channel.
   */
  PULL_OPTIONS(6),
  /**
   * Leases and sessions know their host, and the quota of a caller counts uploads through agents.
   */
  HOSTS(6),
  /** Blobs have a digest that skips zeros. */
  SPARSE_DIGESTS(6),
  SETS(6),
  STORE_MOVES(6),

  /**
   * A set is available only while all its members are. Uploading the missing content repairs it.
   */
  SET_STATUS(7),
  /**
   * Saves can have packs, verified digests, a VM name, and a lease whose id is issued before the
   * upload.
   */
  SNAPSHOTS(7),
  /** A deleted file stays restorable for as long as any deleted set that contains it. */
  FILES_OF_DELETED_SETS(8),
  /** VMs have their own records, and saves have additional metadata. */
  VMS(8),
  /**
   * The blobs of saves get locations that are never reused, so their deletion need not be
   * remembered for long.
   */
  UNIQUE_LOCATIONS(8),

  /** A call can name the run of a VM that it applies to. */
  VM_RUNS(9),
  /** A VM remembers what it was created from. */
  VM_ORIGINS(9),
  /** Recovery compares the registry with the store, and keeps both sides if they diverge. */
  RECONCILIATION(9),
  /** An erased VM stays erased after the registry is recovered. */
  LASTING_ERASURE(9),
  /** A packed file can consist of several layers. */
  LAYERS(9),
  /**
   * Scheduled garbage collection rechecks, when its command is applied, that it keeps the kernels
   * that new VMs need.
   */
  KEPT_KERNELS(10),
  /** A file that was registered by path is deleted only if it still has its asset's content. */
  DELETED_PATHS(10),
  /**
   * Repeating the import from the single-node daemon restores assets that were collected as garbage
   * meanwhile.
   */
  REPEATED_IMPORTS(10),
  /**
   * When a backup expires, the images kept for it can be left in the store for a later sweep. This
   * protects them if the registry is outdated. After a recovery, deleted images and earlier saves
   * are left there too.
   */
  SPARED_BLOBS(10),

  /**
   * Two builds cannot use the same asset id for their results. A kernel, or an asset made from a
   * different container image, is not accepted as a build's result.
   */
  DISTINCT_BUILD_RESULTS(10),

  /** A recovery record also lists some saves that newer ones replaced, as a fallback. */
  REPLACED_SAVES(10),
  /** A recovered save keeps its id, although the registry was deleting it. */
  RECOVERED_IDS(10),
  /**
   * A reapplied erasure also covers a later revision of its VM, if all of the VM's saves predate
   * the erasure.
   */
  ERASURE_OF_OLDER_SAVES(10),
  /**
   * After a reapplied erasure, backups and leases do not keep the blobs of saves that the original
   * erasure did not know, nor those that the erasure of a fork lists. The files of the VM's image
   * are left to a sweep.
   */
  ERASURE_OF_UNKNOWN_SAVES(10),
  /**
   * Commands and outcomes distinguish VMs that had the same name, saves record their image, and a
   * VM's requirements can change.
   */
  VM_IDENTITY(10),
  /**
   * The registry records which VM has written a blob or made a save, and remembers earlier VMs of a
   * name. Deletions and erasures follow these facts.
   */
  BLOB_WRITERS(11),
  /** No delayed attempt of a call takes effect once its refusal is recorded. */
  FINAL_REFUSALS(11),
  /**
   * A VM remembers the last durable save of each ended claim. A prepare can drop the saved memory
   * under its claim, and say that it has failed.
   */
  CLAIM_RESULTS(11),
  /** A restore past a damaged head keeps all earlier saves, and not only an intact one. */
  ALL_FALLBACKS(11),
  /** Indexes and limits keep the work of a command independent of other VMs. */
  BOUNDED_WORK(11),
  /** A change of labels has a limit in bytes, and a remembered lease has no large labels. */
  BOUNDED_LABEL_COPIES(12),

  /** The commands of a caller with a scope stay within it. */
  SCOPES(12),

  /** A VM remembers the channel that it was created from. */
  VM_ORIGIN_CHANNELS(12),
  /**
   * An audit event names every object that it changes, and the trail has the leader's own
   * deletions.
   */
  AUDITED_OBJECTS(12),
  /**
   * All nodes stamp the commands of every keyed write, so its refusal can be final. Older nodes did
   * so only for VMs.
   */
  ALL_REFUSALS_FINAL(12),
  /**
   * Retention rules and the directories of hosts keep assets, and a kernel keeps its date when it
   * is uploaded again.
   */
  RETENTION(12),
  /** The outcome of a deletion omits the labels of a set's files if they are large. */
  SMALL_DELETION_OUTCOMES(12),
  /**
   * A command can name the exact asset, channel or deletion that its caller has seen, and the
   * number of a deletion is never used again.
   */
  EXACT_OBJECTS(12),
  /** A late report of an earlier run changes nothing about a VM's owner. */
  REPORTS_IN_ORDER(12),

  /** A scope does not own a built image only because its tenant has asked for it first. */
  SHARED_BUILDS(13),
  /** A change of a quota or a retention rule can name the state that its caller has seen. */
  EXPECTED_SETTINGS(13),
  /** The hold of a recovery leaves out the blobs that were first stored after it began. */
  BLOBS_AFTER_HOLD(13),
  /**
   * An image that exists can be built again, and a build keeps a request key that builderd has not
   * answered.
   */
  REBUILDS(13),

  /** An operator can end the directories of a host. */
  HOST_RETIREMENT(13),

  /**
   * The registry records the order of kernels and root file systems, which one each image name
   * stands for, and the architecture of kernels. It decides whether an upload repeats an asset.
   */
  IMAGE_NAMES(13);

  private final int level;

  FormatFeature(int level) {
    this.level = level;
  }

  /** The first format level that has this feature. */
  public int level() {
    return level;
  }

  /** Whether a registry at this level has the feature. */
  public boolean isIn(int formatLevel) {
    return formatLevel >= level;
  }
}
