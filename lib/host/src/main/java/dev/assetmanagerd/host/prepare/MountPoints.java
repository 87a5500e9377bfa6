package dev.assetmanagerd.host.prepare;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;

/**
 * Where the path of a directory enters another file system. While the path has other mounts, a
 * missing directory may still exist. Device numbers are not kept, because a reboot changes them.
 *
 * @param depths has bit N set if the path's first N names are a mount point
 */
record MountPoints(long depths) {
  static final MountPoints NONE = new MountPoints(0);

  /** Matches no path, because "/" never counts as a mount point. */
  private static final MountPoints UNKNOWN = new MountPoints(-1);

  static MountPoints of(Path directory) {
    long depths = 0;
    for (Path at = directory; at != null; at = at.getParent()) {
      depths |= isMountPoint(at) ? bitOf(at) : 0;
    }
    return new MountPoints(depths);
  }

  /**
   * For a missing directory whose mounts nobody has recorded. The rest of its path may be an empty
   * mount point, unless it still leads to another prepared directory.
   */
  static MountPoints ofMissing(Path directory, List<Path> existing) {
    Path rest = directory;
    while (Files.notExists(rest, LinkOption.NOFOLLOW_LINKS) && rest.getParent() != null) {
      rest = rest.getParent();
    }
    Path deepest = rest;
    return existing.stream().anyMatch(other -> other.startsWith(deepest)) ? of(directory) : UNKNOWN;
  }

  /**
   * Whether the path has exactly these mounts, so that none is absent and none hides the directory.
   * One below a root may also have been removed, as the file system of a single VM is.
   *
   * @param roots the host's PREPARE_ROOTS
   */
  boolean areUnchanged(Path directory, List<Path> roots) {
    for (Path at = directory; at != null; at = at.getParent()) {
      if (((depths & bitOf(at)) != 0) != isMountPoint(at) && !wasRemoved(at, roots)) {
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
