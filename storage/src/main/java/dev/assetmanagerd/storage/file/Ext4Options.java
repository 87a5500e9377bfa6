package dev.assetmanagerd.storage.file;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Reads the effective options of an ext4 file system. Unlike the mount table, they include its
 * defaults.
 */
public final class Ext4Options {
  public static final String REMEDY = "write 0 to /sys/fs/ext4/DEVICE/extent_max_zeroout_kb";

  private Ext4Options() {}

  /**
   * Whether a write into preallocated space may also write zeros around it, which ext4 does to
   * avoid small extents. True if the options cannot be read.
   */
  public static boolean mayFillGaps(Path file) {
    try {
      List<String> options = read("/proc/fs/ext4", file, "options");
      return (options.contains("data=journal")
              || !options.containsAll(List.of("delalloc", "dioread_nolock")))
          && !read("/sys/fs/ext4", file, "extent_max_zeroout_kb").contains("0");
    } catch (IOException e) {
      return true;
    }
  }

  /** Whether the mount options disable delayed allocation. False if they cannot be read. */
  public static boolean lacksDelayedAllocation(Path file) {
    try {
      List<String> options = read("/proc/fs/ext4", file, "options");
      return options.contains("nodelalloc") || options.contains("data=journal");
    } catch (IOException e) {
      return false;
    }
  }

  private static List<String> read(String root, Path file, String setting) throws IOException {
    long device = (long) Files.getAttribute(file, "unix:dev");
    long major = (device >> 8) & 0xfff;
    long minor = (device & 0xff) | ((device >> 12) & 0xfff00);
    Path name =
        Files.readSymbolicLink(Path.of("/sys/dev/block", major + ":" + minor)).getFileName();
    return Files.readAllLines(Path.of(root, String.valueOf(name), setting));
  }
}
