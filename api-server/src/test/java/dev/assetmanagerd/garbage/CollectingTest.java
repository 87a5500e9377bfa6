package dev.assetmanagerd.garbage;

import static dev.assetmanagerd.server.node.ServiceFixture.bytes;
import static dev.assetmanagerd.server.node.ServiceFixture.rootfs;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.GarbageCollectRequest;
import dev.assetmanagerd.api.v1.GarbageCollectResponse;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.ListDeletedAssetsRequest;
import dev.assetmanagerd.garbage.v1.UndeleteAssetRequest;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.ReserveBlob;
import dev.assetmanagerd.server.node.ServiceFixture;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.GetSetRequest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.UploadSetRequest;
import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Garbage collection on the leader: on schedule, repeated, and after it has lost its term. */
class CollectingTest {
  private static final GarbageCollectRequest COLLECT =
      GarbageCollectRequest.newBuilder().setDeleteUnreferenced(true).build();

  @TempDir Path directory;
  private ServiceFixture service;

  @BeforeEach
  void start() {
    service = ServiceFixture.in(directory);
  }

  @AfterEach
  void stop() {
    service.close();
  }

  private void restart(Map<String, String> options) {
    service.close();
    service = ServiceFixture.with(directory, options, store -> store);
  }

  @Test
  void leaderCollectsOnSchedule() {
    restart(Map.of("GC_INTERVAL", "200ms"));
    service.upload(rootfs("old").setId("old"), bytes(10, 1));
    service.upload(rootfs("leased").setId("leased"), bytes(10, 2));
    service.upload(rootfs("expired").setId("expired"), bytes(10, 3));
    acquire("leased", 0);
    acquire("expired", 60);
    service.registry.pass(Duration.ofMinutes(2));
    await("the end of the lease, which is use").until(() -> references("expired") == 0);
    service.registry.pass(Duration.ofDays(8));
    service.upload(rootfs("young").setId("young"), bytes(10, 4));

    await().untilAsserted(() -> assertThat(ids()).containsExactlyInAnyOrder("leased", "young"));
    assertThat(service.filesInStore()).hasSize(2);
    service.registry.pass(Duration.ofDays(8));
    await().untilAsserted(() -> assertThat(ids()).containsExactly("leased"));
    assertThat(service.module.metric("assetmanager_gc_assets")).isEqualTo(3);
    assertThat(service.module.metric("assetmanager_gc_bytes")).isEqualTo(30);
    assertThat(service.module.metric("assetmanager_gc_duration")).isPositive();
  }

  @Test
  void setsAreCollectedAsTheDryRunSaysAndComeBackInTheListedOrder() {
    restart(Map.of("UNDELETE_WINDOW", "1h"));
    var sets = SetServiceGrpc.newBlockingStub(service.channel());
    uploadSet("a", bytes(10, 1));
    uploadSet("c", bytes(10, 2));
    var shared = sets.getSet(GetSetRequest.newBuilder().setId("a").build()).getManifest();
    sets.createSet(CreateSetRequest.newBuilder().setId("b").setManifest(shared).build());
    acquire(sets.getSet(GetSetRequest.newBuilder().setId("c").build()).getMembers(0).getId(), 0);
    service.registry.pass(Duration.ofDays(8));

    var dry = service.stub().garbageCollect(COLLECT.toBuilder().setDryRun(true).build());
    var real = service.stub().garbageCollect(COLLECT);

    for (var run : List.of(dry, real)) {
      assertThat(run.getDeletedAssetsList())
          .extracting(Asset::getId)
          .containsExactly("a", "b", shared.getVariants(0).getFiles(0).getAssetId(), "c");
    }
    assertThat(dry.getBytesFreed()).isEqualTo(real.getBytesFreed());
    var garbage = GarbageServiceGrpc.newBlockingStub(service.channel());
    for (var deleted :
        garbage.listDeletedAssets(ListDeletedAssetsRequest.getDefaultInstance()).getAssetsList()) {
      garbage.undeleteAsset(
          UndeleteAssetRequest.newBuilder()
              .setAssetId(deleted.getAsset().getId())
              .setNumber(deleted.getNumber())
              .build());
    }
    assertThat(sets.getSet(GetSetRequest.newBuilder().setId("b").build()).getManifest())
        .isEqualTo(shared);
  }

  @Test
  void scheduledCollectionMarksAssetsWithLargeLabelsInSeveralCommands() {
    restart(Map.of("GC_INTERVAL", "200ms"));
    for (int i = 0; i < 17; i++) {
      var metadata = rootfs("large").setId("large-" + i);
      for (int label = 0; label < 64; label++) {
        metadata.putLabels("key" + label, "€".repeat(1024));
      }
      service.upload(metadata, bytes(10, 1));
    }

    service.registry.pass(Duration.ofDays(8));

    await().until(() -> service.module.metric("assetmanager_gc_assets") == 17);
    assertThat(service.registry.countApplied(Command.KindCase.MARK_DELETING)).isGreaterThan(1);
  }

