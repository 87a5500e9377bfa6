package dev.assetmanagerd.registry.table;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.Sql;
import java.util.List;

/** Moves assets between AVAILABLE and ERROR. A set is in ERROR while any of its members is. */
public record AssetAvailability(Sql sql, RegistryCounters counters, int formatLevel) {
  private static final int AVAILABLE = AssetStatus.ASSET_STATUS_AVAILABLE_VALUE;
  private static final int ERROR = AssetStatus.ASSET_STATUS_ERROR_VALUE;

  /** Records that an asset's blob is missing. Returns whether its status changed. */
  @CanIgnoreReturnValue
  public boolean lose(String id) {
    boolean moved = move(id, AVAILABLE, ERROR);
    if (moved) {
      setsOf(id).forEach(this::lose);
    }
    return moved;
  }

  /** Records that an asset's blob is back. Returns whether the asset has become available. */
  @CanIgnoreReturnValue
  public boolean regain(String id) {
    boolean moved = !new SetRows(sql, formatLevel).lacksMember(id) && move(id, ERROR, AVAILABLE);
    if (moved) {
      setsOf(id).forEach(this::regain);
    }
    return moved;
  }

  private List<String> setsOf(String id) {
    return FormatFeature.SET_STATUS.isIn(formatLevel)
        ? new SetRows(sql, formatLevel).holders(id, Integer.MAX_VALUE)
        : List.of();
  }

  private boolean move(String id, int from, int to) {
    boolean moved =
        sql.update("UPDATE assets SET status = ? WHERE id = ? AND status = ?", to, id, from) > 0;
    if (moved) {
      sql.each(
          "SELECT type, size_bytes FROM assets WHERE id = ?",
          row -> counters.assetMoved(row.small(1), from, to, row.integer(2)),
          id);
    }
    return moved;
  }
}
