package dev.assetmanagerd.storage.nfs;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The mounts that this process sees, in the order in which they were made. */
public final class MountTable {
  /** The kernel's mount table, which can be read even if a file server hangs. */
  private static final Path SOURCE = Path.of("/proc/self/mountinfo");

  private static final Pattern OCTAL = Pattern.compile("\\\\([0-7]{3})");
  private static final String END_OF_OPTIONAL_FIELDS = "-";
  private static final int FIRST_OPTIONAL_FIELD = 6;
  private static final int FIELDS_AFTER = 3;

  private final List<Mount> mounts;

  private MountTable(List<Mount> mounts) {
    this.mounts = mounts;
  }

  static MountTable read() throws IOException {
    // One character per byte: names may have any bytes, and everything else is ASCII.
    return parse(Files.readAllLines(SOURCE, StandardCharsets.ISO_8859_1));
  }

  /** Has no mounts on a system without such a table. */
  public static MountTable readIfPresent() throws IOException {
    return Files.notExists(SOURCE) ? new MountTable(List.of()) : read();
  }

  /**
   * Parses the lines of {@code /proc/self/mountinfo}, as described in proc(5).
   *
   * @param lines decoded as ISO 8859-1, with one character per byte
   * @throws IOException if a line is malformed
   */
  static MountTable parse(List<String> lines) throws IOException {
    List<Mount> mounts = new ArrayList<>();
    for (String line : lines) {
      mounts.add(mount(line));
    }
    return new MountTable(mounts);
  }

  private static Mount mount(String line) throws IOException {
    List<String> fields = List.of(line.split(" ", -1));
    int dash =
        fields.size() < FIRST_OPTIONAL_FIELD
            ? -1
            : fields.subList(FIRST_OPTIONAL_FIELD, fields.size()).indexOf(END_OF_OPTIONAL_FIELDS);
    int end = FIRST_OPTIONAL_FIELD + dash;
    if (dash < 0 || fields.size() <= end + FIELDS_AFTER) {
      throw new IOException("a line of the mount table is not understood: " + line);
    }
    return new Mount(
        id(fields.getFirst(), line),
        fields.get(2),
        unescaped(fields.get(3)),
        Path.of(unescaped(fields.get(4))),
        fields.get(end + 1),
        unescaped(fields.get(end + 2)),
        Stream.of(fields.get(5), fields.get(end + FIELDS_AFTER))
            .flatMap(options -> Stream.of(options.split(",")))
            .distinct()
            .toList());
  }

  private static long id(String field, String line) throws IOException {
    try {
      return Long.parseLong(field);
    } catch (NumberFormatException e) {
      throw new IOException("a line of the mount table is not understood: " + line, e);
    }
  }

  /**
   * Replaces octal escapes, such as the one for a space, and decodes the resulting bytes as UTF-8.
   */
  private static String unescaped(String field) {
    String bytes =
        OCTAL
            .matcher(field)
            .replaceAll(match ->
                Matcher.quoteReplacement(
                    String.valueOf((char) Integer.parseInt(match.group(1), 8))));
    return new String(bytes.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
  }

  /**
   * Finds the mount that a file is on. Because mounts can hide each other, it prefers the innermost
   * enclosing mount with the file's device number. If none has that number, it returns the
   * innermost enclosing mount.
   *
   * @param real the file's path, without symbolic links
   * @param device the file's device number, {@code major:minor}
   */
  Optional<Mount> of(Path real, String device) {
    List<Mount> innermostFirst = new ArrayList<>(mounts);
    Collections.reverse(innermostFirst); // at equal depth, the later mount comes first
    innermostFirst.removeIf(mount -> !real.startsWith(mount.mountPoint()));
    innermostFirst.sort(
        Comparator.comparingInt((Mount mount) -> mount.mountPoint().getNameCount()).reversed());
    return innermostFirst.stream()
        .filter(mount -> mount.device().equals(device))
        .findFirst()
        .or(() -> innermostFirst.stream().findFirst());
  }

  /**
   * Says on which file system a path is, and where in it. The path need not exist. The answer
   * changes if a mount or a link on the way is missing or new, but not if a sandbox binds a
   * directory to itself. It has no device number, because a reboot changes those.
   */
  public String locate(Path path) throws IOException {
    for (Path existing = path; existing != null; existing = existing.getParent()) {
      try {
        Path real = existing.toRealPath();
        Path whole = real.resolve(existing.relativize(path));
        return of(real, MountCheck.device(real))
            .map(mount ->
                String.join(
                    " ",
                    mount.type(),
                    mount.source(),
                    Path.of(mount.root()).resolve(mount.mountPoint().relativize(whole)).toString()))
            .orElse(whole.toString());
      } catch (FileSystemException _) {
        // It is missing, or has just been removed.
      }
    }
    return path.toString();
  }

  /** Returns the mounts below a directory. */
  List<Mount> below(Path real) {
    return mounts.stream()
        .filter(mount -> mount.mountPoint().startsWith(real) && !mount.mountPoint().equals(real))
        .toList();
  }
}
