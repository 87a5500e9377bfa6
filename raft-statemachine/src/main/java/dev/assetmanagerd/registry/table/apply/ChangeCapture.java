package dev.assetmanagerd.registry.table.apply;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.StandingRows;
import dev.assetmanagerd.watch.v1.BuildDetail;
import dev.assetmanagerd.watch.v1.Change;
import dev.assetmanagerd.watch.v1.LabelsDetail;
import dev.assetmanagerd.watch.v1.LeaseDetail;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;

/**
 * Records changes to assets, leases, builds, channels and VMs for watchers. Every replica records
 * the same changes.
 *
 * <p>Temporary SQLite triggers report changed rows, so no command can forget to, and the stored
 * schema is unaffected. Commands report channels and labels themselves, because a trigger cannot
 * see a whole command's effect on them.
 */
public final class ChangeCapture {
  /**
   * The maximum number of changes per log entry. If an entry has more, all are dropped, because the
   * history kept for watchers could not hold them.
   */
  private static final int CHANGES_MAX = 50_000;

  /** Nor could it hold changes with more bytes, which large labels reach much sooner. */
  private static final long BYTES_MAX = 24L << 20;

  /**
   * The same goes for a command whose leases are on different assets with more bytes than this. It
   * writes little, but reading all those labels would hold up the writes behind it.
   */
  private static final long LEASED_BYTES_MAX = 4L << 20;

  /** The least that a label takes on the heap, besides its text. */
  private static final long LABEL_BYTES = 100;

  private static final int CACHED_BYTES_MAX = 1 << 20;

  private static final String COUNTERS =
      "SELECT lease_count, last_accessed_at FROM assets WHERE id = ?";

  // The columns that each trigger reports: the row's id, its asset's id, and further details.
  private static final String ASSET = "ROW.id, ROW.id";
  private static final String LEASE = "ROW.id, ROW.asset_id, ROW.acquired_by, ROW.session_id";
  private static final String BUILD =
      "ROW.key, ROW.asset_id, ROW.image, CASE ROW.state WHEN {BUILD_WANTED} THEN 'pending' WHEN {BUILD_COMPLETED} THEN 'completed'"
          + " WHEN {BUILD_FAILED} THEN 'failed' ELSE 'building' END, iif(ROW.state = {BUILD_COMPLETED}, 100, ROW.percent), ROW.error";

  private record RowChange(Change.Kind kind, Change.Action action, List<String> columns) {
    /** Orders changes so that an asset is added before its leases, and removed after them. */
    int rank() {
      return kind == Change.Kind.KIND_ASSET && action == Change.Action.ACTION_REMOVED
          ? Integer.MAX_VALUE
          : kind.getNumber();
    }
  }

  /**
   * Gives changes the same order on every replica, because SQLite does not promise in which order a
   * statement changes its rows.
   */
  private static final Comparator<RowChange> ORDER =
      Comparator.comparingInt(RowChange::rank)
          .thenComparing(rowChange -> rowChange.columns().getFirst());

  private final Sql sql;
  private final VmChangeCapture vms;
  private final List<RowChange> ofCommand = new ArrayList<>();
  private final List<Change.Builder> reported = new ArrayList<>();
  private final List<Change> ofEntry = new ArrayList<>();

  /**
   * Assets that the current command has both marked for deletion and purged, so their rows are
   * gone.
   */
  private final Map<String, Asset> purged = new HashMap<>();

  /**
   * Caches assets without their lease count and access time. Avoids three queries for each lease.
   */
  private final Map<String, Asset> assets = new HashMap<>();

  private BiConsumer<String, String> onLease = (_, _) -> {};
  private int cachedBytes;
  private int triggers;
  private long bytesOfEntry;
  private boolean overflown;

  public ChangeCapture(Sql sql) {
    this.sql = sql;
    this.vms = new VmChangeCapture(sql);
    watch(
        Change.Kind.KIND_ASSET,
        ASSET,
        "INSERT ON assets",
        "UPDATE OF status, location ON assets WHEN NEW.status <> {DELETING}",
        "UPDATE OF status ON assets WHEN NEW.status = {DELETING}");
    watch(
        Change.Kind.KIND_LEASE,
        LEASE,
        "INSERT ON leases",
        "UPDATE OF session_id ON leases",
        "DELETE ON leases");
    watch(
        Change.Kind.KIND_BUILD,
        BUILD,
        "INSERT ON builds",
        "UPDATE ON builds WHEN (%s) <> (%s)"
            .formatted(BUILD.replace("ROW", "OLD"), BUILD.replace("ROW", "NEW")),
        "DELETE ON builds");
  }

