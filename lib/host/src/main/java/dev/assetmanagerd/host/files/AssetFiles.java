package dev.assetmanagerd.host.files;

import com.google.common.collect.ConcurrentHashMultiset;
import com.google.common.collect.Iterables;
import com.google.common.collect.Multiset;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.BlobFetchRequest;
import dev.assetmanagerd.storage.cache.BlobSource;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.cache.WrongBytesException;
import dev.assetmanagerd.storage.index.BlockIndex;
import dev.assetmanagerd.storage.index.TransferByteCounts;
import io.grpc.Context;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Provides the bytes of assets as files on this host: directly from a local store, through the
 * cache from all others. Thread-safe; blocks for I/O.
 */
public final class AssetFiles {
  private static final Duration LONGEST_VERIFICATION = Duration.ofHours(1);

  private final Map<StorageBackend, BlobReader> readers;
  private final RemoteAssetSources copies;

  /** The sources of an agent, which has no store. Null on a node. */
  private final @Nullable Function<Asset, List<BlobSource>> remote;

  /** Names the checksums of an asset's other versions, the closest first. */
  private final Function<Asset, List<String>> versions;

  private final SparseDigests digests;
  private final SignatureCheck signatures;
  private final PackResources packs;
  private final VerifiedFiles verified = new VerifiedFiles();
  private final LastVersions lastVersions;
  private final VmFilesInUse vmFilesInUse = new VmFilesInUse();

  /** The checksums of the blobs that calls are waiting for. */
  private final Multiset<String> awaited = ConcurrentHashMultiset.create();

  private volatile Consumer<Asset> suspects = asset -> {};

  /**
   * @param configured the backend that assets in the configured store are recorded with
   * @param store the configured store
   */
  public AssetFiles(StorageBackend configured, BlobReader store, RemoteAssetSources copies) {
    this(configured, store, copies, asset -> List.of(), asset -> "", SignatureCheck.none());
  }

  /** For files whose fetches prefer the blocks of an asset's other versions, and hash no zeros. */
  public AssetFiles(
      StorageBackend configured,
      BlobReader store,
      RemoteAssetSources copies,
      Function<Asset, List<String>> versions,
      SparseDigests digests,
      SignatureCheck signatures) {
    this.digests = digests;
    this.signatures = signatures;
    this.versions = versions;
    this.readers = copies.readers(configured, store);
    this.copies = copies;
    this.remote = null;
    this.packs = new PackResources();
    this.lastVersions = new LastVersions(packs.sizes);
  }

  /** For an agent, which keeps the bytes of all backends in its cache. */
  public AssetFiles(
      BlobCache cache,
      Function<Asset, List<BlobSource>> remote,
      Function<Asset, List<String>> versions,
      SparseDigests digests,
      SignatureCheck signatures,
      PackResources packs) {
    this.digests = digests;
    this.signatures = signatures;
    this.versions = versions;
    this.readers = Map.of();
    this.copies = new RemoteAssetSources(Optional.of(cache), Map.of(), digest -> List.of());
    this.remote = remote;
    this.packs = packs;
    this.lastVersions = new LastVersions(packs.sizes);
  }

  public VmFilesInUse vmFilesInUse() {
    return vmFilesInUse;
  }

  public PackResources packs() {
    return packs;
  }

  public LastVersions lastVersions() {
    return lastVersions;
  }

  /**
   * Returns the file with an asset's bytes. It stays until the result is closed. The caller ensures
   * that the asset is not deleted meanwhile. If the current call ends, waiting for bytes ends too.
   *
   * @param timeout how long to wait for bytes that must be fetched
   */
  public LocalBlob hold(Asset asset, Duration timeout) throws IOException {
    return holdAwaited(asset, timeout, false);
  }

