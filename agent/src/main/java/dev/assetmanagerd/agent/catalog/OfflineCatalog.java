package dev.assetmanagerd.agent.catalog;

import com.google.common.collect.Collections2;
import com.google.common.collect.Maps;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.agent.v1.AgentState;
import dev.assetmanagerd.agent.v1.DescribeAssetsRequest;
import dev.assetmanagerd.agent.v1.DescribeAssetsResponse;
import dev.assetmanagerd.agent.v1.KnownAsset;
import dev.assetmanagerd.agent.v1.SnapshotRecords;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.host.prepare.ReadyCopyPolicy;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.model.AssetCursor;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.model.ChannelRules;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.watch.v1.Change;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What an agent knows of the cluster: all channels, and the assets whose bytes it has or fetches.
 *
 * <p>An asset that may have changed is <i>stale</i> until the cluster has described it again. A
 * stale asset is neither used offline nor saved, so an outage right after a deletion cannot bring
 * it back. Thread-safe.
 */
public final class OfflineCatalog {

  @GuardedBy("this")
  private final CatalogAssets assets = new CatalogAssets();

  /** The ids of the saves whose last change is not on disk yet. */
  @GuardedBy("this")
  private final Set<String> unsaved = new HashSet<>();

  /** The saves that have come, gone or been used since the last report, by checksum. */
  @GuardedBy("this")
  private final Map<String, Asset> unreported = new HashMap<>();

  @GuardedBy("this")
  private final AssetUsageTracker uses;

  private final LongSupplier nanoTime;

  @GuardedBy("this")
  private final Set<String> stale = new HashSet<>();

  @GuardedBy("this")
  private final CatalogChannels channels = new CatalogChannels();

  @GuardedBy("this")
  private final UnlistedAssets missing = new UnlistedAssets();

  @GuardedBy("this")
  private final LeasedAssets leased = new LeasedAssets();

  @GuardedBy("this")
  private List<String> members;

  @GuardedBy("this")
  private final RecentAssetChanges changes = new RecentAssetChanges();

  @GuardedBy("this")
  private long version;

  @GuardedBy("this")
  private OptionalLong contactNanos;

  private volatile Runnable learnedImage = () -> {};
  private volatile Runnable learnedSave = () -> {};

  /**
   * @param age how long ago the state was up to date; empty if that is unknown
   */
  OfflineCatalog(AgentState state, Optional<Duration> age, LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    this.uses = new AssetUsageTracker(assets, nanoTime);
    state.getAssetsList().forEach(this::put);
    channels.replace(state.getChannelsList());
    state.getMissingList().forEach(missing::add);
    leased.add(state.getLeasedAssetIdsList());
    this.members = state.getMembersList();
    unreported.clear();
    this.contactNanos =
        age.map(time -> OptionalLong.of(nanoTime.getAsLong() - time.toNanos()))
            .orElse(OptionalLong.empty());
  }

  private static boolean hasSameBytes(KnownAsset one, KnownAsset other) {
    return one.getAsset().getChecksum().equals(other.getAsset().getChecksum());
  }

  private synchronized void put(KnownAsset known) {
    KnownAsset replaced = assets.put(known);
    if (replaced != null && !hasSameBytes(replaced, known)) {
      changed(replaced);
      missing.add(replaced);
      version++;
    }
    version += missing.remove(known) ? 1 : 0;
    changed(known);
    uses.add(known.getAsset().getId());
  }

  /** Notes that an asset has come, gone, or become stale. */
  private synchronized void changed(KnownAsset known) {
    Asset asset = known.getAsset();
    if (CatalogAssets.isOfSave(known)) {
      unsaved.add(asset.getId());
      unreported.put(asset.getChecksum(), asset);
    }
    version += !CatalogAssets.isOfSave(known) || isWanted(asset) ? 1 : 0;
  }

  /** Whether the host's plan may name an asset. */
  private synchronized boolean isWanted(Asset asset) {
    String id = asset.getId();
    return leased.contains(id)
        || asset.getLabelsMap().entrySet().containsAll(ReadyCopyPolicy.LABEL.entrySet())
        || channels.refersTo(id);
  }

  private synchronized boolean knowsContent(String checksum) {
    return assets.hasContent(checksum) || missing.hasContent(checksum);
  }

  private synchronized boolean isStale(Asset asset) {
    return stale.contains(asset.getId());
  }

  private synchronized void markStale(String id) {
    if (stale.add(id)) {
      Optional.ofNullable(assets.get(id)).ifPresent(this::changed);
    }
  }

