package dev.assetmanagerd.server.node;

import com.google.common.base.Suppliers;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.host.files.RemoteAssetSources;
import dev.assetmanagerd.storage.blob.DirectUploads;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.BlobCacheOptions;
import dev.assetmanagerd.storage.s3.S3BlobStore;
import dev.assetmanagerd.storage.s3.S3Checksums;
import dev.assetmanagerd.storage.s3.S3Credentials;
import dev.assetmanagerd.storage.s3.S3Encryption;
import dev.assetmanagerd.storage.s3.S3Fallbacks;
import dev.assetmanagerd.storage.s3.S3Options;
import dev.assetmanagerd.testsupport.S3Server;
import dev.assetmanagerd.transfer.TransferSettings;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;

/** The asset service of one node whose blobs are in a real S3 server, with a cache. */
public final class ObjectStoreFixture implements AutoCloseable {
  private static final long CACHE_BYTES = 8 << 20;

  public final S3BlobStore store;
  public final BlobCache cache;
  public final ServiceFixture service;

  /**
   * @param checksums whether the server checks and keeps digests
   */
  public ObjectStoreFixture(Path directory, S3Checksums checksums) throws IOException {
    this(
        directory,
        checksums,
        S3Server.shared().newBucket(),
        S3Server.shared().endpoint(),
        direct -> direct);
  }

  /**
   * @param direct wraps the uploads from clients straight to the store
   */
  public ObjectStoreFixture(
      Path directory, S3Checksums checksums, UnaryOperator<DirectUploads> direct)
      throws IOException {
    this(directory, checksums, S3Server.shared().newBucket(), S3Server.shared().endpoint(), direct);
  }

  /**
   * @param bucket of the shared server
   * @param endpoint the address of that server, or of a proxy for it
   */
  public ObjectStoreFixture(Path directory, S3Checksums checksums, String bucket, URI endpoint)
      throws IOException {
    this(directory, checksums, bucket, endpoint, direct -> direct);
  }

  private ObjectStoreFixture(
      Path directory,
      S3Checksums checksums,
      String bucket,
      URI endpoint,
      UnaryOperator<DirectUploads> direct)
      throws IOException {
    store =
        S3BlobStore.open(
            new S3Options(
                bucket,
                "us-east-1",
                Optional.of(endpoint),
                true,
                "",
                new S3Credentials.Key(S3Server.KEY, S3Server.SECRET),
                checksums,
                true,
                S3Options.MIN_PART_BYTES,
                2,
                Duration.ofSeconds(10),
                100_000,
                directory.resolve("spool"),
                "n1",
                S3Encryption.OF_BUCKET,
                S3Fallbacks.ALL,
                Optional.empty()));
    cache =
        BlobCache.open(
            BlobCacheOptions.of(directory.resolve("cache"), CACHE_BYTES, 2, Duration.ofSeconds(20)),
            digests -> Set.of(),
            new Scheduler());
    service =
        ServiceFixture.on(
            directory,
            Map.of("STORAGE_BACKEND", "s3", "S3_BUCKET", bucket, "MAX_ASSET_SIZE", "16777216"),
            store,
            new RemoteAssetSources(Optional.of(cache), Map.of(), digest -> List.of()),
            transfers ->
                new TransferSettings(
                    store.parts(),
                    Suppliers.ofInstance(Optional.of(direct.apply(store.directUploads()))),
                    transfers.uploadTtl(),
                    transfers.partBytes(),
                    transfers.limits()));
  }

  @Override
  public void close() {
    service.close();
    cache.close();
    store.close();
  }
}
