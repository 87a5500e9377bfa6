package dev.assetmanagerd.agent.save.journal;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryRecords;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.agent.v1.SaveEntryOrBuilder;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.PackResources;
import dev.assetmanagerd.host.files.PageHashTableCache;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.settings.AgentSettings;
import dev.assetmanagerd.storage.cache.BlobCache;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The saves that this agent has accepted. Each has an entry, a {@link SaveEntry}, in its own file.
 * An entry is pending until it is durable or discarded. It stays for a time after that, to answer
 * calls that name its id or its idempotency key. Thread-safe; only changes wait for the disk.
 */
public final class SaveJournal {
  private static final JournalCapacity CAPACITY =
      new JournalCapacity(Runtime.getRuntime().maxMemory() / 8);

  private static final int MAX_ENDED = 2048;
  private static final Duration KEY_LIFE = Duration.ofHours(1);

  private final JournalFiles disk;

  private final OrphanedSaveFiles unknown;
  private final DiskReferences references;
  private final BlobCache cache;
  private final DurableSetFetcher durableSets;
  private final VmDirectoryRecords directories;
  private final FailPoints failPoints;
  private final SaveLimits limits;

  // By token.
  private final Map<String, SaveEntry> entries = new ConcurrentHashMap<>();
  private final Map<String, PendingSaveFiles> files = new ConcurrentHashMap<>();

  /** The tokens by the numbers of their entries. */
  private final NavigableMap<Long, String> order = new ConcurrentSkipListMap<>();

  /** Trimmed entries that still answer replays, by key. Other searches need not scan them. */
  private final Map<String, SaveEntry> trimmed = new ConcurrentHashMap<>();

  private final AtomicLong ends = new AtomicLong();

  @GuardedBy("this")
  private long lastNumber;

  public SaveJournal(
      AgentSettings settings,
      BlobCache cache,
      SetFiles stored,
      VmDirectoryRecords directories,
      FailPoints failPoints)
      throws IOException {
    this(
        new JournalFiles(settings.directory(), settings.cache().directory()),
        new DurableSetFetcher(cache, stored, settings.prepare().fetchTimeout()),
        directories,
        failPoints);
  }

  public SaveJournal(
      JournalFiles disk,
      DurableSetFetcher durableSets,
      VmDirectoryRecords directories,
      FailPoints failPoints)
      throws IOException {
    this.disk = disk;
    this.durableSets = durableSets;
    this.cache = durableSets.cache();
    this.unknown = new OrphanedSaveFiles(cache);
    this.references = new DiskReferences(disk.referencesRoot());
    this.directories = directories;
    this.failPoints = failPoints;
    this.limits = new SaveLimits(packs().threads);
    for (SaveEntry entry : disk.recover(unknown)) {
      entries.put(entry.getToken(), entry);
      order.put(entry.getNumber(), entry.getToken());
      lastNumber = Math.max(lastNumber, entry.getNumber());
      if (isPending(entry)) {
        PendingSaveFiles own =
            new PendingSaveFiles(disk.directoryOf(entry.getToken()), cache, entry, packs().sizes);
        own.recount();
        files.put(entry.getToken(), own);
      }
    }
    pending().forEach(entry -> directories.recover(entry.getDirectory()));
  }

  public static boolean isPending(SaveEntry entry) {
    return entry.getEndCase() == SaveEntry.EndCase.END_NOT_SET;
  }

  public OrphanedSaveFiles unknown() {
    return unknown;
  }

  public DiskReferences references() {
    return references;
  }

  public AssetFiles assetFiles() {
    return durableSets.stored().files();
  }

  public PackResources packs() {
    return assetFiles().packs();
  }

  public SaveLimits limits() {
    return limits;
  }

  public PageHashTableCache tables() {
    return new PageHashTableCache(cache, packs());
  }

  public DurableSetFetcher durableSets() {
    return durableSets;
  }

  /** The oldest first. */
  public List<SaveEntry> pending() {
    return unordered().sorted(Comparator.comparingLong(SaveEntry::getNumber)).toList();
  }

  public Optional<SaveEntry> pending(String id) {
    return unordered().filter(entry -> entry.getSet().getId().equals(id)).findAny();
  }

  private Stream<SaveEntry> unordered() {
    return files.keySet().stream()
        .map(entries::get)
        .filter(entry -> entry != null && isPending(entry));
  }

  /** Counts the saves that have become durable or were discarded since the start. */
  public long ends() {
    return ends.get();
  }

  public Optional<SaveEntry> find(String token) {
    return Optional.ofNullable(entries.get(token));
  }

