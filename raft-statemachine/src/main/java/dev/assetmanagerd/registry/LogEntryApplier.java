package dev.assetmanagerd.registry;

import static java.util.Objects.requireNonNull;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.IdempotencyKey;
import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection;
import dev.assetmanagerd.registry.audit.AuditTrail;
import dev.assetmanagerd.registry.command.ExpectedObjects;
import dev.assetmanagerd.registry.command.RegistryFeatures;
import dev.assetmanagerd.registry.command.ScopeRules;
import dev.assetmanagerd.registry.model.ClusterClockState;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.RegistryException;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.RegistryCounters;
import dev.assetmanagerd.registry.table.apply.ApplyProgress;
import dev.assetmanagerd.registry.table.apply.ChangeCapture;
import dev.assetmanagerd.registry.table.apply.IdempotentOutcomes;
import dev.assetmanagerd.registry.table.apply.RefusedKeys;
import dev.assetmanagerd.registry.table.lease.LeaseHostRows;
import dev.assetmanagerd.registry.table.vm.VmVersionVectorRows;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Applies log entries to the registry. The result depends only on the entry and the tables.
 *
 * <p>Every command validates before it writes, so a rejection needs no rollback and cannot affect
 * other commands in the same transaction.
 */
final class LogEntryApplier {

  private final Transaction.Writer writer;
  private final Sql sql;
  private final IdempotentOutcomes replies;
  private final AuditTrail audit;
  private final LeaseHostRows hosts;
  private final Migrations migrations;
  private final ChangeCapture changes;
  private final RegistryCounters counters = new RegistryCounters();
  private int formatLevel;

  /**
   * The last Raft term whose epoch (its unique id in recovery records) is known to be stored.
   * Avoids a query for each entry.
   */
  private long epochTerm;

  LogEntryApplier(Sql sql) {
    this.sql = sql;
    this.changes = new ChangeCapture(sql);
    this.replies = new IdempotentOutcomes(sql);
    this.audit = new AuditTrail(sql, changes);
    this.hosts = new LeaseHostRows(sql);
    this.migrations = new Migrations(sql);
    this.writer = new Transaction.Writer(sql, counters, changes, audit, this::raise);
    reload();
  }

  /** Reloads the state cached in memory, because a rollback may have made it stale. */
  void reload() {
    formatLevel = migrations.level();
    epochTerm = 0;
    audit.reload(formatLevel);
    changes.reload(formatLevel, ApplyProgress.read(sql).clock().millis());
  }

  ChangeCapture changes() {
    return changes;
  }

  /**
   * The running totals. The caller must tell them whether the transaction commits or rolls back.
   */
  RegistryCounters counters() {
    return counters;
  }

  /** The format level of the registry after what was applied so far. */
  int formatLevel() {
    return formatLevel;
  }

  /**
   * Checks that this program can apply an entry, before anything is changed.
   *
   * @return the cluster clock after the entry
   * @throws RegistryException which must stop the node: a replica that skips an entry has diverged
   */
  static ClusterClockState check(LogEntry entry, ClusterClockState clock) {
    int level = entry.getFormatLevel();
    if (level < FormatLevels.BASE || level > FormatLevels.HIGHEST) {
      throw new RegistryException(
          "the Raft log entry asks for format level %s, but this program supports only levels %d to %d"
              .formatted(Integer.toUnsignedString(level), FormatLevels.BASE, FormatLevels.HIGHEST));
    }
    for (Command command : entry.getCommandsList()) {
      if (!FormatLevels.isKnown(command)) {
        throw new RegistryException(
            "the Raft log entry holds a command of no known kind; its request id is "
                + command.getRequestId());
      }
      if (FormatLevels.neededBy(command) > level) {
        throw new RegistryException(
            "a Raft log entry of format level %d holds a command that needs level %d; its request id is %s"
                .formatted(level, FormatLevels.neededBy(command), command.getRequestId()));
      }
    }
    Optional<String> unknown = UnknownFields.in(entry);
    if (unknown.isPresent()) {
      throw new RegistryException(
          "the Raft log entry holds a field or value that this program does not know: "
              + unknown.get());
    }
    return clock.after(entry);
  }

