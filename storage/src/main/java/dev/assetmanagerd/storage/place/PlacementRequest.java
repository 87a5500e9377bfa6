package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.storage.file.Reflink;
import dev.assetmanagerd.storage.place.FileStager.Staged;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One running request to place files. All files are created in a staging directory first, and only
 * then renamed into place. Directories are looked up once and held open. Not thread-safe.
 */
final class PlacementRequest {
  private static final Logger log = LoggerFactory.getLogger(PlacementRequest.class);

  /**
   * A file or directory that this request has created.
   *
   * @param path its path through the open descriptor of its parent directory
   */
  record Created(Path path, Inode inode) {}

  private final AllowedRoots roots;
  private final Reflink reflink;
  private final FileCopier copier;
  private final FileOwnerAndMode access;
  private final DirectoryUser user;
  private final BooleanSupplier awaited;
  private final Consumer<VmFiles> confirm;

  /**
   * What this request has created, in order of creation. After a failure, it is removed in reverse
   * order.
   */
  private final List<Created> created = new ArrayList<>();

  PlacementRequest(
      AllowedRoots roots,
      Reflink reflink,
      FileCopier copier,
      FileOwnerAndMode access,
      DirectoryUser user,
      BooleanSupplier awaited,
      Consumer<VmFiles> confirm) {
    this.confirm = confirm;
    this.roots = roots;
    this.reflink = reflink;
    this.copier = copier;
    this.access = access;
    this.user = user;
    this.awaited = awaited;
  }

  /**
   * Places the items.
   *
   * @param directory absolute and normalised
   * @param abandonedBefore temporary files last changed before this time are deleted as leftovers
   *     of a dead process
   */
  List<PlacedFile> run(Path directory, List<PlacementItem> items, FileTime abandonedBefore)
      throws IOException {
    boolean done = false;
    try (PathHandles held = new PathHandles()) {
      try {
        PathHandle real = roots.enter(directory, held, created);
        boolean isNew = !created.isEmpty() && created.getLast().inode().isSameAs(real.inode());
        if (isNew) {
          restrict(real.path());
        }
        List<Staged> staged = place(real, directory, items, abandonedBefore);
        boolean ownsFiles =
            items.stream()
                .anyMatch(item ->
                    item.secret()
                        || (item.mode() == PlacementMode.COPY
                            && !(item.source() instanceof PlacementSource.OfBytes)));
        if (!isNew && ownsFiles && shutsOutOwner(real.inode())) {
          restrict(real.path());
        }
        done = true;
        return result(directory, items, staged);
      } finally {
        if (!done) {
          undo(); // while the directories are still held
        }
      }
    }
  }

  /**
   * Closes a new directory to other users, because a VMM writes memory into it with its own umask.
   * The VM's user enters through the group: as the owner, they could replace the shared files.
   */
  private void restrict(Path directory) throws IOException {
    Files.setPosixFilePermissions(directory, access.directoryPermissions());
    if (access.owner().isPresent()) {
      try {
        Files.setAttribute(directory, "unix:gid", access.owner().get().gid());
      } catch (FileSystemException e) {
        throw FileStager.ownerRefused(access.owner().get(), e);
      }
    }
  }

  /** Whether the directory is as {@link #restrict} leaves it, but for another owner or none. */
  private boolean shutsOutOwner(Inode directory) {
    FileOwner owner = access.owner().orElse(null);
    if (owner == null || directory.uid() != Inode.ownUid() || directory.uid() == owner.uid()) {
      return false;
    }
    String mode = PosixFilePermissions.toString(directory.permissions());
    return mode.equals("rwx------") || (mode.equals("rwxr-x---") && directory.gid() != owner.gid());
  }

  private List<Staged> place(
      PathHandle real, Path directory, List<PlacementItem> items, FileTime abandonedBefore)
      throws IOException {
    Set<String> before = present(real, items);
    if (!before.isEmpty()) {
      StagingDirectory.sweep(real.path(), abandonedBefore);
    }
    List<Staged> staged;
    try (StagingDirectory staging = new StagingDirectory(real.path())) {
      FileStager stager = new FileStager(reflink, copier, access, staging);
      staged = stager.stage(items, real.path(), directory, before);
      Map<String, Path> made = new LinkedHashMap<>();
      for (int i = 0; i < items.size(); i++) {
        Path temp = staged.get(i).temp();
        if (temp != null) {
          made.put(items.get(i).fileName(), temp);
        }
      }
      publish(real, items, made, stager);
    }
    return staged;
  }

