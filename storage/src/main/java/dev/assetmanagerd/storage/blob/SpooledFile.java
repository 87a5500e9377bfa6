package dev.assetmanagerd.storage.blob;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.file.FileModes;
import dev.assetmanagerd.storage.file.IoRunner;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * A complete, flushed file that is ready for {@link BlobWriter#put}.
 *
 * @param path where the file is. Closing the {@link UploadSpool} deletes it, unless it was put
 * @param sizeBytes its size
 * @param digest of its content
 * @param sparseDigest of its content; empty for small files
 * @param index its block index, if the spool has made one
 */
public record SpooledFile(
    Path path, long sizeBytes, Sha256 digest, String sparseDigest, Optional<Path> index) {
  /**
   * Creates a second staged file with the same bytes. Putting that one leaves this file in place,
   * in case the bytes must be put again. It is a hard link if the file system supports them, else a
   * flushed copy. The caller puts or deletes it.
   *
   * @param steps runs the file system calls of the store that the file is staged for
   */
  public Path duplicate(IoRunner steps) throws IOException {
    Path duplicate =
        path.resolveSibling(StagedFileName.sibling(String.valueOf(path.getFileName())));
    return steps.run("link a file", () -> linkOrCopy(duplicate), DurableFiles::discard);
  }

  private Path linkOrCopy(Path duplicate) throws IOException {
    try {
      return Files.createLink(duplicate, path);
    } catch (UnsupportedOperationException | FileSystemException e) {
      FileModes.copy(path, duplicate, "rw-------");
      return duplicate;
    }
  }
}