  public Optional<SaveEntry> latest(Predicate<SaveEntry> wanted) {
    return order.descendingMap().values().stream()
        .map(entries::get)
        .filter(entry -> entry != null && wanted.test(entry))
        .findFirst();
  }

  public Collection<SaveEntry> all() {
    return entries.values();
  }

  public Optional<SaveEntry> latest(String id) {
    return latest(entry -> entry.getSet().getId().equals(id));
  }

  /** The entry that an earlier call with this idempotency key has made. */
  public Optional<SaveEntry> withKey(String callerKey, Instant now) {
    return callerKey.isEmpty()
        ? Optional.empty()
        : latest(entry -> entry.getCallerKey().equals(callerKey) && answersReplays(entry, now))
            .or(() ->
                Optional.ofNullable(trimmed.get(callerKey))
                    .filter(entry -> answersReplays(entry, now)));
  }

  private static boolean answersReplays(SaveEntry entry, Instant now) {
    return !entry.getCallerKey().isEmpty()
        && (isPending(entry) || entry.getAcceptedAt() > now.minus(KEY_LIFE).getEpochSecond());
  }

  /** Empty once the save is durable or discarded. */
  public Optional<PendingSaveFiles> files(SaveEntry entry) {
    return Optional.ofNullable(files.get(entry.getToken()));
  }

  /** Adds the ids and checksums that a set has received by becoming durable. */
  public KnownSet current(KnownSet set) {
    return find(set.getPublication())
        .filter(SaveEntry::hasContent)
        .map(SaveEntry::getContent)
        .orElse(set);
  }

  /** The pending saves of a VM, the oldest first. */
  public List<SaveEntry> pendingOf(String vm) {
    return unordered()
        .filter(entry -> entry.getSet().hasVm() && entry.getSet().getVm().getName().equals(vm))
        .sorted(Comparator.comparingLong(SaveEntry::getNumber))
        .toList();
  }

  public static boolean comesFrom(SaveEntryOrBuilder later, SaveEntry earlier) {
    return later.getContent().getMarksList().contains(earlier.getToken());
  }

  /** Finds the files of both pending and durable sets. */
  public SavedFileLocator saved() {
    return new SavedFileLocator(this, durableSets);
  }

  /** The names in the cache that the next diffs of this host's VMs may apply to. */
  public Set<String> parentsInUse() {
    Set<String> names = new HashSet<>();
    for (DirectoryRecord record : directories.inUse()) {
      for (SetFile file : current(record.getLast()).getVariant().getFilesList()) {
        if (file.getSecret()) {
          names.addAll(durableSets.stored().derivedNames(file));
          names.addAll(Manifests.checksums(file));
        }
      }
    }
    return names;
  }

  /** Makes the directory for a new save. The caller releases it unless {@link #accept} succeeds. */
  public PendingSaveFiles begin(String token, String id) throws IOException {
    requireCapacityFor(id);
    return new PendingSaveFiles(
        disk.begin(token), cache, SaveEntry.getDefaultInstance(), packs().sizes);
  }

  /** Throws if the id is taken, or too many saves are pending. */
  public void requireCapacityFor(String id) {
    if (pending(id).isPresent()) {
      throw ApiErrors.alreadyExists("id: snapshot " + ApiErrors.quoted(id) + " is being uploaded");
    }
    CAPACITY.requireRoomOnHost(unordered().toList());
  }

  /** How many of a set and its ancestors are pending. */
  public long countPending(KnownSet set) {
    return set.getMarksList().stream().filter(files::containsKey).count();
  }

  /** Throws if too many saves that a new one would come from are pending. */
  public void requireCapacityAfter(KnownSet parent) {
    CAPACITY.requireRoomAfter(
        parent.getMarksList().stream()
            .filter(files::containsKey)
            .flatMap(token -> find(token).stream())
            .toList());
  }

  /** When this returns, the save survives a power cut. */
  public SaveEntry accept(SaveEntry draft, PendingSaveFiles own) throws IOException {
    own.flush();
    failPoints.hit(FailPoint.PUBLISH_AFTER_COPY);
    if (draft.hasSave()) {
      references.saving(draft.getContent(), own);
    }
    SaveEntry entry;
    synchronized (this) {
      requireCapacityFor(draft.getSet().getId());
      entry = own.describeIn(draft.toBuilder()).setNumber(++lastNumber).build();
      disk.add(entry);
      entries.put(entry.getToken(), entry);
      files.put(entry.getToken(), own);
      order.put(entry.getNumber(), entry.getToken());
    }
    failPoints.hit(FailPoint.PUBLISH_AFTER_JOURNAL);
    directories.put(entry.getDirectory());
    if (entry.hasSave()) {
      references.saved(entry.getContent());
    }
    return entry;
  }

