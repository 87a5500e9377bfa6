package dev.assetmanagerd.build;

import static dev.assetmanagerd.build.ScriptedBuilderd.fails;
import static dev.assetmanagerd.build.ScriptedBuilderd.job;
import static dev.assetmanagerd.build.ScriptedBuilderd.told;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.build.BuilderdException.Meaning;
import dev.assetmanagerd.builderd.v1.BuildConfig;
import dev.assetmanagerd.builderd.v1.BuildState;
import dev.assetmanagerd.builderd.v1.InitStrategy;
import dev.assetmanagerd.call.LocalRegistry;
import dev.assetmanagerd.feature.TestContext;
import dev.assetmanagerd.leader.JobRunner;
import dev.assetmanagerd.log.v1.AdvanceBuild;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.Build.State;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.RequestBuild;
import dev.assetmanagerd.settings.BuildSettings;
import io.grpc.Deadline;
import io.grpc.Status;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The coordinator with a real registry and a scripted builderd. */
class BuildCoordinatorTest {
  private static final long TERM = 1;
  private static final String IMAGE = "nginx:1";
  private static final Map<String, String> LABELS = Map.of("docker_image", IMAGE, "team", "web");

  @TempDir Path directory;
  private LocalRegistry registry;
  private final ScriptedBuilderd builderd = new ScriptedBuilderd();

  private final ExecutorService worker = Executors.newSingleThreadExecutor();
  private final LinkedBlockingQueue<Asset> registered = new LinkedBlockingQueue<>();
  private TestContext coordinator;
  private JobRunner runner;

  @BeforeEach
  void start() {
    registry = new LocalRegistry(directory.resolve("registry.db"));
    coordinator = coordinator(TestBuilds.settings(true));
  }

  @AfterEach
  void stop() throws InterruptedException {
    coordinator.close();

    worker.shutdownNow();

    assertThat(worker.awaitTermination(5, TimeUnit.SECONDS)).isTrue();
    registry.close();
  }

  private TestContext coordinator(BuildSettings settings) {
    return coordinator(settings, System::nanoTime);
  }

  private TestContext coordinator(BuildSettings settings, LongSupplier nanoTime) {
    TestContext context = new TestContext(registry);
    runner = context.node.leaderJob("coordinator", JobSchedule.every(Duration.ofMillis(10)));
    var results = new BuildResults(settings, context.node.registry(), this::register, worker);
    runner.start(new BuildCoordinator(context.node, settings, builderd, results, runner, nanoTime));
    return context;
  }

  private Asset register(Asset wanted, ByteString metadata, long term) {
    assertThat(term).isEqualTo(TERM);
    registered.add(wanted);
    upload(wanted.getId(), wanted.getLabelsMap(), wanted.getBuildId());
    return wanted;
  }

  private Outcome apply(Command.Builder command) {
    return registry.propose(command.build(), Deadline.after(5, TimeUnit.SECONDS)).join().outcome();
  }

  private void want() {
    want(IMAGE);
  }

  private void want(String image) {
    Map<String, String> labels = Map.of("docker_image", image, "team", "web");
    Outcome outcome =
        apply(
            Command.newBuilder()
                .setRequestBuild(
                    RequestBuild.newBuilder()
                        .setKey(BuildKey.of(image, labels))
                        .setImage(image)
                        .putAllBuildLabels(labels)
                        .putSelector("docker_image", image)
                        .setSuggestedAssetId("suggested-" + image.replace(':', '-'))
                        .setTimeoutMillis(Duration.ofMinutes(30).toMillis())));
    assertThat(outcome.getBuildRequested().getCreated()).as("%s", outcome).isTrue();
  }

  /**
   * Leaves the build in the state of a leader that died after it recorded that it would call
   * builderd.
   */
  private void begun() {
    want();
    recordStart(IMAGE);
  }

  private void recordStart(String image) {
    apply(
        Command.newBuilder()
            .setAdvanceBuild(
                AdvanceBuild.newBuilder()
                    .setKey(build(image).getKey())
                    .setStarting(AdvanceBuild.Starting.getDefaultInstance())));
    assertThat(build(image).getState()).isEqualTo(State.STATE_STARTING);
  }

