package dev.assetmanagerd.registry.table;

import dev.assetmanagerd.registry.sql.Sql;

/** Records which assets and leases have been imported from a single-node daemon. */
public final class ImportRows {
  public static final int ASSET = 1;
  public static final int LEASE = 2;

  private static final String REMEMBERED = "SELECT 1 FROM imported WHERE kind = ? AND id = ?";
  private static final String REMEMBER =
      "INSERT INTO imported (kind, id) VALUES (?, ?) ON CONFLICT (kind, id) DO NOTHING";

  private final Sql sql;

  public ImportRows(Sql sql) {
    this.sql = sql;
  }

  /** Whether an earlier import created this item or found it in the registry. */
  public boolean remembered(int kind, String id) {
    return sql.exists(REMEMBERED, kind, id);
  }

  public void remember(int kind, String id) {
    sql.update(REMEMBER, kind, id);
  }

  /** Lets a later import bring the asset back. */
  public void forgetAsset(String id) {
    sql.update("DELETE FROM imported WHERE kind = ? AND id = ?", ASSET, id);
  }
}
