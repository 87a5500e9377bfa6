package dev.assetmanagerd.agent.snapshot;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.agent.catalog.CheckedFiles;
import dev.assetmanagerd.agent.settings.AgentSettings;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.agent.v1.PublicationOrBuilder;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.CacheRoom;
import dev.assetmanagerd.storage.cache.LocalBlob;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The snapshots that this agent has accepted, with a file for each. An entry is pending until it is
 * durable or discarded. It stays for a time after that, to answer for its id and its idempotency
 * key. Thread-safe; only changes wait for the disk.
 */
public final class SnapshotJournal {
  private static final Logger log = LoggerFactory.getLogger(SnapshotJournal.class);
  private static final int MAX_PENDING = 256;
  private static final int MAX_ENDED = 2048;

  // Uploads must not wait long for room in the cache, because only they may be able to free it.
  private static final Duration ROOM_TIMEOUT = Duration.ofSeconds(1);
  private static final Duration BASE_TIMEOUT = Duration.ofMinutes(1);

  private final Path root;
  private final Path filesRoot;
  private final BlobCache cache;
  private final SetFiles stored;
  private final DirectoryRecords directories;
  private final FailPoints failPoints;
  private final Duration fetchTimeout;

  // By token.
  private final Map<String, Publication> entries = new ConcurrentHashMap<>();
  private final Map<String, PendingFiles> files = new ConcurrentHashMap<>();

  private final List<String> damaged = new ArrayList<>();
  private long lastNumber;

  public SnapshotJournal(
      AgentSettings settings,
      BlobCache cache,
      SetFiles stored,
      DirectoryRecords directories,
      FailPoints failPoints)
      throws IOException {
    this.root = settings.directory().resolve("snapshots");
    this.filesRoot = settings.cache().directory().resolve("pending");
    this.fetchTimeout = settings.prepare().fetchTimeout();
    this.cache = cache;
    this.stored = stored;
    this.directories = directories;
    this.failPoints = failPoints;
    for (Path file : CheckedFiles.list(root)) {
      load(file);
    }
    pending().forEach(entry -> directories.recover(entry.getDirectory()));
    for (Path directory : CheckedFiles.list(filesRoot)) {
      String token = String.valueOf(directory.getFileName());
      if (!files.containsKey(token) && !damaged.contains(token)) {
        DurableFiles.deleteRecursively(directory);
      }
    }
  }

  private void load(Path file) throws IOException {
    String token = String.valueOf(file.getFileName());
    if (token.endsWith(".tmp")) {
      DurableFiles.discard(file);
      return;
    }
    Publication entry;
    try {
      entry = Publication.parseFrom(CheckedFiles.read(file));
    } catch (IOException e) {
      log.error(
          "{}; the files of its snapshot stay in {}", e.getMessage(), filesRoot.resolve(token));
      damaged.add(token);
      return;
    }
    entries.put(token, entry);
    lastNumber = Math.max(lastNumber, entry.getNumber());
    if (isPending(entry)) {
      PendingFiles own = new PendingFiles(filesRoot.resolve(token), cache.room());
      own.recount();
      files.put(token, own);
    }
  }

  static boolean isPending(Publication entry) {
    return entry.getEndCase() == Publication.EndCase.END_NOT_SET;
  }

  /** The entries that could not be read at the start. */
  List<Path> damaged() {
    return damaged.stream().map(root::resolve).toList();
  }

  /** The oldest first. */
  public List<Publication> pending() {
    return files.keySet().stream()
        .flatMap(token -> find(token).stream())
        .filter(SnapshotJournal::isPending)
        .sorted(Comparator.comparingLong(Publication::getNumber))
        .toList();
  }

  public Optional<Publication> pending(String id) {
    return pending().stream().filter(entry -> entry.getSet().getId().equals(id)).findAny();
  }

  Optional<Publication> find(String token) {
    return Optional.ofNullable(entries.get(token));
  }

