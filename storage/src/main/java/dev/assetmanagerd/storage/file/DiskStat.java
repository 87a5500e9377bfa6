package dev.assetmanagerd.storage.file;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * File system details from {@code statfs} that the JDK does not expose.
 *
 * @param type the magic number of the file system type
 * @param inodes the total number of inodes; 0 if there is no fixed number, as on btrfs
 */
public record DiskStat(long type, long inodes, long freeInodes) {
  private static final long EXT = 0xEF53L;
  private static final long XFS = 0x58465342L;
  private static final long NFS = 0x6969L;
  private static final long BTRFS = 0x9123683EL;
  private static final long TMPFS = 0x01021994L;
  private static final long OVERLAY = 0x794C7630L;
  private static final long ZFS = 0x2FC12FC1L;

  private static final Path ZFS_VERSION = Path.of("/sys/module/zfs/version");

  // Positions in struct statfs, whose first fields have 64 bits on x86-64 and AArch64.
  private static final int TYPE = 0;
  private static final int FILES = 5;
  private static final int FREE_FILES = 6;
  private static final int WORDS = 32;

  /** Calls {@code statfs} for a path. Empty if that fails. */
  public static Optional<DiskStat> of(Path path) {
    long[] words = new long[WORDS];
    return LibC.STATFS.succeeds(path, words)
        ? Optional.of(new DiskStat(words[TYPE], words[FILES], words[FREE_FILES]))
        : Optional.empty();
  }

  /** Whether no file can be created on the file system of a path, however much space is free. */
  public static boolean lacksInodes(Path path) {
    return of(path).filter(disk -> disk.inodes > 0 && disk.freeInodes == 0).isPresent();
  }

  /**
   * Whether the first write to a clean page through a shared mapping sets the file's times at once.
   * tmpfs does not set them, NFS sets them later, and overlayfs or FUSE may do either.
   */
  public boolean timesMappedWrites() {
    return type == EXT || type == XFS || type == BTRFS;
  }

  /**
   * Whether what the file system of a path reports as a hole is known to read as zeros. NFS and
   * overlayfs only pass on the answer of a file system that cannot be seen from here.
   */
  static boolean hasTrueHoles(Path path) {
    long type = of(path).map(DiskStat::type).orElse(0L);
    if (type != ZFS) {
      return type == EXT
          || type == XFS
          || type == BTRFS
          || type == TMPFS
          || type == NFS
          || type == OVERLAY;
    }
    try {
      return zfsHasTrueHoles(Files.readString(ZFS_VERSION));
    } catch (IOException _) {
      return false;
    }
  }

  /** Before 2.1.14 and 2.2.2, OpenZFS can report new data as a hole (its pull request 15571). */
  static boolean zfsHasTrueHoles(String version) {
    Matcher parts = Pattern.compile("(\\d{1,4})\\.(\\d{1,4})\\.(\\d{1,4})").matcher(version);
    if (!parts.lookingAt()) {
      return false;
    }
    int major = Integer.parseInt(parts.group(1));
    int minor = Integer.parseInt(parts.group(2));
    int patch = Integer.parseInt(parts.group(3));
    return major > 2
        || (major == 2 && (minor > 2 || (minor == 2 && patch >= 2) || (minor == 1 && patch >= 14)));
  }

  public boolean isNfs() {
    return type == NFS;
  }

  public boolean isXfs() {
    return type == XFS;
  }

  /** Whether this kind of file system never has reflinks. */
  boolean lacksReflinks() {
    return type == EXT;
  }
}
