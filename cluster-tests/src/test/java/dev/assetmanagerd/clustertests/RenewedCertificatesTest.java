package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.QueryAssetsResponse;
import dev.assetmanagerd.clustertests.builderd.BuilderdStandIn;
import dev.assetmanagerd.clustertests.builderd.v1.Behaviour;
import dev.assetmanagerd.clustertests.client.LeaseLedger;
import dev.assetmanagerd.clustertests.client.LeaseLoops;
import dev.assetmanagerd.clustertests.client.SampleAssets;
import dev.assetmanagerd.clustertests.client.WaitingQueries;
import dev.assetmanagerd.node.v1.NodeStatus;
import dev.assetmanagerd.testsupport.TestCertificateAuthority;
import io.netty.pkitesting.X509Bundle;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Every node's certificate is renewed every two seconds, under many kinds of load. */
@Tag("slow")
@Tag("operations")
@Timeout(300)
final class RenewedCertificatesTest {
  private static final long SECONDS = Long.getLong("assetmanagerd.renewals.seconds", 16);
  private static final long RENEWAL_SECONDS = 2;

  /**
   * Survives pauses of the machine, but is shorter than the test, so that nodes that keep an old
   * certificate are refused.
   */
  private static final Duration LIFE = Duration.ofSeconds(6 * RENEWAL_SECONDS);

  private static final int LOOPS = 2;
  private static final Duration PATIENCE = Duration.ofSeconds(60);
  private static final Path LOG =
      Path.of("target", "clusters", "RenewedCertificatesTest-builderd.log");

  @RegisterExtension final Clusters clusters = new Clusters();
  @TempDir Path directory;

  private final TestCertificateAuthority authority = new TestCertificateAuthority("cluster.test");
  private final ScheduledExecutorService renewing = Executors.newSingleThreadScheduledExecutor();

  @AfterEach
  void endRenewals() throws InterruptedException {
    renewing.shutdown();
    assertThat(renewing.awaitTermination(20, TimeUnit.SECONDS)).isTrue();
  }

  /** EncryptedClusterTest covers certificates in files. */
  @Test
  void noCallFailsWhileTheSpiffeAgentRenewsCertificates() throws Exception {
    try (SpiffeAgent agent = new SpiffeAgent(directory, authority, LIFE)) {
      // Starts before the nodes, because a node may start more slowly than a certificate expires.
      noCallFails(
          agent,
          renewing.scheduleAtFixedRate(agent::renewAll, 0, RENEWAL_SECONDS, TimeUnit.SECONDS));
    }
  }

  private void noCallFails(SpiffeAgent agent, Future<?> renewals) throws Exception {
    try (BuilderdStandIn standIn = BuilderdStandIn.start(LOG);
        EncryptedBuilderd builderd = new EncryptedBuilderd(standIn, builderds(), authority)) {
      TestCluster cluster =
          clusters.start(
              3,
              options ->
                  options
                      .withEncryption(agent)
                      .withLastingLeaders()
                      .with("BUILDERD_ENABLED", "true")
                      .with("BUILDERD_ENDPOINT", builderd.endpoint())
                      .with("BUILDERD_AUTO_REGISTER", "false")
                      .with("BUILDERD_MAX_RETRIES", "0")
                      .with("BUILDERD_POLL_INTERVAL", "200ms"));
      standIn.behave(now ->
          now.setDurationMillis(600)
              .setResult(Behaviour.Result.RESULT_LEFT_IN_STORE)
              .setStore(cluster.blobDirectory().toString()));
      List<String> assets = SampleAssets.create(cluster.follower(), "renewed", LOOPS);
      Map<String, Long> terms = terms(cluster);
      List<Future<QueryAssetsResponse>> images = new ArrayList<>();
      images.add(ask(cluster, 0)); // the first call always takes long
      images.getFirst().get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
      try (LeaseLoops loops = new LeaseLoops(cluster.nodes(), assets);
          NewConnections connections = new NewConnections(cluster.nodes(), agent::node)) {
        loops.startSlowly();
        connections.start();
        var asking =
            timer.scheduleAtFixedRate(
                () -> images.add(ask(cluster, images.size())), 0, 1, TimeUnit.SECONDS);
        List<Duration> gaps = new ArrayList<>();
        var measuring =
            timer.scheduleAtFixedRate(
                () -> gaps.add(loops.longestGap()),
                RENEWAL_SECONDS,
                RENEWAL_SECONDS,
                TimeUnit.SECONDS);
        timer.schedule(() -> {}, SECONDS, TimeUnit.SECONDS).get();
        assertThat(renewals.isDone() || asking.isDone() || measuring.isDone())
            .as("ended early")
            .isFalse();
        timer.shutdown();
        assertThat(timer.awaitTermination(20, TimeUnit.SECONDS)).isTrue();
        connections.stop();
        List<LeaseLedger> ledgers = loops.stop();
        for (Future<QueryAssetsResponse> image : images) {
          assertThat(image.get(PATIENCE.toSeconds(), TimeUnit.SECONDS).getAssetsCount()).isOne();
        }
        System.out.printf(
            "%d s, %d writes, %d new connections, %d refused, %d images, %d calls of"
                + " builderd%n",
            SECONDS,
            loops.acknowledged(),
            connections.admitted(),
            connections.refused(),
            images.size(),
            builderd.calls());
        assertThat(ledgers)
            .allSatisfy(ledger -> assertThat(ledger.failures()).as("failed calls").isEmpty());
        assertThat(connections.refused()).as("refused connections").isZero();
        gaps.sort(Comparator.naturalOrder());
        assertThat(gaps.get(gaps.size() / 2))
            .as("usual pause of writes in the time between two renewals: %s", gaps)
            .isLessThan(Duration.ofSeconds(1));
      } finally {
        timer.shutdownNow();
      }
      assertThat(builderd.calls()).as("calls of builderd").isGreaterThanOrEqualTo(images.size());
      assertThat(terms(cluster)).as("terms: nobody lost the leader").isEqualTo(terms);
      for (Node node : cluster.nodes()) {
        assertThat(Files.readString(node.logFile())).doesNotContain("call to builderd failed");
      }
    }
  }

  /** Requests an image that must be built first. Failed calls are not repeated. */
  private static Future<QueryAssetsResponse> ask(TestCluster cluster, int number) {
    Node node = cluster.nodes().get(number % cluster.nodes().size());
    return AssetManagerServiceGrpc.newFutureStub(node.failFastChannel())
        .withDeadlineAfter(PATIENCE.toSeconds(), TimeUnit.SECONDS)
        .queryAssets(WaitingQueries.forImage("renewed-" + number + ":1"));
  }

  private X509Bundle builderds() {
    return authority.issue(certificate ->
        certificate
            .subject("CN=builderd")
            .addSanUriName(URI.create("spiffe://cluster.test/service/builderd")));
  }

  private static Map<String, Long> terms(TestCluster cluster) {
    Map<String, Long> terms = new TreeMap<>();
    for (NodeStatus status : cluster.statuses(false)) {
      terms.put(status.getNodeId(), status.getTerm());
    }
    assertThat(terms).hasSize(3);
    return terms;
  }
}
