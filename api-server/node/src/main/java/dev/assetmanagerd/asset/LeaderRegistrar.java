package dev.assetmanagerd.asset;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.build.ArtifactRegistrar;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.host.files.LocalCopies;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.storage.blob.BlobReader;
import java.io.IOException;
import java.util.List;
import java.util.OptionalLong;

/**
 * Registers files that the leader finds in the store, by the same rules as RegisterAsset.
 * Thread-safe.
 */
public final class LeaderRegistrar implements ArtifactRegistrar {
  private final Registration registration;
  private final AssetSettings settings;

  /**
   * @param blobs the configured store
   * @param copies the cache of this node, which keeps the bytes that are read
   */
  public LeaderRegistrar(
      RegistryAccess registry,
      BlobReader blobs,
      LocalCopies copies,
      SignatureCheck signatures,
      AssetSettings settings) {
    this.settings = settings;
    this.registration =
        new Registration(
            registry,
            blobs,
            copies,
            new StoredContent(copies.cache(), settings.fetchTimeout()),
            signatures,
            settings);
  }

  @Override
  public Asset register(Asset wanted, long term) throws IOException {
    Fields.optionalId("id", wanted.getId());
    Fields.requiredText("name", wanted.getName(), Fields.MAX_NAME_CHARS);
    Fields.requiredText("location", wanted.getLocation(), Fields.MAX_LOCATION_CHARS);
    Fields.size("size_bytes", wanted.getSizeBytes(), settings.maxBytes());
    Fields.labels("labels", wanted.getLabelsMap());
    Asset asset =
        wanted.toBuilder()
            .setBackend(settings.backend())
            .setStatus(AssetStatus.ASSET_STATUS_AVAILABLE)
            .setChecksum(Fields.optionalChecksum("checksum", wanted.getChecksum()))
            .build();
    return registration.register(CallScope.ofThisNode(), asset, List.of(), OptionalLong.of(term));
  }
}
