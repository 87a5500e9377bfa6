package dev.assetmanagerd.storage.place;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Content of a placed file. */
public sealed interface PlacementSource {
  /**
   * A file of this host.
   *
   * @param path an existing regular file; never written to
   * @param content SHA-256 of its bytes in hexadecimal; empty if it is not known
   * @param movable whether it was made for this request, which may move it instead of copying it
   */
  record OfFile(Path path, String content, boolean movable) implements PlacementSource {
    public OfFile(Path path, String content) {
      this(path, content, false);
    }

    /**
     * Returns the {@link ContentIdAttribute} for copies of this file: its checksum, and the version
     * of the file that they were made from. The version includes the change time, because restoring
     * the file from a backup may keep its inode and modification time. The change time is left out
     * if the file has hard links, because each new link changes it.
     */
    String stamp() throws IOException {
      return stamp(false);
    }

    /**
     * Returns the {@code ContentIdAttribute} value for a copy of this file; empty if the checksum
     * is unknown.
     *
     * @param verified whether the copy was verified against its checksum. The value then omits the
     *     source's change time, so that it stays valid when the source gets its first hard link
     */
    String stamp(boolean verified) throws IOException {
      if (content.isEmpty()) {
        return "";
      }
      Map<String, Object> file =
          Files.readAttributes(path, "unix:ino,nlink,lastModifiedTime,ctime");
      String version = file.get("ino") + "@" + nanos(file.get("lastModifiedTime"));
      if (verified) {
        version += "@verified";
      } else if (Objects.equals(file.get("nlink"), 1)) {
        version += "@" + nanos(file.get("ctime"));
      }
      return content + " " + version + " " + path;
    }

    /** Whether the file belongs to a store or cache, which name files by their digest. */
    boolean isBlob() {
      return !content.isEmpty() && String.valueOf(path.getFileName()).startsWith(content);
    }

    /**
     * Returns the {@code ContentIdAttribute} values that a copy of the file's current version can
     * have.
     */
    List<String> validStamps() throws IOException {
      return content.isEmpty() ? List.of() : List.of(stamp(true), stamp(false));
    }

    private static long nanos(@Nullable Object time) {
      return ((FileTime) Objects.requireNonNull(time)).to(TimeUnit.NANOSECONDS);
    }

    /** Returns the source that a {@link #stamp} names; empty if the text is no stamp. */
    static Optional<OfFile> ofStamp(String stamp) {
      String[] words = stamp.split(" ", 3);
      return words.length < 3
          ? Optional.empty()
          : Optional.of(new OfFile(Path.of(words[2]), words[0]));
    }
  }

  /**
   * A few bytes in memory. The array must not change.
   *
   * @param name for messages
   * @param bytes the content
   */
  // An array in a record compares by identity, so callers that compare these look at the bytes.
  @SuppressWarnings("ArrayRecordComponent")
  record OfBytes(String name, byte[] bytes) implements PlacementSource {}

  /** A large sparse file, given as in-memory data by offset. Each VM gets its own writable copy. */
  record OfBlocks(long sizeBytes, Map<Long, ByteBuffer> data) implements PlacementSource {
    public int dataBytes() {
      return data.values().stream().mapToInt(ByteBuffer::remaining).sum();
    }
  }
}