  /**
   * Applies the commands of a checked entry, in order; one outcome each.
   *
   * @param index of the entry in the log
   */
  List<Outcome> apply(LogEntry entry, long clockMillis, long index) {
    long wallSeconds = Math.floorDiv(entry.getWallTimeMillis(), 1000L);
    List<Outcome> outcomes = new ArrayList<>(entry.getCommandsCount());
    changes.beginEntry(clockMillis);
    beginEpoch(entry);
    for (Command command : entry.getCommandsList()) {
      // Created for each command, because the previous one may have raised the format level.
      Transaction tx = new Transaction(writer, formatLevel, clockMillis, wallSeconds, command);
      audit.begin(command);
      Outcome outcome = apply(command, entry.getTerm(), tx);
      if (audit.wants(command, outcome)) {
        audit.add(
            command,
            outcome,
            requireNonNull(RegistryFeatures.typeOf(command)).eventOf(command, outcome));
      }
      changes.endCommand(command, tx.standings(), index, entry.getWallTimeMillis());
      outcomes.add(outcome);
      beginEpoch(entry); // the command may have raised the level
    }
    changes.endEntry(index, entry.getWallTimeMillis());
    audit.end(entry, clockMillis, index);
    return outcomes;
  }

  private void beginEpoch(LogEntry entry) {
    if (entry.getTerm() > epochTerm && FormatFeature.RECONCILIATION.isIn(formatLevel)) {
      new VmVersionVectorRows(sql, formatLevel).beginEpoch(entry);
      epochTerm = entry.getTerm();
    }
  }

  /** Audit events not yet saved in the progress row, or null. */
  byte @Nullable [] unsavedAuditTail() {
    return audit.unsavedTail();
  }

  private Outcome apply(Command command, long term, Transaction tx) {
    if (!command.hasIdempotency()) {
      return decide(command, term, tx);
    }
    Outcome instead = replies.replayOrReject(command.getIdempotency(), tx.clockMillis());
    if (instead != null) {
      return instead;
    }
    if (isRefused(command.getIdempotency(), tx)) {
      return Rejections.rejected(Rejection.Rule.RULE_STAMP_OUTDATED, "", RefusedKeys.OUTDATED);
    }
    Outcome outcome = decide(command, term, tx);
    replies.record(command.getIdempotency(), outcome, tx);
    return outcome;
  }

  private boolean isRefused(IdempotencyKey key, Transaction tx) {
    return key.hasStamp()
        && tx.has(FormatFeature.FINAL_REFUSALS)
        && key.getStamp() < new RefusedKeys(sql).nextStamp(key.getKey());
  }

  private Outcome decide(Command command, long term, Transaction tx) {
    if (command.getOnlyInTerm() != 0 && command.getOnlyInTerm() != term) {
      return Rejections.rejected(
          Rejection.Rule.RULE_TERM_ENDED,
          "only_in_term",
          "the term %d is over, this is term %d".formatted(command.getOnlyInTerm(), term));
    }
    Optional<Outcome> tooHigh = FormatLevels.tooHigh(command, tx.formatLevel());
    if (tooHigh.isPresent()) {
      return tooHigh.get();
    }
    Optional<Outcome> foreign =
        hosts
            .refusal(command, tx.confinedTo())
            .or(() -> ScopeRules.refusal(command, tx))
            .or(() -> tx.store().refusal(command))
            .or(() -> ExpectedObjects.refusal(command, tx));
    if (foreign.isPresent()) {
      return foreign.get();
    }
    Outcome outcome = RegistryFeatures.apply(command, tx);
    hosts.record(command, outcome);
    return outcome;
  }

  private void raise(Transaction tx, int level) {
    migrations.raise(formatLevel, level, tx.clockMillis());
    formatLevel = level;
    changes.reload(level, tx.clockMillis());
    audit.raised(level);
    // Reload only when auditing is first enabled. A later reload would lose unsaved events.
    if (!tx.has(FormatFeature.AUDIT) && FormatFeature.AUDIT.isIn(level)) {
      audit.reload(level);
    }
  }
}
