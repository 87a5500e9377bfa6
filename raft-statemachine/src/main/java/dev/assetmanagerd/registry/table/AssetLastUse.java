package dev.assetmanagerd.registry.table;

import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.IdleThreshold;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Sql;

/**
 * Records when assets were last used, on the cluster clock. An asset counts as used when a lease on
 * it is acquired, and when that lease ends for any reason.
 *
 * <p>last_accessed_at is the leader's wall clock, which may be wrong. By that clock alone, an asset
 * in daily use could look idle for years, or an unused one be kept for years. The cluster clock is
 * never ahead of real time, but stops without a leader and may fall behind. So an asset is idle if
 * the full time has passed on the cluster clock, or if half of it has and the full time on the wall
 * clock.
 */
public final class AssetLastUse {

  /**
   * An SQL condition that matches the idle rows of {@code assets AS a}. Its parameters are {@link
   * #fully}, {@link #half} and the limit on the wall clock.
   */
  static final String IDLE = "(a.used_at <= ? OR (a.used_at <= ? AND a.last_accessed_at < ?))";

  private static final String BEGIN = "UPDATE assets SET used_at = ? WHERE id = ?";
  private static final String NOTE =
      "UPDATE assets SET last_accessed_at = max(last_accessed_at, ?), used_at = ? WHERE id = ?";
  private static final String IS_IDLE =
      "SELECT count(*) FROM assets AS a WHERE a.id = ? AND " + IDLE;

  private AssetLastUse() {}

  /**
   * Records a new asset as used now. Does not change last_accessed_at, because the asset may come
   * from another registry.
   */
  public static void begin(ReadContext context, String assetId) {
    if (context.has(FormatFeature.ASSET_USE)) {
      context.sql.updateOne(BEGIN, context.clockMillis(), assetId);
    }
  }

  /** Records that an asset is used. Needs {@link FormatFeature#ASSET_USE}. */
  public static void record(ReadContext context, String assetId, long wallSeconds) {
    context.sql.updateOne(NOTE, wallSeconds, context.clockMillis(), assetId);
  }

  /** Whether an asset is idle, apart from leases. Needs {@link FormatFeature#ASSET_USE}. */
  public static boolean isIdle(Sql sql, String assetId, IdleThreshold idle, long clockMillis) {
    return sql.integer(
            IS_IDLE,
            assetId,
            fully(idle, clockMillis),
            half(idle, clockMillis),
            idle.lastAccessedBefore())
        > 0;
  }

  /**
   * Returns the cluster time that lies one full idle period in the past; -1 if the clock has not
   * run that long.
   */
  static long fully(IdleThreshold idle, long clockMillis) {
    return before(idle.seconds(), 1000, clockMillis);
  }

  /** Like {@link #fully}, for half of the idle time. */
  static long half(IdleThreshold idle, long clockMillis) {
    return before(idle.seconds(), 500, clockMillis);
  }

  private static long before(long count, long unitMillis, long clockMillis) {
    return count > clockMillis / unitMillis ? -1 : clockMillis - count * unitMillis;
  }
}
