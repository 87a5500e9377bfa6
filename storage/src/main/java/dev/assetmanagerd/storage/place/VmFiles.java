package dev.assetmanagerd.storage.place;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.assetmanagerd.base.DiskSpace;
import dev.assetmanagerd.storage.file.LibC;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.place.PlacementException.Reason;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.function.BiConsumer;
import java.util.function.IntPredicate;
import java.util.stream.Stream;

/**
 * A VM's directory, opened for reading its files. The VM's user could swap in links, so each file
 * is opened first and then checked through its descriptor. No open waits for that user, and the
 * memory for the ranges of all files is limited. Not thread-safe.
 */
public final class VmFiles implements AutoCloseable {
  private static final long MIN_MEASURED_BYTES = 16 << 20;
  private static final int MAX_MEASURED_FILES = 8;

  public static final int MAX_LISTED = 256;

  /** Stands for the bytes of a name that are not text. */
  private static final char UNDECODABLE = 0xfffd;

  /** Several lists of a diff's ranges exist during a save, and the journal serialises them. */
  private static final int HEAP_BYTES_PER_RANGE = 30;

  /**
   * The data ranges of one directory's files may take a quarter of the heap. With the default heap,
   * that is every second page of 16 GiB.
   */
  public static final int MAX_RANGES =
      (int) Math.min(1 << 28, Runtime.getRuntime().maxMemory() / 4 / HEAP_BYTES_PER_RANGE);

  private final PathHandles held = new PathHandles();
  private final PathHandle directory;
  private final Map<String, Path> staged;
  private final Map<String, VmFile> opened = new HashMap<>();
  private IntPredicate mayHoldRanges = count -> true;
  private int maxRanges = MAX_RANGES;
  private int ranges;

  /** Views a directory as if the staged files were already in place. The caller keeps it open. */
  VmFiles(PathHandle directory, Map<String, Path> staged) {
    this.directory = directory;
    this.staged = staged;
  }

  VmFiles(AllowedRoots roots, Path path) throws IOException {
    staged = Map.of();
    try {
      directory = roots.enter(path, held, null);
      if (directory.path().equals(directory.name())) {
        throw new PlacementException(
            Reason.IN_THE_WAY, path, "cannot be read safely without /proc", null);
      }
    } catch (IOException | RuntimeException e) {
      held.close();
      throw e;
    }
  }

  /** Returns the same directory without the files that this has opened. Close it before this. */
  public VmFiles newView() {
    return new VmFiles(directory, staged);
  }

  /**
   * Limits the data ranges further.
   *
   * @param max of all files together, however much memory is free
   * @param mayHold whether there is memory for this many of them now
   */
  public void limitRanges(int max, IntPredicate mayHold) {
    maxRanges = max;
    mayHoldRanges = mayHold;
  }

  public int maxRanges() {
    return maxRanges;
  }

  private boolean takeRange() {
    boolean allowed = ranges < maxRanges && mayHoldRanges.test(ranges + 1);
    ranges += allowed ? 1 : 0;
    return allowed;
  }

  /**
   * Returns an id that changes if the directory is deleted and recreated. It includes the path,
   * because a file handle is unique only within its file system.
   */
  public String identity() throws IOException {
    return handle()
        + "-"
        + UUID.nameUUIDFromBytes(directory.path().toRealPath().toString().getBytes(UTF_8));
  }

  /** Returns the directory's kernel file handle, which is the first part of {@link #identity()}. */
  public String handle() throws IOException {
    return identity(directory);
  }

  /**
   * Lists up to {@code MAX_LISTED} names in the directory. The limit is needed because the VM's
   * user can create any number of files.
   */
  public List<String> names() throws IOException {
    return list(directory);
  }

  /** Whether the directory certainly has nothing but what placement requests are staging. */
  public boolean hasOnlyStagedFiles() {
    try {
      List<String> names = names();
      return !names.isEmpty()
          && names.size() < MAX_LISTED
          && names.stream().allMatch(PlacedFileNames::isTemp);
    } catch (IOException | UncheckedIOException e) {
      return false;
    }
  }

  /** Receives what can hold data. */
  public interface Visitor {
    /**
     * Returns whether the walk goes on.
     *
     * @param path relative to the VM's directory
     * @param file valid during this call. It is empty if the content is out of reach: that of a
     *     symbolic link, a block device, a closed directory, or a name that is not valid text
     */
    boolean visit(String path, Optional<VmFile> file) throws IOException;
  }

