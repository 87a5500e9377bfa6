package dev.assetmanagerd.registry.table.blob;

import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.VmNote;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.model.BlobName;
import dev.assetmanagerd.registry.model.EntryContext;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.ProtobufColumns;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.registry.table.vm.RecoveryRecordRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.vm.v1.Erasure;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Records erased VMs, and the leftover blobs that erasing a VM must also delete. Empty if the
 * format level predates VMs.
 */
public record ErasureRows(Sql sql, int formatLevel, long clockMillis) {
  /** The blobs of a VM's deleted saves, and of its uploads that have not become saves. */
  public static final TableDefinition FORMER_BLOBS =
      TableDefinition.table(
          FormatFeature.VMS,
          "former_blobs",
          "SELECT location, vm FROM former_blobs ORDER BY location, vm",
          "TT",
          "CREATE TABLE former_blobs (location TEXT NOT NULL, vm TEXT NOT NULL, PRIMARY KEY (location, vm)) STRICT, WITHOUT ROWID",
          "CREATE INDEX former_blobs_by_vm ON former_blobs (vm, location)");

  public static final TableDefinition TABLE =
      TableDefinition.table(
          FormatFeature.VMS,
          "erasures",
          "SELECT number, name, clock_millis, record FROM erasures ORDER BY number",
          "ITIB",
          "CREATE TABLE erasures (number INTEGER PRIMARY KEY, name TEXT NOT NULL, clock_millis INTEGER NOT NULL, record BLOB NOT NULL) STRICT",
          "CREATE INDEX erasures_by_name ON erasures (name, number)");

  /** Limits the leftover blobs listed in a recovery record, because every save rewrites it. */
  private static final int MAX_FORMER_IN_RECORD = 1000;

  public ErasureRows(Sql sql, EntryContext time) {
    this(sql, time.formatLevel(), time.clockMillis());
  }

  private boolean exist() {
    return FormatFeature.VMS.isIn(formatLevel);
  }

  /** Records a blob that erasing the VM must delete. Does nothing if {@code vm} is empty. */
  public void addFormer(String vm, String location) {
    if (exist() && !vm.isEmpty()) {
      sql.update("INSERT OR IGNORE INTO former_blobs VALUES (?, ?)", location, vm);
    }
  }

  /** Stops tracking a blob as a leftover, because it now belongs to one of the VM's saves. */
  public void removeFormer(String vm, String location) {
    sql.update("DELETE FROM former_blobs WHERE location = ? AND vm = ?", location, vm);
  }

  void gone(String location) {
    if (exist()) {
      sql.update("DELETE FROM former_blobs WHERE location = ?", location);
    }
  }

  /** Whether the store may still hold a deleted save's blob with this checksum. */
  public boolean isFormer(String checksum) {
    return exist()
        && BlobName.isChecksum(checksum)
        && sql.first(
                "SELECT 1 FROM former_blobs WHERE location >= ?1 AND location < ?1 || '/' LIMIT 1",
                row -> true,
                new BlobName(checksum, 1).location())
            .isPresent();
  }

  /** Returns the VMs that have this blob as a leftover. */
  public List<String> formerUsers(String location) {
    return sql.list(
        "SELECT vm FROM former_blobs WHERE location = ? ORDER BY vm", row -> row.text(1), location);
  }

  public List<String> former(String vm) {
    return sql.list(
        "SELECT location FROM former_blobs WHERE vm = ? ORDER BY location", row -> row.text(1), vm);
  }

