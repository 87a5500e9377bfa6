package dev.assetmanagerd.storage.file;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * File attributes that are compared to detect a modification. This misses damage on the device, and
 * may miss writes through a memory mapping.
 *
 * @param key identifies the inode
 */
public record FileVersion(@Nullable Object key, long size, FileTime time) {
  /**
   * Reads a version that changes when the file is written or replaced, but not when it gets another
   * hard link.
   */
  public static FileVersion of(Path file) throws IOException {
    BasicFileAttributes now = Files.readAttributes(file, BasicFileAttributes.class);
    return new FileVersion(now.fileKey(), now.size(), now.lastModifiedTime());
  }

  /**
   * Reads a version based on the inode's change time. It also detects changes of links and
   * permissions, and writes after which the modification time was restored.
   */
  public static FileVersion strict(Path file) throws IOException {
    Map<String, Object> now = Files.readAttributes(file, "unix:fileKey,size,ctime");
    return new FileVersion(
        now.get("fileKey"),
        (long) Objects.requireNonNull(now.get("size")),
        (FileTime) Objects.requireNonNull(now.get("ctime")));
  }
}
