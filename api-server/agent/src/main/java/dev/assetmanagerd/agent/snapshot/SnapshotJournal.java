package dev.assetmanagerd.agent.snapshot;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.agent.settings.AgentSettings;
import dev.assetmanagerd.agent.snapshot.PendingFiles.Form;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.agent.v1.Publication.Checksum;
import dev.assetmanagerd.agent.v1.PublicationOrBuilder;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.LocalBlob;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The snapshots that this agent has accepted, with a file for each. An entry is pending until it is
 * durable or discarded. It stays for a time after that, to answer for its id and its idempotency
 * key. Thread-safe; only changes wait for the disk.
 */
public final class SnapshotJournal {
  private static final int MAX_PENDING = 256;
  private static final int MAX_ENDED = 2048;

  private final JournalFiles disk;
  private final UnknownFiles unknown;
  private final BlobCache cache;
  private final DurableSets durableSets;
  private final DirectoryRecords directories;
  private final FailPoints failPoints;

  // By token.
  private final Map<String, Publication> entries = new ConcurrentHashMap<>();
  private final Map<String, PendingFiles> files = new ConcurrentHashMap<>();

  private long lastNumber;

  public SnapshotJournal(
      AgentSettings settings,
      BlobCache cache,
      SetFiles stored,
      DirectoryRecords directories,
      FailPoints failPoints)
      throws IOException {
    this(
        new JournalFiles(settings.directory(), settings.cache().directory()),
        new DurableSets(cache, stored, settings.prepare().fetchTimeout()),
        directories,
        failPoints);
  }

  SnapshotJournal(
      JournalFiles disk,
      DurableSets durableSets,
      DirectoryRecords directories,
      FailPoints failPoints)
      throws IOException {
    this.disk = disk;
    this.durableSets = durableSets;
    this.cache = durableSets.cache();
    this.unknown = new UnknownFiles(cache);
    this.directories = directories;
    this.failPoints = failPoints;
    for (Publication entry : disk.recover(unknown)) {
      entries.put(entry.getToken(), entry);
      lastNumber = Math.max(lastNumber, entry.getNumber());
      if (isPending(entry)) {
        PendingFiles own =
            new PendingFiles(
                disk.directoryOf(entry.getToken()), cache.room(), entry.getChecksumsMap());
        own.recount();
        files.put(entry.getToken(), own);
      }
    }
    pending().forEach(entry -> directories.recover(entry.getDirectory()));
  }

  public static boolean isPending(Publication entry) {
    return entry.getEndCase() == Publication.EndCase.END_NOT_SET;
  }

  UnknownFiles unknown() {
    return unknown;
  }

