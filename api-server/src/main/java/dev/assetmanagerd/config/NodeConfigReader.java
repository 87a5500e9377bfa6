package dev.assetmanagerd.config;

import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.AssetSettings;
import dev.assetmanagerd.build.BuildSettings;
import dev.assetmanagerd.garbage.GarbageOptions;
import dev.assetmanagerd.lease.LeaseLimits;
import dev.assetmanagerd.prefetch.PrefetchOptions;
import dev.assetmanagerd.process.ProgramVersion;
import dev.assetmanagerd.registry.AuditPolicy;
import dev.assetmanagerd.storage.cache.BlobCacheOptions;
import dev.assetmanagerd.storage.http.HttpSourceOptions;
import dev.assetmanagerd.storage.place.FileAccess;
import dev.assetmanagerd.storage.s3.S3Credentials;
import dev.assetmanagerd.telemetry.Tracing;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Builds a {@link NodeConfig} from the values of the options. */
final class NodeConfigReader {
  private static final Duration BUILDERD_CALL_TIMEOUT = Duration.ofSeconds(30);

  /** An upload by builderd may take this many times as long as its answer. */
  private static final int UPLOAD_GRACES = 5;

  private final Values values;

  private NodeConfigReader(Values values) {
    this.values = values;
  }

  static NodeConfig read(Map<String, String> environment) throws ConfigurationException {
    Values values = Values.read(environment);
    List<String> problems = new ArrayList<>(values.problems());
    problems.addAll(Rules.problems(values));
    if (!problems.isEmpty()) {
      throw new ConfigurationException(problems);
    }
    return new NodeConfigReader(values).build();
  }

  private NodeConfig build() {
    return new NodeConfig(
        new HostPort(values.get(Options.ADDRESS), values.get(Options.PORT)),
        values.get(Options.SHUTDOWN_DELAY),
        values.get(Options.SHUTDOWN_TIMEOUT),
        new NodeConfig.Log(
            values.get(LogOptions.LOG_LEVEL),
            values.get(LogOptions.LOG_FORMAT),
            values.get(LogOptions.LOG_CALLS),
            values.get(LogOptions.LOG_SLOW_CALLS)),
        new NodeConfig.Limits(
            values.get(LimitOptions.MAX_CONNECTIONS),
            values.get(LimitOptions.MAX_CLIENT_CONNECTIONS),
            values.get(LimitOptions.IDLE_TIMEOUT),
            values.get(LimitOptions.MAX_CLIENT_CALLS),
            values.get(LimitOptions.MAX_CLIENT_RATE),
            values.get(LimitOptions.MIN_REQUEST_RATE),
            values.get(LimitOptions.MAX_WRITE_WAIT)),
        cluster(),
        storage(),
        values.get(PrepareOptions.PREPARE_ROOTS),
        new dev.assetmanagerd.prepare.PrepareOptions(
            values.get(PrepareOptions.PREPARE_KERNEL),
            values.get(PrepareOptions.PREPARE_INITRD),
            values.get(PrepareOptions.PREPARE_ROOTFS),
            values.get(PrepareOptions.PREPARE_DISK_IMAGE),
            FileAccess.of(
                values.get(PrepareOptions.PREPARE_OWNER), values.get(PrepareOptions.PREPARE_MODE)),
            values.get(PrepareOptions.PREPARE_REMOTE_CALLERS),
            values.get(PrepareOptions.PREPARE_AHEAD),
            values.get(StorageOptions.DOWNLOAD_TIMEOUT)),
        new LeaseLimits(
            values.get(Options.LEASE_DEFAULT_TTL),
            values.get(Options.LEASE_MAX_TTL),
            values.get(Options.SESSION_DEFAULT_TTL),
            values.get(Options.SESSION_DEFAULT_GRACE)),
        new GarbageOptions(
            values.get(Options.GC_ENABLED),
            values.get(Options.GC_INTERVAL),
            values.get(Options.GC_MAX_AGE),
            values.get(Options.GC_RATE_LIMIT),
            values.get(Options.GC_SWEEP_INTERVAL),
            values.get(Options.GC_ORPHAN_AGE),
            values.get(Options.GC_UPLOAD_GRACE),
            values.get(Options.UNDELETE_WINDOW)),
        rollouts(),
        new NodeConfig.Backups(
            values.find(BackupOptions.BACKUP_LOCATION),
            values.get(BackupOptions.BACKUP_INTERVAL),
            values.get(BackupOptions.BACKUP_KEEP)),
        new AuditPolicy(
            values.get(AuditOptions.AUDIT_RETENTION).toMillis(),
            values.get(AuditOptions.AUDIT_MAX_EVENTS)),
        security(),
        builderd(),
        tracing(),
        metrics());
  }

