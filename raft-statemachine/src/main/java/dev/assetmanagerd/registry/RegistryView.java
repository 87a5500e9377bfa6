package dev.assetmanagerd.registry;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.Backup;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.IdempotencyKey;
import dev.assetmanagerd.log.v1.ImportAssets;
import dev.assetmanagerd.log.v1.ImportLeases;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.PullOrder;
import dev.assetmanagerd.log.v1.RegisterSetOrBuilder;
import dev.assetmanagerd.log.v1.SetMember;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.quota.v1.Quota;
import dev.assetmanagerd.registry.audit.AuditPolicy;
import dev.assetmanagerd.registry.audit.AuditSearch;
import dev.assetmanagerd.registry.command.ErasedVms;
import dev.assetmanagerd.registry.command.ImportPreviews;
import dev.assetmanagerd.registry.command.SignatureHandler;
import dev.assetmanagerd.registry.model.AssetPage;
import dev.assetmanagerd.registry.model.AuditPage;
import dev.assetmanagerd.registry.model.AuditQuery;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.IdleThreshold;
import dev.assetmanagerd.registry.model.ImportPreview;
import dev.assetmanagerd.registry.model.LogPosition;
import dev.assetmanagerd.registry.model.RegistryCounts;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.sql.Visibility;
import dev.assetmanagerd.registry.table.AssetLastUse;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.BuildRows;
import dev.assetmanagerd.registry.table.ChannelRows;
import dev.assetmanagerd.registry.table.GarbageCandidates;
import dev.assetmanagerd.registry.table.LabelRows;
import dev.assetmanagerd.registry.table.PullRows;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.apply.ApplyProgress;
import dev.assetmanagerd.registry.table.apply.IdempotentOutcomes;
import dev.assetmanagerd.registry.table.apply.RefusedKeys;
import dev.assetmanagerd.registry.table.blob.BackupRows;
import dev.assetmanagerd.registry.table.blob.BlobQueries;
import dev.assetmanagerd.registry.table.blob.DeletedAssetRows;
import dev.assetmanagerd.registry.table.blob.DigestRows;
import dev.assetmanagerd.registry.table.blob.ErasureRows;
import dev.assetmanagerd.registry.table.blob.StoreRows;
import dev.assetmanagerd.registry.table.blob.UploadRows;
import dev.assetmanagerd.registry.table.lease.LeaseHostRows;
import dev.assetmanagerd.registry.table.lease.LeaseQueries;
import dev.assetmanagerd.registry.table.quota.QuotaRows;
import dev.assetmanagerd.registry.table.search.AssetListing;
import dev.assetmanagerd.registry.table.search.ConsoleQueries;
import dev.assetmanagerd.registry.table.search.QueryResults;
import dev.assetmanagerd.registry.table.vm.HostVmPermissions;
import dev.assetmanagerd.registry.table.vm.RecoveryRecordRows;
import dev.assetmanagerd.registry.table.vm.SaveRows;
import dev.assetmanagerd.registry.table.vm.ScopeVisibility;
import dev.assetmanagerd.registry.transaction.Tables;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The registry at one log position. All calls see the same snapshot, while the writer continues.
 *
 * <p>Only valid in the callback that receives it, on that thread. Throws {@code RegistryException}
 * if the database fails.
 */
public final class RegistryView {
  /**
   * Unfinished work in the cluster.
   *
   * @param builds builds that are neither completed nor failed
   * @param oldestBuildAt when the oldest of them was requested, Unix seconds; 0 if there is none
   * @param uploads resumable uploads that are open
   */
  public record Unfinished(long builds, long oldestBuildAt, long uploads) {}

