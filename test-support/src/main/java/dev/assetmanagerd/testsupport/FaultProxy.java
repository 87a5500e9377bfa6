package dev.assetmanagerd.testsupport;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A reverse proxy for HTTP/1.1 that records requests and injects faults. Listens on the loopback
 * interface. Thread-safe.
 */
public final class FaultProxy implements AutoCloseable {
  private static final int MAX_WAITING = 256;

  private record Rule(
      Predicate<ProxiedRequest> which, double share, AtomicInteger left, Fault fault) {}

  private final InetSocketAddress server;
  private final ServerSocket listener;
  private final ExecutorService threads = Executors.newCachedThreadPool(FaultProxy::daemon);
  private final Set<Socket> connections = ConcurrentHashMap.newKeySet();
  private final List<Rule> rules = new CopyOnWriteArrayList<>();
  private final Queue<ProxiedRequest> requests = new ConcurrentLinkedQueue<>();
  private final CountDownLatch closed = new CountDownLatch(1);

  /** Has a fixed seed, so that failures can be reproduced. */
  private final Random random = new Random(1);

  private FaultProxy(InetSocketAddress server, ServerSocket listener) {
    this.server = server;
    this.listener = listener;
  }

  /** Starts a proxy in front of a server, without faults. */
  public static FaultProxy start(URI server) throws IOException {
    ServerSocket listener = new ServerSocket(0, MAX_WAITING, InetAddress.getLoopbackAddress());
    FaultProxy proxy =
        new FaultProxy(new InetSocketAddress(server.getHost(), server.getPort()), listener);
    proxy.threads.execute(proxy::acceptAll);
    return proxy;
  }

  /** Returns the proxy's address, without a path. */
  public URI endpoint() {
    return URI.create("http://127.0.0.1:" + listener.getLocalPort());
  }

  /** Injects a fault into all requests from now on. */
  public void inject(Fault fault) {
    inject(request -> true, 1, fault);
  }

  /**
   * Injects a fault into some requests from now on. If several rules match, the first one counts.
   *
   * @param which chooses the requests
   * @param share share of the chosen requests that get the fault, from 0 to 1
   */
  public void inject(Predicate<ProxiedRequest> which, double share, Fault fault) {
    rules.add(new Rule(which, share, new AtomicInteger(Integer.MAX_VALUE), fault));
  }

  /** Injects a fault into the next {@code times} matching requests. */
  public void injectTimes(Predicate<ProxiedRequest> which, int times, Fault fault) {
    rules.add(new Rule(which, 1, new AtomicInteger(times), fault));
  }

  /** Removes all faults. Requests that are running keep theirs. */
  public void heal() {
    rules.clear();
  }

  /** Closes all connections, including those of running requests. */
  public void cut() {
    connections.forEach(FaultProxy::closeQuietly);
  }

  /** Returns all requests so far, in order. */
  public List<ProxiedRequest> requests() {
    return List.copyOf(requests);
  }

  /** Returns the number of requests with this method whose path has this ending. */
  public long count(String method, String pathEnd) {
    return requests.stream()
        .filter(request -> request.method().equals(method) && request.path().endsWith(pathEnd))
        .count();
  }

  @Override
  public void close() throws IOException {
    closed.countDown();
    listener.close();
    cut();
    threads.shutdownNow();
  }

  private void acceptAll() {
    while (!listener.isClosed()) {
      try {
        Socket connection = listener.accept();
        connections.add(connection);
        try {
          threads.execute(() -> serve(connection));
        } catch (RejectedExecutionException e) {
          connection.close(); // it arrived during close()
        }
      } catch (IOException e) {
        return; // closed
      }
    }
  }

  private void serve(Socket connection) {
    try (connection) {
      connection.setTcpNoDelay(true);
      InputStream in = new BufferedInputStream(connection.getInputStream());
      boolean more = true;
      while (more) {
        Optional<HttpMessageHead> head = HttpMessageHead.read(in);
        more = head.isPresent() && exchange(connection, head.get(), in);
      }
    } catch (IOException e) {
      // The client or the server has closed its connection. The other one notices.
    } finally {
      connections.remove(connection);
    }
  }

  private boolean exchange(Socket connection, HttpMessageHead head, InputStream in)
      throws IOException {
    ProxiedRequest request = ProxiedRequest.parse(head.startLine());
    requests.add(request);
    return new ProxyExchange(connection, server, faultOf(request), closed).run(head, request, in);
  }

  private @Nullable Fault faultOf(ProxiedRequest request) {
    for (Rule rule : rules) {
      if (rule.which().test(request) && isHit(rule.share()) && rule.left().getAndDecrement() > 0) {
        return rule.fault();
      }
    }
    return null;
  }

  private boolean isHit(double share) {
    synchronized (random) {
      return random.nextDouble() < share;
    }
  }

  private static void closeQuietly(Socket socket) {
    try {
      socket.close();
    } catch (IOException e) {
      // It is as good as closed.
    }
  }

  private static Thread daemon(Runnable task) {
    Thread thread = new Thread(task, "fault-proxy");
    thread.setDaemon(true);
    return thread;
  }
}
