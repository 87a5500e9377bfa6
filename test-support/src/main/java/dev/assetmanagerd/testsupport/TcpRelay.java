package dev.assetmanagerd.testsupport;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Passes TCP connections on to a port on loopback. It counts bytes, and can be slow or fail like a
 * network.
 */
public final class TcpRelay implements AutoCloseable {
  /** How far a throttled connection may catch up after its thread has woken late. */
  private static final long CATCH_UP_NANOS = 50_000_000;

  /** What the server has sent, if the relay records. */
  public final ByteArrayOutputStream received = new ByteArrayOutputStream();

  /** What clients have sent, if the relay records. */
  public final ByteArrayOutputStream sent = new ByteArrayOutputStream();

  private final ServerSocket front;
  private final boolean records;
  private final Set<Socket> open = ConcurrentHashMap.newKeySet();
  private final AtomicLong bytes = new AtomicLong();
  private final AtomicReference<@Nullable Trigger> trigger = new AtomicReference<>();
  private volatile CountDownLatch flowing = new CountDownLatch(0);
  private final Set<Connection> connections = ConcurrentHashMap.newKeySet();
  private volatile boolean cut;
  private volatile double nanosPerByte;

  /** Something that the relay runs. */
  public interface Action {
    void run() throws Exception;
  }

  /** One direction of a connection. */
  public enum Direction {
    REQUESTS,
    RESPONSES
  }

  private static final class Connection {
    volatile @Nullable Direction stalled;
    final CountDownLatch resumed = new CountDownLatch(1);
    final CountDownLatch delivered = new CountDownLatch(1);

    void awaitDelivery(Direction ended) throws InterruptedException {
      if (stalled == ended) {
        delivered.countDown();
      } else if (stalled != null) {
        delivered.await();
      }
    }
  }

  private record Trigger(long bytes, Action action) {}

  /** Listens on a free port. */
  public static TcpRelay to(int port) throws IOException {
    return new TcpRelay(new ServerSocket(0, 512, InetAddress.getLoopbackAddress()), port, false);
  }

  /** Listens on the same port of 127.0.0.HOST, because a node insists on its port. */
  public static TcpRelay recording(int host, int port) throws IOException {
    InetAddress address = InetAddress.getByAddress(new byte[] {127, 0, 0, (byte) host});
    return new TcpRelay(new ServerSocket(port, 50, address), port, true);
  }

  private TcpRelay(ServerSocket front, int port, boolean records) {
    this.front = front;
    this.records = records;
    inBackground(() -> {
      while (true) {
        Socket client = front.accept();
        inBackground(() -> serve(client, port));
      }
    });
  }

  private void serve(Socket client, int port) throws Exception {
    Connection connection = new Connection();
    connections.add(connection);
    try (client;
        Socket server = new Socket(InetAddress.getLoopbackAddress(), port)) {
      open.add(client);
      inBackground(() -> copy(connection, Direction.REQUESTS, client, server));
      copy(connection, Direction.RESPONSES, server, client);
    } finally {
      connections.remove(connection);
    }
  }

  private void copy(Connection connection, Direction direction, Socket from, Socket to)
      throws Exception {
    OutputStream record = direction == Direction.REQUESTS ? sent : received;
    // The end of a stalled connection is held back too, so that its bytes can still arrive.
    AutoCloseable end = () -> connection.awaitDelivery(direction);
    try (from;
        to;
        end) {
      to.setTcpNoDelay(true);
      byte[] buffer = new byte[64 << 10];
      long dueNanos = System.nanoTime();
      for (int length = 0; length >= 0 && !cut; length = from.getInputStream().read(buffer)) {
        flowing.await();
        if (connection.stalled == direction) {
          connection.resumed.await();
        }
        dueNanos =
            Math.max(dueNanos, System.nanoTime() - CATCH_UP_NANOS) + (long) (length * nanosPerByte);
        LockSupport.parkNanos(dueNanos - System.nanoTime());
        long total = bytes.addAndGet(length);
        Trigger due = trigger.get();
        if (due != null && total >= due.bytes() && trigger.compareAndSet(due, null)) {
          due.action().run();
        }
        if (records) {
          record.write(buffer, 0, length);
        }
        to.getOutputStream().write(buffer, 0, length);
      }
    }
  }

  /** An action ends with an exception when one side closes its socket. */
  private static void inBackground(Action action) {
    Thread thread =
        new Thread(
            new FutureTask<>(() -> {
              action.run();
              return true;
            }),
            "relay");
    thread.setDaemon(true);
    thread.start();
  }

  /** Returns HOST:PORT. */
  public String address() {
    return front.getInetAddress().getHostAddress() + ":" + front.getLocalPort();
  }

  /** Returns the number of bytes in both directions since the last call. */
  public long take() {
    return bytes.getAndSet(0);
  }

  /** Runs an action once, after so many more bytes. Their connection waits for it. */
  public void after(long count, Action action) {
    trigger.set(new Trigger(bytes.get() + count, action));
  }

  /** Limits each direction of each connection, as S3 does. A rate of 0 removes the limit. */
  public void throttle(long bytesPerSecond) {
    nanosPerByte = bytesPerSecond == 0 ? 0 : 1e9 / bytesPerSecond;
  }

  /** Holds all bytes back. */
  public void pause() {
    flowing = new CountDownLatch(1);
  }

  /**
   * Holds back one direction of the connections that are open, until {@link #heal}. The other
   * direction and later connections still work, as with a faulty proxy.
   */
  public void stall(Direction direction) {
    connections.stream().filter(one -> one.stalled == null).forEach(one -> one.stalled = direction);
  }

  /** Closes all connections, new ones too. */
  public void cut() throws IOException {
    cut = true;
    for (Socket socket : open) {
      socket.close();
    }
  }

  public void heal() {
    cut = false;
    resume();
  }

  @Override
  public void close() throws IOException {
    front.close();
    cut();
    resume();
  }

  private void resume() {
    flowing.countDown();
    connections.stream().filter(one -> one.stalled != null).forEach(one -> one.resumed.countDown());
  }
}
