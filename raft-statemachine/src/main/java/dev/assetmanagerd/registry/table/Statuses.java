package dev.assetmanagerd.registry.table;

import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.registry.model.AssetStates;
import dev.assetmanagerd.registry.model.Outcomes;
import dev.assetmanagerd.registry.sql.Row;
import dev.assetmanagerd.registry.sql.Sql;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Checks the status of assets that a command does not change. */
public final class Statuses {
  private static final String STATUS = "SELECT status FROM assets WHERE id = ?";

  private Statuses() {}

  public static boolean isAvailable(Sql sql, String assetId) {
    return status(sql, assetId)
        .filter(status -> status == AssetStatus.ASSET_STATUS_AVAILABLE)
        .isPresent();
  }

  /** The rejection of a command that needs this asset AVAILABLE; null if it is. */
  public static @Nullable Outcome notAvailable(Sql sql, String assetId) {
    Optional<AssetStatus> status = status(sql, assetId);
    if (status.isEmpty()) {
      return Outcomes.assetNotFound("asset_id", assetId);
    }
    return status.get() == AssetStatus.ASSET_STATUS_AVAILABLE
        ? null
        : Outcomes.rejected(
            Rule.RULE_ASSET_NOT_AVAILABLE,
            "asset_id",
            AssetStates.notAvailable(assetId, status.get()));
  }

  private static Optional<AssetStatus> status(Sql sql, String assetId) {
    return sql.first(STATUS, Statuses::fromRow, assetId);
  }

  private static AssetStatus fromRow(Row row) {
    AssetStatus status = AssetStatus.forNumber(row.small(1));
    return status == null ? AssetStatus.UNRECOGNIZED : status;
  }
}