  private void upload(String id, Map<String, String> labels, String buildId) {
    String checksum = Hashing.sha256().hashString(id, StandardCharsets.UTF_8).toString();
    Outcome outcome =
        apply(
            Command.newBuilder()
                .setRegisterAsset(
                    RegisterAsset.newBuilder()
                        .setAsset(
                            Asset.newBuilder()
                                .setId(id)
                                .setName(id)
                                .setType(AssetType.ASSET_TYPE_ROOTFS)
                                .setStatus(AssetStatus.ASSET_STATUS_AVAILABLE)
                                .setBackend(StorageBackend.STORAGE_BACKEND_LOCAL)
                                .setLocation(checksum.substring(0, 2) + "/" + checksum)
                                .setChecksum(checksum)
                                .setSizeBytes(5)
                                .setBuildId(buildId)
                                .putAllLabels(labels))));
    assertThat(outcome.hasAssetRegistered()).as("%s", outcome).isTrue();
  }

  private Build build() {
    return build(IMAGE);
  }

  private Build build(String image) {
    String key = BuildKey.of(image, Map.of("docker_image", image, "team", "web"));
    return registry.query(view -> view.builds().find(key)).orElseThrow();
  }

  /** Lets the coordinator take its next steps, if it leads. */
  private void awaitRuns() {
    for (int run = 0; run < 5; run++) {
      runner.wake();
      CompletableFuture.runAsync(() -> {}, runner).join();
    }
  }

  private void lead() {
    coordinator.leader.onLeaderReady(TERM);
  }

  private void awaitState(State state) {
    await("state of the build")
        .pollInterval(Duration.ofMillis(10))
        .untilAsserted(() -> assertThat(build().getState()).as("%s", build()).isEqualTo(state));
  }

  private List<String> requestKeys() {
    return builderd.asked().stream().map(ScriptedBuilderd.Asked::requestKey).toList();
  }

  @Test
  void buildsAreRequestedOnceAndPolledUntilTheirResultExists() {
    builderd.telling(id ->
        told(
            job(id, BuildState.BUILD_STATE_BUILDING)
                .setProgressPercent(40)
                .setCurrentStep("packing")));
    lead();
    want();

    awaitState(State.STATE_BUILDING);
    assertThat(build().getBuildId()).isEqualTo("b-1");
    await("progress").until(() -> build().getPercent() == 40);
    assertThat(build().getCurrentStep()).isEqualTo("packing");
    upload("suggested-nginx-1", Map.of(), "");

    awaitState(State.STATE_COMPLETED);
    assertThat(build().getAssetId()).isEqualTo("suggested-nginx-1");
    assertThat(requestKeys()).containsExactly(build().getKey() + "/1");
    assertThat(registry.applied().stream().filter(Command::hasAdvanceBuild))
        .as("steps are valid only in the leader's own term")
        .isNotEmpty()
        .allSatisfy(command -> assertThat(command.getOnlyInTerm()).isEqualTo(TERM));
  }

  @Test
  void requestsToBuilderdDescribeTheBuild() {
    lead();
    want();
    await().until(() -> !builderd.asked().isEmpty());

    BuildConfig config = builderd.asked().getFirst().config();
    assertThat(config.getSource().getDockerImage().getImageUri()).isEqualTo(IMAGE);
    assertThat(config.getTarget().getMicrovmRootfs().getInitStrategy())
        .isEqualTo(InitStrategy.INIT_STRATEGY_TINI);
    assertThat(config.getStrategy().getDockerExtract().getFlattenFilesystem()).isTrue();
    assertThat(config.getLabelsMap()).isEqualTo(LABELS);
    assertThat(config.getSuggestedAssetId()).isEqualTo("suggested-nginx-1");
    assertThat(config.getBuildName()).isNotEmpty();
  }

  @Test
  void onlyTheLeaderCallsBuilderd() {
    want();
    awaitRuns();
    assertThat(builderd.asked()).isEmpty();

    lead();
    awaitState(State.STATE_BUILDING);
    coordinator.leader.onLeadershipLost();
    awaitRuns();
    int polls = builderd.polls();
    awaitRuns();
    assertThat(builderd.polls()).isEqualTo(polls);
  }

