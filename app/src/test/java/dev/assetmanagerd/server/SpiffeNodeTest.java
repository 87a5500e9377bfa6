package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.base.Splitter;
import dev.assetmanagerd.node.v1.GetNodeStatusRequest;
import dev.assetmanagerd.node.v1.NodeServiceGrpc;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.testsupport.WorkloadApiServer;
import dev.assetmanagerd.tls.ClientTls;
import dev.assetmanagerd.tls.ConnectionSecurity;
import dev.assetmanagerd.tls.SpiffeServerIds;
import dev.assetmanagerd.tls.TestAuthority;
import dev.assetmanagerd.tls.TlsIdentity;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** A node with {@code TLS_MODE=spiffe}, the default, and an agent that starts and stops. */
@Tag("slow")
class SpiffeNodeTest {
  private static final String PREFIX = "UNKEY_ASSETMANAGERD_";
  private static final String NODE = "spiffe://example/service/assetmanagerd";
  private static final String CLIENT = "spiffe://example/client";
  private static final SpiffeServerIds ANY_SERVER = new SpiffeServerIds("IDS", List.of("/*"));
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Duration PATIENCE = Duration.ofSeconds(20);

  private static final Pattern EXPIRY =
      Pattern.compile("\\nassetmanager_tls_certificate_expiry_timestamp_seconds (\\S+)");

  @RegisterExtension final Servers servers = new Servers();
  @TempDir Path directory;

  private TestAuthority authority;
  private WorkloadApiServer agent;
  private TestNode node;

  @BeforeEach
  void prepare() throws Exception {
    authority = new TestAuthority("example");
    agent = servers.add(new WorkloadApiServer(directory, authority));
    node = servers.node(directory).set("SPIFFE_SOCKET", agent.socket());
    node.unset("TLS_MODE");
  }

  @Test
  void peersAreIdentifiedByTheirSpiffeIds() throws Exception {
    agent.start().issue(NODE, HOUR);
    node.launch();
    assertThat(ask(node.port, as(NODE))).isEqualTo(Status.Code.OK);
    assertThat(ask(node.raftPort, as(NODE))).as("Raft").isEqualTo(Status.Code.UNIMPLEMENTED);
    assertThat(ask(node.port, as(CLIENT))).isEqualTo(Status.Code.PERMISSION_DENIED);
    assertThat(ask(node.raftPort, as(CLIENT))).as("Raft").isEqualTo(Status.Code.UNAVAILABLE);
    for (int port : new int[] {node.port, node.raftPort}) {
      assertThat(ask(port, as("spiffe://other/assetmanagerd")))
          .as("another trust domain of the same authority")
          .isEqualTo(Status.Code.UNAVAILABLE);
      assertThat(ask(port, ClientTls.ofSpiffe(stranger(), ANY_SERVER)))
          .as("another authority")
          .isEqualTo(Status.Code.UNAVAILABLE);
      assertThat(ask(port, ConnectionSecurity.PLAIN)).as("plain text").isNotEqualTo(Status.Code.OK);
    }
    assertThat(node.get(node.port, "/readyz").statusCode()).as("plain text").isEqualTo(400);
  }

  @Test
  void nodesWithDifferentIdsAreIdentifiedByAPattern() throws Exception {
    agent.start().issue("spiffe://example/node/n1", HOUR);
    node.set("TLS_PEER_NAMES", "spiffe://example/node/*").launch();
    assertThat(ask(node.port, as("spiffe://example/node/n2"))).isEqualTo(Status.Code.OK);
    assertThat(ask(node.port, as(CLIENT))).isEqualTo(Status.Code.PERMISSION_DENIED);
  }

  @Test
  void nodeWithoutAnAgentDoesNotStartAndNamesTheVariable() throws Exception {
    node.set("SPIFFE_TIMEOUT", "200ms");

    assertThatThrownBy(node::launch)
        .isInstanceOf(StartException.class)
        .hasMessageStartingWith(PREFIX + "SPIFFE_SOCKET (" + agent.socket() + "): the SPIFFE agent")
        .hasMessageContaining("No such file");
    assertThat(node.accepts(node.port)).isFalse();
    assertThat(node.accepts(node.raftPort)).isFalse();
  }

  @Test
  void newConnectionsWorkWithoutTheAgentUntilTheIdentityExpires() throws Exception {
    agent.start().issue(NODE, HOUR);
    ConnectionSecurity peer = as(NODE);
    ManagedChannel early = peer.secure(builder(node.port)).build();
    try {
      node.launch();
      assertThat(ask(early)).isEqualTo(Status.Code.OK);
      Instant expiry = agent.issue(NODE, Duration.ofSeconds(6)).getNotAfter().toInstant();
      Awaitility.await().atMost(PATIENCE).until(() -> expiry().equals(expiry));
      agent.stop();

      assertTakenUntil(expiry, peer);
      for (int port : new int[] {node.port, node.raftPort}) {
        assertThat(ask(port, peer)).as("expired").isEqualTo(Status.Code.UNAVAILABLE);
      }
      assertThat(ask(early)).as("made before").isEqualTo(Status.Code.OK);

      agent.start().issue(NODE, HOUR);
      for (int port : new int[] {node.port, node.raftPort}) {
        Awaitility.await().atMost(PATIENCE).until(() -> ask(port, peer) != Status.Code.UNAVAILABLE);
      }
      assertThat(ask(early)).as("made before").isEqualTo(Status.Code.OK);
    } finally {
      early.shutdownNow();
    }
  }