  private void publish(
      PathHandle real, List<PlacementItem> items, Map<String, Path> made, FileStager stager)
      throws IOException {
    Map<String, Inode> added = new HashMap<>();
    for (var file : made.entrySet()) {
      added.put(file.getKey(), Inode.read(file.getValue(), Set.of(LinkOption.NOFOLLOW_LINKS)));
    }
    try (VmFiles files = new VmFiles(real, made)) {
      confirm.accept(files);
    }
    // The confirmation can take seconds, in which another process may have placed the files.
    Set<String> present = present(real, items);
    added.keySet().removeAll(present);
    // These checks come before the first rename, so that either all files are replaced or none.
    for (PlacementItem item : items) {
      String name = item.fileName();
      if (made.containsKey(name) && present.contains(name)) {
        if (!awaited.getAsBoolean()) {
          throw new InterruptedIOException(
              name + " would be replaced, but the caller no longer waits");
        }
        requireNoSet(real, items, name);
        stager.requireReplaceable(item, real.path().resolve(name), real.name().resolve(name));
      }
    }
    Optional<List<Long>> recorded =
        user.check(real, items, present.stream().filter(made::containsKey).toList());
    stager.grant();
    for (var file : made.entrySet()) {
      Path target = real.path().resolve(file.getKey());
      Files.move(file.getValue(), target, StandardCopyOption.ATOMIC_MOVE);
      Inode inode = added.get(file.getKey());
      if (inode != null) {
        created.add(new Created(target, inode));
      }
    }
    recorded.ifPresent(before -> user.record(real, before, items, made.keySet()));
  }

  private static void requireNoSet(PathHandle real, List<PlacementItem> items, String replaced)
      throws IOException {
    try (PathHandle manifest =
        PathHandle.ofAny(real.path().resolve(FilePlacer.MANIFEST), real.name())) {
      if (manifest != null
          && !DiskOriginAttribute.of(manifest.inode()).isEmpty()
          && items.stream().noneMatch(item -> item.fileName().equals(FilePlacer.MANIFEST))) {
        throw new PlacementException(
            PlacementException.Reason.IN_THE_WAY,
            real.name().resolve(replaced),
            "is not replaced, because the directory holds a set; use a new directory, or empty this one",
            null);
      }
    }
  }

  /**
   * Lists which items exist in a directory, and is not empty if a temporary file does. One listing
   * is cheaper than an exception for each missing file.
   */
  private static Set<String> present(PathHandle directory, List<PlacementItem> items)
      throws IOException {
    Set<String> names = new HashSet<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory.path())) {
      for (Path file : files) {
        String name = String.valueOf(file.getFileName());
        if (items.stream().anyMatch(item -> item.fileName().equals(name))
            || (names.isEmpty() && PlacedFileNames.isTemp(file))) {
          names.add(name);
        }
      }
    } catch (AccessDeniedException | DirectoryIteratorException e) {
      // Writing to a directory needs no right to list it.
      items.stream()
          .map(PlacementItem::fileName)
          .filter(name -> Files.exists(directory.path().resolve(name), LinkOption.NOFOLLOW_LINKS))
          .forEach(names::add);
    }
    return names;
  }

  private static List<PlacedFile> result(
      Path directory, List<PlacementItem> items, List<Staged> staged) {
    List<PlacedFile> placed = new ArrayList<>();
    for (int i = 0; i < items.size(); i++) {
      Path path = directory.resolve(items.get(i).fileName());
      placed.add(new PlacedFile(path, staged.get(i).method(), staged.get(i).sizeBytes()));
    }
    return placed;
  }

  private void undo() {
    for (int i = created.size() - 1; i >= 0; i--) {
      remove(created.get(i));
    }
  }

  /**
   * Removes what the request has created, except directories that others use and files that others
   * have replaced.
   */
  static void remove(Created made) {
    Path path = made.path();
    try {
      Inode found = Inode.of(path);
      if (found != null && found.isSameAs(made.inode())) {
        Files.deleteIfExists(path);
      }
    } catch (DirectoryNotEmptyException e) {
      log.debug("{} is in use by another request", path);
    } catch (IOException e) {
      log.warn("Cannot remove {}: {}", path, e.toString());
    }
  }
}
