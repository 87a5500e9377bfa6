package dev.assetmanagerd.agent.cluster;

import dev.assetmanagerd.access.MethodAccessRule;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.PingRequest;
import dev.assetmanagerd.agent.v1.PingResponse;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.cluster.peer.connection.CallTimeLimit;
import dev.assetmanagerd.cluster.peer.connection.ForwardedHeaders;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.Status;
import io.grpc.SynchronizationContext;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Passes one stream on to a node that has just answered a ping. Neither side is read faster than
 * the other accepts. A stream is not repeated, because its messages are not kept: if the node dies,
 * the caller gets {@code unavailable}, and resumes.
 */
public final class StreamForwarding<Q, S> extends ServerCall.Listener<Q> {
  private final ServerCall<Q, S> caller;
  private final NodeSelector nodes;
  private final Metadata headers;
  private final Context context = Context.current();
  private final SynchronizationContext steps =
      new SynchronizationContext((thread, failure) -> fail(failure));
  private final CompletableFuture<NodeSelector.Reply<PingResponse>> ping;
  private @Nullable ClientCall<Q, S> onward;
  private boolean halfClosed;
  private boolean wantsRequest;
  private boolean wantsResponse;

  public StreamForwarding(ServerCall<Q, S> caller, Metadata received, ClusterClient cluster) {
    this.caller = caller;
    this.nodes = cluster.nodes();
    this.headers = ClusterClient.passedOn(caller.getMethodDescriptor(), received);
    this.ping =
        cluster.call(
            AgentServiceGrpc.getPingMethod(), PingRequest.getDefaultInstance(), new Metadata());
  }

  public StreamForwarding<Q, S> start() {
    var _ =
        ping.whenComplete(
            (reply, failure) -> steps.execute(context.wrap(() -> begin(reply, failure))));
    return this;
  }

  private void begin(NodeSelector.Reply<PingResponse> pinged, @Nullable Throwable failure) {
    // A node that refuses the ping will say what it thinks of the call itself.
    if (failure != null && (ping.isCancelled() || CallFailure.of(failure).isNodeFailure())) {
      fail(failure);
      return;
    }
    String node = failure == null ? pinged.node() : nodes.home();
    ClientCall<Q, S> call =
        nodes.newCall(
            node,
            caller.getMethodDescriptor(),
            CallOptions.DEFAULT
                .withDeadline(context.getDeadline())
                .withOption(CallTimeLimit.OPTION, CallTimeLimit.LONG));
    onward = call;
    call.start(new Responses(node), headers);
    call.request(1);
    if (halfClosed) {
      call.halfClose();
    } else {
      caller.request(1);
    }
  }

  private void fail(Throwable failure) {
    CallFailure error = CallFailure.of(ApiErrors.of(failure));
    caller.close(error.status(), ForwardedHeaders.ourTrailers(error.trailers()));
    onCancel();
  }

  private void withOnward(Consumer<ClientCall<Q, S>> step) {
    steps.execute(() -> {
      if (onward != null) {
        step.accept(onward);
      }
    });
  }

  /** Asks each side for its next message as soon as the other can take it. */
  private void flow(ClientCall<Q, S> call) {
    if (wantsRequest
        && (call.isReady() || caller.getMethodDescriptor().getType().clientSendsOneMessage())) {
      wantsRequest = false;
      caller.request(1);
    }
    if (wantsResponse
        && (caller.isReady() || caller.getMethodDescriptor().getType().serverSendsOneMessage())) {
      wantsResponse = false;
      call.request(1);
    }
  }

  @Override
  public void onMessage(Q message) {
    withOnward(call -> {
      call.sendMessage(message);
      wantsRequest = true;
      flow(call);
    });
  }

  @Override
  public void onHalfClose() {
    steps.execute(() -> {
      halfClosed = true;
      if (onward != null) {
        onward.halfClose();
      }
    });
  }

  @Override
  public void onReady() {
    withOnward(this::flow);
  }

  @Override
  public void onCancel() {
    ping.cancel(false);
    withOnward(call -> call.cancel("the caller cancelled the call", null));
  }

  private final class Responses extends ClientCall.Listener<S> {
    private final String node;

    Responses(String node) {
      this.node = node;
    }

    @Override
    public void onHeaders(Metadata received) {
      steps.execute(() -> caller.sendHeaders(ForwardedHeaders.ours(received)));
    }

    @Override
    public void onMessage(S message) {
      withOnward(call -> {
        caller.sendMessage(message);
        wantsResponse = true;
        flow(call);
      });
    }

    @Override
    public void onReady() {
      withOnward(StreamForwarding.this::flow);
    }

    @Override
    public void onClose(Status status, Metadata received) {
      Metadata trailers = ForwardedHeaders.ourTrailers(received);
      boolean broken =
          trailers.keys().isEmpty()
              && status.getCode() != Status.Code.DEADLINE_EXCEEDED
              && CallFailure.of(status.asException()).isNodeFailure();
      if (broken && MethodAccessRule.of(caller.getMethodDescriptor()).changes()) {
        trailers.put(ApiErrors.OUTCOME, "unknown");
      }
      Status outcome =
          broken
              ? Status.UNAVAILABLE.withDescription(
                  node + ": " + NodeSelector.reason(status.asException()))
              : status;
      steps.execute(() -> caller.close(outcome, trailers));
    }
  }
}
