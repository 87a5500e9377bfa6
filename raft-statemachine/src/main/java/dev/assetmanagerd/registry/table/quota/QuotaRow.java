package dev.assetmanagerd.registry.table.quota;

import dev.assetmanagerd.quota.v1.Label;
import dev.assetmanagerd.quota.v1.Quota;
import dev.assetmanagerd.quota.v1.Subject;
import dev.assetmanagerd.registry.sql.Row;
import org.jspecify.annotations.Nullable;

/** A quota, without its reservations. */
public record QuotaRow(Key key, long maxBytes, long maxAssets, long usedBytes, long usedAssets) {
  /** The columns to select from {@code quotas AS q}, in the order that {@link #fromRow} expects. */
  static final String COLUMNS =
      "q.kind, q.name, q.value, q.max_bytes, q.max_assets, q.used_bytes, q.used_assets";

  public static final int CALLER = 1;
  public static final int CALLERS = 2;
  static final int LABEL = 3;

  private static final String ANY_END = "*";

  /** The subject of a quota as stored. {@code QuotaHandler} documents the columns. */
  public record Key(int kind, String name, String value) {
    public static Key of(Subject subject) {
      if (subject.hasLabel()) {
        return new Key(LABEL, subject.getLabel().getKey(), subject.getLabel().getValue());
      }
      String caller = subject.getCaller();
      return caller.endsWith(ANY_END)
          ? new Key(CALLERS, caller.substring(0, caller.length() - 1), "")
          : new Key(CALLER, caller, "");
    }

    Subject subject() {
      return switch (kind) {
        case CALLER -> Subject.newBuilder().setCaller(name).build();
        case CALLERS -> Subject.newBuilder().setCaller(name + ANY_END).build();
        default ->
            Subject.newBuilder().setLabel(Label.newBuilder().setKey(name).setValue(value)).build();
      };
    }

    /** Identifies the subject in audit events. */
    public String id() {
      return switch (kind) {
        case CALLER -> name;
        case CALLERS -> name + ANY_END;
        default -> name + "=" + value;
      };
    }

    /** Describes the subject in error messages. */
    @Override
    public String toString() {
      return switch (kind) {
        case CALLER -> "caller \"" + id() + "\"";
        case CALLERS -> "callers \"" + id() + "\"";
        default -> "label \"" + id() + "\"";
      };
    }
  }

  static QuotaRow fromRow(Row row) {
    return new QuotaRow(
        new Key(row.small(1), row.text(2), row.text(3)),
        row.integer(4),
        row.integer(5),
        row.integer(6),
        row.integer(7));
  }

  /**
   * Returns a copy whose usage excludes assets about to be deleted. The credit is capped at the
   * quota's limits, because a lease could still prevent the deletion.
   */
  QuotaRow less(@Nullable Amount credit) {
    return credit == null
        ? this
        : without(
            new Amount(Math.min(maxBytes, credit.bytes()), Math.min(maxAssets, credit.assets())));
  }

  QuotaRow without(Amount deleted) {
    return new QuotaRow(
        key, maxBytes, maxAssets, usedBytes - deleted.bytes(), usedAssets - deleted.assets());
  }

  Quota message(Amount reserved) {
    return Quota.newBuilder()
        .setSubject(key.subject())
        .setMaxBytes(maxBytes)
        .setMaxAssets(maxAssets)
        .setUsedBytes(usedBytes)
        .setUsedAssets(usedAssets)
        .setReservedBytes(reserved.bytes())
        .setReservedAssets(reserved.assets())
        .build();
  }

  public record Amount(long bytes, long assets) {
    Amount plus(Amount other) {
      return new Amount(bytes + other.bytes, assets + other.assets);
    }
  }
}
