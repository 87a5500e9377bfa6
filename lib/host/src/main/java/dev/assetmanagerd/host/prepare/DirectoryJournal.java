package dev.assetmanagerd.host.prepare;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Splitter;
import com.google.common.hash.Hashing;
import com.google.common.primitives.Longs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The content of the file in which a host lists its prepared directories.
 *
 * <p>Each write is a group of lines that ends with their checksum. Version 0.5.0 wrote no
 * checksums, and skips the lines that begin with {@code #}.
 *
 * @param entries those that can be read, even from a damaged file
 * @param listId of the list; absent if the file is missing or damaged, and "" if 0.5.0 began it
 */
record DirectoryJournal(List<Entry> entries, Optional<String> listId) {
  private static final String SUM = "#sum ";

  sealed interface Entry {}

  /** The first line. */
  record ListId(String id) implements Entry {}

  /** An asset was placed under a file name, in place of any earlier one. */
  record Placed(String directory, String name, String assetId) implements Entry {}

  /** Where the directory was last seen; see {@link DirectoryProbe#locations}. */
  record Located(String directory, long location) implements Entry {}

  /** The host has seen the directory go. */
  record Missing(String directory) implements Entry {}

  /** Another directory has taken the path. */
  record Forgotten(String directory) implements Entry {}

  /** The host has seen the last directory of an asset go. */
  record Ended(String assetId) implements Entry {}

  /** How many prepares the list has recorded so far. */
  record Counted(long prepares) implements Entry {}

  /** The first line break ends a line that an earlier failure has left incomplete. */
  static String text(Stream<? extends Entry> entries) {
    String lines = entries.map(entry -> line(entry) + "\n").collect(Collectors.joining());
    return "\n" + lines + sum(lines) + "\n";
  }

  private static String sum(CharSequence lines) {
    return SUM + Hashing.crc32c().hashString(lines, UTF_8);
  }

  private static String line(Entry entry) {
    return switch (entry) {
      case ListId(var id) -> "#list " + id;
      case Placed(var directory, var name, var assetId) -> assetId + "\t" + name + "\t" + directory;
      case Located(var directory, var location) -> "#location " + location + " " + directory;
      case Missing(var directory) -> "\tmissing\t" + directory;
      case Forgotten(var directory) -> "\tforgotten\t" + directory;
      case Ended(var assetId) -> "#ended " + assetId;
      case Counted(var prepares) -> "#count " + prepares;
    };
  }

  static DirectoryJournal read(Path file) throws IOException {
    String text = Files.notExists(file) ? "" : new String(Files.readAllBytes(file), UTF_8);
    List<Entry> entries = new ArrayList<>();
    StringBuilder unsummed = new StringBuilder();
    // An incomplete line may name a parent of its directory, which would never go.
    String complete = text.substring(0, text.lastIndexOf('\n') + 1);
    boolean intact = complete.length() == text.length();
    for (String line : Splitter.on('\n').omitEmptyStrings().split(complete)) {
      if (line.startsWith(SUM)) {
        intact &= line.equals(sum(unsummed));
        unsummed.setLength(0);
      } else {
        Optional<Entry> entry = parse(line);
        entry.ifPresent(entries::add);
        intact &= entry.isPresent();
        unsummed.append(line).append('\n');
      }
    }
    Optional<String> id = Optional.empty();
    if (intact && !entries.isEmpty()) {
      if (entries.getFirst() instanceof ListId first) {
        id = Optional.of(first.id()).filter(_ -> unsummed.isEmpty());
      } else if (!text.contains(SUM)) {
        id = Optional.of("");
      }
    }
    return new DirectoryJournal(entries, id);
  }

  private static Optional<Entry> parse(String line) {
    boolean isNote = line.startsWith("#");
    List<String> fields = Splitter.on(isNote ? ' ' : '\t').limit(3).splitToList(line);
    String first = fields.getFirst();
    String last = fields.getLast();
    if (fields.size() == 2 && isNote) {
      return switch (first) {
        case "#list" -> Optional.of(new ListId(last));
        case "#ended" -> Optional.of(new Ended(last));
        case "#count" -> Optional.ofNullable(Longs.tryParse(last)).map(Counted::new);
        default -> Optional.empty();
      };
    }
    if (fields.size() != 3 || last.isEmpty() || !isAbsolutePath(last + "/" + fields.get(1))) {
      return Optional.empty();
    }
    String name = fields.get(1);
    if (isNote) {
      return Optional.ofNullable(Longs.tryParse(name)).map(location -> new Located(last, location));
    }
    return Optional.of(
        !first.isEmpty()
            ? new Placed(last, name, first)
            : name.equals("forgotten") ? new Forgotten(last) : new Missing(last));
  }

  /** A loss of power can leave anything in the last lines. */
  private static boolean isAbsolutePath(String text) {
    try {
      return Path.of(text).isAbsolute();
    } catch (InvalidPathException e) {
      return false;
    }
  }
}
