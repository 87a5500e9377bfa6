package dev.assetmanagerd.connect;

import com.linecorp.armeria.server.ServiceRequestContext;
import io.netty.channel.Channel;
import io.netty.handler.codec.http2.Http2Connection;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Stream;
import java.util.concurrent.Semaphore;

/**
 * Gives two uploads at a time a larger HTTP/2 window. The usual one is small enough for all uploads
 * at once, so its sender often waits.
 */
final class Http2UploadWindows {
  private static final int MORE_WINDOWS = 7;

  private final Semaphore turns = new Semaphore(2);

  /** Call it when the headers of the request have just arrived. */
  void widen(ServiceRequestContext ctx) {
    Channel channel = ctx.log().partial().channel();
    Http2ConnectionHandler http2 =
        channel == null || !ctx.eventLoop().inEventLoop()
            ? null
            : channel.pipeline().get(Http2ConnectionHandler.class);
    if (http2 == null) {
      return;
    }
    Http2Connection connection = http2.connection();
    Http2Stream stream = connection.stream(connection.remote().lastStreamCreated());
    if (stream == null || !turns.tryAcquire()) {
      return;
    }
    int bytes = MORE_WINDOWS * ctx.config().server().config().http2InitialStreamWindowSize();
    var unused =
        ctx.log()
            .whenComplete()
            .thenRunAsync(
                () -> {
                  turns.release();
                  change(connection, connection.connectionStream(), -bytes);
                },
                ctx.eventLoop());
    change(connection, connection.connectionStream(), bytes);
    change(connection, stream, bytes);
  }

  private static void change(Http2Connection connection, Http2Stream stream, int bytes) {
    try {
      connection.local().flowController().incrementWindowSize(stream, bytes);
    } catch (Http2Exception e) {
      throw new IllegalStateException("a window is far below its limit", e);
    }
  }
}
