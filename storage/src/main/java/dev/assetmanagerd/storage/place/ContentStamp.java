package dev.assetmanagerd.storage.place;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.assetmanagerd.storage.file.SparseFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notes on a file which content it has, so that nobody has to read it to find out. The note is an
 * extended attribute with the name of the content and the file's modification time. Once somebody
 * writes to the file, that time changes, and the note no longer counts.
 */
final class ContentStamp {
  private static final Logger log = LoggerFactory.getLogger(ContentStamp.class);
  private static final String ATTRIBUTE = "assetmanagerd.content";
  private static final long BACK_SECONDS = 2;
  private static final long REMEMBERED_BYTES = 256 << 20;

  /** Files without a stamp that had the right bytes. Comparing may take longer than a call. */
  private static final Set<List<Object>> COMPARED = ConcurrentHashMap.newKeySet();

  private static final int MAX_COMPARED = 1000;

  private ContentStamp() {}

  /** Returns whether a file has the bytes of a source. Reads both only if it must. */
  static boolean matches(Path file, PlacementSource.OfFile source) throws IOException {
    String stamp = source.stamp();
    List<Object> version = List.of(stamp, Files.readAttributes(file, "unix:dev,ino,ctime"));
    if (isOn(file, stamp) || COMPARED.contains(version)) {
      return true;
    }
    boolean same = SparseFiles.haveSameBytes(source.path(), file);
    if (same && !stamp.isEmpty() && Files.size(file) >= REMEMBERED_BYTES) {
      if (COMPARED.size() >= MAX_COMPARED) {
        COMPARED.clear();
      }
      COMPARED.add(version);
    }
    return same;
  }

  /** Returns whether files in a directory of this process's user can be stamped. */
  static boolean isPossibleIn(Path directory) {
    try {
      view(directory).write(ATTRIBUTE, ByteBuffer.allocate(0));
      return true;
    } catch (IOException | UnsupportedOperationException e) {
      return false;
    }
  }

  /**
   * Stamps a file that this process's user owns and can write to. Does nothing if the content has
   * no name, or the file system has no extended attributes.
   */
  static void put(Path file, String content) {
    if (content.isEmpty()) {
      return;
    }
    try {
      // A whole second of the past: any later write sets another time, however coarse the file
      // system's clock is.
      long second = Files.getLastModifiedTime(file).to(TimeUnit.SECONDS) - BACK_SECONDS;
      Files.setLastModifiedTime(file, FileTime.from(second, TimeUnit.SECONDS));
      view(file).write(ATTRIBUTE, UTF_8.encode(text(file, content)));
    } catch (IOException | UnsupportedOperationException e) {
      log.debug("no stamp on {}: {}", file, e.toString());
    }
  }

  /** Returns whether a regular file has this stamp, and the time that it had when it got it. */
  static boolean isOn(Path file, String content) {
    return !content.isEmpty() && read(file).equals(content);
  }

  /** Returns the stamp of a regular file; empty if it has none, or its time has changed since. */
  static String read(Path file) {
    try {
      UserDefinedFileAttributeView view = view(file);
      ByteBuffer found = ByteBuffer.allocate(view.size(ATTRIBUTE));
      view.read(ATTRIBUTE, found);
      String text = UTF_8.decode(found.flip()).toString();
      String time = text(file, "");
      return text.endsWith(time) ? text.substring(0, text.length() - time.length()) : "";
    } catch (IOException | UnsupportedOperationException e) {
      return ""; // it has none, or it cannot be read
    }
  }

  private static String text(Path file, String content) throws IOException {
    return content + " " + Files.getLastModifiedTime(file).to(TimeUnit.NANOSECONDS);
  }

  private static UserDefinedFileAttributeView view(Path file) {
    UserDefinedFileAttributeView view =
        Files.getFileAttributeView(file, UserDefinedFileAttributeView.class);
    if (view == null) {
      throw new UnsupportedOperationException("no extended attributes");
    }
    return view;
  }
}
