package dev.assetmanagerd.build;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.image.KernelImage;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.registry.table.ProtectedKernels;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.Hashing;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registers the kernel at a configured location of the store if no kernel is registered. Checks
 * this whenever this node becomes the leader. The asset's id is fixed, so the kernel is registered
 * only once, even if several leaders try. A deleted kernel stays deleted: its file is kept for a
 * time, and then removed. Thread-safe.
 */
public final class DefaultKernel {
  /** Id of the asset. */
  public static final String ASSET_ID = ProtectedKernels.DEFAULT_ID;

  private static final Logger log = LoggerFactory.getLogger(DefaultKernel.class);
  private static final Duration RETRY_PAUSE = Duration.ofSeconds(5);

  private final RegistryAccess registry;
  private final BlobReader blobs;
  private final ArtifactRegistrar registrar;
  private final String location;

  private DefaultKernel(
      RegistryAccess registry, BlobReader blobs, ArtifactRegistrar registrar, String location) {
    this.registry = registry;
    this.blobs = blobs;
    this.registrar = registrar;
    this.location = location;
  }

  /**
   * Starts the job.
   *
   * @param blobs the configured store
   * @param location of the kernel in the store
   */
  public static void start(
      NodeContext node, BlobReader blobs, ArtifactRegistrar registrar, String location) {
    node.leaderJob("default-kernel", JobSchedule.every(RETRY_PAUSE))
        .interruptAtClose()
        .startUntilDone(new DefaultKernel(node.registry(), blobs, registrar, location)::attempt);
  }

  private boolean attempt(long term) throws IOException {
    try {
      registerIfMissing(term);
      return true;
    } catch (StatusRuntimeException e) {
      log.warn("cannot register the kernel at {}: {}", location, e.getMessage());
      return !isTransient(e);
    }
  }

  private static boolean isTransient(StatusRuntimeException failure) {
    return switch (failure.getStatus().getCode()) {
      case UNAVAILABLE, DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, INTERNAL, UNKNOWN -> true;
      default -> false;
    };
  }

  private void registerIfMissing(long term) throws IOException {
    AssetQuery anyKernel =
        AssetQuery.available(AssetType.ASSET_TYPE_KERNEL)
            .withStatus(AssetStatus.ASSET_STATUS_UNSPECIFIED);
    if (!registry.readLocal(view -> view.found(anyKernel)).assets().isEmpty()) {
      return;
    }
    Optional<BlobStat> file = blobs.stat(location);
    if (file.isEmpty()) {
      return;
    }
    if (wasDeleted(file.get().location())) {
      log.info("the kernel at {} was deleted; it is not registered again", location);
      return;
    }
    Optional<KernelImage> image = image();
    if (image.isEmpty()) {
      log.warn(
          "{} in the blob store is not a known kind of kernel image; it is not registered",
          location);
      return;
    }
    Asset kernel = registrar.register(asset(image.get()), ByteString.EMPTY, term);
    log.info("registered the kernel at {} as {}: {}", location, kernel.getId(), image.get());
  }

  /** Another file at the path of a deleted kernel is a new kernel. */
  private boolean wasDeleted(String path) throws IOException {
    if (!registry.<Boolean>readLocal(view -> view.blobs().isKept(path))) {
      return false;
    }
    Optional<String> deleted =
        registry.readLocal(view -> view.blobs().deletedPaths().checksumAt(path));
    try (ReadableByteChannel bytes = blobs.open(path, 0)) {
      return deleted.isEmpty() || deleted.get().equals(Hashing.sha256(bytes).digest().hex());
    }
  }

  private Optional<KernelImage> image() throws IOException {
    try (ReadableByteChannel bytes = blobs.open(location, 0)) {
      return KernelImage.read(bytes);
    }
  }

  private Asset asset(KernelImage image) {
    Asset.Builder asset =
        Asset.newBuilder()
            .setId(ASSET_ID)
            .setName(location.substring(location.lastIndexOf('/') + 1))
            .setType(AssetType.ASSET_TYPE_KERNEL)
            .setLocation(location)
            .putLabels("arch", image.arch())
            .putLabels("default", "true")
            .setCreatedBy("assetmanagerd");
    image.version().ifPresent(version -> asset.putLabels("version", version));
    return asset.build();
  }
}
