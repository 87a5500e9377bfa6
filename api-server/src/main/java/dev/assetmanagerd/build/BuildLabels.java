package dev.assetmanagerd.build;

import com.google.common.collect.Maps;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.call.Tenant;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.BuildRows;
import dev.assetmanagerd.registry.table.search.AssetListing;
import io.grpc.Deadline;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Gives the result of an automatic build the labels that were requested. builderd labels a result
 * only with its image and build, but queries look for all requested labels.
 */
public final class BuildLabels {
  static final String TENANT = "tenant_id";
  static final String CUSTOMER = "customer_id";

  /** The image without its tag or digest, so that a retention rule can count per repository. */
  private static final String REPOSITORY = "image_repository";

  private static final Set<String> ADDED =
      Set.of("build_id", "created_by", "source_type", "image_digest", REPOSITORY, TENANT, CUSTOMER);

  /** builderd gets these ids in headers, too. */
  private static final Pattern TENANT_SYNTAX = Pattern.compile("\\w[\\w.:@+-]{0,127}");

  private static final Pattern VERSION = Pattern.compile("(:[^:/@]*)?(@.*)?$");

  private BuildLabels() {}

  /** Whether a result gets this label without being asked for it. */
  public static boolean isAdded(String key) {
    return ADDED.contains(key);
  }

  static boolean isTenantId(String text) {
    return TENANT_SYNTAX.matcher(text).matches();
  }

  /** A VM must not fail because of a label that it did not ask for, so unfit ones are left out. */
  static Map<String, String> withTenant(Map<String, String> labels, Tenant tenant) {
    Map<String, String> all = new HashMap<>(labels);
    if (labels.size() + ADDED.size() <= AssetListing.LABELS_MAX) {
      Maps.filterValues(
              Map.of(TENANT, tenant.id(), CUSTOMER, tenant.customerId()), BuildLabels::isTenantId)
          .forEach(all::putIfAbsent);
    }
    return all;
  }

  /** Adds the repository of {@code docker_image}, if there is room. */
  public static Map<String, String> withRepository(Map<String, String> labels) {
    Map<String, String> all = new HashMap<>(labels);
    String repository =
        VERSION.matcher(labels.getOrDefault(BuildRows.IMAGE_LABEL, "")).replaceFirst("");
    // The built-in builder adds the image's digest later.
    if (!repository.isEmpty() && labels.size() + 1 < AssetListing.LABELS_MAX) {
      all.putIfAbsent(REPOSITORY, repository);
    }
    return all;
  }

  /**
   * Adds the labels of the build that made the asset. The asset's own labels take precedence.
   * Without a known build, only builderd's images get a label: their repository. If the asset
   * exists already, it keeps its present labels, so that a repeated upload stays the same asset.
   * Blocks the calling thread.
   *
   * @param wanted asset with all its fields
   */
  public static Asset addTo(Asset wanted, RegistryAccess registry, Deadline deadline) {
    if (wanted.getType() != AssetType.ASSET_TYPE_ROOTFS) {
      return wanted; // builderd labels kernels with their build, too
    }
    return registry
        .readLinearizableAndWait(deadline, view -> labels(view, wanted))
        .map(labels ->
            wanted.toBuilder().putAllLabels(labels).putAllLabels(wanted.getLabelsMap()).build())
        .orElse(wanted);
  }

  private static Optional<Map<String, String>> labels(RegistryView view, Asset wanted) {
    return view.asset(wanted.getId())
        .filter(there -> isRepetition(there, wanted))
        .map(Asset::getLabelsMap)
        .or(() -> ofNew(view, wanted))
        .filter(labels ->
            view.isInScope(wanted.toBuilder().clearLabels().putAllLabels(labels).build()));
  }

  private static Optional<Map<String, String>> ofNew(RegistryView view, Asset wanted) {
    Optional<Map<String, String>> requested =
        view.builds().ofResult(wanted).map(Build::getBuildLabelsMap);
    if (!wanted.getCreatedBy().equals(BuilderdUploads.BUILDERD)) {
      return requested;
    }
    Map<String, String> all = new HashMap<>(requested.orElse(Map.of()));
    all.putAll(wanted.getLabelsMap());
    return Optional.of(withRepository(all));
  }

  private static boolean isRepetition(Asset there, Asset wanted) {
    Map<String, String> labels = there.getLabelsMap();
    // Only builderd may leave out labels. From anybody else, fewer labels mean another asset.
    boolean same =
        wanted.containsLabels("build_id")
            ? labels.entrySet().containsAll(wanted.getLabelsMap().entrySet())
            : labels.equals(wanted.getLabelsMap());
    return same && there.getChecksum().equals(wanted.getChecksum());
  }
}
