package dev.assetmanagerd.clustertests;

import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Arrays;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The files of a stopped node, with the damage that a bad disk or an operator can do to them. */
public final class NodeFiles {
  private static final int PAGE_BYTES = 4096;
  private static final Pattern SEGMENT = Pattern.compile("log_(?:inprogress_)?(\\d+)(?:-\\d+)?");

  /** Depth of {@code GROUP/tmp/snapshot-ID}. */
  private static final int RECEIVED_DEPTH = 3;

  private final Path data;

  public NodeFiles(Node node) {
    this.data = node.dataDirectory();
  }

  public Path openSegment() throws IOException {
    return only(path -> name(path).startsWith("log_inprogress_"));
  }

  public Path closedSegment() throws IOException {
    return only(path -> name(path).matches("log_\\d+-\\d+"));
  }

  public Path snapshot() throws IOException {
    return only(path -> name(path).matches("snapshot\\.\\d+_\\d+"));
  }

  public Path databaseDirectory() {
    return data.resolve("db");
  }

  public Path database() {
    return databaseDirectory().resolve("registry.db");
  }

  public void cutInHalf(Path file) throws IOException {
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.truncate(written(file) / 2);
    }
  }

  public void flipABit(Path file) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    int at = (int) written(file) / 2;
    overwrite(file, at, new byte[] {(byte) (bytes[at] ^ 4)});
  }

  /**
   * Overwrites pages of the database. Moves the write-ahead log into the file first, because newer
   * pages in the log would hide the damage.
   */
  public void spoilPages() throws IOException, SQLException {
    try (Connection connection = DriverManager.getConnection("jdbc:sqlite:" + database());
        Statement statement = connection.createStatement()) {
      statement.execute("PRAGMA wal_checkpoint(TRUNCATE)");
    }
    byte[] pages = new byte[4 * PAGE_BYTES];
    Arrays.fill(pages, (byte) 0x5a);
    overwrite(database(), PAGE_BYTES, pages);
  }

  public Path marker() {
    return data.resolve("node.json");
  }

  public Path raft() {
    return data.resolve("raft");
  }

  /**
   * Returns the index of the first entry that the log still has. Returns 0 while the files are
   * changing.
   */
  public long firstIndex() {
    try (Stream<Path> files = Files.walk(raft())) {
      return files
          .map(file -> SEGMENT.matcher(name(file)))
          .filter(Matcher::matches)
          .mapToLong(name -> Long.parseLong(name.group(1)))
          .min()
          .orElse(0);
    } catch (IOException | UncheckedIOException changing) {
      return 0;
    }
  }

  /** Returns whether the node has received a part of a snapshot that it has not installed yet. */
  public boolean receivesSnapshot() {
    try (Stream<Path> files = Files.walk(raft(), RECEIVED_DEPTH)) {
      return files.anyMatch(file -> file.toString().contains("/tmp/snapshot-"));
    } catch (IOException | UncheckedIOException changing) {
      return false;
    }
  }

  public void deleteAll() throws IOException {
    DurableFiles.deleteRecursively(data);
  }

  private static void overwrite(Path file, long at, byte[] bytes) throws IOException {
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(bytes), at);
    }
  }

  /** Returns the file's length without the zeros at its end. */
  private static long written(Path file) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    int end = bytes.length;
    while (end > 0 && bytes[end - 1] == 0) {
      end--;
    }
    return end;
  }

  private Path only(Predicate<Path> which) throws IOException {
    try (Stream<Path> files = Files.walk(data)) {
      return files
          .filter(path -> !path.toString().contains("set-aside-"))
          .filter(which)
          .findFirst()
          .orElseThrow(() -> new IllegalStateException("no such file in " + data));
    }
  }

  private static String name(Path path) {
    return path.getFileName().toString();
  }
}
