package dev.assetmanagerd.storage.file;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermissions;

/** Reads the attributes of files, and gives them exact permissions regardless of the umask. */
public final class FileModes {
  public static final String SECRET = "r--------";

  private FileModes() {}

  /**
   * Copies a file without its holes, and flushes the copy. The target must not exist. It gets
   * exactly these permissions, regardless of the umask. A copy that fails is removed.
   *
   * @param permissions like {@code r--r--r--}
   * @return the number of bytes copied
   * @throws SourceChangedException if the source changed its size meanwhile
   */
  public static long copy(Path source, Path target, String permissions) throws IOException {
    try {
      long size = SparseFiles.copy(source, target);
      setPermissions(target, permissions);
      DurableFiles.syncFile(target);
      return size;
    } catch (IOException | RuntimeException e) {
      if (!(e instanceof FileAlreadyExistsException)) { // else another process created it
        DurableFiles.deleteAfter(e, target);
      }
      throw e;
    }
  }

  /**
   * Sets exactly these permissions, like {@code r--r--r--}, regardless of the umask. This process
   * must be able to read the file. Fails for symbolic links.
   */
  public static void setPermissions(Path file, String permissions) throws IOException {
    Files.getFileAttributeView(file, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
        .setPermissions(PosixFilePermissions.fromString(permissions));
  }

  /** Returns the attributes of a path. A symbolic link is not followed. */
  public static BasicFileAttributes lstat(Path path) throws IOException {
    return Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
  }

  /**
   * Makes a blob read-only, and world-readable unless its mode is {@link #SECRET}. Returns the
   * mode.
   */
  @CanIgnoreReturnValue
  public static String seal(Path file) throws IOException {
    String mode =
        Files.getPosixFilePermissions(file).equals(PosixFilePermissions.fromString(SECRET))
            ? SECRET
            : "r--r--r--";
    setPermissions(file, mode);
    return mode;
  }
}
