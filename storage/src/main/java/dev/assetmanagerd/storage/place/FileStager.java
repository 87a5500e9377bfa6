package dev.assetmanagerd.storage.place;

import static dev.assetmanagerd.storage.place.HardLinkPolicy.READ_ONLY;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.file.FileModes;
import dev.assetmanagerd.storage.file.Reflink;
import dev.assetmanagerd.storage.place.FileCopier.Copy;
import dev.assetmanagerd.storage.place.PlacementException.Reason;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.file.AccessDeniedException;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Creates the files of a request in a staging directory, except those that are already in place.
 */
final class FileStager {

  private final Reflink reflink;
  private final FileCopier copier;
  private final FileOwnerAndMode access;
  private final StagingDirectory staging;
  private final List<Unfinished> unfinished = new ArrayList<>();
  private final List<Path> reserved = new ArrayList<>();
  private final OverwriteGuard overwrites = new OverwriteGuard();

  /**
   * @param copier for file systems without reflinks
   * @param access of the writable files
   * @param staging directory on the file system of the targets
   */
  FileStager(
      Reflink reflink, FileCopier copier, FileOwnerAndMode access, StagingDirectory staging) {
    this.reflink = reflink;
    this.copier = copier;
    this.access = access;
    this.staging = staging;
  }

  /**
   * A file that is ready to be renamed into place.
   *
   * @param temp its path in the staging directory; null if the right file is already in place
   */
  record Staged(PlacementMethod method, @Nullable Path temp, long sizeBytes) {}

  /** A file that was made, or that the copier will make. */
  private record Made(PlacementMethod method, Path temp) {}

  /** A clone or copy that has not got its permissions yet. */
  private record Unfinished(
      PlacementItem item,
      Copy copy,
      long sizeBytes,
      boolean cloned,
      boolean moved,
      String stamp,
      Set<PosixFilePermission> permissions,
      Optional<FileOwner> owner) {}

  /**
   * Creates the files in the staging directory. May be called once.
   *
   * @param directory the target directory
   * @param name the target directory's path as shown in messages
   * @param present the file names that already exist in the target directory
   * @return the files in the order of the items
   */
  List<Staged> stage(List<PlacementItem> items, Path directory, Path name, Set<String> present)
      throws IOException {
    List<Staged> staged = new ArrayList<>();
    for (PlacementItem item : items) {
      String file = item.fileName();
      staged.add(stage(item, directory.resolve(file), name.resolve(file), present.contains(file)));
    }
    List<Copy> copies =
        unfinished.stream()
            .filter(file -> !file.cloned() && !file.moved())
            .map(Unfinished::copy)
            .toList();
    Set<Path> ready = copies.isEmpty() ? Set.of() : copier.copy(copies);
    for (Unfinished file : unfinished) {
      finish(file, ready.contains(file.copy().file()));
    }
    staged.replaceAll(file ->
        file.temp() != null && ready.contains(file.temp())
            ? new Staged(PlacementMethod.READY, file.temp(), file.sizeBytes())
            : file);
    return staged;
  }

  private Staged stage(PlacementItem item, Path target, Path name, boolean present)
      throws IOException {
    // The owner of the directory may replace the file at any time, so it is held open while it is
    // checked.
    try (PathHandle held = present ? PathHandle.ofAny(target, name) : null) {
      Inode existing = held == null ? null : held.inode();
      if (existing != null && existing.isDirectory()) {
        throw new PlacementException(Reason.IN_THE_WAY, name, "is a directory", null);
      }
      if (held != null && existing != null && existing.isRegularFile()) {
        keepOffLeases(held);
      }
      if (!item.origin().isEmpty() || !DiskOriginAttribute.of(existing).isEmpty()) {
        if (item.replace()) {
          existing = null;
        } else if (item.origin().isEmpty()) {
          throw inTheWay(item, name, existing);
        }
      }
      if (item.source() instanceof PlacementSource.OfBytes source) {
        Staged staged = stageBytes(source, item, existing);
        // A power cut may have left an empty file.
        if (!item.origin().isEmpty()
            && staged.temp() != null
            && existing != null
            && existing.size() > 0) {
          throw inTheWay(item, name, existing);
        }
        return staged;
      }
      if (existing != null && !item.origin().isEmpty()) {
        if (!DiskOriginAttribute.of(existing).startsWith(item.origin())
            || !access.owner().map(existing::isOf).orElse(true)) {
          throw inTheWay(item, name, existing);
        }
        if (!item.placedFor().isEmpty()
            && !List.of("", item.placedFor()).contains(PlacedForAttribute.of(existing))) {
          throw new PlacementException(
              Reason.IN_THE_WAY,
              name,
              "was placed with another prepared_for; use a new directory, or empty this one",
              null);
        }
        if (item.source() instanceof PlacementSource.OfBlocks blocks
            && EmptyDiskFiles.isPartOf(blocks, existing)) {
          overwrites.allow(item, existing);
          return stageBlocks(item, blocks);
        }
        return staged(null, existing.size());
      }
      if (existing != null && !item.replace() && isOfSameVm(item, existing)) {
        return staged(null, existing.size());
      }
      Staged staged =
          item.source() instanceof PlacementSource.OfBlocks blocks
              ? stageBlocks(item, blocks)
              : stageFile(item, (PlacementSource.OfFile) item.source(), existing);
      if (staged.temp() != null) {
        overwrites.check(item, name, existing);
      }
      return staged;
    }
  }

