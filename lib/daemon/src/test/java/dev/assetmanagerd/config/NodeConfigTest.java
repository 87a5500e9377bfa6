package dev.assetmanagerd.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.access.AccessPolicy;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.asset.request.ImageCheckMode;
import dev.assetmanagerd.settings.BuildSettings;
import dev.assetmanagerd.settings.GarbageOptions;
import dev.assetmanagerd.settings.LeaseLimits;
import dev.assetmanagerd.settings.PrefetchOptions;
import dev.assetmanagerd.settings.PullSettings;
import dev.assetmanagerd.storage.cache.BlobCacheOptions;
import dev.assetmanagerd.storage.http.HttpSourceOptions;
import dev.assetmanagerd.storage.http.NoProxyList;
import dev.assetmanagerd.storage.http.WebProxy;
import dev.assetmanagerd.storage.place.FileOwner;
import dev.assetmanagerd.storage.place.FileOwnerAndMode;
import dev.assetmanagerd.storage.place.PlacementMode;
import dev.assetmanagerd.storage.s3.S3Credentials;
import dev.assetmanagerd.storage.s3.S3Encryption;
import dev.assetmanagerd.storage.s3.S3Fallbacks;
import dev.assetmanagerd.telemetry.Tracing;
import dev.assetmanagerd.text.DurationText;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class NodeConfigTest {
  private static final String PREFIX = "UNKEY_ASSETMANAGERD_";

  @Test
  void existingDeploymentsKeepTheirDefaults() throws Exception {
    NodeConfig config = read("TLS_MODE", "disabled");

    assertThat(config.api()).isEqualTo(new HostPort("0.0.0.0", 8083));
    assertThat(config.get(StorageOptions.STORAGE_BACKEND)).isEqualTo(StorageKind.LOCAL);
    assertThat(config.storeRoot()).contains(Path.of("/opt/vm-assets"));
    assertThat(StorageOptions.assets(config).maxBytes()).isEqualTo(100L << 30);
    assertThat(config.dataDirectory()).isEqualTo(Path.of("/opt/assetmanagerd/node"));
    assertThat(config.members())
        .containsExactly(
            new ClusterMember(
                "n1", new HostPort("127.0.0.1", 8084), new HostPort("127.0.0.1", 8083)));
    assertThat(config.raftAddress()).isEqualTo("127.0.0.1");
    assertThat(config.get(ClusterOptions.ELECTION_TIMEOUT_MIN)).isEqualTo(Duration.ofSeconds(1));
    assertThat(config.get(GcOptions.GC_MAX_AGE)).isEqualTo(Duration.ofDays(7));
    assertThat(TelemetryOptions.metrics(config)).contains(new HostPort("127.0.0.1", 9467));
    assertThat(BuilderdOptions.read(config).endpoint())
        .isEqualTo(URI.create("https://localhost:8082"));
    assertThat(config.get(ServerOptions.SHUTDOWN_TIMEOUT)).isEqualTo(Duration.ofSeconds(30));
  }

  /** Sets every option to a value other than its default. */
  @Test
  void everyOptionSetsItsValue() throws Exception {
    Map<String, String> all = new HashMap<>();
    all.put("PORT", "9001");
    all.put("ADDRESS", "10.0.0.1");
    all.put("SHUTDOWN_DELAY", "6s");
    all.put("SHUTDOWN_TIMEOUT", "7s");
    all.put("LOG_LEVEL", "debug");
    all.put("LOG_FORMAT", "json");
    all.put("LOG_CALLS", "0.5");
    all.put("LOG_SLOW_CALLS", "8s");
    all.put("NODE_ID", "b");
    all.put("CLUSTER_ID", "prod");
    all.put("CLUSTER_PEERS", "a=h1:9002/h1:9001, b=h2:9002/h2:9001,c=[::1]:9002/[::1]:9001");
    all.put("RAFT_ADDRESS", "0.0.0.0");
    all.put("DATA_DIR", "/d/data");
    all.put("ELECTION_TIMEOUT_MIN", "150ms");
    all.put("ELECTION_TIMEOUT_MAX", "1m30s");
    all.put("SNAPSHOT_THRESHOLD", "5");
    all.put("REPLICA_CHECK_INTERVAL", "2h");
    all.put("CLUSTER_JOIN", "h4:9001, h2:9001");
    all.put("CLUSTER_JOIN_AS", "voter");
    all.put("AUTO_REBUILD", "false");
    all.put("MAX_CONNECTIONS", "51");
    all.put("MAX_CLIENT_CONNECTIONS", "52");
    all.put("IDLE_TIMEOUT", "53s");
    all.put("MAX_CLIENT_CALLS", "54");
    all.put("MAX_CLIENT_RATE", "55");
    all.put("MIN_REQUEST_RATE", "56");
    all.put("MAX_WRITE_WAIT", "57ms");
    all.put("STORAGE_TYPE", "nfs");
    all.put("LOCAL_PATH", "/d/local");
    all.put("NFS_PATH", "/d/nfs");
    all.put("S3_BUCKET", "bucket");
    all.put("NFS_REQUIRE_MOUNT", "false");
    all.put("STORAGE_TIMEOUT", "40s");
    all.put("STORAGE_THREADS", "41");
    all.put("S3_PREFIX", "vm/assets");
    all.put("S3_PATH_STYLE", "false");
    all.put("S3_ACCESS_KEY_ID_FILE", "/d/no-id");
    all.put("S3_SECRET_ACCESS_KEY_FILE", "/d/no-secret");
    all.put("S3_CHECKSUMS", "when_required");
    all.put("S3_CHUNKED_ENCODING", "false");
    all.put("S3_PART_SIZE", "8388608");
    all.put("S3_DIRECT_HOSTS", "false");
    all.put("S3_SSE", "kms");
    all.put("S3_SSE_KMS_KEY", "the-key");
    all.put("HTTP_SOURCE_HOSTS", "Images.test, *.cdn.test, a.test:8443, b.test:*");
    all.put("HTTP_SOURCE_ALLOW_PRIVATE", "true");
    all.put("HTTP_SOURCE_ALLOW_PLAIN", "true");
    all.put("CACHE_PEERS", "false");
    all.put("NEXT_STORE_FILE", ""); // see MovingTheStoreTest
    all.put("SCRUB_RATE", "43");
    all.put("SCRUB_INTERVAL", "44h");
    all.put("UPLOAD_TTL", "45h");
    all.put("UPLOAD_PART_SIZE", "1048576");
    all.put("PREPARE_KERNEL", "copy");
    all.put("PREPARE_INITRD", "copy");
    all.put("PREPARE_OWNER", "123:456");
    all.put("PREPARE_MODE", "660");
    all.put("S3_REGION", "eu-central-1");
    all.put("S3_ENDPOINT", "http://s3.test:9000");
    all.put("S3_ACCESS_KEY_ID", "key-id");
    all.put("S3_SECRET_ACCESS_KEY", "key-secret");
    all.put("DATABASE_PATH", "/d/assets.db");
    all.put("CACHE_DIR", "/d/cache");
    all.put("MAX_CACHE_SIZE", "42");
    all.put("MAX_ASSET_SIZE", "12");
    all.put("DEFAULT_KERNEL", "kernels/vmlinux");
    all.put("DOWNLOAD_CONCURRENCY", "13");
    all.put("DOWNLOAD_TIMEOUT", "14s");
    all.put("PREPARE_ROOTS", "/d/j1,/d/j2");
    all.put("PREPARE_REMOTE_CALLERS", "true");
    all.put("PREPARE_AHEAD", "3");
    all.put("PREPARE_ROOTFS", "link");
    all.put("PREPARE_DISK_IMAGE", "link");
    all.put("LEASE_DEFAULT_TTL", "18s");
    all.put("LEASE_MAX_TTL", "19h");
    all.put("SESSION_DEFAULT_TTL", "20s");
    all.put("SESSION_DEFAULT_GRACE", "21s");
    all.put("GC_ENABLED", "false");
    all.put("GC_INTERVAL", "15m");
    all.put("GC_MAX_AGE", "16h");
    all.put("GC_RATE_LIMIT", "250");
    all.put("GC_SWEEP_INTERVAL", "6h");
    all.put("GC_ORPHAN_AGE", "48h");
    all.put("GC_UPLOAD_GRACE", "22m");
    all.put("UNDELETE_WINDOW", "36h");
    all.put("REPLACED_WINDOW", "7m");
    all.put("NODE_LABELS", "zone=a, rack=7");
    all.put("PREFETCH_RATE", "10 MB");
    all.put("PREFETCH_CACHE_SHARE", "0.25");
    all.put("SIGNATURE_POLICY_FILE", "/etc/signers");
    all.put("BACKUP_LOCATION", "file:///d/backups");
    all.put("BACKUP_INTERVAL", "23h");
    all.put("BACKUP_KEEP", "24");
    all.put("BACKUP_IN_STORE", "false");
    all.put("AUDIT_RETENTION", "25h");
    all.put("AUDIT_MAX_EVENTS", "26");
    all.put("TLS_MODE", "file");
    all.put("TLS_CERT_FILE", "/t/cert");
    all.put("TLS_KEY_FILE", "/t/key");
    all.put("TLS_CA_FILE", "/t/ca");
    all.put("TLS_PEER_NAMES", "*.nodes.example, 10.0.0.1 ,spiffe://x/node/*");
    all.put("TLS_MIN_VERSION", "1.2");
    all.put("SPIFFE_SOCKET", "/t/agent.sock");
    all.put("SPIFFE_TIMEOUT", "25s");
    all.put("ACCESS_POLICY", "CN=metald=reader+consumer");
    all.put("ACCESS_POLICY_FILE", "/t/policy");
    all.put("ACCESS_TOKENS_FILE", "/t/tokens");
    all.put("ALLOW_ANONYMOUS", "true");
    all.put("CONFINE_VMS", "true");
    all.put("CONSOLE_ENABLED", "false");
    all.put("CORS_ORIGINS", "https://a.test, http://b.test:8080");
    all.put("ALLOW_PLAIN_TEXT", "true");
    all.put("PULL_HOSTS", "registry.test");
    all.put("REGISTRY_AUTH_FILE", "/t/config.json");
    all.put("REGISTRY_MIRRORS", "docker.io=mirror.test:5000/hub");
    all.put("BUILDER", "builtin");
    all.put("BUILDER_OVERLAY", "overlays/init");
    all.put("BUILDER_INIT", "true");
    all.put("CONFINE_HOSTS", "false");
    all.put("BUILDER_BUSYBOX", "busybox/arm64");
    all.put("BUILDER_REFRESH", "1h");
    all.put("BUILDER_MAX_FILES", "1000");
    all.put("PULL_PROXY", "proxy.example.com:3128");
    all.put("PULL_NO_PROXY", "*.example.com");
    all.put("REGISTRY_CREDENTIAL_HELPERS", "ecr-login");
    all.put("BUILDER_FREE_SPACE", "46");
    all.put("IMAGE_CHECK", "refuse");
    all.put("BUILDERD_ENABLED", "0");

    all.put("BUILDERD_ENDPOINT", "http://b:1");
    all.put("BUILDERD_SPIFFE_IDS", "/builder/*");
    all.put("BUILDERD_TIMEOUT", "17m");
    all.put("BUILDERD_AUTO_REGISTER", "F");
    all.put("BUILDERD_MAX_RETRIES", "0");
    all.put("BUILDERD_RETRY_DELAY", "0s");
    all.put("BUILDERD_POLL_INTERVAL", "18s");
    all.put("BUILDERD_START_GRACE", "19s");
    all.put("BUILDERD_FAILURE_TTL", "20s");
    all.put("OTEL_ENABLED", "true");
    all.put("OTEL_SERVICE_NAME", "am");
    all.put("OTEL_SERVICE_VERSION", "9");
    all.put("OTEL_ENDPOINT", "otel:4318");
    all.put("OTEL_SAMPLING_RATE", "0.25");
    all.put("OTEL_PROMETHEUS_ENABLED", "TRUE");
    all.put("OTEL_PROMETHEUS_PORT", "9900");
    all.put("OTEL_PROMETHEUS_INTERFACE", "0.0.0.0");
    assertThat(
            OptionGroup.optionsOf(NodeConfig.GROUPS).stream()
                .filter(option -> option.variables().stream().noneMatch(prefixed(all)::containsKey))
                .map(Option::variable))
        .as("options that this test forgot")
        .isEmpty();

    NodeConfig config = NodeConfig.read(prefixed(all));

    HostPort h2Api = new HostPort("h2", 9001);
    assertThat(valuesOf(config, ServerOptions.ALL))
        .containsExactly(9001, "10.0.0.1", Duration.ofSeconds(6), Duration.ofSeconds(7));
    assertThat(valuesOf(config, LogOptions.ALL))
        .containsExactly(LogLevel.DEBUG, LogFormat.JSON, 0.5, Duration.ofSeconds(8));
    assertThat(valuesOf(config, LimitOptions.ALL))
        .containsExactly(51, 52, Duration.ofSeconds(53), 54, 55, 56, Duration.ofMillis(57));
    assertThat(valuesOf(config, ClusterOptions.ALL))
        .containsExactly(
            "b",
            "prod",
            List.of(
                new ClusterMember("a", new HostPort("h1", 9002), new HostPort("h1", 9001)),
                new ClusterMember("b", new HostPort("h2", 9002), h2Api),
                new ClusterMember("c", new HostPort("::1", 9002), new HostPort("::1", 9001))),
            List.of(new HostPort("h4", 9001), h2Api),
            JoinRole.VOTER,
            false,
            "0.0.0.0",
            Path.of("/d/data"),
            Duration.ofMillis(150),
            Duration.ofSeconds(90),
            5L,
            Duration.ofHours(2));
    assertThat(valuesOf(config, BackupOptions.ALL))
        .containsExactly(
            new BackupLocation(
                "file:///d/backups", Optional.of(Path.of("/d/backups")), Optional.empty(), ""),
            Duration.ofHours(23),
            24,
            false);
    assertThat(valuesOf(config, AuditOptions.ALL)).containsExactly(Duration.ofHours(25), 26);
    assertThat(valuesOf(config, TlsOptions.ALL))
        .containsExactly(
            TlsMode.FILE,
            true,
            Path.of("/t/cert"),
            Path.of("/t/key"),
            Path.of("/t/ca"),
            List.of("*.nodes.example", "10.0.0.1", "spiffe://x/node/*"),
            "1.2",
            Path.of("/t/agent.sock"),
            Duration.ofSeconds(25));
    assertThat(valuesOf(config, AccessOptions.ALL))
        .containsExactly(
            AccessPolicy.parse("CN=metald=consumer+reader"),
            Path.of("/t/policy"),
            Path.of("/t/tokens"),
            true,
            true,
            List.of("https://a.test", "http://b.test:8080"),
            false);
    assertThat(config.api()).isEqualTo(new HostPort("10.0.0.1", 9001));
    assertThat(config.raftAddress()).isEqualTo("0.0.0.0");
    assertThat(config.storeRoot()).isEqualTo(Optional.of(Path.of("/d/nfs")));
    assertThat(config.s3Credentials()).isEqualTo(new S3Credentials.Key("key-id", "key-secret"));
    assertThat(S3Options.pathStyle(config)).isFalse();
    assertThat(S3Options.directHosts(config)).isFalse();
    assertThat(S3Options.encryption(config)).isEqualTo(new S3Encryption("aws:kms", "the-key"));
    assertThat(S3Options.fallbacks(config)).isEqualTo(new S3Fallbacks(false, false));
    assertThat(StorageOptions.http(config))
        .isEqualTo(
            HttpSourceOptions.of(
                List.of("images.test", "*.cdn.test", "a.test:8443", "b.test:*"), true, true));
    assertThat(StorageOptions.cache(config))
        .isEqualTo(BlobCacheOptions.of(Path.of("/d/cache"), 42, 13, Duration.ofSeconds(14)));
    assertThat(StorageOptions.assets(config))
        .isEqualTo(
            new AssetSettings(
                StorageBackend.STORAGE_BACKEND_NFS,
                12,
                Duration.ofSeconds(14),
                ImageCheckMode.REFUSE));
    assertThat(config.get(PrepareOptions.PREPARE_ROOTS))
        .isEqualTo(List.of(Path.of("/d/j1"), Path.of("/d/j2")));
    assertThat(PrepareOptions.read(config))
        .isEqualTo(
            new dev.assetmanagerd.settings.PrepareSettings(
                PlacementMode.COPY,
                PlacementMode.COPY,
                PlacementMode.LINK,
                PlacementMode.LINK,
                new FileOwnerAndMode(
                    Optional.of(new FileOwner(123, 456)),
                    PosixFilePermissions.fromString("rw-rw----")),
                true,
                3,
                Duration.ofSeconds(14)));
    assertThat(LeaseOptions.read(config))
        .isEqualTo(
            new LeaseLimits(
                Duration.ofSeconds(18),
                Duration.ofHours(19),
                Duration.ofSeconds(20),
                Duration.ofSeconds(21)));
    assertThat(GcOptions.read(config))
        .isEqualTo(
            new GarbageOptions(
                false,
                Duration.ofMinutes(15),
                Duration.ofHours(16),
                250,
                Duration.ofHours(6),
                Duration.ofHours(48),
                Duration.ofMinutes(22),
                Duration.ofHours(36),
                Optional.of(Duration.ofMinutes(7))));
    assertThat(RolloutOptions.prefetch(config))
        .isEqualTo(
            new PrefetchOptions(
                Map.of("zone", "a", "rack", "7"), 10_000_000, 10, Duration.ofSeconds(14), false));
    assertThat(BuilderdOptions.read(config))
        .isEqualTo(
            new BuildSettings(
                false,
                true,
                URI.create("http://b:1"),
                Duration.ofSeconds(30),
                Duration.ofMinutes(17),
                false,
                0,
                Duration.ZERO,
                Duration.ofSeconds(18),
                Duration.ofSeconds(19),
                Duration.ofSeconds(95),
                Duration.ofSeconds(20)));
    assertThat(TelemetryOptions.tracing(config))
        .isEqualTo(
            Optional.of(
                new Tracing.Settings(
                    URI.create("http://otel:4318/v1/traces"), "am", "9", "b", "prod", 0.25)));
    assertThat(TelemetryOptions.metrics(config))
        .isEqualTo(Optional.of(new HostPort("0.0.0.0", 9900)));
    assertThat(PullOptions.read(config))
        .isEqualTo(
            new PullSettings(
                HttpSourceOptions.of(
                    List.of(
                        "images.test", "*.cdn.test", "a.test:8443", "b.test:*", "registry.test"),
                    true,
                    true),
                false,
                Optional.of(
                    new WebProxy(
                        URI.create("http://proxy.example.com:3128"),
                        NoProxyList.parse("*.example.com"))),
                Optional.empty(),
                Optional.of(Path.of("/t/config.json")),
                List.of("ecr-login"),
                Map.of("docker.io", "mirror.test:5000/hub"),
                "overlays/init",
                true,
                List.of("busybox/arm64"),
                Duration.ofHours(1),
                46,
                12,
                1000,
                Path.of("/d/cache/builds")));
    assertThat(config.self().api()).isEqualTo(h2Api);

    assertThat(config.s3Credentials().toString())
        .doesNotContain("key-secret")
        .doesNotContain("key-id");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "PORT|0|a whole number from 1 to 65535",
        "PORT|65536|a whole number from 1 to 65535",
        "PORT|http|a whole number from 1 to 65535",
        "ADDRESS|a b|a host name or an IP address",
        "SHUTDOWN_TIMEOUT|30|a duration above zero",
        "SHUTDOWN_TIMEOUT|0s|a duration above zero",
        "SHUTDOWN_TIMEOUT|-5s|a duration above zero",
        "SHUTDOWN_TIMEOUT|5m3|a duration above zero",
        "SHUTDOWN_TIMEOUT|999999999h|a duration above zero",
        "LEASE_DEFAULT_TTL|1500ms|a duration of whole seconds",
        "SESSION_DEFAULT_TTL|0s|a duration above zero",
        "BUILDERD_RETRY_DELAY|soon|a duration such as",
        "OTEL_ENDPOINT|collector|host:port, or a URL",
        "OTEL_ENDPOINT|http://me:secret@collector:4318|without a name or password",
        "OTEL_ENDPOINT|ftp://collector:4318|host:port, or a URL",
        "LOG_FORMAT|xml|one of auto, text, json",
        "LOG_LEVEL|loud|one of trace, debug, info, warn, error",
        "NODE_ID|-x|letters, digits",
        "CLUSTER_ID|../x|letters, digits",
        "CLUSTER_PEERS|n1=127.0.0.1:8084|id=raftHost:raftPort/apiHost:apiPort",
        "CLUSTER_PEERS|127.0.0.1:8084/127.0.0.1:8083|id=raftHost:raftPort/apiHost:apiPort",
        "CLUSTER_PEERS|n1=127.0.0.1:8084/127.0.0.1:99999|id=raftHost:raftPort/apiHost:apiPort",
        "DATA_DIR|relative/dir|an absolute path",
        "PREPARE_ROOTS|,|one or more absolute paths",
        "PREPARE_ROOTS|/a,b|one or more absolute paths",
        "SNAPSHOT_THRESHOLD|0|at least 1",
        "MAX_ASSET_SIZE|10G|from 1 to 17592186044416",
        "MAX_ASSET_SIZE|9223372036854775807|from 1 to 17592186044416",
        "MAX_CACHE_SIZE|99999999999999999999|at least 1",
        "DOWNLOAD_CONCURRENCY|65|from 1 to 64",
        "PREPARE_REMOTE_CALLERS|maybe|true or false",
        "PREPARE_ROOTFS|hardlink|one of copy, link",
        "STORAGE_BACKEND|ftp|one of local, nfs, s3",
        "TLS_MODE|off|one of disabled, file, spiffe",
        "TLS_MIN_VERSION|1.1|1.2 or 1.3",
        "TLS_PEER_NAMES|n*.x|DNS names or *.name",
        "OTEL_SAMPLING_RATE|1.5|a number from 0 to 1",
        "OTEL_SAMPLING_RATE|NaN|a number from 0 to 1",
        "BUILDERD_ENDPOINT|localhost:8082|a URL",
        "BACKUP_LOCATION|/mnt/backups|file:// and an absolute path, or s3://BUCKET/PREFIX",
        "BACKUP_LOCATION|file://mnt/backups|file:// and an absolute path",
        "BACKUP_LOCATION|s3://bucket|file:// and an absolute path, or s3://BUCKET/PREFIX",
        "BACKUP_LOCATION|s3://bucket/../x|file:// and an absolute path, or s3://BUCKET/PREFIX",
        "BACKUP_KEEP|0|from 1 to 500",
        "AUDIT_MAX_EVENTS|0|from 1 to 100000000",
        "DEFAULT_KERNEL|/boot/vmlinux|a relative path",
        "DEFAULT_KERNEL|a/../../vmlinux|a relative path",
        "S3_ENDPOINT|ftp://x|a URL"
      })
  void errorNamesVariableValueAndRule(String name, String value, String rule) {
    assertThat(problemsOf("TLS_MODE", "disabled", name, value))
        .singleElement()
        .asString()
        .startsWith(PREFIX + name + ": the value \"" + value.replace(":secret@", ":***@") + "\"")
        .contains(rule);
  }

  @Test
  void errorAboutSecretDoesNotShowIt() {
    assertThat(problemsOf("TLS_MODE", "disabled", "S3_SECRET_ACCESS_KEY", "hush\u0007hush"))
        .singleElement()
        .asString()
        .startsWith(PREFIX + "S3_SECRET_ACCESS_KEY")
        .doesNotContain("hush");
  }

  @Test
  void formerOptionsAreAcceptedIfSwitchedOff() throws Exception {
    assertThat(read("TLS_MODE", "disabled", "ASSET_TTL", "0", "GC_MIN_REFERENCES", "0"))
        .isNotNull();
    assertThat(problemsOf("TLS_MODE", "disabled", "ASSET_TTL", "720h"))
        .singleElement()
        .satisfies(problem -> assertThat(problem).contains("ASSET_TTL", "GC_MAX_AGE"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"0s", "0h0m0s", "0.0s", ".0h", "0\u00b5s", "-0ms", "+0"})
  void formerOptionIsOffAtZeroInAnyNotation(String zero) throws Exception {
    assertThat(read("TLS_MODE", "disabled", "ASSET_TTL", zero)).isNotNull();
  }

  @ParameterizedTest
  @ValueSource(strings = {"0s1h", "1ns", "0.01s", "00", "s", ".s", "0 s", "off"})
  void formerOptionIsRefusedAtOtherValues(String other) {
    assertThat(problemsOf("TLS_MODE", "disabled", "ASSET_TTL", other)).hasSize(1);
  }

  @Test
  void unknownVariableIsRefusedWithTheClosestName() {
    assertThat(problemsOf("TLS_MODE", "disabled", "STORAGE_BACKENT", "local"))
        .containsExactly(
            PREFIX
                + "STORAGE_BACKENT is not an option; did you mean "
                + PREFIX
                + "STORAGE_BACKEND?");
    assertThat(problemsOf("TLS_MODE", "disabled", "XYZZY_QUUX", "1"))
        .containsExactly(PREFIX + "XYZZY_QUUX is not an option");
  }

  @Test
  void allProblemsAreReportedAtOnce() {
    assertThat(problemsOf("PORT", "x", "GC_INTERVAL", "y", "PROT", "1"))
        .satisfiesExactlyInAnyOrder(
            problem -> assertThat(problem).contains("PORT: the value \"x\""),
            problem -> assertThat(problem).contains("GC_INTERVAL: the value \"y\""),
            problem -> assertThat(problem).contains("PROT is not an option"));
  }

  @Test
  void anyRefusedValueIsReportedAndCrashesNoRule() {
    for (Option<?> option : OptionGroup.optionsOf(NodeConfig.GROUPS)) {
      Map<String, String> environment =
          Map.of(option.variable(), "a\u0007b", "SPIFFE_ENDPOINT_SOCKET", "unix:///agent.sock");
      assertThat(problemsOf(environment)).singleElement().asString().startsWith(option + ": ");
    }
  }

  @Test
  void groupsOfOptionsCanBeReadOnTheirOwn() throws Exception {
    List<OptionGroup> groups = List.of(ServerOptions.ALL, StorageOptions.ALL, TlsOptions.ALL);
    OptionValues values =
        OptionValues.read(environment("PORT", "9001", "LOCAL_PATH", "/x"), groups);
    StorageOptions.check(values);
    TlsOptions.check(values);
    values.requireValid();

    assertThat(values.get(ServerOptions.PORT)).isEqualTo(9001);
    assertThat(StorageOptions.root(values).flatMap(values::find)).contains(Path.of("/x"));
    assertThat(values.get(TlsOptions.TLS_MODE)).isEqualTo(TlsMode.SPIFFE);
    assertThatThrownBy(OptionValues.read(environment("GC_ENABLED", "true"), groups)::requireValid)
        .hasMessageContaining("GC_ENABLED is an option of nodes, not of agents");
  }

  @Test
  void otherProgramsVariablesAndEmptyOnesAreIgnored() throws Exception {
    NodeConfig config =
        NodeConfig.read(
            Map.of(
                "PATH",
                "/bin",
                "UNKEY_METALD_PORT",
                "x",
                PREFIX + "PORT",
                "",
                PREFIX + "TLS_MODE",
                "disabled"));

    assertThat(config.api().port()).isEqualTo(8083);
  }

  @Test
  void joiningNodeKeepsOnlyItsOwnEntryAndItsOtherOptions() throws Exception {
    NodeConfig founder =
        read(
            "TLS_MODE",
            "disabled",
            "CLUSTER_ID",
            "prod",
            "CLUSTER_PEERS",
            "n1=h1:8084/h1:8083,n2=h2:8084/h2:8083");
    List<HostPort> asked = List.of(new HostPort("h2", 8083));

    NodeConfig joining = founder.joining(asked, JoinRole.VOTER);

    assertThat(joining.members()).containsExactly(founder.self());
    assertThat(joining.joinAddresses()).isEqualTo(asked);
    assertThat(joining.get(ClusterOptions.CLUSTER_JOIN_AS)).isEqualTo(JoinRole.VOTER);
    assertThat(joining.clusterId()).isEqualTo("prod");
    assertThat(joining.raftAddress()).isEqualTo("h1");
    assertThat(founder.members()).hasSize(2);
  }

  @Test
  void aliasAndNameMustNotDiffer() throws Exception {
    assertThat(
            read("TLS_MODE", "disabled", "LOCAL_PATH", "/x", "LOCAL_STORAGE_PATH", "/x")
                .storeRoot())
        .contains(Path.of("/x"));
    assertThat(problemsOf("TLS_MODE", "disabled", "LOCAL_PATH", "/x", "LOCAL_STORAGE_PATH", "/y"))
        .singleElement()
        .asString()
        .contains(PREFIX + "LOCAL_PATH and " + PREFIX + "LOCAL_STORAGE_PATH")
        .contains("different values");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "TLS_MODE=spiffe;TLS_PEER_NAMES=*.nodes|TLS_MODE is spiffe, but"
            + " UNKEY_ASSETMANAGERD_TLS_PEER_NAMES has *.nodes, which is not a SPIFFE ID",
        "TLS_MODE=file;TLS_KEY_FILE=/k;TLS_CA_FILE=/c|TLS_MODE is file, which needs"
            + " UNKEY_ASSETMANAGERD_TLS_CERT_FILE",
        "TLS_MODE=file;TLS_CERT_FILE=/k;TLS_CA_FILE=/c|TLS_MODE is file, which needs"
            + " UNKEY_ASSETMANAGERD_TLS_KEY_FILE",
        "TLS_MODE=file;TLS_CERT_FILE=/k;TLS_KEY_FILE=/c|TLS_MODE is file, which needs"
            + " UNKEY_ASSETMANAGERD_TLS_CA_FILE",
        "TLS_MODE=file;TLS_CERT_FILE=/a;TLS_KEY_FILE=/b;TLS_CA_FILE=/c;CLUSTER_JOIN=h:1|has other nodes, so"
            + " UNKEY_ASSETMANAGERD_TLS_PEER_NAMES must list",
        "TLS_MODE=file;TLS_CERT_FILE=/a;TLS_KEY_FILE=/b;TLS_CA_FILE=/c;CLUSTER_PEERS=n1=h:1/h:8083,n2=h:2/h:3|has other nodes, so"
            + " UNKEY_ASSETMANAGERD_TLS_PEER_NAMES must list",
        "STORAGE_BACKEND=s3|STORAGE_BACKEND is s3, which needs UNKEY_ASSETMANAGERD_S3_BUCKET",
        "STORAGE_BACKEND=s3;S3_ACCESS_KEY_ID=x|S3_ACCESS_KEY_ID is set, so",
        "STORAGE_BACKEND=s3;S3_ACCESS_KEY_ID=x;S3_ACCESS_KEY_ID_FILE=/x|_FILE are both set",
        "STORAGE_BACKEND=s3;S3_SECRET_ACCESS_KEY_FILE=/no|S3_SECRET_ACCESS_KEY_FILE (/no) cannot",
        "STORAGE_BACKEND=s3;MAX_CACHE_SIZE=9;MAX_ASSET_SIZE=10|MAX_ASSET_SIZE (10) has to be at most",
        "STORAGE_BACKEND=nfs|which needs UNKEY_ASSETMANAGERD_NFS_PATH",
        "NODE_ID=n9;CLUSTER_PEERS=n1=h:1/h:8083|NODE_ID is n9, which is not one of the members",
        "CLUSTER_PEERS=n1=h:1/h:8083,n1=i:1/i:2|names n1 twice",
        "CLUSTER_PEERS=n1=h:1/h:8083,n2=h:1/h:2|uses the address h:1 twice",
        "CLUSTER_PEERS=n1=h:1/h:8099|but UNKEY_ASSETMANAGERD_PORT is 8083",
        "OTEL_PROMETHEUS_PORT=8083|PORT and UNKEY_ASSETMANAGERD_OTEL_PROMETHEUS_PORT are both 8083",
        "OTEL_PROMETHEUS_PORT=8084|the Raft port of n1",
        "LEASE_MAX_TTL=90s;LEASE_DEFAULT_TTL=91s|LEASE_DEFAULT_TTL (1m31s) has to be at most",
        "LEASE_MAX_TTL=89s|SESSION_DEFAULT_TTL (30s) and",
        "ELECTION_TIMEOUT_MIN=2s|ELECTION_TIMEOUT_MIN (2s) has to be less than",
        "STORAGE_BACKEND=s3;S3_BUCKET=b;BACKUP_LOCATION=s3://b/backups|has to be in another bucket",
        "STORAGE_BACKEND=s3;S3_BUCKET=b;S3_PREFIX=x/y;BACKUP_LOCATION=s3://b/x/y|S3_PREFIX is x/y",
        "STORAGE_BACKEND=s3;S3_BUCKET=b;S3_PREFIX=x;BACKUP_LOCATION=s3://b/x/y|under another"
            + " prefix",
        "STORAGE_BACKEND=s3;S3_BUCKET=b;S3_PREFIX=x/y;BACKUP_LOCATION=s3://b/x|under another"
            + " prefix",
        "DATA_DIR=/opt/vm-assets|have to be different directories",
        "DATA_DIR=/opt/vm-assets/node|have to be different directories",
        "CACHE_DIR=/opt|have to be different directories",
        "PREPARE_ROOTS=/opt/vm-assets/x/..|have to be different directories"
      })
  void conflictingValuesAreRefused(String settings, String problem) {
    Map<String, String> environment = new HashMap<>(Map.of("TLS_MODE", "disabled"));
    for (String setting : settings.split(";", -1)) {
      String[] nameAndValue = setting.split("=", 2);
      environment.put(nameAndValue[0], nameAndValue[1]);
    }

    assertThat(problemsOf(prefixed(environment))).anyMatch(text -> text.contains(problem));
  }

  @ParameterizedTest
  @CsvSource({"s3,b,x,s3://b/xy", "s3,b,none,s3://c/x", "local,b,none,s3://b/x"})
  void backupsAndBlobsMayShareABucketUnderSeparatePrefixes(
      String backend, String bucket, String prefix, String backups) throws Exception {
    NodeConfig config =
        read(
            "TLS_MODE", "disabled",
            "STORAGE_BACKEND", backend,
            "S3_BUCKET", bucket,
            "S3_PREFIX", prefix,
            "BACKUP_LOCATION", backups);

    assertThat(config.find(BackupOptions.BACKUP_LOCATION))
        .map(BackupLocation::text)
        .contains(backups);
  }

  @ParameterizedTest
  @CsvSource({
    "https://s3.example, spiffe, 0.0.0.0, true",
    "http://s3.example, spiffe, 0.0.0.0, false",
    "http://s3.example, disabled, 127.0.0.1, true",
    "https://[::1]:9000, spiffe, 0.0.0.0, false",
    "http://localhost:9000, disabled, 127.0.0.1, true"
  })
  void hostsUseTheBucketUnlessThatExposesTheirPacks(
      String endpoint, String tls, String address, boolean direct) throws Exception {
    assertThat(
            S3Options.directHosts(
                read("S3_ENDPOINT", endpoint, "TLS_MODE", tls, "ADDRESS", address)))
        .isEqualTo(direct);
  }

  @Test
  void bucketKeysAreReadFromFilesAndAgainWhenTheyChange(@TempDir Path directory) throws Exception {
    Path id = Files.writeString(directory.resolve("id"), "the-id\n");
    Path secret = Files.writeString(directory.resolve("secret"), "the-secret");

    NodeConfig config =
        read(
            "TLS_MODE", "disabled",
            "STORAGE_BACKEND", "s3",
            "S3_BUCKET", "b",
            "S3_ACCESS_KEY_ID_FILE", id.toString(),
            "S3_SECRET_ACCESS_KEY_FILE", secret.toString());

    var key = ((S3Credentials.Changing) config.s3Credentials()).current();
    assertThat(key.get()).isEqualTo(new S3Credentials.Key("the-id", "the-secret"));
    Files.writeString(secret, "the-next");
    await().until(key::get, new S3Credentials.Key("the-id", "the-next")::equals);
    assertThat(config.s3Credentials().toString())
        .doesNotContain("the-id")
        .doesNotContain("the-secret");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "S3_PREFIX|a//b",
        "S3_PREFIX|/a",
        "S3_PREFIX|a/../b",
        "S3_PREFIX|a b",
        "CORS_ORIGINS|*",
        "CORS_ORIGINS|a.test",
        "CORS_ORIGINS|https://a.test/",
        "HTTP_SOURCE_HOSTS|*",
        "HTTP_SOURCE_HOSTS|https://a.test",
        "HTTP_SOURCE_HOSTS|a.test:0",
        "HTTP_SOURCE_HOSTS|a.test:65536",
        "HTTP_SOURCE_HOSTS|a.test:",
        "PREPARE_OWNER|root:root",
        "PREPARE_OWNER|4294967295:0",
        "PREPARE_MODE|0755",
        "PREPARE_MODE|0444",
        "PREPARE_MODE|6644",
        "UPLOAD_PART_SIZE|1",
        "S3_PART_SIZE|5242879"
      })
  void malformedValueIsRefusedWithItsVariable(String name, String value) {
    assertThat(problemsOf("TLS_MODE", "disabled", name, value))
        .singleElement()
        .asString()
        .contains(PREFIX + name)
        .contains(value);
  }

  @Test
  void theDefaultKernelCanBeSwitchedOff() throws Exception {
    Map<String, String> off = Map.of("TLS_MODE", "disabled", "DEFAULT_KERNEL", "none");

    assertThat(NodeConfig.read(prefixed(off)).get(StorageOptions.DEFAULT_KERNEL)).isEmpty();
    assertThat(ConfigPrinter.print(prefixed(off))).contains(PREFIX + "DEFAULT_KERNEL=none");
    assertThat(ConfigPrinter.print(prefixed(Map.of("TLS_MODE", "disabled"))))
        .contains(PREFIX + "DEFAULT_KERNEL=vmlinux ");
  }

  @Test
  void secretIsShownOnlyByReveal() {
    Secret secret = new Secret("hush");

    assertThat(secret).hasToString("***").isEqualTo(new Secret("hush"));
    assertThat(secret.reveal()).isEqualTo("hush");
  }

  @ParameterizedTest
  @CsvSource({"1h30m,5400000", "1.5s,1500", "0s,0", "2ms,2", "168h,604800000", "0.5h15m,2700000"})
  void durationIsTheSumOfItsParts(String text, long millis) {
    assertThat(DurationText.parse(text)).isEqualTo(Duration.ofMillis(millis));
    assertThat(DurationText.parse(DurationText.format(Duration.ofMillis(millis))))
        .isEqualTo(Duration.ofMillis(millis));
  }

  @Test
  void optionWithoutEffectIsReported() {
    assertThat(ConfigPrinter.withoutEffect(Map.of(PREFIX + "TLS_CERT_FILE", "/cert")))
        .containsExactly(
            PREFIX + "TLS_CERT_FILE has no effect unless " + PREFIX + "TLS_MODE is file");
    assertThat(ConfigPrinter.withoutEffect(Map.of(PREFIX + "SPIFFE_SOCKET", "/socket"))).isEmpty();
    assertThat(
            ConfigPrinter.withoutEffect(
                Map.of(PREFIX + "TLS_CERT_FILE", "/cert", PREFIX + "TLS_MODE", "file")))
        .isEmpty();
    assertThat(ConfigPrinter.withoutEffect(Map.of())).isEmpty();
  }

  @Test
  void printedConfigurationShowsOriginsButNoSecrets() throws Exception {
    String text =
        ConfigPrinter.print(
            Map.of(
                PREFIX + "TLS_MODE", "disabled",
                PREFIX + "LOCAL_PATH", "/x",
                PREFIX + "S3_SECRET_ACCESS_KEY", "hush"));

    assertThat(text)
        .contains(PREFIX + "TLS_MODE=disabled\n")
        .contains(PREFIX + "LOCAL_STORAGE_PATH=/x  # " + PREFIX + "LOCAL_PATH\n")
        .contains(PREFIX + "S3_SECRET_ACCESS_KEY=***\n")
        .contains(PREFIX + "GC_MAX_AGE=168h  # default\n")
        .contains(PREFIX + "CLUSTER_PEERS=n1=127.0.0.1:8084/127.0.0.1:8083  # default\n")
        .doesNotContain("hush");
    assertThatThrownBy(() -> ConfigPrinter.print(Map.of(PREFIX + "PORT", "x")))
        .isInstanceOf(ConfigurationException.class);
  }

  private static List<Object> valuesOf(NodeConfig config, OptionGroup group) {
    return OptionGroup.optionsOf(List.of(group)).stream().<Object>map(config::get).toList();
  }

  private static NodeConfig read(String... namesAndValues) throws ConfigurationException {
    return NodeConfig.read(environment(namesAndValues));
  }

  private static List<String> problemsOf(String... namesAndValues) {
    return problemsOf(environment(namesAndValues));
  }

  private static List<String> problemsOf(Map<String, String> environment) {
    ConfigurationException refusal =
        catchThrowableOfType(ConfigurationException.class, () -> NodeConfig.read(environment));
    assertThat(refusal).as("refusal of %s", environment).isNotNull();
    return refusal.problems();
  }

  private static Map<String, String> environment(String... namesAndValues) {
    Map<String, String> environment = new HashMap<>();
    for (int i = 0; i < namesAndValues.length; i += 2) {
      environment.put(namesAndValues[i], namesAndValues[i + 1]);
    }
    return prefixed(environment);
  }

  private static Map<String, String> prefixed(Map<String, String> environment) {
    Map<String, String> prefixed = new HashMap<>();
    environment.forEach((name, value) -> prefixed.put(PREFIX + name, value));
    return prefixed;
  }
}
