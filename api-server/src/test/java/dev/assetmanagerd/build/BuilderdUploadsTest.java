package dev.assetmanagerd.build;

import static dev.assetmanagerd.build.ScriptedBuilderd.fails;
import static dev.assetmanagerd.build.ScriptedBuilderd.job;
import static dev.assetmanagerd.build.ScriptedBuilderd.told;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.BuildOptions;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.api.v1.QueryAssetsResponse;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import dev.assetmanagerd.api.v1.UploadAssetResponse;
import dev.assetmanagerd.build.BuilderdException.Meaning;
import dev.assetmanagerd.builderd.v1.BuildJob;
import dev.assetmanagerd.builderd.v1.BuildState;
import dev.assetmanagerd.builderd.v1.ImageMetadata;
import dev.assetmanagerd.log.v1.AdvanceBuild;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.Build.State;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.raft.base.ClusterUnavailableException;
import dev.assetmanagerd.raft.base.ClusterUnavailableException.Reason;
import dev.assetmanagerd.server.node.ServiceFixture;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What a node does with the one upload that builderd makes of an image, and with rebuilds. */
class BuilderdUploadsTest {
  private static final String IMAGE = "example.com:5000/web:1";
  private static final byte[] BYTES = new byte[5000];

  @TempDir Path directory;
  private ServiceFixture service;
  private ScriptedBuilderd builderd;

  @BeforeEach
  void start() {
    service = ServiceFixture.in(directory);
    builderd = service.module.builderd;
    builderd.telling(BuilderdUploadsTest::complete);
  }

  @AfterEach
  void stop() {
    service.close();
  }

  private static CompletableFuture<BuildJob> complete(String id) {
    return told(
        job(id, BuildState.BUILD_STATE_COMPLETED)
            .setImageMetadata(
                ImageMetadata.newBuilder()
                    .addEntrypoint("/bin/busybox")
                    .addCommand("httpd")
                    .setWorkingDir("/www")
                    .putEnv("MODE", "prod")
                    .addExposedPorts("80")));
  }

  private static QueryAssetsRequest.Builder request() {
    return QueryAssetsRequest.newBuilder()
        .putLabelSelector("docker_image", IMAGE)
        .setBuildOptions(
            BuildOptions.newBuilder().setEnableAutoBuild(true).setSuggestedAssetId("mine"));
  }

  private QueryAssetsResponse query() {
    return service.stub().queryAssets(request().build());
  }

  private static UploadAssetMetadata.Builder result(String buildId) {
    return ServiceFixture.rootfs(buildId + ".ext4")
        .setId("mine")
        .setBuildId(buildId)
        .setCreatedBy("builderd")
        .putLabels("build_id", buildId)
        .putLabels("created_by", "builderd")
        .putLabels("docker_image", IMAGE);
  }

  private Build build() {
    return service.registry.query(view -> view.builds().page(null, 1)).getFirst();
  }

  private void advance(AdvanceBuild.Builder step) {
    step.setKey(build().getKey()).setAttempt(build().getAttempt());
    Command command = Command.newBuilder().setAdvanceBuild(step).build();
    service.registry.propose(command, Deadline.after(5, TimeUnit.SECONDS)).join();
  }

  private void starting() {
    query();
    advance(AdvanceBuild.newBuilder().setStarting(AdvanceBuild.Starting.getDefaultInstance()));
  }

  private void building() {
    starting();
    advance(
        AdvanceBuild.newBuilder().setStarted(AdvanceBuild.Started.newBuilder().setBuildId("b-1")));
  }

  private String metadata(Asset asset) {
    return service
        .registry
        .query(view -> view.metadata(asset.getId()))
        .orElse(ByteString.EMPTY)
        .toStringUtf8();
  }

  private StreamObserver<UploadAssetRequest> beginUpload() {
    var stream =
        AssetManagerServiceGrpc.newStub(service.stub().getChannel())
            .uploadAsset(
                new StreamObserver<>() {
                  @Override
                  public void onNext(UploadAssetResponse response) {}

                  @Override
                  public void onError(Throwable failure) {}

                  @Override
                  public void onCompleted() {}
                });
    stream.onNext(UploadAssetRequest.newBuilder().setMetadata(result("b-1")).build());
    await().until(() -> build().getCurrentStep().startsWith("uploading to "));
    return stream;
  }

  private void report(String buildId, Status.Code code) {
    service
        .module
        .builds
        .uploads()
        .failedElsewhere(result(buildId).build(), code.toStatus().withDescription("the reason"))
        .join();
  }

