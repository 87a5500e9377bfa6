package dev.assetmanagerd.agent.catalog;

import com.google.common.collect.Maps;
import dev.assetmanagerd.agent.v1.AgentState;
import dev.assetmanagerd.agent.v1.DescribeAssetsRequest;
import dev.assetmanagerd.agent.v1.DescribeAssetsResponse;
import dev.assetmanagerd.agent.v1.KnownAsset;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.manifest.SetContent;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.model.ChannelRules;
import dev.assetmanagerd.watch.v1.Change;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * What an agent knows of the cluster: all channels, and the assets whose bytes it has or fetches.
 *
 * <p>An asset that may have changed is <i>stale</i> until the cluster has described it again. A
 * stale asset is neither used offline nor saved, so an outage right after a deletion cannot bring
 * it back. Thread-safe.
 */
public final class OfflineCatalog {
  /** The answer to a report may be from before the last lease. */
  private static final Duration LEASE_LAG = Duration.ofSeconds(3);

  private final Map<String, KnownAsset> assets = new TreeMap<>();
  private final Map<String, Long> usedNanos = new HashMap<>();
  private final Set<String> stale = new HashSet<>();
  private final Map<String, Channel> channels = new TreeMap<>();

  /** By id and checksum; see {@link AgentState}. */
  private final SortedMap<String, KnownAsset> missing = new TreeMap<>();

  /** The ids of the assets that this host's VMs lease, with the time of the last new lease. */
  private final Map<String, Long> leasedNanos = new TreeMap<>();

  private String lineage = "";
  private List<String> members;
  private boolean channelsStale;
  private final RecentChanges changes = new RecentChanges();
  private long version;
  private OptionalLong contactNanos;
  private volatile Runnable learned = () -> {};

  /**
   * @param age how long ago the state was up to date; empty if that is unknown
   */
  OfflineCatalog(AgentState state, Optional<Duration> age) {
    state.getAssetsList().forEach(this::put);
    state.getChannelsList().forEach(channel -> channels.put(channel.getName(), channel));
    state.getMissingList().forEach(known -> missing.put(key(known), known));
    state.getLeasedAssetIdsList().forEach(id -> leasedNanos.put(id, System.nanoTime()));
    this.members = state.getMembersList();
    this.contactNanos =
        age.map(time -> OptionalLong.of(System.nanoTime() - time.toNanos()))
            .orElse(OptionalLong.empty());
  }

  private static String key(KnownAsset known) {
    return known.getAsset().getId() + " " + known.getAsset().getChecksum();
  }

  private void put(KnownAsset known) {
    KnownAsset replaced = assets.put(known.getAsset().getId(), known);
    if (replaced != null) {
      missing.put(key(replaced), replaced);
    }
    missing.remove(key(known));
    usedNanos.putIfAbsent(known.getAsset().getId(), System.nanoTime());
  }

  /** The listener runs when a call has brought something new. It must not block. */
  public void onLearned(Runnable listener) {
    learned = listener;
  }

  /** Read this before a call whose answer goes to {@link #learn}. */
  synchronized long changesSeen() {
    return changes.count();
  }

  /** Takes over the assets that the cluster has returned for ids and channels. */
  void learn(List<String> references, List<KnownAsset> found, long changesBefore) {
    boolean news = false;
    synchronized (this) {
      for (int i = 0; i < found.size(); i++) {
        news |= learn(references.get(i), withoutCounters(found.get(i)), changesBefore);
      }
      version += news ? 1 : 0;
    }
    if (news) {
      learned.run();
    }
  }

  private boolean learn(String reference, KnownAsset known, long changesBefore) {
    String id = known.getAsset().getId();
    usedNanos.put(id, System.nanoTime());
    boolean news = !known.equals(assets.get(id));
    if (news) {
      put(known);
      // A change that arrived during the call may be later than its answer.
      if (changes.anySince(changesBefore, change -> isAbout(change, known) && !isKnown(change))) {
        stale.add(id);
      }
    }
    if (ChannelRules.isName(reference) && !target(reference).equals(id)) {
      channels.remove(reference);
      channelsStale = true;
      return true;
    }
    return news;
  }

  private static boolean isAbout(Change change, KnownAsset known) {
    return change.getId().equals(known.getAsset().getId())
        || known.getMembersMap().containsValue(change.getId());
  }

  /** The host that has uploaded an asset may know it before the watch stream announces it. */
  private boolean isKnown(Change change) {
    KnownAsset known = assets.get(change.getId());
    return change.getAction() == Change.Action.ACTION_ADDED
        && known != null
        && known.getAsset().equals(change.getAsset());
  }

