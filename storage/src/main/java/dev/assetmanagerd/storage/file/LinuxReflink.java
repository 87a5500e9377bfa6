package dev.assetmanagerd.storage.file;

import com.sun.jna.LastErrorException;
import com.sun.jna.NativeLong;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;

/**
 * Creates reflinks with {@code ioctl(FICLONE)}, which works on XFS, btrfs, and NFS 4.2 exports of
 * either.
 */
final class LinuxReflink implements Reflink {
  private static final NativeLong FICLONE = new NativeLong(0x40049409L);

  private final LibC libC;

  LinuxReflink(LibC libC) {
    this.libC = libC;
  }

  @Override
  public boolean tryClone(Path source, Path target) throws IOException {
    if (DiskStat.of(source).filter(DiskStat::lacksReflinks).isPresent() && !Files.exists(target)) {
      return false;
    }
    Files.createFile(
        target, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
    boolean cloned = shareExtents(source, target);
    if (!cloned) {
      Files.deleteIfExists(target);
    }
    return cloned;
  }

  /**
   * Tries the ioctl. Its error is ignored, because the fallback copy either works or reports the
   * cause.
   */
  private boolean shareExtents(Path source, Path target) {
    int from = -1;
    int to = -1;
    try {
      from = libC.open(source.toString(), LibC.O_RDONLY | LibC.O_CLOEXEC);
      to = libC.open(target.toString(), LibC.O_WRONLY | LibC.O_CLOEXEC);
      return libC.ioctl(to, FICLONE, from) == 0;
    } catch (LastErrorException e) {
      return false;
    } finally {
      if (to >= 0) {
        libC.close(to);
      }
      if (from >= 0) {
        libC.close(from);
      }
    }
  }
}
