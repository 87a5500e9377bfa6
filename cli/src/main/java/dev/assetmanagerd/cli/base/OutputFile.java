package dev.assetmanagerd.cli.base;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * A file that the user named for a command to write. Only regular files are ever replaced. Symbolic
 * links are followed; devices, FIFOs and open descriptors are written to.
 */
public final class OutputFile {
  public static final OutputFile STANDARD_OUTPUT =
      new OutputFile(Path.of("/dev/stdout"), Kind.STANDARD_OUTPUT);

  public static final Set<PosixFilePermission> PRIVATE =
      PosixFilePermissions.fromString("rw-------");
  private static final Pattern DESCRIPTORS = Pattern.compile("/proc/\\d+(/task/\\d+)?/fd");
  private static final int MAX_LINKS = 40;

  private enum Kind {
    /** A regular file, or none yet. */
    REGULAR,
    /** The same, but only for its owner. */
    SECRET,
    /** A device or a FIFO. */
    SPECIAL,
    /** Such as {@code /dev/fd/3}. */
    DESCRIPTOR,
    STANDARD_OUTPUT
  }

  private final Path path;
  private final Kind kind;

  private OutputFile(Path path, Kind kind) {
    this.path = path;
    this.kind = kind;
  }

  /**
   * "-" is standard output. A new file gets the umask and the default ACL. A replaced one keeps its
   * permissions.
   */
  public static OutputFile of(Path named) throws IOException {
    if (named.toString().equals("-")) {
      return STANDARD_OUTPUT;
    }
    Path path = named.toAbsolutePath();
    // The kernel follows the links first, because it may refuse to (fs.protected_symlinks).
    Kind kind = isSpecial(path) ? Kind.SPECIAL : Kind.REGULAR;
    for (int links = 0; Files.isSymbolicLink(path); links++) {
      if (links == MAX_LINKS) {
        throw new FileSystemException(named.toString(), null, "too many symbolic links");
      }
      Path directory = path.resolveSibling(".").toRealPath();
      if (DESCRIPTORS.matcher(directory.toString()).matches()) {
        return descriptor(named, path, directory);
      }
      path = directory.resolve(Files.readSymbolicLink(path));
    }
    return new OutputFile(path, kind);
  }

  private static boolean isSpecial(Path path) throws IOException {
    try {
      return !Files.readAttributes(path, BasicFileAttributes.class).isRegularFile();
    } catch (NoSuchFileException e) {
      return false;
    }
  }

  private static OutputFile descriptor(Path named, Path link, Path directory) throws IOException {
    if (link.endsWith("1") && directory.startsWith(Path.of("/proc/self").toRealPath())) {
      return STANDARD_OUTPUT;
    }
    // A descriptor that the shell did not open may be one of the JVM's jars.
    if (!Files.getPosixFilePermissions(link, NOFOLLOW_LINKS)
        .contains(PosixFilePermission.OWNER_WRITE)) {
      throw new FileSystemException(named.toString(), null, "is not open for writing");
    }
    return new OutputFile(link, Kind.DESCRIPTOR);
  }

  /** Guards a file that the command will overwrite, rename or delete. */
  public static void requireRegularOrAbsent(Path file) throws IOException {
    if (Files.exists(file, NOFOLLOW_LINKS) && !Files.isRegularFile(file, NOFOLLOW_LINKS)) {
      throw new FileSystemException(file.toString(), null, "is not a regular file");
    }
  }

  public boolean isStandardOutput() {
    return kind == Kind.STANDARD_OUTPUT;
  }

  /** Whether the file can be written under another name, and then be published. */
  public boolean isRegular() {
    return kind == Kind.REGULAR || kind == Kind.SECRET;
  }

  /** The same file, but its part has mode 0600, and keeps that when it replaces a file. */
  public OutputFile secret() {
    return isRegular() ? new OutputFile(path, Kind.SECRET) : this;
  }

