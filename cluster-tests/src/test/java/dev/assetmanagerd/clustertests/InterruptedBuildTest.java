package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.QueryAssetsResponse;
import dev.assetmanagerd.build.v1.AutomaticBuild;
import dev.assetmanagerd.build.v1.BuildServiceGrpc;
import dev.assetmanagerd.build.v1.ListBuildsRequest;
import dev.assetmanagerd.clustertests.builderd.BuilderdStandIn;
import dev.assetmanagerd.clustertests.builderd.v1.Behaviour.Result;
import dev.assetmanagerd.clustertests.builderd.v1.GetCountsResponse;
import dev.assetmanagerd.clustertests.builderd.v1.GetCountsResponse.Tally;
import dev.assetmanagerd.clustertests.client.WaitingQueries;
import dev.assetmanagerd.clustertests.observe.StoreAudit;
import dev.assetmanagerd.process.FailPoint;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * The leader dies at each step of a build. The next leader finishes the build, and builderd starts
 * it only once.
 */
@Tag("slow")
@Tag("failures")
@Timeout(900)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class InterruptedBuildTest {
  private static final int CALLS = 500;
  private static final Duration PATIENCE = Duration.ofSeconds(90);
  private static final Path LOG =
      Path.of("target", "clusters", "InterruptedBuildTest-builderd.log");
  private static final List<FailPoint> STEPS =
      List.of(
          FailPoint.BUILD_AFTER_WANT,
          FailPoint.BUILD_AFTER_STARTING,
          FailPoint.BUILD_AFTER_CREATE,
          FailPoint.BUILD_BEFORE_COMPLETE);

  @RegisterExtension static final Clusters clusters = new Clusters();

  private static BuilderdStandIn builderd;

  private TestCluster cluster;

  @BeforeAll
  static void startBuilderd() {
    builderd = BuilderdStandIn.start(LOG);
  }

  @AfterAll
  static void stopBuilderd() {
    builderd.close();
  }

  @BeforeEach
  void shareOneCluster() {
    cluster =
        clusters.shared(
            3,
            options ->
                options
                    .withFailPoints()
                    .with("BUILDERD_ENABLED", "true")
                    .with("BUILDERD_ENDPOINT", builderd.endpoint())
                    .with("BUILDERD_POLL_INTERVAL", "300ms")
                    .with("BUILDERD_START_GRACE", "15s"));
    new CrashScene(cluster).heal();
  }

  /** Runs first, because it counts all calls that builderd has received. */
  @Test
  @Order(1)
  void fiveHundredQueriesStartOneBuildThatSurvivesTheLeadersDeath() throws Exception {
    builderd.uploadTo(cluster.nodes());
    builderd.behave(now -> now.setDurationMillis(12_000).setResult(Result.RESULT_UPLOADED));

    List<CompletableFuture<QueryAssetsResponse>> calls =
        WaitingQueries.start(
            cluster.nodes(), WaitingQueries.forImage("nginx:latest"), CALLS, PATIENCE);
    awaitBuilding(cluster.leader());
    assertThat(builderd.counts().getCreateCalls()).as("before the leader dies").isEqualTo(1);
    assertThat(calls).as("answered while it is being built").noneMatch(CompletableFuture::isDone);

    Node leader = cluster.leader();
    cluster.kill(leader);
    Set<Asset> assets = answers(calls);

    assertThat(assets).hasSize(1);
    assertThat(builderd.counts().getCreateCalls()).isEqualTo(1);
    assertThat(builderd.counts().getKeysList())
        .singleElement()
        .satisfies(key -> assertThat(key.getBuilds()).isEqualTo(1));
    Awaitility.await("builderd has heard that its upload is there")
        .atMost(PATIENCE)
        .untilAsserted(() -> assertThat(builderd.counts().getUploads()).isEqualTo(1));
    cluster.start(leader);
    cluster.assertReplicasEqual();
  }

  private static Set<Asset> answers(List<CompletableFuture<QueryAssetsResponse>> calls)
      throws Exception {
    CompletableFuture.allOf(calls.toArray(CompletableFuture[]::new))
        .get(PATIENCE.toSeconds() + 10, TimeUnit.SECONDS);
    assertThat(calls)
        .allSatisfy(call -> assertThat(call.join().getAssetsList()).as("%s", call).hasSize(1));
    return calls.stream().map(call -> call.join().getAssets(0)).collect(Collectors.toSet());
  }

  private static void awaitBuilding(Node node) {
    Awaitility.await("builderd is at it")
        .atMost(Duration.ofSeconds(30))
        .until(() ->
            BuildServiceGrpc.newBlockingStub(node.channel())
                .withDeadlineAfter(10, TimeUnit.SECONDS)
                .listBuilds(ListBuildsRequest.getDefaultInstance())
                .getBuildsList()
                .stream()
                .map(AutomaticBuild::getBuildId)
                .anyMatch(id -> !id.isEmpty()));
  }

  @Test
  void buildSurvivesTheLeadersDeathAtEachStepAndStartsOnce() throws Exception {
    int before = assets(cluster.leader()).size();
    for (FailPoint step : STEPS) {
      haltAt(step);
    }
    List<Asset> assets = assets(cluster.leader());
    assertThat(assets).as("one of each image").hasSize(before + STEPS.size());
    Awaitility.await("nothing is left over")
        .atMost(PATIENCE)
        .untilAsserted(
            () -> assertThat(StoreAudit.check(cluster.blobDirectory(), assets)).isEmpty());
    cluster.assertReplicasEqual();
  }

  private void haltAt(FailPoint step) throws Exception {
    String image = "image:" + step.id();
    Node leader = cluster.leader();
    List<Node> leaderFirst = new ArrayList<>(cluster.nodes());
    leaderFirst.remove(leader);
    leaderFirst.add(0, leader);
    builderd.uploadTo(leaderFirst);
    boolean late = step == FailPoint.BUILD_BEFORE_COMPLETE;
    builderd.behave(now ->
        now.setDurationMillis(500)
            .setResult(late ? Result.RESULT_UPLOADED_LATE : Result.RESULT_UPLOADED));
    CrashScene scene = new CrashScene(cluster);
    scene.failAt(step, FailAction.HALT);
    long start = System.nanoTime();

    CompletableFuture<QueryAssetsResponse> call =
        WaitingQueries.start(leaderFirst, WaitingQueries.forImage(image), 1, PATIENCE).getFirst();
    cluster.start(scene.awaitHalt(step));
    QueryAssetsResponse response = call.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    System.out.printf("%s: answered after %.1f s%n", step.id(), (System.nanoTime() - start) / 1e9);

    assertThat(response.getAssetsList()).as("%s: %s", step.id(), response).hasSize(1);
    cluster.awaitCaughtUp();
    assertAskedOnce(builderd.counts(), image, step);
  }

  private static void assertAskedOnce(GetCountsResponse counts, String image, FailPoint step) {
    Tally tally =
        counts.getImagesList().stream()
            .filter(each -> each.getName().equals(image))
            .findFirst()
            .orElseThrow();
    assertThat(tally.getBuilds()).as("%s: builds", step.id()).isEqualTo(1);
    assertThat(tally.getCalls()).as("%s: calls of CreateBuild", step.id()).isEqualTo(1);
    assertThat(counts.getKeysList())
        .as("%s: builds by key", step.id())
        .allSatisfy(key -> assertThat(key.getBuilds()).isEqualTo(1));
  }

  private static List<Asset> assets(Node node) {
    return AssetManagerServiceGrpc.newBlockingStub(node.channel())
        .withDeadlineAfter(10, TimeUnit.SECONDS)
        .listAssets(ListAssetsRequest.getDefaultInstance())
        .getAssetsList();
  }
}
