package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.file.SparseReader;
import java.io.IOException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether VMs can share a blob by hard links. A {@code chown -R} or {@code chmod -R} of one
 * VM's directory changes the blob that is linked there.
 */
final class HardLinkPolicy {
  static final Set<PosixFilePermission> READ_ONLY = PosixFilePermissions.fromString("r--r--r--");

  private static final Logger log = LoggerFactory.getLogger(HardLinkPolicy.class);
  private static final int ROOT = 0;
  private static final Set<Path> REPORTED = ConcurrentHashMap.newKeySet();

  private HardLinkPolicy() {}

  /**
   * Returns whether everybody can read a file, nobody can write to it, and only root or this
   * process's user could change that.
   */
  static boolean isLinkable(Inode source) {
    return source.permissions().equals(READ_ONLY) && isOurs(source);
  }

  static boolean isOurs(Inode source) {
    return source.uid() == ROOT || source.uid() == Inode.ownUid();
  }

  /**
   * Checks a copy made in place of a hard link. Our blobs are created linkable, so if this one is
   * not, its owner or mode was changed. Warns about that, and verifies the content if others could
   * write it.
   */
  static void checkCopy(PlacementSource.OfFile blob, Path copy) throws IOException {
    Inode source = FileStager.source(blob.path());
    if (isLinkable(source) || PrivateBlobSharing.isSecret(source) || !blob.isBlob()) {
      return;
    }
    String state =
        "has owner %d:%d and mode %s"
            .formatted(
                source.uid(), source.gid(), PosixFilePermissions.toString(source.permissions()));
    if (REPORTED.add(blob.path())) {
      log.warn(
          "{} {}, so VMs get copies instead of links. The usual cause is chown -R or chmod -R of a"
              + " VM's directory; \"find ROOT -samefile {}\" names it",
          blob.path(),
          state,
          blob.path());
    }
    if (isOurs(source)
        && !source.permissions().contains(PosixFilePermission.GROUP_WRITE)
        && !source.permissions().contains(PosixFilePermission.OTHERS_WRITE)) {
      return;
    }
    try (SparseReader bytes = SparseReader.open(copy, 0)) {
      if (!Hashing.sha256(bytes).digest().hex().equals(blob.content())) {
        throw new PlacementException(
            PlacementException.Reason.SOURCE_CHANGED,
            blob.path(),
            state + ", and somebody has changed its bytes",
            null);
      }
    }
  }
}
