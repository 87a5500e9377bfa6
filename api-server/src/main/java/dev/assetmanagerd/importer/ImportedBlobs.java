package dev.assetmanagerd.importer;

import static dev.assetmanagerd.importer.ImportedRows.refused;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.StoredBlobHasher;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.call.CancellableBlobReads;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.importer.v1.ImportAssetsRequest;
import dev.assetmanagerd.importer.v1.ImportResult;
import dev.assetmanagerd.importer.v1.ImportResult.Reason;
import dev.assetmanagerd.log.v1.ImportAssets;
import dev.assetmanagerd.storage.blob.BlobLocationSyntax;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.blob.BlobSidecar;
import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.InvalidLocationException;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.http.HttpSourceException;
import io.grpc.Deadline;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.NoSuchFileException;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Compares imported assets with the store: whether the blob exists, its size, and its digest if the
 * store has computed one. Reads the bytes only if an asset has no checksum, or if its status is
 * ERROR, which is how the command line asks for it.
 *
 * <p>If the store does not answer, the whole call fails, because then nothing is known to be
 * missing.
 */
final class ImportedBlobs {
  private final Map<StorageBackend, BlobReader> readers;
  private final StoredBlobHasher content;
  private final AssetSettings settings;
  private final Executor statThreads;

  /**
   * @param readers by backend, including the configured one
   * @param statThreads query the store in parallel, with as many threads as they have
   */
  ImportedBlobs(
      Map<StorageBackend, BlobReader> readers,
      StoredBlobHasher content,
      AssetSettings settings,
      Executor statThreads) {
    this.readers = readers;
    this.content = content;
    this.settings = settings;
    this.statThreads = statThreads;
  }

  /** The store's information on a location, or the reason why an asset there is refused. */
  private record Lookup(Optional<BlobStat> stat, Optional<ImportResult> refused) {}

  /**
   * Completes the assets at these positions with the size and checksum of their blobs, or refuses
   * them.
   */
  void verify(
      ImportAssets.Builder command, Collection<Integer> positions, ImportAssetsRequest request)
      throws IOException {
    Deadline deadline = CancellableBlobReads.deadline(settings.fetchTimeout());
    Map<Integer, CompletableFuture<Lookup>> lookups = new HashMap<>();
    for (int position : positions) {
      Asset asset = command.getItems(position).getAsset();
      lookups.put(position, CompletableFuture.supplyAsync(() -> lookUp(asset), statThreads));
    }
    for (Map.Entry<Integer, CompletableFuture<Lookup>> entry : lookups.entrySet()) {
      Lookup lookup = RegistryAccess.await(entry.getValue(), deadline);
      ImportAssets.Item.Builder item = command.getItemsBuilder(entry.getKey());
      if (lookup.refused().isPresent()) {
        item.setRefused(lookup.refused().get());
      } else if (lookup.stat().isPresent()) {
        compare(item, lookup.stat().get(), deadline);
      } else {
        missing(item, request.getAllowMissingBlobs());
      }
    }
  }

