package dev.assetmanagerd.registry.table.vm;

import com.google.common.collect.Iterables;
import com.google.common.hash.Hashing;
import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.log.v1.VmVersion;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.VmVersionVector;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.TableDefinition;

/** The {@link VmVersionVector} of each VM, and the current epoch. */
public record VmVersionVectorRows(Sql sql, int formatLevel) {
  public static final TableDefinition EPOCH =
      TableDefinition.table(
          FormatFeature.RECONCILIATION,
          "vm_epoch",
          "SELECT id, term, epoch FROM vm_epoch",
          "III",
          "CREATE TABLE vm_epoch (id INTEGER PRIMARY KEY CHECK (id = 1), term INTEGER NOT NULL, epoch INTEGER NOT NULL) STRICT");

  public static final TableDefinition TABLE =
      TableDefinition.table(
          FormatFeature.RECONCILIATION,
          "vm_ancestry",
          "SELECT name, epoch, sequence FROM vm_ancestry ORDER BY name, epoch",
          "TII",
          "CREATE TABLE vm_ancestry (name TEXT NOT NULL REFERENCES vms (name) ON DELETE CASCADE, epoch INTEGER NOT NULL, sequence INTEGER NOT NULL, PRIMARY KEY (name, epoch)) STRICT, WITHOUT ROWID",
          "INSERT INTO vm_ancestry SELECT name, 0, sequence FROM vms");

  /**
   * Starts a new epoch if this is the first log entry of its Raft term. A restored registry may
   * reach the same term number, so the epoch is a hash that also covers the entry's wall-clock time
   * and random request ids.
   */
  public void beginEpoch(LogEntry entry) {
    var hash =
        Hashing.sha256().newHasher().putLong(entry.getTerm()).putLong(entry.getWallTimeMillis());
    entry.getCommandsList().forEach(command -> hash.putUnencodedChars(command.getRequestId()));
    sql.update(
        "INSERT INTO vm_epoch VALUES (1, ?1, ?2) ON CONFLICT (id) DO UPDATE SET term = ?1, epoch = ?2 WHERE term < ?1",
        entry.getTerm(),
        hash.hash().asLong() | 1);
  }

  long epoch() {
    return sql.integer("SELECT coalesce(max(epoch), 0) FROM vm_epoch WHERE id = 1");
  }

  public VmVersionVector of(String name) {
    return new VmVersionVector(
        sql.list(
            FormatFeature.RECONCILIATION.isIn(formatLevel)
                ? "SELECT epoch, sequence FROM vm_ancestry WHERE name = ? ORDER BY sequence DESC, epoch"
                : "SELECT 0, sequence FROM vms WHERE name = ?",
            row -> VmVersionVector.version(row.integer(1), row.integer(2)),
            name));
  }

  /** Records that a VM has reached its present sequence number in the current epoch. */
  void advance(String name) {
    if (FormatFeature.RECONCILIATION.isIn(formatLevel)) {
      sql.update(
          "INSERT OR REPLACE INTO vm_ancestry SELECT name, ?, sequence FROM vms WHERE name = ?",
          epoch(),
          name);
      for (VmVersion old : Iterables.skip(of(name).versions(), VmVersionVector.MAX_EPOCHS)) {
        sql.update("DELETE FROM vm_ancestry WHERE name = ? AND epoch = ?", name, old.getEpoch());
      }
    }
  }

  /** Replaces a VM's version vector and sequence number with those of a recovery record. */
  public void replace(String name, VmVersionVector ancestry) {
    sql.update("UPDATE vms SET sequence = ? WHERE name = ?", ancestry.latest().getSequence(), name);
    sql.update("DELETE FROM vm_ancestry WHERE name = ?", name);
    for (VmVersion version : ancestry.versions()) {
      sql.update(
          "INSERT OR IGNORE INTO vm_ancestry VALUES (?, ?, ?)",
          name,
          version.getEpoch(),
          version.getSequence());
    }
  }
}
