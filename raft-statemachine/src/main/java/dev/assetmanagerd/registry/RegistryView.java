package dev.assetmanagerd.registry;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.lease.v1.Lease;
import dev.assetmanagerd.lease.v1.Session;
import dev.assetmanagerd.log.v1.Backup;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.IdempotencyKey;
import dev.assetmanagerd.log.v1.ImportAssets;
import dev.assetmanagerd.log.v1.ImportLeases;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.UploadPart;
import dev.assetmanagerd.log.v1.UploadState;
import dev.assetmanagerd.quota.v1.Quota;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The registry at one log position. All calls see the same snapshot, while the writer continues.
 *
 * <p>Only valid in the callback that receives it, on that thread. Throws {@link RegistryException}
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

  /**
   * A blob, as its assets describe it.
   *
   * @param checksum lower-case hexadecimal SHA-256
   */
  public record StoredBlob(BlobRef blob, String checksum, long sizeBytes) {}

  private static final String ANY_ASSET = "SELECT 1 FROM assets LIMIT 1";
  private static final String ANY_IMPORT = "SELECT 1 FROM imported LIMIT 1";
  private static final String IDS =
      """
      SELECT DISTINCT id
      FROM (SELECT id FROM assets UNION ALL SELECT id FROM leases UNION ALL SELECT id FROM sessions%s)
      WHERE id >= ?1 AND id < ?1 || char(127) AND substr(id, -length(?2)) = ?2 LIMIT ?3
      """;
  private static final String CHECKSUM = "SELECT 1 FROM assets WHERE checksum = ? LIMIT 1";
  private static final String LEASED_CHECKSUM =
      "SELECT 1 FROM assets WHERE checksum = ? AND lease_count > 0 LIMIT 1";
  private static final String EXPIRED_LEASES =
      "SELECT (SELECT count(*) FROM leases WHERE expires_at <= ?1)"
          + " + (SELECT coalesce(sum(lease_count), 0) FROM sessions WHERE expires_at <= ?1)";
  private static final String EXPIRY_DUE =
      "SELECT 1 WHERE EXISTS (SELECT 1 FROM leases WHERE expires_at <= ?1)"
          + " OR EXISTS (SELECT 1 FROM sessions WHERE expires_at <= ?1)";
  private static final String DEADLINE =
      "SELECT 1 WHERE EXISTS (SELECT 1 FROM leases WHERE expires_at IS NOT NULL)"
          + " OR EXISTS (SELECT 1 FROM sessions)";
  private static final String DELETING =
      "SELECT " + AssetRows.COLUMNS + " FROM assets AS a WHERE a.status = 3 ORDER BY a.id LIMIT ?";
  private static final String LIVE_REFERENCES =
      "SELECT count(*) FROM assets WHERE location = ? AND backend IN (?, ?) AND status <> 3";

  private static final String UNFINISHED_BUILDS =
      "SELECT count(*) FROM builds INDEXED BY builds_unfinished WHERE state < 4";
  private static final String OLDEST_BUILD =
      "SELECT coalesce(min(requested_at), 0) FROM builds INDEXED BY builds_unfinished"
          + " WHERE state < 4";
  private static final String OPEN_UPLOADS =
      "SELECT count(*) FROM uploads INDEXED BY uploads_open WHERE asset_id = '' AND expires_at > ?";

  private final Sql sql;
  private final Progress progress;
  private boolean closed;

  /** The connection must have begun a read transaction. This fixes its snapshot. */
  RegistryView(Sql sql) {
    this.sql = sql;
    this.progress = Progress.read(sql);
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

  /** Searches and sums for the console. */
  public Survey survey() {
    return new Survey(open());
  }

  /** The channels. Valid as long as this view. */
  public ChannelRows channels() {
    return new ChannelRows(open(), formatLevel());
  }

  /** The assets that can be undeleted. Valid as long as this view. */
  public DeletedRows deleted() {
    return new DeletedRows(open(), formatLevel(), progress.clusterTimeMillis());
  }

  /** How often the labels of an asset have changed. */
  public long labelRevision(String assetId) {
    return LabelRows.revision(open(), assetId, formatLevel());
  }

  /** The signatures of an asset, in the order in which they were added. */
  public List<ByteString> signatures(String assetId) {
    return has(Feature.SIGNATURES) ? SignatureHandler.of(open(), assetId) : List.of();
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
  public boolean has(Feature feature) {
    return feature.isIn(formatLevel());
  }

  /** Ids of all nodes that have ever been members, sorted; empty below format level 3. */
  public List<String> notedMembers() {
    return !has(Feature.MEMBER_NOTES)
        ? List.of()
        : open().list("SELECT id FROM noted_members ORDER BY id", row -> row.text(1));
  }

  /** The cluster clock in milliseconds. */
  public long clusterTimeMillis() {
    return progress.clusterTimeMillis();
  }

  /** An asset of any status, including DELETING. */
  public Optional<Asset> asset(String id) {
    return AssetRows.find(open(), id).map(Asset.Builder::build);
  }

  /** The existing assets among these ids, including DELETING ones, in any order. */
  public List<Asset> assets(Collection<String> ids) {
    return AssetRows.findAll(open(), ids);
  }

  /**
   * A page of a listing. The cost depends neither on the number of assets nor on the page's
   * position. But assets that have the query's rarest label and not the others are skipped one by
   * one, so the query is slow if there are many of them.
   *
   * @throws IllegalArgumentException if the query has more than 64 labels
   */
  public AssetPage list(AssetQuery query) {
    return new Listing(open()).page(query);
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
   * @param limit maximum number of assets
   */
  public List<Asset> collectable(Idle idle, @Nullable Asset after, int limit) {
    return Collectable.page(
        open(), idle, after, progress.clusterTimeMillis(), formatLevel(), limit);
  }

  /** Whether there are assets for which {@link #isIdle} uses the cluster clock. */
  public boolean measuresIdleness() {
    return has(Feature.ASSET_USE) && open().first(ANY_ASSET, row -> true).isPresent();
  }

  /**
   * Whether an asset has been idle for a time, apart from leases. The full time must have passed on
   * the cluster clock, or half of it there and the full time on the wall clock, which may be wrong.
   *
   * @param asset from this view
   */
  public boolean isIdle(Asset asset, Idle idle) {
    return !has(Feature.ASSET_USE)
        ? asset.getLastAccessedAt() < idle.lastAccessedBefore()
        : AssetUse.isIdle(open(), asset.getId(), idle, progress.clusterTimeMillis());
  }

  /** A lease that has neither ended nor expired. */
  public Optional<Lease> lease(String id) {
    long clock = progress.clusterTimeMillis();
    return LeaseRow.findLive(open(), id, clock).map(lease -> lease.toMessage(clock));
  }

  /** Leases that have not expired, sorted by id. */
  public List<Lease> leases(LeaseQuery query) {
    return LeaseRow.list(open(), query, progress.clusterTimeMillis());
  }

  /** A session that has neither ended nor expired. */
  public Optional<Session> session(String id) {
    long clock = progress.clusterTimeMillis();
    return SessionRow.findLive(open(), id, clock).map(session -> session.toMessage(clock));
  }

  /**
   * Sessions that have not expired, sorted by id.
   *
   * @param afterId the last id of the page before; null for the first page
   * @param limit maximum number of sessions
   */
  public List<Session> sessions(@Nullable String afterId, int limit) {
    String after = afterId == null ? "" : afterId;
    return SessionRow.list(open(), after, limit, progress.clusterTimeMillis());
  }

  /**
   * Whether there is an expired lease or session that no command has ended. A session can expire
   * without leases.
   */
  public boolean expiryDue() {
    return open().first(EXPIRY_DUE, row -> true, progress.clusterTimeMillis()).isPresent();
  }

  /** Number of expired leases that no command has ended, including those of expired sessions. */
  public int expiredLeases() {
    return Math.toIntExact(open().integer(EXPIRED_LEASES, progress.clusterTimeMillis()));
  }

  /**
   * The checksums of leased assets among those given. Includes expired leases that no command has
   * ended.
   *
   * @param checksums each is looked up
   */
  public List<String> leasedChecksums(Collection<String> checksums) {
    Sql reading = open();
    return checksums.stream()
        .filter(checksum -> reading.first(LEASED_CHECKSUM, row -> true, checksum).isPresent())
        .toList();
  }

  /** Whether rows of a single-node daemon were imported. */
  public boolean hasImports() {
    return has(Feature.IMPORTS) && open().first(ANY_IMPORT, row -> true).isPresent();
  }

  /**
   * The ids of assets, deleted ones too, and of leases and sessions that begin and end like this.
   */
  public List<String> ids(String prefix, String suffix, int limit) {
    String deleted = !has(Feature.UNDELETE) ? "" : " UNION ALL SELECT id FROM deleted_assets";
    return open().list(IDS.formatted(deleted), row -> row.text(1), prefix, suffix, limit);
  }

  /** Whether there is an asset with these bytes. */
  public boolean hasContent(String checksum) {
    return open().first(CHECKSUM, row -> true, checksum).isPresent();
  }

  /** Whether anything can expire, so that the cluster clock must advance. */
  public boolean hasDeadlines() {
    return open().first(DEADLINE, row -> true).isPresent()
        || new UploadRows(sql).any()
        || deleted().firstEnd().isPresent()
        || !channels().warming().isEmpty()
        || (has(Feature.QUOTAS) && new QuotaRows(sql).anyReserved())
        || new BlobQueries(sql).hasDeadlines(progress.clusterTimeMillis());
  }

  /** DELETING assets, sorted by id. */
  public List<Asset> deleting(int limit) {
    return AssetRows.withLabels(sql, open().list(DELETING, AssetRows::fromRow, limit));
  }

  /** Number of assets that refer to this blob, without DELETING ones. */
  public int liveReferences(StorageBackend backend, String location) {
    int number = backend.getNumber();
    return Math.toIntExact(
        open().integer(LIVE_REFERENCES, location, number, BlobRows.sibling(number)));
  }

  /** Condemned blobs, which must be deleted from their stores, sorted by backend and location. */
  public List<BlobRef> condemned(int limit) {
    return new BlobQueries(open()).condemned(limit);
  }

  /** Whether a blob is condemned. No asset can refer to it any more. */
  public boolean isCondemned(StorageBackend backend, String location) {
    return new BlobQueries(open()).isCondemned(backend, location);
  }

  /** Whether an unfinished upload has reserved this location. */
  public boolean isReserved(StorageBackend backend, String location) {
    return new BlobQueries(open()).isReserved(backend, location, progress.clusterTimeMillis());
  }

  /** Whether any store keeps this location for a deleted asset or a backup. */
  public boolean isKept(String location) {
    KeptBlobs kept = new KeptBlobs(open());
    return Stream.of(StorageBackend.STORAGE_BACKEND_LOCAL, StorageBackend.STORAGE_BACKEND_S3)
        .anyMatch(backend -> kept.isKept(backend.getNumber(), location, formatLevel()));
  }

  /** Whether blobs stay for a backup when their last asset is deleted. */
  public boolean keepsBlobsForBackups() {
    return new KeptBlobs(open()).anyBackup(formatLevel());
  }

  /**
   * The given locations that no asset and no live reservation refers to, and that are neither
   * condemned nor kept for a backup or a deleted asset, in the given order. Includes locations of
   * deleted blobs, in case a file appears there again.
   *
   * @param locations a page of a store's listing; each is looked up
   */
  public List<String> unreferenced(StorageBackend backend, Collection<String> locations) {
    return new BlobQueries(open())
        .unreferenced(backend, locations, progress.clusterTimeMillis(), formatLevel());
  }

  /**
   * AVAILABLE and ERROR assets in a backend, sorted by id. Reads all assets in this order, so a
   * call is slow if few assets are in the backend.
   *
   * @param afterId the last id of the page before; null for the first page
   * @param limit maximum number of assets
   */
  public List<Asset> stored(StorageBackend backend, @Nullable String afterId, int limit) {
    return new BlobQueries(open()).stored(backend, afterId, limit);
  }

  /**
   * Locations of AVAILABLE and ERROR assets in a backend, sorted, without duplicates. For the
   * cluster's own blobs, this is the order of their checksums.
   *
   * @param after the last location of the page before; empty for the first page
   * @param limit maximum number of locations
   */
  public List<String> storedLocations(StorageBackend backend, String after, int limit) {
    return new BlobQueries(open()).storedLocations(backend, after, limit);
  }

  /** AVAILABLE and ERROR assets at a location, in any order. */
  public List<Asset> storedAt(StorageBackend backend, String location, int limit) {
    return new BlobQueries(open()).storedAt(backend, location, limit);
  }

  /**
   * The build with this key, if it is unfinished or ended within the last seven days of cluster
   * time.
   */
  public Optional<Build> build(String key) {
    return new BuildRows(open()).find(key);
  }

  /**
   * The build of any state that an asset is the result of. The asset need not exist. Reads all
   * builds of the last seven days, because there may be no index.
   */
  public Optional<Build> buildOf(Asset result) {
    return new BuildRows(open()).ofResult(result);
  }

  /**
   * Builds that are neither COMPLETED nor FAILED. The build that has been in its state for the
   * longest time comes first.
   */
  public List<Build> unfinishedBuilds(int limit) {
    return new BuildRows(open()).unfinished(limit);
  }

  /**
   * Builds of any state, sorted by key.
   *
   * @param afterKey the last key of the page before; null for the first page
   * @param limit maximum number of builds
   */
  public List<Build> builds(@Nullable String afterKey, int limit) {
    return new BuildRows(open()).page(afterKey == null ? "" : afterKey, limit);
  }

  /** An upload that is open, or was completed lately. */
  public Optional<UploadState> upload(String id) {
    return new UploadRows(open())
        .find(id, progress.clusterTimeMillis())
        .map(UploadRows.Found::state);
  }

  /** The parts of an open upload, in order and without gaps. */
  public List<UploadPart> uploadParts(String uploadId) {
    return new UploadRows(open()).parts(uploadId);
  }

  /** The sorted ids of the open uploads with this checksum, or of all if it is empty. */
  public List<String> openUploadIds(String checksum) {
    return new UploadRows(open()).openIds(checksum, progress.clusterTimeMillis());
  }

  /** The given ids without an open upload, in the given order. */
  public List<String> uploadsNotOpen(Collection<String> ids) {
    return new UploadRows(open()).notOpen(ids, progress.clusterTimeMillis());
  }

  /**
   * The outcome of a command with this idempotency key if it would not be applied: the outcome of
   * the first command, marked as replayed, or a rejection if the key was used for another request.
   * Empty if the command would be applied.
   */
  public Optional<Outcome> reply(IdempotencyKey key) {
    return Optional.ofNullable(
        new Replies(open()).replayOrReject(key, progress.clusterTimeMillis()));
  }

  /**
   * The result that importing each of these assets alone would have. The registry must be at format
   * level 3 or above.
   */
  public ImportPreview previewImport(ImportAssets command) {
    return new ImportPreviews(open()).of(command, progress.clusterTimeMillis(), formatLevel());
  }

  /**
   * The result that importing each of these leases alone would have. The registry must be at format
   * level 3 or above.
   *
   * @param planned ids of assets that are treated as AVAILABLE although they do not exist yet
   */
  public ImportPreview previewImport(ImportLeases command, Predicate<String> planned) {
    return new ImportPreviews(open()).of(command, progress.clusterTimeMillis(), planned);
  }

  /** All backups, the earliest first. Their number is limited. */
  public List<Backup> backups() {
    return !has(Feature.BACKUPS) ? List.of() : new BackupRows(open()).all();
  }

  /** Whether there is a backup, or a blob that is kept for one. */
  public boolean backupsToTend() {
    return has(Feature.BACKUPS) && new BackupRows(open()).anything();
  }

  /** Events of the audit trail, the latest first; empty below format level 3. */
  public AuditPage auditEvents(AuditQuery query) {
    return !has(Feature.AUDIT) ? new AuditPage(List.of(), null) : AuditSearch.page(open(), query);
  }

  /** The limits of the audit trail; below format level 3, the default. */
  public AuditPolicy auditPolicy() {
    return !has(Feature.AUDIT) ? AuditPolicy.EVERYTHING : AuditPolicy.read(open());
  }

  /** All quotas, with used and reserved amounts; empty below format level 3. */
  public List<Quota> quotas() {
    return !has(Feature.QUOTAS)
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
    return has(Feature.QUOTAS) && !new QuotaRows(open()).about(caller, labels).isEmpty();
  }

  /** Number of objects. Reads large parts of the registry. */
  public RegistryCounts counts() {
    return new RegistryCounts(
        open().integer("SELECT count(*) FROM assets"),
        sql.integer("SELECT count(*) FROM leases"),
        sql.integer("SELECT count(*) FROM sessions"));
  }

  /** Unfinished builds and uploads. The cost does not depend on finished ones. */
  public Unfinished unfinished() {
    return new Unfinished(
        open().integer(UNFINISHED_BUILDS),
        sql.integer(OLDEST_BUILD),
        sql.integer(OPEN_UPLOADS, progress.clusterTimeMillis()));
  }

  /**
   * Passes the blobs of all AVAILABLE and ERROR assets to {@code consumer}, sorted by location. A
   * blob comes once, unless its assets differ in checksum or size.
   */
  public void eachStored(Consumer<StoredBlob> consumer) {
    new BlobQueries(open()).eachStored(consumer);
  }

  /**
   * Lower-case hexadecimal SHA-256 of all replicated rows, in key order. Reads the whole registry.
   */
  public String stateHash() {
    return StateHash.of(open());
  }
}