  private Lookup lookUp(Asset asset) {
    String location = asset.getLocation();
    boolean http = asset.getBackend() == StorageBackend.STORAGE_BACKEND_HTTP;
    if (!http && BlobSidecar.isCompanion(location)) {
      return refusedLookup(
          Reason.REASON_INVALID, "location: names the metadata file of a blob, not an asset");
    }
    try {
      return new Lookup(StoredBlobHasher.stat(reader(asset), location), Optional.empty());
    } catch (InvalidLocationException e) {
      return refusedLookup(Reason.REASON_INVALID, String.valueOf(e.getMessage()));
    } catch (HttpSourceException e) {
      if (e.kind() == HttpSourceException.Kind.UNAVAILABLE) {
        throw new UncheckedIOException(e);
      }
      return refusedLookup(Reason.REASON_BLOB_MISSING, "location: " + e.getMessage());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Lookup refusedLookup(Reason reason, String message) {
    return new Lookup(Optional.empty(), Optional.of(refused(reason, message)));
  }

  private BlobReader reader(Asset asset) {
    BlobReader reader = readers.get(asset.getBackend());
    if (reader == null) {
      throw new IllegalStateException("no reader for backend " + asset.getBackend());
    }
    return reader;
  }

  private void compare(ImportAssets.Item.Builder item, BlobStat stat, Deadline deadline)
      throws IOException {
    Asset asset = item.getAsset();
    String wrong = wrongSize(asset, stat);
    if (!wrong.isEmpty()) {
      item.setRefused(refused(Reason.REASON_BLOB_DIFFERS, wrong));
      return;
    }
    Optional<Sha256> digest = stat.digest();
    if (mustBeRead(asset) && digest.isEmpty()) {
      try {
        digest = Optional.of(content.digest(asset.getBackend(), reader(asset), stat, deadline));
      } catch (NoSuchFileException e) {
        missing(item, false);
        return;
      }
    }
    String checksum = digest.map(Sha256::hex).orElse(asset.getChecksum());
    if (!asset.getChecksum().isEmpty() && !asset.getChecksum().equals(checksum)) {
      item.setRefused(
          refused(
              Reason.REASON_BLOB_DIFFERS,
              "checksum: is " + asset.getChecksum() + ", but the stored bytes have " + checksum));
      return;
    }
    Optional<String> misnamed = misnamed(asset, stat.location(), checksum);
    if (misnamed.isPresent()) {
      item.setRefused(refused(Reason.REASON_INVALID, misnamed.get()));
      return;
    }
    item.setAsset(
        asset.toBuilder()
            .setStatus(AssetStatus.ASSET_STATUS_AVAILABLE)
            .setLocation(stat.location())
            .setSizeBytes(stat.sizeBytes())
            .setChecksum(checksum));
  }

  static boolean mustBeRead(Asset asset) {
    return asset.getChecksum().isEmpty() || asset.getStatus() == AssetStatus.ASSET_STATUS_ERROR;
  }

  private String wrongSize(Asset asset, BlobStat stat) {
    if (asset.getSizeBytes() != 0 && asset.getSizeBytes() != stat.sizeBytes()) {
      return "size_bytes: is "
          + asset.getSizeBytes()
          + ", but "
          + stat.sizeBytes()
          + " bytes are stored at the location";
    }
    return stat.sizeBytes() > settings.maxBytes()
        ? "location: has "
            + stat.sizeBytes()
            + " bytes; assets may have at most "
            + settings.maxBytes()
        : "";
  }

  /** The cluster assigns names made of digests, and uploads rely on their bytes. */
  private static Optional<String> misnamed(Asset asset, String location, String checksum) {
    if (asset.getBackend() == StorageBackend.STORAGE_BACKEND_HTTP
        || !Sha256.isLocationOfAny(location)) {
      return Optional.empty();
    }
    if (location.indexOf('.') >= 0) {
      return Optional.of("location: is a numbered name; only the cluster assigns those");
    }
    boolean right = checksum.isEmpty() || new Sha256(checksum).isLocation(location);
    return right
        ? Optional.empty()
        : Optional.of("location: is named after a digest other than  " + checksum);
  }

  /**
   * Imports an asset without its blob as ERROR if the caller allows this, and if its size and
   * checksum are known, so that the blob can be recognised later. Otherwise refuses it.
   */
  private static void missing(ImportAssets.Item.Builder item, boolean allowed) {
    Asset asset = item.getAsset();
    String nothing = "location: nothing is stored at " + ApiErrors.quoted(asset.getLocation());
    if (!allowed || asset.getBackend() == StorageBackend.STORAGE_BACKEND_HTTP) {
      item.setRefused(refused(Reason.REASON_BLOB_MISSING, nothing));
      return;
    }
    if (asset.getChecksum().isEmpty() || asset.getSizeBytes() == 0) {
      item.setRefused(
          refused(Reason.REASON_BLOB_MISSING, nothing + ", and its size or checksum is not known"));
      return;
    }
    try {
      BlobLocationSyntax.check(asset.getLocation());
    } catch (InvalidLocationException e) {
      item.setRefused(refused(Reason.REASON_BLOB_MISSING, nothing + "; " + e.getMessage()));
      return;
    }
    Optional<String> misnamed = misnamed(asset, asset.getLocation(), asset.getChecksum());
    if (misnamed.isPresent()) {
      item.setRefused(refused(Reason.REASON_INVALID, misnamed.get()));
    } else {
      item.setAsset(asset.toBuilder().setStatus(AssetStatus.ASSET_STATUS_ERROR));
    }
  }
}
