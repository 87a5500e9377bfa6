package dev.assetmanagerd.cluster.peer.connection;

import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.PingRequest;
import dev.assetmanagerd.agent.v1.PingResponse;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.testsupport.TcpRelay;
import dev.assetmanagerd.tls.ConnectionSecurity;
import io.grpc.CallOptions;
import io.grpc.Context;
import io.grpc.Server;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthCheckResponse;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class PeerConnectionTest implements AgentServiceGrpc.AsyncService {
  private record Received(StreamObserver<PingResponse> response, boolean hasDeadline) {
    void answer() {
      response.onNext(PingResponse.getDefaultInstance());
      response.onCompleted();
    }
  }

  private final BlockingQueue<Received> received = new LinkedBlockingQueue<>();

  /** The deadlines of the probes that have arrived. */
  private final BlockingQueue<Duration> probes = new LinkedBlockingQueue<>();

  private final Server node;
  private final TcpRelay network;
  private final PeerConnection connection;

  PeerConnectionTest() throws IOException {
    node =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .addService(AgentServiceGrpc.bindService(this))
            .addService(
                new HealthGrpc.HealthImplBase() {
                  @Override
                  public void check(
                      HealthCheckRequest request, StreamObserver<HealthCheckResponse> response) {
                    probes.add(Deadlines.left(Context.current().getDeadline()));
                    super.check(request, response);
                  }
                })
            .build()
            .start();
    network = TcpRelay.to(node.getPort());
    connection = new PeerConnection(network.address(), ConnectionSecurity.PLAIN);
  }

  @Override
  public void ping(PingRequest request, StreamObserver<PingResponse> response) {
    received.add(new Received(response, Context.current().getDeadline() != null));
  }

  @AfterEach
  void close() throws IOException {
    connection.close();
    network.close();
    node.shutdownNow();
  }

  private Future<PingResponse> call(CallOptions options) {
    return ClientCalls.futureUnaryCall(
        connection.newCall(AgentServiceGrpc.getPingMethod(), options),
        PingRequest.getDefaultInstance());
  }

  @Test
  void callWithoutADeadlineEndsAtItsTimeLimit() {
    var call = call(CallOptions.DEFAULT.withOption(CallTimeLimit.OPTION, Duration.ofMillis(50)));

    assertThatThrownBy(() -> call.get(1, MINUTES)).hasMessageContaining("DEADLINE_EXCEEDED");
  }

  @Test
  void timeLimitIsNotSentAsADeadline() throws Exception {
    var _ = call(CallOptions.DEFAULT);

    assertThat(received.poll(1, MINUTES).hasDeadline()).isFalse();
  }

  @Test
  void replacedConnectionThatStillWorksFinishesItsCalls() throws Exception {
    var call = call(CallOptions.DEFAULT);
    Received first = received.poll(1, MINUTES);
    var old = connection.connected();

    connection.replace();

    await().atMost(Duration.ofMinutes(1)).until(old::isShutdown);
    first.answer();
    assertThat(call.get(1, MINUTES)).isNotNull();
  }

  @Test
  void replacedConnectionWaitsLongerForAnAnswerBehindATransfer() throws Exception {
    var padding =
        UnknownFieldSet.Field.newBuilder()
            .addLengthDelimited(ByteString.copyFrom(new byte[3 << 20]));
    var large =
        PingRequest.newBuilder()
            .setUnknownFields(UnknownFieldSet.newBuilder().addField(1000, padding.build()).build())
            .build();
    var transfer =
        ClientCalls.futureUnaryCall(
            connection.newCall(AgentServiceGrpc.getPingMethod(), CallOptions.DEFAULT), large);
    Received first = received.poll(1, MINUTES);

    connection.replace();

    assertThat(probes.poll(1, MINUTES)).isGreaterThan(Duration.ofSeconds(30));
    first.answer();
    assertThat(transfer.get(1, MINUTES)).isNotNull();
  }

  @Test
  void replacedConnectionWhoseRequestsStallEndsItsCalls() throws Exception {
    var stalled = call(CallOptions.DEFAULT.withOption(CallTimeLimit.OPTION, CallTimeLimit.LONG));
    assertThat(received.poll(1, MINUTES)).isNotNull();
    network.stall(TcpRelay.Direction.REQUESTS);

    connection.replace();

    var next = call(CallOptions.DEFAULT);
    received.poll(1, MINUTES).answer();
    assertThat(next.get(1, MINUTES)).isNotNull();
    // The keepalive would end it too, but only because nothing else arrives here.
    assertThatThrownBy(() -> stalled.get(1, MINUTES))
        .hasMessageContainingAll("UNAVAILABLE", "shutdownNow");
  }
}
