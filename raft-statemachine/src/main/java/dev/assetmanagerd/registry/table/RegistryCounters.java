package dev.assetmanagerd.registry.table;

import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.registry.model.LogPosition;
import dev.assetmanagerd.registry.model.RegistryEventCounts;
import dev.assetmanagerd.registry.sql.Sql;
import java.util.Arrays;

/**
 * Keeps running counts of assets and leases, so that totals are known without scanning tables.
 *
 * <p>The counts are changes since the database was opened; {@code RegistryDatabase.totals} adds the
 * initial values. One thread writes, and any thread may read.
 */
public final class RegistryCounters {
  private static final int TYPES = AssetType.values().length - 1; // without UNRECOGNIZED
  private static final int STATUSES = AssetStatus.values().length - 1;
  private static final int ASSETS = 0;
  private static final int BYTES = TYPES * STATUSES;
  private static final int LEASES = 2 * BYTES;
  private static final int GRANTED = LEASES + 1;
  private static final int EXPIRED = LEASES + 2;
  private static final int RELEASED = LEASES + 3;
  private static final int COMPLETED = LEASES + 4;
  private static final int FAILED = LEASES + 5;
  private static final int LENGTH = LEASES + 6;

  private final long[] values = new long[LENGTH];
  private volatile Counted committed = new Counted(LogPosition.NONE, values.clone());

  /** The counts at one log position. Immutable. */
  public static final class Counted {
    private final LogPosition applied;
    private final long[] values;

    private Counted(LogPosition applied, long[] values) {
      this.applied = applied;
      this.values = values;
    }

    public LogPosition applied() {
      return applied;
    }

    public Counted plus(Counted other) {
      long[] sum = new long[LENGTH];
      Arrays.setAll(sum, i -> values[i] + other.values[i]);
      return new Counted(applied, sum);
    }

    /** The counts before the changes in {@code since}. */
    public Counted before(Counted since) {
      long[] difference = new long[LENGTH];
      Arrays.setAll(difference, i -> i <= LEASES ? values[i] - since.values[i] : 0);
      return new Counted(applied, difference);
    }

    public long assets(AssetType type, AssetStatus status) {
      return values[ASSETS + cell(type.getNumber(), status.getNumber())];
    }

    public long bytes(AssetType type, AssetStatus status) {
      return values[BYTES + cell(type.getNumber(), status.getNumber())];
    }

    public long leases() {
      return values[LEASES];
    }

    public RegistryEventCounts events() {
      return new RegistryEventCounts(
          values[GRANTED], values[EXPIRED], values[RELEASED], values[COMPLETED], values[FAILED]);
    }
  }

  /** Counts all assets and leases by scanning their tables. */
  public static Counted read(Sql sql, LogPosition applied) {
    RegistryCounters counters = new RegistryCounters();
    sql.each(
        "SELECT type, status, count(*), sum(size_bytes) FROM assets GROUP BY type, status",
        row -> counters.add(row.small(1), row.small(2), row.integer(3), row.integer(4)));
    counters.values[LEASES] = sql.integer("SELECT count(*) FROM leases");
    return new Counted(applied, counters.values);
  }

  /** The counts at the last committed transaction. */
  public Counted committed() {
    return committed;
  }

  /** Publishes the changes of a committed transaction. */
  public void commit(LogPosition applied) {
    committed = new Counted(applied, values.clone());
  }

  /** Discards the changes of a transaction. */
  public void rollback() {
    System.arraycopy(committed.values, 0, values, 0, LENGTH);
  }

  public void assetAdded(int type, int status, long sizeBytes) {
    add(type, status, 1, sizeBytes);
  }

  public void assetRemoved(int type, int status, long sizeBytes) {
    add(type, status, -1, -sizeBytes);
  }

  public void assetMoved(int type, int fromStatus, int toStatus, long sizeBytes) {
    assetRemoved(type, fromStatus, sizeBytes);
    assetAdded(type, toStatus, sizeBytes);
  }

  public void leaseGranted() {
    values[LEASES]++;
    values[GRANTED]++;
  }

  /** Counts an imported lease, which is not reported as granted. */
  public void leaseRestored() {
    values[LEASES]++;
  }

  public void leasesExpired(long count) {
    values[LEASES] -= count;
    values[EXPIRED] += count;
  }

  public void leasesReleased(long count) {
    values[LEASES] -= count;
    values[RELEASED] += count;
  }

  /** Counts a build that has completed or failed. Ignores other states. */
  public void buildMoved(Build.State state) {
    if (state == Build.State.STATE_COMPLETED) {
      values[COMPLETED]++;
    } else if (state == Build.State.STATE_FAILED) {
      values[FAILED]++;
    }
  }

  private void add(int type, int status, long assets, long bytes) {
    int cell = cell(type, status);
    values[ASSETS + cell] += assets;
    values[BYTES + cell] += bytes;
  }

  /**
   * Returns the array offset for a type and status. Values that only newer versions know count as
   * unspecified.
   */
  private static int cell(int type, int status) {
    int knownType = type < TYPES ? type : 0;
    int knownStatus = status < STATUSES ? status : 0;
    return knownType * STATUSES + knownStatus;
  }
}
