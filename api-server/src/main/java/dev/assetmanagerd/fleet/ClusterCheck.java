package dev.assetmanagerd.fleet;

import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallHeaders;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.StatusRuntimeException;
import java.util.Objects;

/** Refuses the calls of an agent that belongs to another cluster. */
public record ClusterCheck(String clusterId) implements ServerInterceptor {
  @Override
  public <Q, S> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> next) {
    String wanted = headers.get(CallHeaders.CLUSTER);
    if (wanted == null || wanted.equals(clusterId)) {
      return next.startCall(call, headers);
    }
    // As unavailable, so that the agent goes on to the addresses that are right.
    StatusRuntimeException refusal =
        ApiErrors.unchanged(
            "this node belongs to the cluster %s, and the agent's CLUSTER_ID is %s"
                .formatted(ApiErrors.quoted(clusterId), ApiErrors.quoted(wanted)));
    call.close(refusal.getStatus(), Objects.requireNonNull(refusal.getTrailers()));
    return new ServerCall.Listener<>() {};
  }
}