  /** Makes new connections until the identity has expired. */
  private void assertTakenUntil(Instant expiry, ConnectionSecurity peer) {
    Status.Code code;
    do {
      code = ask(node.port, peer);
      if (Instant.now().isBefore(expiry)) {
        assertThat(code).as("while the agent is away").isEqualTo(Status.Code.OK);
      }
      // Certificates are valid for the whole of their last second.
    } while (Instant.now().isBefore(expiry.plusSeconds(1)));
  }

  /** When the node's certificate expires. */
  private Instant expiry() throws Exception {
    String metrics = node.get(node.metricsPort, "/metrics").body();
    Matcher value = EXPIRY.matcher(metrics);
    assertThat(value.find()).isTrue();
    return Instant.ofEpochSecond((long) Double.parseDouble(value.group(1)));
  }

  @Test
  void commandLineGetsItsIdentityFromTheAgent() throws Exception {
    agent.start().issue(NODE, HOUR);
    node.launch();
    StringWriter text = new StringWriter();
    CommandLine program = Main.commandLineFor("asset", "list");
    program.setOut(new PrintWriter(text)).setErr(new PrintWriter(text));
    int exitCode =
        program.execute(
            "asset",
            "list",
            "--endpoint",
            "127.0.0.1:" + node.port,
            "--spiffe-socket",
            agent.socket().toString());
    assertThat(exitCode).as(text.toString()).isZero();
  }

  @Test
  void commandLineTakesNoOtherWorkloadForANode() throws Exception {
    agent.start().issue("spiffe://example/service/other", HOUR);
    node.launch();
    String endpoint = "--endpoint=127.0.0.1:" + node.port;
    String socket = "--spiffe-socket=" + agent.socket();

    assertThat(ProgramRun.of("asset", "list", endpoint, socket).text())
        .contains("spiffe://example/service/other", "--spiffe-server-ids");

    String file = "--contexts-file=" + directory.resolve("contexts.yaml");
    String ids = "--spiffe-server-ids=/service/a,spiffe://example/service/other";
    var _ = ProgramRun.of("context", "set", "c", file, endpoint, socket, ids);
    assertThat(ProgramRun.of("asset", "list", file, "--context=c").exitCode()).isZero();
  }

  @Test
  void variablesOfTheSingleNodeDaemonStartANodeThatPointsToItsData() throws Exception {
    agent.start().issue(NODE, HOUR);
    Path database = Files.writeString(directory.resolve("old assets.db"), "old");
    Map<String, String> old =
        new HashMap<>(
            Splitter.on(' ')
                .withKeyValueSeparator('=')
                .split(
                    "STORAGE_BACKEND=local S3_BUCKET= S3_REGION=us-east-1 S3_ENDPOINT= ASSET_TTL=0"
                        + " S3_ACCESS_KEY_ID= S3_SECRET_ACCESS_KEY= MAX_ASSET_SIZE=10737418240"
                        + " GC_MAX_AGE=168h GC_MIN_REFERENCES=0 TLS_MODE=spiffe TLS_CERT_FILE="
                        + " TLS_KEY_FILE= TLS_CA_FILE= OTEL_SAMPLING_RATE=1.0 USER_ID=cli-user"));
    old.put("DATABASE_PATH", database.toString());
    node.set(old).launch();
    assertThat(node.firstReady()).succeedsWithin(PATIENCE);

    ProgramRun status =
        ProgramRun.of(
            "cluster",
            "status",
            "--endpoint=127.0.0.1:" + node.port,
            "--spiffe-socket",
            agent.socket());

    assertThat(status.text())
        .contains(
            "assetmanagerd import '%s' --old-storage-path %s".formatted(database, node.blobs()));
  }

  @Test
  void withdrawnIdentityIsNotUsedUntilTheAgentGivesAnother() throws Exception {
    agent.start().issue(NODE, HOUR);
    node.launch();
    assertThat(ask(node.port, as(NODE))).isEqualTo(Status.Code.OK);

    agent.withdraw();
    Awaitility.await()
        .atMost(PATIENCE)
        .until(() -> ask(node.port, as(NODE)) == Status.Code.UNAVAILABLE);
    assertThat(ask(node.raftPort, as(NODE))).isEqualTo(Status.Code.UNAVAILABLE);
    assertThat(node.get(node.metricsPort, "/readyz").statusCode()).isEqualTo(503);

    agent.issue(NODE, HOUR);
    Awaitility.await().atMost(PATIENCE).until(() -> ask(node.port, as(NODE)) == Status.Code.OK);
  }

  private ConnectionSecurity as(String id) throws Exception {
    return ClientTls.ofSpiffe(
        authority.identity(WorkloadApiServer.svid(authority, id, HOUR)), ANY_SERVER);
  }

  private TlsIdentity stranger() throws Exception {
    TestAuthority other = new TestAuthority("example");
    TlsIdentity identity = other.identity(WorkloadApiServer.svid(other, NODE, HOUR));
    return new TlsIdentity(
        identity.key(), identity.chain(), java.util.List.of(authority.certificate()));
  }

  private static NettyChannelBuilder builder(int port) {
    return NettyChannelBuilder.forAddress("127.0.0.1", port);
  }

  private static Status.Code ask(int port, ConnectionSecurity security) {
    ManagedChannel channel = security.secure(builder(port)).build();
    try {
      return ask(channel);
    } finally {
      channel.shutdownNow();
    }
  }

  private static Status.Code ask(ManagedChannel channel) {
    try {
      var _ =
          NodeServiceGrpc.newBlockingStub(channel)
              .withDeadlineAfter(20, TimeUnit.SECONDS)
              .getNodeStatus(GetNodeStatusRequest.getDefaultInstance());
      return Status.Code.OK;
    } catch (StatusRuntimeException e) {
      return e.getStatus().getCode();
    }
  }
}