  /** Records the packs that were written, so that all attempts send the same request. */
  public void setPlan(SaveEntry entry, Variant plan) throws IOException {
    update(entry, next -> next.setPlan(plan));
  }

  /** Call it before replacing the packs. */
  public void clearPlan(SaveEntry entry) throws IOException {
    if (find(entry.getToken()).filter(SaveEntry::hasPlan).isPresent()) {
      update(entry, SaveEntry.Builder::clearPlan);
    }
  }

  /** The store lacks this member, so the next plan must not build on it. */
  public void markMemberLost(SaveEntry entry, String assetId) throws IOException {
    update(entry, next -> next.addLostIds(assetId));
  }

  /** The save can never become its VM's newest. */
  public void markLost(SaveEntry entry, String why) throws IOException {
    update(entry, next -> next.setConflict(true).setLost(why));
  }

  public void setUid(SaveEntry entry, String uid) throws IOException {
    update(entry, next -> next.getContentBuilder().getInfoBuilder().setUid(uid));
  }

  public void markDamaged(SaveEntry entry) throws IOException {
    update(entry, next -> next.setDamaged(true));
  }

  /** Returns false if the save is not pending any more. */
  public boolean markLeaseReleased(SaveEntry entry) throws IOException {
    return update(entry, next -> next.setLeaseReleased(true));
  }

  /**
   * Ends an uploaded save, and deletes its files.
   *
   * @param beforeWrite sees the final entry, while nobody else can change it
   */
  public void markDurable(
      SaveEntry entry, Asset set, KnownSet stored, Consumer<SaveEntryOrBuilder> beforeWrite)
      throws IOException {
    end(entry, ended -> beforeWrite.accept(ended.setDurable(set).setContent(stored)));
  }

  public void discard(SaveEntry entry, Consumer<SaveEntryOrBuilder> beforeWrite)
      throws IOException {
    end(entry, ended -> beforeWrite.accept(ended.setDiscarded(true)));
  }

  /** Changes an entry. Returns false if it is not pending any more. */
  @CanIgnoreReturnValue
  synchronized boolean update(SaveEntry entry, Consumer<SaveEntry.Builder> change)
      throws IOException {
    Optional<SaveEntry.Builder> now =
        find(entry.getToken()).filter(SaveJournal::isPending).map(SaveEntry::toBuilder);
    if (now.isPresent()) {
      files(entry).ifPresent(own -> own.describeIn(now.get()));
      change.accept(now.get());
      SaveEntry changed = now.get().build();
      disk.replace(changed);
      entries.put(changed.getToken(), changed);
    }
    return now.isPresent();
  }

  /** Makes an entry durable or discarded, and deletes its files. */
  void end(SaveEntry entry, Consumer<SaveEntry.Builder> end) throws IOException {
    directories.flush(entry.getDirectory());
    update(
        entry,
        end.andThen(ended ->
            ended
                .clearParent()
                .clearDiffs()
                .clearDirectory()
                .clearPlan()
                .clearChecksums()
                .clearLinked()));
    failPoints.hit(FailPoint.PUBLISH_AFTER_END);
    Optional.ofNullable(files.remove(entry.getToken())).ifPresent(PendingSaveFiles::release);
    ends.incrementAndGet();
  }

  /** Forgets the oldest entries, and frees the memory for content that nothing refers to. */
  public synchronized void trim(Instant now) {
    for (SaveEntry entry : List.copyOf(trimmed.values())) {
      if (!answersReplays(entry, now)) {
        trimmed.remove(entry.getCallerKey());
        disk.forget(entry.getToken());
      }
    }
    Set<String> needed = new HashSet<>(files.keySet());
    pending().forEach(entry -> needed.add(entry.getParent().getPublication()));
    directories
        .includingAbsent()
        .forEach(record ->
            needed.addAll(
                List.of(record.getPrepared().getPublication(), record.getLast().getPublication())));
    int newer = 0;
    for (String token : order.descendingMap().values()) {
      SaveEntry entry = Objects.requireNonNull(entries.get(token));
      int age = needed.contains(token) ? 0 : newer;
      newer += isPending(entry) ? 0 : 1;
      if (age > MAX_ENDED) {
        if (answersReplays(entry, now)) {
          trimmed.put(
              entry.getCallerKey(), entry.toBuilder().clearContent().clearHeaders().build());
        } else {
          disk.forget(token);
        }
        order.remove(entry.getNumber());
        entries.remove(token);
      } else if (age > JournalCapacity.MAX_PENDING_ANCESTORS && entry.hasContent()) {
        entries.put(entry.getToken(), entry.toBuilder().clearContent().build());
      }
    }
  }
}
