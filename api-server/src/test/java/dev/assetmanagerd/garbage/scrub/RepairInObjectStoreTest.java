package dev.assetmanagerd.garbage.scrub;

import static dev.assetmanagerd.server.node.ServiceFixture.bytes;
import static dev.assetmanagerd.server.node.ServiceFixture.kernel;
import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.asset.request.ImageCheckMode;
import dev.assetmanagerd.feature.TestContext;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.SweepOrphansRequest;
import dev.assetmanagerd.garbage.v1.SweepOrphansResponse;
import dev.assetmanagerd.host.files.RemoteAssetSources;
import dev.assetmanagerd.server.node.ObjectStoreFixture;
import dev.assetmanagerd.storage.s3.S3Checksums;
import dev.assetmanagerd.storage.s3.S3Options;
import dev.assetmanagerd.storage.scrub.ScrubCounters;
import dev.assetmanagerd.testsupport.FaultProxy;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Repairs blobs in an object store, where damaged bytes stay in place. */
@Tag("slow")
@Timeout(240) // includes the start of the S3 server
class RepairInObjectStoreTest {
  private static final long TERM = 1;

  /** Too large for one part, so the store computes no digest of it. */
  private static final int IN_PARTS = (int) (S3Options.MIN_PART_BYTES + 1000);

  @TempDir private Path directory;
  private TestContext context;
  private final byte[] right = bytes(IN_PARTS, 1);

  @SuppressWarnings("NullAway.Init") // set before each test
  private FaultProxy proxy;

  @SuppressWarnings("NullAway.Init") // set before each test
  private String bucket;

  @SuppressWarnings("NullAway.Init") // set before each test
  private ObjectStoreFixture node;

  @BeforeEach
  void start() throws IOException {
    bucket = S3Server.shared().newBucket();
    proxy = FaultProxy.start(S3Server.shared().endpoint());

    node = new ObjectStoreFixture(directory, S3Checksums.WHEN_SUPPORTED, bucket, proxy.endpoint());
  }

  @AfterEach
  void stop() throws IOException {
    if (context != null) {
      context.close();
    }
    node.close();
    proxy.close();
  }

  @Test
  void scrubbingReplacesDamagedBytesFromACopy() throws IOException {
    Asset asset = upload("a");
    var _ =
        node.service
            .stub()
            .getAsset(GetAssetRequest.newBuilder().setId("a").setEnsureLocal(true).build());
    damage(asset);

    Scrub scrub = scrub(new RemoteAssetSources(Optional.of(node.cache), Map.of(), of -> List.of()));
    scrub.roundOfStore(TERM);

    assertThat(stored(asset)).isEqualTo(right);
    assertThat(status(asset)).isEqualTo(AssetStatus.ASSET_STATUS_AVAILABLE);
    assertThat(proxy.requests())
        .as("a deletion could hit an object that an upload has just repaired")
        .noneMatch(request ->
            request.method().equals("DELETE") && request.toString().contains(asset.getChecksum()));
    ScrubCounters counters = scrub.storeCounters();
    assertThat(counters.repaired.sum()).isEqualTo(1);
    assertThat(counters.unrepaired.get()).isZero();
    assertThat(counters.rounds.sum()).isEqualTo(1);
    assertThat(sweep()).isEqualTo(SweepOrphansResponse.getDefaultInstance());
  }

  @Test
  void withoutACopyTheAssetIsAnErrorUntilTheBytesAreUploadedAgain() throws IOException {
    Asset asset = upload("a");
    damage(asset);
    Scrub scrub = scrub(RemoteAssetSources.none());
    scrub.roundOfStore(TERM);
    assertThat(status(asset)).isEqualTo(AssetStatus.ASSET_STATUS_ERROR);

    assertThat(sweep().getAssetsWithoutBlobList()).containsExactly("a");
    assertThat(status(asset)).as("after a sweep").isEqualTo(AssetStatus.ASSET_STATUS_ERROR);

    Asset again = upload("b");

    assertThat(again.getLocation()).isEqualTo(asset.getLocation());
    assertThat(stored(asset)).isEqualTo(right);
    assertThat(sweep().getAssetsFoundAgainList()).containsExactly("a");
    assertThat(status(asset)).isEqualTo(AssetStatus.ASSET_STATUS_AVAILABLE);
  }

