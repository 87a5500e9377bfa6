package dev.assetmanagerd.host.prepare;

import com.google.common.collect.Interner;
import com.google.common.collect.Interners;
import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import com.google.common.collect.Streams;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.host.prepare.DirectoryJournal.Counted;
import dev.assetmanagerd.host.prepare.DirectoryJournal.Ended;
import dev.assetmanagerd.host.prepare.DirectoryJournal.Entry;
import dev.assetmanagerd.host.prepare.DirectoryJournal.Forgotten;
import dev.assetmanagerd.host.prepare.DirectoryJournal.ListId;
import dev.assetmanagerd.host.prepare.DirectoryJournal.Located;
import dev.assetmanagerd.host.prepare.DirectoryJournal.Missing;
import dev.assetmanagerd.host.prepare.DirectoryJournal.Placed;
import dev.assetmanagerd.storage.bounded.TimeLimitedIoRunner;
import dev.assetmanagerd.storage.file.IoRunner;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Knows from which assets the directories of this host were prepared. metald never renews its
 * leases, so only the directory shows that a VM still needs its image.
 *
 * <p>A directory counts until this host has seen it go: until it is absent from the very place of
 * the file system where it was last seen. So the host says which assets it has, and which it has
 * ended, and the cluster keeps whatever is neither: the assets of a directory that is not mounted.
 * A list that was lost, is damaged, or is {@linkplain RootCounters outdated} continues under a new
 * id, because it cannot tell when the last directory of an asset goes.
 *
 * <p>A later prepare that replaces a file in a directory also replaces its asset, and one that
 * finds the directory empty replaces all. A directory that the host may not read counts as
 * existing. One that was moved looks like a deleted one, so the host remembers the last 20,000 that
 * went missing, and notices within a minute if one returns. The saves of a VM are not reported,
 * because they follow that VM's own settings.
 *
 * <p>All I/O happens on a thread of its own, so a slow disk delays no VM. While a mount hangs, new
 * directories are still recorded, and none ends. Thread-safe.
 */
public final class PreparedDirectories {
  /** The most assets that one host can keep in this way. */
  public static final int ASSETS_MAX = 10_000;

  /** Beyond this many missing or unmounted directories, or ended assets, the oldest is dropped. */
  static final int MISSING_MAX = 20_000;

  /** The journal's name, in an agent's AGENT_DIR or a node's DATA_DIR. */
  public static final String FILE_NAME = "prepared";

  private static final Logger log = LoggerFactory.getLogger(PreparedDirectories.class);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(5);

  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

  /** Longer, because there are many missing directories, and few come back. */
  private static final Duration SEARCH_INTERVAL = Duration.ofMinutes(1);

  /**
   * What the last check has found.
   *
   * @param assetIds those of the directories that exist
   * @param ended the assets whose last directory this list has seen go
   */
  public record Inventory(String listId, List<String> assetIds, Set<String> ended) {}

  private final Path file;
  private final Optional<Path> formerFile;
  private final DirectoryProbe probe;
  private final RootCounters counters;
  private final JobThread thread;
  private volatile Runnable onChange = () -> {};

  /** Many directories have the same assets. */
  private final Interner<Map<String, String>> contents = Interners.newWeakInterner();

  /** The ids of the assets by their file names, for each directory. Only the thread uses these. */
  private final Map<String, Map<String, String>> directories = new LinkedHashMap<>();

  private final Map<String, Long> locations = new HashMap<>();

  /** Some of the directories: they are absent, but their paths lead elsewhere than they did. */
  private final SequencedSet<String> unmounted = new LinkedHashSet<>();

  /** Some of the directories, in the order in which they went missing. */
  private final SequencedSet<String> missing = new LinkedHashSet<>();

  /** The assets of which a directory has gone, the latest last. They may have others. */
  private final SequencedSet<String> ended = new LinkedHashSet<>();