  /**
   * The same for bytes that nothing verifies on their way to a VM. A file of a local store is
   * verified first, if it has changed since its last verification.
   *
   * @param signed whether a signature on its set needs the SHA-256
   */
  public LocalBlob hold(Asset asset, Duration timeout, boolean signed) throws IOException {
    LocalBlob file = holdAwaited(asset, timeout, signed);
    if (file instanceof FileOfStore && Sha256.isDigest(asset.getChecksum())) {
      // The reading goes on if the caller gives up, so that the next call need not begin again.
      Context lasting = Context.current().fork();
      Context callers = lasting.attach();
      try {
        if (!verified.isUnchangedOrRight(
            file.path(),
            new Sha256(asset.getChecksum()),
            trustedDigest(asset, signed),
            LONGEST_VERIFICATION)) {
          throw reported(asset, AssetErrors.wrong(asset));
        }
      } finally {
        lasting.detach(callers);
      }
    }
    return file;
  }

  private LocalBlob holdAwaited(Asset asset, Duration timeout, boolean signed) throws IOException {
    awaited.add(asset.getChecksum());
    try {
      return hold(asset, timeout, UnaryOperator.identity(), signed);
    } finally {
      awaited.remove(asset.getChecksum());
    }
  }

  /**
   * Like {@link #hold(Asset, Duration)}, for bytes that no call needs yet.
   *
   * @param sources changes the list of places to fetch from
   */
  public LocalBlob hold(Asset asset, Duration timeout, UnaryOperator<List<BlobSource>> sources)
      throws IOException {
    return hold(asset, timeout, sources, false);
  }

  private LocalBlob hold(
      Asset asset, Duration timeout, UnaryOperator<List<BlobSource>> sources, boolean signed)
      throws IOException {
    Optional<BlobCache> cache = cacheFor(asset);
    try {
      return cache.isPresent()
          ? fromCache(cache.get(), asset, timeout, sources.apply(sourcesOf(asset)), signed)
          : fromStore(reader(asset), asset);
    } catch (StatusRuntimeException e) {
      throw reported(asset, e);
    }
  }

  /** The listener learns of assets whose stored bytes seem wrong or missing. It must not block. */
  public void onSuspect(Consumer<Asset> listener) {
    suspects = listener;
  }

  /** Reports that the stored bytes of an asset seem wrong or missing; see {@link #onSuspect}. */
  public void suspect(Asset asset) {
    suspects.accept(asset);
  }

  /** Returns the failure of reading an asset, and tells the listener if that is a loss of data. */
  public RuntimeException reported(Asset asset, RuntimeException failure) {
    if (ApiErrors.isDataLoss(failure)) {
      suspect(asset);
    }
    return failure;
  }

  private List<BlobSource> sourcesOf(Asset asset) {
    if (remote != null) {
      return remote.apply(asset);
    }
    List<BlobSource> sources =
        new ArrayList<>(copies.peers().apply(new Sha256(asset.getChecksum())));
    sources.add(
        new StoreBlobSource(
            AssetErrors.backendName(asset),
            reader(asset),
            asset.getLocation(),
            new Sha256(asset.getChecksum()),
            asset.getBackend() == StorageBackend.STORAGE_BACKEND_S3));
    return sources;
  }

  public Optional<BlobCache> cache() {
    return copies.cache();
  }

  public SparseDigests digests() {
    return digests;
  }

  /**
   * A signature covers only the SHA-256, so the registry's word is not enough for this host's own
   * rules.
   */
  private String trustedDigest(Asset asset, boolean signed) {
    return signed || signatures.policy().ruleFor(asset).isPresent() ? "" : digests.of(asset);
  }

  /** Whether a call is waiting for these bytes. */
  public boolean isAwaited(String checksum) {
    return awaited.contains(checksum);
  }

  /**
   * Asks the store or the node how many of an asset's bytes are not zeros; empty if it cannot tell.
   */
  public Optional<Long> dataBytes(Asset asset) {
    if (asset.getSizeBytes() < BlockIndex.MIN_BLOB_BYTES) {
      return Optional.of(asset.getSizeBytes());
    }
    try (ReadableByteChannel index =
        Objects.requireNonNull(Iterables.getLast(sourcesOf(asset))).openIndex().orElse(null)) {
      return Optional.of(
          index == null
              ? asset.getSizeBytes()
              : BlockIndex.dataBytes(Channels.newInputStream(index), asset.getSizeBytes()));
    } catch (IOException | StatusRuntimeException e) {
      return Optional.empty();
    }
  }