  /** Opens the file itself, of any kind. Waits for the reader of a FIFO. */
  public OutputStream openInPlace() throws IOException {
    return switch (kind) {
      case REGULAR, SECRET -> Files.newOutputStream(path);
      case SPECIAL -> Files.newOutputStream(path, WRITE);
      case DESCRIPTOR -> Files.newOutputStream(path, APPEND); // the shell truncates, or not (>>)
      case STANDARD_OUTPUT -> new CheckedSystemOut();
    };
  }

  /** Returns {@code FILE.part}, which an earlier run may have left. */
  public Path resumablePart() {
    return path.resolveSibling(path.getFileName() + ".part");
  }

  /** Opens or creates {@link #resumablePart}. */
  public FileChannel openResumablePart() throws IOException {
    Path part = resumablePart();
    requireRegularOrAbsent(part);
    if (kind != Kind.SECRET && Files.notExists(path)) {
      return FileChannel.open(part, CREATE, READ, WRITE, NOFOLLOW_LINKS);
    }
    // The file to replace may be private.
    return FileChannel.open(
        part,
        Set.of(CREATE, READ, WRITE, NOFOLLOW_LINKS),
        PosixFilePermissions.asFileAttribute(PRIVATE));
  }

  /** Computes the new content of a file, usually from the present one. */
  @FunctionalInterface
  public interface Change {
    String apply() throws IOException;
  }

  /**
   * Replaces a small file in one step. Commands that update the same file take turns, by a lock on
   * {@code FILE.lock}, so that none loses the change of another.
   */
  public void update(Change change) throws IOException {
    synchronized (OutputFile.class) { // a file lock does not make the threads of one process wait
      try (FileChannel lock = FileChannel.open(lockFile(), CREATE, WRITE, NOFOLLOW_LINKS);
          var _ = lock.lock()) {
        byte[] content = change.apply().getBytes(StandardCharsets.UTF_8);
        try (FileChannel part = openResumablePart()) {
          Channels.newOutputStream(part.truncate(0)).write(content);
          part.force(true);
        }
        publish(resumablePart());
      }
    }
  }

  /** Deletes a file that {@link #update} has made, and its lock. */
  public void delete() throws IOException {
    Files.deleteIfExists(path);
    Files.deleteIfExists(lockFile());
  }

  private Path lockFile() {
    return path.resolveSibling(path.getFileName() + ".lock");
  }

  /** Gives a complete and flushed part the name of this file. */
  public void publish(Path part) throws IOException {
    requireRegularOrAbsent(path);
    if (kind != Kind.SECRET && Files.exists(path)) {
      FilePermissions.copy(path, part);
    }
    Files.move(part, path, StandardCopyOption.ATOMIC_MOVE);
    syncName(path);
  }

  /**
   * Creates a private file in which to complete the content. For a stream, it is in the temporary
   * directory, so that the reader gets only verified bytes.
   */
  public Path newPart() throws IOException {
    var mode = PosixFilePermissions.asFileAttribute(PRIVATE);
    Path part =
        isRegular()
            ? Files.createTempFile(path.resolveSibling("."), ".assetmanagerd.", ".part", mode)
            : Files.createTempFile("assetmanagerd.", ".part", mode);
    part.toFile().deleteOnExit();
    return part;
  }

  /** Writes a complete part to a file that is not regular. Waits for the reader of a FIFO. */
  public void stream(Path part) throws IOException {
    try (OutputStream out = openInPlace()) {
      Files.copy(part, out);
    }
  }

  static void syncName(Path file) throws IOException {
    try {
      DurableFiles.syncDirectory(file.resolveSibling("."));
    } catch (AccessDeniedException e) {
      // A directory that the user may write to but not read cannot be flushed.
    }
  }

  @Override
  public String toString() {
    return path.toString();
  }

  /** Throws where {@link System#out} only sets a flag, and leaves it open. */
  private static final class CheckedSystemOut extends OutputStream {
    @Override
    public void write(int value) throws IOException {
      write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      System.out.write(bytes, offset, length);
      if (System.out.checkError()) {
        throw new IOException("cannot be written");
      }
    }
  }
}