  private static final String ANY_ASSET = "SELECT 1 FROM assets LIMIT 1";
  private static final String ANY_IMPORT = "SELECT 1 FROM imported LIMIT 1";
  private static final String CHECKSUM = "SELECT 1 FROM assets WHERE checksum = ? LIMIT 1";
  private static final String AVAILABLE =
      "SELECT id FROM assets INDEXED BY assets_by_checksum WHERE checksum = ? AND status = ? LIMIT 1";
  private static final String SAME_CONTENT =
      "SELECT id FROM assets INDEXED BY assets_by_checksum WHERE checksum = ? AND name = ? AND type = ? AND backend = ? AND status IN ({AVAILABLE}, {ERROR}) ORDER BY created_at DESC, id DESC";
  private static final String DEADLINE =
      "SELECT 1 WHERE EXISTS (SELECT 1 FROM leases WHERE expires_at IS NOT NULL)"
          + " OR EXISTS (SELECT 1 FROM sessions)";

  private static final String UNFINISHED_BUILDS =
      "SELECT count(*) FROM builds INDEXED BY builds_unfinished WHERE state < {BUILD_COMPLETED}";
  private static final String OLDEST_BUILD =
      "SELECT coalesce(min(requested_at), 0) FROM builds INDEXED BY builds_unfinished"
          + " WHERE state < {BUILD_COMPLETED}";
  private static final String OPEN_UPLOADS =
      "SELECT count(*) FROM uploads INDEXED BY uploads_open WHERE asset_id = '' AND expires_at > ?";

  private static final String LARGEST_LABELS =
      "SELECT max(bytes) FROM (SELECT sum(octet_length(key) + octet_length(value) + 8) AS bytes"
          + " FROM asset_labels GROUP BY asset_id)";
  private static final String LARGEST_VM = "SELECT max(length(record)) FROM vms";

  private final Sql sql;
  private final ApplyProgress progress;
  private boolean closed;
  private Visibility visibility = Visibility.ALL;

  /**
   * Creates a view on a connection that has begun a read transaction. The first read, made here,
   * fixes the snapshot that the view sees.
   */
  RegistryView(Sql sql) {
    this.sql = sql;
    this.progress = ApplyProgress.read(sql);
  }

  /**
   * Refuses further calls, because the transaction has ended, and they would see another snapshot.
   */
  void close() {
    closed = true;
  }

  private Sql open() {
    if (closed) {
      throw new IllegalStateException("the view was used after its read had ended");
    }
    return sql;
  }

  /**
   * Returns the context that query classes need. It, and the query objects returned by the methods
   * below, are valid only as long as this view.
   */
  public Tables context() {
    return new Tables(open(), formatLevel(), progress.clusterTimeMillis());
  }

  /**
   * Leaves the VMs of other hosts out of all lists and totals of this view.
   *
   * @param host empty for a caller that has no VMs
   */
  public void confineTo(String host) {
    visibility = new HostVmPermissions(context(), host);
  }

  /**
   * Leaves what is outside a scope out of all lists and totals of this view, and makes {@link
   * #asset} find nothing there.
   */
  public void limitTo(AccessScope scope) {
    visibility = new ScopeVisibility(context(), scope);
  }

  /** False if this view is limited to a scope that may not read the asset. */
  public boolean isInScope(Asset asset) {
    return !(visibility instanceof ScopeVisibility scoped) || scoped.reads(asset);
  }

  public Visibility visibility() {
    return visibility;
  }

  /**
   * Whether an asset, which may be deleted, is a save or a file of one that a caller may not see.
   */
  public boolean hides(Asset asset, Visibility from) {
    boolean isSet = asset.getType() == AssetType.ASSET_TYPE_SET;
    if (from.equals(Visibility.ALL)
        || (!isSet && asset.getType() != AssetType.ASSET_TYPE_SNAPSHOT_FILE)) {
      return false;
    }
    if (AssetRows.outline(open(), asset.getId())
        .filter(live -> live.getStatus() != AssetStatus.ASSET_STATUS_DELETING)
        .isPresent()) {
      return from.hides(asset.getId());
    }
    if (!isSet) {
      return true;
    }
    // An image can have the same manifest as a VM, so the checksum decides only without a record.
    SetMember set =
        SetMember.newBuilder().setAssetId(asset.getId()).setChecksum(asset.getChecksum()).build();
    return (has(FormatFeature.UNDELETE)
            ? deleted().deletion(set)
            : Optional.<DeletedAssetRows.Deletion>empty())
        .map(deletion -> deletion.record().hasSnapshot() || hasSaveFile(deletion.record()))
        .orElseGet(() -> erasures().isFormer(asset.getChecksum()));
  }

