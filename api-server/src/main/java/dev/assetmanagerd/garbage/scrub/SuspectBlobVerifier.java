package dev.assetmanagerd.garbage.scrub;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.asset.RegistrySparseDigests;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.NoteBlobs;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.scrub.ScrubCounters;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks a blob as soon as a read of it has failed. Until the registry knows of the damage, VMs of
 * that image fail to start, saves build on the blob, and hosts may evict the last good copy.
 *
 * <p>Any node does this, so it leaves the store as it is. If this node reads wrong bytes, the next
 * sweep makes the assets available again. Thread-safe.
 */
public final class SuspectBlobVerifier {
  private static final Logger log = LoggerFactory.getLogger(SuspectBlobVerifier.class);
  private static final int MAX_ASSETS = 1000;
  private static final int MAX_WAITING = 1000;

  private final RegistryAccess registry;
  private final AssetSettings settings;
  private final BlobReader store;
  private final StoredBlobVerifier reading;
  private final ExecutorService thread;
  private final Set<String> waiting = ConcurrentHashMap.newKeySet();

  /** Limits what a faulty node can do, as {@link ScrubCircuitBreaker} does. */
  private final Cache<String, Boolean> recentlyLost =
      CacheBuilder.newBuilder().expireAfterWrite(Duration.ofMinutes(10)).build();

  public SuspectBlobVerifier(NodeContext node, AssetSettings settings, BlobReader store) {
    this.registry = node.registry();
    this.settings = settings;
    this.store = store;
    this.reading =
        new StoredBlobVerifier(
            store, new RegistrySparseDigests(registry), bytes -> {}, new ScrubCounters());
    this.thread = node.threads(Threads.pool("scrub-suspects", 1));
  }

  /** Has the blob of an asset checked. Does not block. */
  public void add(Asset asset) {
    String location = asset.getLocation();
    if (asset.getBackend() == settings.backend()
        && !thread.isShutdown()
        && waiting.size() < MAX_WAITING
        && waiting.add(location)) {
      thread.execute(() -> {
        try {
          check(location);
        } catch (IOException | RuntimeException e) {
          log.warn("blob {} cannot be checked: {}", location, e.toString());
        } finally {
          waiting.remove(location);
        }
      });
    }
  }

  private void check(String location) throws IOException {
    List<Asset> assets = availableAt(location);
    if (assets.isEmpty()) {
      return;
    }
    Optional<BlobStat> stat = store.stat(location);
    // Wrong bytes may come from this node's network, so those of an image are left to scrubbing.
    if (stat.isPresent()
        && (assets.stream().noneMatch(this::isInSave)
            || reading.isRight(stat.get(), assets, () -> {}))) {
      return;
    }
    // Somebody may have deleted the assets, or stored the blob again.
    registry.awaitLinearizable();
    List<String> ids = availableAt(location).stream().map(Asset::getId).toList();
    if (ids.isEmpty() || !store.stat(location).equals(stat)) {
      return;
    }
    recentlyLost.cleanUp();
    if (recentlyLost.size() >= ScrubCircuitBreaker.MAX_IN_ALL) {
      log.error(
          "blob {} seems damaged, like many others: check this node's memory, network and mount",
          location);
      return;
    }
    recentlyLost.put(location, true);
    log.error("blob {} is damaged or missing, and assets {} have lost their bytes", location, ids);
    var _ =
        registry.proposeAndWait(
            CallScope.ofThisNode(),
            Command.newBuilder().setNoteBlobs(NoteBlobs.newBuilder().addAllMissingAssetIds(ids)),
            registry.deadline());
  }

  private List<Asset> availableAt(String location) {
    return registry.readLocal(view ->
        view.blobs().storedAt(settings.backend(), location, MAX_ASSETS).stream()
            .filter(asset ->
                asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE
                    && !asset.getChecksum().isEmpty())
            .toList());
  }

  private boolean isInSave(Asset asset) {
    return asset.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE
        || registry.<Boolean>readLocal(view ->
            view.sets().holders(asset.getId(), MAX_ASSETS).stream()
                .anyMatch(set -> view.saves().find(set).isPresent()));
  }
}
