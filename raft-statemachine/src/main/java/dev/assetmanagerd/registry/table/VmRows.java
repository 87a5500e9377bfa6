package dev.assetmanagerd.registry.table;

import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.sql.StoredMessages;

/** The records of VMs. Below their format level, there are none. */
public record VmRows(Sql sql, int formatLevel, long clockMillis) {
  public static final Table TABLE =
      Table.table(
          Feature.VMS,
          "vms",
          "SELECT name, record FROM vms ORDER BY name",
          "TB",
          "CREATE TABLE vms (name TEXT NOT NULL PRIMARY KEY, record BLOB NOT NULL) STRICT, WITHOUT ROWID");

  /** A name without a record gets an empty one. */
  public VmRecord get(String name) {
    return !Feature.VMS.isIn(formatLevel)
        ? VmRecord.getDefaultInstance()
        : sql.first(
                "SELECT record FROM vms WHERE name = ?",
                row -> StoredMessages.decoded(VmRecord.parser(), row.bytes(1)),
                name)
            .orElse(VmRecord.getDefaultInstance());
  }

  /** Never 0, which stands for a caller that has seen nothing. */
  public long revision(String name) {
    return Math.max(1, get(name).getRevision());
  }

  public void put(String name, VmRecord.Builder vm) {
    sql.update("INSERT OR REPLACE INTO vms VALUES (?, ?)", name, vm.build().toByteArray());
  }
}