  private void uploadSet(String id, byte[] disk) {
    var first = UploadSetRequest.newBuilder();
    first
        .getSetBuilder()
        .setId(id)
        .getManifestBuilder()
        .addVariantsBuilder()
        .addFilesBuilder()
        .setName("disk")
        .setSizeBytes(disk.length);
    var call = SetServiceGrpc.newBlockingV2Stub(service.channel()).uploadSet();
    assertThatCode(
            () -> {
              call.write(first.build());
              call.write(UploadSetRequest.newBuilder().setChunk(ByteString.copyFrom(disk)).build());
              call.write(
                  UploadSetRequest.newBuilder().setEndDigest(ServiceFixture.sha256(disk)).build());
              call.halfClose();
              call.read();
            })
        .doesNotThrowAnyException();
  }

  @Test
  void scheduleRunsOnlyOnTheLeader() {
    restart(Map.of("GC_INTERVAL", "1m"));
    service.upload(rootfs("old").setId("old"), bytes(10, 1));
    service.module.leadershipListener().onLeadershipLost();
    service.registry.pass(Duration.ofDays(8));
    service.upload(rootfs("young").setId("young"), bytes(10, 4));

    Scheduler scheduler = service.module.scheduler();
    scheduler.advance(Duration.ofMinutes(1));
    scheduler.awaitIdle();
    assertThat(ids()).hasSize(2);

    service.lead(2);
    scheduler.advance(Duration.ofMinutes(1));
    await().untilAsserted(() -> assertThat(ids()).containsExactly("young"));
  }

  @Test
  void scheduleCollectsOnlyLaterImagesBetweenARecoveryAndItsSweep() {
    restart(Map.of("GC_INTERVAL", "1m"));
    service.upload(rootfs("old").setId("old"), bytes(10, 1));
    service.module.ownership().keepOrphans(true);
    service.upload(rootfs("later").setId("later"), bytes(10, 2));
    service.registry.pass(Duration.ofDays(8));
    service.upload(rootfs("young").setId("young"), bytes(10, 4));

    Scheduler scheduler = service.module.scheduler();
    scheduler.advance(Duration.ofMinutes(2));
    scheduler.awaitIdle();
    assertThat(ids()).containsExactlyInAnyOrder("old", "young");

    service.module.ownership().keepOrphans(false);
    scheduler.advance(Duration.ofMinutes(2));
    await().untilAsserted(() -> assertThat(ids()).containsExactly("young"));
  }

  @Test
  void callToAFollowerIsUnavailableAndChangesNothing() {
    old("a");
    service.module.leadershipListener().onLeadershipLost();

    assertUnchanged(failure(COLLECT));
    assertUnchanged(failure(COLLECT.toBuilder().setDryRun(true).build()));
  }

  @Test
  void leaderOfAnOldTermMarksNothing() {
    old("a");
    service.registry.beginTerm(2);

    assertUnchanged(failure(COLLECT));
  }

  private void assertUnchanged(StatusRuntimeException failure) {
    assertThat(failure.getStatus().getCode()).as("%s", failure).isEqualTo(Status.Code.UNAVAILABLE);
    assertThat(Objects.requireNonNull(failure.getTrailers()).get(ApiErrors.OUTCOME))
        .isEqualTo("unchanged");
    assertThat(service.registry.everything())
        .extracting(Asset::getStatus)
        .containsExactly(AssetStatus.ASSET_STATUS_AVAILABLE);
  }

  @Test
  void repeatedCallWithTheSameKeyCollectsNothingMore() {
    restart(Map.of("GC_ENABLED", "false", "GC_RATE_LIMIT", "20")); // in several batches
    IntStream.range(0, 45).forEach(i -> register("first-" + i, "one/" + i, 0));
    service.registry.pass(Duration.ofDays(5));
    // Imported with an old access time, they are garbage after half of the seven days.
    IntStream.range(0, 5).forEach(i -> register("more-" + i, "more/" + i, 0, 1_600_000_000));
    service.registry.pass(Duration.ofHours(84).minusMinutes(30));

    GarbageCollectResponse first = collectWithKey();
    assertThat(first.getDeletedAssetsList()).hasSize(45);
    assertThat(first.getBytesFreed()).isEqualTo(45 * 7);
    service.registry.pass(Duration.ofMinutes(59));
    GarbageCollectResponse second = collectWithKey();

    assertThat(second).isEqualTo(first);
    await()
        .untilAsserted(() -> assertThat(ids()).allMatch(id -> id.startsWith("more-")).hasSize(5));
    assertThat(service.stub().garbageCollect(COLLECT).getDeletedAssetsList()).hasSize(5);
  }

  private GarbageCollectResponse collectWithKey() {
    return service.stubWithHeader("idempotency-key", "nightly-1").garbageCollect(COLLECT);
  }