  /**
   * Visits an entry of any name, and all that is below it, except sockets, pipes and character
   * devices. It follows no link. Returns false if it has given up after {@code MAX_LISTED} entries.
   */
  public boolean walk(String name, Visitor visitor) throws IOException {
    return walk(name, visitor, (_, _) -> {});
  }

  /** The paths of the sockets, at or below an entry, on which a process listens. */
  public List<String> socketsWithListener(String name) throws IOException {
    List<String> paths = new ArrayList<>();
    var _ =
        walk(
            name,
            (_, _) -> true,
            (path, socket) -> {
              if (socket.hasListener()) {
                paths.add(path);
              }
            });
    return paths;
  }

  private boolean walk(String name, Visitor visitor, BiConsumer<String, VmSocket> sockets)
      throws IOException {
    record Entry(PathHandle parent, String name, String path) {}
    List<Entry> entries = new ArrayList<>(List.of(new Entry(directory, name, name)));
    try (PathHandles open = new PathHandles()) {
      for (int i = 0; i < entries.size() && i <= MAX_LISTED; i++) {
        Entry entry = entries.get(i);
        Optional<VmFile> file = Optional.empty();
        try {
          PathHandle handle = open.add(entry.parent().child(Path.of(entry.name())));
          Inode inode = handle.inode();
          if (inode.isDirectory()) {
            for (String inner : entriesOf(handle)) {
              entries.add(new Entry(handle, inner, entry.path() + "/" + inner));
            }
            continue;
          } else if (inode.isRegularFile()) {
            file = Optional.of(new VmFile(handle, inode, this::takeRange));
          } else if (inode.isSocket() && inode.links() == 1) {
            sockets.accept(entry.path(), new VmSocket(handle));
            continue;
          } else if (!inode.isSymbolicLink() && !inode.isBlockDevice()) {
            continue;
          }
        } catch (NoSuchFileException e) {
          if (entry.name().indexOf(UNDECODABLE) < 0) {
            continue; // it was deleted meanwhile
          }
        } catch (InvalidPathException | FileSystemException e) {
          // The visitor hears of it without a file.
        }
        if (!visitor.visit(entry.path(), file)) {
          return true;
        }
      }
    }
    return entries.size() <= MAX_LISTED;
  }

  /** Whether an absolute path names this directory. It is only compared, and never opened. */
  public boolean isAt(String path) throws IOException {
    File given = new File(path); // unlike a Path, it takes any text
    return given.equals(directory.name().toFile())
        || given.equals(directory.path().toRealPath().toFile());
  }

  /** Opens a socket at any depth of this directory, without following symbolic links. */
  public VmSocket socket(Path relative) throws IOException {
    PathHandle entry = directory;
    for (Path name : relative) {
      if (name.toString().equals("..") || !entry.inode().isDirectory()) {
        throw new PlacementException(
            Reason.IN_THE_WAY, entry.name(), "is not a directory, or the path leaves it", null);
      }
      entry = held.add(entry.child(name));
    }
    return new VmSocket(entry);
  }

  /** Creates an empty file that only the owner of a socket can read and write. */
  public VmFile create(String name, VmSocket owner) throws IOException {
    PlacedFileNames.checkName(name);
    PathHandle file = held.add(directory.create(name));
    if (file.inode().uid() != owner.inode.uid()) {
      Files.setAttribute(file.path(), "unix:gid", owner.inode.gid());
      Files.setAttribute(file.path(), "unix:uid", owner.inode.uid());
    }
    VmFile created = new VmFile(file, file.inode(), this::takeRange);
    opened.put(name, created);
    return created;
  }

  /** Looks again at the files that are open. Their names still lead to the same files. */
  public void refresh() throws IOException {
    for (Map.Entry<String, VmFile> file : opened.entrySet()) {
      file.setValue(file.getValue().asItIsNow());
    }
    ranges = 0;
  }

  static List<String> list(PathHandle directory) throws IOException {
    try {
      return entriesOf(directory);
    } catch (AccessDeniedException e) {
      return List.of(); // reading a file needs no right to list its directory
    }
  }