  Optional<Publication> latest(Predicate<Publication> wanted) {
    return entries.values().stream()
        .filter(wanted)
        .max(Comparator.comparingLong(Publication::getNumber));
  }

  Optional<Publication> latest(String id) {
    return latest(entry -> entry.getSet().getId().equals(id));
  }

  /** Empty once the snapshot has ended. */
  Optional<PendingFiles> files(Publication entry) {
    return Optional.ofNullable(files.get(entry.getToken()));
  }

  /** Adds the ids and checksums that a pending set has got meanwhile. */
  KnownSet current(KnownSet set) {
    return find(set.getPublication())
        .filter(Publication::hasContent)
        .map(Publication::getContent)
        .orElse(set);
  }

  /** The pending snapshots of a VM, the oldest first. */
  List<Publication> pendingOf(String vm) {
    return pending().stream()
        .filter(entry -> entry.getSet().hasVm() && entry.getSet().getVm().getName().equals(vm))
        .toList();
  }

  static boolean comesFrom(PublicationOrBuilder later, Publication earlier) {
    return later.getContent().getMarksList().contains(earlier.getToken());
  }

  /** Returns the plain bytes of a set's file if they need neither a fetch nor an expansion. */
  Optional<LocalBlob> holdIfHere(KnownSet set, String name) throws IOException {
    Publication entry = entries.get(set.getPublication());
    PendingFiles own = files.get(set.getPublication());
    Optional<LocalBlob> pending =
        entry == null || own == null || !isPending(entry)
            ? Optional.empty()
            : hold(entry, own, name);
    return pending.isPresent()
        ? pending
        : stored.cached(KnownSets.file(current(set), name).orElseThrow());
  }

  /** Returns the plain bytes of a set's file, from wherever they are. */
  LocalBlob hold(KnownSet set, String name) throws IOException {
    Optional<LocalBlob> here = holdIfHere(set, name);
    return here.isPresent() ? here.get() : holdStored(current(set), name);
  }

  Optional<LocalBlob> hold(Publication entry, PendingFiles own, String name) throws IOException {
    return own.hold(
        entry,
        name,
        () ->
            entry.containsDiffs(name)
                ? hold(entry.getParent(), name)
                : holdStored(entry.getContent(), name));
  }

  private LocalBlob holdStored(KnownSet set, String name) throws IOException {
    return stored.hold(
        KnownSets.file(set, name).orElseThrow(),
        checksum -> KnownSets.member(set, checksum),
        fetchTimeout);
  }

  /**
   * Returns the raw bytes of a member that a pack builds on. A plain one is read once more: if the
   * VM has got a damaged copy of it, the pack would not fit the right bytes.
   */
  LocalBlob holdBase(KnownSet set, Pack base, long dataBytes) throws IOException {
    Asset member = KnownSets.member(set, base.getBaseChecksum());
    if (!base.getBasePacked()) {
      var unused = cache.verify(new Sha256(base.getBaseChecksum()));
    }
    if (!stored.files().needsNoFetch(member)) {
      try (CacheRoom room = cache.room()) {
        room.grow(Math.min(dataBytes, member.getSizeBytes()), ROOM_TIMEOUT);
      }
    }
    return stored.files().hold(member, BASE_TIMEOUT);
  }

  /** Brings the plain bytes of a durable set's file into the cache. */
  void expand(KnownSet accepted, String name) throws IOException {
    KnownSet set = current(accepted);
    stored
        .hold(
            KnownSets.file(set, name).orElseThrow(),
            checksum -> KnownSets.member(set, checksum),
            ROOM_TIMEOUT)
        .close();
  }

  /** The names in the cache that the next diffs of this host's VMs may be merged onto. */
  public Set<String> parentsInUse() {
    Set<String> names = new HashSet<>();
    for (DirectoryRecord record : directories.all()) {
      for (SetFile file : current(record.getLast()).getVariant().getFilesList()) {
        if (file.getSecret()) {
          names.add(file.hasPack() ? SetFiles.nameOf(file).hex() : file.getChecksum());
        }
      }
    }
    return names;
  }

