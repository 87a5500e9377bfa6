package dev.assetmanagerd.build;

import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.BuildOptions;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.RequestBuild;
import dev.assetmanagerd.model.AssetQuery;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Translates queries into build requests, and the state of builds into the status that clients see.
 */
public final class BuildRequests {
  static final String DOCKER_IMAGE = "docker_image";
  public static final String BUILDING = "building";
  public static final String FAILED = "failed";
  public static final Duration DEFAULT_WAIT = Duration.ofMinutes(30);

  private BuildRequests() {}

  /**
   * Returns the build to request if the query finds nothing; empty if it should not request one.
   *
   * @param query the filters of the message
   * @param timeout of a build
   */
  public static Optional<RequestBuild> wanted(
      QueryAssetsRequest message, AssetQuery query, Duration timeout) {
    String image = query.labels().getOrDefault(DOCKER_IMAGE, "");
    if (!message.getBuildOptions().getEnableAutoBuild()
        || image.isEmpty()
        || !isBuildable(query)
        || !message.getPageToken().isEmpty()) {
      return Optional.empty();
    }
    BuildOptions options = message.getBuildOptions();
    Map<String, String> labels = merged(query.labels(), options.getBuildLabelsMap());
    return Optional.of(
        RequestBuild.newBuilder()
            .setKey(BuildKey.of(image, labels))
            .setImage(image)
            .putAllBuildLabels(labels)
            .putAllSelector(query.labels())
            .setType(query.type())
            .setSuggestedAssetId(AssetRequestChecks.suggestedId(options))
            .setTimeoutMillis(timeout.toMillis())
            .build());
  }

  private static boolean isBuildable(AssetQuery query) {
    boolean type =
        query.type() == AssetType.ASSET_TYPE_ROOTFS
            || query.type() == AssetType.ASSET_TYPE_UNSPECIFIED;
    boolean status =
        query.status() == AssetStatus.ASSET_STATUS_AVAILABLE
            || query.status() == AssetStatus.ASSET_STATUS_UNSPECIFIED;
    return type && status;
  }

  private static Map<String, String> merged(
      Map<String, String> selector, Map<String, String> buildLabels) {
    Map<String, String> labels = new HashMap<>(selector);
    buildLabels.forEach((name, value) -> {
      String asked = labels.putIfAbsent(name, value);
      if (asked != null && !asked.equals(value)) {
        throw ApiErrors.invalid(
            "build_options.build_labels[" + ApiErrors.quoted(name) + "]",
            value,
            "contradicts label_selector, which has " + ApiErrors.quoted(asked));
      }
    });
    return FieldChecks.labels("build_options.build_labels with label_selector", labels);
  }

  /** Returns the status that clients see. */
  public static String status(Build build) {
    return switch (build.getState()) {
      case STATE_WANTED -> "pending";
      case STATE_STARTING, STATE_BUILDING -> BUILDING;
      case STATE_COMPLETED -> "completed";
      case STATE_FAILED -> FAILED;
      case STATE_UNSPECIFIED, UNRECOGNIZED -> "";
    };
  }
}
