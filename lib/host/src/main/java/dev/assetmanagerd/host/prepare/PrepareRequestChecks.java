package dev.assetmanagerd.host.prepare;

import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.Disk;
import dev.assetmanagerd.call.PrepareHeaders;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.settings.LeaseLimits;
import io.grpc.StatusRuntimeException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Checks requests to prepare assets, as far as that is possible without the registry and the store.
 */
public final class PrepareRequestChecks {
  private static final int MAX_DISKS = 16;

  private static final int LEASE_ID_CHARS = 26;

  /** Many clients limit the headers of a response to 8 KiB. */
  private static final int MAX_HEADER_CHARS = 6 << 10;

  private PrepareRequestChecks() {}

  /** Returns the ids and channels of a valid request; throws otherwise. */
  static List<String> ids(PrepareSpec spec) {
    List<String> ids = references(spec.references());
    checkDirectory("target_path", spec.targetPath());
    FieldChecks.text("prepared_for", spec.holder(), FieldChecks.MAX_NAME_CHARS);
    // A consumer can name any directory and any prepared_for, so neither shows that a VM is its
    // own.
    if (spec.replace() && !Caller.current().handlesVms()) {
      throw ErrorReason.DIRECTORY_FORBIDDEN.error(
          "replace: discards the data of a VM, which needs the role snapshotter or operator, but the caller %s has neither; use a new directory, or delete the files yourself"
              .formatted(ApiErrors.quoted(Caller.current().name())));
    }
    if (spec.disks().size() > MAX_DISKS) {
      throw ApiErrors.invalid(
          "disks",
          "has " + spec.disks().size() + " entries; at most " + MAX_DISKS + " are allowed");
    }
    spec.settings().ifPresent(VmSettingsFile::check);
    Set<String> names = new HashSet<>();
    for (Disk disk : spec.disks()) {
      if (!names.add(disk.getName()) || disk.getKindCase() == Disk.KindCase.KIND_NOT_SET) {
        throw ApiErrors.invalid(
            "disks",
            disk.getName(),
            "must be named once, with shared, empty_bytes or extend_to_bytes");
      }
    }
    return ids;
  }

  static void checkDirectory(String field, String path) {
    if (!FieldChecks.requiredText(field, path, FieldChecks.MAX_LOCATION_CHARS).startsWith("/")) {
      throw ApiErrors.invalid(field, path, "must be an absolute path");
    }
    for (String name : path.split("/", -1)) {
      if (name.equals(".") || name.equals("..")) {
        throw ApiErrors.invalid(field, path, "must not have . or .. in it");
      }
    }
  }

  /**
   * Refuses names for assets that are not in this call, because a typing error would go unnoticed.
   */
  static void checkNamed(PrepareHeaders headers, List<String> ids) {
    for (String id : headers.targetNames().keySet()) {
      if (!ids.contains(id)) {
        throw ApiErrors.invalid(
            PrepareHeaders.TARGET_NAMES_NAME, id, "is not in the asset_ids of the call");
      }
    }
  }

  /** Returns a valid list of ids and channels; throws otherwise. */
  public static List<String> references(List<String> ids) {
    if (ids.isEmpty() || ids.size() > LeaseLimits.MAX_ACQUIRED) {
      throw ApiErrors.invalid(
          "asset_ids",
          "has " + ids.size() + " entries; 1 to " + LeaseLimits.MAX_ACQUIRED + " are allowed");
    }
    Set<String> seen = new HashSet<>();
    for (String id : ids) {
      FieldChecks.idChannelOrVm("asset_ids", id);
      if (!seen.add(id)) {
        throw ApiErrors.invalid("asset_ids", id, "is named twice");
      }
    }
    return ids;
  }

  /**
   * Returns the ids of the assets; throws if their leases do not fit into the header of the answer.
   */
  public static List<String> fittingIds(List<Asset> assets) {
    List<String> assetIds = assets.stream().map(Asset::getId).toList();
    int chars = assetIds.stream().mapToInt(id -> id.length() + LEASE_ID_CHARS + 3).sum();
    if (chars > MAX_HEADER_CHARS) {
      throw ApiErrors.invalid(
          "asset_ids",
          "header Assetmanager-Leases of the answer would have "
              + chars
              + " characters; it may have "
              + MAX_HEADER_CHARS
              + "; prepare fewer assets at a time");
    }
    return assetIds;
  }

  /**
   * The error for the second of two calls with one key that read a channel before and after its
   * move.
   */
  public static StatusRuntimeException overtaken() {
    return ApiErrors.unavailable(
        "asset_ids: a channel has moved since a call with the same idempotency key began; repeat the call");
  }
}
