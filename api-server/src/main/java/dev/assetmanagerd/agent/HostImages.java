package dev.assetmanagerd.agent;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.prefetch.HostSelector;
import dev.assetmanagerd.host.prefetch.Prefetcher;
import dev.assetmanagerd.host.prepare.CopiesAhead;
import dev.assetmanagerd.registry.model.AssetQuery;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.PinnedBlobs;
import dev.assetmanagerd.storage.cache.SpareFiles;
import dev.assetmanagerd.storage.place.ReadyCopies;
import dev.assetmanagerd.telemetry.Meters;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Decides which images this host fetches ahead and keeps. Thread-safe. */
final class HostImages
    implements ChangeFollower.Listener, CopiesAhead.Assets, SpareFiles, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(HostImages.class);

  private final AgentSettings settings;
  private final OfflineCatalog knowledge;
  private final ClusterAssets assets;
  private final BlobCache cache;
  private final ReadyCopies ready;
  private final CopiesAhead copies;
  private final Prefetcher prefetcher;
  private final ExecutorService thread = Threads.pool("agent-warm", 1);
  private final AtomicBoolean queued = new AtomicBoolean();

  HostImages(
      AgentSettings settings,
      ClusterAssets assets,
      BlobCache cache,
      AssetFiles files,
      ReadyCopies ready,
      Meters meters) {
    this.settings = settings;
    this.knowledge = assets.knowledge();
    this.assets = assets;
    this.cache = cache;
    this.ready = ready;
    this.copies = new CopiesAhead(Optional.of(ready), files, this, settings.prepare());
    Prefetcher.Upstream none =
        (nodeId, digest, patient) -> {
          throw new IllegalStateException("an agent finds its sources itself");
        };
    this.prefetcher =
        new Prefetcher(settings.hostId(), files, copies, none, settings.prefetch(), meters);
    cache.useSpares(this);
  }

  CopiesAhead copies() {
    return copies;
  }

  Prefetcher prefetcher() {
    return prefetcher;
  }

  /** Begins to fetch an asset. Blocks until the cluster has described it. */
  void prefetch(String assetId) {
    try {
      Asset asset =
          Cluster.await(assets.online(List.of(assetId))).message().getAssets(0).getAsset();
      var unused = prefetcher.begin(asset, List.of(), List.of());
    } catch (IOException | RuntimeException e) {
      log.warn("asset {} is not prefetched: {}", assetId, e.getMessage());
    }
  }

  /** The targets of the channels that want this host to be warm. */
  static List<String> wanted(OfflineCatalog knowledge, AgentSettings settings) {
    return knowledge.channels().stream()
        .filter(Channel::hasWarmHosts)
        .filter(
            channel ->
                HostSelector.parse(channel.getWarmHosts())
                    .chooses(settings.hostId(), settings.prefetch().hostLabels()))
        .map(channel -> channel.getCurrent().getAssetId())
        .distinct()
        .toList();
  }

  /** The cache evicts the bytes of those targets last. */
  static PinnedBlobs pinned(OfflineCatalog knowledge, AgentSettings settings) {
    return digests ->
        wanted(knowledge, settings).stream()
            .flatMap(id -> knowledge.find(id).stream())
            .map(known -> new Sha256(known.getAsset().getChecksum()))
            .filter(digests::contains)
            .collect(Collectors.toSet());
  }

  @Override
  public void channelsChanged() {
    if (!queued.getAndSet(true)) {
      thread.execute(
          () -> {
            queued.set(false);
            wanted(knowledge, settings).stream()
                .filter(
                    id ->
                        knowledge
                            .find(id)
                            .filter(known -> isHereOrComing(known.getAsset()))
                            .isEmpty())
                .forEach(this::prefetch);
          });
    }
  }

  boolean isHereOrComing(Asset asset) {
    Sha256 digest = new Sha256(asset.getChecksum());
    return cache.has(digest)
        || prefetcher.expects(digest)
        || cache.arrivedBytes(digest).isPresent();
  }

  @Override
  public void deleted(String checksum) {
    thread.execute(() -> cache.evict(new Sha256(checksum)));
  }

  @Override
  public boolean exist(String checksum) {
    return knowledge.hasContent(checksum);
  }

  @Override
  public List<Asset> labelled() {
    AssetQuery query =
        new AssetQuery(
            AssetType.ASSET_TYPE_UNSPECIFIED,
            AssetStatus.ASSET_STATUS_AVAILABLE,
            CopiesAhead.LABEL,
            null,
            CopiesAhead.MAX_LABELLED);
    return knowledge.list(query).stream()
        .filter(this::isHereOrComing)
        .limit(query.limit())
        .toList();
  }

  @Override
  public List<Sha256> unused(List<Sha256> digests) {
    return digests.stream().filter(digest -> !exist(digest.hex())).toList();
  }

  @Override
  public boolean deleteOnDiskOf(Path directory) {
    return ready.deleteOnDiskOf(directory);
  }

  @Override
  public void close() {
    thread.shutdownNow();
    prefetcher.close();
    copies.close();
  }
}
