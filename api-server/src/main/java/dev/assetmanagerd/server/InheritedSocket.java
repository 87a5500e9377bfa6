package dev.assetmanagerd.server;

import com.linecorp.armeria.server.Server;
import com.linecorp.armeria.server.ServerBuilder;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.setup.StartException;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollServerSocketChannel;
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
final class InheritedSocket implements AutoCloseable {
  private static final int DESCRIPTOR = 3;
  private static final int O_NONBLOCK = 04000;
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final CompletableFuture<Channel> acceptor = new CompletableFuture<>();
  private @Nullable Channel listener;

  /** Whether the service manager has passed a socket to this process; see sd_listen_fds(3). */
  static boolean isIn(Map<String, String> environment) {
    return environment.containsKey("LISTEN_FDS")
        && Long.toString(ProcessHandle.current().pid()).equals(environment.get("LISTEN_PID"));
  }

  void prepare(ServerBuilder server) {
    server.childChannelPipelineCustomizer(
        pipeline -> acceptor.complete(pipeline.channel().parent()));
  }

  /** Starts to accept. Returns the socket's address. */
  InetSocketAddress serveWith(Server server) throws StartException {
    // The first connection is the only public way to Armeria's acceptor.
    try (Socket first = new Socket()) {
      requireNonBlocking();
      first.connect(Objects.requireNonNull(server.activePort()).localAddress());
      Channel armeria = Await.result(acceptor, TIMEOUT, Await::asIo);
      if (!(armeria instanceof EpollServerSocketChannel)) {
        throw new IOException(
            "Netty's native transport cannot be loaded", Epoll.unavailabilityCause());
      }
      EpollServerSocketChannel inherited = new EpollServerSocketChannel(DESCRIPTOR);
      inherited
          .pipeline()
          .addLast(
              new ChannelInboundHandlerAdapter() {
                @Override
                public void channelRead(ChannelHandlerContext context, Object connection) {
                  armeria.pipeline().fireChannelRead(connection);
                }
              });
      listener = inherited;
      Await.result(armeria.eventLoop().register(inherited), TIMEOUT, Await::asIo);
      return inherited.localAddress();
    } catch (IOException | RuntimeException e) {
      throw new StartException("the socket from systemd cannot be used: " + e.getMessage(), e);
    }
  }

  private static void requireNonBlocking() throws IOException {
    for (String line : Files.readAllLines(Path.of("/proc/self/fdinfo/" + DESCRIPTOR))) {
      if (line.startsWith("flags:")
          && (Integer.parseInt(line.substring("flags:".length()).strip(), 8) & O_NONBLOCK) == 0) {
        throw new IOException("it blocks; set NonBlocking=yes in the service");
      }
    }
  }

  /** Stops accepting. New connections wait for the next process. */
  @Override
  public void close() {
    if (listener != null) {
      Await.failure(listener.close(), TIMEOUT);
    }
  }
}
