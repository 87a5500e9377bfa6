package dev.assetmanagerd.build;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.ReportFailedUploadResponse;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.builderd.v1.BuildJob;
import dev.assetmanagerd.builderd.v1.BuildState;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.BuildRows;
import dev.assetmanagerd.settings.BuildSettings;
import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows the uploads of builderd's images at this node. builderd uploads an image once, without
 * its metadata, and tells nobody if that fails. So this node gets the metadata from builderd before
 * it registers the image, and records in the build how the upload goes. If the node dies, the
 * leader sees that those records have stopped. Thread-safe.
 */
public final class BuilderdUploads {
  private static final Logger log = LoggerFactory.getLogger(BuilderdUploads.class);

  /** The {@code created_by} of its uploads. */
  static final String BUILDERD = "builderd";

  /** Several reports fit into the time for which the leader waits for one. */
  private static final Duration REPORT_INTERVAL = Duration.ofSeconds(2);

  private static final String UPLOADING = "uploading to ";

  /** Giving up costs a whole build, so a slow builderd gets as long as it waits itself. */
  private static final Duration METADATA_TIMEOUT = Duration.ofSeconds(30);

  /** For an image that is stored anyway. With TLS, builderd waits only 10 s for the answer. */
  private static final Duration OPTIONAL_METADATA_TIMEOUT = Duration.ofSeconds(5);

  private static final int METADATA_TRIES = 9;

  private static final Backoff METADATA_RETRIES = Backoff.ofMillis(100, 1000);

  private final String nodeId;
  private final RegistryAccess registry;
  private final BuildSettings settings;
  private final Builderd builderd;
  private final BuildProposals proposals;
  private final Executor io;
  private final Set<Upload> running = ConcurrentHashMap.newKeySet();

  BuilderdUploads(NodeContext node, BuildSettings settings, Builderd builderd) {
    this.nodeId = node.nodeId();
    this.registry = node.registry();
    this.io = node.io();
    this.settings = settings;
    this.builderd = builderd;
    this.proposals = new BuildProposals(registry, settings);
    node.jobThread("builderd-uploads")
        .every("builderd-uploads", REPORT_INTERVAL, () -> running.forEach(Upload::report));
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.async(
        AgentServiceGrpc.getReportFailedUploadMethod(),
        (_, request) ->
            failedElsewhere(
                    request.getMetadata(),
                    Status.fromCodeValue(request.getCode()).withDescription(request.getMessage()))
                .thenApply(_ -> ReportFailedUploadResponse.getDefaultInstance()));
  }

  /** Begins to follow an upload whose caller may upload. Empty if it is no result of a build. */
  public Optional<Upload> begin(UploadAssetMetadata metadata) {
    Optional<Upload> upload = result(metadata).map(Upload::new);
    upload.ifPresent(running::add);
    upload.ifPresent(Upload::report);
    return upload;
  }

  private Optional<Asset> result(UploadAssetMetadata metadata) {
    boolean ofBuild =
        settings.enabled()
            && metadata.getType() == AssetType.ASSET_TYPE_ROOTFS
            && metadata.getCreatedBy().equals(BUILDERD)
            && !metadata.getBuildId().isEmpty()
            && metadata.containsLabels(BuildRows.IMAGE_LABEL);
    return ofBuild
        ? Optional.of(
            Asset.newBuilder()
                .setId(metadata.getId())
                .setType(metadata.getType())
                .setBuildId(metadata.getBuildId())
                .setSizeBytes(metadata.getSizeBytes())
                .putAllLabels(metadata.getLabelsMap())
                .build())
        : Optional.empty();
  }

  /**
   * Takes an upload that has failed without reaching this node's store: one that was refused, or
   * that an agent reports. Its caller has proved nothing, and any reader can see the ids of builds.
   * So it counts only if it names a running build whose upload is due, as builderd confirms.
   */
  public CompletableFuture<Void> failedElsewhere(UploadAssetMetadata metadata, Status why) {
    Asset result = result(metadata).orElse(null);
    if (result == null) {
      return CompletableFuture.completedFuture(null);
    }
    Function<RegistryView, Optional<Build>> due =
        view ->
            awaiting(view, result)
                .filter(build -> BuildRows.hasIdOf(build, result))
                .filter(build -> !isRefusal(why) || !build.getCurrentStep().startsWith(UPLOADING));
    return registry
        .readLinearizableUnconfined(Deadlines.after(RegistryAccess.STEP_TIMEOUT), due)
        .thenCompose(build ->
            build.isEmpty()
                ? CompletableFuture.completedFuture(null)
                : builderd
                    .get(result.getBuildId())
                    .thenAcceptAsync(
                        job -> {
                          if (job.getState() == BuildState.BUILD_STATE_COMPLETED) {
                            registry
                                .readLocal(due)
                                .ifPresent(still -> end(still, why, isRefusal(why)));
                          }
                        },
                        io));
  }

  /** The build whose present attempt waits for this result. */
  private Optional<Build> awaiting(RegistryView view, Asset result) {
    return view.builds().thatMade(result).stream()
        .filter(build -> build.getState() != Build.State.STATE_WANTED)
        // A short build can end before builderd's id of it is recorded.
        .filter(build -> build.getBuildId().isEmpty() || BuildRows.hasIdOf(build, result))
        .flatMap(outline -> view.builds().find(outline.getKey()).stream())
        .filter(build -> isResultOf(build, result))
        .findFirst();
  }

