package dev.assetmanagerd.cli.base;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import com.sun.jna.Library;
import com.sun.jna.Native;
import com.sun.jna.NativeLong;
import com.sun.jna.Platform;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashSet;
import java.util.Set;

/** Gives a file the owner, group, ACL and mode of the file that it replaces. */
public final class FilePermissions {
  private static final String ACL = "system.posix_acl_access";
  private static final int MAX_ACL_BYTES = 64 << 10;

  /** Java cannot read POSIX ACLs. */
  public interface Attributes extends Library {
    NativeLong lgetxattr(String path, String name, byte[] value, NativeLong size);

    int lsetxattr(String path, String name, byte[] value, NativeLong size, int flags);

    int lremovexattr(String path, String name);
  }

  private FilePermissions() {}

  static void copy(Path from, Path to) throws IOException {
    PosixFileAttributes old = Files.readAttributes(from, PosixFileAttributes.class);
    PosixFileAttributeView view =
        Files.getFileAttributeView(to, PosixFileAttributeView.class, NOFOLLOW_LINKS);
    Set<PosixFilePermission> mode = new HashSet<>(old.permissions());
    try {
      view.setGroup(old.group());
    } catch (FileSystemException e) {
      // The user is not in that group, and the user's own group must not get its rights.
      mode.removeAll(PosixFilePermissions.fromString("---rwx---"));
    }
    copyAcl(from, to);
    Files.setPosixFilePermissions(to, mode); // the view would open and close it, and so unlock it
    try {
      view.setOwner(old.owner());
    } catch (FileSystemException e) {
      // Only root may give a file away.
    }
  }

  private static void copyAcl(Path from, Path to) throws IOException {
    if (!Platform.isLinux()) {
      return;
    }
    Attributes libc;
    try {
      libc = Native.load(Platform.C_LIBRARY_NAME, Attributes.class);
    } catch (LinkageError e) {
      return; // JNA needs a directory from which it may load its library
    }
    byte[] acl = new byte[MAX_ACL_BYTES];
    NativeLong size = libc.lgetxattr(from.toString(), ACL, acl, new NativeLong(acl.length));
    if (size.longValue() < 0) {
      libc.lremovexattr(to.toString(), ACL); // one that came from the directory, if any
    } else if (libc.lsetxattr(to.toString(), ACL, acl, size, 0) != 0) {
      throw new IOException(from + ": cannot copy its ACL, errno " + Native.getLastError());
    }
  }
}
