package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.clustertests.client.AssetClient;
import dev.assetmanagerd.clustertests.client.CallFailedException;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.Sha256Sum;
import dev.assetmanagerd.clustertests.observe.StoreAudit;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.SweepOrphansRequest;
import dev.assetmanagerd.garbage.v1.SweepOrphansResponse;
import dev.assetmanagerd.lease.v1.Lease;
import dev.assetmanagerd.lease.v1.LeaseServiceGrpc;
import dev.assetmanagerd.lease.v1.ListLeasesRequest;
import dev.assetmanagerd.process.FailPoint;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The leader dies during an upload, during preparing, and during a sweep of the store. */
@Tag("slow")
@Tag("failures")
@Timeout(180)
final class UploadCrashTest {
  private static final Duration WAIT_MAX = Duration.ofSeconds(90);

  @RegisterExtension static final Clusters clusters = new Clusters();

  private TestCluster cluster;
  private CrashScene scene;

  @BeforeEach
  void shareOneCluster() {
    cluster =
        clusters.shared(
            3,
            options ->
                options.withFailPoints().with("GC_ENABLED", "false").with("GC_UPLOAD_GRACE", "5s"));
    scene = new CrashScene(cluster);
  }

  @AfterEach
  void heal() {
    scene.heal();
  }

  @Test
  void uploadInterruptedBeforeRegisteringSucceedsWhenRepeated() throws Exception {
    RandomContent content = CrashScene.newContent();
    String id = "again-" + content.seed();

    scene.haltLeaderAt(
        FailPoint.UPLOAD_AFTER_PUT, client -> CrashScene.upload(client, id, content));
    Asset asset = CrashScene.upload(scene.client(), id, content);

    scene.assertIntact(asset);
    scene.assertSettled();
  }

  @Test
  void uploadInterruptedAfterRegisteringIsNotDuplicatedWhenRepeated() throws Exception {
    RandomContent content = CrashScene.newContent();
    String id = "again-" + content.seed();

    scene.haltLeaderAt(
        FailPoint.UPLOAD_AFTER_REGISTER, client -> CrashScene.upload(client, id, content));

    assertThat(scene.client().listAll()).extracting(Asset::getId).containsOnlyOnce(id);
    Asset asset = CrashScene.upload(scene.client(), id, content);
    assertThat(scene.client().listAll()).containsOnlyOnce(asset);
    scene.assertIntact(asset);
    scene.assertSettled();
  }

  /**
   * Without a second attempt, the store contains a blob without a record, which a sweep deletes.
   */
  @Test
  void blobOfAnAbandonedUploadIsSwept() throws Exception {
    RandomContent content = CrashScene.newContent();

    scene.haltLeaderAt(
        FailPoint.UPLOAD_AFTER_PUT, client -> CrashScene.upload(client, "", content));
    scene.heal();

    await("the store is swept clean")
        .atMost(WAIT_MAX)
        .pollInterval(Duration.ofMillis(500))
        .until(
            () -> {
              sweep(scene.client());
              return StoreAudit.check(cluster.blobDirectory(), scene.client().listAll()).isEmpty();
            });
    scene.assertSettled();
  }

  @Test
  void interruptedPreparingLeavesNoLeaseAndCanBeRepeated() throws Exception {
    Asset asset = scene.upload(CrashScene.newContent());
    Path jail = cluster.jailerDirectory().resolve("vm-" + asset.getId());
    PrepareAssetsRequest request =
        PrepareAssetsRequest.newBuilder()
            .addAssetIds(asset.getId())
            .setTargetPath(jail.toString())
            .setPreparedFor("vm")
            .build();

    scene.haltLeaderAt(
        FailPoint.PREPARE_AFTER_PLACE, client -> client.call(stub -> stub.prepareAssets(request)));

    assertThat(leases(asset)).isEmpty();
    prepare(request, asset);
    scene.assertSettled();
  }

  private void prepare(PrepareAssetsRequest request, Asset asset) throws Exception {
    String path =
        scene
            .client()
            .call(stub -> stub.prepareAssets(request))
            .getAssetPathsOrThrow(asset.getId());
    assertThat(Sha256Sum.of(Path.of(path))).isEqualTo(asset.getChecksum());
  }

  @Test
  void nextLeaderFinishesASweep() throws Exception {
    RandomContent content = CrashScene.newContent();
    Path orphan = orphan(content);

    scene.haltLeaderAt(FailPoint.SWEEP_AFTER_CONDEMN, UploadCrashTest::sweep);

    await("the orphan is gone").atMost(WAIT_MAX).until(() -> Files.notExists(orphan));
    Asset asset = scene.upload(content);
    scene.assertIntact(asset);
    scene.assertSettled();
  }

  /** Creates an old blob without a record. */
  private Path orphan(RandomContent content) throws Exception {
    String digest = content.sha256();
    Path orphan = cluster.blobDirectory().resolve(digest.substring(0, 2)).resolve(digest);
    Files.createDirectories(orphan.getParent());
    try (InputStream bytes = content.open()) {
      Files.copy(bytes, orphan);
    }
    Files.setLastModifiedTime(orphan, java.nio.file.attribute.FileTime.fromMillis(1_000_000_000L));
    return orphan;
  }

  private static SweepOrphansResponse sweep(AssetClient client) throws CallFailedException {
    SweepOrphansRequest request =
        SweepOrphansRequest.newBuilder().setMinAgeSeconds(1).setAllowEmptyRegistry(true).build();
    return client.over(
        channel ->
            GarbageServiceGrpc.newBlockingStub(channel)
                .withDeadlineAfter(20, TimeUnit.SECONDS)
                .sweepOrphans(request));
  }

  private List<Lease> leases(Asset asset) throws CallFailedException {
    ListLeasesRequest request = ListLeasesRequest.newBuilder().setAssetId(asset.getId()).build();
    return scene
        .client()
        .over(
            channel ->
                LeaseServiceGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(20, TimeUnit.SECONDS)
                    .listLeases(request))
        .getLeasesList();
  }
}