  /**
   * Like {@link #hold(Asset, Duration)}, but also checks a file of a local store against the
   * checksum.
   */
  public LocalBlob holdVerified(Asset asset, Duration timeout, boolean signed) throws IOException {
    LocalBlob file = hold(asset, timeout);
    boolean right = false;
    try {
      right =
          isCached(asset)
              || verified.isRight(
                  file.path(),
                  new Sha256(asset.getChecksum()),
                  trustedDigest(asset, signed),
                  timeout);
      if (!right) {
        throw reported(asset, AssetErrors.wrong(asset));
      }
      return file;
    } finally {
      if (!right) {
        file.close();
      }
    }
  }

  /**
   * Reads an asset's file again, because a copy of it was wrong. If it is damaged, the cache
   * deletes it; a file of a local store is refused until it changes.
   *
   * @return whether it is right
   */
  public boolean recheck(Asset asset, LocalBlob file, Duration timeout) throws IOException {
    Sha256 digest = new Sha256(asset.getChecksum());
    Optional<BlobCache> cache = cacheFor(asset);
    if (cache.isPresent()) {
      return cache.get().verify(digest);
    }
    verified.forget(digest);
    boolean right = verified.isRight(file.path(), digest, "", timeout);
    if (!right) {
      suspect(asset);
    }
    return right;
  }

  /** Whether a file of a local store with this checksum has failed a check, and is not repaired. */
  public boolean isDamaged(String checksum) throws IOException {
    return verified.isDamaged(checksum);
  }

  private boolean isDamaged(Asset asset, Path file) throws IOException {
    return !asset.getChecksum().isEmpty()
        && verified.isDamaged(file, new Sha256(asset.getChecksum()));
  }

  /** Whether this host has the asset's bytes. Fetches nothing. */
  public boolean isHere(Asset asset) throws IOException {
    return peek(asset).isPresent();
  }

