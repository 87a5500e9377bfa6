package dev.assetmanagerd.host.prepare;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Splitter;
import com.google.common.collect.Interner;
import com.google.common.collect.Interners;
import com.google.common.collect.Maps;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.base.JobThread;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Knows from which assets the directories of this host were prepared, for as long as they exist.
 * metald never renews its leases, so only the directory shows that a VM still needs its image.
 *
 * <p>A directory that was moved or unmounted looks like a deleted one. So a missing directory keeps
 * nothing, but is remembered, and counts again when it is back.
 *
 * <p>The file is a journal of {@link Line}s. All I/O happens on a thread of its own, so a slow disk
 * delays no VM. Thread-safe.
 *
 * <p>A later prepare that replaces a file in a directory also replaces its asset, and one that
 * finds the directory empty replaces all. A directory that the host may not read counts as
 * existing. The host remembers the last 20,000 directories that went missing, and notices within a
 * minute if one returns. The saves of a VM are not reported, because they follow that VM's own
 * settings.
 *
 * <p>The cluster records only a host's first and last directory of an asset, and renews a host's
 * reports eight times in {@code GC_MAX_AGE}. A report expires by the cluster's running time, so a
 * restart, a new leader or an outage loses nothing.
 */
public final class PreparedDirectories {
  /** The most assets that one host can keep in this way. */
  public static final int ASSETS_MAX = 10_000;

  /** Beyond this many missing directories, the one that has been missing longest is forgotten. */
  static final int MISSING_MAX = 20_000;

  /** The journal's name, in an agent's AGENT_DIR or a node's CACHE_DIR. */
  public static final String FILE_NAME = "prepared";

  private static final Logger log = LoggerFactory.getLogger(PreparedDirectories.class);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(5);

  /** Longer, because there are many missing directories, and few come back. */
  private static final Duration SEARCH_INTERVAL = Duration.ofMinutes(1);

  private static final String MISSING = "missing";
  private static final String FORGOTTEN = "forgotten";

  /**
   * An asset that was placed under a file name, in place of any earlier one. Without an asset, the
   * name is MISSING or FORGOTTEN, and says what became of the directory.
   */
  private record Line(String assetId, String name, String directory) {
    String text() {
      return assetId + "\t" + name + "\t" + directory + "\n";
    }
  }

  private final Path file;
  private final JobThread thread;
  private volatile Runnable onChange = () -> {};

  /** Many directories have the same assets. */
  private final Interner<Map<String, String>> contents = Interners.newWeakInterner();

  /** The ids of the assets by their file names, for each directory. Only the thread uses these. */
  private final Map<String, Map<String, String>> directories = new HashMap<>();

  /** Some of the directories, in the order in which they went missing. */
  private final SequencedSet<String> missing = new LinkedHashSet<>();

  private int linesSinceRewrite;
  private boolean loaded;
  private boolean needsSync;
  private boolean needsRewrite;
  private boolean failing;

  private volatile Optional<List<String>> assetIds = Optional.empty();

  /** Begins to check the directories, on a thread that nothing else may use. */
  public PreparedDirectories(Path file, JobThread thread) {
    this.file = file;
    this.thread = thread;
    thread.start("prepared-directories", JobSchedule.every(CHECK_INTERVAL), _ -> check());
    thread.every("missing-directories", SEARCH_INTERVAL, this::findReturned);
  }

  /** The assets of the directories that existed at the last check; empty if that is not known. */
  public Optional<List<String>> assetIds() {
    return assetIds;
  }

  /** Sets what runs after {@link #assetIds} has changed. */
  public void onChange(Runnable listener) {
    onChange = listener;
  }

  /**
   * Records a prepare, without waiting.
   *
   * @param assets their ids by their file names
   */
  public void add(Path directory, Map<String, String> assets) {
    if (!assets.isEmpty()) {
      thread.execute(() -> {
        String path = directory.toString();
        if (missing.contains(path)) {
          // This may be the earlier directory, or a new one at its path.
          Map<String, String> still =
              Map.copyOf(Maps.filterKeys(assetsOf(path), name -> mayExist(path + "/" + name)));
          record(Stream.concat(Stream.of(new Line("", FORGOTTEN, path)), lines(path, still)));
        }
        record(lines(path, assets));
      });
    }
  }

  /**
   * Ends the earlier prepares of a path, without waiting. No check notices a directory that is
   * deleted and made again at once.
   */
  void forget(Path directory) {
    thread.execute(() -> {
      if (directories.containsKey(directory.toString())) {
        record(Stream.of(new Line("", FORGOTTEN, directory.toString())));
      }
    });
  }

  private Map<String, String> assetsOf(String directory) {
    return directories.getOrDefault(directory, Map.of());
  }

  private void apply(Line line) {
    String directory = line.directory();
    missing.remove(directory);
    if (!line.assetId().isEmpty()) {
      Map<String, String> all = new HashMap<>(assetsOf(directory));
      all.put(line.name(), line.assetId());
      directories.put(directory, contents.intern(Map.copyOf(all)));
    } else if (line.name().equals(FORGOTTEN)) {
      directories.remove(directory);
    } else if (directories.containsKey(directory)) {
      missing.add(directory);
      if (missing.size() > MISSING_MAX) {
        directories.remove(missing.removeFirst());
      }
    }
  }