  /** Snapshots from below format level 7 have only the type of their files to show for it. */
  private boolean hasSaveFile(DeletedRecord set) {
    return set.getMembersList().stream()
        .flatMap(member ->
            AssetRows.withoutLabels(open(), member.getAssetId())
                .or(() -> deleted().deletion(member).map(file -> file.record().getAsset()))
                .stream())
        .anyMatch(file -> file.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE);
  }

  public LeaseQueries leases() {
    return new LeaseQueries(context(), visibility);
  }

  public BlobQueries blobs() {
    return new BlobQueries(context());
  }

  public DigestRows digests() {
    return context().digests();
  }

  public SetRows sets() {
    return context().sets();
  }

  public SaveRows saves() {
    return context().saves();
  }

  public RecoveryRecordRows recoveryRecords() {
    return context().recoveryRecords();
  }

  public ErasedVms erasedVms() {
    return new ErasedVms(context());
  }

  public ErasureRows erasures() {
    return context().erasures();
  }

  /**
   * Returns a rejection if these assets would exceed a quota even after replaced saves are deleted.
   * Agents use the result to choose which layers to merge, so it must not depend on whether the
   * leader has deleted those saves yet.
   */
  public Optional<Outcome> quotaRefusal(Map<Asset, String> owners, RegisterSetOrBuilder set) {

    return Optional.ofNullable(context().quotas().lastingRefusal(owners, set));
  }

  public StoreRows store() {
    return context().store();
  }

  public UploadRows uploads() {
    return context().uploads();
  }

  public BuildRows builds() {
    return new BuildRows(open());
  }

  /** Returns the aggregate queries that the web console uses. */
  public ConsoleQueries consoleQueries() {
    return new ConsoleQueries(open(), visibility);
  }

  public ChannelRows channels() {
    return context().channels();
  }

  /** The assets that can be undeleted. */
  public DeletedAssetRows deleted() {
    return context().deleted();
  }

  /** How often the labels of an asset have changed. */
  public long labelRevision(String assetId) {
    return LabelRows.revision(context(), assetId);
  }

  /** The signatures of an asset, in the order in which they were added. */
  public List<ByteString> signatures(String assetId) {
    return has(FormatFeature.SIGNATURES) ? SignatureHandler.of(open(), assetId) : List.of();
  }

  /** The last log entry in this view. */
  public LogPosition applied() {
    return progress.applied();
  }

  /** The registry's format level; see {@link FormatLevels}. */
  public int formatLevel() {
    return Migrations.level(open());
  }

  /** Whether the registry's format level has a feature. */
  public boolean has(FormatFeature feature) {
    return feature.isIn(formatLevel());
  }

  /**
   * Returns a sorted list with two kinds of entry: {@code lineage/nodeId} for each member that has
   * taken part in Raft, and the log index offset of each restored cluster. Empty below format level
   * 3.
   */
  public List<String> recordedMembers() {
    return !has(FormatFeature.MEMBER_NOTES)
        ? List.of()
        : open().texts("SELECT id FROM noted_members ORDER BY id");
  }

  /** The cluster clock in milliseconds. */
  public long clusterTimeMillis() {
    return progress.clusterTimeMillis();
  }

  /** An asset of any status, including DELETING. */
  public Optional<Asset> asset(String id) {
    return AssetRows.find(open(), id).map(Asset.Builder::build).filter(this::isInScope);
  }