  @Test
  void newLeadersWaitForAResultAndThenRepeatTheRequestWithItsKey() {
    begun();
    long before = System.nanoTime();
    lead();

    awaitState(State.STATE_BUILDING);

    assertThat(requestKeys()).containsExactly(build().getKey() + "/1");
    assertThat(Duration.ofNanos(builderd.asked().getFirst().nanos() - before))
        .isGreaterThanOrEqualTo(TestBuilds.settings(true).startGrace());
    assertThat(build().getAttempt()).isEqualTo(1);
  }

  @Test
  void newLeadersDoNotRepeatTheRequestIfTheResultArrives() {
    BuildSettings settings = TestBuilds.settings(true);
    AtomicLong nanos = new AtomicLong();
    coordinator.close();
    coordinator = coordinator(settings, nanos::get);
    begun();
    lead();
    awaitRuns();
    upload("other-id", Map.of("docker_image", IMAGE), "b-9");

    awaitState(State.STATE_COMPLETED);
    nanos.addAndGet(2 * settings.startGrace().toNanos());
    awaitRuns();
    assertThat(builderd.asked()).isEmpty();
  }

  @Test
  void requestsWithUnknownOutcomeAreRepeatedWithTheirKey() {
    builderd.creating(call ->
        builderd.asked().size() <= 2
            ? fails(Status.Code.UNKNOWN, Meaning.UNKNOWN)
            : ScriptedBuilderd.created("b-2"));
    lead();
    want();

    awaitState(State.STATE_BUILDING);
    assertThat(requestKeys()).hasSize(3).containsOnly(build().getKey() + "/1");
  }

  @Test
  void aRequestThatMayHaveArrivedKeepsItsKeyWhileBuilderdTakesNoBuilds() {
    builderd.creating(_ ->
        switch (builderd.asked().size()) {
          case 1 -> fails(Status.Code.UNKNOWN, Meaning.UNKNOWN);
          case 2 -> fails(Status.Code.UNAVAILABLE, Meaning.NOT_TAKEN);
          default -> ScriptedBuilderd.created("b-1");
        });
    lead();
    want();

    awaitState(State.STATE_BUILDING);
    assertThat(requestKeys()).hasSize(3).containsOnly(build().getKey() + "/1");
  }

  @Test
  void keyThatBuilderdHasNotAnsweredOutlastsTheFailureOfItsBuild() {
    builderd.creating(_ ->
        switch (builderd.asked().size()) {
          case 1 -> fails(Status.Code.UNKNOWN, Meaning.UNKNOWN);
          case 2 -> fails(Status.Code.UNIMPLEMENTED, Meaning.REFUSED);
          default -> ScriptedBuilderd.created("b-1");
        });
    lead();
    want();
    awaitState(State.STATE_FAILED);
    registry.pass(Duration.ofSeconds(30));

    want();

    awaitState(State.STATE_BUILDING);
    assertThat(requestKeys()).hasSize(3).containsOnly(build().getKey() + "/1");
  }

  @Test
  void newLeadersKeepTheKeyWhileBuilderdTakesNoBuilds() {
    builderd.creating(_ ->
        builderd.asked().size() == 1
            ? fails(Status.Code.UNAVAILABLE, Meaning.NOT_TAKEN)
            : ScriptedBuilderd.created("b-1"));
    begun();
    lead();

    awaitState(State.STATE_BUILDING);
    assertThat(requestKeys()).hasSize(2).containsOnly(build().getKey() + "/1");
  }

  @Test
  void theLimitCountsStartsThatAreUnansweredOrHaveTimedOut() {
    var starts = registry.hold(command -> command.getAdvanceBuild().hasStarting());
    for (int i = 0; i < 2 * BuildCoordinator.MAX_AT_BUILDERD; i++) {
      want("image:" + i);
    }
    lead();
    await().until(() -> starts.size() >= BuildCoordinator.MAX_AT_BUILDERD);
    awaitRuns();
    assertThat(starts).hasSize(BuildCoordinator.MAX_AT_BUILDERD);

    starts.forEach(start -> start.answer().completeExceptionally(new TimeoutException()));
    await().until(() -> starts.size() >= 2 * BuildCoordinator.MAX_AT_BUILDERD);
    awaitRuns();

    assertThat(starts.stream().map(start -> start.command().getAdvanceBuild().getKey()).distinct())
        .hasSize(BuildCoordinator.MAX_AT_BUILDERD);
  }

