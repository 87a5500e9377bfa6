package dev.assetmanagerd.server;

import com.google.common.collect.Comparators;
import com.google.common.collect.ConcurrentHashMultiset;
import com.google.common.collect.Multiset;
import com.linecorp.armeria.common.logging.RequestLogProperty;
import com.linecorp.armeria.server.ServerBuilder;
import dev.assetmanagerd.call.Deadlines;
import io.grpc.Deadline;
import io.netty.channel.Channel;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * The connections that clients keep between calls. If a server closes one while its client writes a
 * request, that call fails, and metald does not repeat it. So a server that stops lets its clients
 * close them, as {@link HttpServers#closingConnections} tells them to.
 */
final class KeptConnections {
  /** If no connection has ended for this long, the remaining ones are not in use. */
  private static final Duration UNUSED = Duration.ofSeconds(1);

  private final Set<Channel> open = ConcurrentHashMap.newKeySet();
  private final Multiset<Channel> calling = ConcurrentHashMultiset.create();

  KeptConnections(ServerBuilder server) {
    server.childChannelPipelineCustomizer(
        pipeline -> {
          Channel connection = pipeline.channel();
          open.add(connection);
          var unused = connection.closeFuture().addListener(closed -> open.remove(connection));
        });
    server.decorator(
        (delegate, context, request) -> {
          Channel connection = context.log().ensureAvailable(RequestLogProperty.SESSION).channel();
          calling.add(connection);
          var unused = context.log().whenComplete().thenRun(() -> calling.remove(connection));
          return delegate.serve(context, request);
        });
  }

  /** Waits while clients close the connections that are open now, then closes the idle ones. */
  void drain(Duration timeout) {
    Deadline end = Deadlines.after(timeout);
    List<Channel> connections = List.copyOf(open);
    Semaphore closed = new Semaphore(0);
    connections.forEach(one -> one.closeFuture().addListener(any -> closed.release()));
    try {
      int left = connections.size();
      while (left > 0
          && closed.tryAcquire(
              Comparators.min(UNUSED, Deadlines.left(end)).toNanos(), TimeUnit.NANOSECONDS)) {
        left--;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    // On the connection's own thread, no request can begin between the check and the close.
    connections.forEach(one -> one.eventLoop().execute(() -> closeIfIdle(one)));
  }

  private void closeIfIdle(Channel connection) {
    if (!calling.contains(connection)) {
      var unused = connection.close();
    }
  }
}
