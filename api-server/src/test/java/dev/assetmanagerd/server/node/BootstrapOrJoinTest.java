package dev.assetmanagerd.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.testsupport.FreePorts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class BootstrapOrJoinTest {
  @Test
  void portCanBeUsedAgainWhileProcessesAreSpawned() throws IOException {
    try (FreePorts ports = new FreePorts()) {
      HostPort address = new HostPort("127.0.0.1", ports.next());
      var spawned =
          CompletableFuture.runAsync(
              BootstrapOrJoinTest::spawn, task -> Threads.start("spawn", task));
      do {
        BootstrapOrJoin.awaitFree(address);
        new ServerSocket(address.port(), 1, InetAddress.getLoopbackAddress()).close();
      } while (!spawned.isDone());

      assertThat(spawned).isCompleted();
    }
  }

  private static void spawn() {
    try {
      for (int i = 0; i < 50; i++) {
        new ProcessBuilder("true").start().onExit().join();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
