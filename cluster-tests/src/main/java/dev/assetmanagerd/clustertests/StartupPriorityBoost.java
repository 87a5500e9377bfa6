package dev.assetmanagerd.clustertests;

import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.base.Threads;
import io.grpc.Deadline;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Gives a starting node priority until it is ready. A start needs three seconds of one thread.
 * Beside the many busy threads of other nodes and their clients, it would take over a minute.
 */
final class StartupPriorityBoost {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private StartupPriorityBoost() {}

  /** Returns at once. Only root may raise a priority; for others, this does nothing. */
  static void give(Node node) {
    ChildProcess process = node.requireProcess();
    Threads.start(
        "head-start-" + node.id(),
        () -> {
          renice(process, -12);
          renice(process, -12); // the JVM creates its main thread at about this moment
          Deadline end = Deadline.after(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
          await()
              .forever()
              .pollInterval(Duration.ofMillis(250))
              .until(() -> !process.isRunning() || end.isExpired() || node.isReady());
          renice(process, 0);
          renice(process, 0); // for the threads that began meanwhile
        });
  }

  /** Each thread has its own priority, and passes it to the threads that it starts. */
  private static void renice(ChildProcess process, int niceness) {
    String script = "renice %d -p $(ls /proc/%d/task)".formatted(niceness, process.pid());
    try {
      if (process.isRunning()) {
        new ProcessBuilder("sh", "-c", script)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .start()
            .onExit()
            .join();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
