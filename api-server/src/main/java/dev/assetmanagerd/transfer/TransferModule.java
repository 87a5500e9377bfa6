package dev.assetmanagerd.transfer;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.asset.AssetBlockIndexes;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.base.Ulids;
import dev.assetmanagerd.build.BuilderdUploads;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.CancellableBlobReads;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.lease.InternalReadLeases;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.index.TransferByteCounts;
import dev.assetmanagerd.storage.stream.ParallelRequests;
import dev.assetmanagerd.telemetry.Meters;
import dev.assetmanagerd.transfer.v1.TransferServiceGrpc;
import dev.assetmanagerd.transfer.v1.WriteUploadRequest;
import dev.assetmanagerd.transfer.v1.WriteUploadResponse;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.InputStream;
import java.security.SecureRandom;
import java.time.Clock;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.function.Function;

/** Puts together the uploads, downloads and quotas of one node. Thread-safe. */
public final class TransferModule implements AutoCloseable {
  private static final int MAX_DOWNLOADS = 64;
  private static final int PACK_THREADS = 64;

  /** Threads beyond one for each upload, whose write may hang. */
  private static final int SPOOL_HASHERS = 2;

  private final ExecutorService spoolWriters;
  private final ExecutorService partThreads;
  private final ExecutorService downloadThreads;
  private final ExecutorService completing;
  private final UploadChunks.Shared chunks;
  private final TransferByteCounts downloaded = new TransferByteCounts();
  private final ExecutorService packThreads;
  private final BlobPlacement placement;
  private final UploadCommitter committer;
  private final Function<PackTransferPresigner, PackUploads> packs;
  private final UploadCall.Shared singleAssets;
  private final Uploads uploads;
  private final UploadSpools spools;
  private final ResumableUploadStreams writes;
  private final Downloads downloads;

  /**
   * @param settings for uploads
   * @param blobs the configured store
   * @param files provides the bytes for downloads
   * @param jobs never blocked; the caller stops it
   */
  public TransferModule(
      NodeContext node,
      AssetSettings assets,
      TransferSettings settings,
      BlobStore blobs,
      AssetFiles files,
      AssetBlockIndexes indexes,
      SignatureCheck signatures,
      CancellableBlobReads reads,
      BuilderdUploads results,
      JobThread jobs) {
    String nodeId = node.nodeId();
    RegistryAccess registry = node.registry();
    Clock clock = node.clock();
    FailPoints failPoints = node.failPoints();
    UploadLimits limits = settings.limits();
    this.chunks =
        new UploadChunks.Shared(registry, files, assets.fetchTimeout(), new TransferByteCounts());
    this.spoolWriters = Threads.pool("asset-spool-%d", SPOOL_HASHERS + limits.maxRunning());
    this.partThreads =
        Threads.pool("asset-part-%d", limits.maxRunning() + ParallelRequests.MAX_EXTRA);
    this.downloadThreads = Threads.pool("asset-download-%d", MAX_DOWNLOADS);
    this.completing = Threads.unqueued("asset-complete-%d", limits.maxRunning());
    this.packThreads = Threads.pool("set-blob-%d", PACK_THREADS);
    var reservations = new BlobReservations(registry, limits.reservation());
    this.placement = new BlobPlacement(blobs, assets, new UploadCaching(files.cache(), assets));
    this.committer =
        new UploadCommitter(registry, reservations, placement, assets, packThreads, failPoints);
    this.packs =
        direct ->
            new PackUploads(registry, reservations, placement, blobs, assets, direct, packThreads);
    var registration = new UploadRegistration(registry, committer, signatures, assets);
    Ulids ids = new Ulids(new SecureRandom());
    QuotaReservations quotas = new QuotaReservations(registry, jobs, ids, clock);
    this.uploads = new Uploads(assets, limits, nodeId, blobs, quotas, spoolWriters, jobs);
    this.singleAssets = new UploadCall.Shared(uploads, registration, placement, results);
    ResumableUploads openUploads =
        new ResumableUploads(registry, assets, settings, quotas, signatures);
    this.spools = new UploadSpools(blobs, assets, nodeId, spoolWriters, jobs);
    this.writes =
        new ResumableUploadStreams(
            registry, settings, openUploads, spools, limits, partThreads, jobs, clock, failPoints);
    this.downloads =
        new Downloads(
            registry,
            new InternalReadLeases(
                registry, jobs, "download:" + nodeId + ":", InternalReadLeases.TTL),
            new AssetStreams(files, spools::localDirectory),
            downloaded,
            downloadThreads,
            MAX_DOWNLOADS,
            limits.idleTimeout(),
            assets.fetchTimeout());
    UploadCompletion completion =
        new UploadCompletion(
            registry,
            assets,
            settings,
            openUploads,
            registration,
            placement,
            spools,
            reads,
            failPoints);
    var bases = new UploadBaseSearch(registry, files, indexes, assets.fetchTimeout());

    RpcTable rpcs = node.rpcs();
    rpcs.receiving(
        AssetManagerServiceGrpc.getUploadAssetMethod(),
        response ->
            uploads.start(
                response,
                () ->
                    new UploadCall(
                        singleAssets,
                        CallScope.current(),
                        new UploadChunks(chunks, CallScope.current()))));
    rpcs.observed(
        TransferServiceGrpc.getDownloadAssetMethod(),
        (request, response) -> downloads.start(CallScope.current(), request, response));
    rpcs.observed(
        TransferServiceGrpc.getFindBaseMethod(),
        (request, response) -> downloads.start(response, stream -> bases.answer(request, stream)));
    rpcs.blocking(TransferServiceGrpc.getOpenUploadMethod(), openUploads::open);
    rpcs.receiving(TransferServiceGrpc.getWriteUploadMethod(), this::writeUpload);
    rpcs.blocking(TransferServiceGrpc.getGetUploadMethod(), openUploads::get);
    rpcs.blocking(TransferServiceGrpc.getListUploadsMethod(), openUploads::list);
    // A completion has its own thread, because it reads all bytes.
    rpcs.blocking(
        TransferServiceGrpc.getCompleteUploadMethod(),
        completing,
        "upload_id",
        completion::complete);
    rpcs.blocking(TransferServiceGrpc.getAbortUploadMethod(), openUploads::abort);
    new QuotaService(registry).bindTo(rpcs);
    registerMetrics(node.meters());
  }