  @ParameterizedTest(allowZeroInvocations = true)
  @MethodSource("dev.assetmanagerd.testsupport.RealServer#chosen")
  void scrubbingRepairsBytesWhateverDigestARealServerReports(RealServer kind, @TempDir Path other)
      throws IOException {
    bucket = kind.shared().newBucket();
    ObjectStoreFixture mocked = node;
    node =
        new ObjectStoreFixture(other, S3Checksums.WHEN_SUPPORTED, bucket, kind.shared().endpoint());
    mocked.close();
    Asset asset = node.service.upload(kernel("k").setId("a"), bytes(1000, 1));
    var _ =
        node.service
            .stub()
            .getAsset(GetAssetRequest.newBuilder().setId("a").setEnsureLocal(true).build());
    kind.shared().damage(bucket, asset.getLocation(), bytes(1000, 2));

    Scrub scrub = scrub(new RemoteAssetSources(Optional.of(node.cache), Map.of(), of -> List.of()));
    scrub.roundOfStore(TERM);

    assertThat(stored(asset)).isEqualTo(bytes(1000, 1));
  }

  @Test
  void uploadReplacesUnnoticedDamage() throws IOException {
    Asset asset = upload("a");
    damage(asset);

    Asset again = upload("b");

    assertThat(again.getLocation()).isEqualTo(asset.getLocation());
    assertThat(stored(asset)).isEqualTo(right);
  }

  @Test
  void knownDamagedBlobsDoNotEndLaterRounds() throws IOException {
    List<Asset> all = new ArrayList<>();
    for (int i = 0; i < ScrubCircuitBreaker.MAX_WITHOUT_COPY + 2; i++) {
      all.add(node.service.upload(kernel("k").setId("k" + i), bytes(1000, i)));
    }
    for (Asset each : all) {
      damage(each);
    }
    Scrub scrub = scrub(RemoteAssetSources.none());
    scrub.roundOfStore(TERM);
    assertThat(scrub.storeCounters().distrusted.sum()).isEqualTo(1);

    scrub.roundOfStore(TERM);
    scrub.roundOfStore(TERM);

    assertThat(scrub.storeCounters().distrusted.sum()).isEqualTo(1);
    assertThat(scrub.storeCounters().rounds.sum()).isEqualTo(2);
    assertThat(scrub.storeCounters().unrepaired.get()).isEqualTo(all.size());
    assertThat(all).allMatch(each -> status(each) == AssetStatus.ASSET_STATUS_ERROR);
  }

  private Scrub scrub(RemoteAssetSources copies) {
    context = new TestContext(node.service.registry);
    context.leader.onLeaderReady(TERM);
    return new Scrub(
        context.node,
        new AssetSettings(
            StorageBackend.STORAGE_BACKEND_S3,
            10L << 30,
            Duration.ofMinutes(30),
            ImageCheckMode.WARN),
        Duration.ofMinutes(10),
        node.store,
        copies,
        Optional.empty(),
        1L << 40,
        Duration.ofDays(7));
  }

  private Asset upload(String id) {
    return node.service.upload(kernel("k").setId(id), right);
  }

  /** Writes other bytes of the same size directly to S3. */
  private void damage(Asset asset) throws IOException {
    S3Server.shared().damage(bucket, asset.getLocation(), bytes((int) asset.getSizeBytes(), 99));
  }

  private byte[] stored(Asset asset) throws IOException {
    return Channels.newInputStream(node.store.open(asset.getLocation(), 0)).readAllBytes();
  }

  private AssetStatus status(Asset asset) {
    return node.service.registry.query(view -> view.asset(asset.getId())).orElseThrow().getStatus();
  }

  private SweepOrphansResponse sweep() {
    return GarbageServiceGrpc.newBlockingStub(node.service.channel())
        .withDeadlineAfter(20, TimeUnit.SECONDS)
        .sweepOrphans(SweepOrphansRequest.getDefaultInstance());
  }
}
