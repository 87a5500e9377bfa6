package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;
import static dev.assetmanagerd.registry.table.TableDefinition.table;

import dev.assetmanagerd.log.v1.DeleteQuota;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.QuotaDeleted;
import dev.assetmanagerd.log.v1.QuotaReleased;
import dev.assetmanagerd.log.v1.QuotaReserved;
import dev.assetmanagerd.log.v1.QuotaSet;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.ReleaseQuota;
import dev.assetmanagerd.log.v1.ReserveQuota;
import dev.assetmanagerd.log.v1.SetQuota;
import dev.assetmanagerd.quota.v1.Subject;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.AssetSizeLimit;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.registry.table.quota.QuotaAccounting;
import dev.assetmanagerd.registry.table.quota.QuotaRow;
import dev.assetmanagerd.registry.table.quota.QuotaRows;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Sets and deletes quotas, and reserves quota for uploads. */
public record QuotaHandler(Transaction tx) {
  /**
   * Limits the number of quotas, because each new asset is checked against every quota that matches
   * callers by prefix.
   */
  public static final int QUOTAS_MAX = 1_000;

  private static final String COUNT = "SELECT count(*) FROM quotas";
  private static final String INSERT =
      "INSERT INTO quotas (kind, name, value, max_bytes, max_assets, used_bytes, used_assets)"
          + " VALUES (?, ?, ?, ?, ?, ?, ?)";
  private static final String CHANGE =
      "UPDATE quotas SET max_bytes = ?, max_assets = ? WHERE kind = ? AND name = ? AND value = ?";
  private static final String DELETE =
      "DELETE FROM quotas WHERE kind = ? AND name = ? AND value = ?";

  private static final String SUM =
      "SELECT coalesce(sum(a.size_bytes), 0), count(*) FROM assets AS a JOIN ";
  private static final String USED_BY_CALLER =
      SUM + "asset_owners AS o ON o.asset_id = a.id WHERE a.status <> {DELETING} AND ";
  private static final String USED_BY_CALLERS =
      SUM
          + "asset_owners AS o ON o.asset_id = a.id WHERE a.status <> {DELETING}"
          + " AND o.owner >= ?1 AND substr(o.owner, 1, length(?1)) = ?1";
  private static final String USED_BY_LABEL =
      SUM
          + "asset_labels AS l ON l.asset_id = a.id WHERE a.status <> {DELETING}"
          + " AND l.key = ? AND l.value = ?";

  private static final Outcome DELETED =
      Outcome.newBuilder().setQuotaDeleted(QuotaDeleted.getDefaultInstance()).build();
  private static final Outcome RELEASED =
      Outcome.newBuilder().setQuotaReleased(QuotaReleased.getDefaultInstance()).build();

