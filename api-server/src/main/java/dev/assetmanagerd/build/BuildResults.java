package dev.assetmanagerd.build;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.builderd.v1.BuildJob;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.table.BuildRows;
import dev.assetmanagerd.settings.BuildSettings;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Finds the asset that a build has made, or registers it. Usually builderd uploads the asset, and
 * the registry then completes the build by itself. This class handles the other cases: assets that
 * can be recognised only later, and artifacts that the leader has to register. Thread-safe.
 */
final class BuildResults {
  private static final String DOCKER_IMAGE = "docker_image";
  private static final String BUILD_ID = "build_id";
  private static final String CREATED_BY = "created_by";

  private final BuildSettings settings;
  private final RegistryAccess registry;
  private final ArtifactRegistrar registrar;
  private final Executor worker;

  /**
   * @param worker reads whole artifacts; one thread is enough
   */
  BuildResults(
      BuildSettings settings,
      RegistryAccess registry,
      ArtifactRegistrar registrar,
      Executor worker) {
    this.settings = settings;
    this.registry = registry;
    this.registrar = registrar;
    this.worker = worker;
  }

  /**
   * Returns the id of the asset that a completed build has made; empty if there is none yet. Fails
   * if the leader has to register the asset and cannot.
   */
  CompletableFuture<Optional<String>> find(Build build, BuildJob job, long term) {
    Optional<String> known = registry.readLocal(view -> registered(view, build));
    return known.isPresent() || settings.autoRegister()
        ? CompletableFuture.completedFuture(known)
        : CompletableFuture.supplyAsync(() -> Optional.of(register(build, job, term)), worker);
  }

  boolean has(FormatFeature feature) {
    return registry.readLocal(view -> view.has(feature));
  }

  /** Reads the labels of a build, which the list of unfinished builds leaves out. */
  Build withLabels(Build outline) {
    Build whole = registry.readLocal(view -> view.builds().find(outline.getKey())).orElseThrow();
    return outline.toBuilder().putAllBuildLabels(whole.getBuildLabelsMap()).build();
  }

  /**
   * An asset may have been uploaded before builderd's id of the build was recorded. A caller with a
   * scope can choose any id or label, so only the registry lets its asset complete a build.
   */
  private static Optional<String> registered(RegistryView view, Build build) {
    Optional<String> suggested =
        view.asset(build.getSuggestedAssetId())
            .filter(asset -> asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE)
            .filter(asset -> !BuildRows.contradicts(build, asset))
            .filter(asset -> !asset.containsLabels(AccessScope.MARK))
            .map(Asset::getId);
    AssetQuery ofBuild =
        AssetQuery.available(AssetType.ASSET_TYPE_ROOTFS)
            .labelled(Map.of(BUILD_ID, build.getBuildId()));
    return suggested.or(() -> view.found(ofBuild).assets().stream().findFirst().map(Asset::getId));
  }

  private String register(Build build, BuildJob job, long term) {
    if (job.getRootfsPath().isEmpty()) {
      throw Status.FAILED_PRECONDITION
          .withDescription("rootfs_path: builderd did not report the path of the artifact")
          .asRuntimeException();
    }
    Asset wanted =
        Asset.newBuilder()
            .setId(build.getSuggestedAssetId())
            .setName(BuilderdRequests.name(build))
            .setType(AssetType.ASSET_TYPE_ROOTFS)
            .setLocation(job.getRootfsPath())
            .setSizeBytes(job.getRootfsSizeBytes())
            .setChecksum(job.getRootfsChecksum())
            .putAllLabels(withLabels(build).getBuildLabelsMap())
            .putLabels(DOCKER_IMAGE, build.getImage())
            .putLabels(BUILD_ID, build.getBuildId())
            .putLabels(CREATED_BY, BuilderdUploads.BUILDERD)
            .setCreatedBy(BuilderdUploads.BUILDERD)
            .setBuildId(build.getBuildId())
            .setSourceImage(build.getImage())
            .build();
    try {
      return registrar.register(wanted, ContainerMetadata.of(job), term).getId();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns whether a retry is pointless. */
  static boolean isFinal(Throwable failure) {
    if (!(Await.cause(failure) instanceof StatusRuntimeException status)) {
      return false;
    }
    return switch (status.getStatus().getCode()) {
      case INVALID_ARGUMENT, NOT_FOUND, ALREADY_EXISTS, FAILED_PRECONDITION, OUT_OF_RANGE -> true;
      default -> false;
    };
  }
}
