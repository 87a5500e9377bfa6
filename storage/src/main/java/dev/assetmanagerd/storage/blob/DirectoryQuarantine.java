package dev.assetmanagerd.storage.blob;

import static dev.assetmanagerd.storage.file.FileModes.lstat;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.file.StaleNfsHandleRetry;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a store's damaged files in {@code .quarantine}, which no blob location can refer to. See
 * {@link QuarantineName} for their names.
 */
final class DirectoryQuarantine {
  private static final Logger log = LoggerFactory.getLogger(DirectoryQuarantine.class);

  private final Path root;
  private final Path directory;

  DirectoryQuarantine(Path realRoot) {
    this.root = realRoot;
    this.directory = realRoot.resolve(QuarantineName.DIRECTORY);
  }

  /**
   * Moves a file to the quarantine, unless it has changed.
   *
   * @param file has been moved away when this returns true
   * @param now current time by the store's clock
   */
  boolean take(Path file, BlobStat expected, Instant now) throws IOException {
    SharedDirectoryBlobStore.createDirectory(directory);
    Path aside = directory.resolve(QuarantineName.of(expected.location(), now));
    if (!isSame(file, expected) || !move(file, aside)) {
      return false;
    }
    if (!isSame(aside, expected)) {
      // The file was replaced after it was checked. Put it back, unless there is another one by
      // now.
      giveBack(aside, file);
      return false;
    }
    StaleNfsHandleRetry.retryingAction(() -> DurableFiles.syncDirectory(file.resolveSibling("")));
    log.warn("Damaged blob {} is quarantined as {}", file, aside.getFileName());
    shrink();
    return true;
  }

  private static boolean isSame(Path file, BlobStat expected) throws IOException {
    try {
      BasicFileAttributes now = StaleNfsHandleRetry.retrying(() -> lstat(file));
      return now.isRegularFile()
          && now.size() == expected.sizeBytes()
          && now.lastModifiedTime().toInstant().equals(expected.lastModified());
    } catch (NoSuchFileException e) {
      return false;
    }
  }

  private static boolean move(Path file, Path aside) throws IOException {
    try {
      StaleNfsHandleRetry.retrying(() -> Files.move(file, aside, StandardCopyOption.ATOMIC_MOVE));
      return true;
    } catch (NoSuchFileException e) {
      // An NFS client gets this error if it repeats a rename whose answer was lost.
      return Files.exists(aside, LinkOption.NOFOLLOW_LINKS);
    }
  }

  private static void giveBack(Path aside, Path file) throws IOException {
    try {
      Files.createLink(file, aside);
    } catch (FileAlreadyExistsException e) {
      log.debug("{} is there again", file);
    }
    Files.deleteIfExists(aside);
  }

  /**
   * Deletes surplus quarantined files. A failure is only logged, because the quarantine succeeded.
   */
  private void shrink() {
    List<String> all = new ArrayList<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
      files.forEach(file -> all.add(String.valueOf(file.getFileName())));
      for (String old : QuarantineName.surplus(all, this::isThere)) {
        Files.deleteIfExists(directory.resolve(old));
      }
    } catch (IOException | DirectoryIteratorException e) {
      log.warn("Cannot delete old files in {}: {}", directory, e.toString());
    }
  }

  private boolean isThere(String location) {
    return Files.isRegularFile(root.resolve(location), LinkOption.NOFOLLOW_LINKS);
  }
}