  /**
   * Makes the directory for a new snapshot. The caller releases it unless {@link #accept} succeeds.
   */
  PendingFiles begin(String token, String id) throws IOException {
    requireRoomFor(id);
    CheckedFiles.createDirectory(filesRoot);
    return new PendingFiles(Files.createDirectory(filesRoot.resolve(token)), cache.room());
  }

  private void requireRoomFor(String id) {
    if (pending(id).isPresent()) {
      throw ApiErrors.alreadyExists("id: snapshot " + ApiErrors.quoted(id) + " is being uploaded");
    }
    if (files.size() >= MAX_PENDING) {
      throw ApiErrors.resourceExhausted(
          MAX_PENDING + " snapshots wait for their upload on this host; try again later");
    }
  }

  /** When this returns, the snapshot survives a power cut. */
  Publication accept(Publication.Builder draft, PendingFiles own) throws IOException {
    DurableFiles.syncTree(own.directory());
    DurableFiles.syncDirectory(filesRoot);
    failPoints.hit(FailPoint.PUBLISH_AFTER_COPY);
    Answers.checkAwaited();
    Publication entry;
    synchronized (this) {
      requireRoomFor(draft.getSet().getId());
      entry = draft.setNumber(++lastNumber).build();
      try {
        save(entry);
      } catch (IOException e) {
        DurableFiles.deleteAfter(e, root.resolve(entry.getToken()));
        throw e;
      }
      files.put(entry.getToken(), own);
    }
    failPoints.hit(FailPoint.PUBLISH_AFTER_JOURNAL);
    directories.put(entry.getDirectory());
    return entry;
  }

  /** Changes an entry. Returns false if it is not pending any more. */
  @CanIgnoreReturnValue
  synchronized boolean update(Publication entry, Consumer<Publication.Builder> change)
      throws IOException {
    Optional<Publication.Builder> now =
        find(entry.getToken()).filter(SnapshotJournal::isPending).map(Publication::toBuilder);
    if (now.isPresent()) {
      change.accept(now.get());
      save(now.get().build());
    }
    return now.isPresent();
  }

  /** Makes an entry durable or discarded, and deletes its files. */
  void end(Publication entry, Consumer<Publication.Builder> end) throws IOException {
    directories.flush(entry.getDirectory());
    update(
        entry, end.andThen(ended -> ended.clearParent().clearDiffs().clearDirectory().clearPlan()));
    failPoints.hit(FailPoint.PUBLISH_AFTER_END);
    Optional.ofNullable(files.remove(entry.getToken())).ifPresent(PendingFiles::release);
  }

  /** Forgets the oldest entries, and frees the memory for content that nothing refers to. */
  public synchronized void trim() {
    Set<String> needed = new HashSet<>(files.keySet());
    pending().forEach(entry -> needed.add(entry.getParent().getPublication()));
    directories
        .all()
        .forEach(
            record ->
                needed.addAll(
                    List.of(
                        record.getPrepared().getPublication(), record.getLast().getPublication())));
    for (Publication entry : List.copyOf(entries.values())) {
      long age = needed.contains(entry.getToken()) ? 0 : lastNumber - entry.getNumber();
      if (age > MAX_ENDED) {
        entries.remove(entry.getToken());
        DurableFiles.discard(root.resolve(entry.getToken()));
      } else if (age > MAX_PENDING && entry.hasContent()) {
        entries.put(entry.getToken(), entry.toBuilder().clearContent().build());
      }
    }
  }

  private void save(Publication entry) throws IOException {
    CheckedFiles.createDirectory(root);
    DurableFiles.write(root.resolve(entry.getToken()), CheckedFiles.encode(entry));
    entries.put(entry.getToken(), entry);
  }
}
