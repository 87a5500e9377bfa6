package dev.assetmanagerd.transfer;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.asset.Arrivals;
import dev.assetmanagerd.asset.SignatureSelection;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.build.BuildLabels;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.registry.table.KernelDates;
import io.grpc.Deadline;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Checks the upload of a single asset, and commits it. Thread-safe; blocks. */
final class UploadRegistration {
  private final RegistryAccess registry;
  private final UploadCommitter committer;
  private final SignatureCheck signatures;
  private final SignatureSelection slots;
  private final AssetSettings settings;

  UploadRegistration(
      RegistryAccess registry,
      UploadCommitter committer,
      SignatureCheck signatures,
      AssetSettings settings) {
    this.registry = registry;
    this.committer = committer;
    this.signatures = signatures;
    this.slots = new SignatureSelection(registry, signatures);
    this.settings = settings;
  }

  /** Returns the asset to create; throws if the metadata is invalid. */
  Asset validate(UploadAssetMetadata metadata) {
    Asset wanted = AssetRequestChecks.upload(metadata, settings);
    signatures.announced(wanted, AssetRequestChecks.signatures(metadata));
    var _ = UploadMoves.command(metadata);
    return wanted;
  }

  /**
   * Stores the bytes, and returns the registered asset.
   *
   * @param wanted valid, without location and checksum
   * @param metadata has the signatures and the moves
   * @param uploadId the resumable upload that ends with this, and whose id reserves its quota;
   *     empty for an upload in one stream
   */
  Asset register(
      CallScope scope,
      Asset wanted,
      UploadAssetMetadata metadata,
      BlobContent bytes,
      String uploadId,
      QuotaReservation quota)
      throws IOException {
    Deadline deadline = registry.deadlineAfterTransfer();
    Asset complete = complete(wanted, bytes);
    Optional<Outcome> before = registry.replayed(scope, deadline);
    if (before.isPresent()) {
      return before.get().getAssetRegistered().getAsset();
    }
    committer.checkId(complete, deadline);
    ImageContent content = bytes.inspect();
    settings.check().apply(scope, "type", complete, content);
    Asset asset = asRepetition(BuildLabels.addTo(complete, registry, deadline), deadline);
    List<ByteString> given = AssetRequestChecks.signatures(metadata);
    signatures.complete(asset, given);
    var blob = new UploadCommitter.Blob(asset, slots.toStore(asset, given, deadline), bytes);
    RegisterAsset.Builder details =
        UploadMoves.command(metadata).setUploadId(uploadId).setQuotaReservationId(quota.id());
    Arrivals.of(registry, asset, content, wanted.getId().isEmpty()).ifPresent(details::setArrival);
    UploadMoves.requireLevel(details);
    Asset stored =
        committer
            .commit(
                scope,
                deadline,
                quota,
                UploadCommitter.Blobs.of(blob),
                put ->
                    Command.newBuilder()
                        .setRegisterAsset(put.getFirst().mergeFrom(details.build())))
            .getAssetRegistered()
            .getAsset();
    Arrivals.warnIfUnused(registry, scope, asset, stored);
    return stored;
  }

  /** Returns the asset with the size and the checksum of its bytes. */
  static Asset complete(Asset wanted, BlobContent bytes) {
    return wanted.toBuilder()
        .setSizeBytes(bytes.sizeBytes())
        .setChecksum(bytes.digest().hex())
        .build();
  }

  /**
   * Turns an upload without an id into a repeated upload of the asset that it equals. A kernel that
   * was deleted or relabelled since comes last in queries. The command checks both again, but its
   * work is bounded, so it sees only the latest assets.
   */
  private Asset asRepetition(Asset asset, Deadline deadline) {
    if (!asset.getId().isEmpty()) {
      return asset;
    }
    Asset stored = settings.store().get().record(asset);
    return registry.readLinearizableAndWait(
        deadline,
        view -> {
          Asset.Builder repeated = asset.toBuilder();
          new KernelDates(view.context()).behindAllOthers(asset).ifPresent(repeated::setCreatedAt);
          view.equalTo(stored)
              .ifPresent(equal ->
                  repeated
                      .setId(equal.getId())
                      .setBuildId(equal.getBuildId())
                      .setSourceImage(equal.getSourceImage()));
          return repeated.build();
        });
  }
}
