package dev.assetmanagerd.transfer;

import com.google.common.collect.Streams;
import com.google.protobuf.BytesValue;
import com.google.protobuf.Message;
import com.google.protobuf.StringValue;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import dev.assetmanagerd.api.v1.UploadAssetResponse;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.build.BuilderdUploads;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.log.v1.ReserveQuota;
import dev.assetmanagerd.storage.blob.BlobWriter;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.storage.blob.UploadSpool;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** The running uploads on this node that consist of one stream. Thread-safe. */
public final class Uploads implements AutoCloseable {
  private final AssetSettings settings;
  private final String nodeId;
  private final BlobWriter blobs;
  private final UploadCommitter publisher;
  private final QuotaReservations quotas;
  private final SignatureCheck signatures;
  private final BuilderdUploads results;
  private final Executor executor;
  private final InboundStreams streams;

  Uploads(
      AssetSettings settings,
      UploadLimits limits,
      String nodeId,
      BlobWriter blobs,
      UploadCommitter publisher,
      QuotaReservations quotas,
      SignatureCheck signatures,
      BuilderdUploads results,
      Executor executor,
      JobThread jobs) {
    this.signatures = signatures;
    this.settings = settings;
    this.nodeId = nodeId;
    this.blobs = blobs;
    this.publisher = publisher;
    this.quotas = quotas;
    this.results = results;
    this.executor = executor;
    this.streams =
        new InboundStreams("uploads", limits.maxRunning(), limits.idleTimeout(), executor, jobs);
  }

  public StreamObserver<UploadAssetRequest> start(
      StreamObserver<UploadAssetResponse> response, UploadChunks chunks) {
    return start(response, () -> new UploadCall(this, CallScope.current(), chunks));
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

  /** Empty unless the upload is the result of a build. */
  Optional<BuilderdUploads.Upload> asResult(UploadAssetMetadata metadata) {
    return results.begin(metadata);
  }

  /** Returns the asset to create; throws if the metadata is invalid. */
  Asset validate(UploadAssetMetadata metadata) {
    Asset wanted = AssetRequestChecks.upload(metadata, settings);
    signatures.announced(wanted, AssetRequestChecks.signatures(metadata));
    var _ = UploadMoves.command(metadata);
    return wanted;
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

  /** Stores complete, verified bytes as a blob and registers the asset. Blocks. */
  Asset publish(
      CallScope scope,
      Asset wanted,
      UploadAssetMetadata metadata,
      SpooledFile bytes,
      QuotaReservation quotaReservation)
      throws IOException {
    Asset complete =
        wanted.toBuilder()
            .setSizeBytes(bytes.sizeBytes())
            .setChecksum(bytes.digest().hex())
            .build();
    scope.asksFor(
        Streams.<Message>concat(
                Stream.of(complete),
                AssetRequestChecks.signatures(metadata).stream().map(BytesValue::of),
                Stream.of(metadata.getChannel())
                    .filter(channel -> !channel.isEmpty())
                    .map(StringValue::of))
            .toArray(Message[]::new));
    return publisher.publish(scope, wanted, metadata, bytes, quotaReservation);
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
