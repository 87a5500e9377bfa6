package dev.assetmanagerd.agent.save;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.DiskSpace;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.CacheReservations;
import dev.assetmanagerd.storage.place.VmFiles;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * Reserves the disk space of each save before its guest is paused: for the snapshot in the VM's
 * directory, and for the copies and packs in the cache. No VMM tells a snapshot's size beforehand,
 * and even a diff can have every page, so a save waits until the worst case fits. If waiting cannot
 * help, it runs alone with what is required, or fails. The worst case of large disks rarely fits,
 * and is rarely needed, so their changes are then measured. Thread-safe; blocks.
 */
final class SaveSpace {
  private static final Duration POLL = Duration.ofMillis(50);

  /** A file system may take a moment to report the space of deleted files. */
  private static final Duration SETTLE_TIME = Duration.ofSeconds(1);

  /** Smaller saves may overtake a waiting one for this long. */
  private static final Duration OVERTAKE_TIME = Duration.ofSeconds(10);

  /**
   * Concurrent saves leave this part of the free space. A file that is being written counts both as
   * used and as reserved, so with a smaller part, one save could take what another has reserved.
   */
  private static final int HEADROOM_SHARE = 2;

  /** This part of the free space is for the changes to a save's disks that were not measured. */
  private static final int DISKS_SHARE = 8;

  /** Measures the space that the copies and packs of a VM's disks would need now. */
  interface DiskChanges {
    long bytes() throws IOException;
  }

  private final BlobCache cache;
  private final BooleanSupplier isUploading;

  /** In the order of their arrival. */
  @GuardedBy("this")
  private final List<Share> waiting = new ArrayList<>();

  @GuardedBy("this")
  private final List<Share> admitted = new ArrayList<>();

  SaveSpace(BlobCache cache, BooleanSupplier isUploading) {
    this.cache = cache;
    this.isUploading = isUploading;
  }

  /** Returns an empty share. Close it when the snapshot's files are deleted and closed. */
  Share newShare() {
    return new Share();
  }

  /** The space of one save. For one thread. */
  final class Share implements AutoCloseable {
    private final CacheReservations cacheSpace = cache.reservations();
    private final Deadline overdue = Deadlines.after(OVERTAKE_TIME);

    /** For the copies and packs. */
    final DiskSpace inCache = cacheSpace.disk();

    /** For the snapshot. It is the same as {@link #inCache} if they share a file system. */
    private DiskSpace inDirectory = inCache;

    private long snapshotBytes;
    private long copyBytes;
    private long requiredCopyBytes;

    // For the disks: if all their data is new, as measured, and as reserved.
    private long maxDiskBytes;
    private long changedDiskBytes;
    private long reservedDiskBytes;

    private Deadline settled = Deadlines.after(Duration.ZERO);

    /**
     * Reserves the worst case without waiting. If it returns false, {@link #await} must follow.
     *
     * @param memoryBytes of the guest; 0 if the agent takes no snapshot
     * @param copiesAll whether no earlier save can spare it a copy of all this memory
     */
    boolean tryReserve(VmFiles directory, long memoryBytes, boolean copiesAll) throws IOException {
      DiskSpace own = directory.disk();
      if (memoryBytes > own.totalBytes()) {
        throw tooFull("the VM's directory", memoryBytes, own);
      }
      inDirectory = own.isOnDiskOf(inCache) ? inCache : own;
      // The rest is for the state, for QEMU's header of each page, and for the page tables.
      snapshotBytes = Math.max(0, memoryBytes + memoryBytes / 32);
      // On one file system, the pack takes the place of the snapshot.
      copyBytes = isOnOneDisk() ? snapshotBytes : 2 * snapshotBytes;
      requiredCopyBytes = copiesAll ? copyBytes : 0;
      maxDiskBytes = worstCaseOfDisks(directory);
      enqueue(this);
      return tryAdmit(this) && reservedDiskBytes >= maxDiskBytes;
    }

    /**
     * Waits for the space, as long as the caller does. Only admitted saves measure their disks, so
     * that few do so at once. Their guests keep writing, so they measure again after each wait.
     */
    void await(VmFiles directory, DiskChanges changes) throws IOException {
      var _ = awaitAdmission();
      do {
        maxDiskBytes = worstCaseOfDisks(directory);
        if (maxDiskBytes <= reservedDiskBytes) {
          return;
        }
        changedDiskBytes = changes.bytes();
        if (changedDiskBytes <= reservedDiskBytes) {
          return;
        }
        requeue(this);
      } while (awaitAdmission());
    }

    /** Returns whether it has waited. */
    private boolean awaitAdmission() throws IOException {
      if (tryAdmit(this)) {
        return false;
      }
      CallScope.current().doing("the save waits for disk space that other saves use");
      do {
        if (!Await.pause(POLL)) {
          throw new InterruptedIOException("interrupted while waiting for disk space");
        }
        UnaryResponses.checkAwaited();
      } while (!tryAdmit(this));
      CallScope.current().done();
      return true;
    }

