package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.storage.file.DiskFailure;
import dev.assetmanagerd.storage.file.DiskStat;
import dev.assetmanagerd.storage.file.Reflink;
import dev.assetmanagerd.storage.file.SourceChangedException;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.place.PlacementException.Reason;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Places files into directories that belong to others, by these rules:
 *
 * <ul>
 *   <li>The directory is under an allowed root, by its name and after following symbolic links. If
 *       it is missing, it is created, and closed to those who may not read the writable files.
 *   <li>A file is created in a private directory beside its target, and renamed over the target.
 *       Existing files are never written to, chowned or chmodded: they may be hard links to a blob
 *       that all VMs share.
 *   <li>Read-only files are hard links if no guest can write to the source (mode 0444, owned by
 *       root or this process's user). Otherwise they are read-only clones or copies. Writable files
 *       get the owner that the request names.
 *   <li>All files of a request are created before the first is renamed. If one cannot be created,
 *       none appears, and new directories are removed.
 *   <li>Requests can be repeated. A link to the same source stays, and so does a separate file with
 *       the right content, permissions and (if given) owner. A writable file whose content has
 *       changed, or that is open for writing, is kept or fails the request, unless the {@link
 *       PlacementItem} asks to replace it. Files are replaced atomically: processes that have the
 *       old one open keep it.
 *   <li>A directory belongs to one VM; see {@link DirectoryUser}.
 *   <li>Files need not survive a power cut, which ends the VM, too. But a later request never
 *       mistakes a partial file for a complete one.
 * </ul>
 *
 * <p>Owners of a target directory, or of one between it and the root, are not trusted (they may be
 * a guest's user). If they rename, link or replace anything during a request, only their own files
 * change, and the request never waits for a FIFO or reads a device. For this, symbolic links are
 * resolved when a request begins, and its directories are held open from then on. Files are created
 * in a directory that nobody else can enter. The owners can still damage the files that they are
 * given. Trusted are root, this process's user, and users who can replace a root, a directory above
 * it, or a source. If descriptors cannot be used as paths (no {@code /proc}, or no calls to the C
 * library; this is logged), owners of target directories are trusted, too.
 *
 * <p>Thread-safe; blocks for I/O. Requests for one directory run one after the other, so the last
 * one wins.
 */
public final class FilePlacer {
  /**
   * The file name of a set's manifest. If a directory holds a set, only a request that includes a
   * manifest may replace files in it.
   */
  public static final String MANIFEST = "set.json";

  private static final Duration ABANDONED_AFTER = Duration.ofHours(1);

  private final AllowedRoots roots;
  private final Reflink reflink;
  private final Clock clock;
  private final Optional<ReadyCopies> copies;
  private final DirectoryLocks directoryLocks = new DirectoryLocks();

  /**
   * Uses reflinks if the platform has them.
   *
   * @param allowedRoots absolute directories; created on first use if they are missing
   * @param clock wall clock, to recognise old temporary files of dead processes
   */
  public FilePlacer(List<Path> allowedRoots, Clock clock) {
    this(allowedRoots, clock, Reflink.ofPlatform(), Optional.empty());
  }

  /**
   * Creates a placer that also uses ready copies.
   *
   * @param copies must have the same allowed roots; the caller closes it
   */
  public FilePlacer(List<Path> allowedRoots, Clock clock, ReadyCopies copies) {
    this(allowedRoots, clock, Reflink.ofPlatform(), Optional.of(copies));
  }

  FilePlacer(List<Path> allowedRoots, Clock clock, Reflink reflink, Optional<ReadyCopies> copies) {
    this.roots = new AllowedRoots(allowedRoots);
    this.copies = copies;
    this.reflink = reflink;
    this.clock = clock;
  }

  /**
   * Checks that a directory's path is valid and below an allowed root, without accessing the file
   * system.
   *
   * @throws PlacementException if it is not
   */
  public void checkTarget(Path targetDirectory) throws PlacementException {
    PlacedFileNames.checkDirectory(targetDirectory);
    roots.rootOf(targetDirectory.normalize());
  }

  /** Returns whether a directory is itself an allowed root, without resolving links. */
  public boolean isRoot(Path directory) {
    return roots.all().contains(directory.normalize());
  }

  /** Opens a VM's directory to copy files out of it. */
  public VmFiles open(Path directory) throws IOException {
    checkTarget(directory);
    return new VmFiles(roots, directory.normalize());
  }

  /** Returns the manager of ready copies; empty if this placer does not use them. */
  public Optional<ReadyCopies> copies() {
    return copies;
  }

  /**
   * Tests each allowed root with temporary files. Removes old ones that a killed process left.
   *
   * @param sourceDirectory directory on the file system of the sources; gets a temporary file
   * @param access of the writable files
   * @return one report for each root, in their order
   */
  public List<PlacementProbeResult> probe(Path sourceDirectory, FileOwnerAndMode access) {
    StagingDirectory.sweep(sourceDirectory, abandonedBefore());
    roots.all().stream()
        .filter(Files::isDirectory)
        .forEach(root -> StagingDirectory.sweep(root, abandonedBefore()));
    PlacementProbe probe = new PlacementProbe(reflink, access);
    return roots.all().stream().map(root -> probe.probe(root, sourceDirectory)).toList();
  }

  /**
   * Places and removes small files in the first allowed root that exists, so that the JVM has
   * compiled this code before a VM waits for it.
   *
   * @param again returns whether to run another round
   */
  public void warmUp(BooleanSupplier again) throws IOException {
    Optional<Path> root = roots.all().stream().filter(Files::isDirectory).findFirst();
    if (root.isEmpty()) {
      return;
    }
    StagingDirectory.sweep(root.get(), abandonedBefore());
    Path directory = PlacedFileNames.temp(root.get());
    try {
      PlacementSource bytes = new PlacementSource.OfBytes("warm-up", new byte[] {1});
      Path source =
          place(directory, List.of(new PlacementItem(bytes, "source", PlacementMode.LINK)))
              .getFirst()
              .path();
      List<PlacementItem> items =
          List.of(
              new PlacementItem(source, "kernel", PlacementMode.LINK),
              new PlacementItem(source, "disk", PlacementMode.COPY));
      while (again.getAsBoolean()) {
        for (PlacedFile file : place(directory, items)) {
          Files.delete(file.path());
        }
      }
    } finally {
      StagingDirectory.removeLogged(directory);
    }
  }

  private FileTime abandonedBefore() {
    return FileTime.from(clock.instant().minus(ABANDONED_AFTER));
  }

  /**
   * Checks whether a file may have this name.
   *
   * @throws PlacementException when not, with {@link Reason#INVALID_NAME}
   */
  public static void checkFileName(String name) throws PlacementException {
    PlacedFileNames.checkName(name);
  }

  /** Places files. Writable ones get {@link FileOwnerAndMode#DEFAULT}. */
  public List<PlacedFile> place(Path targetDirectory, List<PlacementItem> items)
      throws PlacementException {
    return place(targetDirectory, items, FileOwnerAndMode.DEFAULT);
  }

  /** Places files for a caller that does not give up. */
  public List<PlacedFile> place(
      Path targetDirectory, List<PlacementItem> items, FileOwnerAndMode access)
      throws PlacementException {
    return place(targetDirectory, items, access, () -> true);
  }

  /**
   * Places files.
   *
   * @param targetDirectory absolute
   * @param items in any order
   * @param access of the writable files; new directories belong to this process's user
   * @param awaited whether the caller still waits. If not, large copies are finished for the next
   *     caller, and other files are placed anyway. But existing files are not replaced then,
   *     because a VM may have them open
   * @return the placed files, in the order of the items
   */
  public List<PlacedFile> place(
      Path targetDirectory,
      List<PlacementItem> items,
      FileOwnerAndMode access,
      BooleanSupplier awaited)
      throws PlacementException {
    return place(targetDirectory, items, access, DirectoryUser.UNCHECKED, awaited, files -> {});
  }

  /**
   * Places files after a final check.
   *
   * @param confirm called when all files are staged but none is renamed yet; if it throws, none is
   *     placed
   */
  public List<PlacedFile> place(
      Path targetDirectory,
      List<PlacementItem> items,
      FileOwnerAndMode access,
      DirectoryUser user,
      BooleanSupplier awaited,
      Consumer<VmFiles> confirm)
      throws PlacementException {
    checkTarget(targetDirectory);
    PlacedFileNames.check(items);
    Path directory = targetDirectory.normalize();
    try (DirectoryLocks.DirectoryLock directoryLock =
            directoryLocks.take(directory, wanted(items, access), awaited);
        FileCopier copier =
            copies.isPresent()
                ? new ReadyCopyConsumer(copies.get(), directory, directoryLock::isAwaited)
                : FileCopier.AT_ONCE) {

      for (PlacementItem item : items) {
        if (item.source() instanceof PlacementSource.OfFile file) {
          FileStager.source(file.path());
        }
      }
      return new PlacementRequest(
              roots, reflink, copier, access, user, directoryLock::isAwaited, confirm)
          .run(directory, items, abandonedBefore());
    } catch (PlacementException e) {
      throw e;
    } catch (IOException e) {
      throw translate(e, directory, items);
    }
  }

  /** Returns a value that is equal for requests for the same files. */
  private static List<Object> wanted(List<PlacementItem> items, FileOwnerAndMode access) {
    List<Object> wanted = new ArrayList<>(List.of(access));
    for (PlacementItem item : items) {
      wanted.add(item.fileName());
      wanted.add(item.mode());
      wanted.add(item.origin());
      wanted.add(item.placedFor());
      wanted.add(item.replace());
      wanted.add(
          item.source() instanceof PlacementSource.OfBytes source
              ? ByteBuffer.wrap(source.bytes())
              : item.source());
    }
    return wanted;
  }

  private static long size(PlacementSource source) throws IOException {
    return switch (source) {
      case PlacementSource.OfFile file when file.movable() && Files.notExists(file.path()) -> 0;
      case PlacementSource.OfFile file -> {
        FileStager.source(file.path());
        yield SparseFiles.dataBytes(file.path());
      }
      case PlacementSource.OfBlocks blocks -> blocks.dataBytes();
      case PlacementSource.OfBytes bytes -> bytes.bytes().length;
    };
  }

  private static PlacementException translate(
      IOException e, Path directory, List<PlacementItem> items) {
    long bytes = 0;
    for (PlacementItem item : items) {
      try {
        bytes += size(item.source());
      } catch (PlacementException missing) {
        return missing; // its asset may have been deleted meanwhile
      } catch (IOException unreadable) {
        e.addSuppressed(unreadable);
      }
    }
    if (e instanceof SourceChangedException) {
      return new PlacementException(Reason.SOURCE_CHANGED, String.valueOf(e.getMessage()), e);
    }
    Path existing = directory;
    while (!Files.exists(existing) && existing.getParent() != null) {
      existing = existing.getParent();
    }
    return switch (DiskFailure.of(e, existing, bytes)) {
      case NO_SPACE ->
          new PlacementException(
              Reason.NO_SPACE,
              directory,
              DiskStat.lacksInodes(existing)
                  ? "no space: its disk has no inodes left"
                  : "no space for " + bytes + " bytes",
              e);
      case PERMISSION ->
          new PlacementException(Reason.PERMISSION, directory, "not permitted: " + e, e);
      case READ_ONLY ->
          new PlacementException(Reason.READ_ONLY, directory, "is on a read-only file system", e);
      case NOT_FOUND, STALE_HANDLE, IO_ERROR, OTHER ->
          new PlacementException(Reason.IO, directory, String.valueOf(e), e);
    };
  }
}
