package dev.assetmanagerd.agent.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.PingRequest;
import dev.assetmanagerd.agent.v1.PingResponse;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.api.v1.QueryAssetsResponse;
import dev.assetmanagerd.tls.ConnectionSecurity;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class FailoverCallTest {
  /** Holds the first query for longer than calls are retried, and then fails it. */
  private static final class RestartingNode
      implements AgentServiceGrpc.AsyncService, AssetManagerServiceGrpc.AsyncService {
    private final CompletableFuture<StreamObserver<?>> first = new CompletableFuture<>();

    /** Pings are at least a second apart. */
    private final AtomicLong pingsLeft = new AtomicLong();

    @Override
    public void queryAssets(
        QueryAssetsRequest request, StreamObserver<QueryAssetsResponse> response) {
      if (!first.complete(response)) {
        response.onNext(QueryAssetsResponse.newBuilder().setNextPageToken("second").build());
        response.onCompleted();
      }
    }

    @Override
    public void ping(PingRequest request, StreamObserver<PingResponse> response) {
      response.onNext(PingResponse.getDefaultInstance());
      response.onCompleted();
      if (pingsLeft.decrementAndGet() == 0) {
        first.join().onError(Status.UNAVAILABLE.asException());
      }
    }
  }

  @Test
  void queryThatHasLongWaitedForABuildIsStillRetried() throws Exception {
    RestartingNode node = new RestartingNode();
    Server server =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .addService(AgentServiceGrpc.bindService(node))
            .addService(AssetManagerServiceGrpc.bindService(node))
            .build()
            .start();
    String address = "127.0.0.1:" + server.getPort();
    ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    try (NodeSelector nodes =
        new NodeSelector(
            "cluster", "host", List.of(address), ConnectionSecurity.PLAIN, Duration.ZERO)) {
      await()
          .atMost(Duration.ofMinutes(2))
          .ignoreExceptions()
          .until(() -> nodes.healthy().join().equals(address));
      node.pingsLeft.set(FailoverCall.timeout().toSeconds() + 2);
      var query = QueryAssetsRequest.newBuilder();
      query.getBuildOptionsBuilder().setEnableAutoBuild(true).setWaitForCompletion(true);

      var call =
          new FailoverCall<>(
              nodes,
              timer,
              AssetManagerServiceGrpc.getQueryAssetsMethod(),
              query.build(),
              new Metadata());

      assertThat(call.start(address).get().message().getNextPageToken()).isEqualTo("second");
    } finally {
      timer.shutdownNow();
      server.shutdownNow();
    }
  }
}