  /** These change with every VM, and would have the file written each time. */
  static KnownAsset withoutCounters(KnownAsset known) {
    return known.toBuilder()
        .setAsset(known.getAsset().toBuilder().clearReferenceCount().clearLastAccessedAt())
        .build();
  }

  /** Takes over a change from the watch stream. */
  synchronized void apply(Change change) {
    if (change.getKind() == Change.Kind.KIND_CHANNEL) {
      channels.compute(
          change.getId(),
          (name, old) ->
              change.getAction() == Change.Action.ACTION_REMOVED ? null : change.getChannel());
      version++;
    } else {
      changes.add(change);
      if ((assets.containsKey(change.getId()) || !missingWith(change.getId()).isEmpty())
          && !isKnown(change)
          && stale.add(change.getId())) {
        // The signatures of a member decide about its sets, too.
        stale.addAll(
            Maps.filterValues(assets, known -> known.getMembersMap().containsValue(change.getId()))
                .keySet());
        version++;
      }
    }
  }

  /** Call this when a watch begins: what was learned before may have missed changes. */
  synchronized List<String> beginWatch() {
    changes.addUnknown();
    channelsStale = true;
    return Stream.concat(assets.values().stream(), missing.values().stream())
        .map(known -> known.getAsset().getId())
        .distinct()
        .toList();
  }

  private List<KnownAsset> missingWith(String id) {
    return List.copyOf(missing.subMap(id + " ", id + "!").values());
  }

  /** The ids of the assets that this cluster has deleted. No change tells when they are purged. */
  synchronized List<String> deletedIds() {
    return missing.values().stream()
        .filter(this::isOfThisCluster)
        .map(known -> known.getAsset().getId())
        .distinct()
        .toList();
  }

  private boolean isOfThisCluster(KnownAsset known) {
    return !lineage.isEmpty() && lineage.equals(known.getLineage());
  }

  /** How many assets are from a cluster that the present one has replaced, and unknown to this. */
  public synchronized long countOfOtherLineage() {
    return missing.values().stream()
        .filter(
            known -> !lineage.isEmpty() && !known.getLineage().isEmpty() && !isOfThisCluster(known))
        .count();
  }

  /** Notes leases that a caller has just got. */
  public synchronized void addLeased(Collection<String> ids) {
    ids.forEach(id -> version += leasedNanos.put(id, System.nanoTime()) == null ? 1 : 0);
  }

  /** Takes over what a node knows of this host's leases. */
  public synchronized void setLeased(Set<String> ids) {
    long before = System.nanoTime() - LEASE_LAG.toNanos();
    version +=
        leasedNanos
                .entrySet()
                .removeIf(lease -> !ids.contains(lease.getKey()) && lease.getValue() - before < 0)
            ? 1
            : 0;
    ids.forEach(id -> version += leasedNanos.putIfAbsent(id, before) == null ? 1 : 0);
  }

  public synchronized List<String> leasedIds() {
    return List.copyOf(leasedNanos.keySet());
  }

  synchronized List<String> staleIds() {
    return List.copyOf(stale);
  }

  synchronized boolean hasStaleChannels() {
    return channelsStale;
  }

  /** Takes over a description of assets. Returns the checksums of the bytes that were purged. */
  synchronized List<String> described(
      DescribeAssetsRequest request, DescribeAssetsResponse response) {
    AgentState before = state();
    Map<String, KnownAsset> found =
        Maps.uniqueIndex(response.getAssetsList(), known -> known.getAsset().getId());
    List<String> purged = new ArrayList<>();
    lineage = response.getLineage();
    for (String id : request.getAssetIdsList()) {
      stale.remove(id);
      Optional.ofNullable(assets.remove(id)).ifPresent(old -> missing.put(key(old), old));
      KnownAsset now = found.get(id);
      for (KnownAsset old : missingWith(id)) {
        String checksum = old.getAsset().getChecksum();
        if (now != null && isSameBlob(old.getAsset(), now.getAsset())) {
          put(
              withoutCounters(
                  old.hasMetadata()
                      ? now.toBuilder().setMetadata(old.getMetadata()).build()
                      : now));
        } else if (now != null && key(now).equals(key(old))) {
          missing.remove(key(old)); // the next prepare finds the bytes, and gets their metadata
        } else if (isOfThisCluster(old) && !response.getDeletedChecksumsList().contains(checksum)) {
          missing.remove(key(old));
          purged.add(checksum);
        }
      }
    }
    usedNanos.keySet().retainAll(assets.keySet());
    if (request.getWithChannels()) {
      channels.clear();
      response.getChannelsList().forEach(channel -> channels.put(channel.getName(), channel));
      channelsStale = false;
    }
    version += state().equals(before) ? 0 : 1;
    purged.removeIf(
        checksum ->
            hasContent(checksum)
                || missing.keySet().stream().anyMatch(key -> key.endsWith(checksum)));
    return purged;
  }

