package dev.assetmanagerd.storage.blob;

import static dev.assetmanagerd.storage.file.FileModes.lstat;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A store's directory for files that are being uploaded. */
public final class StagingArea {
  static final String NAME = ".staging";

  private static final Logger log = LoggerFactory.getLogger(StagingArea.class);

  /** The minimum age for deleting a staged file. A younger one may belong to a slow upload. */
  private static final Duration MIN_LEFTOVER_AGE = Duration.ofHours(1);

  private final Path directory;
  private final String nodeId;

  StagingArea(Path realRoot, String nodeId) {
    this(nodeId, realRoot.resolve(NAME));
  }

  private StagingArea(String nodeId, Path directory) {
    this.directory = directory;
    this.nodeId = nodeId;
  }

  /** Stages in any local directory, for stores that are not directories themselves. */
  public static StagingArea at(Path directory, String nodeId) {
    return new StagingArea(nodeId, directory);
  }

  public Path directory() {
    return directory;
  }

  boolean isPresent() {
    return Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS);
  }

  Path newFile() {
    return directory.resolve(StagedFileName.next(nodeId));
  }

  /** Tests the directory: writes a file, renames it like a blob, and reads it back. */
  void probe() throws IOException {
    Path staged = newFile();
    Path outside = directory.resolveSibling("." + staged.getFileName());
    String content = "written by " + staged.getFileName();
    try {
      write(staged, content.getBytes(UTF_8));
      Files.move(staged, outside, StandardCopyOption.ATOMIC_MOVE);
      String found = Files.readString(outside);
      if (!found.equals(content)) {
        throw new IOException(
            "a test file of "
                + content.length()
                + " characters was read back as \""
                + found
                + "\"");
      }
    } catch (AtomicMoveNotSupportedException e) {
      throw new IOException(directory + " is on another file system than the blobs", e);
    } finally {
      Files.deleteIfExists(staged);
      Files.deleteIfExists(outside);
    }
  }

  /** Deletes what this node's earlier processes left behind. */
  public int deleteOwn() throws IOException {
    return delete(directory, "*", file -> StagedFileName.isOf(nodeId, nameOf(file)));
  }

  /** Deletes test files left behind if this node was killed during a {@link #probe}. */
  void deleteOwnProbes() throws IOException {
    delete(
        DurableFiles.directoryOf(directory),
        ".*",
        file -> StagedFileName.isOf(nodeId, nameOf(file).substring(1)));
  }

  /** Deletes files of any node that have not changed for a while, at least an hour. */
  public int deleteOlderThan(Duration age) throws IOException {
    if (age.compareTo(MIN_LEFTOVER_AGE) < 0) {
      throw new IllegalArgumentException(
          "files younger than "
              + MIN_LEFTOVER_AGE
              + " may be in use, so this age limit is too low: "
              + age);
    }
    FileTime limit = FileTime.from(now().minus(age));
    return delete(
        directory, "*", file -> StagedFileName.isStaged(nameOf(file)) && isOlder(file, limit));
  }

  /** Returns the current time by the file server's clock, which also sets the times of files. */
  Instant now() throws IOException {
    Path now = newFile();
    try {
      write(now, new byte[] {1});
      return Files.getLastModifiedTime(now, LinkOption.NOFOLLOW_LINKS).toInstant();
    } finally {
      Files.deleteIfExists(now);
    }
  }

  private static int delete(Path parent, String glob, Predicate<Path> which) throws IOException {
    int deleted = 0;
    for (Path file : DurableFiles.list(parent, glob)) {
      if (which.test(file) && Files.deleteIfExists(file)) {
        log.info("Deleted {}, left over from an upload that did not end", file);
        deleted++;
      }
    }
    return deleted;
  }

  /** Checks that a staged file has the announced size. */
  public static void requireWhole(Path staged, long sizeBytes) throws IOException {
    BasicFileAttributes attributes = lstat(staged);
    if (!attributes.isRegularFile() || attributes.size() != sizeBytes) {
      throw new IOException(
          staged + " must be a file of " + sizeBytes + " bytes, but has " + attributes.size());
    }
  }

  private static boolean isOlder(Path file, FileTime limit) {
    try {
      return Files.getLastModifiedTime(file, LinkOption.NOFOLLOW_LINKS).compareTo(limit) < 0;
    } catch (NoSuchFileException e) {
      return false; // its upload has just ended
    } catch (IOException e) {
      log.warn("Cannot read the age of {}: {}", file, e.toString());
      return false;
    }
  }

  private static String nameOf(Path file) {
    return String.valueOf(file.getFileName());
  }

  /** Creates a small file and flushes it. */
  static void write(Path file, byte[] content) throws IOException {
    try (FileChannel channel =
        FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
      ByteBuffer left = ByteBuffer.wrap(content);
      while (left.hasRemaining()) {
        channel.write(left);
      }
      channel.force(true);
    }
  }
}