  /** The listeners run when a call has brought something new. They must not block. */
  public void onLearned(Runnable image, Runnable save) {
    learnedImage = image;
    learnedSave = save;
  }

  /** Read this before a call whose answer goes to {@link #learn}. */
  synchronized long changesSeen() {
    return changes.count();
  }

  /** Takes over the assets that the cluster has returned for ids and channels. */
  void learn(List<String> references, List<KnownAsset> found, long changesBefore) {
    boolean news = false;
    boolean ofImages;
    synchronized (this) {
      long before = version;
      for (int i = 0; i < found.size(); i++) {
        news |= learn(references.get(i), withoutCounters(found.get(i)), changesBefore);
      }
      ofImages = version != before;
    }
    if (news) {
      (ofImages ? learnedImage : learnedSave).run();
    }
  }

  private synchronized boolean learn(String reference, KnownAsset known, long changesBefore) {
    String id = known.getAsset().getId();
    uses.use(id);
    if (CatalogAssets.isOfSave(known)) {
      unreported.put(
          known.getAsset().getChecksum(), known.getAsset()); // its files may be fetched now
    }
    boolean news = !known.equals(assets.get(id));
    if (news) {
      put(known);
      // A change that arrived during the call may be later than its answer.
      if (changes.anySince(changesBefore, change -> isAbout(change, known) && !isKnown(change))) {
        stale.add(id);
      }
    }
    if (ChannelRules.isName(reference) && !channels.target(reference).equals(id)) {
      channels.forget(reference);
      version++;
      return true;
    }
    return news;
  }

  private static boolean isAbout(Change change, KnownAsset known) {
    return change.getId().equals(known.getAsset().getId())
        || known.getMembersMap().containsValue(change.getId());
  }

  /** The host that has uploaded an asset may know it before the watch stream announces it. */
  private synchronized boolean isKnown(Change change) {
    KnownAsset known = assets.get(change.getId());
    return change.getAction() == Change.Action.ACTION_ADDED
        && known != null
        && known.getAsset().equals(change.getAsset());
  }

  /** The counters change with every VM start, which would rewrite the state file each time. */
  static KnownAsset withoutCounters(KnownAsset known) {
    return known.toBuilder()
        .setAsset(known.getAsset().toBuilder().clearReferenceCount().clearLastAccessedAt())
        .build();
  }

  /** Takes over a change from the watch stream. */
  synchronized void apply(Change change) {
    if (change.getKind() == Change.Kind.KIND_CHANNEL) {
      channels.apply(change);
      version++;
    } else {
      changes.add(change);
      String id = change.getId();
      KnownAsset known = assets.get(id);
      if (known != null && isNewStanding(change, known)) {
        // It stays usable, or an outage right after a rollback would leave no image to start.
        put(known.toBuilder().setStanding(change.getStanding()).build());
        return;
      }
      if ((assets.get(id) != null || !missing.withId(id).isEmpty())
          && !isKnown(change)
          && !stale.contains(id)) {
        markStale(id);
        // The signatures of a member decide about its sets, too.
        assets.setsWith(id).forEach(this::markStale);
      }
    }
  }

  private static boolean isNewStanding(Change change, KnownAsset known) {
    return change.getAction() == Change.Action.ACTION_CHANGED
        && change.hasStanding()
        && known.hasStanding()
        && !change.getStanding().equals(known.getStanding())
        && change.getAsset().equals(known.getAsset());
  }

  /** Call this when a watch begins: what was learned before may have missed changes. */
  synchronized List<String> beginWatch() {
    changes.addUnknown();
    channels.markStale();
    return Stream.concat(assets.all(), missing.all().stream())
        .map(known -> known.getAsset().getId())
        .distinct()
        .toList();
  }

  /**
   * Call this when a watch goes on where the last has ended. Images are few, so they are checked
   * anyway.
   */
  synchronized List<String> resumeWatch() {
    channels.markStale();
    return Stream.concat(
            assets.images().stream().map(known -> known.getAsset().getId()), stale.stream())
        .distinct()
        .toList();
  }

  synchronized List<String> deletedIds() {
    return missing.deletedIds();
  }

  public synchronized long countOfOtherLineage() {
    return missing.countOfOtherLineage();
  }

  /** Records leases that a caller has just got. */
  public synchronized void addLeased(Collection<String> ids) {
    version += leased.add(ids) ? 1 : 0;
  }

  /** Takes over what a node knows of this host's leases. */
  public synchronized void setLeased(Set<String> ids) {
    version += leased.replace(ids) ? 1 : 0;
  }

