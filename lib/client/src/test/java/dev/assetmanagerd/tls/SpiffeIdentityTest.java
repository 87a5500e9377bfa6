package dev.assetmanagerd.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.testsupport.WorkloadApiServer;
import io.spiffe.workloadapi.grpc.Workload.X509SVID;
import java.net.URI;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Identities from a SPIFFE Workload API on a real socket. */
class SpiffeIdentityTest {
  private static final String ID = "spiffe://example/node/n1";
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Duration PATIENCE = Duration.ofSeconds(20);

  @TempDir Path directory;

  private TestAuthority authority;
  private WorkloadApiServer agent;

  @BeforeEach
  void prepare() throws Exception {
    authority = new TestAuthority("example");
    agent = new WorkloadApiServer(directory, authority);
  }

  @AfterEach
  void stop() throws Exception {
    agent.close();
  }

  @Test
  void openWaitsForTheFirstIdentityAndFollowsLaterOnes() throws Exception {
    Thread late = new Thread(this::startIssuing);
    late.start();
    try (SpiffeIdentity identity = open(PATIENCE)) {
      late.join();
      assertThat(NodeCertificateNames.uris(identity.current().certificate())).containsExactly(ID);
      assertThat(identity.current().authorities()).containsExactly(authority.certificate());
      assertThat(identity.current()).asString().startsWith(ID + ", serial number");
      List<TlsIdentity> seen = Collections.synchronizedList(new ArrayList<>());
      identity.follow(seen::add);
      X509Certificate renewed = agent.issue(ID, HOUR);
      awaitCertificate(identity, renewed);
      assertThat(seen).hasSize(2).last().isEqualTo(identity.current());
    }
  }

  private void startIssuing() {
    try {
      agent.start().issue(ID, HOUR);
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }

  @Test
  void errorWithoutAgentNamesReasonAndVariable() {
    assertThatThrownBy(() -> open(Duration.ofMillis(300)).close())
        .isInstanceOf(WorkloadApiException.class)
        .hasMessageStartingWith("SOCKET (%s): the SPIFFE agent gave".formatted(agent.socket()))
        .hasMessageContainingAll("no identity within 300 ms: UNAVAILABLE", "No such file");
  }

  @Test
  void errorContainsTheAgentsAnswer() throws Exception {
    agent.start();
    assertThatThrownBy(() -> open(Duration.ofSeconds(1)).close())
        .hasMessageEndingWith("PERMISSION_DENIED: no identity issued");
  }

  @Test
  void identityStaysWhileTheAgentIsDownAndIsRenewedAfterwards() throws Exception {
    agent.start().issue(ID, HOUR);
    try (SpiffeIdentity identity = open(PATIENCE)) {
      TlsIdentity before = identity.current();
      agent.stop();
      Awaitility.await().until(() -> identity.problem() != null);
      assertThat(identity.current()).isSameAs(before);
      agent.start();
      awaitCertificate(identity, agent.issue(ID, HOUR));
      assertThat(identity.problem()).isNull();
    }
  }

  @Test
  void agentIsAskedAgainAfterItEndedItsAnswer() throws Exception {
    agent.start().issue(ID, HOUR);
    try (SpiffeIdentity identity = open(PATIENCE)) {
      agent.endAnswers();
      awaitCertificate(identity, agent.issue(ID, HOUR));
    }
  }

  @Test
  void invalidIdentityIsReportedAndThePreviousOneStaysInUse() throws Exception {
    agent.start().issue(ID, HOUR);
    try (SpiffeIdentity identity = open(PATIENCE)) {
      TlsIdentity before = identity.current();
      agent.issue(ID, Duration.ofSeconds(-1));
      awaitProblem(identity, "the SPIFFE agent sent an SVID that has expired, at ");
      agent.issue("spiffe://example", HOUR);
      awaitProblem(identity, "the SPIFFE agent sent an invalid SVID: ");
      agent.send(X509SVID.newBuilder().setX509Svid(ByteString.copyFromUtf8("x")).build());
      awaitProblem(
          identity, "the SPIFFE agent sent an invalid SVID: Certificate could not be parsed");
      assertThat(identity.current()).isSameAs(before);
      awaitCertificate(identity, agent.issue(ID, HOUR));
    }
  }

  @Test
  void certificateOfAnAuthorityIdentifiesNoPeer() throws Exception {
    PeerCertificateRules rules =
        PeerCertificateRules.bySpiffeId(
            WorkloadApiServer.svid(authority, ID, HOUR).getCertificate(), List.of());
    X509Certificate signing =
        authority
            .issue(c ->
                c.subject("CN=signer")
                    .addSanUriName(URI.create(ID))
                    .setIsCertificateAuthority(true))
            .getCertificate();

    assertThatThrownBy(() -> rules.requireKnown(signing))
        .hasMessageContaining("is a CA certificate");
  }

  private SpiffeIdentity open(Duration patience) throws WorkloadApiException {
    return SpiffeIdentity.open(
        new TlsFiles.Source("SOCKET", agent.socket()), patience, Clock.systemUTC());
  }

  private static void awaitCertificate(SpiffeIdentity identity, X509Certificate certificate) {
    Awaitility.await()
        .atMost(PATIENCE)
        .until(() -> identity.current().certificate().equals(certificate));
  }

  private static void awaitProblem(SpiffeIdentity identity, String beginning) {
    Awaitility.await()
        .atMost(PATIENCE)
        .until(() -> String.valueOf(identity.problem()).startsWith(beginning));
  }
}