  @Test
  void newLeadersCountRunningBuildsHoweverManyHaveWaitedLonger() {
    builderd.creating(_ -> new CompletableFuture<>());
    for (int i = 0; i < BuildWaiter.MAX_UNFINISHED + BuildCoordinator.MAX_AT_BUILDERD; i++) {
      want("image:" + i);
    }
    registry.pass(Duration.ofSeconds(1));
    for (int i = 0; i < BuildCoordinator.MAX_AT_BUILDERD; i++) {
      recordStart("image:" + i);
    }
    var starts = registry.hold(command -> command.getAdvanceBuild().hasStarting());

    lead();

    await().until(() -> builderd.asked().size() == BuildCoordinator.MAX_AT_BUILDERD);
    assertThat(starts).isEmpty();
  }

  @Test
  void buildsFailIfBuilderdNeverConfirmsThem() {
    builderd.creating(call -> fails(Status.Code.INTERNAL, Meaning.UNKNOWN));
    lead();
    want();

    awaitState(State.STATE_FAILED);
    assertThat(build().getError()).contains("not known").contains("INTERNAL");
    assertThat(requestKeys()).hasSize(4).containsOnly(build().getKey() + "/1");
  }

  @Test
  void buildsThatBuilderdDidNotAcceptAreRetriedWithGrowingPauses() {
    builderd.creating(call -> fails(Status.Code.UNAVAILABLE, Meaning.NOT_TAKEN));
    lead();
    want();
    for (int retry = 0; retry < 3; retry++) {
      int attempt = retry + 1;
      await().until(() -> build().getAttempt() == attempt && isWanted());
      long pause = build().getNotBeforeMillis() - build().getSinceMillis();
      assertThat(pause).isEqualTo(5_000L << retry);
      registry.pass(Duration.ofMillis(pause));
    }

    awaitState(State.STATE_FAILED);
    assertThat(build().getError()).contains("UNAVAILABLE");
    assertThat(requestKeys()).hasSize(4).doesNotHaveDuplicates();
  }

  private boolean isWanted() {
    return build().getState() == State.STATE_WANTED;
  }

  @Test
  void refusedBuildsFailAtOnceAndEachFailureInARowLastsTwiceAsLong() {
    builderd.creating(call -> fails(Status.Code.INVALID_ARGUMENT, Meaning.REFUSED));
    lead();
    for (long keepMillis : List.of(30_000L, 60_000L, 120_000L)) {
      want();
      awaitState(State.STATE_FAILED);
      assertThat(build().getNotBeforeMillis() - build().getSinceMillis()).isEqualTo(keepMillis);
      registry.pass(Duration.ofMillis(keepMillis));
    }
    assertThat(requestKeys()).as("a new request each time").hasSize(3).doesNotHaveDuplicates();
  }

  @Test
  void buildsFailAtTheirTimeout() {
    builderd.telling(id -> fails(Status.Code.UNAVAILABLE, Meaning.NOT_TAKEN));
    lead();
    want();
    awaitState(State.STATE_BUILDING);
    await().until(() -> builderd.polls() > 0);

    registry.pass(Duration.ofMinutes(30));

    awaitState(State.STATE_FAILED);
    assertThat(build().getError()).contains("not finished in time").contains("UNAVAILABLE");
  }

  @Test
  void buildsFailWithTheReasonThatBuilderdGives() {
    builderd.telling(
        id -> told(job(id, BuildState.BUILD_STATE_FAILED).setErrorMessage("no\nspace")));
    lead();
    want();

    awaitState(State.STATE_FAILED);
    assertThat(build().getError()).contains("no space");
  }

  @Test
  void buildsThatBuilderdHasLostAreStartedAgain() {
    builderd.telling(id -> fails(Status.Code.NOT_FOUND, Meaning.REFUSED));
    lead();
    want();
    await().until(this::isRetried);
    assertThat(build().getError()).contains("does not know build b-1");
    builderd.creating(call -> ScriptedBuilderd.created("b-2"));
    builderd.telling(id -> told(job(id, BuildState.BUILD_STATE_BUILDING)));

    registry.pass(Duration.ofSeconds(5));

    await().until(() -> build().getBuildId().equals("b-2"));
    assertThat(requestKeys()).containsExactly(build().getKey() + "/1", build().getKey() + "/2");
  }

