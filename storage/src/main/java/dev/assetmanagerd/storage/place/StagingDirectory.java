package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.storage.place.PlacementException.Reason;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The directory in which the files of one request are created. It is beside their targets, on the
 * same file system, and only this process's user and root can enter it. So nobody else can put a
 * link where a file is about to be chowned or chmodded. The owner of the directory around it
 * (perhaps a guest's user) can replace it. So it is {@linkplain PathHandle held} and never looked
 * up by name again, and it is only used if it belongs to this user. It is created when it is first
 * needed. Not thread-safe.
 */
final class StagingDirectory implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(StagingDirectory.class);

  private static final Set<PosixFilePermission> OURS_ALONE =
      PosixFilePermissions.fromString("rwx------");

  /** Closes deleted directories in the background, because the last close may wait for the disk. */
  private static final Executor CLOSER = Threads.pool("staging-closer", 1);

  private final Path directory;
  private @Nullable PathHandle held;
  private int files;

  /**
   * @param parent existing directory on the file system of the targets
   */
  StagingDirectory(Path parent) {
    this.directory = PlacedFileNames.temp(parent);
  }

  /**
   * Returns the path of a new file, which does not exist yet. The path is valid until this is
   * closed, even if others rename the directory.
   */
  Path newFile() throws IOException {
    PathHandle ours = held;
    if (ours == null) {
      ours = make();
      held = ours;
    }
    return ours.path().resolve("file-" + files++);
  }

  private PathHandle make() throws IOException {
    Files.createDirectory(directory, PosixFilePermissions.asFileAttribute(OURS_ALONE));
    try {
      return hold();
    } catch (IOException | RuntimeException e) {
      DurableFiles.deleteAfter(e, directory);
      throw e;
    }
  }

  private PathHandle hold() throws IOException {
    PathHandle found = PathHandle.of(directory, directory);
    boolean ours = false;
    try {
      Inode inode = found.inode();
      ours =
          inode.isDirectory()
              && inode.uid() == Inode.ownUid()
              && OURS_ALONE.containsAll(inode.permissions());
    } finally {
      if (!ours) {
        found.close();
      }
    }
    if (!ours) {
      throw new PlacementException(
          Reason.IN_THE_WAY,
          "a directory that was just created does not belong to this process's user: it was"
              + " replaced, or the file server has mapped it to another user",
          null);
    }
    return found;
  }

  /** Removes the directory with its files. If that fails, a later request removes it. */
  @Override
  public void close() {
    PathHandle ours = held;
    if (ours == null) {
      return;
    }
    try {
      removeFilesOf(ours);
      if (!directory.toFile().delete()) { // this follows no link
        removeLogged(directory);
      }
    } finally {
      CLOSER.execute(ours::close);
    }
  }

  /** Empties the directory through its descriptor, which works even if it was renamed. */
  private static void removeFilesOf(PathHandle ours) {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(ours.path())) {
      for (Path file : files) {
        Files.deleteIfExists(file);
      }
    } catch (IOException | DirectoryIteratorException e) {
      log.warn("Cannot empty {}: {}", ours.name(), e.toString());
    }
  }

  /**
   * Removes what requests of dead processes left in a directory. Failures are only logged.
   *
   * @param abandonedBefore only temporary files last changed before this time are removed
   */
  static void sweep(Path parent, FileTime abandonedBefore) {
    try (DirectoryStream<Path> temps = Files.newDirectoryStream(parent, PlacedFileNames::isTemp)) {
      for (Path temp : temps) {
        if (lastChange(temp).compareTo(abandonedBefore) < 0) {
          removeLogged(temp);
        }
      }
    } catch (NoSuchFileException e) {
      log.debug("{} went away meanwhile", e.getFile()); // another request has ended
    } catch (IOException | DirectoryIteratorException e) {
      log.warn("Cannot look for abandoned files in {}: {}", parent, e.toString());
    }
  }

  /**
   * Returns the last change of the directory or of a file in it. A file that is being copied
   * changes all the time.
   */
  private static FileTime lastChange(Path temp) throws IOException {
    FileTime latest = changed(temp);
    if (Files.isDirectory(temp, LinkOption.NOFOLLOW_LINKS)) {
      try (DirectoryStream<Path> files = Files.newDirectoryStream(temp)) {
        for (Path file : files) {
          FileTime time = changed(file);
          latest = time.compareTo(latest) > 0 ? time : latest;
        }
      }
    }
    return latest;
  }

  /**
   * Returns the inode's change time, because a hard link has the modification time of its source.
   */
  private static FileTime changed(Path file) throws IOException {
    return (FileTime) Files.getAttribute(file, "unix:ctime", LinkOption.NOFOLLOW_LINKS);
  }

  /** Removes a staging directory with its files. Failures are only logged. */
  static void removeLogged(Path path) {
    try {
      if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
        removeFilesIn(path);
      }
      Files.deleteIfExists(path);
    } catch (NoSuchFileException e) {
      log.debug("{} is gone already", path);
    } catch (DirectoryNotEmptyException e) {
      log.warn("Cannot remove {}: there are directories in it", path);
    } catch (IOException | DirectoryIteratorException e) {
      log.warn("Cannot remove {}: {}", path, e.toString());
    }
  }

  /**
   * Empties a directory using directory descriptors, so that replacing it with a symbolic link
   * cannot redirect the deletions.
   */
  private static void removeFilesIn(Path directory) throws IOException {
    Path name = directory.getFileName();
    try (DirectoryStream<Path> parent =
        Files.newDirectoryStream(directory.resolveSibling(""), name::equals)) {
      if (!(parent instanceof SecureDirectoryStream<Path> secureParent)) {
        throw new IOException(
            "this platform cannot remove files safely: Java provides no"
                + " SecureDirectoryStream here");
      }
      removeFilesIn(secureParent, name, true);
    }
  }

  private static void removeFilesIn(SecureDirectoryStream<Path> parent, Path name, boolean outer)
      throws IOException {
    try (SecureDirectoryStream<Path> inside =
        parent.newDirectoryStream(name, LinkOption.NOFOLLOW_LINKS)) {
      for (Path file : inside) {
        if (!Files.isDirectory(file, LinkOption.NOFOLLOW_LINKS)) {
          inside.deleteFile(file.getFileName());
        } else if (outer && PlacedFileNames.isTemp(file)) { // the staging directory of a warm-up
          removeFilesIn(inside, file.getFileName(), false);
          inside.deleteDirectory(file.getFileName());
        }
      }
    }
  }
}
