package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.storage.place.PlacementException.Reason;
import dev.assetmanagerd.storage.place.PlacementRequest.Created;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The configured directories ("allowed roots") below which files may be placed. A path is followed
 * one component at a time, so that no symbolic link in it leads out of them.
 */
final class AllowedRoots {
  private static final Set<PosixFilePermission> PERMISSIONS =
      PosixFilePermissions.fromString("rwxr-xr-x");

  private final List<Path> roots;

  AllowedRoots(List<Path> roots) {
    for (Path root : roots) {
      if (!root.isAbsolute()) {
        throw new IllegalArgumentException("allowed root " + root + " is not absolute");
      }
    }
    this.roots = roots.stream().map(Path::normalize).toList();
  }

  List<Path> all() {
    return roots;
  }

  /**
   * Returns the allowed root that contains a directory. Compares only the paths, without resolving
   * links.
   *
   * @param directory absolute and normalised
   */
  Path rootOf(Path directory) throws PlacementException {
    for (Path root : roots) {
      if (directory.startsWith(root)) {
        return root;
      }
    }
    throw new PlacementException(
        Reason.OUTSIDE_ROOTS, directory, "is under none of the allowed roots " + roots, null);
  }

  /**
   * Opens a directory below an allowed root, and optionally creates it. Follows a symbolic link
   * only if no untrusted user can change it and it stays within the allowed roots.
   *
   * @param directory absolute and normalised
   * @param held receives the handles of the directory and its ancestors, up to the allowed root
   * @param created receives the directories that were created, parents first; null to create none
   *     below the allowed root
   */
  PathHandle enter(Path directory, PathHandles held, @Nullable List<Created> created)
      throws IOException {
    Path root = rootOf(directory);
    if (!Files.isDirectory(root)) {
      Files.createDirectories(root); // slow if it exists, because it throws and catches
    }
    Path real = root.toRealPath();
    PathHandle current = held.add(PathHandle.of(real, real));
    for (Path name : root.relativize(directory)) {
      if (!name.toString().isEmpty()) {
        current = step(current, name, directory, held, created);
      }
    }
    return current;
  }

  private PathHandle step(
      PathHandle parent,
      Path name,
      Path directory,
      PathHandles held,
      @Nullable List<Created> created)
      throws IOException {
    Path path = parent.path().resolve(name);
    boolean made =
        created != null && !Files.exists(path, LinkOption.NOFOLLOW_LINKS) && make(path, created);
    PathHandle next = held.add(parent.child(name));
    Inode found = next.inode();
    if (found.isSymbolicLink()) {
      requireTrusted(found.uid(), next.name(), directory);
      requireTrusted(parent.inode().uid(), next.name(), directory); // they could replace the link
      return follow(path, next.name(), directory, held);
    }
    if (!found.isDirectory()) {
      throw notADirectory(next.name());
    }
    if (made) {
      Files.setPosixFilePermissions(next.path(), PERMISSIONS); // regardless of the umask
    }
    return next;
  }

  /**
   * Creates a directory. Returns false if the path already exists, which the caller must then
   * check.
   */
  private static boolean make(Path directory, List<Created> created) throws IOException {
    try {
      Files.createDirectory(directory);
      created.add(new Created(directory, Inode.read(directory, Set.of(LinkOption.NOFOLLOW_LINKS))));
      return true;
    } catch (FileAlreadyExistsException e) {
      return false;
    }
  }

  /** Refuses a link that leads through other links, because their owners are not checked. */
  private void requireDirect(Path path, Path real, Path link, Path directory) throws IOException {
    Path parent = Objects.requireNonNull(path.getParent()).toRealPath();
    Path named = parent.resolve(Files.readSymbolicLink(path)).normalize();
    for (Path root : roots) {
      if (named.startsWith(root) && Files.exists(root)) {
        named = root.toRealPath().resolve(root.relativize(named)); // a root may be a link itself
      }
    }
    if (!named.equals(real)) {
      throw new PlacementException(
          Reason.OUTSIDE_ROOTS,
          directory,
          "symbolic link %s leads through other links, to %s".formatted(link, real),
          null);
    }
  }

  /**
   * Refuses links that other users control. Otherwise the owner of one VM's directory could
   * redirect files into another VM's.
   */
  private static void requireTrusted(int owner, Path link, Path directory)
      throws PlacementException {
    if (owner != 0 && owner != Inode.ownUid()) {
      throw new PlacementException(
          Reason.OUTSIDE_ROOTS,
          directory,
          "symbolic link %s can be changed by user %d, who is neither root nor this node's user"
              .formatted(link, owner),
          null);
    }
  }

  private static PlacementException notADirectory(Path path) {
    return new PlacementException(Reason.IN_THE_WAY, path, "is not a directory", null);
  }

  private PathHandle follow(Path path, Path link, Path directory, PathHandles held)
      throws IOException {
    Path real;
    try {
      real = path.toRealPath();
    } catch (FileSystemException e) {
      throw new PlacementException(
          Reason.OUTSIDE_ROOTS, directory, "symbolic link " + link + " cannot be followed", e);
    }
    if (!Files.isDirectory(real, LinkOption.NOFOLLOW_LINKS)) {
      throw notADirectory(link);
    }
    for (Path root : roots) {
      if (Files.exists(root) && real.startsWith(root.toRealPath())) {
        requireDirect(path, real, link, directory);
        return walk(root.toRealPath(), real, held);
      }
    }
    throw new PlacementException(
        Reason.OUTSIDE_ROOTS,
        directory,
        "symbolic link " + link + " leads out of the allowed roots " + roots,
        null);
  }

  /** Opens the directories from the root down, to notice if one was replaced by a link. */
  private static PathHandle walk(Path root, Path directory, PathHandles held) throws IOException {
    PathHandle current = held.add(PathHandle.of(root, root));
    for (Path name : root.relativize(directory)) {
      if (!name.toString().isEmpty()) {
        current = held.add(current.child(name));
        if (!current.inode().isDirectory()) {
          throw notADirectory(current.name());
        }
      }
    }
    return current;
  }
}
