package dev.assetmanagerd.asset;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.build.ArtifactRegistrar;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.host.files.RemoteAssetSources;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.storage.blob.BlobReader;
import io.grpc.Context;
import java.io.IOException;
import java.util.List;
import java.util.OptionalLong;

/**
 * Registers files that the leader finds in the store, by the same rules as RegisterAsset.
 * Thread-safe.
 */
public final class LeaderAssetRegistrar implements ArtifactRegistrar {
  private final AssetRegistration registration;
  private final AssetSettings settings;

  /**
   * @param blobs the configured store
   * @param copies the cache of this node, which keeps the bytes that are read
   */
  public LeaderAssetRegistrar(
      RegistryAccess registry,
      BlobReader blobs,
      RemoteAssetSources copies,
      SignatureCheck signatures,
      AssetSettings settings) {
    this.settings = settings;
    this.registration =
        new AssetRegistration(
            registry,
            blobs,
            copies,
            new StoredBlobHasher(copies.cache(), settings.fetchTimeout()),
            signatures,
            settings);
  }

  @Override
  public Asset register(Asset wanted, ByteString metadata, long term) throws IOException {
    FieldChecks.optionalId("id", wanted.getId());
    FieldChecks.requiredText("name", wanted.getName(), FieldChecks.MAX_NAME_CHARS);
    FieldChecks.requiredText("location", wanted.getLocation(), FieldChecks.MAX_LOCATION_CHARS);
    FieldChecks.size("size_bytes", wanted.getSizeBytes(), settings.maxBytes());
    FieldChecks.labels("labels", wanted.getLabelsMap());
    Asset asset =
        wanted.toBuilder()
            .setBackend(settings.backend())
            .setStatus(AssetStatus.ASSET_STATUS_AVAILABLE)
            .setChecksum(FieldChecks.optionalChecksum("checksum", wanted.getChecksum()))
            .build();
    CallScope scope = CallScope.ofThisNode();
    scope.registersWith(metadata);
    Context context = Caller.LEADER.attachTo(Context.current());
    Context before = context.attach();
    try {
      return registration.register(scope, asset, List.of(), OptionalLong.of(term));
    } finally {
      context.detach(before);
    }
  }
}
