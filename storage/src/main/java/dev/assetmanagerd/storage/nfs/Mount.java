package dev.assetmanagerd.storage.nfs;

import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/**
 * A mounted file system, as the kernel describes it.
 *
 * @param id of the mount
 * @param device device number, {@code major:minor}. Files on the mount have the same one, except on
 *     file systems that have several, like btrfs
 * @param root the directory of the file system that is mounted; "/" unless it is a bind mount
 * @param mountPoint without symbolic links
 * @param type of the file system, like {@code ext4} or {@code nfs4}
 * @param source what is mounted, like {@code server:/export}
 * @param options of the mount and of the file system
 */
public record Mount(
    long id,
    String device,
    String root,
    Path mountPoint,
    String type,
    String source,
    List<String> options) {
  private static final Set<String> NFS_TYPES = Set.of("nfs", "nfs4");

  public Mount {
    options = List.copyOf(options);
  }

  public boolean isNfs() {
    return NFS_TYPES.contains(type);
  }

  /**
   * Describes the mount for messages, like {@code file system of type nfs4, mounted from
   * server:/export at /mnt}.
   */
  public String description() {
    return "file system of type " + type + ", mounted from " + source + " at " + mountPoint;
  }
}