  private boolean isRetried() {
    return isWanted() && build().getAttempt() == 1;
  }

  @Test
  void completeBuildsWithoutAnUploadAreRepeatedAndThenFail() {
    AtomicLong nanos = new AtomicLong();
    coordinator.close();
    coordinator = coordinator(TestBuilds.settings(true), () -> nanos.addAndGet(100_000_000));
    builderd.telling(id -> told(job(id, BuildState.BUILD_STATE_COMPLETED)));
    lead();
    want();

    awaitState(State.STATE_FAILED);
    assertThat(build().getError()).contains("b-1 is complete").contains("uploaded no asset");
    assertThat(requestKeys()).hasSize(4).doesNotHaveDuplicates();
  }

  /** builderd has finished before its id of the build was recorded, and chooses its own labels. */
  @Test
  void resultsAreFoundByTheirBuildIdWhenTheBuildIsComplete() {
    begun();
    upload("odd", Map.of("build_id", "b-1"), "");
    assertThat(build().getState()).isEqualTo(State.STATE_STARTING);
    builderd.telling(id -> told(job(id, BuildState.BUILD_STATE_COMPLETED)));
    lead();

    awaitState(State.STATE_COMPLETED);
    assertThat(build().getAssetId()).isEqualTo("odd");
  }

  @Test
  void assetsOfAScopeAreNotTakenForTheResultByTheirIds() {
    Map<String, String> scoped =
        Map.of("build_id", "b-1", "team", "api", "assetmanagerd.scope", "team");
    upload("suggested-nginx-1", scoped, "");
    begun();
    upload("odd", Map.of("build_id", "b-1"), "");
    upload("of-api", scoped, "");
    builderd.telling(id -> told(job(id, BuildState.BUILD_STATE_COMPLETED)));
    lead();

    awaitState(State.STATE_COMPLETED);
    assertThat(build().getAssetId()).isEqualTo("odd");
  }

  @Test
  void theLeaderRegistersArtifactsThatBuilderdDoesNotUpload() {
    BuildSettings on = TestBuilds.settings(true);
    coordinator.close();
    coordinator =
        coordinator(
            new BuildSettings(
                true,
                false,
                on.endpoint(),
                on.callTimeout(),
                on.timeout(),
                false,
                on.maxRetries(),
                on.retryDelay(),
                on.pollInterval(),
                on.startGrace(),
                on.uploadGrace(),
                on.failureTtl()));
    builderd.telling(id ->
        told(
            job(id, BuildState.BUILD_STATE_COMPLETED)
                .setRootfsPath("builds/b-1.ext4")
                .setRootfsSizeBytes(5)
                .setRootfsChecksum("ab")));
    lead();
    want();

    awaitState(State.STATE_COMPLETED);
    Asset wanted = registered.remove();
    assertThat(registered).as("registered once").isEmpty();
    assertThat(wanted.getId()).isEqualTo("suggested-nginx-1");
    assertThat(wanted.getLocation()).isEqualTo("builds/b-1.ext4");
    assertThat(wanted.getSizeBytes()).isEqualTo(5);
    assertThat(wanted.getChecksum()).isEqualTo("ab");
    assertThat(wanted.getSourceImage()).isEqualTo(IMAGE);
    assertThat(wanted.getLabelsMap())
        .containsAllEntriesOf(LABELS)
        .containsEntry("build_id", "b-1")
        .containsEntry("created_by", "builderd");
  }

  @Test
  void theNumberOfBuildsAtBuilderdIsLimited() {
    builderd.creating(call -> new CompletableFuture<>());
    lead();
    for (int i = 0; i < BuildCoordinator.MAX_AT_BUILDERD + 5; i++) {
      want("image:" + i);
    }

    await().until(() -> builderd.asked().size() == BuildCoordinator.MAX_AT_BUILDERD);
    awaitRuns();
    assertThat(builderd.asked()).hasSize(BuildCoordinator.MAX_AT_BUILDERD);

    Build one =
        registry.query(view -> view.builds().unfinished(1000)).stream()
            .filter(build -> build.getState() == State.STATE_STARTING)
            .findFirst()
            .orElseThrow();
    upload(one.getSuggestedAssetId(), Map.of(), "");
    await().until(() -> builderd.asked().size() == BuildCoordinator.MAX_AT_BUILDERD + 1);
  }
}