  /** Survives the end of this process. The next check makes it survive a loss of power. */
  private void record(Stream<Line> changes) {
    List<Line> lines = changes.toList();
    if (lines.isEmpty()) {
      return;
    }
    lines.forEach(this::apply);
    linesSinceRewrite += lines.size();
    needsSync = true;
    needsRewrite |= Files.notExists(file);
    try {
      // The first line break ends a line that an earlier failure has left incomplete.
      Files.writeString(
          file, "\n" + text(lines.stream()), StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    } catch (IOException e) {
      needsRewrite = true;
      log.debug("cannot append to {}; the next check writes it", file, e);
    }
  }

  private void findReturned() {
    record(
        missing.stream()
            .filter(directory -> Files.exists(Path.of(directory)))
            .flatMap(directory -> lines(directory, assetsOf(directory))));
  }

  private void check() {
    try {
      if (!loaded) {
        load();
      }
      record(
          present()
              .filter(directory -> !mayExist(directory))
              .map(directory -> new Line("", MISSING, directory)));
      List<String> before = assetIds.orElse(List.of());
      List<String> now = assetsOfPresent();
      assetIds = Optional.of(now);
      if (!now.equals(before)) {
        onChange.run();
      }
      save();
      failing = false;
    } catch (IOException e) {
      if (!failing) {
        log.warn("cannot keep the list of prepared directories in {}: {}", file, e.toString());
      }
      failing = true;
    }
  }

  /** Also restores a file that was deleted, as happens when a node's cache is emptied. */
  private void save() throws IOException {
    if (needsRewrite
        || linesSinceRewrite > 4 * directories.size()
        || (!directories.isEmpty() && Files.notExists(file))) {
      Stream<Line> placed =
          directories.keySet().stream().flatMap(directory -> lines(directory, assetsOf(directory)));
      Stream<Line> marks = missing.stream().map(directory -> new Line("", MISSING, directory));
      Files.createDirectories(DurableFiles.directoryOf(file));
      DurableFiles.write(file, text(Stream.concat(placed, marks)));
      linesSinceRewrite = 0;
    } else if (needsSync) {
      needsRewrite = true; // a second attempt to sync could succeed without the lost lines
      DurableFiles.syncFile(file);
    }
    needsRewrite = false;
    needsSync = false;
  }

  private void load() throws IOException {
    List<Line> lines = journal(file);
    Map<String, Map<String, String>> sinceStart = Map.copyOf(directories);
    lines.forEach(this::apply);
    linesSinceRewrite += lines.size();
    sinceStart.forEach((directory, assets) -> lines(directory, assets).forEach(this::apply));
    loaded = true;
    findReturned();
  }

  /**
   * Reads the journal of an agent or a node, which may be running.
   *
   * @return the ids of the assets by their file names, for each directory that exists
   */
  public static Map<Path, Map<String, String>> read(Path file) throws IOException {
    Map<Path, Map<String, String>> all = new TreeMap<>();
    for (Line line : journal(file)) {
      Path directory = Path.of(line.directory());
      if (!line.assetId().isEmpty()) {
        all.computeIfAbsent(directory, _ -> new TreeMap<>()).put(line.name(), line.assetId());
      } else if (line.name().equals(FORGOTTEN)) {
        all.remove(directory);
      }
    }
    all.keySet().removeIf(Files::notExists);
    return all;
  }

  private static List<Line> journal(Path file) throws IOException {
    String text = Files.notExists(file) ? "" : new String(Files.readAllBytes(file), UTF_8);
    List<Line> lines = new ArrayList<>();
    for (String line : Splitter.on('\n').split(text)) {
      List<String> fields = Splitter.on('\t').limit(3).splitToList(line);
      if (fields.size() == 3
          && isAbsolutePath(fields.get(2) + "/" + fields.get(1))
          && !fields.get(2).isEmpty()) {
        lines.add(new Line(fields.get(0), fields.get(1), fields.get(2)));
      }
    }
    return lines;
  }

  /** A loss of power can leave anything in the last lines. */
  private static boolean isAbsolutePath(String text) {
    try {
      return Path.of(text).isAbsolute();
    } catch (InvalidPathException e) {
      return false;
    }
  }

  /** What cannot be checked counts as existing. */
  private static boolean mayExist(String path) {
    return !Files.notExists(Path.of(path));
  }

  private Stream<String> present() {
    return directories.keySet().stream().filter(directory -> !missing.contains(directory));
  }

  private List<String> assetsOfPresent() {
    Set<String> ids = new TreeSet<>();
    present().forEach(directory -> ids.addAll(assetsOf(directory).values()));
    if (ids.size() > ASSETS_MAX && needsSync) {
      log.warn(
          "the directories in {} were prepared from {} assets, but only {} of them are kept from garbage collection; delete the directories that no VM needs",
          file,
          ids.size(),
          ASSETS_MAX);
    }
    return ids.stream().limit(ASSETS_MAX).toList();
  }

  private static Stream<Line> lines(String directory, Map<String, String> assets) {
    return assets.entrySet().stream()
        .map(asset -> new Line(asset.getValue(), asset.getKey(), directory));
  }

  private static String text(Stream<Line> lines) {
    return lines.map(Line::text).collect(Collectors.joining());
  }
}