  /** Otherwise the bytes and the metadata that this host has belong to an earlier asset. */
  private static boolean isSameBlob(Asset old, Asset now) {
    return old.getChecksum().equals(now.getChecksum())
        && old.getLocation().equals(now.getLocation());
  }

  /** Forgets the assets that were not used for a time, and whose bytes are not here. */
  public synchronized void forgetAbsent(Duration unused, Predicate<Asset> isHere) {
    version += missing.values().removeIf(known -> !isHere.test(known.getAsset())) ? 1 : 0;
    long now = System.nanoTime();
    for (Asset asset : all()) {
      boolean hasMembers =
          Objects.requireNonNull(assets.get(asset.getId())).getMembersMap().values().stream()
              .map(assets::get)
              .anyMatch(member -> member != null && isHere.test(member.getAsset()));
      if (!hasMembers
          && !isHere.test(asset)
          && now - usedNanos.getOrDefault(asset.getId(), now) > unused.toNanos()) {
        assets.remove(asset.getId());
        usedNanos.remove(asset.getId());
        version++;
      }
    }
  }

  /** Records that all changes up to now have arrived. */
  synchronized void upToDate() {
    contactNanos = OptionalLong.of(System.nanoTime());
  }

  /** How long ago this was up to date; empty if it never was. */
  public synchronized Optional<Duration> age() {
    return contactNanos.stream()
        .mapToObj(then -> Duration.ofNanos(System.nanoTime() - then))
        .findAny();
  }

  /** The asset of an id or a channel, unless it is stale. */
  public synchronized Optional<KnownAsset> find(String reference) {
    String id = ChannelRules.isName(reference) ? target(reference) : reference;
    return stale.contains(id) ? Optional.empty() : Optional.ofNullable(assets.get(id));
  }

  /** The content of a set, even if that is stale; empty if this program cannot read it. */
  public synchronized Optional<SetContent> set(String id) {
    try {
      return Optional.ofNullable(assets.get(id))
          .filter(known -> SetContent.isSet(known.getAsset()))
          .map(
              known -> SetContent.of(known.getAsset(), known.getMetadata(), known.getMembersMap()));
    } catch (StatusRuntimeException e) {
      return Optional.empty();
    }
  }

  /** Empty if it is not known. It stays true for the bytes of a stale asset. */
  public synchronized String sparseDigest(Asset asset) {
    KnownAsset known = assets.getOrDefault(asset.getId(), KnownAsset.getDefaultInstance());
    return known.getAsset().getChecksum().equals(asset.getChecksum())
        ? known.getSparseDigest()
        : "";
  }

  private String target(String channel) {
    return channels.getOrDefault(channel, Channel.getDefaultInstance()).getCurrent().getAssetId();
  }

  /** The available assets that match and are not stale, the newest first, as the cluster sorts. */
  synchronized List<Asset> list(AssetQuery query) {
    return all().stream()
        .filter(
            asset ->
                !stale.contains(asset.getId())
                    && asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE)
        .filter(query::matches)
        .sorted(NewestAssets.ORDER)
        .toList();
  }

  /** All assets, stale ones too. */
  public synchronized List<Asset> all() {
    return assets.values().stream().map(KnownAsset::getAsset).toList();
  }

  public synchronized boolean hasContent(String checksum) {
    return assets.values().stream()
        .anyMatch(known -> known.getAsset().getChecksum().equals(checksum));
  }

  public synchronized List<Channel> channels() {
    return List.copyOf(channels.values());
  }

  public synchronized void members(List<String> addresses) {
    version += addresses.equals(members) ? 0 : 1;
    members = List.copyOf(addresses);
  }

  /** Changes whenever {@link #state} does. */
  public synchronized long version() {
    return version;
  }

  /** What is worth saving. */
  public synchronized AgentState state() {
    return AgentState.newBuilder()
        .addAllMembers(members)
        .addAllAssets(Maps.filterKeys(assets, id -> !stale.contains(id)).values())
        .addAllChannels(channels.values())
        .addAllMissing(missing.values())
        .addAllLeasedAssetIds(leasedNanos.keySet())
        .build();
  }
}