  private boolean isResultOf(Build build, Asset result) {
    return !LocalBuilds.isLocal(build, settings)
        && !BuildRows.contradicts(build, result)
        && AccessScope.isNamedBy(build.getSelectorMap(), result.getLabelsMap())
        && (BuildRows.hasIdOf(build, result) || build.getSuggestedAssetId().equals(result.getId()));
  }

  /** Whether the next upload of the image would end in the same way. */
  private static boolean isRefusal(Status why) {
    return switch (why.getCode()) {
      case INVALID_ARGUMENT,
          OUT_OF_RANGE,
          ALREADY_EXISTS,
          FAILED_PRECONDITION,
          RESOURCE_EXHAUSTED,
          PERMISSION_DENIED,
          UNAUTHENTICATED ->
          true;
      default -> false;
    };
  }

  /** If this cannot be recorded, the leader notices that the upload makes no progress. */
  private void end(Build build, Status why, boolean refused) {
    String error =
        BuilderdErrors.clean(
            "builderd's upload %s: %s: %s"
                .formatted(
                    refused ? "was refused" : "broke off",
                    why.getCode().name().toLowerCase(Locale.ROOT),
                    why.getDescription()));
    log.warn("the build of {} ({}): {}", build.getImage(), build.getKey(), error);
    var _ =
        refused
            ? proposals.fail(build, error, BuildProposals.ANY_TERM)
            : proposals.restart(build, error, BuildProposals.ANY_TERM);
  }

  /**
   * One upload. End it with {@link #stored} or {@link #failed}; only the first such call counts.
   */
  public final class Upload {
    private final Asset result;
    private final AtomicLong receivedBytes = new AtomicLong();

    /** Asked for while the bytes arrive, because a node's first call to builderd is slow. */
    private final CompletableFuture<BuildJob> early;

    private Upload(Asset result) {
      this.result = result;
      this.early =
          CompletableFuture.completedFuture(result.getBuildId())
              .thenComposeAsync(builderd::get, io);
    }

    public void received(long bytes) {
      receivedBytes.addAndGet(bytes);
    }

    private void report() {
      long size = result.getSizeBytes();
      int percent = size <= 0 ? 0 : Math.clamp(100 * receivedBytes.get() / size, 0, 100);
      registry
          .readLocal(view -> awaiting(view, result))
          .filter(build -> build.getState() == Build.State.STATE_BUILDING)
          .ifPresent(build -> {
            var _ = proposals.progress(build, percent, UPLOADING + nodeId, BuildProposals.ANY_TERM);
          });
    }

    /**
     * Returns the image's metadata.json, or no bytes if it has none. Blocks.
     *
     * <p>If builderd does not tell, the result of one of our builds is refused, and so built again.
     * Nothing would repeat any other build, so its image is stored, and left to {@link
     * MetadataRebuilds}.
     */
    public ByteString metadata() {
      record Known(boolean stored, boolean requested) {}
      Known known =
          registry.readLinearizableAndWait(
              registry.deadlineAfterTransfer(),
              view ->
                  new Known(
                      view.asset(result.getId()).isPresent(),
                      view.builds()
                          .ofResult(result)
                          .filter(b -> isResultOf(b, result))
                          .isPresent()));
      // A caller with a scope must not get the variables of another's image by naming its build.
      if (known.stored() || (!known.requested() && result.containsLabels(AccessScope.MARK))) {
        return ByteString.EMPTY;
      }
      if (early.state() == Future.State.SUCCESS && early.resultNow().hasImageMetadata()) {
        return ContainerMetadata.of(early.resultNow());
      }
      Deadline deadline =
          Deadlines.after(known.requested() ? METADATA_TIMEOUT : OPTIONAL_METADATA_TIMEOUT);
      for (int failures = 0; ; failures++) {
        try {
          return ContainerMetadata.of(
              Await.result(
                  builderd.get(result.getBuildId()),
                  Deadlines.left(deadline),
                  BuilderdErrors::withoutAnswer));
        } catch (BuilderdException e) {
          if (!known.requested() && (failures > 0 || deadline.isExpired())) {
            log.warn(
                "build {} is stored without metadata: {}", result.getBuildId(), e.getMessage());
            return ByteString.EMPTY;
          }
          if (failures + 1 == METADATA_TRIES
              || deadline.isExpired()
              || !Await.pause(METADATA_RETRIES.pause(failures))) {
            throw ApiErrors.unavailable(
                "build_id: %s cannot get the metadata of build %s: %s"
                    .formatted(nodeId, ApiErrors.quoted(result.getBuildId()), e.getMessage()));
          }
        }
      }
    }

    public void stored() {
      running.remove(this);
    }

    public void failed(StatusRuntimeException error) {
      Status why = error.getStatus();
      boolean overloaded =
          CallFailure.of(error).isOverload() || ErrorReason.of(error) == ErrorReason.OVERLOADED;
      if (running.remove(this)) {
        registry
            .readLocal(view -> awaiting(view, result))
            .ifPresent(build -> end(build, why, isRefusal(why) && !overloaded));
      }
    }
  }
}
