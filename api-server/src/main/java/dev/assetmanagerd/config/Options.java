package dev.assetmanagerd.config;

import static dev.assetmanagerd.config.OptionTypes.BOOL;
import static dev.assetmanagerd.config.OptionTypes.HOST;
import static dev.assetmanagerd.config.OptionTypes.IDENTIFIER_TYPE;
import static dev.assetmanagerd.config.OptionTypes.MEMBERS;
import static dev.assetmanagerd.config.OptionTypes.PATH;
import static dev.assetmanagerd.config.OptionTypes.TEXT;

import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * The table of all options, with their names, types, defaults and descriptions. The reference page
 * is written from it.
 */
final class Options {
  static final Option<Integer> PORT =
      Option.of("PORT", OptionTypes.PORT, "8083", "Port of the API.");
  static final Option<String> ADDRESS =
      Option.of("ADDRESS", HOST, "0.0.0.0", "Address that the API listens on.");
  static final Option<Duration> SHUTDOWN_DELAY =
      Option.of(
          "SHUTDOWN_DELAY",
          Durations.ZERO_OR_MORE,
          "0s",
          "How long a node that stops still takes calls while it is not ready, so that proxies"
              + " move its clients. The systemd service sets 3s.");
  static final Option<Duration> SHUTDOWN_TIMEOUT =
      Option.of(
          "SHUTDOWN_TIMEOUT",
          Durations.POSITIVE,
          "30s",
          "How long calls in flight may take to finish when the node stops.");

  static final Option<String> NODE_ID =
      Option.of("NODE_ID", IDENTIFIER_TYPE, "n1", "Id of this node in CLUSTER_PEERS.");
  static final Option<String> CLUSTER_ID =
      Option.of(
          "CLUSTER_ID",
          IDENTIFIER_TYPE,
          "assetmanagerd",
          "Name of the cluster. A node refuses nodes and data of another cluster. With a shared"
              + " store, it must not be empty.");
  static final Option<List<ClusterMember>> CLUSTER_PEERS =
      Option.of(
          "CLUSTER_PEERS",
          MEMBERS,
          null,
          "The first members of the cluster, this node included:"
              + " `n1=raftHost:raftPort/apiHost:apiPort,n2=…`. Set the same list on each of them"
              + " and start them all; the cluster does not begin before. Later, a node uses only"
              + " its own entry, for the addresses that it listens on; the other members keep using"
              + " the addresses that they know. Not set: this node alone, on 127.0.0.1, with Raft"
              + " on PORT + 1.");
  static final Option<List<HostPort>> CLUSTER_JOIN =
      Option.of(
          "CLUSTER_JOIN",
          OptionTypes.HOST_PORTS,
          null,
          "API addresses, `host:port,…`, of members of an existing cluster that this node joins."
              + " Used only while the node has no data. If set, the node uses only its own entry in"
              + " CLUSTER_PEERS.");
  static final Option<JoinAs> CLUSTER_JOIN_AS =
      Option.of(
          "CLUSTER_JOIN_AS",
          OptionTypes.choice(JoinAs.class),
          "listener",
          "Role that the node asks for when it joins: `listener` serves but does not vote, `voter`"
              + " does both. `none`: the node does not ask, but waits for `cluster add`.");
  static final Option<Boolean> AUTO_REBUILD =
      Option.of(
          "AUTO_REBUILD",
          OptionTypes.BOOL,
          "true",
          "Whether a node whose data differ from the other replicas is rebuilt from them at its"
              + " next start, at most once a day. `false`: it stays down until `node rebuild`.");
  static final Option<String> RAFT_ADDRESS =
      Option.of(
          "RAFT_ADDRESS",
          HOST,
          null,
          "Address that Raft listens on. Not set: the Raft host of this node in CLUSTER_PEERS.");
  static final Option<Path> DATA_DIR =
      Option.of(
          "DATA_DIR",
          PATH,
          null,
          "Directory of the Raft log and the registry, all on one file system. Not set: `node`"
              + " beside the file of DATABASE_PATH.");
  static final Option<Duration> ELECTION_TIMEOUT_MIN =
      Option.of(
          "ELECTION_TIMEOUT_MIN",
          Durations.POSITIVE,
          "1s",
          "Shortest time that a follower waits for a silent leader before it stands for election."
              + " If the leader's port refuses connections, it waits about 0.4 s. Set"
              + " the same on all nodes. Values of 1s or more can be changed one node at a time."
              + " Before you change to or from a value below 1s, stop all nodes; otherwise reads"
              + " may be stale.");
  static final Option<Duration> ELECTION_TIMEOUT_MAX =
      Option.of(
          "ELECTION_TIMEOUT_MAX",
          Durations.POSITIVE,
          "2s",
          "Longest time that a follower waits. The others notice the death of a leader within twice"
              + " this time.");
  static final Option<Long> SNAPSHOT_THRESHOLD =
      Option.of(
          "SNAPSHOT_THRESHOLD",
          OptionTypes.number("entries", 1, Long.MAX_VALUE),
          "100000",
          "Number of applied log entries after which a node takes the next snapshot.");
  static final Option<Duration> REPLICA_CHECK_INTERVAL =
      Option.of(
          "REPLICA_CHECK_INTERVAL",
          Durations.ZERO_OR_MORE,
          "1h",
          "How often the leader compares the replicas of all nodes. A node that differs from the"
              + " majority stops. `0s`: never.");