  DurableSets durableSets() {
    return durableSets;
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

  public Optional<Publication> find(String token) {
    return Optional.ofNullable(entries.get(token));
  }

  public Optional<Publication> latest(Predicate<Publication> wanted) {
    return entries.values().stream()
        .filter(wanted)
        .max(Comparator.comparingLong(Publication::getNumber));
  }

  public Collection<Publication> all() {
    return entries.values();
  }

  public Optional<Publication> latest(String id) {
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
  public List<Publication> pendingOf(String vm) {
    return pending().stream()
        .filter(entry -> entry.getSet().hasVm() && entry.getSet().getVm().getName().equals(vm))
        .toList();
  }

  static boolean comesFrom(PublicationOrBuilder later, Publication earlier) {
    return later.getContent().getMarksList().contains(earlier.getToken());
  }

  /** What the plain bytes of a set's file must match, if that is known. */
  Optional<Checksum> checksum(KnownSet set, String name) {
    return pendingFile(set, name)
        .flatMap(file -> file.files().checksum(name, file.isInherited() ? Form.LINK : Form.PLAIN))
        .or(
            () ->
                KnownSets.file(current(set), name)
                    .flatMap(file -> durableSets.checksum(current(set), file)));
  }

  private Optional<PendingFile> pendingFile(KnownSet set, String name) {
    return find(set.getPublication())
        .filter(SnapshotJournal::isPending)
        .flatMap(entry -> files(entry).map(own -> new PendingFile(this, entry, own, name)));
  }

  /**
   * Returns the plain bytes of a set's file if this host has them. A paused VM waits, so nothing is
   * hashed for a link or a cached file: the caller notes its {@link #checksum} for later.
   */
  Optional<LocalBlob> holdIfHere(KnownSet set, String name) throws IOException {
    PendingFile file = pendingFile(set, name).orElse(null);
    if (file == null || !file.files().retain()) {
      return durableSets.stored().cached(KnownSets.file(current(set), name).orElseThrow());
    }
    try {
      return Optional.of(
          file.isInherited() && file.isLinkUntouched()
              ? file.files().held(file.path(Form.LINK))
              : file.hold());
    } catch (StatusRuntimeException e) {
      return Optional.empty(); // a damaged parent must not stop a full snapshot
    } finally {
      file.files().release();
    }
  }

  /** Returns the plain bytes of a set's file, from wherever they are. */
  LocalBlob hold(KnownSet set, String name) throws IOException {
    Optional<LocalBlob> here = holdPending(set, name);
    if (here.isEmpty()) {
      here = holdIfHere(set, name);
    }
    return here.isPresent() ? here.get() : durableSets.hold(current(set), name);
  }

  /** Returns the checked bytes of a pending snapshot's file; empty if its files are gone. */
  Optional<LocalBlob> hold(Publication entry, PendingFiles own, String name) throws IOException {
    if (!own.retain()) {
      return Optional.empty();
    }
    try {
      return Optional.of(new PendingFile(this, entry, own, name).hold());
    } finally {
      own.release();
    }
  }

  /** Like {@link #hold(KnownSet, String)}, but does not trust the cache. */
  LocalBlob holdVerified(KnownSet set, String name) throws IOException {
    Optional<LocalBlob> pending = holdPending(set, name);
    return pending.isPresent() ? pending.get() : durableSets.holdVerified(current(set), name);
  }

  private Optional<LocalBlob> holdPending(KnownSet set, String name) throws IOException {
    PendingFile file = pendingFile(set, name).orElse(null);
    return file == null ? Optional.empty() : hold(file.entry(), file.files(), name);
  }

  /** The names in the cache that the next diffs of this host's VMs may be merged onto. */
  public Set<String> parentsInUse() {
    Set<String> names = new HashSet<>();
    for (DirectoryRecord record : directories.all()) {
      for (SetFile file : current(record.getLast()).getVariant().getFilesList()) {
        if (file.getSecret()) {
          names.add(DurableSets.cacheName(file));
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
    return new PendingFiles(disk.begin(token), cache.room(), Map.of());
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
    own.flush();
    failPoints.hit(FailPoint.PUBLISH_AFTER_COPY);
    Answers.checkAwaited();
    Publication entry;
    synchronized (this) {
      requireRoomFor(draft.getSet().getId());
      entry = draft.setNumber(++lastNumber).putAllChecksums(own.checksums()).build();
      disk.add(entry);
      entries.put(entry.getToken(), entry);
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
      files(entry).ifPresent(own -> now.get().putAllChecksums(own.checksums()));
      change.accept(now.get());
      Publication changed = now.get().build();
      disk.replace(changed);
      entries.put(changed.getToken(), changed);
    }
    return now.isPresent();
  }

  /** Makes an entry durable or discarded, and deletes its files. */
  void end(Publication entry, Consumer<Publication.Builder> end) throws IOException {
    directories.flush(entry.getDirectory());
    update(
        entry,
        end.andThen(
            ended ->
                ended.clearParent().clearDiffs().clearDirectory().clearPlan().clearChecksums()));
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
        disk.forget(entry.getToken());
      } else if (age > MAX_PENDING && entry.hasContent()) {
        entries.put(entry.getToken(), entry.toBuilder().clearContent().build());
      }
    }
  }
}
