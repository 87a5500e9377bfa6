package dev.assetmanagerd.host.prepare;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;

/**
 * Where the path of a directory enters another file system. While one of those is not mounted, a
 * missing directory may still exist. Device numbers are not kept, because a reboot changes them.
 *
 * @param depths has bit N set if the path's first N names are a mount point
 */
record MountPoints(long depths) {
  static final MountPoints NONE = new MountPoints(0);

  static MountPoints of(Path directory) {
    long depths = 0;
    for (Path at = directory; at != null; at = at.getParent()) {
      depths |= isMountPoint(at) ? bitOf(at) : 0;
    }
    return new MountPoints(depths);
  }

  /**
   * Whether all are still mounted. One below a root may also have been removed, as the file system
   * of a single VM is.
   *
   * @param roots the host's PREPARE_ROOTS
   */
  boolean areMounted(Path directory, List<Path> roots) {
    for (Path at = directory; at != null; at = at.getParent()) {
      if ((depths & bitOf(at)) != 0 && !isMountPoint(at) && !wasRemoved(at, roots)) {
        return false;
      }
    }
    return true;
  }

  private static boolean wasRemoved(Path point, List<Path> roots) {
    return roots.stream().anyMatch(point::startsWith)
        && roots.stream().noneMatch(root -> root.startsWith(point))
        && Files.notExists(point, LinkOption.NOFOLLOW_LINKS);
  }

  private static long bitOf(Path path) {
    return path.getNameCount() < Long.SIZE ? 1L << path.getNameCount() : 0;
  }

  /** Follows links, so a link to another file system counts, too. */
  private static boolean isMountPoint(Path path) {
    Path parent = path.getParent();
    try {
      return parent != null
          && !Files.getAttribute(path, "unix:dev").equals(Files.getAttribute(parent, "unix:dev"));
    } catch (IOException e) {
      return false;
    }
  }
}
