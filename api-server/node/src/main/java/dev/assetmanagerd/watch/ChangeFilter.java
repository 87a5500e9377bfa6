package dev.assetmanagerd.watch;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.watch.v1.Change;
import dev.assetmanagerd.watch.v1.WatchAssetsRequest;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** The changes that one watcher asked for. */
record ChangeFilter(
    Set<Change.Kind> kinds,
    AssetType type,
    Map<String, String> labels,
    Set<String> ids,
    boolean brief) {
  private static final int IDS_MAX = 1000;

  /** Checks the fields of a request. */
  static ChangeFilter of(WatchAssetsRequest request) {
    for (int kind : request.getKindsValueList()) {
      if (kind == 0 || Change.Kind.forNumber(kind) == null) {
        throw ApiErrors.invalid("kinds", Integer.toString(kind), "is not a kind of change");
      }
    }
    if (request.getIdsCount() > IDS_MAX) {
      throw ApiErrors.invalid(
          "ids", "has %d ids; at most %d are allowed".formatted(request.getIdsCount(), IDS_MAX));
    }
    return new ChangeFilter(
        Set.copyOf(request.getKindsList()),
        Fields.anyType("type", request.getTypeValue()),
        Fields.labels("label_selector", request.getLabelSelectorMap()),
        request.getIdsList().stream().map(id -> Fields.id("ids", id)).collect(Collectors.toSet()),
        request.getBriefSnapshots());
  }

  boolean passes(Change change) {
    Asset asset = change.getAsset();
    return (kinds.isEmpty() || kinds.contains(change.getKind()))
        && (type == AssetType.ASSET_TYPE_UNSPECIFIED || type == asset.getType())
        && !(brief && isNew(change, AssetType.ASSET_TYPE_SNAPSHOT_FILE))
        && (ids.isEmpty() || ids.contains(asset.getId()))
        && (matches(asset.getLabelsMap()) || matches(change.getLabels().getBeforeMap()));
  }

  private static boolean isNew(Change change, AssetType type) {
    return change.getKind() == Change.Kind.KIND_ASSET
        && change.getAction() == Change.Action.ACTION_ADDED
        && change.getAsset().getType() == type;
  }

  /** Whether a change may wait for others. */
  boolean canWait(Change change) {
    return brief && isNew(change, AssetType.ASSET_TYPE_SET);
  }

  /** Returns as much of a change as the watcher wants. */
  Change shortened(Change change) {
    AssetType type = change.getAsset().getType();
    return brief && type == AssetType.ASSET_TYPE_SNAPSHOT_FILE
        ? change.toBuilder().setAsset(Asset.newBuilder().setType(type)).build()
        : change;
  }

  private boolean matches(Map<String, String> present) {
    return present.entrySet().containsAll(labels.entrySet());
  }
}
