package dev.assetmanagerd.server;

import com.google.common.net.InetAddresses;
import dev.assetmanagerd.base.Threads;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;

/**
 * Passes TCP connections on to a port of this machine. It records bytes, and can fail like a
 * network.
 */
final class TestRelay implements AutoCloseable {
  /** Bytes from the server. */
  final ByteArrayOutputStream received = new ByteArrayOutputStream();

  /** What clients have sent. */
  final ByteArrayOutputStream sent = new ByteArrayOutputStream();

  private final ServerSocket front;
  private final Set<Socket> open = ConcurrentHashMap.newKeySet();
  private volatile CountDownLatch flowing = new CountDownLatch(0);
  private volatile boolean cut;

  /** Listens on the same port of 127.0.0.HOST, because a node insists on its port. */
  TestRelay(int host, int port) throws IOException {
    front = new ServerSocket(port, 50, InetAddresses.forString("127.0.0." + host));
    inBackground(
        () -> {
          while (true) {
            Socket client = front.accept();
            inBackground(
                () -> {
                  try (client;
                      Socket server = new Socket(InetAddress.getLoopbackAddress(), port)) {
                    open.add(client);
                    inBackground(() -> copy(client, server, sent));
                    return copy(server, client, received);
                  }
                });
          }
        });
  }

  private boolean copy(Socket from, Socket to, OutputStream record) throws Exception {
    try (from;
        to) {
      to.setTcpNoDelay(true);
      byte[] buffer = new byte[64 << 10];
      for (int length = 0; length >= 0 && !cut; length = from.getInputStream().read(buffer)) {
        flowing.await();
        record.write(buffer, 0, length);
        to.getOutputStream().write(buffer, 0, length);
      }
      return true;
    }
  }

  private static void inBackground(Callable<Boolean> task) {
    Threads.start("relay", new FutureTask<>(task));
  }

  String address() {
    return front.getInetAddress().getHostAddress() + ":" + front.getLocalPort();
  }

  /** Holds all bytes back. */
  void pause() {
    flowing = new CountDownLatch(1);
  }

  /** Closes all connections, new ones too. */
  void cut() throws IOException {
    cut = true;
    for (Socket socket : open) {
      socket.close();
    }
  }

  void heal() {
    cut = false;
    flowing.countDown();
  }

  @Override
  public void close() throws IOException {
    front.close();
    cut();
    flowing.countDown();
  }
}