  @Test
  void imageIsRegisteredWithItsMetadataAlsoBeforeTheIdOfItsBuildIsRecorded() {
    starting();
    builderd.telling(
        id -> builderd.polls() < 3 ? fails(Status.Code.UNKNOWN, Meaning.UNKNOWN) : complete(id));

    assertThat(metadata(service.upload(result("b-1"), BYTES)))
        .containsIgnoringWhitespaces(
            "\"entrypoint\":[\"/bin/busybox\"]",
            "\"command\":[\"httpd\"]",
            "\"working_dir\":\"/www\"",
            "\"exposed_ports\":[\"80\"]",
            "\"env\":{\"MODE\":\"prod\"}");
    assertThat(build().getState()).isEqualTo(State.STATE_COMPLETED);
  }

  @Test
  void imageThatSomebodyElseHasRequestedGetsItsMetadataButIsStoredWithoutItToo() {
    assertThat(metadata(service.upload(result("b-1"), BYTES))).contains("httpd");

    builderd.telling(_ -> fails(Status.Code.NOT_FOUND, Meaning.REFUSED));
    assertThat(metadata(service.upload(result("b-2").setId("other"), BYTES))).isEmpty();
  }

  @Test
  @Tag("slow")
  void imageWhoseMetadataIsUnknownIsBuiltAgainInsteadOfServed() {
    building();
    builderd.telling(_ -> fails(Status.Code.UNAVAILABLE, Meaning.NOT_TAKEN));

    assertThatThrownBy(() -> service.upload(result("b-1"), BYTES))
        .hasMessageContaining("cannot get the metadata");

    await().until(() -> build().getState() == State.STATE_WANTED);
    assertThat(query().getAssetsList()).isEmpty();
  }

  @Test
  void tenantsShareABuildWhoseImageHasTheFirstOfThemAndItsRepository() {
    for (String tenant : List.of("acme", "globex")) {
      QueryAssetsRequest.Builder ofMetald = request();
      ofMetald.getBuildOptionsBuilder().setSuggestedAssetId(tenant).setMetaldAssetId("mine");
      Metadata headers = new Metadata();
      headers.put(
          Metadata.Key.of("x-customer-id", Metadata.ASCII_STRING_MARSHALLER), "of-" + tenant);
      service
          .stub()
          .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
          .queryAssets(ofMetald.build());
    }
    assertThat(unfinished()).hasSize(1);

    assertThat(service.upload(result("b-1"), BYTES).getLabelsMap())
        .containsEntry("tenant_id", "acme")
        .containsEntry("customer_id", "of-acme")
        .containsEntry("image_repository", "example.com:5000/web");
  }

  @ParameterizedTest
  @CsvSource({
    "nginx,nginx",
    "nginx:1@sha256:ab,nginx",
    "host:5000/a/b@sha256:ab,host:5000/a/b",
    "host:5000/a,host:5000/a"
  })
  void repositoryIsTheImageWithoutItsTagAndDigest(String image, String repository) {
    assertThat(BuildLabels.withRepository(Map.of("docker_image", image)))
        .containsEntry("image_repository", repository);
  }

  private List<Build> unfinished() {
    return service.registry.query(view -> view.builds().unfinished(10));
  }

  private QueryAssetsResponse force() {
    QueryAssetsRequest.Builder forced = request();
    forced.getBuildOptionsBuilder().putBuildLabels("force_rebuild", "true");
    return service.stub().queryAssets(forced.build());
  }

  @Test
  void forcedQueriesShareARebuildDuringWhichOthersGetTheFormerImage() {
    building();
    Asset former = service.upload(result("b-1"), BYTES);
    String key = build().getKey();

    force();
    assertThat(force().getTriggeredBuilds(0).getStatus()).isEqualTo("building");

    assertThat(unfinished()).extracting(Build::getKey).containsExactly(key);
    assertThat(query().getAssetsList()).containsExactly(former);
    Asset rebuilt =
        service.upload(result("b-2").setId(build().getSuggestedAssetId()), new byte[6000]);
    assertThat(rebuilt.getLabelsMap()).doesNotContainKey("force_rebuild");
    assertThat(build().getAssetId()).isEqualTo(rebuilt.getId());
  }

  @Test
  void forcedQueryDoesNotReplaceAnImageThatAnOperatorHasUploaded() {
    Asset uploaded =
        service.upload(result("").clearId().setCreatedBy("ops").removeLabels("build_id"), BYTES);

    QueryAssetsResponse response = force();

    assertThat(response.getAssetsList()).containsExactly(uploaded);
    assertThat(response.getTriggeredBuildsList()).isEmpty();
    assertThat(unfinished()).isEmpty();
  }