  public synchronized List<String> leasedIds() {
    return leased.ids();
  }

  synchronized List<String> staleIds() {
    return List.copyOf(stale);
  }

  synchronized boolean hasStaleChannels() {
    return channels.isStale();
  }

  /** Takes over a description of assets. Returns the checksums of the bytes that were purged. */
  synchronized List<String> described(
      DescribeAssetsRequest request, DescribeAssetsResponse response) {

    Map<String, KnownAsset> found =
        Maps.uniqueIndex(response.getAssetsList(), known -> known.getAsset().getId());
    List<String> purged = new ArrayList<>();
    missing.setLineage(response.getLineage());
    for (String id : request.getAssetIdsList()) {
      purged.addAll(described(id, found.get(id), response.getDeletedChecksumsList()));
    }
    if (request.getWithChannels()) {
      version += channels.replace(response.getChannelsList()) ? 1 : 0;
    }
    purged.removeIf(this::knowsContent);
    return purged;
  }

  private synchronized List<String> described(
      String id, @Nullable KnownAsset now, List<String> deleted) {
    boolean wasStale = stale.remove(id);
    List<KnownAsset> missingBefore = missing.withId(id);
    KnownAsset before = assets.remove(id);
    if (before != null) {
      missing.add(before);
    }
    List<String> purged = new ArrayList<>();
    for (KnownAsset old : missing.withId(id)) {
      String checksum = old.getAsset().getChecksum();
      if (now != null && isSameBlob(old.getAsset(), now.getAsset())) {
        missing.remove(old);
        assets.put(
            withoutCounters(
                old.hasMetadata() ? now.toBuilder().setMetadata(old.getMetadata()).build() : now));
      } else if (now != null && hasSameBytes(now, old)) {
        missing.remove(old); // the next prepare finds the bytes, and gets their metadata
      } else if (missing.isOfThisCluster(old)
          && (CatalogAssets.isOfSave(old) || !deleted.contains(checksum))) {
        // Each save replaces an earlier one, which hardly ever comes back.
        missing.remove(old);
        purged.add(checksum);
      }
    }
    KnownAsset after = assets.get(id);
    if (wasStale || !Objects.equals(before, after)) {
      Stream.of(before, after).filter(Objects::nonNull).forEach(this::changed);
    }
    if (after == null) {
      uses.remove(id);
    } else {
      uses.add(id);
    }
    version += missingBefore.equals(missing.withId(id)) ? 0 : 1;
    return purged;
  }

  /**
   * If false, the bytes and the metadata that this host has belong to an earlier asset with the id.
   */
  private static boolean isSameBlob(Asset old, Asset now) {
    return old.getChecksum().equals(now.getChecksum())
        && old.getLocation().equals(now.getLocation());
  }

  /** Forgets the assets that were not used for a time, and whose bytes are not here. */
  public void forgetAbsent(Duration unused, Predicate<Asset> isHere) {
    // The predicate runs without this object's lock: it is slow, and takes locks of its own.
    long begin = nanoTime.getAsLong();
    Set<String> here =
        known().stream()
            .map(KnownAsset::getAsset)
            .filter(isHere)
            .map(Asset::getId)
            .collect(Collectors.toSet());
    Set<KnownAsset> gone;
    synchronized (this) {
      gone = new HashSet<>(missing.all());
    }
    gone.removeIf(known -> isHere.test(known.getAsset()));
    synchronized (this) {
      version += missing.all().removeIf(gone::contains) ? 1 : 0;
      uses.unusedSince(begin - unused.toNanos(), here).forEach(this::forget);
      uses.excess(this::isWanted).forEach(this::forget);
    }
  }

  private synchronized void forget(KnownAsset known) {
    assets.remove(known.getAsset().getId());
    uses.remove(known.getAsset().getId());
    changed(known);
  }

  public synchronized void forgetErased(Predicate<KnownAsset> erased) {
    assets.saves().stream().filter(erased).toList().forEach(this::forget);
    version += missing.all().removeIf(erased) ? 1 : 0;
  }

  /** Records that all changes up to now have arrived. */
  synchronized void upToDate() {
    contactNanos = OptionalLong.of(nanoTime.getAsLong());
  }

  /** How long ago this was up to date; empty if it never was. */
  public synchronized Optional<Duration> age() {
    return contactNanos.stream()
        .mapToObj(then -> Duration.ofNanos(nanoTime.getAsLong() - then))
        .findAny();
  }