  private StreamObserver<WriteUploadRequest> writeUpload(
      ServerCallStreamObserver<WriteUploadResponse> response) {
    try {
      return writes.start(
          CallScope.current(), new UploadChunks(chunks, CallScope.current()), response);
    } catch (RuntimeException e) {
      response.onError(ApiErrors.of(e));
      return new IgnoredStream<>();
    }
  }

  /**
   * What other services need to receive files.
   *
   * @param threads wait for the store; may refuse a call
   */
  public record Intake(
      Uploads uploads,
      UploadChunks.Shared chunks,
      BlobPlacement placement,
      UploadCommitter committer,
      Executor threads) {}

  public Intake intake() {
    return new Intake(uploads, chunks, placement, committer, completing);
  }

  public PackUploads createPackUploads(PackTransferPresigner direct) {
    return packs.apply(direct);
  }

  private void registerMetrics(Meters meters) {
    String name = "assetmanager_transfer_bytes";
    String help =
        "Bytes of uploads and downloads: moved over the network, skipped zeros, or reused from a base";
    Map.of("upload", chunks.counts(), "download", downloaded)
        .forEach((direction, counts) -> {
          meters.counter(name, help, counts::moved, "direction", direction, "kind", "moved");
          meters.counter(name, help, counts::skipped, "direction", direction, "kind", "skipped");
          meters.counter(name, help, counts::reused, "direction", direction, "kind", "reused");
        });
  }

  /** Stores bytes that this node has fetched or made, as if a client had uploaded them. Blocks. */
  public Asset receive(CallScope scope, UploadAssetMetadata metadata, InputStream bytes) {
    return new UploadCall(singleAssets, scope, UploadChunks.ofLeader(chunks, scope))
        .receive(metadata, bytes);
  }

  /** Number of running uploads on this node. */
  public int runningUploads() {
    return uploads.running() + writes.running();
  }

  /** Number of running downloads on this node. */
  public int runningDownloads() {
    return downloads.running();
  }

  /** Waits briefly for running transfers. */
  @Override
  public void close() {
    uploads.close();
    writes.close();
    spools.close();
    Threads.stop(downloadThreads);
    Threads.stop(completing);
    Threads.stop(packThreads);
    Threads.stop(partThreads);
    Threads.stop(spoolWriters);
  }
}
