package dev.assetmanagerd.clustertests.chaos.workload;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import java.util.concurrent.locks.Lock;

/**
 * The places that keep the bytes of images, where the workload damages and restores them.
 *
 * @param store writes to the blob store
 * @param readInPlace whether nodes use the store's files without a cache, which would verify them
 */
public record ImageSources(WebServer web, BlobWriter store, boolean readInPlace) {
  /** Writes to a blob store without the product. */
  public interface BlobWriter {
    /** Gives a blob these bytes, which differ from its present ones only at one position. */
    void overwrite(String location, byte[] bytes, int position) throws IOException;
  }

  /**
   * Returns a writer whose changes leave a file's inode, size and modification time, like bit rot.
   * It skips files that are gone.
   *
   * @param power held while writing, so that a power failure cannot undo a change
   */
  public static BlobWriter inPlace(Path directory, Lock power) {
    return (location, bytes, position) -> {
      power.lock();
      try {
        overwrite(directory.resolve(location), bytes, position);
      } catch (NoSuchFileException purged) {
        // Or scrubbing has moved it away. The next upload stores it again.
      } finally {
        power.unlock();
      }
    };
  }

  private static void overwrite(Path file, byte[] bytes, int position) throws IOException {
    FileTime modified = Files.getLastModifiedTime(file);
    Set<PosixFilePermission> mode = Files.getPosixFilePermissions(file);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(bytes, position, 1), position);
      Files.setLastModifiedTime(file, modified);
      Files.setPosixFilePermissions(file, mode);
      channel.force(true);
    }
  }
}
