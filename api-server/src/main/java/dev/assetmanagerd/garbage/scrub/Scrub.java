package dev.assetmanagerd.garbage.scrub;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.asset.AssetFiles;
import dev.assetmanagerd.asset.AssetSettings;
import dev.assetmanagerd.asset.LocalCopies;
import dev.assetmanagerd.garbage.LeaderRegistry;
import dev.assetmanagerd.leader.LeaderTerm;
import dev.assetmanagerd.raft.LeadershipListener;
import dev.assetmanagerd.raft.ReplicatedRegistry;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.scrub.CacheScrub;
import dev.assetmanagerd.storage.scrub.ScrubCounters;
import dev.assetmanagerd.storage.scrub.ScrubPlace;
import dev.assetmanagerd.storage.scrub.ScrubRate;
import dev.assetmanagerd.storage.scrub.ScrubRounds;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;

/**
 * Scrubs this node's cache always, and the store while this node leads. Both share one rate limit.
 * Thread-safe.
 */
public final class Scrub implements LeadershipListener, AutoCloseable {
  private final AssetSettings settings;
  private final ReplicatedRegistry registry;
  private final AssetFiles files;
  private final ScrubRate rate;
  private final LeaderTerm leader = new LeaderTerm();
  private final Map<ScrubPlace, ScrubCounters> counters = new EnumMap<>(ScrubPlace.class);
  private final StoreScrub store;
  private final ScrubRounds storeRounds;
  private final Optional<ScrubRounds> cacheRounds;

  /**
   * Starts to scrub the cache.
   *
   * @param nodeId of this node
   * @param reservation normally longer than the store needs to store a blob
   * @param blobs the configured store
   * @param copies the caches of the nodes
   * @param cache this node's cache; empty if it has none
   * @param bytesPerSecond how many bytes to read per second, 1 or more
   * @param interval from the start of one round to the start of the next
   * @param clock wall time
   */
  public Scrub(
      String nodeId,
      AssetSettings settings,
      Duration reservation,
      ReplicatedRegistry registry,
      BlobStore blobs,
      LocalCopies copies,
      Optional<BlobCache> cache,
      long bytesPerSecond,
      Duration interval,
      InstantSource clock) {
    for (ScrubPlace place : ScrubPlace.values()) {
      counters.put(place, new ScrubCounters());
    }
    this.settings = settings;
    this.registry = registry;
    this.files = new AssetFiles(settings.backend(), blobs, copies);
    this.rate = ScrubRate.of(bytesPerSecond);
    LeaderRegistry leaderRegistry = new LeaderRegistry(registry);
    this.store =
        new StoreScrub(
            leaderRegistry,
            leader,
            settings.backend(),
            blobs,
            new StoreRepair(
                leaderRegistry,
                leader,
                settings.backend(),
                blobs,
                copies,
                nodeId,
                reservation,
                settings.fetchTimeout()),
            rate,
            counters(ScrubPlace.STORE),
            clock,
            interval);
    Random chance = new Random();
    this.storeRounds = new ScrubRounds("store", this::roundOfStore, interval, chance::nextDouble);
    this.cacheRounds =
        cache.map(
            there -> {
              CacheScrub scrub =
                  new CacheScrub(
                      there, this::fetchAgain, rate, counters(ScrubPlace.CACHE), clock, interval);
              return new ScrubRounds("cache", term -> scrub.run(), interval, chance::nextDouble);
            });
    cacheRounds.ifPresent(rounds -> rounds.start(0));
  }

  /** Returns the counters of one place. */
  public ScrubCounters counters(ScrubPlace place) {
    ScrubCounters found = counters.get(place);
    if (found == null) {
      throw new IllegalArgumentException("nothing is scrubbed in " + place);
    }
    return found;
  }

  /** Scrubs the store once. */
  void roundOfStore(long term) {
    store.run(term);
  }

  /** Fetches a file again that the cache has set aside, if an asset needs it. */
  boolean fetchAgain(Sha256 digest) throws IOException {
    List<Asset> assets =
        registry.query(view -> view.storedAt(settings.backend(), digest.location(), 1));
    if (assets.isEmpty()) {
      return false;
    }
    try (LocalBlob again = files.hold(assets.get(0), settings.fetchTimeout())) {
      return !again.path().toString().isEmpty();
    }
  }

  @Override
  public void onLeaderReady(long term) {
    leader.onLeaderReady(term);
    storeRounds.start(term);
  }

  @Override
  public void onLeadershipLost() {
    leader.onLeadershipLost();
    storeRounds.stop();
    counters(ScrubPlace.STORE).unrepaired.set(0);
  }

  /** Stops scrubbing, and waits briefly for running reads. */
  @Override
  public void close() {
    onLeadershipLost();
    rate.close();
    storeRounds.close();
    cacheRounds.ifPresent(ScrubRounds::close);
  }
}
