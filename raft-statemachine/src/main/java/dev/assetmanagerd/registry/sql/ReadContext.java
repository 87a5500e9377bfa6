package dev.assetmanagerd.registry.sql;

import dev.assetmanagerd.registry.model.FormatFeature;

/** A connection in a transaction, with the format level and the cluster clock that it sees. */
public class ReadContext {
  public final Sql sql;
  private final int formatLevel;
  private final long clockMillis;

  protected ReadContext(Sql sql, int formatLevel, long clockMillis) {
    this.sql = sql;
    this.formatLevel = formatLevel;
    this.clockMillis = clockMillis;
  }

  public int formatLevel() {
    return formatLevel;
  }

  public boolean has(FormatFeature feature) {
    return feature.isIn(formatLevel);
  }

  public long clockMillis() {
    return clockMillis;
  }
}
