package dev.assetmanagerd.agent.cluster;

import com.google.common.base.Strings;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.ReportFailedUploadRequest;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import dev.assetmanagerd.api.v1.UploadAssetResponse;
import io.grpc.Context;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.Status;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Passes uploads on to a node, and tells the cluster of those from builderd that no node can report
 * itself: this agent has refused them, or their node has died. builderd would not try again.
 */
public record UploadForwarding(ClusterClient cluster)
    implements ServerCallHandler<UploadAssetRequest, UploadAssetResponse> {

  @Override
  public ServerCall.Listener<UploadAssetRequest> startCall(
      ServerCall<UploadAssetRequest, UploadAssetResponse> call, Metadata headers) {
    AtomicReference<UploadAssetMetadata> upload =
        new AtomicReference<>(UploadAssetMetadata.getDefaultInstance());
    var watched =
        new SimpleForwardingServerCall<>(call) {
          @Override
          public void close(Status status, Metadata trailers) {
            super.close(status, trailers);
            if (status.getCode() == Status.Code.UNAVAILABLE) {
              report(Objects.requireNonNull(upload.get()), status);
            }
          }
        };
    return new SimpleForwardingServerCallListener<>(
        new StreamForwarding<>(watched, headers, cluster).start()) {
      @Override
      public void onMessage(UploadAssetRequest message) {
        if (message.hasMetadata()) {
          upload.set(message.getMetadata());
        }
        super.onMessage(message);
      }
    };
  }

  /** Does not wait. If the report is lost, the leader notices that no upload arrives. */
  public void report(UploadAssetMetadata upload, Status why) {
    if (upload.getBuildId().isEmpty()) {
      return;
    }
    var request =
        ReportFailedUploadRequest.newBuilder()
            .setMetadata(upload)
            .setCode(why.getCode().value())
            .setMessage(Strings.nullToEmpty(why.getDescription()))
            .build();
    Context.ROOT.run(() -> {
      var _ = cluster.call(AgentServiceGrpc.getReportFailedUploadMethod(), request, new Metadata());
    });
  }
}