  private boolean isOfSameVm(PlacementItem item, Inode existing) {
    return !item.placedFor().isEmpty()
        && item.placedFor().equals(PlacedForAttribute.of(existing))
        && access.owner().map(existing::isOf).orElse(true);
  }

  /** Checks again that a file may be replaced, because a VM may have written to it since. */
  void requireReplaceable(PlacementItem item, Path target, Path name) throws IOException {
    try (PathHandle held = PathHandle.ofAny(target, name)) {
      if (held != null && held.inode().isRegularFile()) {
        keepOffLeases(held);
        overwrites.check(item, name, held.inode());
        OverwriteGuard.requireNoWriter(item, held);
      }
    }
  }

  private static void keepOffLeases(PathHandle existing) throws IOException {
    try {
      var _ = existing.readable();
    } catch (AccessDeniedException e) {
      // It can still be kept or replaced.
    }
  }

  private static PlacementException inTheWay(
      PlacementItem item, Path name, @Nullable Inode existing) {
    String found = DiskOriginAttribute.of(existing);
    // Suggest deleting only this disk, because the directory may hold other volumes.
    if (item.source() instanceof PlacementSource.OfBlocks
        && !found.isEmpty()
        && !found.startsWith(item.origin())) {
      return new PlacementException(
          Reason.IN_THE_WAY,
          name,
          "was placed as "
              + found
              + ", not as "
              + item.origin()
              + ". To keep its data, ask for it as it was placed. Otherwise delete this one file",
          null);
    }
    String what =
        found.isEmpty()
            ? "exists"
            : "was placed as "
                + found
                + (found.equals(item.origin()) ? ", for another owner or variant" : "");
    return new PlacementException(
        Reason.IN_THE_WAY, name, what + "; use a new directory, or empty this one", null);
  }

  private Staged stageBlocks(PlacementItem item, PlacementSource.OfBlocks blocks)
      throws IOException {
    Path temp = staging.newFile();
    EmptyDiskFiles.write(blocks, temp);
    DiskOriginAttribute.put(temp, item.origin());
    PlacedForAttribute.put(temp, item.placedFor());
    handOver(temp, access.permissions(), access.owner());
    return new Staged(PlacementMethod.COPIED, temp, blocks.sizeBytes());
  }

  static Inode source(Path source) throws IOException {
    Inode inode = Inode.of(source);
    if (inode == null || !inode.isRegularFile()) {
      throw new PlacementException(Reason.SOURCE_MISSING, source, "is not a regular file", null);
    }
    return inode;
  }

  private Staged stageFile(
      PlacementItem item, PlacementSource.OfFile file, @Nullable Inode existing)
      throws IOException {
    Inode source = source(file.path());
    Made made =
        switch (item.mode()) {
          case LINK, READ_ONLY_COPY -> stageReadOnly(item, file, source, existing);
          case COPY -> stageOwn(item, file, source, existing);
        };
    return staged(made, source.size());
  }

  private static void finish(Unfinished file, boolean wasReady) throws IOException {
    Copy copy = file.copy();
    checkSize(copy.source().path(), file.sizeBytes(), copy.file());
    if (file.item().mode() != PlacementMode.COPY && !file.moved()) {
      HardLinkPolicy.checkCopy(copy.source(), copy.file());
    }
    if (file.item().extendTo() > file.sizeBytes()) {
      try (RandomAccessFile extended = new RandomAccessFile(copy.file().toFile(), "rw")) {
        extended.setLength(file.item().extendTo());
      }
    }
    PlacedForAttribute.put(copy.file(), file.item().placedFor());
    if (!file.item().origin().isEmpty()) {
      DiskOriginAttribute.putAndFlush(copy.file(), file.item().origin());
    } else if (!file.moved()) {
      stamp(file, file.cloned() || wasReady);
    }
    handOver(copy.file(), file.permissions(), file.owner());
  }

