package dev.assetmanagerd.clustertests.bench;

import com.google.common.util.concurrent.AtomicLongMap;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.agent.HostAgent;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.config.AgentConfig;
import dev.assetmanagerd.config.ConfigurationException;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.config.PrepareOptions;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.node.v1.ReadCachedBlobChunk;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.setup.ResourceCloser;
import dev.assetmanagerd.storage.place.BootId;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.ReadyCopies;
import dev.assetmanagerd.telemetry.Meters;
import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettyServerBuilder;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Clock;
import java.util.Map;

/**
 * The product's agent in this process, without its API for metald. It has its own address,
 * connections, cache and state file, so nodes and other agents cannot tell it from a real one.
 */
final class LightAgent implements AutoCloseable {
  private final ResourceCloser parts = new ResourceCloser();
  private final AtomicLongMap<String> received = AtomicLongMap.create();
  private final String address;
  private final InetSocketAddress peerAddress;

  /** Starts an agent, which also calls from the host of its {@code AGENT_PEER_ADDRESS}. */
  LightAgent(Map<String, String> environment) throws ConfigurationException, IOException {
    AgentConfig config = AgentConfig.read(environment);
    HostPort peer = config.peerAddress().orElseThrow();
    address = peer.toString();
    peerAddress = new InetSocketAddress(peer.host(), peer.port());
    ReadyCopies copies =
        parts.add(new ReadyCopies(config.common().get(PrepareOptions.PREPARE_ROOTS)));
    HostAgent agent =
        new HostAgent(
            config.settings(),
            new HostAgent.Resources(
                this::connect,
                this::connect,
                new Scheduler(),
                BootId.current(),
                Map.of(),
                new FilePlacer(
                    config.common().get(PrepareOptions.PREPARE_ROOTS), Clock.systemUTC(), copies),
                SignatureCheck.none(),
                new Meters(new CompositeMeterRegistry()),
                FailPoints.off(),
                parts::add));
    Server server =
        NettyServerBuilder.forAddress(peerAddress)
            .addService(agent.peerService())
            .intercept(new AnonymousPeers())
            .build()
            .start();
    var _ = parts.<AutoCloseable>add(() -> server.shutdownNow().awaitTermination());
    agent.start();
  }

  /** Stands in for the access control, without which a call has no caller. */
  private static final class AnonymousPeers implements ServerInterceptor {
    @Override
    public <Q, S> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> next) {
      Context context = Caller.anonymous().attachTo(Context.current());
      return Contexts.interceptCall(context, call, headers, next);
    }
  }

  /** Where other agents read from this one. */
  String address() {
    return address;
  }

  /** Returns the bytes of blobs that it has read since the last call, by the sender's address. */
  Map<String, Long> takeReceived() {
    Map<String, Long> bytes = Map.copyOf(received.asMap());
    received.clear();
    return bytes;
  }

  /** Without TLS, nodes apply their limits to each address. */
  private NettyChannelBuilder connect(NettyChannelBuilder channel) {
    return channel
        .usePlaintext()
        .intercept(new CountingBytes())
        .localSocketPicker(
            new NettyChannelBuilder.LocalSocketPicker() {
              @Override
              public SocketAddress createSocketAddress(SocketAddress remote, Attributes any) {
                return new InetSocketAddress(peerAddress.getAddress(), 0);
              }
            });
  }

  private final class CountingBytes implements ClientInterceptor {
    @Override
    public <Q, S> ClientCall<Q, S> interceptCall(
        MethodDescriptor<Q, S> method, CallOptions options, Channel next) {
      return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
        @Override
        public void start(Listener<S> listener, Metadata headers) {
          super.start(counting(listener, next.authority()), headers);
        }
      };
    }

    private <S> ClientCall.Listener<S> counting(ClientCall.Listener<S> listener, String sender) {
      return new SimpleForwardingClientCallListener<>(listener) {
        @Override
        public void onMessage(S message) {
          if (message instanceof ReadCachedBlobChunk chunk) {
            received.addAndGet(sender, chunk.getBytes().size());
          }
          super.onMessage(message);
        }
      };
    }
  }

  @Override
  public void close() {
    parts.close();
  }
}
