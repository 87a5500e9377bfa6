package dev.assetmanagerd.server.node;

import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.AcquireAssetResponse;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.DeleteAssetResponse;
import dev.assetmanagerd.api.v1.GarbageCollectRequest;
import dev.assetmanagerd.api.v1.GarbageCollectResponse;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.GetAssetResponse;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.ListAssetsResponse;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsResponse;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.api.v1.QueryAssetsResponse;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.api.v1.RegisterAssetResponse;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.api.v1.ReleaseAssetResponse;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import dev.assetmanagerd.api.v1.UploadAssetResponse;
import dev.assetmanagerd.asset.AssetDeletion;
import dev.assetmanagerd.asset.AssetQueries;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.AssetRegistration;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.garbage.GarbageFeature;
import dev.assetmanagerd.host.prepare.AssetPreparer;
import dev.assetmanagerd.lease.AssetLeaseCalls;
import dev.assetmanagerd.transfer.TransferModule;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;

/**
 * The ten calls of the API under both of its service names.
 *
 * <p>Acquire, Release, Get, List, Query and Delete occupy no thread while they wait. Prepare may
 * wait long for bytes and has threads of its own. The others work with files, and block the thread
 * that serves the call.
 */
final class AssetService
    implements dev.assetmanagerd.api.v1.AssetManagerServiceGrpc.AsyncService,
        dev.assetmanagerd.api.deploy.v1.AssetManagerServiceGrpc.AsyncService {
  private final TransferModule transfers;
  private final AssetRegistration registration;
  private final AssetReads reads;
  private final AssetQueries queries;
  private final AssetLeaseCalls leasing;
  private final AssetDeletion deletion;
  private final GarbageFeature garbage;
  private final AssetPreparer preparation;
  private final Executor preparing;
  private final ScheduledExecutorService timer;

  /**
   * @param preparing runs Prepare calls; may refuse them
   * @param timer answers calls that take long
   */
  AssetService(
      TransferModule transfers,
      AssetRegistration registration,
      AssetReads reads,
      AssetQueries queries,
      AssetLeaseCalls leasing,
      AssetDeletion deletion,
      GarbageFeature garbage,
      AssetPreparer preparation,
      Executor preparing,
      ScheduledExecutorService timer) {
    this.transfers = transfers;
    this.registration = registration;
    this.reads = reads;
    this.queries = queries;
    this.leasing = leasing;
    this.deletion = deletion;
    this.garbage = garbage;
    this.preparation = preparation;
    this.preparing = preparing;
    this.timer = timer;
  }

  @Override
  public StreamObserver<UploadAssetRequest> uploadAsset(
      StreamObserver<UploadAssetResponse> response) {
    return transfers.upload(response);
  }

  @Override
  public void registerAsset(
      RegisterAssetRequest request, StreamObserver<RegisterAssetResponse> response) {
    UnaryResponses.answerInTime(
        Runnable::run, timer, "location", false, response, () -> registration.register(request));
  }

  @Override
  public void getAsset(GetAssetRequest request, StreamObserver<GetAssetResponse> response) {
    UnaryResponses.answer(
        request,
        response,
        (scope, message) ->
            message.getEnsureLocal()
                ? UnaryResponses.inTime(reads.get(scope, message), timer, "ensure_local")
                : reads.get(scope, message));
  }

  @Override
  public void listAssets(ListAssetsRequest request, StreamObserver<ListAssetsResponse> response) {
    UnaryResponses.answer(request, response, reads::list);
  }

  @Override
  public void acquireAsset(
      AcquireAssetRequest request, StreamObserver<AcquireAssetResponse> response) {
    UnaryResponses.answer(request, response, leasing::acquire);
  }

  @Override
  public void releaseAsset(
      ReleaseAssetRequest request, StreamObserver<ReleaseAssetResponse> response) {
    UnaryResponses.answer(request, response, leasing::release);
  }

  @Override
  public void deleteAsset(
      DeleteAssetRequest request, StreamObserver<DeleteAssetResponse> response) {
    UnaryResponses.answer(request, response, deletion::delete);
  }

  @Override
  public void garbageCollect(
      GarbageCollectRequest request, StreamObserver<GarbageCollectResponse> response) {
    UnaryResponses.answerBlocking(response, () -> garbage.collect(request));
  }

  @Override
  public void prepareAssets(
      PrepareAssetsRequest request, StreamObserver<PrepareAssetsResponse> response) {
    preparation.serve(request, response, preparing, timer);
  }

  @Override
  public void queryAssets(
      QueryAssetsRequest request, StreamObserver<QueryAssetsResponse> response) {
    UnaryResponses.answer(request, response, queries::query);
  }
}
