package dev.assetmanagerd.fleet;

import com.google.common.collect.ConcurrentHashMultiset;
import com.google.common.collect.Multiset;
import dev.assetmanagerd.agent.v1.HealBlobRequest;
import dev.assetmanagerd.agent.v1.HealBlobResponse;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.FilesRegisteredByPath;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.NoteBlobs;
import dev.assetmanagerd.packing.ChunkUnpacker;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.storage.blob.UploadSpool;
import dev.assetmanagerd.transfer.InboundStream;
import dev.assetmanagerd.transfer.TransferModule;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes the bytes of lost blobs from hosts. A host can only bring back what the registry has
 * recorded, so it needs no right to upload.
 *
 * <p>If the asset is purged meanwhile, the blob has no record, and the sweep deletes it.
 * Thread-safe.
 */
public final class LostBlobReceiver {
  private static final Logger log = LoggerFactory.getLogger(LostBlobReceiver.class);
  private static final int MAX_ASSETS = 1000;

  private final RegistryAccess registry;
  private final AssetSettings settings;
  private final BlobStore store;
  private final TransferModule.Intake intake;

  /** The locations whose bytes are arriving. All hosts learn of a loss at the same moment. */
  private final Multiset<String> arriving = ConcurrentHashMultiset.create();

  public LostBlobReceiver(
      RegistryAccess registry,
      AssetSettings settings,
      BlobStore store,
      TransferModule.Intake intake) {
    this.store = store;
    this.registry = registry;
    this.settings = settings;
    this.intake = intake;
  }

  StreamObserver<HealBlobRequest> start(StreamObserver<HealBlobResponse> response) {
    return intake.uploads().start(response, HealCall::new);
  }

  private Asset lost(String id) throws IOException {
    Asset asset =
        registry.readLinearizableAndWait(
            registry.deadlineAfterTransfer(), view -> AssetReads.found(view, "asset_id", id));
    String about = "asset_id: asset " + ApiErrors.quoted(id);
    if (asset.getStatus() != AssetStatus.ASSET_STATUS_ERROR) {
      throw ApiErrors.alreadyExists(about + " has its bytes");
    }
    if (asset.getBackend() != settings.backend() || asset.getChecksum().isEmpty()) {
      throw ApiErrors.failedPrecondition(
          about + " was not uploaded to this store; restore its file by hand");
    }
    if (FilesRegisteredByPath.isPath(asset.getLocation())
        && store.stat(asset.getLocation()).isPresent()) {
      throw ApiErrors.failedPrecondition(
          about
              + " has another file at its path "
              + ApiErrors.quoted(asset.getLocation())
              + "; move that file away, and run store repair");
    }
    return asset;
  }

  private void restore(Asset asset, SpooledFile bytes) throws IOException {
    boolean secret =
        sharingBlob(asset).stream()
            .allMatch(other -> other.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE);
    if (FilesRegisteredByPath.isPath(asset.getLocation())) {
      FilesRegisteredByPath.restore(store, bytes.path(), asset);
    } else {
      intake.placement().put(intake.placement().contentOf(bytes, secret), asset.getLocation());
    }
    NoteBlobs.Builder found = NoteBlobs.newBuilder();
    sharingBlob(asset).forEach(other -> found.addFoundAssetIds(other.getId()));
    var _ =
        registry.proposeAndWait(
            CallScope.ofThisNode(),
            Command.newBuilder().setNoteBlobs(found),
            registry.deadlineAfterTransfer());
    log.warn(
        "a host has restored blob {} of assets {}",
        asset.getLocation(),
        found.getFoundAssetIdsList());
  }

  private List<Asset> sharingBlob(Asset asset) {
    return registry.readLocal(view ->
        view.blobs().storedAt(asset.getBackend(), asset.getLocation(), MAX_ASSETS).stream()
            .filter(other -> other.getChecksum().equals(asset.getChecksum()))
            .toList());
  }

  private final class HealCall implements InboundStream.Handler<HealBlobRequest, HealBlobResponse> {
    private Asset asset = Asset.getDefaultInstance();
    private @Nullable UploadSpool spool;

    @Override
    public void take(HealBlobRequest message) throws IOException {
      if (spool == null) {
        asset = lost(FieldChecks.id("asset_id", message.getAssetId()));
        if (arriving.add(asset.getLocation(), 1) > 0 && !message.getUrgent()) {
          throw Status.ABORTED
              .withDescription(
                  "asset_id: another host is already sending the bytes of "
                      + ApiErrors.quoted(asset.getId()))
              .asRuntimeException();
        }
        spool = intake.uploads().openSpool();
      }
      if (message.hasChunk()) {
        ChunkUnpacker chunk =
            message.getChunk().getRunsCount() == 0
                ? new ChunkUnpacker(message.getChunk().getData())
                : new ChunkUnpacker(message.getChunk(), null);
        if (chunk.length() > asset.getSizeBytes() - spool.sizeBytes()) {
          throw otherBytes();
        }
        chunk.copyTo(spool);
      }
    }

    @Override
    public HealBlobResponse finish() throws IOException {
      if (spool == null) {
        throw ApiErrors.invalid("asset_id", "must be in the first message");
      }
      SpooledFile bytes = spool.finish();
      // The asset may have been healed, deleted or moved while the bytes arrived.
      Asset now = lost(asset.getId());
      if (!now.getChecksum().equals(bytes.digest().hex())) {
        throw otherBytes();
      }
      restore(now, bytes);
      return HealBlobResponse.getDefaultInstance();
    }

    private RuntimeException otherBytes() {
      return ErrorReason.CHECKSUM_MISMATCH.addTo(
          ApiErrors.invalid(
              "chunk",
              "the bytes must have the size and checksum of asset "
                  + ApiErrors.quoted(asset.getId())));
    }

    @Override
    public void close() {
      arriving.remove(asset.getLocation());
      if (spool != null) {
        spool.close();
      }
    }
  }
}
