package dev.assetmanagerd.registry.audit;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.assetmanagerd.log.v1.AuditKept;
import dev.assetmanagerd.log.v1.AuditedChange;
import dev.assetmanagerd.log.v1.AuditedEntries;
import dev.assetmanagerd.log.v1.AuditedEntry;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.KeepAudit;
import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.RegistryException;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.apply.ChangeCapture;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Records changes by callers and refused commands, and deletes old records.
 *
 * <p>Every change runs through here, so this must be cheap. The latest events, the <i>tail</i>, are
 * kept in the progress row, which every transaction writes anyway. When the tail is large or old,
 * it moves to a new row of a table without indexes. Old events are deleted many at a time. All this
 * depends on single log entries and not on transactions, because replicas group entries
 * differently.
 *
 * <p>The tail, and the first and last number in the table, are cached in memory; {@link #reload}
 * reads them.
 */
public final class AuditTrail {
  /**
   * How far the trail may exceed its limits before pruning starts, so that deletions are batched.
   */
  public static final int SLACK_EVENTS = 256;

  public static final long SLACK_MILLIS = 1000;

  /** The recent events (the tail) move to the table at this size, or at the age below. */
  private static final int TAIL_BYTES_MAX = 2048;

  public static final long TAIL_MILLIS_MAX = 60_000;

  /**
   * Roughly the most events that are pruned per log entry. It exceeds the number that an entry can
   * add, so that pruning keeps up.
   */
  private static final int PRUNED_MAX = 2048;

  public static final String TAIL = "SELECT audit_tail FROM progress";
  private static final String ADD =
      "INSERT INTO audit_entries (last_event, clock_millis, entries) VALUES (?, ?, ?)";
  private static final String FIRST =
      "SELECT last_event, clock_millis FROM audit_entries"
          + " WHERE last_event = (SELECT min(last_event) FROM audit_entries)";
  private static final String LAST = "SELECT max(last_event) FROM audit_entries";
  private static final String FORGET =
      "DELETE FROM audit_entries WHERE last_event < ? AND (last_event <= ? OR clock_millis <= ?)";
  private static final String SET =
      "INSERT INTO audit_policy (id, retention_millis, max_events) VALUES (1, ?, ?)"
          + " ON CONFLICT (id) DO UPDATE SET retention_millis = excluded.retention_millis,"
          + " max_events = excluded.max_events";

  /** The deletions that are recorded even if no caller has asked for them. */
  private static final Set<Command.KindCase> AUTOMATIC =
      Set.of(
          Command.KindCase.MARK_DELETING,
          Command.KindCase.PURGE_DELETED,
          Command.KindCase.CONDEMN_BLOBS);

  private final Sql sql;
  private final ChangedObjects objects;

  /** Whether the format level has {@link FormatFeature#AUDITED_OBJECTS}. */
  private boolean namesObjects;

  private boolean present;
  private AuditPolicy policy = AuditPolicy.EVERYTHING;

  /** The events of the log entry that is being applied. */
  private AuditedEntry.Builder events = AuditedEntry.newBuilder();

  /** The recent events not yet moved to the table, as an encoded {@link AuditedEntries}. */
  private final ByteArrayOutputStream tail = new ByteArrayOutputStream();

  private int tailEvents;

  /** Cluster clock of the tail's first and last entry. */
  private long tailBeganMillis;

  private long tailClockMillis;
  private boolean tailSaved = true;

  /** Number of the latest event in the table; 0 when it is empty. */
  private long last;

  /** Number of the last event in the table's oldest row. */
  private long first;

  private long firstClockMillis;

  public AuditTrail(Sql sql, ChangeCapture changes) {
    this.sql = sql;
    this.objects = new ChangedObjects(sql, changes);
  }

  /**
   * Reads the state from the database: at the start, after a rollback, and after the format level
   * was raised.
   */
  public void reload(int formatLevel) {
    present = FormatFeature.AUDIT.isIn(formatLevel);
    raised(formatLevel);
    events.clear();
    clearTail();
    tailSaved = true;
    if (present) {
      policy = AuditPolicy.read(sql);
      findBounds();
      readTail(sql).getEntriesList().forEach(this::append);
      tailSaved = true;
    }
  }

  /** Reads the events not yet moved to the table. Requires format level 3 or above. */
  static AuditedEntries readTail(Sql sql) {
    return decoded(sql.first(TAIL, row -> row.bytes(1)).orElseThrow());
  }

  static AuditedEntries decoded(byte[] entries) {
    try {
      return AuditedEntries.parseFrom(entries);
    } catch (InvalidProtocolBufferException e) {
      throw new RegistryException("a piece of the audit trail cannot be read", e);
    }
  }

  private void findBounds() {
    last = sql.integer(LAST); // 0 if the table is empty, because the result is null
    if (last > 0) {
      sql.each(
          FIRST,
          row -> {
            first = row.integer(1);
            firstClockMillis = row.integer(2);
          });
    }
  }

  /** Follows a new format level, and keeps the unsaved events. */
  public void raised(int formatLevel) {
    namesObjects = FormatFeature.AUDITED_OBJECTS.isIn(formatLevel);
    if (namesObjects) {
      objects.watch();
    }
  }

  /** Call this before a command is applied. */
  public void begin(Command command) {
    objects.begin(namesObjects && records(command));
  }

  /** The objects of the command that is being applied. */
  public ChangedObjects objects() {
    return objects;
  }

  private boolean records(Command command) {
    return present
        && policy.records()
        && (command.hasOrigin() || (namesObjects && AUTOMATIC.contains(command.getKindCase())));
  }

  /** Whether the trail records events of this command. */
  public boolean wants(Command command, Outcome outcome) {
    return records(command) && !outcome.getReplayed();
  }

  /**
   * Records the event of the command that was just applied.
   *
   * @param event as its definition has built it; null for none
   */
  public void add(Command command, Outcome outcome, AuditedChange.@Nullable Builder event) {
    if (event == null) {
      return;
    }
    if (!namesObjects) {
      events.addChanges(event);
      return;
    }
    outcome.getBlobsCondemned().getLocationsList().forEach(objects::add);
    objects.addTo(event);
    if (command.hasMarkDeleting() && event.getDeletedIdsCount() > 0) {
      event.setDeletion(command.getMarkDeleting().toBuilder().clearAssetIds().clearCheck());
    }
    // The leader tries much that turns out to be needed still, and nobody has asked for that.
    if (command.hasOrigin() || (event.getRefusal().isEmpty() && event.getIdsCount() > 0)) {
      events.addChanges(event);
    }
  }

  /**
   * Adds the events of a log entry to the trail, and deletes old events if there are enough of
   * them.
   *
   * @param index log index of the entry
   */
  public void end(LogEntry entry, long clockMillis, long index) {
    if (tailEvents > 0 && tailBeganMillis + TAIL_MILLIS_MAX <= clockMillis) {
      moveTail();
    }
    if (events.getChangesCount() > 0) {
      append(
          events
              .setLogIndex(index)
              .setTimeMillis(entry.getWallTimeMillis())
              .setClockMillis(clockMillis)
              .build());
      events = AuditedEntry.newBuilder();
    }
    if (tail.size() >= TAIL_BYTES_MAX) {
      moveTail();
    }
    if (last > 0) {
      prune(clockMillis);
    }
  }

  private void append(AuditedEntry entry) {
    try {
      AuditedEntries.newBuilder().addEntries(entry).build().writeTo(tail);
    } catch (IOException e) {
      throw new IllegalStateException("writing to an array cannot fail", e);
    }
    if (tailEvents == 0) {
      tailBeganMillis = entry.getClockMillis();
    }
    tailEvents += entry.getChangesCount();
    tailClockMillis = entry.getClockMillis();
    tailSaved = false;
  }

  private void moveTail() {
    if (last == 0) {
      first = tailEvents;
      firstClockMillis = tailClockMillis;
    }
    last += tailEvents;
    sql.updateOne(ADD, last, tailClockMillis, tail.toByteArray());
    clearTail();
  }

  private void clearTail() {
    tail.reset();
    tailEvents = 0;
    tailSaved = false;
  }

  /**
   * Returns the encoded recent events for the caller to write at the end of a transaction, and
   * marks them as saved. Null if they have not changed.
   */
  public byte @Nullable [] unsavedTail() {
    if (tailSaved) {
      return null;
    }
    tailSaved = true;
    return tail.toByteArray();
  }

  private void prune(long clockMillis) {
    long surplus = last + tailEvents - policy.maxEvents();
    long due = clockMillis - policy.retentionMillis();
    if (first + SLACK_EVENTS > surplus && firstClockMillis + SLACK_MILLIS > due) {
      return;
    }
    sql.update(FORGET, first + PRUNED_MAX, surplus, due);
    findBounds();
  }

  public Outcome keep(KeepAudit command) {
    if (command.getRetentionMillis() < 0) {
      return Rejections.invalid(
          "retention_millis", command.getRetentionMillis() + " must not be negative");
    }
    if (command.getMaxEvents() < 1) {
      return Rejections.invalid("max_events", command.getMaxEvents() + " must be 1 or more");
    }
    sql.updateOne(SET, command.getRetentionMillis(), command.getMaxEvents());
    policy = new AuditPolicy(command.getRetentionMillis(), command.getMaxEvents());
    if (!policy.records()) {
      // Deleting all rows at once is cheap, because SQLite frees whole pages without reading them.
      sql.update("DELETE FROM audit_entries");
      events.clear();
      clearTail();
      last = 0;
    }
    return Outcome.newBuilder().setAuditKept(AuditKept.getDefaultInstance()).build();
  }
}
