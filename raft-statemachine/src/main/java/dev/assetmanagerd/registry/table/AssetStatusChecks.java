package dev.assetmanagerd.registry.table;

import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.registry.model.AssetStatusMessages;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.sql.Row;
import dev.assetmanagerd.registry.sql.Sql;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Checks that an asset which a command refers to is available. */
public final class AssetStatusChecks {
  private static final String STATUS = "SELECT status FROM assets WHERE id = ?";

  private AssetStatusChecks() {}

  public static boolean isAvailable(Sql sql, String assetId) {
    return status(sql, assetId)
        .filter(status -> status == AssetStatus.ASSET_STATUS_AVAILABLE)
        .isPresent();
  }

  /** Returns a rejection if the asset is missing or not AVAILABLE; otherwise null. */
  public static @Nullable Outcome notAvailable(Sql sql, String assetId) {
    Optional<AssetStatus> status = status(sql, assetId);
    if (status.isEmpty()) {
      return Rejections.assetNotFound("asset_id", assetId);
    }
    return status.get() == AssetStatus.ASSET_STATUS_AVAILABLE
        ? null
        : Rejections.rejected(
            Rule.RULE_ASSET_NOT_AVAILABLE,
            "asset_id",
            AssetStatusMessages.notAvailable(assetId, status.get()));
  }

  private static Optional<AssetStatus> status(Sql sql, String assetId) {
    return sql.first(STATUS, AssetStatusChecks::fromRow, assetId);
  }

  private static AssetStatus fromRow(Row row) {
    AssetStatus status = AssetStatus.forNumber(row.small(1));
    return status == null ? AssetStatus.UNRECOGNIZED : status;
  }
}
