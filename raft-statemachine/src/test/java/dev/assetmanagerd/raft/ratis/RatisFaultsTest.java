package dev.assetmanagerd.raft.ratis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.testsupport.FreePorts;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.grpc.util.StreamObserverWithTimeout;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.thirdparty.io.grpc.CallOptions;
import org.apache.ratis.thirdparty.io.grpc.Channel;
import org.apache.ratis.thirdparty.io.grpc.ClientCall;
import org.apache.ratis.thirdparty.io.grpc.ClientInterceptor;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.MethodDescriptor;
import org.apache.ratis.thirdparty.io.grpc.stub.StreamObserver;
import org.apache.ratis.util.AwaitForSignal;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.apache.ratis.util.TimeDuration;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Shows faults of Ratis without our guards. If a test fails after an update of Ratis, the fault is
 * repaired and its guard can be deleted.
 */
@Tag("slow")
class RatisFaultsTest {
  private static final String APPEND = "RaftServerImpl.appendEntries";

  @TempDir private Path root;

  /** See {@link LeadershipEvidence}. */
  @Test
  void leaderWithoutFollowersAnswersLinearizableRead() throws Exception {
    List<RaftServer> servers = startThree();
    try {
      RaftServer leader = awaitLeader(servers);
      assertThat(submit(leader, RaftClientRequest.writeRequestType()).isSuccess()).isTrue();
      assertThat(read(leader).isSuccess()).isTrue();
      assertThat(read(leader).isSuccess()).isTrue(); // Ratis has stored the first one by now
      CodeInjectionForTesting.put(
          APPEND,
          (local, remote, arguments) -> {
            throw new IllegalStateException("cut off");
          });
      assertThat(read(leader).isSuccess()).as("read that no follower has confirmed").isTrue();
    } finally {
      CodeInjectionForTesting.remove(APPEND);
      for (RaftServer server : servers) {
        server.close();
      }
    }
  }

  /** See {@link RaftSnapshotSender}. */
  @Test
  void answeredSnapshotChunkStaysOnHeap() {
    var answers = new AtomicReference<@Nullable ClientInterceptor>();
    StreamObserver<byte[]> stream =
        StreamObserverWithTimeout.newInstance(
            "test",
            chunk -> "a chunk",
            () -> TimeDuration.valueOf(1, TimeUnit.MINUTES),
            2,
            interceptor -> {
              answers.set(interceptor);
              return new Ignored();
            });
    var chunk = new WeakReference<>(send(stream));
    answer(Objects.requireNonNull(answers.get()));
    System.gc();
    assertThat(chunk.get()).isNotNull();
  }

  /**
   * Has no guard. If an entry is committed just before Ratis's updater begins to wait, the entry is
   * applied with the next one, or after 100 ms.
   */
  @Test
  void signalBeforeATimedWaitIsLost() throws InterruptedException {
    AwaitForSignal committed = new AwaitForSignal("test");

    committed.signal();

    assertThat(committed.await(1, TimeUnit.MILLISECONDS)).isFalse();
  }

  private static byte[] send(StreamObserver<byte[]> stream) {
    var chunk = new byte[1 << 20];
    stream.onNext(chunk);
    return chunk;
  }

  private static void answer(ClientInterceptor interceptor) {
    MethodDescriptor<byte[], byte[]> method = null;
    interceptor
        .interceptCall(method, CallOptions.DEFAULT, new Answering())
        .start(new ClientCall.Listener<>() {}, new Metadata());
  }

  private List<RaftServer> startThree() throws IOException {
    var ports = new FreePorts();
    List<RaftPeer> peers = new ArrayList<>();
    for (String id : List.of("n1", "n2", "n3")) {
      peers.add(RaftPeer.newBuilder().setId(id).setAddress("127.0.0.1:" + ports.next()).build());
    }
    RaftGroup group = RaftGroup.valueOf(RaftGroupId.randomId(), peers);
    List<RaftServer> servers = new ArrayList<>();
    for (RaftPeer peer : peers) {
      RaftServer server =
          RaftServer.newBuilder()
              .setServerId(peer.getId())
              .setGroup(group)
              .setProperties(properties(peer))
              .setStateMachine(new BaseStateMachine())
              .build();
      servers.add(server);
      server.start();
    }
    return servers;
  }

  private RaftProperties properties(RaftPeer peer) {
    int port = Integer.parseInt(peer.getAddress().replaceFirst(".*:", ""));
    Duration election = Duration.ofSeconds(3);
    RaftProperties properties =
        new RatisConfig(
                root.resolve(peer.getId().toString()).resolve("raft"),
                "127.0.0.1",
                port,
                election,
                election.multipliedBy(2),
                100_000,
                true)
            .toProperties();
    properties.set(
        "raft.rpc.type", "GRPC"); // the product's state machine needs the rest of the node
    RaftServerConfigKeys.Read.setOption(properties, RaftServerConfigKeys.Read.Option.LINEARIZABLE);
    return properties;
  }

  private static RaftServer awaitLeader(List<RaftServer> servers) {
    return await("a leader")
        .atMost(Duration.ofSeconds(40))
        .until(
            () -> servers.stream().filter(RatisFaultsTest::leads).findFirst(),
            leader -> leader.isPresent())
        .orElseThrow();
  }

  private static boolean leads(RaftServer server) {
    try {
      return server.getDivision(server.getGroupIds().iterator().next()).getInfo().isLeaderReady();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private static RaftClientReply read(RaftServer server) throws Exception {
    return submit(server, RaftClientRequest.readRequestType(false, false, true));
  }

  private static RaftClientReply submit(RaftServer server, RaftClientRequest.Type type)
      throws Exception {
    return server
        .submitClientRequestAsync(
            RaftClientRequest.newBuilder()
                .setClientId(ClientId.randomId())
                .setServerId(server.getId())
                .setGroupId(server.getGroupIds().iterator().next())
                .setCallId(1)
                .setMessage(Message.EMPTY)
                .setType(type)
                .build())
        .get(10, TimeUnit.SECONDS);
  }

  private static final class Ignored implements StreamObserver<byte[]> {
    @Override
    public void onNext(byte[] chunk) {
      // sent
    }

    @Override
    public void onError(Throwable failure) {
      throw new AssertionError(failure);
    }

    @Override
    public void onCompleted() {
      // ended
    }
  }

  /** A channel that answers all calls at once. */
  private static final class Answering extends Channel {
    @Override
    public <Q, R> ClientCall<Q, R> newCall(MethodDescriptor<Q, R> method, CallOptions options) {
      return new ClientCall<>() {
        @Override
        @SuppressWarnings("unchecked")
        public void start(Listener<R> listener, Metadata headers) {
          listener.onMessage((R) new byte[0]);
        }

        @Override
        public void request(int count) {
          // answered
        }

        @Override
        public void cancel(@Nullable String message, @Nullable Throwable cause) {
          // answered
        }

        @Override
        public void halfClose() {
          // answered
        }

        @Override
        public void sendMessage(Q message) {
          // answered
        }
      };
    }

    @Override
    public String authority() {
      return "test";
    }
  }
}
