package dev.assetmanagerd.server.agent;

import com.linecorp.armeria.common.CommonPools;
import com.linecorp.armeria.server.Server;
import com.linecorp.armeria.server.ServerBuilder;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.server.daemon.HttpServers;
import dev.assetmanagerd.setup.ResourceCloser;
import dev.assetmanagerd.setup.StartException;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.util.concurrent.EventExecutor;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The listening socket that systemd passes to an agent. It outlives the process, so callers wait in
 * its backlog during a restart.
 *
 * <p>Armeria can only bind sockets itself. So it listens on a free port of the loopback interface,
 * and the connections of the inherited socket are handed to the acceptor of that port.
 */
final class InheritedSocket {
  private static final int DESCRIPTOR = 3;
  private static final int O_NONBLOCK = 04000;
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final EpollServerSocketChannel listener;
  private volatile @Nullable Channel acceptor;

  private InheritedSocket(int descriptor) {
    listener = new EpollServerSocketChannel(descriptor);
    listener.config().setAutoRead(false);
    listener
        .pipeline()
        .addLast(
            new ChannelInboundHandlerAdapter() {
              @Override
              public void channelRead(ChannelHandlerContext context, Object connection) {
                Objects.requireNonNull(acceptor).pipeline().fireChannelRead(connection);
              }
            });
  }

  /** Whether the service manager has passed a socket to this process; see sd_listen_fds(3). */
  static boolean isIn(Map<String, String> environment) {
    return environment.containsKey("LISTEN_FDS")
        && Long.toString(ProcessHandle.current().pid()).equals(environment.get("LISTEN_PID"));
  }

  static InheritedSocket fromSystemd() throws StartException {
    return open(DESCRIPTOR);
  }

  /** Accepts nothing yet. The socket stays open until the process ends. */
  static InheritedSocket open(int descriptor) throws StartException {
    try {
      requireNonBlocking(descriptor);
      if (!Epoll.isAvailable()) {
        throw new IOException(
            "Netty's native transport cannot be loaded", Epoll.unavailabilityCause());
      }
      InheritedSocket socket = new InheritedSocket(descriptor);
      Await.result(CommonPools.workerGroup().register(socket.listener), TIMEOUT, Await::asIo);
      return socket;
    } catch (IOException | RuntimeException e) {
      throw new StartException("the socket from systemd cannot be used: " + e.getMessage(), e);
    }
  }

  /** Starts a server, and returns its acceptor. */
  static Channel startAcceptor(ServerBuilder builder, HostPort address, ResourceCloser parts)
      throws StartException {
    CompletableFuture<Channel> found = new CompletableFuture<>();
    builder.childChannelPipelineCustomizer(pipeline -> found.complete(pipeline.channel().parent()));
    Server server = builder.build();
    HttpServers.start(server, address, "AGENT_PORT", parts);
    // The first connection is the only public way to Armeria's acceptor.
    try (Socket first = new Socket()) {
      first.connect(
          Objects.requireNonNull(server.activePort()).localAddress(), (int) TIMEOUT.toMillis());
      return Await.result(found, TIMEOUT, Await::asIo);
    } catch (IOException e) {
      throw new StartException("the agent cannot reach its own port: " + e.getMessage(), e);
    }
  }

  private static void requireNonBlocking(int descriptor) throws IOException {
    for (String line : Files.readAllLines(Path.of("/proc/self/fdinfo/" + descriptor))) {
      if (line.startsWith("flags:")
          && (Integer.parseInt(line.substring("flags:".length()).strip(), 8) & O_NONBLOCK) == 0) {
        throw new IOException("the socket is in blocking mode; set NonBlocking=yes in the service");
      }
    }
  }

  int descriptor() {
    return listener.fd().intValue();
  }

  HostPort address() {
    InetSocketAddress address = listener.localAddress();
    return new HostPort(address.getHostString(), address.getPort());
  }

  void acceptInto(Channel acceptor) {
    this.acceptor = acceptor;
    runOn(listener.eventLoop(), () -> listener.config().setAutoRead(true));
  }

  /** Lets new connections wait. Returns when those accepted earlier have reached the server. */
  void pause() {
    runOn(listener.eventLoop(), () -> listener.config().setAutoRead(false));
    runOn(Objects.requireNonNull(acceptor).eventLoop(), () -> {});
    CommonPools.workerGroup().forEach(worker -> runOn(worker, () -> {}));
  }

  private static void runOn(EventExecutor thread, Runnable task) {
    Await.failure(thread.submit(task), TIMEOUT);
  }
}
