package dev.assetmanagerd.build;

import com.google.common.collect.Maps;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.BuildOptions;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.call.Tenant;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.RequestBuild;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.registry.RegistryView;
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
      QueryAssetsRequest message, AssetQuery query, Tenant tenant, Duration timeout) {
    String image = query.labels().getOrDefault(DOCKER_IMAGE, "");
    if (!message.getBuildOptions().getEnableAutoBuild()
        || image.isEmpty()
        || !isBuildable(query)
        || !message.getPageToken().isEmpty()) {
      return Optional.empty();
    }
    BuildOptions options = message.getBuildOptions();
    Map<String, String> labels = merged(query.labels(), options.getBuildLabelsMap());
    // Where metald has a field of its own for the asset's id, the other one has the VM's tenant.
    String ofVm = options.getMetaldAssetId().isEmpty() ? "" : options.getSuggestedAssetId();
    return Optional.of(
        request(
                query.labels(),
                labels,
                ofVm.isEmpty() ? tenant : new Tenant(ofVm, tenant.customerId()),
                timeout)
            .setType(query.type())
            .setSuggestedAssetId(AssetRequestChecks.suggestedId(options))
            .build());
  }

  /**
   * Returns the request to build an image again, with the labels that it was last built for.
   *
   * @param selector has {@code docker_image}
   * @param former the image that the selector finds now
   */
  static RequestBuild.Builder again(
      RegistryView view, Map<String, String> selector, Optional<Asset> former, Duration timeout) {
    Map<String, String> had = former.map(Asset::getLabelsMap).orElse(Map.of());
    // Labels that people gave an image describe its bytes, but VMs still need its architecture.
    boolean asBuilt =
        former
            .filter(asset -> had.containsKey("build_id") && !had.containsKey(AccessScope.MARK))
            .filter(asset -> view.labelRevision(asset.getId()) == 0)
            .isPresent();
    Map<String, String> labels =
        new HashMap<>(
            Maps.filterKeys(had, key -> asBuilt ? !BuildLabels.isAdded(key) : key.equals("arch")));
    labels.putAll(selector);
    Tenant tenant =
        new Tenant(
            had.getOrDefault(BuildLabels.TENANT, ""), had.getOrDefault(BuildLabels.CUSTOMER, ""));
    return request(labels, labels, tenant, timeout)
        .setType(AssetType.ASSET_TYPE_ROOTFS)
        .setRebuild(true);
  }

  /** The tenant is not part of the key, because all tenants share an image. */
  private static RequestBuild.Builder request(
      Map<String, String> selector, Map<String, String> labels, Tenant tenant, Duration timeout) {
    String image = selector.getOrDefault(DOCKER_IMAGE, "");
    return RequestBuild.newBuilder()
        .setKey(BuildKey.of(image, labels))
        .setImage(image)
        .putAllBuildLabels(BuildLabels.withTenant(labels, tenant))
        .putAllSelector(selector)
        .setTimeoutMillis(timeout.toMillis());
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
    Maps.filterKeys(buildLabels, name -> !name.equals(AssetRequestChecks.FORCE_REBUILD))
        .forEach((name, value) -> {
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
