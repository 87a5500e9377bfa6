package dev.assetmanagerd.registry.audit;

import com.google.common.collect.ImmutableMap;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.log.v1.AuditedChange;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.apply.ChangeCapture;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;

/**
 * Finds the objects that one command changes, and adds them to its audit event. Temporary triggers
 * report the rows, so no command can forget one.
 *
 * <p>The result is part of the state hash. It must not depend on the order in which SQLite changes
 * rows, so the sets are sorted, and a full one keeps its first entries. After a release, a change
 * of the triggers needs a new format level.
 */
public final class ChangedObjects {
  /** Bounds what an event gains. A session, for example, can end any number of leases. */
  private static final int OTHERS_MAX = 1024;

  private static final int DELETED_MAX = 16_384;

  /** The files of sets have names like "memory", which tell nothing. */
  private static final String NAME_OF_NEW = "iif(NEW.type" + SetRows.NO_FILE + ", NEW.name, '')";

  private static final String NAME =
      "SELECT name FROM assets WHERE id = ? AND type" + SetRows.NO_FILE;

  /**
   * Each write, with the columns that name its objects. Leases are the most frequent writes, so the
   * triggers of {@link ChangeCapture} report them, too.
   */
  private static final ImmutableMap<String, String> WRITES =
      ImmutableMap.<String, String>builder()
          .put("INSERT ON assets", "NEW.id")
          .put("UPDATE OF status ON assets", "NEW.id")
          .put("DELETE ON deleted_assets", "OLD.id")
          .put("UPDATE OF asset_id ON uploads", "NEW.id")
          .put("INSERT ON channels", "NEW.name")
          .put("UPDATE ON channels", "NEW.name")
          .buildOrThrow();

  /** The same for writes whose last column names a VM. */
  private static final ImmutableMap<String, String> WRITES_OF_VMS =
      ImmutableMap.of(
          "INSERT ON vms", "NEW.name",
          "UPDATE OF record ON vms", "NEW.name",
          "INSERT ON snapshots", "NEW.id, NEW.vm",
          "UPDATE OF expires_at ON snapshots WHEN NEW.expires_at <= 0", "NEW.id, NEW.vm",
          "DELETE ON snapshots", "OLD.id, OLD.vm");

  private final Sql sql;
  private final ChangeCapture changes;
  private final Set<String> leases = new HashSet<>();
  private final NavigableSet<String> others = new TreeSet<>();
  private final NavigableSet<String> deleted = new TreeSet<>();
  private final NavigableSet<String> names = new TreeSet<>();
  private final NavigableSet<String> vms = new TreeSet<>();
  private boolean collecting;
  private boolean incomplete;

  ChangedObjects(Sql sql, ChangeCapture changes) {
    this.sql = sql;
    this.changes = changes;
    changes.onLease(this::addLease);
    sql.function("audit_changed", ids -> ids.forEach(this::add));
    sql.function(
        "audit_changed_vm",
        ids -> {
          add(ids.getFirst());
          addVm(ids.getLast());
        });
    sql.function(
        "audit_deleted",
        asset -> {
          add(deleted, DELETED_MAX, asset.getFirst());
          add(names, OTHERS_MAX, asset.getLast());
        });
  }

  /** Creates the triggers unless they exist. Rolling back their transaction drops them. */
  void watch() {
    int number = 0;
    for (var write : WRITES.entrySet()) {
      on(number++, write.getKey(), "audit_changed(" + write.getValue() + ")");
    }
    for (var write : WRITES_OF_VMS.entrySet()) {
      on(number++, write.getKey(), "audit_changed_vm(" + write.getValue() + ")");
    }
    on(
        number,
        "UPDATE OF status ON assets WHEN NEW.status = {DELETING}",
        "audit_deleted(NEW.id, " + NAME_OF_NEW + ")");
  }

  private void on(int number, String write, String call) {
    sql.execute(
        "CREATE TEMP TRIGGER IF NOT EXISTS audit_%d AFTER %s BEGIN SELECT %s; END"
            .formatted(number, write, call));
  }

  /** Forgets the last command. */
  void begin(boolean collect) {
    others.clear();
    leases.clear();
    deleted.clear();
    names.clear();
    vms.clear();
    incomplete = false;
    collecting = collect;
  }

  /** Adds an object that the command concerns, although it may write none of its rows. */
  public void add(String id) {
    add(others, OTHERS_MAX, id);
  }

  private void addLease(String id, String assetId) {
    if (collecting) {
      leases.add(id);
      add(id);
      add(assetId);
    }
  }

  /** Like {@link #add(String)}, for the name of a VM. */
  public void addVm(String name) {
    add(name);
    add(vms, OTHERS_MAX, name);
  }

  /** Adds the name of an asset, which may have no row any more. */
  public void addNameOf(Asset asset) {
    if (!SetRows.isFile(asset)) {
      add(names, OTHERS_MAX, asset.getName());
    }
  }

  private void add(NavigableSet<String> set, int max, String text) {
    if (collecting && !text.isEmpty() && set.add(text) && set.size() > max) {
      set.removeLast();
      incomplete = true;
    }
  }

  /** Adds all objects to the event, after those that its definition names. */
  void addTo(AuditedChange.Builder event) {
    Set<String> ids = new LinkedHashSet<>(event.getIdsList());
    ids.addAll(deleted);
    ids.addAll(others);
    for (String id : ids) {
      if (!leases.contains(id)) {
        changes
            .cached(id)
            .ifPresentOrElse(
                this::addNameOf,
                () -> sql.each(NAME, row -> add(names, OTHERS_MAX, row.text(1)), id));
      }
    }
    event
        .clearIds()
        .addAllIds(ids)
        .addAllNames(names)
        .addAllVms(vms)
        .addAllDeletedIds(deleted)
        .setIncomplete(incomplete);
  }
}
