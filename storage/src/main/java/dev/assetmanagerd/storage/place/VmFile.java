package dev.assetmanagerd.storage.place;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.storage.file.BackgroundWriteback;
import dev.assetmanagerd.storage.file.BoundedRanges;
import dev.assetmanagerd.storage.file.FileExtents;
import dev.assetmanagerd.storage.file.LibC;
import dev.assetmanagerd.storage.file.PageCache;
import dev.assetmanagerd.storage.file.Reflink;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.file.ZeroBlockSplitter;
import dev.assetmanagerd.storage.place.PlacementException.Reason;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** A file of a paused VM, as it was when {@link VmFiles} opened it. */
public final class VmFile {
  /**
   * The file systems that report holes exactly. Others report holes as data, or written zeros as
   * holes.
   */
  private static final Set<String> EXACT_HOLES = Set.of("ext4", "xfs", "btrfs");

  /** Each file may have this many ranges, whatever the other files of its directory have. */
  private static final int OWN_RANGES = 256;

  /**
   * How long a file may stay open in a VMM that was just killed, or in a child that is starting.
   */
  private static final Duration CLOSE_TIMEOUT = Duration.ofMillis(500);

  private static final Duration CLOSE_POLL = Duration.ofMillis(10);

  /** Whether another process has a file open or mapped. */
  public enum Use {
    UNUSED,
    OPEN,
    /** This process lacks CAP_LEASE, or the file system has no leases. */
    UNKNOWN
  }

  private final PathHandle held;
  private final Inode inode;

  private final BooleanSupplier takeRange;
  private int allowedRanges = OWN_RANGES;
  private @Nullable BoundedRanges data;

  /**
   * @param takeRange reserves memory for one more data range, if there is any
   */
  VmFile(PathHandle held, Inode inode, BooleanSupplier takeRange) {
    this.takeRange = takeRange;
    this.held = held;
    this.inode = inode;
  }

  public long sizeBytes() {
    return inode.size();
  }

  /** An id that is unique to this file, even if its inode number is reused later. */
  public String identity() throws IOException {
    return VmFiles.identity(held);
  }

  public long inodeNumber() {
    return inode.number();
  }

  public long modifiedNanos() {
    return inode.lastModifiedTime().to(TimeUnit.NANOSECONDS);
  }

  /** What a prepare has created the file from; empty if unknown. The VM's user can change it. */
  public String origin() {
    return DiskOriginAttribute.of(inode);
  }

  /**
   * The file's data ranges, that is, everything but its holes. If there is no memory for so many,
   * they include the smallest holes; see {@link #requireAllHoles}.
   */
  public List<Data> data() throws IOException {
    return scanned().ranges();
  }

  /** Returns false only for a hole. Unlike {@link #data}, it scans nothing. */
  public boolean mayHaveDataAt(long offset) throws IOException {
    return SparseFiles.mayHaveDataAt(held.readable(), offset);
  }

  private BoundedRanges scanned() throws IOException {
    if (data == null) {
      data = SparseFiles.findData(held.readable(), this::mayHold);
    }
    return data;
  }

  private boolean mayHold(int ranges) {
    if (ranges > allowedRanges && takeRange.getAsBoolean()) {
      allowedRanges++;
    }
    return ranges <= allowedRanges;
  }

  /** Throws if {@link #data} includes holes. In a diff, those would pass for zeroed pages. */
  public void requireAllHoles() throws IOException {
    if (!scanned().isExact()) {
      throw tooFragmented();
    }
  }

  /** The error for a possible diff whose ranges do not fit into memory. */
  public PlacementException tooFragmented() {
    return refused(
        Reason.INEXACT_HOLES,
        "has more holes than this agent has memory for (at most %d in one save)"
            .formatted(VmFiles.MAX_RANGES));
  }

  /** Reads the file, and counts the bytes of its blocks that are not zeros. */
  public long nonZeroBytes() throws IOException {
    long end = sizeBytes();
    AtomicLong bytes = new AtomicLong();
    SparseReader.copy(
        held.readable(),
        0,
        end,
        new ZeroBlockSplitter() {
          @Override
          protected void dataBlock(ByteBuffer block) {
            bytes.addAndGet(block.remaining());
          }

          @Override
          protected void zeroBlocks(long count) {}
        });
    return bytes.get() + end % SparseFiles.BLOCK_BYTES;
  }

  public long dataBytes() throws IOException {
    return scanned().bytes();
  }

  /** Whether a prepare created this file as the VM's private, writable disk. */
  public boolean isOwnDisk() {
    return !origin().isEmpty() && isWritable();
  }

  int uid() {
    return inode.uid();
  }

  public boolean isWritable() {
    return inode.permissions().contains(PosixFilePermission.OWNER_WRITE);
  }

  /** Reads up to {@code bytes} bytes from the start of the file. */
  public byte[] head(int bytes) throws IOException {
    try (InputStream in = Files.newInputStream(held.readable())) {
      return in.readNBytes(bytes);
    }
  }

  public boolean hasOtherLinks() {
    return inode.links() != 1;
  }

  public boolean hasBytesOf(Path blob) throws IOException {
    return FileStager.source(blob).isSameAs(inode)
        || SparseFiles.haveSameBytes(blob, held.readable());
  }