  /**
   * A quota's subject is stored as (kind, name, value): (1, caller, ''), (2, prefix of callers'
   * names, '') or (3, key of a label, its value). A limit of 0 means no limit. used_bytes and
   * used_assets count the assets that are not DELETING. An upload has one reservation for each
   * quota that counts it; expires_at is on the cluster clock.
   *
   * <p>Assets of imports and automatic builds have no owner. Neither have assets from before format
   * level 3.
   */
  private static final List<TableDefinition> TABLES =
      List.of(
          table(
              FormatFeature.QUOTAS,
              "quotas",
              "SELECT kind, name, value, max_bytes, max_assets, used_bytes, used_assets FROM quotas"
                  + " ORDER BY kind, name, value",
              "ITTIIII",
              """
              CREATE TABLE quotas (
                kind INTEGER NOT NULL CHECK (kind BETWEEN 1 AND 3),
                name TEXT NOT NULL,
                value TEXT NOT NULL,
                max_bytes INTEGER NOT NULL CHECK (max_bytes >= 0),
                max_assets INTEGER NOT NULL CHECK (max_assets >= 0),
                used_bytes INTEGER NOT NULL CHECK (used_bytes >= 0),
                used_assets INTEGER NOT NULL CHECK (used_assets >= 0),
                PRIMARY KEY (kind, name, value)
              ) STRICT, WITHOUT ROWID
              """),
          table(
              FormatFeature.QUOTAS,
              "quota_reservations",
              "SELECT kind, name, value, id, bytes, expires_at FROM quota_reservations"
                  + " ORDER BY kind, name, value, id",
              "ITTTII",
              """
              CREATE TABLE quota_reservations (
                kind INTEGER NOT NULL,
                name TEXT NOT NULL,
                value TEXT NOT NULL,
                id TEXT NOT NULL,
                bytes INTEGER NOT NULL CHECK (bytes >= 0),
                expires_at INTEGER NOT NULL,
                PRIMARY KEY (kind, name, value, id),
                FOREIGN KEY (kind, name, value) REFERENCES quotas (kind, name, value) ON DELETE CASCADE
              ) STRICT, WITHOUT ROWID
              """,
              "CREATE INDEX quota_reservations_by_id ON quota_reservations (id)",
              "CREATE INDEX quota_reservations_by_expiry ON quota_reservations (expires_at, id)"),
          table(
              FormatFeature.QUOTAS,
              "asset_owners",
              "SELECT asset_id, owner FROM asset_owners ORDER BY asset_id",
              "TT",
              """
              CREATE TABLE asset_owners (
                asset_id TEXT NOT NULL PRIMARY KEY REFERENCES assets (id) ON DELETE CASCADE,
                owner TEXT NOT NULL
              ) STRICT, WITHOUT ROWID
              """,
              "CREATE INDEX asset_owners_by_owner ON asset_owners (owner, asset_id)"));

  static final RegistryFeature<QuotaHandler> FEATURE =
      new RegistryFeature<>(
          QuotaHandler::new,
          List.of(
              command(
                  SetQuota.class,
                  FormatFeature.QUOTAS,
                  AuditEventDefinition.id(command -> QuotaRow.Key.of(command.getSubject()).id()),
                  QuotaHandler::set),
              command(
                  DeleteQuota.class,
                  FormatFeature.QUOTAS,
                  AuditEventDefinition.id(command -> QuotaRow.Key.of(command.getSubject()).id()),
                  QuotaHandler::delete),
              // Only rejected reservations are audited.
              command(
                  ReserveQuota.class,
                  FormatFeature.QUOTAS,
                  AuditEventDefinition.<ReserveQuota>noIds().onSuccess((command, outcome) -> null),
                  QuotaHandler::reserve),
              command(
                  ReleaseQuota.class,
                  FormatFeature.QUOTAS,
                  AuditEventDefinition.never(),
                  QuotaHandler::release)),
          TABLES);

  /** Creates a quota or changes its limits. Existing assets are counted only on creation. */
  Outcome set(SetQuota command) {
    Outcome malformed = malformed(command.getSubject());
    if (malformed != null) {
      return malformed;
    }
    if (command.getMaxBytes() < 0) {
      return Rejections.invalid("max_bytes", command.getMaxBytes() + " is negative");
    }
    if (command.getMaxAssets() < 0) {
      return Rejections.invalid("max_assets", command.getMaxAssets() + " is negative");
    }
    QuotaRow.Key key = QuotaRow.Key.of(command.getSubject());
    QuotaRows rows = new QuotaRows(tx.sql);
    Optional<QuotaRow> present = rows.find(key);
    if (command.hasExpected()
        && (command.getExpected().getMaxBytes() != present.map(QuotaRow::maxBytes).orElse(0L)
            || command.getExpected().getMaxAssets()
                != present.map(QuotaRow::maxAssets).orElse(0L))) {
      return ExpectedObjects.changedMeanwhile("the quota of " + key);
    }
    if (present.isPresent()) {
      tx.sql.updateOne(
          CHANGE,
          command.getMaxBytes(),
          command.getMaxAssets(),
          key.kind(),
          key.name(),
          key.value());
    } else if (tx.sql.integer(COUNT) >= QUOTAS_MAX) {
      return Rejections.rejected(
          Rule.RULE_TOO_MANY_QUOTAS, "", QUOTAS_MAX + " quotas are set; delete some first");
    } else {
      insert(key, command);
    }
    return Outcome.newBuilder()
        .setQuotaSet(
            QuotaSet.newBuilder()
                .setQuota(rows.message(rows.find(key).orElseThrow(), tx.clockMillis())))
        .build();
  }