  /** The id of a channel's asset, also if this host does not have it; empty for no channel. */
  synchronized String target(String channel) {
    return channels.target(channel);
  }

  /** The asset of an id or a channel, unless it is stale. */
  public synchronized Optional<KnownAsset> find(String reference) {
    String id = ChannelRules.isName(reference) ? channels.target(reference) : reference;
    return stale.contains(id) ? Optional.empty() : Optional.ofNullable(assets.get(id));
  }

  /** The content of a set, even if that is stale; empty if this program cannot read it. */
  public Optional<SetWithManifest> set(String id) {
    try {
      return lastKnown(id)
          .filter(known -> SetWithManifest.isSet(known.getAsset()))
          .map(known ->
              SetWithManifest.of(known.getAsset(), known.getMetadata(), known.getMembersMap()));
    } catch (StatusRuntimeException e) {
      return Optional.empty();
    }
  }

  /** The asset of an id, even if it is stale. */
  public synchronized Optional<KnownAsset> lastKnown(String id) {
    return Optional.ofNullable(assets.get(id));
  }

  /**
   * The sparse digest of an asset's bytes, even if the asset is stale; empty if it is not known.
   */
  public synchronized String sparseDigest(Asset asset) {
    KnownAsset known = lastKnown(asset.getId()).orElse(KnownAsset.getDefaultInstance());
    return known.getAsset().getChecksum().equals(asset.getChecksum())
        ? known.getSparseDigest()
        : "";
  }

  /**
   * The available assets that the cluster would answer a query with, in its order, without the
   * stale ones.
   *
   * @param arch empty for any
   */
  synchronized List<Asset> list(AssetQuery query, String arch) {
    return assets
        .all()
        .map(KnownAsset::getAsset)
        .filter(asset -> !isStale(asset) && asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE)
        .filter(asset -> Standings.answers(query, arch, asset, standing(asset)))
        .sorted(
            Comparator.comparing(
                asset -> Standings.place(asset, standing(asset)),
                AssetCursor.OLDEST_FIRST.reversed()))
        .toList();
  }

  synchronized Standing standing(Asset asset) {
    return lastKnown(asset.getId())
        .filter(KnownAsset::hasStanding)
        .map(KnownAsset::getStanding)
        .orElseGet(() -> Standings.initial(asset));
  }

  /** All assets, stale ones too. */
  public synchronized List<KnownAsset> known() {
    return assets.all().toList();
  }

  public synchronized List<Asset> images() {
    return assets.images().stream().map(KnownAsset::getAsset).toList();
  }

  /** The sets of saves, and the assets that are their files. */
  public synchronized List<KnownAsset> saves() {
    return List.copyOf(assets.saves());
  }

  /** Returns the saves that have come, gone or been used since the last call. */
  public synchronized List<Asset> takeUnreported() {
    List<Asset> taken = List.copyOf(unreported.values());
    unreported.clear();
    return taken;
  }

  public synchronized boolean hasUnreported() {
    return !unreported.isEmpty();
  }

  /** The assets whose bytes the store has lost. */
  synchronized List<Asset> lost() {
    return assets.lost();
  }

  public synchronized boolean hasContent(String checksum) {
    return assets.hasContent(checksum);
  }

  public synchronized List<String> members() {
    return members;
  }

  public synchronized List<Channel> channels() {
    return channels.all();
  }

  public synchronized void members(List<String> addresses) {
    version += addresses.equals(members) ? 0 : 1;
    members = List.copyOf(addresses);
  }

  /** A counter that rises when {@link #state} changes, or a save that the host should cache. */
  public synchronized long version() {
    return version;
  }

  /** Returns the saves to write to disk: all, or those that have changed since the last call. */
  synchronized SnapshotRecords.Builder takeSaves(boolean all) {
    SnapshotRecords.Builder records =
        SnapshotRecords.newBuilder().addAllIds(all ? List.of() : unsaved);
    (all ? assets.saves().stream() : unsaved.stream().flatMap(id -> lastKnown(id).stream()))
        .filter(known -> CatalogAssets.isOfSave(known) && !isStale(known.getAsset()))
        .forEach(records::addAssets);
    unsaved.clear();
    return records;
  }

  /** The state to write to disk, without the saves. */
  public synchronized AgentState state() {
    return AgentState.newBuilder()
        .addAllMembers(members)
        .addAllAssets(Collections2.filter(assets.images(), known -> !isStale(known.getAsset())))
        .addAllChannels(channels.all())
        .addAllMissing(missing.all())
        .addAllLeasedAssetIds(leased.ids())
        .build();
  }
}