  /**
   * Lists a VM's leftover blobs for its recovery record, up to a limit. They come from expired or
   * deleted saves and unfinished uploads, and erasing the VM must delete them too.
   */
  public List<String> formerForRecord(String vm) {
    if (!FormatFeature.LASTING_ERASURE.isIn(formatLevel)) {
      return List.of();
    }
    return sql
        .list(
            """
        WITH expired AS (SELECT id FROM snapshots WHERE vm = ?1 AND +expires_at <= ?2)
        SELECT location FROM expired CROSS JOIN assets USING (id)
        UNION ALL SELECT location FROM expired CROSS JOIN set_members ON set_id = expired.id
          CROSS JOIN assets ON assets.id = asset_id WHERE +type = 7
        UNION ALL SELECT location FROM former_blobs WHERE vm = ?1
        LIMIT ?3
        """,
            row -> row.text(1),
            vm,
            clockMillis,
            MAX_FORMER_IN_RECORD)
        .stream()
        .distinct()
        .sorted()
        .toList();
  }

  private List<Erasure> of(String name) {
    return list("SELECT record FROM erasures WHERE name = ?", name);
  }

  /**
   * Whether another VM's erasure lists a blob that is still there. A recovery repeats erasures in
   * any order, so that of a fork can come while its origin still needs the blob.
   */
  public boolean isErasedByAnother(String vm, String location) {
    return othersNaming(vm, location)
        .anyMatch(
            erasure ->
                erasure.getLocationsList().contains(location)
                    || erasure.getSparedLocationsList().contains(location));
  }

  /** Returns the erasures of other VMs that list a blob as erased, spared or kept. */
  public Stream<Erasure> othersNaming(String vm, String location) {
    // Thousands of VMs can share a template's blob, so SQLite searches their records first.
    return list(
        "SELECT record FROM former_blobs CROSS JOIN erasures ON name = vm WHERE location = ?1 AND vm <> ?2 AND instr(record, CAST(?1 AS BLOB))",
        location,
        vm)
        .stream();
  }

  /** Whether an asset or a set that was created after this Unix time uses a blob. */
  public boolean hasNewerAsset(String location, long seconds) {
    return sql.first(
            "SELECT 1 FROM assets AS file INDEXED BY assets_by_location WHERE location = ?1 AND (created_at > ?2"
                + (FormatFeature.SETS.isIn(formatLevel)
                    ? " OR EXISTS (SELECT 1 FROM set_members CROSS JOIN assets ON id = set_id WHERE asset_id = file.id AND created_at > ?2)"
                    : "")
                + ") LIMIT 1",
            row -> true,
            location,
            seconds)
        .isPresent();
  }

  /** Whether a recovery record belongs to an erased VM. */
  public boolean covers(VmNote record) {
    return of(record.getName()).stream().anyMatch(erasure -> covers(erasure, record));
  }

  /**
   * Whether an erasure applies to a recovery record. The registry that erased the VM may have been
   * outdated, so the erasure also covers saves that it did not know, but not other VMs of that
   * name.
   */
  private boolean covers(Erasure erasure, VmNote record) {
    String name = record.getName();
    String uid = VmRows.uid(name, record.getRecord());
    if (!erasure.getUid().equals(uid)) {
      return covers(erasure, record.getRecord());
    }
    boolean continued =
        record.getSavesList().stream()
                .anyMatch(save -> save.getAsset().getCreatedAt() > erasure.getErasedAt())
            || new VmRows(sql, formatLevel, clockMillis)
                .live(name)
                .filter(vm -> VmRows.uid(name, vm).equals(uid))
                .isPresent();
    return !continued || covers(erasure, record.getRecord());
  }

  /** A warning if a VM still exists because it had been saved again when its erasure arrived. */
  public Optional<String> survival(String name) {
    return new VmRows(sql, formatLevel, clockMillis)
        .live(name)
        .map(vm -> VmRows.uid(name, vm))
        .filter(uid -> of(name).stream().anyMatch(erasure -> erasure.getUid().equals(uid)))
        .map(
            uid ->
                "the VM \"%s\" was erased, but has saves that the erasure did not know, so it was kept and may be damaged; to remove it, repeat \"vm delete --erase\""
                    .formatted(name));
  }

