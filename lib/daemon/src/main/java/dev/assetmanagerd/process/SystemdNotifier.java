package dev.assetmanagerd.process;

import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollDomainDatagramChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports the state of this process to systemd, with the protocol of sd_notify(3). Thread-safe.
 *
 * <p>It uses Netty, because the JDK does not support datagrams on Unix sockets.
 */
public final class SystemdNotifier implements AutoCloseable {
  /** Environment variable with the socket of the service manager. */
  public static final String SOCKET = "NOTIFY_SOCKET";

  private static final Logger log = LoggerFactory.getLogger(SystemdNotifier.class);
  private static final long TIMEOUT_MILLIS = 2_000;

  private final @Nullable Channel channel;

  private SystemdNotifier(@Nullable Channel channel) {
    this.channel = channel;
  }

  /**
   * Connects to the service manager. If this fails, logs a warning and sends nothing, because the
   * process works without it.
   *
   * @param socket value of {@link #SOCKET}; null if there is no service manager
   */
  public static SystemdNotifier at(@Nullable String socket) {
    if (socket == null || socket.isEmpty()) {
      return new SystemdNotifier(null);
    }
    if (!Epoll.isAvailable()) {
      log.warn("{} is set, but cannot be used here", SOCKET, Epoll.unavailabilityCause());
      return new SystemdNotifier(null);
    }
    return new SystemdNotifier(connect(socket));
  }

  private static @Nullable Channel connect(String socket) {
    EventLoopGroup thread =
        new MultiThreadIoEventLoopGroup(
            1, new DefaultThreadFactory("service-manager", true), EpollIoHandler.newFactory());
    Channel channel = new EpollDomainDatagramChannel();
    channel
        .closeFuture()
        .addListener(closed -> {
          var _ = thread.shutdownGracefully(0, TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
        });
    var connected =
        thread.register(channel).channel().connect(new DomainSocketAddress(address(socket)));
    if (connected.awaitUninterruptibly(30, TimeUnit.SECONDS) && connected.isSuccess()) {
      return channel;
    }
    log.warn(
        "{} is {}, which cannot be reached: {}", SOCKET, socket, String.valueOf(connected.cause()));
    var _ = channel.close();
    return null;
  }

  /** A leading @ stands for an abstract socket, whose name begins with a zero byte. */
  private static String address(String socket) {
    return socket.startsWith("@") ? "\0" + socket.substring(1) : socket;
  }

  /** Sends assignments such as {@code READY=1} in one message. Does not wait until it is read. */
  public void send(String... assignments) {
    if (channel == null) {
      return;
    }
    var message = Unpooled.copiedBuffer(String.join("\n", assignments), StandardCharsets.UTF_8);
    var _ =
        channel
            .writeAndFlush(message)
            .addListener(sent -> {
              if (!sent.isSuccess()) {
                log.debug("the message to the service manager could not be sent", sent.cause());
              }
            });
  }

  /** Closes the connection after all messages were sent. */
  @Override
  public void close() {
    if (channel != null) {
      channel.close().awaitUninterruptibly(TIMEOUT_MILLIS);
    }
  }
}