  private String listId = UUID.randomUUID().toString();
  private long prepares;
  private int linesSinceRewrite;
  private boolean loaded;
  private boolean needsSync;
  private boolean needsRewrite;
  private boolean failing;
  private boolean warnedOfCounter;
  private volatile Optional<Inventory> inventory = Optional.empty();

  /**
   * Begins to check the directories, on a thread that nothing else may use.
   *
   * @param formerFile where an earlier version kept the list; it is moved
   * @param roots the host's PREPARE_ROOTS
   * @param io from {@link #newIoRunner}; close it after the thread
   */
  public PreparedDirectories(
      Path file, Optional<Path> formerFile, List<Path> roots, IoRunner io, JobThread thread) {
    this.file = file;
    this.formerFile = formerFile.filter(former -> !former.equals(file));
    this.probe = new DirectoryProbe(io);
    this.counters = new RootCounters(file, roots);
    this.thread = thread;
    thread.start("prepared-directories", JobSchedule.every(CHECK_INTERVAL), _ -> check());
    thread.every("missing-directories", SEARCH_INTERVAL, this::findReturned);
  }

  /** It has one thread, so after a step that hangs, the others fail at once. */
  public static TimeLimitedIoRunner newIoRunner() {
    return new TimeLimitedIoRunner("PREPARE_ROOTS", 1, PROBE_TIMEOUT, System::nanoTime);
  }

  /** Empty until the first check. */
  public Optional<Inventory> inventory() {
    return inventory;
  }

  /** Sets what runs after the existing directories have got other assets. */
  public void onChange(Runnable listener) {
    onChange = listener;
  }