  private static List<String> entriesOf(PathHandle directory) throws IOException {
    try (Stream<Path> files = Files.list(directory.path())) {
      return files
          .limit(MAX_LISTED)
          .map(file -> String.valueOf(file.getFileName()))
          .sorted()
          .toList();
    }
  }

  /**
   * Identifies a file by its kernel handle if possible, because ext4 reuses inode numbers at once.
   */
  static String identity(PathHandle file) throws IOException {
    // struct file_handle has a length, a type and up to 128 bytes.
    byte[] handle = new byte[8 + 128];
    ByteBuffer fields = ByteBuffer.wrap(handle).order(ByteOrder.nativeOrder()).putInt(128);
    byte[] mount = new byte[Integer.BYTES];
    return LibC.NAME_TO_HANDLE_AT.succeeds(
            LibC.AT_FDCWD, file.path(), handle, mount, LibC.AT_SYMLINK_FOLLOW)
        ? HexFormat.of().formatHex(handle, 8, 8 + fields.getInt(0))
        : Files.getAttribute(file.path(), "unix:ino").toString();
  }

  /**
   * Returns an empty reservation on the directory's file system. It can grow while this is open.
   */
  public DiskSpace disk() {
    return DiskSpace.at(directory.path());
  }

  /**
   * Estimates the data in the VM's own writable files. It leaves out those that cannot be read.
   * Finding the holes of a fragmented file takes long, so only a few large files are measured, and
   * the others count with their whole size.
   */
  public long writableBytes() throws IOException {
    long bytes = 0;
    long diskBytes = disk().totalBytes();
    int measured = 0;
    for (String name : names()) {
      try (PathHandle file = directory.child(Path.of(name))) {
        Inode inode = file.inode();
        if (inode.isRegularFile()
            && inode.permissions().contains(PosixFilePermission.OWNER_WRITE)) {
          boolean measures = inode.size() > MIN_MEASURED_BYTES && measured++ < MAX_MEASURED_FILES;
          bytes +=
              measures ? SparseFiles.dataBytes(file.readable()) : Math.min(inode.size(), diskBytes);
        }
      } catch (IOException | InvalidPathException e) {
        // A save that needs this file reports the cause.
      }
    }
    return bytes;
  }

  /** Syncs the directory, so that its entries survive a power cut. */
  public void flush() throws IOException {
    directory.flush();
  }

  /** Deletes an entry, without following symbolic links. */
  public void delete(String name) throws IOException {
    PlacedFileNames.checkName(name);
    opened.remove(name);
    Files.deleteIfExists(directory.path().resolve(name));
  }

  /**
   * Whether only root or a file's owner can have linked it into this directory, so that reading it
   * gives nobody new access.
   */
  public boolean isLinkedByOwner(VmFile file) throws IOException {
    Inode inode = directory.inode();
    return (inode.uid() == 0 || inode.uid() == file.uid())
        && !inode.permissions().contains(PosixFilePermission.GROUP_WRITE)
        && !inode.permissions().contains(PosixFilePermission.OTHERS_WRITE);
  }

  /** Whether the current placement request has staged a new file under this name. */
  public boolean isNew(String name) {
    return staged.containsKey(name);
  }

  /** Like {@link #file}, but empty if there is no regular file of this name. */
  public Optional<VmFile> find(String name) throws IOException {
    try {
      return Optional.of(file(name));
    } catch (NoSuchFileException | PlacementException | InvalidPathException e) {
      return Optional.empty();
    }
  }

  /**
   * Returns a regular file, which is valid until this is closed. A name always gives the same file,
   * so what is copied is what was checked.
   */
  public VmFile file(String name) throws IOException {
    VmFile file = opened.get(name);
    if (file == null) {
      file = open(name);
      opened.put(name, file);
    }
    return file;
  }

  private VmFile open(String name) throws IOException {
    PlacedFileNames.checkName(name);
    Path path = staged.getOrDefault(name, directory.path().resolve(name));
    PathHandle file = held.add(PathHandle.of(path, directory.name().resolve(name)));
    Inode inode = file.inode();
    if (!inode.isRegularFile()) {
      throw new PlacementException(Reason.IN_THE_WAY, file.name(), "is not a regular file", null);
    }
    return new VmFile(file, inode, this::takeRange);
  }

  @Override
  public void close() {
    held.close();
  }
}