    /** The reservation from which the agent writes a snapshot that it receives as a stream. */
    DiskSpace forSnapshot() {
      return inDirectory;
    }

    /** Call it when a VMM has written a full snapshot, which the file system then counts. */
    void releaseSnapshot() {
      inDirectory.add(-snapshotBytes);
    }

    private boolean isOnOneDisk() {
      return inDirectory.isOnDiskOf(inCache);
    }

    /** Returns what the cache's file system must have for the snapshot and these copies. */
    private long onCacheDisk(long copies) {
      return copies + (isOnOneDisk() ? snapshotBytes : 0);
    }

    private boolean tryHold(long copies, long disks, boolean leavesHeadroom) {
      if (tryResize(inCache, onCacheDisk(copies + disks), leavesHeadroom)
          && (isOnOneDisk() || tryResize(inDirectory, snapshotBytes, leavesHeadroom))) {
        reservedDiskBytes = disks;
        return true;
      }
      inCache.close();
      return false;
    }

    private long requiredOnCacheDisk() {
      return onCacheDisk(requiredCopyBytes + changedDiskBytes);
    }

    private StatusRuntimeException refusal() {
      return isOnOneDisk() || inDirectory.fits(snapshotBytes)
          ? tooFull(
              isOnOneDisk() ? "the VM's directory" : "the cache", requiredOnCacheDisk(), inCache)
          : tooFull("the VM's directory", snapshotBytes, inDirectory);
    }

    @Override
    public void close() {
      inDirectory.close();
      inCache.close();
      cacheSpace.close();
      remove(this);
    }
  }

  /** A copy and a pack of all data, and a little for the pack's records and the page tables. */
  private static long worstCaseOfDisks(VmFiles directory) throws IOException {
    long bytes = directory.writableBytes();
    return 2 * bytes + bytes / 16;
  }

  private static boolean tryResize(DiskSpace disk, long bytes, boolean leavesHeadroom) {
    long headroom =
        leavesHeadroom && bytes > 0 ? Math.max(0, disk.freeBytes()) / HEADROOM_SHARE : 0;
    return disk.fits(bytes + headroom) && disk.tryResize(bytes);
  }

  private static StatusRuntimeException tooFull(String place, long bytes, DiskSpace disk) {
    return ErrorReason.HOST_FULL.error(
        "socket: saving the guest's memory and the changes to its disks can take %d MiB on the file system of %s, which has only %d MiB to spare; the guest was not paused"
            .formatted(
                Math.ceilDiv(bytes, 1 << 20), place, Math.max(0, disk.availableBytes()) >> 20));
  }

  private synchronized void enqueue(Share save) {
    waiting.add(save);
  }

  /** Returns all space of a save that needs more, or two of them could wait for each other. */
  private synchronized void requeue(Share save) {
    save.inDirectory.close();
    save.inCache.close();
    admitted.remove(save);
    waiting.addFirst(save);
  }

  private synchronized void remove(Share save) {
    waiting.remove(save);
    admitted.remove(save);
  }

  private synchronized boolean tryAdmit(Share save) {
    if (admitted.contains(save)) {
      return true;
    }
    if (!tryReserve(save)) {
      return false;
    }
    waiting.remove(save);
    admitted.add(save);
    return true;
  }

  /** Returns false if the save must wait, and throws if waiting cannot help. */
  @GuardedBy("this")
  private boolean tryReserve(Share save) {
    Share first = waiting.getFirst();
    if (first.overdue.isExpired() && !first.equals(save)) {
      return mustWait(save);
    }
    long changes = save.changedDiskBytes;
    long slack = Math.clamp(save.maxDiskBytes - changes, 0, save.inCache.freeBytes() / DISKS_SHARE);
    long worst = Math.max(changes, save.maxDiskBytes);
    boolean hasOthers = !admitted.isEmpty();
    if (save.tryHold(save.copyBytes, worst, /* leavesHeadroom= */ true)
        || save.tryHold(save.copyBytes, changes + slack, /* leavesHeadroom= */ hasOthers)) {
      return true;
    }
    if (hasOthers) {
      return mustWait(save);
    }
    // First, because an upload that ends meanwhile leaves files that can be evicted.
    boolean uploading = isUploading.getAsBoolean();
    save.cacheSpace.freeDisk(save.requiredOnCacheDisk());
    if (save.tryHold(save.copyBytes, changes, /* leavesHeadroom= */ false)) {
      return true;
    }
    if (uploading) {
      return mustWait(save);
    }
    if (save.tryHold(save.requiredCopyBytes, changes, /* leavesHeadroom= */ false)) {
      return true;
    }
    if (save.settled.isExpired()) {
      throw save.refusal();
    }
    return false;
  }

  private static boolean mustWait(Share save) {
    save.settled = Deadlines.after(SETTLE_TIME);
    return false;
  }
}
