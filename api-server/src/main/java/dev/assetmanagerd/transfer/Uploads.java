package dev.assetmanagerd.transfer;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.log.v1.ReserveQuota;
import dev.assetmanagerd.storage.blob.BlobWriter;
import dev.assetmanagerd.storage.blob.UploadSpool;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/** Gives each upload that consists of one stream its slot, its spool and its quota. Thread-safe. */
public final class Uploads implements AutoCloseable {
  private final AssetSettings settings;
  private final String nodeId;
  private final BlobWriter blobs;
  private final QuotaReservations quotas;
  private final Executor executor;
  private final InboundStreams streams;

  Uploads(
      AssetSettings settings,
      UploadLimits limits,
      String nodeId,
      BlobWriter blobs,
      QuotaReservations quotas,
      Executor executor,
      JobThread jobs) {
    this.settings = settings;
    this.nodeId = nodeId;
    this.blobs = blobs;
    this.quotas = quotas;
    this.executor = executor;
    this.streams =
        new InboundStreams("uploads", limits.maxRunning(), limits.idleTimeout(), executor, jobs);
  }

  public <Q, S> StreamObserver<Q> start(
      StreamObserver<S> response, Supplier<InboundStream.Handler<Q, S>> handler) {
    try {
      return streams.start(handler.get(), (ServerCallStreamObserver<S>) response);
    } catch (RuntimeException e) {
      response.onError(ApiErrors.of(e));
      return new IgnoredStream<>();
    }
  }

  /** Reserves room in quotas; throws if there is none. */
  public QuotaReservation openReservation(CallScope scope, Asset wanted) {
    return quotas.open(scope, wanted);
  }

  /** The same with the id and the save of a draft. A reservation with that id is taken over. */
  public QuotaReservation openReservation(CallScope scope, Asset wanted, ReserveQuota draft) {
    return quotas.open(scope, wanted, draft);
  }

  public UploadSpool openSpool() throws IOException {
    return UploadSpool.open(blobs, nodeId, settings.maxBytes(), executor);
  }

  public UploadSpool openPackSpool() throws IOException {
    return UploadSpool.openPack(blobs, nodeId, settings.maxBytes(), executor);
  }

  /** Number of running uploads. */
  int running() {
    return streams.running();
  }

  @Override
  public void close() {
    streams.close();
  }
}