  static final Option<Duration> LEASE_DEFAULT_TTL =
      Option.of(
          "LEASE_DEFAULT_TTL",
          Durations.WHOLE_SECONDS,
          "0s",
          "Life of a lease if the caller sets no TTL. `0s`: until it is released.");
  static final Option<Duration> LEASE_MAX_TTL =
      Option.of(
          "LEASE_MAX_TTL",
          Durations.WHOLE_SECONDS,
          "0s",
          "Longest TTL of a lease, and of a session with its grace. Longer ones are refused, and so"
              + " are leases that never expire. `0s`: no limit.");
  static final Option<Duration> SESSION_DEFAULT_TTL =
      Option.of(
          "SESSION_DEFAULT_TTL",
          Durations.POSITIVE,
          "30s",
          "How long the session of a host lives after it was last renewed, if the host does not"
              + " say.");
  static final Option<Duration> SESSION_DEFAULT_GRACE =
      Option.of(
          "SESSION_DEFAULT_GRACE",
          Durations.ZERO_OR_MORE,
          "60s",
          "How long leases outlive their session, if the host does not say.");

  static final Option<Boolean> GC_ENABLED =
      Option.of(
          "GC_ENABLED",
          BOOL,
          "true",
          "Whether the leader collects garbage and sweeps the store on a schedule.");
  static final Option<Duration> GC_INTERVAL =
      Option.of("GC_INTERVAL", Durations.POSITIVE, "1h", "How often the leader collects garbage.");
  static final Option<Duration> GC_MAX_AGE =
      Option.of(
          "GC_MAX_AGE",
          Durations.POSITIVE,
          "168h",
          "An asset without leases becomes garbage when nobody has used it for this long.");
  static final Option<Integer> GC_RATE_LIMIT =
      Option.of(
          "GC_RATE_LIMIT",
          OptionTypes.integer("number", 1, 1_000_000),
          "1000",
          "Most assets marked as garbage per second, and most blobs deleted per second.");
  static final Option<Duration> GC_SWEEP_INTERVAL =
      Option.of(
          "GC_SWEEP_INTERVAL",
          Durations.POSITIVE,
          "24h",
          "How often the leader compares the store with the registry.");
  static final Option<Duration> GC_ORPHAN_AGE =
      Option.of(
          "GC_ORPHAN_AGE",
          Durations.POSITIVE,
          "24h",
          "Age at which a blob without a record in the registry is deleted.");
  static final Option<Duration> GC_UPLOAD_GRACE =
      Option.of(
          "GC_UPLOAD_GRACE",
          Durations.POSITIVE,
          "10m",
          "How long an upload may take to register a blob that it has stored. After that, the blob"
              + " counts as an orphan, for example because the node has died.");
  static final Option<Duration> UNDELETE_WINDOW =
      Option.of(
          "UNDELETE_WINDOW",
          Durations.ZERO_OR_MORE,
          "24h",
          "How long a deleted or collected asset can be undeleted. Its blob stays that long. `0s`: blobs are deleted at once. Set the same on all nodes.");