  /** Whether the file system tells exactly which pages of this file were never written. */
  public boolean hasExactHoles() throws IOException {
    FileStore disk = Files.getFileStore(held.readable());
    return EXACT_HOLES.contains(disk.type()) && disk.getBlockSize() <= SparseFiles.BLOCK_BYTES;
  }

  /** Determines which pages were written, if {@link #hasExactHoles}. Throws if memory is short. */
  public void findExactHoles() throws IOException {
    flush();
    data = null;
    requireAllHoles();
    // Preallocated pages count as data once somebody has read them. XFS also preallocates around
    // a write to a cloned block, and lists no extent for that.
    if (!FileExtents.areWritten(held.readable(), data())) {
      PageCache.drop(held.readable());
      data = null;
      requireAllHoles();
    }
  }

  /**
   * Hard-links a read-only file that this process's user owns. Returns false if that is not
   * possible.
   */
  public boolean linkTo(Path target) {
    return (HardLinkPolicy.isLinkable(inode) || PrivateBlobSharing.isSecret(inode)) && link(target);
  }

  private boolean link(Path target) {
    return LibC.LINKAT.succeeds(
        LibC.AT_FDCWD, held.path(), LibC.AT_FDCWD, target, LibC.AT_SYMLINK_FOLLOW);
  }

  /** Syncs the file to disk. */
  public void flush() throws IOException {
    var _ = held.readable();
    held.flush();
  }

  /** Creates a reflink. Returns false if the file system cannot. */
  public boolean cloneTo(Path target) throws IOException {
    return Reflink.ofPlatform().tryClone(held.readable(), target);
  }

  /** Reads the file, and returns its {@link SparseCrc}. */
  public int crc() throws IOException {
    return SparseCrc.of(held.readable());
  }

  /** Creates a sparse copy that only this process's user can read, and returns its CRC. */
  @CanIgnoreReturnValue
  public int copyTo(Path target) throws IOException {
    Files.createFile(target, PosixFilePermissions.asFileAttribute(PrivateBlobSharing.OWNER_WRITES));
    try (BackgroundWriteback writeback = new BackgroundWriteback(target)) {
      int copied = DiffRanges.copy(held.readable(), data(), target, sizeBytes(), writeback);
      // Writes through a mapping may leave the file's times unchanged, so it is read again.
      if (crc() != copied) {
        throw changed();
      }
      writeback.finish();
      return copied;
    } catch (EOFException e) {
      throw changed();
    }
  }

  /**
   * Returns a view of all data ranges of this file. It is valid until the {@code VmFiles} is
   * closed.
   */
  public DiffCopy whole() throws IOException {
    return new DiffCopy(held.readable(), data(), sizeBytes());
  }

  /** Estimates how many ranges {@link #data} will return, without allocating them. */
  public long extents() throws IOException {
    return FileExtents.count(held.readable());
  }

  /**
   * Hard-links a VM's disk for reuse in the VM's next run. Returns false unless it already belongs
   * to that run's user, has no other links, and is certainly neither open nor mapped: the previous
   * VMM must not be able to write to it.
   */
  public boolean linkIfUnused(Path target, Optional<FileOwner> owner) {
    return !hasOtherLinks()
        && isWritable()
        && uid() == owner.map(FileOwner::uid).orElse(Inode.ownUid())
        && awaitClose() == Use.UNUSED
        && link(target);
  }

  /** Returns whether another process has the file open, after a brief wait for it to close it. */
  public Use awaitClose() {
    return awaitClose(CLOSE_TIMEOUT);
  }

  /**
   * Returns whether another process still has the file open after this time. A single look is not
   * enough: each child of this process starts with copies of all its descriptors, so a file that
   * this process has read and closed can stay open for a moment.
   */
  public Use awaitClose(Duration timeout) {
    Use use = held.use();
    for (long polls = timeout.dividedBy(CLOSE_POLL);
        use == Use.OPEN && polls > 0 && Await.pause(CLOSE_POLL);
        polls--) {
      use = held.use();
    }
    return use;
  }

  /** For a file that {@link VmFiles#create} has made: its descriptor, which is open for writing. */
  public LibC.Descriptor descriptor() {
    return held.descriptor();
  }

  /** Frees the blocks of a file that {@link VmFiles#create} has made, although it is still open. */
  public void truncate() throws IOException {
    Files.write(held.path(), new byte[0]);
  }

  VmFile asItIsNow() throws IOException {
    return new VmFile(held, held.inode(), takeRange);
  }

  /** Whether certainly no other process has the file open or mapped. */
  public boolean isUnused() {
    return held.isUnused();
  }

  /**
   * Keeps the file's owner from delaying any open of it with a lease, until the result is run.
   *
   * @param link another name of the file, which its owner cannot change
   */
  public static Runnable keepOpen(Path link) throws IOException {
    PathHandle file = PathHandle.of(link, link);
    try {
      file.keepWritable();
      return file::close;
    } catch (IOException e) {
      file.close();
      throw e;
    }
  }

  /**
   * Throws if the file has changed since it was opened. Call it after all of the VM's files are
   * copied.
   */
  public void requireUnchanged() throws IOException {
    if (!inode.changeTime().equals(held.inode().changeTime())) {
      throw changed();
    }
  }

  /** The error for a file that the VM is still writing to. */
  public PlacementException changed() {
    return refused(Reason.NOT_PAUSED, "has changed while it was read, so the guest was not paused");
  }

  private PlacementException refused(Reason reason, String why) {
    return new PlacementException(reason, held.name(), why, null);
  }
}