  /** Continues under another id, because a clone of this host may have the same list. */
  public void renameList(String id) {
    thread.execute(() -> {
      if (!listId.equals(id)) {
        listId = id;
        needsRewrite = true;
        check();
      }
    });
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
              Map.copyOf(
                  Maps.filterKeys(
                      assetsOf(path), name -> probe.absent(List.of(path + "/" + name)).isEmpty()));
          record(Stream.concat(Stream.of(new Forgotten(path)), placed(path, still)));
        }
        renameIfOutdated();
        record(
            Streams.<Entry>concat(
                placed(path, assets),
                changedLocations(List.of(path)).stream(),
                Stream.of(new Counted(prepares + 1))));
        if (loaded) {
          putCounter(directory, listId, prepares);
        }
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
        record(Stream.of(new Forgotten(directory.toString())));
      }
    });
  }

  private void putCounter(Path directory, String id, long count) {
    if (!probe.run(() -> counters.put(id, directory, count)).orElse(true) && !warnedOfCounter) {
      warnedOfCounter = true;
      log.warn(
          "the PREPARE_ROOTS directory of {} is not writable, so this host would not notice if {} were restored from a backup",
          directory,
          file);
    }
  }

  /** A root can be mounted at any time, so one check at the start would not do. */
  private void renameIfOutdated() {
    String id = listId;
    long count = prepares;
    if (probe.run(() -> counters.exceed(id, count)).orElse(false)) {
      warnOfGap(file, "outdated");
      listId = UUID.randomUUID().toString();
      needsRewrite = true;
    }
  }

  private static void warnOfGap(Path list, String state) {
    log.warn(
        "the list of prepared directories in {} is {}; the cluster keeps the assets that it has listed for 90 days, or until \"host retire\"",
        list,
        state);
  }

  private Map<String, String> assetsOf(String directory) {
    return directories.getOrDefault(directory, Map.of());
  }

  private boolean isUnchanged(Map.Entry<String, Long> location) {
    return location.getValue().equals(locations.get(location.getKey()));
  }

  private List<Located> changedLocations(Collection<String> paths) {
    return probe.locations(paths).entrySet().stream()
        .filter(now -> !isUnchanged(now))
        .map(now -> new Located(now.getKey(), now.getValue()))
        .toList();
  }

  private void apply(Entry entry) {
    switch (entry) {
      case Placed(var directory, var name, var assetId) -> {
        missing.remove(directory);
        unmounted.remove(directory);
        Map<String, String> all = new HashMap<>(assetsOf(directory));
        Optional.ofNullable(all.put(name, assetId)).ifPresent(this::end);
        directories.put(directory, contents.intern(Map.copyOf(all)));
      }
      case Missing(var directory) -> {
        assetsOf(directory).values().forEach(this::end);
        if (directories.containsKey(directory)) {
          missing.addLast(directory);
        }
        if (missing.size() > MISSING_MAX) {
          remove(missing.getFirst());
        }
      }
      case Forgotten(var directory) -> {
        assetsOf(directory).values().forEach(this::end);
        remove(directory);
      }
      case Located(var directory, var location) -> locations.put(directory, location);
      case Ended(var assetId) -> end(assetId);
      case Counted(var count) -> prepares = Math.max(prepares, count);
      case ListId _ -> {}
    }
  }

  private void remove(String directory) {
    directories.remove(directory);
    locations.remove(directory);
    unmounted.remove(directory);
    missing.remove(directory);
  }

  private void end(String assetId) {
    ended.addLast(assetId);
    if (ended.size() > MISSING_MAX) {
      ended.removeFirst();
    }
  }

  /** Survives the end of this process. The next check makes it survive a loss of power. */
  private void record(Stream<? extends Entry> changes) {
    List<? extends Entry> entries = changes.toList();
    if (entries.isEmpty()) {
      return;
    }
    entries.forEach(this::apply);
    linesSinceRewrite += entries.size();
    needsSync = true;
    try {
      if (loaded && (needsRewrite || Files.notExists(file))) {
        rewrite();
      } else {
        Files.writeString(file, DirectoryJournal.text(entries.stream()), StandardOpenOption.APPEND);
      }
    } catch (IOException e) {
      needsRewrite = true;
      log.debug("cannot append to {}; the next check writes it", file, e);
    }
  }

  private void findReturned() {
    record(
        probe.existing(Sets.union(missing, unmounted)).stream()
            .flatMap(directory -> placed(directory, assetsOf(directory))));
    probe.locations(unmounted).entrySet().stream()
        .filter(this::isUnchanged)
        .forEach(mounted -> unmounted.remove(mounted.getKey()));
    // An operator may have moved the directories to another file system. This looks twice, because
    // one can be unmounted at any moment.
    record(
        changedLocations(probe.existing(inUse())).stream()
            .filter(moved -> !probe.existing(List.of(moved.directory())).isEmpty()));
  }

  /** Looks twice, because a file system can be mounted at any moment. */
  private void findMissing() {
    Map<String, Long> now = probe.locations(probe.absent(inUse()));
    for (String directory : probe.absent(now.keySet())) {
      if (Objects.equals(now.get(directory), locations.get(directory))) {
        record(Stream.of(new Missing(directory)));
      } else {
        unmounted.add(directory);
      }
    }
    while (unmounted.size() > MISSING_MAX) {
      remove(unmounted.getFirst());
      needsRewrite = true;
    }
  }

  private void check() {
    try {
      try {
        if (!loaded) {
          load();
        }
      } finally {
        takeInventory(); // new directories count even if the file cannot be read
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

  private void takeInventory() {
    findMissing();
    Set<String> existing = assetIdsOf(inUse());
    if (existing.size() > ASSETS_MAX && needsSync) {
      log.warn(
          "the directories in {} were prepared from {} assets, but only {} of them are kept from garbage collection; delete the directories that no VM needs",
          file,
          existing.size(),
          ASSETS_MAX);
    }
    ended.removeAll(existing);
    renameIfOutdated();
    List<String> before = inventory.map(Inventory::assetIds).orElse(List.of());
    List<String> now = existing.stream().limit(ASSETS_MAX).toList();
    Set<String> gone = Sets.difference(ended, assetIdsOf(unmounted)).immutableCopy();
    inventory = Optional.of(new Inventory(listId, now, gone));
    if (!now.equals(before)) {
      onChange.run();
    }
  }

  /** Also restores a file that was deleted. */
  private void save() throws IOException {
    if (directories.isEmpty() && ended.isEmpty()) {
      return; // so the clones of an unused host get different ids
    }
    if (needsRewrite || linesSinceRewrite > 4 * directories.size() || Files.notExists(file)) {
      rewrite();
    } else if (needsSync) {
      needsRewrite = true; // a second attempt to sync could succeed without the lost lines
      DurableFiles.syncFile(file);
    }
    needsRewrite = false;
    needsSync = false;
  }

  private void rewrite() throws IOException {
    Files.createDirectories(DurableFiles.directoryOf(file));
    DurableFiles.write(
        file, DirectoryJournal.text(Stream.concat(Stream.of(new ListId(listId)), state())));
    linesSinceRewrite = 0;
    needsRewrite = false;
  }

  private Stream<Entry> state() {
    return Streams.<Entry>concat(
        directories.keySet().stream().flatMap(directory -> placed(directory, assetsOf(directory))),
        locations.entrySet().stream().map(at -> new Located(at.getKey(), at.getValue())),
        missing.stream().map(Missing::new),
        ended.stream().map(Ended::new),
        Stream.of(new Counted(prepares)));
  }

  private void load() throws IOException {
    Optional<Path> former = formerFile.filter(Files::exists);
    if (former.isPresent() && Files.exists(file) && Files.isSameFile(former.get(), file)) {
      former = Optional.empty();
    }
    Path source = former.filter(_ -> Files.notExists(file)).orElse(file);
    DirectoryJournal journal = DirectoryJournal.read(source);
    if (journal.listId().isEmpty() && source.toFile().length() > 0) {
      warnOfGap(source, "damaged");
    }
    List<Entry> entries = new ArrayList<>(journal.entries());
    if (former.isPresent() && source.equals(file)) { // 0.5.0 has run again, after a downgrade
      entries.addAll(DirectoryJournal.read(former.get()).entries());
    }
    listId = journal.listId().orElse(listId);
    entries.addAll(state().toList());
    entries.forEach(this::apply);
    // 0.5.0 recorded no locations, and a damaged list may have lost them.
    List<String> absent = probe.absent(Sets.difference(inUse(), locations.keySet()));
    changedLocations(probe.besideExisting(absent, probe.existing(inUse()))).forEach(this::apply);
    loaded = true;
    needsRewrite = true;
    findReturned();
    if (former.isPresent()) {
      save();
      Files.delete(former.get());
    }
  }

  /**
   * Reads the journal of an agent or a node, which may be running.
   *
   * @return the ids of the assets by their file names, for each directory that exists
   */
  public static Map<Path, Map<String, String>> read(Path file) throws IOException {
    Map<Path, Map<String, String>> all = new TreeMap<>();
    for (Entry entry : DirectoryJournal.read(file).entries()) {
      if (entry instanceof Placed(var directory, var name, var assetId)) {
        all.computeIfAbsent(Path.of(directory), _ -> new TreeMap<>()).put(name, assetId);
      } else if (entry instanceof Forgotten(var directory)) {
        all.remove(Path.of(directory));
      }
    }
    all.keySet().removeIf(Files::notExists);
    return all;
  }

  /** The directories that exist, as far as this host knows. */
  private Set<String> inUse() {
    return Sets.difference(directories.keySet(), Sets.union(missing, unmounted)).immutableCopy();
  }

  private Set<String> assetIdsOf(Set<String> paths) {
    return paths.stream()
        .flatMap(directory -> assetsOf(directory).values().stream())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static Stream<Entry> placed(String directory, Map<String, String> assets) {
    return assets.entrySet().stream()
        .map(asset -> new Placed(directory, asset.getKey(), asset.getValue()));
  }
}
