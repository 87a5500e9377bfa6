package dev.assetmanagerd.garbage;

import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.garbage.v1.ExplainAssetRequest;
import dev.assetmanagerd.garbage.v1.ExplainAssetResponse;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.ListDeletedAssetsRequest;
import dev.assetmanagerd.garbage.v1.ListDeletedAssetsResponse;
import dev.assetmanagerd.garbage.v1.PurgeDeletedAssetsRequest;
import dev.assetmanagerd.garbage.v1.PurgeDeletedAssetsResponse;
import dev.assetmanagerd.garbage.v1.SweepOrphansRequest;
import dev.assetmanagerd.garbage.v1.SweepOrphansResponse;
import dev.assetmanagerd.garbage.v1.UndeleteAssetRequest;
import dev.assetmanagerd.garbage.v1.UndeleteAssetResponse;
import io.grpc.stub.StreamObserver;

/** The calls about garbage, except the one that collects it. */
final class GarbageService implements GarbageServiceGrpc.AsyncService {
  private final GarbageExplanation explanation;
  private final OrphanSweep sweep;
  private final DeletedAssets deleted;

  GarbageService(GarbageExplanation explanation, OrphanSweep sweep, DeletedAssets deleted) {
    this.deleted = deleted;
    this.explanation = explanation;
    this.sweep = sweep;
  }

  @Override
  public void explainAsset(
      ExplainAssetRequest request, StreamObserver<ExplainAssetResponse> response) {
    UnaryResponses.answer(request, response, explanation::explain);
  }

  @Override
  public void sweepOrphans(
      SweepOrphansRequest request, StreamObserver<SweepOrphansResponse> response) {
    UnaryResponses.answerBlocking(response, () -> sweep.run(request));
  }

  @Override
  public void listDeletedAssets(
      ListDeletedAssetsRequest request, StreamObserver<ListDeletedAssetsResponse> response) {
    UnaryResponses.answer(request, response, deleted::list);
  }

  @Override
  public void undeleteAsset(
      UndeleteAssetRequest request, StreamObserver<UndeleteAssetResponse> response) {
    UnaryResponses.answerBlocking(response, () -> deleted.undelete(CallScope.current(), request));
  }

  @Override
  public void purgeDeletedAssets(
      PurgeDeletedAssetsRequest request, StreamObserver<PurgeDeletedAssetsResponse> response) {
    UnaryResponses.answerBlocking(response, () -> deleted.purge(CallScope.current(), request));
  }
}