  @Test
  void forcedQueryDoesNotReplaceABuiltImageThatAnOperatorHasReleased() {
    Asset chosen = service.upload(result("b-1"), BYTES);
    var _ = service.upload(result("b-2").setId("later"), new byte[6000]);
    Command.Builder release = Command.newBuilder();
    release.getReleaseImageBuilder().setName(IMAGE).setAssetId(chosen.getId());
    service.registry.propose(release.build(), Deadline.after(5, TimeUnit.SECONDS)).join();

    assertThat(force().getAssets(0).getId()).isEqualTo(chosen.getId());
    assertThat(unfinished()).isEmpty();
  }

  @Test
  void failedRebuildLeavesTheFormerImageAndCanBeForcedAgainAtOnce() {
    Asset former = service.upload(result("b-1"), BYTES);
    force();

    advance(
        AdvanceBuild.newBuilder().setFail(AdvanceBuild.Fail.newBuilder().setKeepMillis(60_000)));

    assertThat(query().getAssetsList()).containsExactly(former);
    assertThat(force().getTriggeredBuilds(0).getStatus()).isEqualTo("building");
  }

  @Test
  void imageWithoutMetadataIsBuiltAgainOnceWhenBuilderdAnswers() {
    builderd.telling(_ -> fails(Status.Code.UNAVAILABLE, Meaning.NOT_TAKEN));
    Asset former = service.upload(result("b-1"), BYTES);
    var job =
        new MetadataRebuilds(service.module.node().registry(), service.module.builds, _ -> false);
    job.run(1);
    assertThat(unfinished()).isEmpty();

    builderd.telling(_ -> fails(Status.Code.NOT_FOUND, Meaning.REFUSED));
    job.run(1);

    assertThat(unfinished()).extracting(Build::getImage).containsExactly(IMAGE);
    assertThat(query().getAssetsList()).containsExactly(former);
    builderd.telling(BuilderdUploadsTest::complete);
    service.registry.pass(Duration.ofSeconds(2));
    var _ = service.upload(result("b-2").setId(build().getSuggestedAssetId()), new byte[6000]);
    job.run(1);
    assertThat(unfinished()).isEmpty();

    // Whoever deletes the result has chosen the former image.
    String result = query().getAssets(0).getId();
    service.stub().deleteAsset(DeleteAssetRequest.newBuilder().setId(result).build());
    builderd.telling(_ -> fails(Status.Code.NOT_FOUND, Meaning.REFUSED));
    job.run(1);
    assertThat(unfinished()).isEmpty();
  }

  @Test
  void brokenUploadPutsItsBuildBack() {
    building();

    beginUpload().onError(Status.CANCELLED.asException());

    await().until(() -> build().getState() == State.STATE_WANTED);
    assertThat(build().getError()).contains("upload broke off");
  }

  @Test
  void uploadWhoseCommitMeetsAnOverloadPutsItsBuildBack() {
    building();
    var held = service.registry.hold(Command::hasRegisterAsset);
    var upload = beginUpload();
    upload.onNext(UploadAssetRequest.newBuilder().setChunk(ByteString.copyFrom(BYTES)).build());
    upload.onCompleted();
    await().until(() -> !held.isEmpty());

    var overload = new ClusterUnavailableException(Reason.OVERLOADED, false, "the log stalls");
    held.getFirst().answer().completeExceptionally(overload);

    await().until(() -> build().getState() != State.STATE_BUILDING);
    assertThat(build().getState()).isEqualTo(State.STATE_WANTED);
    assertThat(build().getError()).contains("the log stalls");
  }

  @Test
  void invalidUploadFailsItsBuildWithTheReason() {
    building();

    assertThatThrownBy(() -> service.upload(result("b-1").setName(""), BYTES))
        .hasMessageContaining("INVALID_ARGUMENT");

    await().until(() -> build().getState() == State.STATE_FAILED);
    assertThat(build().getError()).contains("upload was refused: invalid_argument", "name");
  }

  @Test
  void refusalCountsOnlyIfItNamesTheBuildAndBuilderdConfirmsThatItsUploadIsDue() {
    building();
    report("b-0", Status.Code.PERMISSION_DENIED);
    builderd.telling(id -> told(job(id, BuildState.BUILD_STATE_PULLING)));
    report("b-1", Status.Code.PERMISSION_DENIED);
    builderd.telling(BuilderdUploadsTest::complete);

    report("b-1", Status.Code.UNAUTHENTICATED);

    await().until(() -> build().getState() == State.STATE_FAILED);
    assertThat(build().getError()).contains("refused: unauthenticated: the reason");
  }

  @Test
  void refusalOfAnotherCallerDoesNotFailABuildWhoseUploadIsArriving() {
    building();
    var _ = beginUpload();
    report("b-1", Status.Code.PERMISSION_DENIED);

    report("b-1", Status.Code.UNAVAILABLE);

    await().until(() -> build().getState() == State.STATE_WANTED);
  }
}
