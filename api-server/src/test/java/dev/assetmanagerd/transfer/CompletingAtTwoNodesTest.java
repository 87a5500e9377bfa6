package dev.assetmanagerd.transfer;

import static dev.assetmanagerd.server.node.ServiceFixture.PART_BYTES;
import static dev.assetmanagerd.server.node.ServiceFixture.UPLOAD_LIMITS;
import static dev.assetmanagerd.server.node.ServiceFixture.UPLOAD_TTL;
import static dev.assetmanagerd.server.node.ServiceFixture.bytes;
import static dev.assetmanagerd.server.node.ServiceFixture.kernel;
import static dev.assetmanagerd.server.node.ServiceFixture.sha256;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.asset.request.ImageCheckMode;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.base.Ulids;
import dev.assetmanagerd.call.AnonymousCaller;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.CancellableBlobReads;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.server.node.ServiceFixture;
import dev.assetmanagerd.storage.blob.UploadPartStore;
import dev.assetmanagerd.transfer.v1.CompleteUploadRequest;
import dev.assetmanagerd.transfer.v1.GetUploadRequest;
import dev.assetmanagerd.transfer.v1.OpenUploadRequest;
import dev.assetmanagerd.transfer.v1.TransferServiceGrpc;
import dev.assetmanagerd.transfer.v1.TransferServiceGrpc.TransferServiceBlockingStub;
import dev.assetmanagerd.transfer.v1.WriteUploadHeader;
import dev.assetmanagerd.transfer.v1.WriteUploadRequest;
import io.grpc.Metadata;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A client is disconnected while a node completes its upload, and completes it at another node. */
class CompletingAtTwoNodesTest {
  private static final byte[] BYTES = bytes(2 * PART_BYTES, 1);

  @TempDir private Path directory;
  private final JobThread jobs = new Scheduler().thread("jobs");

  @SuppressWarnings("NullAway.Init") // set before each test
  private ServiceFixture first;

  @BeforeEach
  void start() {
    first = ServiceFixture.in(directory);
  }

  @AfterEach
  void stop() {
    first.close();
    jobs.interrupt();
  }

  @Test
  void secondNodeReturnsTheAssetIfTheFirstHasDeletedTheParts() throws Exception {
    CompleteUploadRequest request =
        CompleteUploadRequest.newBuilder().setUploadId(written()).build();
    List<Asset> made = new ArrayList<>();
    UploadCompletion second =
        ofSecondNode(
            new WatchedParts(
                first.blobs.parts(), () -> made.add(stub().completeUpload(request).getAsset())));

    Asset asset = second.complete(scope(), request).getAsset();

    assertThat(made).containsExactly(asset);
    assertThat(asset.getChecksum()).isEqualTo(sha256(BYTES));
    assertThat(first.registry.everything()).containsExactly(asset);
    assertThat(first.filesInStore()).containsExactly(asset.getLocation());
  }

  private TransferServiceBlockingStub stub() {
    return TransferServiceGrpc.newBlockingStub(first.channel())
        .withDeadlineAfter(20, TimeUnit.SECONDS);
  }

  /** Returns the id of an upload that has all its bytes. */
  private String written() {
    String id =
        stub()
            .openUpload(OpenUploadRequest.newBuilder().setMetadata(kernel("k")).build())
            .getUpload()
            .getId();
    StreamObserver<WriteUploadRequest> stream =
        TransferServiceGrpc.newStub(first.channel()).writeUpload(new IgnoredStream<>());
    stream.onNext(
        WriteUploadRequest.newBuilder()
            .setHeader(WriteUploadHeader.newBuilder().setUploadId(id))
            .build());
    stream.onNext(WriteUploadRequest.newBuilder().setChunk(ByteString.copyFrom(BYTES)).build());
    stream.onCompleted();
    GetUploadRequest request = GetUploadRequest.newBuilder().setUploadId(id).build();
    await()
        .atMost(Duration.ofSeconds(20))
        .until(() -> stub().getUpload(request).getUpload().getOffset() == BYTES.length);
    return id;
  }

  private UploadCompletion ofSecondNode(UploadPartStore parts) {
    RegistryAccess registry =
        new RegistryAccess(first.registry, Duration.ofSeconds(10), Runnable::run);
    AssetSettings assets =
        new AssetSettings(
            StorageBackend.STORAGE_BACKEND_LOCAL,
            10L << 30,
            Duration.ofMinutes(30),
            ImageCheckMode.WARN);
    TransferSettings settings =
        new TransferSettings(parts, Optional::empty, UPLOAD_TTL, PART_BYTES, UPLOAD_LIMITS);
    Clock clock = Clock.systemUTC();
    QuotaReservations quotas =
        new QuotaReservations(registry, jobs, new Ulids(new SecureRandom()), clock);
    var placement = new BlobPlacement(first.blobs, assets, image -> {});
    var reservations = new BlobReservations(registry, Duration.ofMinutes(1));
    var committer =
        new UploadCommitter(registry, reservations, placement, assets, jobs, FailPoints.off());
    return new UploadCompletion(
        registry,
        assets,
        settings,
        new ResumableUploads(registry, assets, settings, quotas, SignatureCheck.none()),
        new UploadRegistration(registry, committer, SignatureCheck.none(), assets),
        placement,
        new UploadSpools(first.blobs, assets, "n2", jobs, jobs),
        new CancellableBlobReads(jobs),
        FailPoints.off());
  }

  private static CallScope scope() {
    return AnonymousCaller.scope(new Metadata(), "TransferService/CompleteUpload");
  }

  /**
   * Parts that run a task before each read.
   *
   * @param beforeReading the task
   */
  private record WatchedParts(UploadPartStore parts, Runnable beforeReading)
      implements UploadPartStore {
    @Override
    public void putPart(String uploadId, String partId, Path staged, long sizeBytes)
        throws IOException {
      parts.putPart(uploadId, partId, staged, sizeBytes);
    }

    @Override
    public ReadableByteChannel openPart(String uploadId, String partId) throws IOException {
      beforeReading.run();
      return parts.openPart(uploadId, partId);
    }

    @Override
    public void deleteParts(String uploadId) throws IOException {
      parts.deleteParts(uploadId);
    }

    @Override
    public Stream<Upload> listUploads() throws IOException {
      return parts.listUploads();
    }
  }
}
