package dev.assetmanagerd.storage.place;

import com.sun.security.auth.module.UnixSystem;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermission;
import java.util.EnumSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The file or directory at a path. Symbolic links are not followed.
 *
 * @param path where it was found; valid as long as nobody replaces it
 * @param attributes read in one system call, because preparing a VM inspects dozens of inodes
 */
record Inode(Path path, Map<String, Object> attributes) {
  private static final String NAMES =
      "unix:ino,mode,uid,gid,nlink,size,fileKey,ctime,lastModifiedTime";
  private static final int KIND = 0170000;
  private static final int OWN_UID = readOwnUid();

  /**
   * The JDK takes a user without an entry in /etc/passwd for root, so the kernel is asked first.
   */
  private static int readOwnUid() {
    try {
      Matcher uid =
          Pattern.compile("(?m)^Uid:\\s+(\\d+)")
              .matcher(Files.readString(Path.of("/proc/self/status"), StandardCharsets.ISO_8859_1));
      if (uid.find()) {
        return Integer.parseUnsignedInt(uid.group(1));
      }
    } catch (IOException e) {
      // This is not Linux, or /proc is missing.
    }
    return Math.toIntExact(new UnixSystem().getUid());
  }

  /** Reads a path's attributes; null if it does not exist. */
  static @Nullable Inode of(Path path) throws IOException {
    try {
      return read(path, Set.of(LinkOption.NOFOLLOW_LINKS));
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  static Inode read(Path path, Set<LinkOption> how) throws IOException {
    return new Inode(path, Files.readAttributes(path, NAMES, how.toArray(LinkOption[]::new)));
  }

  /** The user that this process runs as. */
  static int ownUid() {
    return OWN_UID;
  }

  private Object get(String name) {
    return Objects.requireNonNull(attributes.get(name), name);
  }

  long number() {
    return (long) get("ino");
  }

  int uid() {
    return (int) get("uid");
  }

  int gid() {
    return (int) get("gid");
  }

  int links() {
    return (int) get("nlink");
  }

  long size() {
    return (long) get("size");
  }

  FileTime lastModifiedTime() {
    return (FileTime) get("lastModifiedTime");
  }

  FileTime changeTime() {
    return (FileTime) get("ctime");
  }

  Set<PosixFilePermission> permissions() {
    Set<PosixFilePermission> granted = EnumSet.noneOf(PosixFilePermission.class);
    int mode = (int) get("mode");
    int bit = 0400;
    for (PosixFilePermission permission : PosixFilePermission.values()) {
      if ((mode & bit) != 0) {
        granted.add(permission);
      }
      bit >>= 1;
    }
    return granted;
  }

  boolean isRegularFile() {
    return ((int) get("mode") & KIND) == 0100000;
  }

  boolean isDirectory() {
    return ((int) get("mode") & KIND) == 0040000;
  }

  boolean isSymbolicLink() {
    return ((int) get("mode") & KIND) == 0120000;
  }

  boolean isSocket() {
    return ((int) get("mode") & KIND) == 0140000;
  }

  boolean isBlockDevice() {
    return ((int) get("mode") & KIND) == 0060000;
  }

  boolean isOther() {
    return !isRegularFile() && !isDirectory() && !isSymbolicLink();
  }

  boolean isOf(FileOwner owner) {
    return uid() == owner.uid() && gid() == owner.gid();
  }

  boolean isSameAs(Inode other) {
    return get("fileKey").equals(other.get("fileKey"));
  }
}
