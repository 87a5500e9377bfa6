package dev.assetmanagerd.testsupport;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * Hands out free loopback ports. No other instance, in this process or another one, hands out the
 * same ports until this one is closed.
 *
 * <p>A port that is free now may be taken later, but a node that restarts needs its old port. So
 * each instance reserves whole blocks of ports, by listening on the first port of each. The blocks
 * are below the range from which the kernel takes the local ports of outgoing connections.
 */
public final class FreePorts implements AutoCloseable {
  private static final int LOWEST = 12_000;
  private static final int HIGHEST = 32_000;
  private static final int BLOCK = 20;
  private static final int ATTEMPTS_MAX = 10_000;

  private final Random random = new Random();
  private final List<ServerSocket> held = new ArrayList<>();
  private int next;
  private int blockEnd;

  /** Reserves nothing yet. */
  public FreePorts() {}

  /** Returns a port that this instance has not returned before. */
  public synchronized int next() {
    do {
      if (next == blockEnd) {
        takeBlock();
      }
      next++;
    } while (!isFree(next - 1));
    return next - 1;
  }

  /** Returns whether nothing listens on a loopback port. */
  public static boolean isFree(int port) {
    try (ServerSocket socket = new ServerSocket()) {
      socket.bind(loopback(port));
      return true;
    } catch (IOException taken) {
      return false;
    }
  }

  /** Releases all ports. */
  @Override
  public synchronized void close() {
    for (ServerSocket socket : held) {
      closeQuietly(socket);
    }
    held.clear();
    next = blockEnd;
  }

  private void takeBlock() {
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      int block = random.nextInt((HIGHEST - LOWEST) / BLOCK);
      int first = LOWEST + block * BLOCK;
      if (hold(first)) {
        next = first + 1;
        blockEnd = first + BLOCK;
        return;
      }
    }
    throw new IllegalStateException(
        "no free block of ports between "
            + LOWEST
            + " and "
            + HIGHEST
            + ", "
            + held.size()
            + " held");
  }

  private boolean hold(int port) {
    ServerSocket socket = null;
    try {
      socket = new ServerSocket();
      socket.bind(loopback(port));
      held.add(socket);
      return true;
    } catch (IOException taken) {
      closeQuietly(socket);
      return false;
    }
  }

  private static void closeQuietly(@Nullable ServerSocket socket) {
    try {
      if (socket != null) {
        socket.close();
      }
    } catch (IOException e) {
      // The port is released when the process ends at the latest.
    }
  }

  private static InetSocketAddress loopback(int port) {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
  }
}
