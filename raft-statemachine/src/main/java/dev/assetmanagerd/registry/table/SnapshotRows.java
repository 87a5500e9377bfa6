package dev.assetmanagerd.registry.table;

import dev.assetmanagerd.log.v1.SnapshotRecord;
import dev.assetmanagerd.registry.model.EntryTime;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.registry.sql.Sql;
import java.util.List;
import java.util.Optional;

/**
 * The parents of snapshots, and the VMs that keep them. Below their format level, there are none.
 */
public record SnapshotRows(Sql sql, int formatLevel, long clockMillis) {
  public static final Table TABLE =
      Table.table(
          Feature.SNAPSHOTS,
          "snapshots",
          "SELECT id, vm, parent, ttl_millis, number, expires_at FROM snapshots ORDER BY id",
          "TTTIII",
          """
      CREATE TABLE snapshots (
        id TEXT NOT NULL PRIMARY KEY,
        vm TEXT NOT NULL,
        parent TEXT NOT NULL,
        ttl_millis INTEGER NOT NULL,
        number INTEGER NOT NULL,
        expires_at INTEGER NOT NULL
      ) STRICT, WITHOUT ROWID
      """,
          "CREATE INDEX snapshots_by_vm ON snapshots (vm, number, id)",
          "CREATE INDEX snapshots_by_expiry ON snapshots (expires_at, id)");

  private static final String KEPT =
      "SELECT id FROM snapshots WHERE vm = ?1 AND expires_at > ?2 ORDER BY number DESC, id DESC";

  public SnapshotRows(Sql sql, EntryTime time) {
    this(sql, time.formatLevel(), time.clockMillis());
  }

  public Optional<SnapshotRecord> find(String id) {
    return !Feature.SNAPSHOTS.isIn(formatLevel)
        ? Optional.empty()
        : sql.first(
            "SELECT vm, parent, ttl_millis, number FROM snapshots WHERE id = ?",
            row ->
                SnapshotRecord.newBuilder()
                    .setVm(row.text(1))
                    .setParent(row.text(2))
                    .setTtlMillis(row.integer(3))
                    .setNumber(row.integer(4))
                    .build(),
            id);
  }

  /** The id of a VM's newest snapshot, unless that has expired. */
  public Optional<String> newest(String vm) {
    return vm.isEmpty()
        ? Optional.empty()
        : texts(KEPT + " LIMIT 1", vm, clockMillis).stream().findAny();
  }

  /** The ids of all snapshots of a VM, the newest first. */
  public List<String> of(String vm) {
    return texts("SELECT id FROM snapshots WHERE vm = ? ORDER BY number DESC, id DESC", vm);
  }

  /** The VM that keeps a snapshot from garbage collection. */
  public Optional<String> keeper(String id) {
    return texts(
            "SELECT vm FROM snapshots WHERE id = ? AND vm <> '' AND expires_at > ?",
            id,
            clockMillis)
        .stream()
        .findAny();
  }

  public boolean hasExpired(String id) {
    return !texts("SELECT id FROM snapshots WHERE id = ? AND expires_at <= ?", id, clockMillis)
        .isEmpty();
  }

  /** The ids of expired snapshots that neither a lease nor a channel holds. */
  public List<String> deletable(int limit) {
    return texts(
        """
        SELECT s.id FROM snapshots AS s CROSS JOIN assets AS a ON a.id = s.id
        WHERE s.expires_at <= ? AND a.lease_count = 0
          AND NOT EXISTS (SELECT 1 FROM channel_assets WHERE asset_id = s.id)
        ORDER BY s.expires_at, s.id LIMIT ?
        """,
        clockMillis,
        limit);
  }

  /** Whether a snapshot waits for the cluster's clock. */
  public boolean hasDeadlines() {
    return !texts(
            "SELECT id FROM snapshots WHERE expires_at > ? AND expires_at < ? LIMIT 1",
            clockMillis,
            Long.MAX_VALUE)
        .isEmpty();
  }

  /** Says why a snapshot with these ancestors would replace the work of another host. */
  public Optional<String> conflict(String vm, List<String> ancestors) {
    return newest(vm)
        .filter(
            id ->
                !ancestors.contains(id)
                    && !ancestors.contains(
                        id + "@" + AssetRows.find(sql, id).orElseThrow().getChecksum()))
        .map(
            id ->
                "the newest snapshot of the VM \"%s\" is \"%s\", and this one does not come from it"
                    .formatted(vm, id));
  }

  /** Adds a VM's newest snapshot. The older ones expire with it, or at once beyond {@code keep}. */
  public void add(String id, SnapshotRecord record, int keep) {
    String vm = record.getVm();
    // The clock keeps the order when all snapshots of a VM were deleted, and one is undeleted
    // later.
    long next = sql.integer("SELECT coalesce(max(number), 0) + 1 FROM snapshots WHERE vm = ?", vm);
    if (!vm.isEmpty()) {
      sql.update(
          "UPDATE snapshots SET expires_at = 0 WHERE id IN (" + KEPT + " LIMIT -1 OFFSET ?3)",
          vm,
          clockMillis,
          Math.max(1, keep) - 1);
    }
    restore(id, record.toBuilder().setNumber(Math.max(next, clockMillis)).build());
  }

  /**
   * All kept snapshots of a VM expire together, so that its name never falls back to an older one.
   */
  public void restore(String id, SnapshotRecord record) {
    String vm = record.getVm();
    sql.updateOne(
        "INSERT INTO snapshots VALUES (?, ?, ?, ?, ?, ?)",
        id,
        vm,
        record.getParent(),
        record.getTtlMillis(),
        record.getNumber(),
        Long.MAX_VALUE);
    newest(vm)
        .flatMap(this::find)
        .map(SnapshotRecord::getTtlMillis)
        .ifPresent(
            ttl ->
                sql.update(
                    "UPDATE snapshots SET expires_at = ? WHERE vm = ? AND expires_at > ?",
                    ttl > 0 ? EntryTime.after(clockMillis, ttl) : Long.MAX_VALUE,
                    vm,
                    clockMillis));
  }

  public void expire(String vm) {
    sql.update("UPDATE snapshots SET expires_at = 0 WHERE vm = ?", vm);
  }

  public void remove(String id) {
    if (Feature.SNAPSHOTS.isIn(formatLevel)) {
      sql.update("DELETE FROM snapshots WHERE id = ?", id);
    }
  }

  private List<String> texts(String query, Object... arguments) {
    return Feature.SNAPSHOTS.isIn(formatLevel)
        ? sql.list(query, row -> row.text(1), arguments)
        : List.of();
  }
}