  /** The existing assets among these ids, including DELETING ones. Stops when a page is full. */
  public List<Asset> assets(Collection<String> ids) {
    return AssetRows.page(open(), ids).stream().filter(this::isInScope).toList();
  }

  /**
   * A page of a listing. The cost depends neither on the number of assets nor on the page's
   * position. But assets that have the query's rarest label and not the others are skipped one by
   * one, so the query is slow if there are many of them.
   *
   * @throws IllegalArgumentException if the query has more than 64 labels
   */
  public AssetPage list(AssetQuery query) {
    return list(query, AssetFilter.getDefaultInstance());
  }

  /** The answer of QueryAssets to a caller on any host. */
  public AssetPage found(AssetQuery query) {
    return results().page(query, "");
  }

  public QueryResults results() {
    return new QueryResults(context(), visibility);
  }

  /** Lists the assets of a query that also meet the further conditions of its filter. */
  public AssetPage list(AssetQuery query, AssetFilter filter) {
    return new AssetListing(open(), visibility.among(query.labels()), filter).page(query);
  }

  /**
   * Idle AVAILABLE and ERROR assets without a lease or a channel, sorted by id. Reads the assets in
   * this order until it has found enough, so a call that finds few may read many. If each call
   * continues after the last result, a whole collection reads all assets once.
   *
   * <p>Dry runs use this, too. A real run first ends expired leases, which counts as use. So an
   * asset with an expired lease is only included if no idle time is required.
   *
   * @param after the last result of the call before; null to start
   * @param limit maximum number of assets; large ones fill the page earlier
   */
  public List<Asset> collectable(IdleThreshold idle, @Nullable Asset after, int limit) {
    return GarbageCandidates.page(
        open(), idle, after, progress.clusterTimeMillis(), formatLevel(), limit);
  }

  /** Whether there are assets for which {@link #isIdle} uses the cluster clock. */
  public boolean measuresIdleness() {
    return has(FormatFeature.ASSET_USE) && open().exists(ANY_ASSET);
  }

  /**
   * Whether an asset has been unused for the period of {@code idle}, ignoring leases. Either the
   * whole period must have passed in cluster time, or half of it in cluster time and all of it on
   * the wall clock. The wall clock alone is not trusted.
   *
   * @param asset from this view
   */
  public boolean isIdle(Asset asset, IdleThreshold idle) {
    return !has(FormatFeature.ASSET_USE)
        ? asset.getLastAccessedAt() < idle.lastAccessedBefore()
        : AssetLastUse.isIdle(open(), asset.getId(), idle, progress.clusterTimeMillis());
  }

  /** Whether rows of a single-node daemon were imported. */
  public boolean hasImports() {
    return has(FormatFeature.IMPORTS) && open().exists(ANY_IMPORT);
  }

  /**
   * Finds visible ids with this prefix and suffix among assets, deleted assets, leases and
   * sessions.
   */
  public List<String> ids(String prefix, String suffix, int limit) {
    String deleted = !has(FormatFeature.UNDELETE) ? "" : " UNION ALL SELECT id FROM deleted_assets";
    List<String> ids = new ArrayList<>();
    var _ =
        open()
            .any(
                idsQuery(deleted),
                row -> !hidesId(row.text(1)) && ids.add(row.text(1)) && ids.size() >= limit,
                prefix,
                suffix);
    return ids;
  }

  private boolean hidesId(String id) {
    return !visibility.equals(Visibility.ALL)
        && (visibility.hides(id)
            || leases().find(id).filter(lease -> visibility.hides(lease.getAssetId())).isPresent()
            || deleted()
                .find(id, 0)
                .filter(found -> hides(found.getAsset(), visibility))
                .isPresent());
  }

  /** Whether any asset has this checksum. */
  public boolean hasContent(String checksum) {
    return open().exists(CHECKSUM, checksum);
  }