  private NodeConfig.Rollouts rollouts() {
    return new NodeConfig.Rollouts(
        new PrefetchOptions(
            values.find(RolloutOptions.NODE_LABELS).orElse(Map.of()),
            values.get(RolloutOptions.PREFETCH_RATE),
            (long)
                (values.get(RolloutOptions.PREFETCH_CACHE_SHARE)
                    * values.get(StorageOptions.MAX_CACHE_SIZE)),
            values.get(StorageOptions.DOWNLOAD_TIMEOUT),
            values.get(StorageOptions.CACHE_PEERS)),
        values.find(RolloutOptions.SIGNATURE_POLICY_FILE));
  }

  private NodeConfig.Cluster cluster() {
    return new NodeConfig.Cluster(
        values.get(Options.NODE_ID),
        values.get(Options.CLUSTER_ID),
        Derived.members(values),
        values
            .find(Options.RAFT_ADDRESS)
            .orElseGet(() -> Derived.self(values).orElseThrow().raft().host()),
        Derived.dataDirectory(values),
        values.get(Options.ELECTION_TIMEOUT_MIN),
        values.get(Options.ELECTION_TIMEOUT_MAX),
        values.get(Options.SNAPSHOT_THRESHOLD),
        values.get(Options.REPLICA_CHECK_INTERVAL),
        new NodeConfig.Join(
            values.find(Options.CLUSTER_JOIN).orElse(List.of()),
            values.get(Options.CLUSTER_JOIN_AS),
            values.get(Options.AUTO_REBUILD)));
  }

  private NodeConfig.Storage storage() {
    return new NodeConfig.Storage(
        values.get(StorageOptions.STORAGE_BACKEND),
        StorageRules.root(values).map(Map.Entry::getValue),
        values.get(StorageOptions.NFS_REQUIRE_MOUNT),
        values.get(StorageOptions.STORAGE_TIMEOUT),
        values.get(StorageOptions.STORAGE_THREADS),
        s3(),
        HttpSourceOptions.of(
            values.get(StorageOptions.HTTP_SOURCE_HOSTS),
            values.get(StorageOptions.HTTP_SOURCE_ALLOW_PRIVATE),
            values.get(StorageOptions.HTTP_SOURCE_ALLOW_PLAIN)),
        BlobCacheOptions.of(
            values.get(StorageOptions.CACHE_DIR),
            values.get(StorageOptions.MAX_CACHE_SIZE),
            values.get(StorageOptions.DOWNLOAD_CONCURRENCY),
            values.get(StorageOptions.DOWNLOAD_TIMEOUT)),
        values.get(StorageOptions.CACHE_PEERS),
        new NodeConfig.Scrub(
            values.get(StorageOptions.SCRUB_RATE), values.get(StorageOptions.SCRUB_INTERVAL)),
        new AssetSettings(
            backend(),
            values.get(StorageOptions.MAX_ASSET_SIZE),
            values.get(StorageOptions.DOWNLOAD_TIMEOUT)),
        values.get(StorageOptions.UPLOAD_TTL),
        values.get(StorageOptions.UPLOAD_PART_SIZE),
        values.get(StorageOptions.DEFAULT_KERNEL),
        new NodeConfig.OldDaemon(
            values.get(StorageOptions.DATABASE_PATH),
            values.get(StorageOptions.LOCAL_STORAGE_PATH)));
  }

  private StorageBackend backend() {
    return switch (values.get(StorageOptions.STORAGE_BACKEND)) {
      case LOCAL -> StorageBackend.STORAGE_BACKEND_LOCAL;
      case NFS -> StorageBackend.STORAGE_BACKEND_NFS;
      case S3 -> StorageBackend.STORAGE_BACKEND_S3;
    };
  }