  static final Option<TlsMode> TLS_MODE =
      Option.of(
          "TLS_MODE",
          OptionTypes.choice(TlsMode.class),
          "spiffe",
          "Security of the API, of connections between nodes and of those to builderd. `spiffe`:"
              + " mutual TLS with certificates from the host's SPIFFE agent. `file`: mutual TLS"
              + " with the three files below. `disabled`: plain text.");
  static final Option<Boolean> ALLOW_PLAIN_TEXT =
      Option.of(
          "ALLOW_PLAIN_TEXT",
          BOOL,
          "false",
          "Whether a node with TLS disabled may listen beyond loopback. Everybody who reaches such"
              + " a node can read and change everything.");
  static final Option<Path> TLS_CERT_FILE =
      Option.of(
          "TLS_CERT_FILE",
          PATH,
          null,
          "Certificate of this node, followed by the intermediate certificates, PEM. The node reads"
              + " this file and the next two again when they change.");
  static final Option<Path> TLS_KEY_FILE =
      Option.of(
          "TLS_KEY_FILE",
          PATH,
          null,
          "Private key of the certificate, RSA or EC, PEM, without a passphrase. The node refuses a"
              + " file that every user of the host can read.");
  static final Option<Path> TLS_CA_FILE =
      Option.of(
          "TLS_CA_FILE",
          PATH,
          null,
          "Authorities that issue the certificates of nodes, clients and builderd, PEM.");
  static final Option<List<String>> TLS_PEER_NAMES =
      Option.of(
          "TLS_PEER_NAMES",
          OptionTypes.PEER_NAMES,
          null,
          "Names of nodes, to tell them from other clients of the same authority. Each node's"
              + " certificate has one of them among its alternative names. Set the same on all"
              + " nodes. With `file`, required if there are other nodes. With `spiffe`, SPIFFE IDs"
              + " such as `spiffe://example/node/*`; not set: all nodes have the same SPIFFE ID.");
  static final Option<String> TLS_MIN_VERSION =
      Option.of(
          "TLS_MIN_VERSION",
          OptionTypes.TLS_VERSION,
          "1.3",
          "Oldest version of TLS that the node accepts.");
  static final Option<Path> SPIFFE_SOCKET =
      Option.of(
          "SPIFFE_SOCKET",
          PATH,
          "/var/lib/spire/agent/agent.sock",
          "Socket of the SPIFFE Workload API. If not set, SPIFFE_ENDPOINT_SOCKET goes before the"
              + " default.");
  static final Option<Duration> SPIFFE_TIMEOUT =
      Option.of(
          "SPIFFE_TIMEOUT",
          Durations.POSITIVE,
          "30s",
          "How long a starting node waits for an identity from the SPIFFE agent.");

  static final Option<Boolean> BUILDERD_ENABLED =
      Option.of(
          "BUILDERD_ENABLED",
          BOOL,
          "true",
          "Whether a query with automatic build has missing images built.");
  static final Option<URI> BUILDERD_ENDPOINT =
      Option.of(
          "BUILDERD_ENDPOINT",
          OptionTypes.URL,
          "https://localhost:8082",
          "URL of builderd. Every node must be able to reach it, because every node can become the"
              + " leader.");
  static final Option<Duration> BUILDERD_TIMEOUT =
      Option.of(
          "BUILDERD_TIMEOUT",
          Durations.POSITIVE,
          "30m",
          "How long a build may take, counted from the first request for it.");
  static final Option<Boolean> BUILDERD_AUTO_REGISTER =
      Option.of(
          "BUILDERD_AUTO_REGISTER",
          BOOL,
          "true",
          "Whether builderd uploads the images that it builds. `false`: builderd leaves them in the"
              + " blob store, and the leader registers them.");
  static final Option<Integer> BUILDERD_MAX_RETRIES =
      Option.of(
          "BUILDERD_MAX_RETRIES",
          OptionTypes.integer("number", 0, 100),
          "3",
          "How often the leader starts a build again if builderd did not accept it, or lost it.");
  static final Option<Duration> BUILDERD_RETRY_DELAY =
      Option.of(
          "BUILDERD_RETRY_DELAY",
          Durations.ZERO_OR_MORE,
          "5s",
          "Pause before the first retry. It doubles with each further one.");
  static final Option<Duration> BUILDERD_POLL_INTERVAL =
      Option.of(
          "BUILDERD_POLL_INTERVAL",
          Durations.POSITIVE,
          "2s",
          "How often the leader asks builderd for the state of a build.");
  static final Option<Duration> BUILDERD_START_GRACE =
      Option.of(
          "BUILDERD_START_GRACE",
          Durations.POSITIVE,
          "60s",
          "How long the leader waits for the result of a build if it does not know whether builderd"
              + " accepted it. Then it starts the build again.");
  static final Option<Duration> BUILDERD_FAILURE_TTL =
      Option.of(
          "BUILDERD_FAILURE_TTL",
          Durations.POSITIVE,
          "30s",
          "How long queries get the error of a failed build before the image is built again. It"
              + " doubles with each failure in a row, up to 1h.");

