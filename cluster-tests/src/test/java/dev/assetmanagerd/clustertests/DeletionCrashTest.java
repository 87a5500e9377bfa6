package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.GarbageCollectRequest;
import dev.assetmanagerd.api.v1.GarbageCollectResponse;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.clustertests.client.AssetClient;
import dev.assetmanagerd.clustertests.client.CallFailedException;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.process.FailPoint;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * The leader dies or stands still during a deletion. DeletionWorkerTest interrupts it at every
 * step.
 */
@Tag("slow")
@Tag("failures")
@Timeout(180)
final class DeletionCrashTest {
  private static final Duration WAIT_MAX = Duration.ofSeconds(60);
  private static final GarbageCollectRequest COLLECT =
      GarbageCollectRequest.newBuilder().setMaxAgeSeconds(1).setDeleteUnreferenced(true).build();

  @RegisterExtension static final Clusters clusters = new Clusters();

  /** Leases to release after each test. Those of a failed test would break later tests. */
  private final List<String> held = new ArrayList<>();

  private TestCluster cluster;
  private CrashScene scene;

  @BeforeEach
  void shareOneCluster() {
    cluster = clusters.shared(3, options -> options.withFailPoints().with("GC_ENABLED", "false"));
    scene = new CrashScene(cluster);
  }

  @AfterEach
  void heal() throws CallFailedException {
    scene.heal();
    for (String lease : List.copyOf(held)) {
      release(lease);
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"DELETE_AFTER_MARK", "DELETE_AFTER_BLOB"})
  void nextLeaderFinishesADeletion(FailPoint point) throws Exception {
    Asset bystander = scene.upload(CrashScene.newContent());
    Asset asset = scene.upload(CrashScene.newContent());

    scene.haltLeaderAt(point, client -> CrashScene.delete(client, asset));

    scene.awaitGone(asset);
    scene.assertIntact(bystander);
    scene.assertSettled();
  }

  @Test
  void nextLeaderFinishesACollection() throws Exception {
    List<Asset> garbage = new ArrayList<>();
    for (int i = 0; i < 5; i++) {
      garbage.add(scene.upload(CrashScene.newContent()));
    }
    await("all of it is old enough").atMost(WAIT_MAX).until(() -> wouldCollect(garbage));

    scene.haltLeaderAt(
        FailPoint.DELETE_AFTER_MARK, client -> client.call(stub -> stub.garbageCollect(COLLECT)));

    // The next leader finishes the assets that were marked before the crash. The next collection
    // takes the others.
    scene.heal();
    scene.client().call(stub -> stub.garbageCollect(COLLECT));
    garbage.forEach(scene::awaitGone);
    scene.assertSettled();
  }

  private boolean wouldCollect(List<Asset> garbage) throws CallFailedException {
    GarbageCollectRequest dryRun = COLLECT.toBuilder().setDryRun(true).build();
    GarbageCollectResponse response = scene.client().call(stub -> stub.garbageCollect(dryRun));
    return response.getDeletedAssetsList().stream()
        .map(Asset::getId)
        .toList()
        .containsAll(garbage.stream().map(Asset::getId).toList());
  }

  /**
   * The leader's host freezes between the decision to delete a blob and the deletion. The next
   * leader finishes, and the same bytes are uploaded again. Then the old leader continues and
   * deletes the blob late.
   */
  @Test
  void lateDeletionByADeposedLeaderHarmsNoNewAsset() throws Exception {
    RandomContent content = CrashScene.newContent();
    Asset old = scene.upload(content);
    CompletableFuture<Void> call = deleteWithPauseAt(FailPoint.DELETE_BEFORE_BLOB, old);
    Node deposed = scene.awaitHit(FailPoint.DELETE_BEFORE_BLOB);
    cluster.failAt(deposed, FailPoint.DELETE_AFTER_BLOB, FailAction.FAIL);
    cluster.pause(deposed);

    scene.awaitGone(old);
    Asset anew = scene.upload(content);
    String lease = acquire(anew);
    scene.assertIntact(anew);
    cluster.clearFailPoint(deposed, FailPoint.DELETE_BEFORE_BLOB);
    cluster.resume(deposed);
    cluster.awaitHit(deposed, FailPoint.DELETE_AFTER_BLOB);
    scene.awaitEnd(call);

    scene.assertIntact(anew);
    assertThat(anew.getLocation()).isNotEqualTo(old.getLocation());
    release(lease);
    scene.assertSettled();
    scene.assertIntact(anew);
  }

  /** Like the previous test, without a new leader: the deletion is only slow. */
  @Test
  void bytesUploadedDuringTheDeletionOfTheirBlobAreStoredAgain() throws Exception {
    RandomContent content = CrashScene.newContent();
    Asset old = scene.upload(content);
    CompletableFuture<Void> call = deleteWithPauseAt(FailPoint.DELETE_BEFORE_BLOB, old);
    Node leader = scene.awaitHit(FailPoint.DELETE_BEFORE_BLOB);

    Asset anew = CrashScene.upload(CrashScene.clientOf(cluster.follower()), "", content);
    String lease = acquire(anew);
    assertThat(anew.getLocation()).isNotEqualTo(old.getLocation());
    cluster.clearFailPoint(leader, FailPoint.DELETE_BEFORE_BLOB);
    scene.awaitEnd(call);

    scene.awaitGone(old);
    scene.assertIntact(anew);
    release(lease);
    scene.assertSettled();
  }

  private CompletableFuture<Void> deleteWithPauseAt(FailPoint point, Asset asset) {
    return scene.begin(point, FailAction.PAUSE, client -> CrashScene.delete(client, asset));
  }

  private String acquire(Asset asset) throws CallFailedException {
    AcquireAssetRequest request =
        AcquireAssetRequest.newBuilder().setAssetId(asset.getId()).setAcquiredBy("vm").build();
    String lease = scene.client().call(stub -> stub.acquireAsset(request)).getLeaseId();
    held.add(lease);
    return lease;
  }

  private void release(String lease) throws CallFailedException {
    AssetClient client = scene.client();
    client.call(
        stub -> stub.releaseAsset(ReleaseAssetRequest.newBuilder().setLeaseId(lease).build()));
    held.remove(lease);
  }
}