  private NodeConfig.S3 s3() {
    return new NodeConfig.S3(
        values.find(S3Options.S3_BUCKET),
        values.get(S3Options.S3_PREFIX),
        values.get(S3Options.S3_REGION),
        values.find(S3Options.S3_ENDPOINT),
        pathStyle(),
        credentials(),
        values.get(S3Options.S3_CHECKSUMS),
        values.get(S3Options.S3_CHUNKED_ENCODING),
        values.get(S3Options.S3_PART_SIZE));
  }

  private boolean pathStyle() {
    return switch (values.get(S3Options.S3_PATH_STYLE)) {
      case AUTO -> values.find(S3Options.S3_ENDPOINT).isPresent();
      case TRUE -> true;
      case FALSE -> false;
    };
  }

  private S3Credentials credentials() {
    Optional<Secret> key =
        StorageRules.secret(values, S3Options.S3_ACCESS_KEY_ID, S3Options.S3_ACCESS_KEY_ID_FILE);
    Optional<Secret> secret =
        StorageRules.secret(
            values, S3Options.S3_SECRET_ACCESS_KEY, S3Options.S3_SECRET_ACCESS_KEY_FILE);
    return key.isPresent() && secret.isPresent()
        ? new S3Credentials.Key(key.get().reveal(), secret.get().reveal())
        : new S3Credentials.DefaultChain();
  }

  private NodeConfig.Security security() {
    return new NodeConfig.Security(
        values.get(Options.TLS_MODE),
        values.find(Options.TLS_CERT_FILE),
        values.find(Options.TLS_KEY_FILE),
        values.find(Options.TLS_CA_FILE),
        values.find(Options.TLS_PEER_NAMES).orElse(List.of()),
        values.get(Options.TLS_MIN_VERSION),
        values.get(Options.SPIFFE_SOCKET),
        values.get(Options.SPIFFE_TIMEOUT),
        values.get(Options.ALLOW_PLAIN_TEXT),
        new NodeConfig.Access(
            values.get(AccessOptions.ACCESS_POLICY),
            values.find(AccessOptions.ACCESS_POLICY_FILE),
            values.find(AccessOptions.ACCESS_TOKENS_FILE),
            values.get(AccessOptions.ALLOW_ANONYMOUS),
            values.get(AccessOptions.CORS_ORIGINS),
            values.get(AccessOptions.CONSOLE_ENABLED)));
  }

  private BuildSettings builderd() {
    Duration startGrace = values.get(Options.BUILDERD_START_GRACE);
    return new BuildSettings(
        values.get(Options.BUILDERD_ENABLED),
        values.get(Options.BUILDERD_ENDPOINT),
        BUILDERD_CALL_TIMEOUT,
        values.get(Options.BUILDERD_TIMEOUT),
        values.get(Options.BUILDERD_AUTO_REGISTER),
        values.get(Options.BUILDERD_MAX_RETRIES),
        values.get(Options.BUILDERD_RETRY_DELAY),
        values.get(Options.BUILDERD_POLL_INTERVAL),
        startGrace,
        startGrace.multipliedBy(UPLOAD_GRACES),
        values.get(Options.BUILDERD_FAILURE_TTL));
  }

  private Optional<Tracing.Settings> tracing() {
    return values.get(Options.OTEL_ENABLED)
        ? Optional.of(
            new Tracing.Settings(
                values.get(Options.OTEL_ENDPOINT),
                values.get(Options.OTEL_SERVICE_NAME),
                values.find(Options.OTEL_SERVICE_VERSION).orElseGet(ProgramVersion::text),
                values.get(Options.NODE_ID),
                values.get(Options.CLUSTER_ID),
                values.get(Options.OTEL_SAMPLING_RATE)))
        : Optional.empty();
  }

  private Optional<HostPort> metrics() {
    return values.get(Options.OTEL_PROMETHEUS_ENABLED)
        ? Optional.of(
            new HostPort(
                values.get(Options.OTEL_PROMETHEUS_INTERFACE),
                values.get(Options.OTEL_PROMETHEUS_PORT)))
        : Optional.empty();
  }
}
