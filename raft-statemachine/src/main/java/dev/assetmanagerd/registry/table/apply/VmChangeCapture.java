package dev.assetmanagerd.registry.table.apply;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.watch.v1.Change;
import dev.assetmanagerd.watch.v1.VmDetail;
import dev.assetmanagerd.watch.v1.VmDetail.Event;
import dev.assetmanagerd.watch.v1.VmSummary;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Finds out what log entries do to VMs, by comparing each VM before and after a command. Temporary
 * triggers announce every write to its rows, so no command can forget to report a change.
 */
final class VmChangeCapture {
  private static final int TOUCHED_MAX = 10_000;

  private final Sql sql;

  /** The VMs that the current command has written to, as they were before it. */
  private final Map<String, Optional<VmSummary>> touched = new TreeMap<>();

  private final List<Change.Builder> ofEntry = new ArrayList<>();
  private VmRows vms;
  private boolean overflown;

  VmChangeCapture(Sql sql) {
    this.sql = sql;
    this.vms = new VmRows(sql, 0, 0);
    sql.function("watch_vm", names -> touch(names.getFirst()));
  }

  /**
   * Creates the triggers if necessary. A format upgrade adds the VM tables, and rolling back its
   * transaction drops their triggers.
   */
  void reload(int formatLevel, long clockMillis) {
    vms = new VmRows(sql, formatLevel, clockMillis);
    if (FormatFeature.VMS.isIn(formatLevel)) {
      before("vm_insert", "INSERT ON vms", "NEW.name");
      before("vm_update", "UPDATE OF record, ends_at ON vms", "OLD.name");
      before("vm_delete", "DELETE ON vms", "OLD.name");
      before("save_insert", "INSERT ON snapshots", "NEW.vm");
      before("save_update", "UPDATE OF vm, number, expires_at ON snapshots", "OLD.vm");
      before("save_delete", "DELETE ON snapshots", "OLD.vm");
    }
  }

  private void before(String trigger, String write, String name) {
    sql.execute(
        "CREATE TEMP TRIGGER IF NOT EXISTS watch_%s BEFORE %s BEGIN SELECT watch_vm(%s); END"
            .formatted(trigger, write, name));
  }

  /**
   * Reports the VMs that expire as this entry advances the clock. Expiry writes no row, so no
   * trigger fires.
   */
  void beginEntry(long clockMillis, int limit, long maxBytes) {
    touched.clear();
    ofEntry.clear();
    overflown = false;
    if (FormatFeature.VMS.isIn(vms.formatLevel()) && clockMillis > vms.clockMillis()) {
      long bytes = 0;
      for (String name :
          sql.texts(
              "SELECT name FROM vms WHERE ends_at > ? AND ends_at <= ? ORDER BY ends_at, name LIMIT ?",
              vms.clockMillis(),
              clockMillis,
              limit)) {
        Optional<VmSummary> expired = summary(name);
        expired.ifPresent(vm -> removed(name, vm, Event.EVENT_EXPIRED));
        bytes += expired.map(VmSummary::getSerializedSize).orElse(0);
        if (bytes > maxBytes) {
          overflown = true;
          break;
        }
      }
    }
    vms = new VmRows(sql, vms.formatLevel(), clockMillis);
  }

  void endCommand(Command command) {
    touched.forEach((name, before) -> compare(name, before, summary(name), command));
    touched.clear();
  }

  List<Change.Builder> ofEntry() {
    return ofEntry;
  }

  /** Whether the entry has changed too many VMs to report them all. */
  boolean hasOverflown() {
    return overflown;
  }

  private void compare(
      String name, Optional<VmSummary> before, Optional<VmSummary> after, Command command) {
    if (before.equals(after)) {
      return;
    }
    if (before.map(VmSummary::getUid).equals(after.map(VmSummary::getUid))) {
      add(name, Change.Action.ACTION_CHANGED)
          .setBefore(before.orElseThrow())
          .setAfter(after.orElseThrow())
          .addAllEvents(events(before.orElseThrow(), after.orElseThrow(), command));
    } else {
      before.ifPresent(vm -> removed(name, vm, Event.EVENT_DELETED));
      after.ifPresent(vm -> added(name, vm, command));
    }
  }