  private void watch(
      Change.Kind kind, String columns, String added, String changed, String removed) {
    on(added, kind, Change.Action.ACTION_ADDED, columns.replace("ROW", "NEW"));
    on(changed, kind, Change.Action.ACTION_CHANGED, columns.replace("ROW", "NEW"));
    on(removed, kind, Change.Action.ACTION_REMOVED, columns.replace("ROW", "OLD"));
  }

  private void on(String event, Change.Kind kind, Change.Action action, String columns) {
    String name = "watch_" + triggers++;
    sql.function(
        name,
        values -> {
          if (kind == Change.Kind.KIND_ASSET) {
            assets.remove(values.getFirst());
          } else if (kind == Change.Kind.KIND_LEASE && action != Change.Action.ACTION_CHANGED) {
            onLease.accept(values.get(0), values.get(1));
          }
          overflown |= ofCommand.size() + ofEntry.size() >= CHANGES_MAX;
          if (!overflown) {
            ofCommand.add(new RowChange(kind, action, values));
          }
        });
    sql.execute(
        "CREATE TEMP TRIGGER %s AFTER %s BEGIN SELECT %s(%s); END"
            .formatted(name, event, name, columns));
  }

  /** Sets who gets the id and the asset's id of each lease that begins or ends. */
  public void onLease(BiConsumer<String, String> listener) {
    onLease = listener;
  }

  /** An asset without its lease count and access time, if that needs no query. */
  public Optional<Asset> cached(String id) {
    return Optional.ofNullable(assets.get(id));
  }

  public void channel(Change.Action action, Channel channel) {
    Change.Builder change =
        Change.newBuilder()
            .setKind(Change.Kind.KIND_CHANNEL)
            .setAction(action)
            .setId(channel.getName())
            .setChannel(channel);
    asset(
            channel.hasCurrent()
                ? channel.getCurrent().getAssetId()
                : channel.getWarming().getAssetId())
        .ifPresent(change::setAsset);
    reported.add(change);
  }

  /** Reports new signatures or a new standing of an asset, because agents keep copies of them. */
  public void detailsChanged(String assetId) {
    reported.add(
        Change.newBuilder()
            .setKind(Change.Kind.KIND_ASSET)
            .setAction(Change.Action.ACTION_CHANGED)
            .setId(assetId)
            .setAsset(asset(assetId).orElseThrow()));
  }

  /** Reports that an asset's labels have changed. Call this after storing the new labels. */
  public void relabelled(Asset before) {
    assets.remove(before.getId());
    reported.add(
        Change.newBuilder()
            .setKind(Change.Kind.KIND_ASSET)
            .setAction(Change.Action.ACTION_CHANGED)
            .setId(before.getId())
            .setAsset(asset(before.getId()).orElseThrow())
            .setLabels(LabelsDetail.newBuilder().putAllBefore(before.getLabelsMap())));
  }

  /**
   * Keeps a copy of an asset, so that its changes can be reported after its row is gone. Call this
   * before purging an asset that the same command has changed.
   */
  public void purging(String assetId) {
    asset(assetId).ifPresent(asset -> purged.put(assetId, asset));
  }

  /** Collects a command's changes. Call it before the next command modifies any asset. */
  public void endCommand(Command command, StandingRows standings, long index, long wallMillis) {
    vms.endCommand(command);
    ofCommand.sort(ORDER);
    Set<String> leased = new HashSet<>();
    long leasedBytes = 0;
    for (int i = 0; i < ofCommand.size() && !overflown; i++) {
      Change.Builder change = withStanding(change(ofCommand.get(i)), standings);
      add(change, index, wallMillis);
      if (change.hasLease() && leased.add(change.getAsset().getId())) {
        leasedBytes += change.getAsset().getSerializedSize();
        overflown |= leasedBytes > LEASED_BYTES_MAX;
      }
    }
    // The command may have deleted an asset after it has changed it.
    reported.removeIf(change ->
        change.getKind() == Change.Kind.KIND_ASSET
            && AssetRows.outline(sql, change.getId())
                .filter(now -> now.getStatus() != AssetStatus.ASSET_STATUS_DELETING)
                .isEmpty());
    reported.forEach(change -> add(withStanding(change, standings), index, wallMillis));
    forgetCommand();
  }

