package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.storage.place.PlacementException.Reason;
import java.io.IOException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Stops one request from overwriting a file that a VM may have written to. Not thread-safe. */
final class OverwriteGuard {
  /** The files that may be replaced, as they were when that was decided. */
  private final Map<String, Inode> replaceable = new HashMap<>();

  /**
   * Throws unless the item may replace the file, which the caller holds open.
   *
   * @param name the file's path as shown in messages
   */
  void check(PlacementItem item, Path name, @Nullable Inode existing) throws IOException {
    // Bytes in memory describe the VM, and are not one of its disks.
    if (existing == null || item.replace() || item.source() instanceof PlacementSource.OfBytes) {
      return;
    }
    Inode checked = replaceable.get(item.fileName());
    boolean stillReplaceable =
        checked != null
            && checked.isSameAs(existing)
            && checked.lastModifiedTime().equals(existing.lastModifiedTime());
    if (!stillReplaceable
        && !isUnwritten(existing, item.mode())
        && !isCopyOf(item.source(), existing)) {
      throw new PlacementException(
          Reason.IN_THE_WAY,
          name,
          "may hold a VM's data, so it is not overwritten. To keep it, ask for the same asset,"
              + " owner and non-empty prepared_for (--for) as when it was placed. To discard it,"
              + " set replace (--replace). For another VM, use a new directory",
          null);
    }
    allow(item, existing);
  }

  /**
   * Throws if a VMM has the disk open. Its guest may not have written yet, and would then write to
   * a file without a name.
   */
  static void requireNoWriter(PlacementItem item, PathHandle existing) throws IOException {
    if (!item.replace()
        && !(item.source() instanceof PlacementSource.OfBytes)
        // The writer of a shared file may be the VMM of any other directory.
        && existing.inode().permissions().contains(PosixFilePermission.OWNER_WRITE)
        && existing.hasWriter()) {
      throw new PlacementException(
          Reason.IN_THE_WAY,
          existing.name(),
          "is open for writing, probably by a VM, so it is not overwritten. Stop that VM, or use a"
              + " new directory",
          null);
    }
  }

  /** Lets the item replace the file for as long as that stays unchanged. */
  void allow(PlacementItem item, Inode existing) {
    replaceable.put(item.fileName(), existing);
  }

  /**
   * A shared file carries no record, so only its kind and mode show that it is ours. That is not
   * enough in the place of a disk, where people put links, devices and write-protected disks.
   */
  private static boolean isUnwritten(Inode file, PlacementMode wanted) {
    boolean shared = wanted != PlacementMode.COPY;
    if (!file.isRegularFile()) {
      return shared;
    }
    return file.size() == 0 // as a power cut may leave it
        || ((shared || file.links() > 1)
            && !file.permissions().contains(PosixFilePermission.OWNER_WRITE)
            && PlacedForAttribute.of(file).isEmpty())
        || ContentIdAttribute.isUnwritten(file.path());
  }

  private static boolean isCopyOf(PlacementSource source, Inode existing) throws IOException {
    if (!(source instanceof PlacementSource.OfFile file)) {
      return false;
    }
    Inode original = Inode.of(file.path()); // a movable one may have been staged
    return original != null
        && existing.isRegularFile()
        && (existing.isSameAs(original)
            || (existing.size() == original.size()
                && ContentIdAttribute.matches(existing.path(), file, true)));
  }
}