  /** Returns the {@code asset pull} request stored for a build; empty for an automatic build. */
  public Optional<PullOrder> pull(String buildKey) {
    return PullRows.order(open(), buildKey, formatLevel());
  }

  /** The metadata.json of an image that the leader has built, or the manifest of a set. */
  public Optional<ByteString> metadata(String assetId) {
    return PullRows.metadata(open(), assetId, formatLevel());
  }

  /** The newest AVAILABLE assets with this source_image. Below level 11, reads all assets. */
  public List<Asset> madeFrom(String sourceImage, int limit) {
    String query =
        "SELECT id FROM assets %s WHERE source_image = ? AND source_image <> '' AND status = {AVAILABLE} ORDER BY created_at DESC, id DESC LIMIT ?"
            .formatted(
                has(FormatFeature.BOUNDED_WORK) ? "INDEXED BY assets_by_source" : "NOT INDEXED");
    return open().texts(query, sourceImage, limit).stream()
        .flatMap(id -> asset(id).stream())
        .toList();
  }

  /** Like {@link #madeFrom}, for all sources that begin with a prefix. */
  public List<Asset> madeFromPrefix(String prefix, int limit) {
    String query =
        "SELECT id FROM assets %s WHERE source_image >= ?1 AND source_image < ?1 || char(1114111) AND source_image <> '' AND status = {AVAILABLE} ORDER BY created_at DESC, id DESC LIMIT ?2"
            .formatted(
                has(FormatFeature.BOUNDED_WORK) ? "INDEXED BY assets_by_source" : "NOT INDEXED");
    return open().texts(query, prefix, limit).stream().flatMap(id -> asset(id).stream()).toList();
  }

  /** The ids of the assets that callers have leased through a host's agent. */
  public List<String> leasedBy(String host, int limit) {
    return has(FormatFeature.HOSTS)
        ? new LeaseHostRows(open()).leasedAssets(host, limit)
        : List.of();
  }

  /** The newest asset in the same store that equals this one in bytes, name, type and labels. */
  public Optional<Asset> equalTo(Asset wanted) {
    List<Asset> equal = new ArrayList<>();
    var _ =
        open()
            .any(
                SAME_CONTENT,
                row ->
                    asset(row.text(1))
                        .filter(asset -> asset.getLabelsMap().equals(wanted.getLabelsMap()))
                        .map(equal::add)
                        .isPresent(),
                wanted.getChecksum(),
                wanted.getName(),
                wanted.getTypeValue(),
                wanted.getBackendValue());
    return equal.stream().findFirst();
  }

  /** Finds an AVAILABLE asset with this checksum. */
  public Optional<Asset> availableWith(String checksum) {
    return open()
        .first(AVAILABLE, row -> row.text(1), checksum, AssetStatus.ASSET_STATUS_AVAILABLE_VALUE)
        .flatMap(this::asset);
  }

  /** Whether anything can expire, so that the cluster clock must advance. */
  public boolean hasDeadlines() {
    return saves().hasDeadlines()
        || open().exists(DEADLINE)
        || uploads().any()
        || deleted().firstEnd().isPresent()
        || !channels().warming().isEmpty()
        || !context().imageNames().warming().isEmpty()
        || (has(FormatFeature.QUOTAS) && new QuotaRows(sql).anyReserved())
        || blobs().hasDeadlines();
  }

  /**
   * Looks up an idempotency key. Returns the original outcome, marked as replayed, or a rejection
   * if the key was used for another request. Empty if the key is new.
   */
  public Optional<Outcome> reply(IdempotencyKey key) {
    return Optional.ofNullable(
        new IdempotentOutcomes(open()).replayOrReject(key, progress.clusterTimeMillis()));
  }

  /** The lowest stamp that an idempotency key accepts; empty if the format level has no stamps. */
  public OptionalLong nextStamp(String key) {
    return has(FormatFeature.FINAL_REFUSALS)
        ? OptionalLong.of(new RefusedKeys(open()).nextStamp(key))
        : OptionalLong.empty();
  }