  private void added(String name, VmSummary vm, Command command) {
    VmDetail.Builder detail =
        add(name, Change.Action.ACTION_ADDED).setAfter(vm).addEvents(Event.EVENT_CREATED);
    if (vm.hasOwner()) {
      detail.addEvents(Event.EVENT_CLAIMED);
    }
    if (causeOfNewHead(command) == Event.EVENT_SAVED) {
      detail.addEvents(Event.EVENT_SAVED);
    }
  }

  private void removed(String name, VmSummary vm, Event event) {
    add(name, Change.Action.ACTION_REMOVED).setBefore(vm).addEvents(event);
  }

  private VmDetail.Builder add(String name, Change.Action action) {
    Change.Builder change =
        Change.newBuilder().setKind(Change.Kind.KIND_VM).setAction(action).setId(name);
    ofEntry.add(change);
    return change.getVmBuilder();
  }

  private static List<Event> events(VmSummary before, VmSummary after, Command command) {
    List<Event> events = new ArrayList<>();
    if (!after.getHeadId().equals(before.getHeadId())) {
      events.add(causeOfNewHead(command));
    }
    if (!after.getOwnershipToken().equals(before.getOwnershipToken())) {
      events.add(after.hasOwner() ? Event.EVENT_CLAIMED : Event.EVENT_RELEASED);
      if (command.hasForceRelease()) {
        events.add(Event.EVENT_FORCED);
      } else if (command.getSyncVm().getState().getNotStarted()) {
        events.add(Event.EVENT_NOT_STARTED);
      }
    }
    if (after.getOwner().getReleasing() && !before.getOwner().getReleasing()) {
      events.add(Event.EVENT_RELEASING);
    }
    return events.isEmpty() ? List.of(Event.EVENT_UPDATED) : events;
  }

  private static Event causeOfNewHead(Command command) {
    if (!command.hasRegisterSet()) {
      return Event.EVENT_UPDATED;
    }
    RegisterSet set = command.getRegisterSet();
    if (!set.hasHead()) {
      return Event.EVENT_SAVED;
    }
    // UpdateVm and RestoreVm propose the same command, but only an update names a VM to edit.
    return set.getHead().getEdit().getName().isEmpty() ? Event.EVENT_RESTORED : Event.EVENT_UPDATED;
  }

  /** The upgrade of a cluster from below format level 8 writes every VM. */
  private void touch(String name) {
    overflown |= touched.size() >= TOUCHED_MAX;
    if (!overflown) {
      touched.computeIfAbsent(name, this::summary);
    }
  }

  /** Returns a VM's summary; empty if ListVms would not show the VM. */
  private Optional<VmSummary> summary(String name) {
    String head = vms.saves().newest(name).orElse("");
    return vms.live(name)
        .filter(vm -> !head.isEmpty() || vm.getCreatedAt() != 0)
        .map(vm -> summary(vm).setUid(VmRows.uid(name, vm)).setHeadId(head).build());
  }

  private VmSummary.Builder summary(VmRecord vm) {
    VmSummary.Builder summary =
        VmSummary.newBuilder().setOptions(vm.getOptions()).setHost(vm.getHost());
    if (!vm.hasOwner()) {
      return summary.setState(vm.getManaged() ? "free" : "published");
    }
    return summary
        .setState(vm.getOwner().getReleasing() ? "releasing" : "owned")
        .setOwner(vm.getOwner())
        .setOwnershipToken(
            FormatFeature.VM_RUNS.isIn(vms.formatLevel())
                ? OwnershipTokens.ofRun(vm.getClaim(), vm.getOwner().getRun())
                : OwnershipTokens.ofClaim(vm.getClaim()));
  }
}
