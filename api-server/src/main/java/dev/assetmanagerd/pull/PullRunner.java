package dev.assetmanagerd.pull;

import com.google.common.base.Ascii;
import com.google.common.cache.CacheBuilder;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.build.BuildLabels;
import dev.assetmanagerd.build.LocalBuilds;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.image.v1.PullAssetRequest;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.Origin;
import dev.assetmanagerd.log.v1.PullOrder;
import dev.assetmanagerd.log.v1.RequestBuild;
import dev.assetmanagerd.settings.PullSettings;
import dev.assetmanagerd.storage.http.WebClient;
import dev.assetmanagerd.transfer.TransferModule;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the pulls and built-in builds of the leader. Their results take the path of an upload. */
public final class PullRunner implements LocalBuilds.Maker, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(PullRunner.class);

  static final String BUILDER = "assetmanagerd";

  private final PullSettings settings;
  private final RegistryAccess registry;
  private final TransferModule transfers;
  private final AssetFiles files;
  private final Duration fetchTimeout;

  /** By the key of their pull, until it begins. A queue of pulls can take hours. */
  private final Map<String, ContainerRegistryLogin> logins =
      CacheBuilder.newBuilder()
          .expireAfterWrite(Duration.ofDays(1))
          .maximumSize(10_000)
          .<String, ContainerRegistryLogin>build()
          .asMap();

  private @Nullable WebClient web;

  /** Deletes what the builds of an earlier process have left. */
  public PullRunner(
      PullSettings settings,
      RegistryAccess registry,
      TransferModule transfers,
      AssetFiles files,
      Duration fetchTimeout) {
    this.settings = settings;
    this.registry = registry;
    this.transfers = transfers;
    this.files = files;
    this.fetchTimeout = fetchTimeout;
    try {
      if (Files.isDirectory(settings.directory())) {
        DurableFiles.deleteRecursively(settings.directory());
      }
    } catch (IOException e) {
      log.warn("cannot delete the files of earlier builds: {}", e.toString());
    }
  }

  void keepLogin(String key, ContainerRegistryLogin login) {
    logins.put(key, login);
  }

  PullSettings settings() {
    return settings;
  }

  /** Most nodes never pull, and would only start later for it. */
  synchronized WebClient web() {
    if (web == null) {
      web = new WebClient(settings.web(), settings.anyHost(), settings.proxy());
    }
    return web;
  }

  @Override
  public String make(Build build, long term, LocalBuilds.Progress progress) {
    Optional<PullOrder> order = registry.readLocal(view -> view.pull(build.getKey()));
    try {
      PullAssetRequest.Builder request =
          order.isPresent()
              ? PullAssetRequest.newBuilder().mergeFrom(order.get().getRequest())
              : automatic(build.getImage(), build.getBuildId(), build.getBuildLabelsMap());
      request.getMetadataBuilder().setBuildId(build.getBuildId());
      var target =
          new PullClusterAccess(
              registry,
              transfers,
              files,
              fetchTimeout,
              request.build(),
              order.map(PullOrder::getOrigin).orElse(null),
              build.getSuggestedAssetId(),
              term);
      Optional<ContainerRegistryLogin> login = Optional.ofNullable(logins.remove(build.getKey()));
      if (request.getOwnLogin() && login.isEmpty()) {
        throw ApiErrors.unavailable(
            "the leader has changed, and the new leader lacks the login for the container"
                + " registry; repeat the pull");
      }
      return new PullJob(
              settings, web(), target, request.build(), login, new PullProgressMeter(progress))
          .run()
          .getId();
    } catch (IOException e) {
      throw PullErrors.of(e, settings);
    } finally {
      ImageArchive.idIn(build.getImage())
          .ifPresent(id -> deleteArchive(id, order.map(PullOrder::getOrigin), term));
    }
  }

  /** A later leader needs the archive, so this has no effect after the term. */
  private void deleteArchive(String id, Optional<Origin> origin, long term) {
    Command.Builder command = Command.newBuilder();
    // The archive may have passed to another scope since the pull was admitted.
    origin.filter(caller -> caller.getScope().getLabelsCount() > 0).ifPresent(command::setOrigin);
    try {
      var _ =
          registry.proposeInTerm(
              term,
              command.setMarkDeleting(
                  MarkDeleting.newBuilder()
                      .addAssetIds(id)
                      .setReason(MarkDeleting.Reason.REASON_REQUESTED)));
    } catch (StatusRuntimeException e) {
      log.info("the archive {} stays for now: {}", id, e.getMessage());
    }
  }

  /** Asks the registry whether a request would now build another image than an earlier one. */
  boolean isOutdated(PullAssetRequest request, ByteString metadata, long term) throws IOException {
    var target =
        new PullClusterAccess(registry, transfers, files, fetchTimeout, request, null, "", term);
    return new PullJob(
            settings,
            web(),
            target,
            request,
            Optional.empty(),
            new PullProgressMeter((percent, step) -> {}))
        .differsFrom(metadata);
  }

  /** The result has the labels that builderd's would have. */
  PullAssetRequest.Builder automatic(String image, String buildId, Map<String, String> labels) {
    UploadAssetMetadata.Builder metadata =
        UploadAssetMetadata.newBuilder()
            .setName(Ascii.truncate(image, FieldChecks.MAX_NAME_CHARS, "…"))
            .setType(AssetType.ASSET_TYPE_ROOTFS)
            .setCreatedBy(BUILDER)
            .setSourceImage(image)
            .putLabels("build_id", buildId)
            .putLabels("created_by", BUILDER)
            .putAllLabels(labels);
    metadata.putAllLabels(BuildLabels.withRepository(metadata.getLabelsMap()));
    return PullAssetRequest.newBuilder()
        .setSource(ImageReference.parse("docker_image", image).toString())
        .setPlatform(labels.getOrDefault("arch", ""))
        .setInit(settings.init())
        .setMetadata(metadata);
  }

  /** Callers of StartPull cannot set source_image. */
  static boolean isAutomatic(PullAssetRequest request) {
    return !request.getMetadata().getSourceImage().isEmpty();
  }

  /** Returns the command that starts a pull. */
  static Command.Builder order(String key, PullAssetRequest request, Duration timeout) {
    return Command.newBuilder()
        .setRequestBuild(
            RequestBuild.newBuilder()
                .setKey(key)
                .setImage(request.getSource())
                .setSuggestedAssetId(request.getMetadata().getId())
                .setTimeoutMillis(timeout.toMillis())
                .setPull(request.toByteString()));
  }

  @Override
  public synchronized void close() {
    if (web != null) {
      web.close();
    }
  }
}
