package dev.assetmanagerd.registry.table;

import com.google.common.primitives.Longs;
import dev.assetmanagerd.log.v1.RegisterSetOrBuilder;
import dev.assetmanagerd.log.v1.SnapshotRecord;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.model.VmText;
import dev.assetmanagerd.registry.model.EntryTime;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.sql.StoredMessages;
import dev.assetmanagerd.set.v1.SnapshotDetails;
import java.util.Collections;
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

  /** record has the fields of a {@link SnapshotRecord} that the other table lacks. */
  public static final Table NOTES =
      Table.table(
          Feature.VMS,
          "snapshot_notes",
          "SELECT id, record FROM snapshot_notes ORDER BY id",
          "TB",
          "CREATE TABLE snapshot_notes (id TEXT NOT NULL PRIMARY KEY REFERENCES snapshots (id) ON DELETE CASCADE, record BLOB NOT NULL) STRICT, WITHOUT ROWID");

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
                noted(id).toBuilder()
                    .setVm(row.text(1))
                    .setParent(row.text(2))
                    .setTtlMillis(row.integer(3))
                    .setNumber(row.integer(4))
                    .build(),
            id);
  }

  private SnapshotRecord noted(String id) {
    return !Feature.VMS.isIn(formatLevel)
        ? SnapshotRecord.getDefaultInstance()
        : sql.first(
                "SELECT record FROM snapshot_notes WHERE id = ?",
                row -> StoredMessages.decoded(SnapshotRecord.parser(), row.bytes(1)),
                id)
            .orElse(SnapshotRecord.getDefaultInstance());
  }

  public VmRows vms() {
    return new VmRows(sql, formatLevel, clockMillis);
  }

  /** Empty for an asset that is no snapshot. */
  public Optional<SnapshotDetails> info(String id) {
    return find(id)
        .filter(any -> Feature.VMS.isIn(formatLevel))
        .map(
            snapshot -> {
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

  private void describeVm(String id, SnapshotRecord snapshot, SnapshotDetails.Builder info) {
    VmRecord vm = vms().get(snapshot.getVm());
    info.getVmBuilder().setName(snapshot.getVm());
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
        info.addWarnings(VmText.diverged(snapshot.getVm()));
      }
      VmRows.pending(vm)
          .forEach(save -> info.addWarnings("this passes over a pause: " + VmText.pending(save)));
    }
  }

  /** Whether a managed VM would fall back to an older save without this snapshot. */
  public boolean isHead(String id) {
    return keeper(id)
        .filter(vm -> vms().get(vm).getManaged())
        .flatMap(this::newest)
        .equals(Optional.of(id));
  }

  /** The ids of the snapshots that a VM keeps, the newest first. */
  public List<String> kept(String vm) {
    return vm.isEmpty() ? List.of() : texts(KEPT, vm, clockMillis);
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

  /** How many snapshots have expired, and are not deleted yet. */
  public long countExpired() {
    return Feature.SNAPSHOTS.isIn(formatLevel)
        ? sql.integer("SELECT count(*) FROM snapshots WHERE expires_at <= ?", clockMillis)
        : 0;
  }

  /**
   * Returns the VM that goes on without an expired snapshot. Empty if the snapshot has ended with
   * its VM.
   */
  public Optional<VmRecord> replacedIn(String id) {
    return find(id)
        .filter(snapshot -> newest(snapshot.getVm()).isPresent())
        .flatMap(
            snapshot ->
                Optional.of(vms().get(snapshot.getVm()))
                    .filter(
                        vm ->
                            snapshot.getNumber()
                                >= Math.min(vm.getFirstNumber(), vm.getDeletedRevision())));
  }

  /** Whether a snapshot waits for the cluster's clock. */
  public boolean hasDeadlines() {
    return !texts(
            "SELECT id FROM snapshots WHERE expires_at > ? AND expires_at < ? LIMIT 1",
            clockMillis,
            Long.MAX_VALUE)
        .isEmpty();
  }

  /** Says why a snapshot would replace the work of another host. */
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
    // Deleting the winner does not help a loser.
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
   * A pause from an outage may have seen no revision. Then only the VM's last snapshot can tell.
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

  /** The names by which an ancestor can mean a snapshot. */
  public List<String> names(String id) {
    String exact = id + "@" + AssetRows.find(sql, id).orElseThrow().getChecksum();
    String publication = noted(id).getPublication();
    return publication.isEmpty() ? List.of(id, exact) : List.of(id, exact, id + "@" + publication);
  }

  /**
   * The snapshots that expire when a VM gets this one. Checkpoints and the last one without doubts
   * stay.
   */
  public List<String> replacedBy(RegisterSetOrBuilder command) {
    SnapshotRecord next = command.getSnapshot();
    List<String> kept = command.hasHead() ? List.of() : kept(next.getVm());
    int keep =
        command.getClaim() == 0
            ? command.getKeep()
            : vms().get(next.getVm()).getOptions().getKeep();
    String given = command.getClaim() == 0 ? "" : vms().get(next.getVm()).getGivenSave();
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

  /** Adds a VM's newest snapshot, and returns its number. The caller sets when it expires. */
  public long append(String id, SnapshotRecord record, long leastNumber) {
    // The clock keeps the order when all snapshots of a VM were deleted, and one is undeleted
    // later.
    long number =
        Longs.max(
            leastNumber,
            clockMillis,
            sql.integer(
                "SELECT coalesce(max(number), 0) + 1 FROM snapshots WHERE vm = ?", record.getVm()));
    SnapshotRecord.Builder numbered = record.toBuilder().setNumber(number);
    if (Feature.RECONCILIATION.isIn(formatLevel) && !record.getVm().isEmpty()) {
      numbered.setOrigin(vms().notes().nextVersion(record.getVm()));
    }
    insert(id, numbered.build());
    return number;
  }

  private void insert(String id, SnapshotRecord record) {
    sql.updateOne(
        "INSERT INTO snapshots VALUES (?, ?, ?, ?, ?, ?)",
        id,
        record.getVm(),
        record.getParent(),
        record.getTtlMillis(),
        record.getNumber(),
        Long.MAX_VALUE);
    putNote(id, record.toBuilder());
  }

  private void putNote(String id, SnapshotRecord.Builder record) {
    if (Feature.VMS.isIn(formatLevel)) {
      sql.update(
          "INSERT OR REPLACE INTO snapshot_notes VALUES (?, ?)",
          id,
          StoredMessages.encoded(
              record.clearVm().clearParent().clearTtlMillis().clearNumber().build()));
    }
  }

  public void setCheckpoint(String id, String text) {
    SnapshotRecord.Builder record = noted(id).toBuilder();
    record.getNoteBuilder().setCheckpoint(text);
    putNote(id, record);
  }

  /** Lets a VM keep a snapshot as its note has it. */
  public void recover(String id, SnapshotRecord record) {
    sql.update("DELETE FROM snapshots WHERE id = ?", id);
    insert(id, record);
  }

  /** Adds an undeleted snapshot. It loses its VM if another one has that name now. */
  public void restore(String id, SnapshotRecord record) {
    String name = record.getVm();
    VmRecord vm = vms().get(name);
    boolean ofEarlierVm =
        record.getNumber() < Math.min(vm.getFirstNumber(), vm.getDeletedRevision());
    // One that was deleted before the first claim must not take the head's place.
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
    vms().notes().changed(name);
    if (!vm.getManaged()) {
      applyTtl(name);
      if (Feature.VMS.isIn(formatLevel) && !name.isEmpty()) {
        // Otherwise a later "vm undelete" would take one of them for the head.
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

  /** Lets a VM's snapshots expire by the ttl of its newest. */
  public void applyTtl(String vm) {
    newest(vm)
        .flatMap(this::find)
        .map(SnapshotRecord::getTtlMillis)
        .ifPresent(
            ttl -> keepUntil(vm, ttl > 0 ? EntryTime.after(clockMillis, ttl) : Long.MAX_VALUE));
  }

  /**
   * All kept snapshots of a VM expire together, so that its name never falls back to an older one.
   */
  void keepUntil(String vm, long end) {
    sql.update(
        "UPDATE snapshots SET expires_at = ?1 WHERE vm = ?2 AND expires_at > ?3 AND expires_at <> ?1",
        end,
        vm,
        clockMillis);
  }

  /** Lets one snapshot expire for good, or keeps it again. */
  public void setKept(String id, boolean kept) {
    sql.updateOne(
        "UPDATE snapshots SET expires_at = ? WHERE id = ?", kept ? Long.MAX_VALUE : 0, id);
  }

  /** The snapshots that have expired with their VM, and are not deleted yet. */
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
        .ifPresent(
            snapshot -> {
              Optional<VmRecord.Builder> vm = vms().find(snapshot.getVm()).map(VmRecord::toBuilder);
              if (vm.isPresent() && endedWith(snapshot.getVm()).contains(id)) {
                vm.get().putDeletedSaves(id, snapshot.getNumber());
              }
              keeper(id).ifPresent(vms().notes()::changed);
              sql.update("DELETE FROM snapshots WHERE id = ?", id);
              vm.ifPresent(record -> vms().put(snapshot.getVm(), record));
            });
  }

  private List<String> texts(String query, Object... arguments) {
    return Feature.SNAPSHOTS.isIn(formatLevel)
        ? sql.list(query, row -> row.text(1), arguments)
        : List.of();
  }
}