  private static Change.Builder withStanding(Change.Builder change, StandingRows standings) {
    if (change.getKind() == Change.Kind.KIND_ASSET) {
      standings.described(change.getAsset()).ifPresent(change::setStanding);
    }
    return change;
  }

  /**
   * Appends the log entry's VM changes. They come last, so that all other changes have the same
   * positions as on an older node that does not report VMs, and a watcher can switch between nodes.
   */
  public void endEntry(long index, long wallMillis) {
    overflown |= vms.hasOverflown() || vms.ofEntry().size() >= CHANGES_MAX;
    vms.ofEntry().forEach(change -> add(change, index, wallMillis));
  }

  private void add(Change.Builder change, long index, long wallMillis) {
    if (!overflown) {
      Change built =
          change.setPosition(index + "." + (ofEntry.size() + 1)).setTimeMillis(wallMillis).build();
      ofEntry.add(built);
      bytesOfEntry += built.getSerializedSize() + LABEL_BYTES * built.getAsset().getLabelsCount();
      overflown = bytesOfEntry > BYTES_MAX;
    }
  }

  private void forgetCommand() {
    ofCommand.clear();
    reported.clear();
    purged.clear();
  }

  private Change.Builder change(RowChange rowChange) {
    List<String> columns = rowChange.columns();
    Change.Builder change =
        Change.newBuilder()
            .setKind(rowChange.kind())
            .setAction(rowChange.action())
            .setId(columns.getFirst());
    asset(columns.get(1)).ifPresent(change::setAsset);
    return switch (rowChange.kind()) {
      case KIND_LEASE ->
          change.setLease(
              LeaseDetail.newBuilder().setAcquiredBy(columns.get(2)).setSessionId(columns.get(3)));
      case KIND_BUILD ->
          change.setBuild(
              BuildDetail.newBuilder()
                  .setDockerImage(columns.get(2))
                  .setStatus(columns.get(3))
                  .setProgressPercent(Integer.parseInt(columns.get(4)))
                  .setErrorMessage(columns.get(5)));
      default -> change;
    };
  }

  /**
   * Returns the same as {@link AssetRows#find}, but reads only the lease count and access time if
   * the asset is cached. Command outcomes use the result, so the cache must drop an asset whenever
   * another field changes.
   */
  public Optional<Asset.Builder> currentAsset(String id) {
    Asset cached = assets.get(id);
    if (cached == null) {
      return AssetRows.find(sql, id);
    }
    return sql.first(
        COUNTERS,
        row -> cached.toBuilder().setReferenceCount(row.small(1)).setLastAccessedAt(row.integer(2)),
        id);
  }

  private Optional<Asset> asset(String id) {
    Asset cached = assets.getOrDefault(id, purged.get(id));
    if (cached != null) {
      return Optional.of(cached);
    }
    if (cachedBytes > CACHED_BYTES_MAX) {
      forgetAssets();
    }
    Optional<Asset> found =
        AssetRows.find(sql, id)
            .map(asset -> asset.clearReferenceCount().clearLastAccessedAt().build());
    // Do not cache a DELETING asset, because no trigger would evict it when it is purged.
    if (found.isPresent() && found.get().getStatus() != AssetStatus.ASSET_STATUS_DELETING) {
      assets.put(id, found.get());
      cachedBytes += found.get().getSerializedSize();
    }
    return found;
  }

  /**
   * Clears the asset cache and creates any missing VM triggers. Call this at startup, after a
   * rollback, and after raising the format level.
   */
  public void reload(int formatLevel, long clockMillis) {
    forgetAssets();
    vms.reload(formatLevel, clockMillis);
  }

  private void forgetAssets() {
    assets.clear();
    cachedBytes = 0;
  }

  public void beginEntry(long clockMillis) {
    vms.beginEntry(clockMillis, CHANGES_MAX, BYTES_MAX);
    forgetCommand();
    ofEntry.clear();
    bytesOfEntry = 0;
    overflown = false;
  }

  /** The changes of the last entry; empty if they were too many. */
  public Optional<List<Change>> ofEntry() {
    return overflown ? Optional.empty() : Optional.of(List.copyOf(ofEntry));
  }
}