  @Test
  void markingObeysTheRateLimit() {
    restart(Map.of("GC_ENABLED", "false", "GC_RATE_LIMIT", "20"));
    IntStream.range(0, 60).forEach(i -> register("k-" + i, "k/" + i, 0));
    service.registry.pass(Duration.ofDays(8));
    long start = System.nanoTime();

    assertThat(service.stub().garbageCollect(COLLECT).getDeletedAssetsList()).hasSize(60);

    // The rate limiter may have saved up the permits of one second.
    assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofMillis(900));
  }

  @Test
  void dryRunAndRealRunStopAtTheSameFullResponse() {
    IntStream.range(0, 70).forEach(i -> register("big-%02d".formatted(i), "big/" + i, 60));
    service.registry.pass(Duration.ofDays(8));

    GarbageCollectResponse dry =
        service.stub().garbageCollect(COLLECT.toBuilder().setDryRun(true).build());
    GarbageCollectResponse real = service.stub().garbageCollect(COLLECT);

    assertThat(dry.getDeletedAssetsCount()).isBetween(40, 69);
    assertThat(dry.getSerializedSize()).isLessThan(4 << 20);
    assertThat(real.getDeletedAssetsList())
        .extracting(Asset::getId)
        .containsExactlyElementsOf(dry.getDeletedAssetsList().stream().map(Asset::getId).toList());
    assertThat(real.getBytesFreed()).isEqualTo(dry.getBytesFreed());
    assertThat(service.stub().garbageCollect(COLLECT).getDeletedAssetsCount())
        .as("left for the next call")
        .isEqualTo(70 - dry.getDeletedAssetsCount());
  }

  @Test
  void reservedBlobIsNotCountedAsFreed() {
    Asset asset = old("a");
    propose(
        Command.newBuilder()
            .setReserveBlob(
                ReserveBlob.newBuilder()
                    .setBackend(asset.getBackend())
                    .setChecksum(asset.getChecksum())
                    .setSizeBytes(asset.getSizeBytes())
                    .setTtlMillis(60_000)));

    for (boolean dryRun : new boolean[] {true, false}) {
      GarbageCollectResponse response =
          service.stub().garbageCollect(COLLECT.toBuilder().setDryRun(dryRun).build());
      assertThat(response.getDeletedAssetsList()).hasSize(1);
      assertThat(response.getBytesFreed()).as("dry run %s", dryRun).isZero();
    }
    await().untilAsserted(() -> assertThat(ids()).isEmpty());
    assertThat(service.filesInStore()).containsExactly(asset.getLocation());
  }

  @Test
  void listingAndCollectingDoNotUpdateTheAccessTime() {
    old("a");
    Asset before = service.registry.everything().getFirst();

    service.stub().listAssets(ListAssetsRequest.getDefaultInstance());
    service.stub().garbageCollect(COLLECT.toBuilder().setDryRun(true).build());
    service
        .stub()
        .garbageCollect(
            COLLECT.toBuilder().setMaxAgeSeconds(Duration.ofDays(30).toSeconds()).build());
    service.access().flush();

    assertThat(service.registry.everything()).containsExactly(before);
    assertThat(service.registry.countApplied(Command.KindCase.TOUCH_ASSETS)).isZero();
    assertThat(service.stub().garbageCollect(COLLECT).getDeletedAssetsList()).hasSize(1);
  }

  private Asset old(String id) {
    Asset asset = service.upload(rootfs(id).setId(id), bytes(10, 1));
    service.registry.pass(Duration.ofDays(8));
    return asset;
  }

  /**
   * Registers an asset of 7 bytes without a blob.
   *
   * @param labels number of labels, each with 1 KB
   */
  private void register(String id, String location, int labels) {
    register(id, location, labels, 0);
  }

  private void register(String id, String location, int labels, long lastAccessedAt) {
    Asset.Builder asset =
        Asset.newBuilder()
            .setId(id)
            .setName(id)
            .setType(AssetType.ASSET_TYPE_ROOTFS)
            .setBackend(StorageBackend.STORAGE_BACKEND_LOCAL)
            .setLocation(location)
            .setSizeBytes(7)
            .setLastAccessedAt(lastAccessedAt);
    IntStream.range(0, labels).forEach(i -> asset.putLabels("label" + i, "x".repeat(1000)));
    propose(Command.newBuilder().setRegisterAsset(RegisterAsset.newBuilder().setAsset(asset)));
  }

  private void propose(Command.Builder command) {
    assertThat(
            service
                .registry
                .propose(command.build(), Deadline.after(5, TimeUnit.SECONDS))
                .join()
                .outcome()
                .hasRejection())
        .isFalse();
  }

  private void acquire(String id, long ttlSeconds) {
    var _ =
        service
            .stub()
            .acquireAsset(
                AcquireAssetRequest.newBuilder()
                    .setAssetId(id)
                    .setAcquiredBy("vm-1")
                    .setTtlSeconds(ttlSeconds)
                    .build());
  }

  private int references(String id) {
    return service.registry.everything().stream()
        .filter(asset -> asset.getId().equals(id))
        .mapToInt(Asset::getReferenceCount)
        .sum();
  }

  private List<String> ids() {
    return service.registry.everything().stream().map(Asset::getId).toList();
  }

  private StatusRuntimeException failure(GarbageCollectRequest request) {
    return catchThrowableOfType(
        StatusRuntimeException.class, () -> service.stub().garbageCollect(request));
  }
}
