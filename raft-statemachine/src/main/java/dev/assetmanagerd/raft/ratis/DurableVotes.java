package dev.assetmanagerd.raft.ratis;

import java.io.IOException;
import java.util.EnumSet;
import java.util.function.Consumer;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.grpc.server.GrpcServices;
import org.apache.ratis.thirdparty.io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.ServerCallHandler;
import org.apache.ratis.thirdparty.io.grpc.ServerInterceptor;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyServerBuilder;

/**
 * Syncs votes to disk before they count.
 *
 * <p>Without it, a node can vote twice in one term after a power cut: Ratis writes its vote to a
 * new file, syncs and renames it, but does not sync the directory, so the old file may come back.
 *
 * <p>Not reported to Ratis; a test cannot cut the power, so {@code DurableVotesTest} only checks
 * that the directory is synced. Delete this class when Ratis's {@code AtomicFileOutputStream} syncs
 * the directory.
 *
 * <p>Replies to other candidates are held back until the sync. The node's vote for itself is synced
 * by {@link #keep} before it leads.
 */
public final class DurableVotes implements GrpcServices.Customizer {
  private static final String VOTE = "requestVote";

  private final Sync sync;
  private final Consumer<Throwable> onFailure;

  /** Syncs the directory in which Ratis keeps votes. */
  public interface Sync {
    void votes() throws IOException;
  }

  /**
   * @param onFailure told if a vote cannot be synced; the node must stop then
   */
  public DurableVotes(Sync sync, Consumer<Throwable> onFailure) {
    this.sync = sync;
    this.onFailure = onFailure;
  }

  /** Registers this with Ratis's server; returns the parameters. */
  public Parameters addTo(Parameters parameters) {
    GrpcConfigKeys.Server.setServicesCustomizer(parameters, this);
    return parameters;
  }

  /**
   * Makes all votes so far durable.
   *
   * @throws IllegalStateException if that fails; {@code onFailure} has been told
   */
  public void keep() {
    try {
      sync.votes();
    } catch (IOException | RuntimeException e) {
      var failure = new IllegalStateException("a vote cannot be saved", e);
      onFailure.accept(failure);
      throw failure;
    }
  }

  @Override
  public NettyServerBuilder customize(
      NettyServerBuilder builder, EnumSet<GrpcServices.Type> types) {
    return builder.intercept(new BeforeReplies());
  }

  private final class BeforeReplies implements ServerInterceptor {
    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
      if (!VOTE.equals(call.getMethodDescriptor().getBareMethodName())) {
        return next.startCall(call, headers);
      }
      return next.startCall(
          new SimpleForwardingServerCall<>(call) {
            @Override
            public void sendMessage(R reply) {
              keep();
              super.sendMessage(reply);
            }
          },
          headers);
    }
  }
}