  /** The outcome of the command that had this idempotency key, whatever its request was. */
  public Optional<Outcome> outcomeOfKey(String key) {
    return new IdempotentOutcomes(open()).outcome(key, progress.clusterTimeMillis());
  }

  /**
   * The result that importing each of these assets alone would have. The registry must be at format
   * level 3 or above.
   */
  public ImportPreview previewImport(ImportAssets command) {
    return new ImportPreviews(context()).of(command);
  }

  /**
   * The result that importing each of these leases alone would have. The registry must be at format
   * level 3 or above.
   *
   * @param planned ids of assets that are treated as AVAILABLE although they do not exist yet
   */
  public ImportPreview previewImport(ImportLeases command, Predicate<String> planned) {
    return new ImportPreviews(context()).of(command, planned);
  }

  /** All backups, the earliest first. Their number is limited. */
  public List<Backup> backups() {
    return !has(FormatFeature.BACKUPS) ? List.of() : new BackupRows(open()).all();
  }

  /** Whether there is a backup, or a blob that is kept for one. */
  public boolean backupsToTend() {
    return has(FormatFeature.BACKUPS) && new BackupRows(open()).anything();
  }

  /** Events of the audit trail, the latest first; empty below format level 3. */
  public AuditPage auditEvents(AuditQuery query) {
    return !has(FormatFeature.AUDIT)
        ? new AuditPage(List.of(), null)
        : AuditSearch.page(open(), query);
  }

  /** The limits of the audit trail; below format level 3, the default. */
  public AuditPolicy auditPolicy() {
    return !has(FormatFeature.AUDIT) ? AuditPolicy.EVERYTHING : AuditPolicy.read(open());
  }

  /** All quotas, with used and reserved amounts; empty below format level 3. */
  public List<Quota> quotas() {
    return !has(FormatFeature.QUOTAS)
        ? List.of()
        : new QuotaRows(open())
            .all(progress.clusterTimeMillis()).stream().map(deleted()::addedTo).toList();
  }

  /**
   * Whether a quota counts the assets of this caller, or assets with one of these labels.
   *
   * @param labels labels of a future asset
   */
  public boolean hasQuota(String caller, Map<String, String> labels) {
    return has(FormatFeature.QUOTAS)
        && !new QuotaRows(open()).about(caller, labels, formatLevel()).isEmpty();
  }

  /** Counts assets, leases and sessions. Reads large parts of the registry. */
  public RegistryCounts counts() {
    return new RegistryCounts(
        open().integer("SELECT count(*) FROM assets"),
        sql.integer("SELECT count(*) FROM leases"),
        sql.integer("SELECT count(*) FROM sessions"));
  }

  /** The bytes of the largest set of an asset's labels, or VM record. Reads all of them. */
  public long largestRowBytes() {
    long labels = open().integer(LARGEST_LABELS);
    return has(FormatFeature.VMS) ? Math.max(labels, sql.integer(LARGEST_VM)) : labels;
  }

  /** Unfinished builds and uploads. The cost does not depend on finished ones. */
  public Unfinished unfinished() {
    return new Unfinished(
        open().integer(UNFINISHED_BUILDS),
        sql.integer(OLDEST_BUILD),
        sql.integer(OPEN_UPLOADS, progress.clusterTimeMillis()));
  }

  /**
   * Lower-case hexadecimal SHA-256 of all replicated rows, in key order. Reads the whole registry.
   */
  public String stateHash() {
    return StateHash.of(open());
  }

  private static String idsQuery(String furtherTables) {
    return """
    SELECT DISTINCT id
    FROM (SELECT id FROM assets UNION ALL SELECT id FROM leases UNION ALL SELECT id FROM sessions%s)
    WHERE id >= ?1 AND id < ?1 || char(127) AND substr(id, -length(?2)) = ?2
    """
        .formatted(furtherTables);
  }
}
