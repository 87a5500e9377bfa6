package dev.assetmanagerd.asset.request;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.BuildOptions;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.call.PageLimits;
import dev.assetmanagerd.call.PageToken;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.model.AssetCursor;
import dev.assetmanagerd.model.AssetLimits;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.model.Standings;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Checks requests as far as that is possible without the registry and the store. Each method
 * returns the parsed request, or throws {@code INVALID_ARGUMENT}.
 */
public final class AssetRequestChecks {
  /** An order among the build labels of a query. It is no label of the result. */
  public static final String FORCE_REBUILD = "force_rebuild";

  private AssetRequestChecks() {}

  /**
   * Returns the asset to register, without the fields that depend on its bytes: location, size and
   * checksum.
   */
  public static Asset upload(UploadAssetMetadata metadata, AssetSettings settings) {
    long bytes = metadata.getSizeBytes();
    if (bytes > settings.maxBytes() && bytes <= AssetLimits.MAX_BYTES) {
      throw ApiErrors.invalid(
          "size_bytes",
          ("is %d; assets may have at most %d bytes, including holes. To allow it, restart the nodes with"
                  + " `UNKEY_ASSETMANAGERD_MAX_ASSET_SIZE=%d`, and with `UNKEY_ASSETMANAGERD_MAX_CACHE_SIZE=%d` unless their cache is larger")
              .formatted(bytes, settings.maxBytes(), bytes, bytes));
    }
    FieldChecks.size("size_bytes", bytes, settings.maxBytes());
    return Asset.newBuilder()
        .setId(FieldChecks.optionalId("id", metadata.getId()))
        .setName(FieldChecks.requiredText("name", metadata.getName(), FieldChecks.MAX_NAME_CHARS))
        .setType(FieldChecks.type("type", metadata.getTypeValue()))
        .setStatus(AssetStatus.ASSET_STATUS_AVAILABLE)
        .setBackend(settings.backend())
        .putAllLabels(FieldChecks.labels("labels", metadata.getLabelsMap()))
        .setCreatedBy(caller("created_by", metadata.getCreatedBy()))
        .setBuildId(caller("build_id", metadata.getBuildId()))
        .setSourceImage(image(metadata.getSourceImage()))
        .build();
  }

  /** Returns the asset to register. Size 0 and an empty checksum mean that the caller gave none. */
  public static Asset register(RegisterAssetRequest request, AssetSettings settings) {
    return Asset.newBuilder()
        .setId(FieldChecks.optionalId("id", request.getId()))
        .setName(FieldChecks.requiredText("name", request.getName(), FieldChecks.MAX_NAME_CHARS))
        // After a restore, the memory of a VM is registered again, and must stay secret.
        .setType(
            request.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE
                ? request.getType()
                : FieldChecks.type("type", request.getTypeValue()))
        .setStatus(AssetStatus.ASSET_STATUS_AVAILABLE)
        .setBackend(backend(request.getBackendValue(), settings.backend()))
        .setLocation(
            FieldChecks.requiredText(
                "location", request.getLocation(), FieldChecks.MAX_LOCATION_CHARS))
        .setSizeBytes(FieldChecks.size("size_bytes", request.getSizeBytes(), settings.maxBytes()))
        .setChecksum(FieldChecks.optionalChecksum("checksum", request.getChecksum()))
        .putAllLabels(FieldChecks.labels("labels", request.getLabelsMap()))
        .setCreatedBy(caller("created_by", request.getCreatedBy()))
        .setBuildId(caller("build_id", request.getBuildId()))
        .setSourceImage(image(request.getSourceImage()))
        .build();
  }

  /**
   * Returns the backend that has the bytes. A cluster has one store, so every other backend that a
   * caller names, as scripts for the single-node daemon do, means that one. Only web sources are
   * separate.
   */
  public static StorageBackend backend(int number, StorageBackend configured) {
    StorageBackend given = FieldChecks.anyBackend("backend", number);
    return given == StorageBackend.STORAGE_BACKEND_HTTP ? given : configured;
  }

  /** All signatures of an upload. */
  public static List<ByteString> signatures(UploadAssetMetadata metadata) {
    return signatures(metadata.getSignature(), metadata.getMoreSignaturesList());
  }

  public static List<ByteString> signatures(ByteString first, List<ByteString> more) {
    return first.isEmpty() ? more : Stream.concat(Stream.of(first), more.stream()).toList();
  }

  private static String caller(String field, String value) {
    return FieldChecks.text(field, value, FieldChecks.MAX_NAME_CHARS);
  }

  private static String image(String value) {
    return FieldChecks.text("source_image", value, FieldChecks.MAX_LOCATION_CHARS);
  }

  public static AssetQuery list(AssetFilter filter, int pageSize, String pageToken) {
    return query(
        filter.getTypeValue(),
        filter.getStatusValue(),
        filter.getLabelSelectorMap(),
        pageSize,
        pageToken);
  }

  /** The id that the caller suggests for a build's result; empty for none. */
  public static String suggestedId(BuildOptions build) {
    return build.getMetaldAssetId().isEmpty()
        ? build.getSuggestedAssetId()
        : build.getMetaldAssetId();
  }

  /** Whether the query wants its image built even if it exists. metald asks for kernels so, too. */
  public static boolean forcesRebuild(QueryAssetsRequest request) {
    BuildOptions build = request.getBuildOptions();
    return build.getEnableAutoBuild()
        && build.getBuildLabelsOrDefault(FORCE_REBUILD, "").equals("true")
        && request.containsLabelSelector("docker_image");
  }

  public static AssetQuery query(QueryAssetsRequest request) {
    BuildOptions build = request.getBuildOptions();
    FieldChecks.seconds("build_options.build_timeout_seconds", build.getBuildTimeoutSeconds());
    FieldChecks.labels("build_options.build_labels", build.getBuildLabelsMap());
    FieldChecks.optionalId("build_options.suggested_asset_id", suggestedId(build));
    if (!request.getChannel().isEmpty()) {
      FieldChecks.channel("channel", request.getChannel());
      if (build.getEnableAutoBuild() || !request.getPageToken().isEmpty()) {
        throw ApiErrors.invalid(
            "channel", "excludes page_token and build_options.enable_auto_build");
      }
    }
    return query(
        request.getTypeValue(),
        request.getStatusValue(),
        request.getLabelSelectorMap(),
        request.getPageSize(),
        request.getPageToken());
  }

  private static AssetQuery query(
      int typeNumber,
      int statusNumber,
      Map<String, String> selector,
      int requestedPageSize,
      String pageToken) {
    AssetType type = FieldChecks.anyType("type", typeNumber);
    AssetStatus status = FieldChecks.anyStatus("status", statusNumber);
    Map<String, String> labels = FieldChecks.labels("label_selector", selector);
    int pageSize = PageLimits.size(requestedPageSize);
    @Nullable AssetCursor after =
        pageToken.isEmpty()
            ? null
            : PageToken.decode("page_token", pageToken, type, status, labels);
    return new AssetQuery(type, status, labels, after, pageSize);
  }

  /** Returns the architecture that a query asks for; empty for any. */
  public static String arch(QueryAssetsRequest request) {
    String arch = Standings.archName(request.getArch());
    if (arch.isEmpty() && !request.getArch().isEmpty()) {
      throw ApiErrors.invalid(
          "arch", request.getArch(), "must name an architecture, such as amd64 or arm64");
    }
    return arch;
  }
}
