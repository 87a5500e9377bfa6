package dev.assetmanagerd.storage.place;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Notes on a VM's own disk what it was made from, so that a repeated request keeps what the VM has
 * written.
 */
final class Origins {
  private static final String ATTRIBUTE = "assetmanagerd.origin";

  private static final int MAX_BYTES = 256;

  private Origins() {}

  static void put(Path file, String origin) {
    try {
      ContentStamp.view(file).write(ATTRIBUTE, UTF_8.encode(origin));
    } catch (IOException | UnsupportedOperationException e) {
      // The file system has no extended attributes. A repeated request fails, and changes nothing.
    }
  }

  /** For a disk, whose bytes nobody compares after a power cut. */
  static void putAndFlush(Path file, String origin) throws IOException {
    put(file, origin);
    DurableFiles.syncFile(file);
  }

  /** Empty if it has none. The VM's user can write anything there. */
  static String of(@Nullable Inode file) {
    ByteBuffer found = ByteBuffer.allocate(MAX_BYTES);
    try {
      return file != null
              && file.isRegularFile()
              && ContentStamp.view(file.path()).read(ATTRIBUTE, found) > 0
          ? UTF_8.decode(found.flip()).toString().replaceAll("[^ -~]", "?")
          : "";
    } catch (IOException | UnsupportedOperationException e) {
      return "";
    }
  }
}