  /**
   * Labels a copy with its content id (its "stamp"), flushing it first so that a power cut cannot
   * leave the stamp without the data. A small read-only copy is not worth the flush, and gets no
   * stamp.
   *
   * @param durable whether no flush is needed, as for a ready copy or a reflink
   */
  private static void stamp(Unfinished file, boolean durable) throws IOException {
    Copy copy = file.copy();
    if (!durable) {
      if (file.item().mode() != PlacementMode.COPY && !ReadyCopies.isLarge(copy.source())) {
        return;
      }
      if (!copy.source().validStamps().contains(ContentIdAttribute.read(copy.file()))) {
        DurableFiles.syncFile(copy.file());
      }
    }
    ContentIdAttribute.put(copy.file(), file.stamp());
  }

  private static void checkSize(Path source, long sizeBytes, Path made) throws IOException {
    long bytes = Files.size(made);
    if (bytes != sizeBytes) {
      throw new PlacementException(
          Reason.SOURCE_CHANGED,
          source,
          "has " + sizeBytes + " bytes, the file made of it " + bytes,
          null);
    }
  }

  private static Staged staged(@Nullable Made made, long bytes) {
    return made == null
        ? new Staged(PlacementMethod.UNCHANGED, null, bytes)
        : new Staged(made.method(), made.temp(), bytes);
  }

  private @Nullable Made stageReadOnly(
      PlacementItem item, PlacementSource.OfFile file, Inode source, @Nullable Inode existing)
      throws IOException {
    // The same blob may be secret in one asset and public in another. A VM that uses the public
    // asset can share the blob only if we know which user to grant access to.
    boolean secret =
        PrivateBlobSharing.isSecret(source)
            && (item.secret() || access.owner().isPresent())
            && file.isBlob();
    if (item.mode() == PlacementMode.LINK
        && !file.movable()
        && (secret || HardLinkPolicy.isLinkable(source))) {
      boolean needsGrant = secret && access.owner().isPresent();
      if (existing != null && existing.isSameAs(source) && (!needsGrant || reserve(file.path()))) {
        return null;
      }
      Path temp = staging.newFile();
      if (tryLink(file.path(), temp) && (!needsGrant || reserve(temp))) {
        checkSize(file.path(), source.size(), temp);
        return new Made(PlacementMethod.LINKED, temp);
      }
    }
    Set<PosixFilePermission> permissions =
        item.secret() ? PrivateBlobSharing.OWNER_READS : READ_ONLY;
    if (existing != null
        && !existing.isSameAs(source)
        && existing.permissions().equals(permissions)
        && isSameContent(file, source, existing, false)) {
      return null;
    }
    return create(
        item, file, source, permissions, item.secret() ? access.owner() : Optional.empty());
  }

  private boolean reserve(Path link) throws IOException {
    return PrivateBlobSharing.reserve(link, access.owner().orElseThrow().uid())
        && reserved.add(link);
  }

  /**
   * Lets the owner read the secret blobs that were linked. Call it once nothing can refuse them.
   */
  void grant() throws IOException {
    for (Path link : reserved) {
      if (!PrivateBlobSharing.grant(link, access.owner().orElseThrow().uid())) {
        throw new IOException("cannot change the ACL of " + link);
      }
    }
  }

  private @Nullable Made stageOwn(
      PlacementItem item, PlacementSource.OfFile file, Inode source, @Nullable Inode existing)
      throws IOException {
    if (existing != null
        && isGuestsOwn(existing, access.permissions())
        && hasRecordOf(item, existing)
        && isSameContent(file, source, existing, true)) {
      return null;
    }
    return create(
        item,
        file,
        source,
        item.secret() ? PrivateBlobSharing.OWNER_WRITES : access.permissions(),
        access.owner());
  }

  /** Another VM gets a new file, or its next request would not recognise the file as its own. */
  private boolean hasRecordOf(PlacementItem item, Inode existing) throws IOException {
    return item.placedFor().equals(PlacedForAttribute.of(existing))
        || !ContentIdAttribute.isPossibleIn(staging.newFile().resolveSibling(""));
  }