  private void insert(QuotaRow.Key key, SetQuota command) {
    QuotaRow.Amount used = used(key);
    tx.sql.updateOne(
        INSERT,
        key.kind(),
        key.name(),
        key.value(),
        command.getMaxBytes(),
        command.getMaxAssets(),
        used.bytes(),
        used.assets());
  }

  private QuotaRow.Amount used(QuotaRow.Key key) {
    return switch (key.kind()) {
      case QuotaRow.CALLER ->
          sum(
              USED_BY_CALLER + (tx.has(FormatFeature.HOSTS) ? QuotaRows.OWNED : "o.owner = ?"),
              key.name());
      case QuotaRow.CALLERS -> sum(USED_BY_CALLERS, key.name());
      default -> sum(USED_BY_LABEL, key.name(), key.value());
    };
  }

  private QuotaRow.Amount sum(String query, Object... arguments) {
    return tx.sql
        .first(query, row -> new QuotaRow.Amount(row.integer(1), row.integer(2)), arguments)
        .orElseThrow();
  }

  /** Deletes a quota and its reservations. */
  Outcome delete(DeleteQuota command) {
    Outcome malformed = malformed(command.getSubject());
    if (malformed != null) {
      return malformed;
    }
    QuotaRow.Key key = QuotaRow.Key.of(command.getSubject());
    return tx.sql.update(DELETE, key.kind(), key.name(), key.value()) == 1
        ? DELETED
        : Rejections.rejected(Rule.RULE_QUOTA_NOT_FOUND, "subject", "no quota is set for " + key);
  }

  Outcome reserve(ReserveQuota command) {
    if (command.getReservationId().isEmpty()) {
      return Rejections.invalid("reservation_id", "the reservation has no id");
    }
    if (command.getClaim().getSizeBytes() < 0) {
      return Rejections.invalid(
          "claim.size_bytes", command.getClaim().getSizeBytes() + " is negative");
    }
    if (command.getTtlMillis() <= 0) {
      return Rejections.invalid("ttl_millis", command.getTtlMillis() + " is not 1 or more");
    }
    Outcome tooLarge =
        AssetSizeLimit.refusal(
            "claim.size_bytes", command.getClaim().getSizeBytes(), tx.formatLevel());
    if (tooLarge != null) {
      return tooLarge;
    }
    QuotaAccounting.Reservation reservation = tx.quotas().reserve(command);
    Outcome refusal = reservation.refusal();
    return refusal != null
        ? refusal
        : Outcome.newBuilder()
            .setQuotaReserved(QuotaReserved.newBuilder().setReservedBytes(reservation.bytes()))
            .build();
  }

  Outcome release(ReleaseQuota command) {
    tx.quotas().release(command.getReservationId());
    return RELEASED;
  }

  private static @Nullable Outcome malformed(Subject subject) {
    return switch (subject.getKindCase()) {
      case CALLER ->
          subject.getCaller().isEmpty()
              ? Rejections.invalid("subject.caller", "the caller has no name")
              : null;
      case LABEL ->
          subject.getLabel().getKey().isEmpty()
              ? Rejections.invalid("subject.label.key", "the label has no key")
              : null;
      case KIND_NOT_SET -> Rejections.invalid("subject", "the quota has no subject");
    };
  }
}
