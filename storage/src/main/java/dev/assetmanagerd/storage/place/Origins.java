package dev.assetmanagerd.storage.place;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;

/**
 * Notes on a VM's own disk what it was made from, so that a repeated request keeps what the VM has
 * written.
 */
final class Origins {
  private static final String ATTRIBUTE = "assetmanagerd.origin";

  private Origins() {}

  /** Also flushes the file, because nobody compares its bytes after a power cut. */
  static void put(Path file, String origin) throws IOException {
    try {
      ContentStamp.view(file).write(ATTRIBUTE, UTF_8.encode(origin));
    } catch (IOException | UnsupportedOperationException e) {
      // The file system has no extended attributes. A repeated request fails, and changes nothing.
    }
    DurableFiles.syncFile(file);
  }

  static boolean isOn(Inode file, String origin) {
    ByteBuffer wanted = UTF_8.encode(origin);
    ByteBuffer found = ByteBuffer.allocate(wanted.remaining());
    try {
      return file.attributes().isRegularFile()
          && ContentStamp.view(file.path()).read(ATTRIBUTE, found) > 0
          && found.flip().equals(wanted);
    } catch (IOException | UnsupportedOperationException e) {
      return false;
    }
  }
}