  /** Returns the asset's file if this host has it. It is not held, and nothing is fetched. */
  public Optional<Path> peek(Asset asset) throws IOException {
    Optional<BlobCache> cache = cacheFor(asset);
    if (cache.isPresent()) {
      return cache.get().peek(new Sha256(asset.getChecksum()));
    }
    if (asset.getBackend() != StorageBackend.STORAGE_BACKEND_LOCAL
        || reader(asset).stat(asset.getLocation()).isEmpty()) {
      return Optional.empty();
    }
    try {
      Optional<Path> file = reader(asset).localFile(asset.getLocation());
      return file.isPresent() && isDamaged(asset, file.get()) ? Optional.empty() : file;
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  /** Whether {@link #hold} takes the asset's file from this host. Makes no I/O. */
  public boolean needsNoFetch(Asset asset) {
    return cacheFor(asset).map(cache -> cache.has(new Sha256(asset.getChecksum()))).orElse(true);
  }

  /**
   * Returns an estimate of how long the fetches of these assets will still take, from the bytes
   * that arrive from now on. It is zero if none have arrived.
   */
  public Supplier<Duration> timeLeft(List<Asset> assets) {
    long begin = System.nanoTime();
    long missingAtBegin = missingBytes(assets);
    return () -> {
      long missing = missingBytes(assets);
      return missing >= missingAtBegin
          ? Duration.ZERO
          : Duration.ofNanos(
              (long) ((double) (System.nanoTime() - begin) * missing / (missingAtBegin - missing)));
    };
  }

  private long missingBytes(List<Asset> assets) {
    return assets.stream()
        .filter(asset -> !needsNoFetch(asset))
        .mapToLong(asset -> asset.getSizeBytes() - arrivedBytes(asset).orElse(0))
        .sum();
  }

  /** How many of the asset's bytes have arrived; empty if they are not being fetched. */
  public OptionalLong arrivedBytes(Asset asset) {
    return cacheFor(asset)
        .map(cache -> cache.arrivedBytes(new Sha256(asset.getChecksum())))
        .orElse(OptionalLong.empty());
  }

  /** How the asset's bytes have come so far; empty if they are not being fetched. */
  public Optional<TransferByteCounts> fetchCounts(Asset asset) {
    return cacheFor(asset).flatMap(cache -> cache.fetchCounts(new Sha256(asset.getChecksum())));
  }

  public Optional<ReadableByteChannel> cachedIndex(Sha256 digest) throws IOException {
    return copies.cache().isEmpty() ? Optional.empty() : copies.cache().get().openIndex(digest);
  }

  /** Returns the file if it is in the cache. Fetches nothing. */
  public Optional<LocalBlob> cached(Asset asset) throws IOException {
    Optional<BlobCache> cache = cacheFor(asset);
    return cache.isEmpty() || asset.getChecksum().isEmpty()
        ? Optional.empty()
        : cache.get().holdCached(new Sha256(asset.getChecksum()), asset.getSizeBytes());
  }

  /** Whether the asset's file comes through the cache, which checks it against the checksum. */
  public boolean isCached(Asset asset) {
    return cacheFor(asset).isPresent();
  }

  /** Returns the store that has the asset's bytes. */
  public BlobReader reader(Asset asset) {
    BlobReader store = readers.get(asset.getBackend());
    if (store == null) {
      throw ErrorReason.ASSET_UNUSABLE.error(
          "asset "
              + asset.getId()
              + ": this node is not configured to read from backend "
              + AssetErrors.backendName(asset));
    }
    return store;
  }

  private Optional<BlobCache> cacheFor(Asset asset) {
    return asset.getBackend() == StorageBackend.STORAGE_BACKEND_LOCAL && remote == null
        ? Optional.empty()
        : copies.cache();
  }

  private LocalBlob fromCache(
      BlobCache cache, Asset asset, Duration timeout, List<BlobSource> sources, boolean signed)
      throws IOException {
    Sha256 digest = new Sha256(asset.getChecksum());

    try {
      return cache.hold(
          new BlobFetchRequest(
              digest,
              asset.getSizeBytes(),
              sources,
              () ->
                  Stream.concat(Stream.of(asset.getSourceImage()), versions.apply(asset).stream())
                      .filter(Sha256::isDigest)
                      .map(Sha256::new)
                      .toList(),
              trustedDigest(asset, signed),
              digests.recorder(asset).orElse(null),
              asset.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE),
          timeout,
          Context.current()::isCancelled);
    } catch (NoSuchFileException e) {
      throw AssetErrors.missing(asset);
    } catch (WrongBytesException e) {
      throw ErrorReason.ASSET_UNUSABLE.addTo(
          ApiErrors.dataLoss("asset " + asset.getId() + ": " + e.getMessage()));
    } catch (IOException e) {
      throw AssetErrors.explained(asset, e, remote != null);
    }
  }

  private LocalBlob fromStore(BlobReader store, Asset asset) throws IOException {
    try {
      Path file =
          store
              .localFile(asset.getLocation())
              .orElseThrow(() ->
                  ErrorReason.ASSET_UNUSABLE.error(
                      "asset "
                          + asset.getId()
                          + ": its store is remote, and this node has no cache to download it into"));
      AssetErrors.checkSize(asset, Files.size(file));
      if (isDamaged(asset, file)) {
        throw AssetErrors.wrong(asset);
      }
      return new FileOfStore(file);
    } catch (NoSuchFileException e) {
      throw AssetErrors.missing(asset);
    }
  }

  /** A file in the store itself. No cache can evict it. */
  private record FileOfStore(Path path) implements LocalBlob {
    @Override
    public void close() {}
  }
}
