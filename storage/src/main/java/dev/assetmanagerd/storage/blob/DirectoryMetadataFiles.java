package dev.assetmanagerd.storage.blob;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.file.FileModes;
import dev.assetmanagerd.storage.file.StaleNfsHandleRetry;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;

/**
 * Implements {@link StoreMetadataFiles} for a store that is a directory.
 *
 * @param requirePresent throws if the directory is not mounted, which must not look like a store
 *     without files
 */
record DirectoryMetadataFiles(
    Path root, StagingArea staging, StaleNfsHandleRetry.IoAction requirePresent)
    implements StoreMetadataFiles {
  @Override
  public void put(String name, byte[] content) throws IOException {
    requirePresent.run();
    Path file = root.resolve(name);
    Path directory = root;
    for (Path part : root.relativize(DurableFiles.directoryOf(file))) {
      if (!Files.isDirectory(directory.resolve(part), LinkOption.NOFOLLOW_LINKS)) {
        SharedDirectoryBlobStore.createDirectory(directory.resolve(part));
        DurableFiles.syncDirectory(directory);
      }
      directory = directory.resolve(part);
    }
    Path staged = staging.newFile();
    try {
      StagingArea.write(staged, content);
      Files.setPosixFilePermissions(staged, PosixFilePermissions.fromString(FileModes.SECRET));
      DurableFiles.move(staged, file);
    } finally {
      DurableFiles.discard(staged);
    }
  }

  @Override
  public byte[] read(String name) throws IOException {
    return StaleNfsHandleRetry.retrying(() -> Files.readAllBytes(root.resolve(name)));
  }

  @Override
  public void delete(String name) throws IOException {
    StaleNfsHandleRetry.retrying(() -> Files.deleteIfExists(root.resolve(name)));
  }

  @Override
  public List<String> list(String prefix, int limit) throws IOException {
    requirePresent.run();
    int slash = prefix.lastIndexOf('/') + 1;
    List<String> names = new ArrayList<>();
    addAll(prefix.substring(0, slash), prefix.substring(slash), limit, names);
    return names;
  }

  private void addAll(String directory, String begin, int limit, List<String> names)
      throws IOException {
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(root.resolve(directory))) {
      for (Path entry : entries) {
        String name = String.valueOf(entry.getFileName());
        if (names.size() >= limit) {
          return;
        }
        if (!name.startsWith(begin) || name.startsWith(".nfs")) {
          continue;
        }
        if (Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)) {
          addAll(directory + name + "/", "", limit, names);
        } else {
          names.add(directory + name);
        }
      }
    } catch (NoSuchFileException e) {
      // It has no files yet.
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
  }
}
