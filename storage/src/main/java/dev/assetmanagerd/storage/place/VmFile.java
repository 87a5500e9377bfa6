package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.storage.file.Buffers;
import dev.assetmanagerd.storage.file.PageCache;
import dev.assetmanagerd.storage.file.Reflink;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.place.PlacementException.Reason;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** A file of a paused VM, as it was when {@link VmFiles} opened it. */
public final class VmFile {
  /** Others report holes as data, or written zeros as holes. */
  private static final Set<String> EXACT_HOLES = Set.of("ext4", "xfs", "btrfs");

  private final HeldPath held;
  private final Inode inode;
  private final Object changed;
  private List<Data> data;

  VmFile(HeldPath held) throws IOException {
    this.held = held;
    this.changed = changeTime();
    this.inode = held.inode();
    this.data = SparseFiles.findData(held.path());
  }

  private Object changeTime() throws IOException {
    return Files.getAttribute(held.path(), "unix:ctime");
  }

  public long sizeBytes() {
    return inode.size();
  }

  public long dataBytes() {
    return data.stream().mapToLong(Data::bytes).sum();
  }

  public boolean hasOtherLinks() {
    return inode.links() != 1;
  }

  public boolean hasBytesOf(Path blob) throws IOException {
    return FileStager.source(blob).isSameAs(inode) || SparseFiles.haveSameBytes(blob, held.path());
  }

  /** Finds exactly the pages that nobody has written, or throws. */
  public void findExactHoles() throws IOException {
    FileStore disk = Files.getFileStore(held.path());
    if (!EXACT_HOLES.contains(disk.type()) || disk.getBlockSize() > SparseFiles.BLOCK_BYTES) {
      throw refused(
          "is on %s with blocks of %d bytes; a diff needs ext4, XFS or Btrfs with at most 4096"
              .formatted(disk.type(), disk.getBlockSize()));
    }
    // Preallocated pages count as data once somebody has read them.
    try (FileChannel file = FileChannel.open(held.path())) {
      file.force(false);
    }
    PageCache.drop(held.path());
    data = SparseFiles.findData(held.path());
  }

  /** Replaces a file with a copy that only this process's user can read. */
  public void copyTo(Path target) throws IOException {
    if (hasOtherLinks()) {
      throw refused(
          "has other hard links, so it may belong to somebody else; if it is a shared file of a set, name that set as the parent");
    }
    Files.delete(target);
    if (Reflink.ofPlatform().tryClone(held.path(), target)) {
      return;
    }
    Files.createFile(target, PosixFilePermissions.asFileAttribute(SecretBlobs.OWNER_WRITES));
    copy(held.path(), data, target);
    // Writes through a mapping may leave the times as they are.
    if (!SparseFiles.haveSameBytes(held.path(), target)) {
      throw changed();
    }
  }

  /** Call it when all files of the VM are copied. */
  public void requireUnchanged() throws IOException {
    if (!changed.equals(changeTime())) {
      throw changed();
    }
  }

  /**
   * Completes the copy of a diff with the parent's bytes. Works after the directory is closed, too.
   */
  public void fillHoles(Path copy, Path parent) throws IOException {
    List<Data> holes = new ArrayList<>();
    long at = 0;
    for (Data written : data) {
      holes.add(new Data(at, written.start()));
      at = written.end();
    }
    holes.add(new Data(at, sizeBytes()));
    copy(parent, holes, copy);
  }

  private void copy(Path source, List<Data> ranges, Path target) throws IOException {
    try (SparseReader in = SparseReader.open(source, 0);
        RandomAccessFile out = new RandomAccessFile(target.toFile(), "rw")) {
      out.setLength(sizeBytes());
      ByteBuffer buffer = Buffers.take();
      for (Data range : ranges) {
        in.seek(range.start());
        for (long at = range.start() + in.skipZeros(range.bytes());
            at < range.end();
            at += in.skipZeros(range.end() - at)) {
          int count =
              in.read(buffer.clear().limit((int) Math.min(buffer.capacity(), range.end() - at)));
          if (count < 0) {
            throw changed();
          }
          SparseFiles.write(out.getChannel(), buffer.flip(), at);
          at += count;
        }
      }
      Buffers.giveBack(buffer);
    }
  }

  private PlacementException changed() {
    return refused("has changed while it was read; pause the VM first");
  }

  private PlacementException refused(String why) {
    return new PlacementException(Reason.IN_THE_WAY, held.name(), why, null);
  }
}