  /**
   * Whether an erasure applies to this VM. The revision alone cannot decide that, because revisions
   * restart in a new cluster.
   */
  public static boolean covers(Erasure erasure, VmRecord vm) {
    return (erasure.getUid().isEmpty()
            || erasure.getUid().equals(VmRows.uid(erasure.getName(), vm)))
        && vm.getFirstNumber() < erasure.getRevision()
        && vm.getRevision() <= erasure.getRevision()
        && vm.getCreatedAt() <= erasure.getErasedAt();
  }

  /** Numbers and stores an erasure, and prunes up to two expired ones. */
  public void add(Erasure.Builder erasure, long wallSeconds) {
    // Agents remember the last number, so a registry that was rolled back must not repeat it.
    long least = FormatFeature.LASTING_ERASURE.isIn(formatLevel) ? wallSeconds * 1000 : 0;
    long number = Math.max(least, lastNumber() + 1);
    sql.updateOne(
        "INSERT INTO erasures VALUES (?, ?, ?, ?)",
        number,
        erasure.getName(),
        clockMillis,
        ProtobufColumns.encoded(erasure.setNumber(number).build()));
    sql.update(
        "DELETE FROM erasures WHERE number IN (SELECT number FROM erasures ORDER BY number LIMIT 2) AND clock_millis < ?",
        clockMillis - RecoveryRecordRows.TOMBSTONE_MILLIS);
  }

  public long lastNumber() {
    return !exist() ? 0 : sql.integer("SELECT coalesce(max(number), 0) FROM erasures");
  }

  public List<Erasure> after(long number, int limit) {
    return list(
        "SELECT record FROM erasures WHERE number > ? ORDER BY number LIMIT ?", number, limit);
  }

  /** The erasures that the registry has added within this time, the newest first. */
  public List<Erasure> within(long millis) {
    return list(
        "SELECT record FROM erasures WHERE number > coalesce((SELECT number FROM erasures WHERE clock_millis < ? ORDER BY number DESC LIMIT 1), 0) ORDER BY number DESC",
        clockMillis - millis);
  }

  public Optional<Erasure> lastOf(String name) {
    return list("SELECT record FROM erasures WHERE name = ? ORDER BY number DESC LIMIT 1", name)
        .stream()
        .findAny();
  }

  /** Whether the VM that last had this name was erased. */
  public boolean isErased(String name, VmRecord vm) {
    // A recovery adds erasures in any order.
    return FormatFeature.LASTING_ERASURE.isIn(formatLevel)
        ? of(name).stream().anyMatch(erasure -> covers(erasure, vm))
        : lastOf(name)
            .filter(last -> vm.getDeleted() && last.getRevision() == vm.getDeletedRevision())
            .isPresent();
  }

  /** Lists the live and deleted sets that use a blob. A save is listed as {@code vm:NAME}. */
  public List<String> holders(String location, int limit) {
    List<String> holders =
        new ArrayList<>(
            sql.list(
                "SELECT DISTINCT coalesce('vm:' || nullif(s.vm, ''), set_id) FROM assets AS a INDEXED BY assets_by_location CROSS JOIN set_members ON asset_id = a.id LEFT JOIN snapshots AS s ON s.id = set_id WHERE a.location = ? LIMIT ?",
                row -> row.text(1),
                location,
                limit));
    sql.each(
        "SELECT record FROM deleted_members CROSS JOIN deleted_assets USING (number) WHERE asset_id IN (SELECT id FROM deleted_assets WHERE location = ?) LIMIT ?",
        row -> {
          DeletedRecord set = ProtobufColumns.decoded(DeletedRecord.parser(), row.bytes(1));
          holders.add(
              set.getSnapshot().getVm().isEmpty()
                  ? set.getAsset().getId()
                  : "vm:" + set.getSnapshot().getVm());
        },
        location,
        limit);
    return holders;
  }

  private List<Erasure> list(String query, Object... arguments) {
    return !exist()
        ? List.of()
        : sql.list(
            query, row -> ProtobufColumns.decoded(Erasure.parser(), row.bytes(1)), arguments);
  }
}