  static final Option<Boolean> OTEL_ENABLED =
      Option.of("OTEL_ENABLED", BOOL, "true", "Whether calls are traced.");
  static final Option<String> OTEL_SERVICE_NAME =
      Option.of("OTEL_SERVICE_NAME", TEXT, "assetmanagerd", "Name of the service in traces.");
  static final Option<String> OTEL_SERVICE_VERSION =
      Option.of(
          "OTEL_SERVICE_VERSION",
          TEXT,
          null,
          "Version of the service in traces. Not set: the version of the program.");
  static final Option<URI> OTEL_ENDPOINT =
      Option.of(
          "OTEL_ENDPOINT",
          TraceEndpoint.TYPE,
          "localhost:4318",
          "Where traces are sent, by OTLP over HTTP. Calls are not traced while this address does"
              + " not answer.");
  static final Option<Double> OTEL_SAMPLING_RATE =
      Option.of(
          "OTEL_SAMPLING_RATE",
          OptionTypes.fraction(),
          "1.0",
          "Share of calls that are traced if the caller does not decide it.");
  static final Option<Boolean> OTEL_PROMETHEUS_ENABLED =
      Option.of(
          "OTEL_PROMETHEUS_ENABLED",
          BOOL,
          "true",
          "Whether the node serves /metrics and the health pages on a separate port.");
  static final Option<Integer> OTEL_PROMETHEUS_PORT =
      Option.of(
          "OTEL_PROMETHEUS_PORT",
          OptionTypes.PORT,
          "9467",
          "Port of /metrics and the health pages.");
  static final Option<String> OTEL_PROMETHEUS_INTERFACE =
      Option.of(
          "OTEL_PROMETHEUS_INTERFACE",
          HOST,
          "127.0.0.1",
          "Address that /metrics and the health pages listen on.");

  /** The table, in the order of the reference page. */
  static final List<OptionGroup> GROUPS =
      List.of(
          new OptionGroup("Server", List.of(PORT, ADDRESS, SHUTDOWN_DELAY, SHUTDOWN_TIMEOUT)),
          new OptionGroup("Log", LogOptions.ALL),
          new OptionGroup("Limits", LimitOptions.ALL),
          new OptionGroup(
              "Cluster",
              List.of(
                  NODE_ID,
                  CLUSTER_ID,
                  CLUSTER_PEERS,
                  CLUSTER_JOIN,
                  CLUSTER_JOIN_AS,
                  AUTO_REBUILD,
                  RAFT_ADDRESS,
                  DATA_DIR,
                  ELECTION_TIMEOUT_MIN,
                  ELECTION_TIMEOUT_MAX,
                  SNAPSHOT_THRESHOLD,
                  REPLICA_CHECK_INTERVAL)),
          new OptionGroup("Storage", StorageOptions.ALL),
          new OptionGroup("S3", S3Options.ALL),
          new OptionGroup("Preparing VM directories", PrepareOptions.ALL),
          new OptionGroup(
              "Leases and sessions",
              List.of(
                  LEASE_DEFAULT_TTL, LEASE_MAX_TTL, SESSION_DEFAULT_TTL, SESSION_DEFAULT_GRACE)),
          new OptionGroup(
              "Garbage collection",
              List.of(
                  GC_ENABLED,
                  GC_INTERVAL,
                  GC_MAX_AGE,
                  GC_RATE_LIMIT,
                  GC_SWEEP_INTERVAL,
                  GC_ORPHAN_AGE,
                  GC_UPLOAD_GRACE,
                  UNDELETE_WINDOW)),
          new OptionGroup("Rolling out images", RolloutOptions.ALL),
          new OptionGroup("Backups", BackupOptions.ALL),
          new OptionGroup("Audit trail", AuditOptions.ALL),
          new OptionGroup(
              "Security",
              List.of(
                  TLS_MODE,
                  ALLOW_PLAIN_TEXT,
                  TLS_CERT_FILE,
                  TLS_KEY_FILE,
                  TLS_CA_FILE,
                  TLS_PEER_NAMES,
                  TLS_MIN_VERSION,
                  SPIFFE_SOCKET,
                  SPIFFE_TIMEOUT)),
          new OptionGroup("Who may call what", AccessOptions.ALL),
          new OptionGroup(
              "builderd",
              List.of(
                  BUILDERD_ENABLED,
                  BUILDERD_ENDPOINT,
                  BUILDERD_TIMEOUT,
                  BUILDERD_AUTO_REGISTER,
                  BUILDERD_MAX_RETRIES,
                  BUILDERD_RETRY_DELAY,
                  BUILDERD_POLL_INTERVAL,
                  BUILDERD_START_GRACE,
                  BUILDERD_FAILURE_TTL)),
          new OptionGroup(
              "Observability",
              List.of(
                  OTEL_ENABLED,
                  OTEL_SERVICE_NAME,
                  OTEL_SERVICE_VERSION,
                  OTEL_ENDPOINT,
                  OTEL_SAMPLING_RATE,
                  OTEL_PROMETHEUS_ENABLED,
                  OTEL_PROMETHEUS_PORT,
                  OTEL_PROMETHEUS_INTERFACE)));

  /** A heading of the reference page and the options under it. */
  record OptionGroup(String title, List<Option<?>> options) {}

  private Options() {}

  static List<Option<?>> all() {
    return GROUPS.stream().<Option<?>>flatMap(group -> group.options().stream()).toList();
  }
}