  /**
   * Returns whether a file can serve as the guest's writable copy: it has the requested owner and
   * permissions, and no other hard links that would see the guest's writes.
   */
  private boolean isGuestsOwn(Inode existing, Set<PosixFilePermission> permissions) {
    return existing.links() == 1
        && existing.permissions().equals(permissions)
        && access.owner().map(existing::isOf).orElse(true);
  }

  private Made create(
      PlacementItem item,
      PlacementSource.OfFile file,
      Inode source,
      Set<PosixFilePermission> permissions,
      Optional<FileOwner> owner)
      throws IOException {
    Path temp = staging.newFile();
    boolean writable = item.mode() == PlacementMode.COPY;
    String stamp = ContentIdAttribute.ofPlaced(file, writable); // before the blob can be replaced
    boolean cloned = reflink.tryClone(file.path(), temp);
    boolean moved = !cloned && file.movable() && tryMove(file.path(), temp);
    unfinished.add(
        new Unfinished(
            item, new Copy(file, temp), source.size(), cloned, moved, stamp, permissions, owner));
    return new Made(cloned ? PlacementMethod.REFLINKED : PlacementMethod.COPIED, temp);
  }

  private Staged stageBytes(
      PlacementSource.OfBytes source, PlacementItem item, @Nullable Inode existing)
      throws IOException {
    boolean writable = item.mode() == PlacementMode.COPY;
    Set<PosixFilePermission> permissions =
        item.secret()
            ? PrivateBlobSharing.OWNER_WRITES
            : writable ? access.permissions() : READ_ONLY;
    if (existing != null
        && (writable
            ? isGuestsOwn(existing, permissions)
            : existing.permissions().equals(permissions))
        && existing.isRegularFile()
        && existing.size() == source.bytes().length
        && Arrays.equals(read(existing.path(), source.bytes().length + 1), source.bytes())) {
      return staged(null, source.bytes().length);
    }
    Path temp = Files.write(staging.newFile(), source.bytes(), StandardOpenOption.CREATE_NEW);
    if (!item.origin().isEmpty()) {
      DiskOriginAttribute.put(temp, item.origin());
    }
    handOver(temp, permissions, writable ? access.owner() : Optional.empty());
    return staged(new Made(PlacementMethod.COPIED, temp), source.bytes().length);
  }

  /** Reads at most this many bytes, because the file may grow meanwhile. */
  private static byte[] read(Path file, int maxBytes) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return in.readNBytes(maxBytes);
    }
  }

  private static void handOver(
      Path temp, Set<PosixFilePermission> permissions, Optional<FileOwner> owner)
      throws IOException {
    FileModes.setPermissions(temp, PosixFilePermissions.toString(permissions));
    if (owner.isPresent()) {
      give(temp, owner.get());
    }
  }

  private static void give(Path temp, FileOwner owner) throws IOException {
    try {
      // Set the group first, while this process still owns the file.
      Files.setAttribute(temp, "unix:gid", owner.gid(), LinkOption.NOFOLLOW_LINKS);
      Files.setAttribute(temp, "unix:uid", owner.uid(), LinkOption.NOFOLLOW_LINKS);
    } catch (FileSystemException e) {
      throw ownerRefused(owner, e);
    }
  }

  static PlacementException ownerRefused(FileOwner owner, FileSystemException e) {
    return new PlacementException(
        Reason.OWNER_REFUSED,
        "files cannot be given to " + owner + " here (it takes CAP_CHOWN): " + e.getReason(),
        e);
  }

  private static boolean tryMove(Path source, Path temp) throws IOException {
    try {
      Files.move(source, temp, StandardCopyOption.ATOMIC_MOVE);
      return true;
    } catch (AtomicMoveNotSupportedException e) {
      return false; // it is on another file system
    }
  }

  private static boolean tryLink(Path source, Path temp) throws IOException {
    try {
      Files.createLink(temp, source);
      return true;
    } catch (FileAlreadyExistsException | NoSuchFileException e) {
      throw e;
    } catch (FileSystemException | UnsupportedOperationException e) {
      // The link may cross file systems, or exceed a limit, or be forbidden. The copy that follows
      // works or fails with the reason.
      return false;
    }
  }

  private static boolean isSameContent(
      PlacementSource.OfFile file, Inode source, Inode existing, boolean writable)
      throws IOException {
    return existing.isRegularFile()
        && existing.size() == source.size()
        && ContentIdAttribute.matches(existing.path(), file, writable);
  }
}
