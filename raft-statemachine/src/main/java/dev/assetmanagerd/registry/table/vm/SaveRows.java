package dev.assetmanagerd.registry.table.vm;

import com.google.common.math.LongMath;
import com.google.common.primitives.Longs;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.RegisterSetOrBuilder;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.ProtobufColumns;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.set.v1.SnapshotDetails;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * Records each save's parent, VM and expiry time. The tables call saves "snapshots". Empty if the
 * format level predates them.
 */
public record SaveRows(Sql sql, int formatLevel, long clockMillis) {
  public static final TableDefinition TABLE =
      TableDefinition.table(
          FormatFeature.SNAPSHOTS,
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

  /** Stores the fields of a {@link SaveRecord} that have no column in {@code snapshots}. */
  public static final TableDefinition NOTES =
      TableDefinition.table(
          FormatFeature.VMS,
          "snapshot_notes",
          "SELECT id, record FROM snapshot_notes ORDER BY id",
          "TB",
          "CREATE TABLE snapshot_notes (id TEXT NOT NULL PRIMARY KEY REFERENCES snapshots (id) ON DELETE CASCADE, record BLOB NOT NULL) STRICT, WITHOUT ROWID");

  public static final TableDefinition UIDS =
      TableDefinition.table(
          FormatFeature.BLOB_WRITERS,
          "snapshot_uids",
          "SELECT id, uid FROM snapshots ORDER BY id",
          "TT",
          "ALTER TABLE snapshots ADD COLUMN uid TEXT NOT NULL DEFAULT ''");

  private static final String KEPT =
      "SELECT id FROM snapshots WHERE vm = ?1 AND expires_at > ?2 ORDER BY number DESC, id DESC";

  public Optional<SaveRecord> find(String id) {
    return !FormatFeature.SNAPSHOTS.isIn(formatLevel)
        ? Optional.empty()
        : sql.first(
            hasUids()
                ? "SELECT vm, parent, ttl_millis, number, uid FROM snapshots WHERE id = ?"
                : "SELECT vm, parent, ttl_millis, number, '' FROM snapshots WHERE id = ?",
            row ->
                noted(id).toBuilder()
                    .setVm(row.text(1))
                    .setParent(row.text(2))
                    .setTtlMillis(row.integer(3))
                    .setNumber(row.integer(4))
                    .setUid(row.text(5))
                    .build(),
            id);
  }

  private boolean hasUids() {
    return FormatFeature.BLOB_WRITERS.isIn(formatLevel);
  }

  private SaveRecord noted(String id) {
    return !FormatFeature.VMS.isIn(formatLevel)
        ? SaveRecord.getDefaultInstance()
        : sql.first(
                "SELECT record FROM snapshot_notes WHERE id = ?",
                row -> ProtobufColumns.decoded(SaveRecord.parser(), row.bytes(1)),
                id)
            .orElse(SaveRecord.getDefaultInstance());
  }

  public VmRows vms() {
    return new VmRows(sql, formatLevel, clockMillis);
  }

  /** Describes a save and its VM; empty if the asset is not a save. */
  public Optional<SnapshotDetails> info(String id) {
    return find(id)
        .filter(any -> FormatFeature.VMS.isIn(formatLevel))
        .map(snapshot -> {
          SnapshotDetails.Builder info =
              SnapshotDetails.newBuilder()
                  .setNote(snapshot.getNote())
                  .setPublication(snapshot.getPublication());
          if (!snapshot.getVm().isEmpty()) {
            describeVm(id, snapshot, info);
          }
          return info.build();
        });
  }

  private void describeVm(String id, SaveRecord snapshot, SnapshotDetails.Builder info) {
    VmRecord vm = vms().get(snapshot.getVm());
    info.setUid(snapshot.getUid()).getVmBuilder().setName(snapshot.getVm());
    if (snapshot.getNumber() < vm.getDeletedRevision()) {
      info.setRevision(Math.max(1, snapshot.getNumber()));
      return;
    }
    info.setRevision(Math.max(1, vm.getRevision()))
        .putAllLabels(vm.getOptions().getLabelsMap())
        .getVmBuilder()
        .setKeep(vm.getOptions().getKeep())
        .setTtlSeconds(vm.getOptions().getTtlSeconds());
    if (newest(snapshot.getVm()).equals(Optional.of(id))) {
      if (vm.getDiverged()) {
        info.addWarnings(VmLocationText.diverged(snapshot.getVm()));
      }
      VmRows.pending(vm)
          .forEach(save ->
              info.addWarnings("this passes over a pause: " + VmLocationText.pending(save)));
    }
  }

  /**
   * Whether this is the latest save of a managed VM (one that only its owner can save), so that
   * deleting it would roll the VM back.
   */
  public boolean isHead(String id) {
    return keeper(id)
        .filter(vm -> vms().get(vm).getManaged())
        .flatMap(this::newest)
        .equals(Optional.of(id));
  }

  /** Returns the ids of a VM's unexpired saves, newest first. */
  public List<String> kept(String vm) {
    return vm.isEmpty() ? List.of() : texts(KEPT, vm, clockMillis);
  }

  /** Returns the id of a VM's newest unexpired save. */
  public Optional<String> newest(String vm) {
    return vm.isEmpty()
        ? Optional.empty()
        : texts(KEPT + " LIMIT 1", vm, clockMillis).stream().findAny();
  }

  /** Returns the ids of all of a VM's saves, including expired ones, newest first. */
  public List<String> of(String vm) {
    return texts("SELECT id FROM snapshots WHERE vm = ? ORDER BY number DESC, id DESC", vm);
  }

  /** Returns the ids of the saves that one VM of a name has made, newest first. */
  public List<String> of(String vm, String uid) {
    return texts(
        "SELECT id FROM snapshots WHERE vm = ? AND uid = ? ORDER BY number DESC, id DESC", vm, uid);
  }

  /** Returns the VM that protects this save from garbage collection, if any. */
  public Optional<String> keeper(String id) {
    return texts(
            "SELECT vm FROM snapshots WHERE id = ? AND vm <> '' AND expires_at > ?",
            id,
            clockMillis)
        .stream()
        .findAny();
  }

  /** Whether an asset is a save of a VM, expired or not. */
  public boolean isOfVm(Asset asset) {
    return asset.getType() == AssetType.ASSET_TYPE_SET
        && !texts("SELECT id FROM snapshots WHERE id = ? AND vm <> ''", asset.getId()).isEmpty();
  }

  public boolean hasExpired(String id) {
    return !texts("SELECT id FROM snapshots WHERE id = ? AND expires_at <= ?", id, clockMillis)
        .isEmpty();
  }

  /** Returns the ids of expired saves that no lease or channel protects. */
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

  /** Counts the saves that have expired but are not yet deleted. */
  public long countExpired() {
    return FormatFeature.SNAPSHOTS.isIn(formatLevel)
        ? sql.integer("SELECT count(*) FROM snapshots WHERE expires_at <= ?", clockMillis)
        : 0;
  }

  /**
   * Returns the VM of an expired save if newer saves replaced it. Empty if the save expired because
   * its VM was deleted or expired.
   */
  public Optional<VmRecord> replacedIn(String id) {
    return find(id)
        .filter(snapshot -> newest(snapshot.getVm()).isPresent())
        .flatMap(snapshot ->
            Optional.of(vms().get(snapshot.getVm()))
                .filter(vm ->
                    snapshot.getNumber()
                        >= Math.min(vm.getFirstNumber(), vm.getDeletedRevision())));
  }

  /** Whether any save has an expiry time in the future, so that cluster time must advance. */
  public boolean hasDeadlines() {
    return !texts(
            "SELECT id FROM snapshots WHERE expires_at > ? AND expires_at < ? LIMIT 1",
            clockMillis,
            Long.MAX_VALUE)
        .isEmpty();
  }

  /** Returns the reason if accepting this save would overwrite another host's work. */
  public Optional<String> conflict(RegisterSetOrBuilder command) {
    String vm = command.getSnapshot().getVm();
    VmRecord record = vms().get(vm);
    if (command.getClaim() != 0) {
      return command.getClaim() != record.getClaim()
          ? Optional.of(
              "this host has lost the VM \"%s\": it was released by force, or deleted"
                  .formatted(vm))
          : Optional.of("the VM \"%s\" has a later save".formatted(vm))
              .filter(any -> command.getSaveNumber() <= record.getSaveNumber());
    }
    if (record.getManaged() && !record.getDeleted() && !command.hasHead()) {
      return Optional.of(
          "only its owner can save the VM \"%s\", with \"vm save\"; \"asset prepare\" gives a clone"
              .formatted(vm));
    }
    if (isOfDeleted(command, record)) {
      return Optional.of("this snapshot comes from a VM \"%s\" that was deleted".formatted(vm));
    }
    List<String> ancestors = command.getAncestorsList();
    Optional<String> other = newest(vm).filter(id -> Collections.disjoint(ancestors, names(id)));
    if (other.isPresent()) {
      return Optional.of(
          "the newest snapshot of the VM \"%s\" is \"%s\", and this one does not come from it"
              .formatted(vm, other.get()));
    }
    // A conflicting save stays rejected even if the save that it lost to has been deleted.
    boolean missed =
        record.getLastCount() > 0
            && !record.getDeleted()
            && command.getSeenRevision() != 0
            && command.getSeenRevision() < record.getRevision();
    return missed && Collections.disjoint(ancestors, record.getLastList())
        ? Optional.of(
            "the VM \"%s\" was paused as \"%s\" meanwhile, and this snapshot does not come from that"
                .formatted(vm, record.getLast(0)))
        : Optional.empty();
  }

  /**
   * Whether a new save comes from a VM that has since been deleted. A save made during an outage
   * may carry no revision, so its ancestors are compared with the VM's last save instead.
   */
  private static boolean isOfDeleted(RegisterSetOrBuilder command, VmRecord vm) {
    if (command.getSeenRevision() != 0) {
      return command.getSeenRevision() < vm.getDeletedRevision();
    }
    String itself =
        command.getSet().getAsset().getId() + "@" + command.getSnapshot().getPublication();
    return vm.getDeleted()
        && vm.getLastList().stream()
            .skip(1)
            .anyMatch(last -> last.equals(itself) || command.getAncestorsList().contains(last));
  }

  /** Returns the forms in which a save can appear in another save's list of ancestors. */
  public List<String> names(String id) {
    String exact = id + "@" + AssetRows.outline(sql, id).orElseThrow().getChecksum();
    String publication = noted(id).getPublication();
    return publication.isEmpty() ? List.of(id, exact) : List.of(id, exact, id + "@" + publication);
  }

  /**
   * Lists the saves that the retention policy expires when this one is added. Checkpoints are kept.
   * If the agent's validation flagged the new save as suspect, the latest unflagged save is kept
   * too.
   */
  public List<String> replacedBy(RegisterSetOrBuilder command) {
    SaveRecord next = command.getSnapshot();
    List<String> kept = command.hasHead() ? List.of() : kept(next.getVm());
    VmRecord vm = command.getClaim() == 0 ? VmRecord.getDefaultInstance() : vms().get(next.getVm());
    int keep = command.getClaim() == 0 ? command.getKeep() : vm.getOptions().getKeep();
    String given = vm.getGivenSave();
    Optional<String> sound =
        next.getNote().getDoubtsCount() == 0
            ? Optional.empty()
            : kept.stream().filter(id -> noted(id).getNote().getDoubtsCount() == 0).findFirst();
    return kept.stream()
        .filter(id -> noted(id).getNote().getCheckpoint().isEmpty())
        .skip(Math.max(1, keep) - (next.getNote().getCheckpoint().isEmpty() ? 1L : 0L))
        .filter(id -> !sound.equals(Optional.of(id)))
        .filter(id -> !id.equals(given))
        .toList();
  }

  /** Adds a VM's newest save, and returns its number. The caller sets its expiry time. */
  public long append(String id, SaveRecord record, long leastNumber) {
    // Using cluster time keeps the order even if all saves are deleted and one is undeleted later.
    long number =
        Longs.max(
            leastNumber,
            clockMillis,
            sql.integer(
                "SELECT coalesce(max(number), 0) + 1 FROM snapshots WHERE vm = ?", record.getVm()));
    SaveRecord.Builder numbered = record.toBuilder().setNumber(number);
    if (FormatFeature.RECONCILIATION.isIn(formatLevel) && !record.getVm().isEmpty()) {
      numbered.setOrigin(vms().recoveryRecords().nextVersion(record.getVm()));
    }
    insert(id, numbered.build());
    return number;
  }

  private void insert(String id, SaveRecord record) {
    sql.updateOne(
        "INSERT INTO snapshots (id, vm, parent, ttl_millis, number, expires_at) VALUES (?, ?, ?, ?, ?, ?)",
        id,
        record.getVm(),
        record.getParent(),
        record.getTtlMillis(),
        record.getNumber(),
        Long.MAX_VALUE);
    if (hasUids() && !record.getVm().isEmpty()) {
      // A save without a uid was deleted below level 11, and comes back to its own VM.
      String uid = record.getUid().isEmpty() ? vms().uid(record.getVm()) : record.getUid();
      sql.updateOne("UPDATE snapshots SET uid = ? WHERE id = ?", uid, id);
    }
    putNote(id, record.toBuilder());
  }

  private void putNote(String id, SaveRecord.Builder record) {
    if (FormatFeature.VMS.isIn(formatLevel)) {
      sql.update(
          "INSERT OR REPLACE INTO snapshot_notes VALUES (?, ?)",
          id,
          ProtobufColumns.encoded(
              record.clearVm().clearParent().clearTtlMillis().clearNumber().clearUid().build()));
    }
  }

  public void setCheckpoint(String id, String text) {
    SaveRecord.Builder record = noted(id).toBuilder();
    record.getNoteBuilder().setCheckpoint(text);
    putNote(id, record);
  }

  /** Inserts or replaces a save from a recovery record, without an expiry time. */
  public void recover(String id, SaveRecord record) {
    sql.update("DELETE FROM snapshots WHERE id = ?", id);
    insert(id, record);
  }

  /** Adds an undeleted save. It is detached from its VM if the name now belongs to another VM. */
  public void restore(String id, SaveRecord record) {
    String name = record.getVm();
    VmRecord vm = vms().get(name);
    boolean ofEarlierVm =
        record.getNumber() < Math.min(vm.getFirstNumber(), vm.getDeletedRevision());
    // A save that was deleted before the VM's first claim must not become its head.
    boolean displaces =
        vm.getManaged()
            && newest(name)
                .flatMap(this::find)
                .filter(head -> head.getNumber() < record.getNumber())
                .isPresent();
    if (ofEarlierVm || displaces) {
      insert(id, record.toBuilder().clearVm().build());
      return;
    }
    insert(id, record);
    vms().recoveryRecords().changed(name);
    if (!vm.getManaged()) {
      applyTtl(name);
      if (FormatFeature.VMS.isIn(formatLevel) && !name.isEmpty()) {
        // Mark the saves that expired with the VM as replaced. Otherwise a later "vm undelete"
        // would take one of them for the head.
        endedWith(name).forEach(ended -> setKept(ended, false));
        VmRecord.Builder back = VmRows.undeleted(vm);
        if (vm.getOptions().getKeep() == 0) { // it was deleted before VMs had records
          back.getOptionsBuilder()
              .setKeep(1)
              .setTtlSeconds(record.getTtlMillis() / 1000)
              .putAllLabels(AssetRows.find(sql, id).orElseThrow().getLabelsMap());
        }
        vms().put(name, back);
      }
    } else if (!vm.getDeleted()) {
      keepUntil(name, vm.getEndsAt());
    }
  }

  /** Sets the expiry time of a VM's saves from the TTL of the newest. */
  public void applyTtl(String vm) {
    newest(vm)
        .flatMap(this::find)
        .map(SaveRecord::getTtlMillis)
        .ifPresent(ttl ->
            keepUntil(vm, ttl > 0 ? LongMath.saturatedAdd(clockMillis, ttl) : Long.MAX_VALUE));
  }

  /**
   * Sets one expiry time for all of a VM's retained saves, so that it never falls back to an older
   * one.
   */
  void keepUntil(String vm, long end) {
    sql.update(
        "UPDATE snapshots SET expires_at = ?1 WHERE vm = ?2 AND expires_at > ?3 AND expires_at <> ?1",
        end,
        vm,
        clockMillis);
  }

  /** Either removes a save's expiry time, or expires it immediately. */
  public void setKept(String id, boolean kept) {
    sql.updateOne(
        "UPDATE snapshots SET expires_at = ? WHERE id = ?", kept ? Long.MAX_VALUE : 0, id);
  }

  /** Lists the saves that expired together with their VM, and are not yet deleted. */
  public List<String> endedWith(String vm) {
    return texts(
        "SELECT id FROM snapshots WHERE vm = ? AND +expires_at <> 0 AND +expires_at <= ?",
        vm,
        clockMillis);
  }

  public void expire(String vm) {
    sql.update("UPDATE snapshots SET expires_at = 0 WHERE vm = ?", vm);
  }

  public void remove(String id) {
    find(id)
        .ifPresent(snapshot -> {
          Optional<VmRecord.Builder> vm = vms().find(snapshot.getVm()).map(VmRecord::toBuilder);
          if (vm.isPresent() && endedWith(snapshot.getVm()).contains(id)) {
            vm.get().putDeletedSaves(id, snapshot.getNumber());
          }
          keeper(id).ifPresent(vms().recoveryRecords()::changed);
          sql.update("DELETE FROM snapshots WHERE id = ?", id);
          vm.ifPresent(record -> vms().put(snapshot.getVm(), record));
        });
  }

  private List<String> texts(String query, Object... arguments) {
    return FormatFeature.SNAPSHOTS.isIn(formatLevel) ? sql.texts(query, arguments) : List.of();
  }
}
