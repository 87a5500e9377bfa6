package dev.assetmanagerd.base;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A program that is killed, with its descendants, when its time is over or this object is closed.
 * That also ends any wait for its output.
 */
public final class TimedProcess implements AutoCloseable {
  private final Process process;
  private final String name;
  private final Duration limit;
  private final CompletableFuture<Process> exit;

  private TimedProcess(Process process, String name, Duration limit) {
    this.process = process;
    this.name = name;
    this.limit = limit;
    this.exit = process.onExit().orTimeout(limit.toNanos(), TimeUnit.NANOSECONDS);
    var _ =
        exit.exceptionally(_ -> {
          kill(process);
          return process;
        });
  }

  /**
   * Starts a program, which is killed after {@code limit}.
   *
   * @param name of the program, for errors
   */
  public static TimedProcess start(String name, ProcessBuilder program, Duration limit)
      throws IOException {
    return new TimedProcess(program.start(), name, limit);
  }

  /** Gives access to the program's streams. */
  public Process process() {
    return process;
  }

  /** Reads the standard output to its end. */
  public String readOutput() throws IOException {
    try (InputStream output = process.getInputStream()) {
      return new String(output.readAllBytes(), UTF_8);
    }
  }

  /** Returns the exit code, or throws if the program has not ended in time. */
  public int awaitExit() throws IOException {
    return Await.result(
            exit,
            limit,
            failure ->
                failure instanceof InterruptedException e
                    ? Await.interrupted("for " + name, e)
                    : new IOException(name + " did not end within " + limit.toSeconds() + " s"))
        .exitValue();
  }

  private static void kill(Process process) {
    if (process.isAlive()) {
      var descendants = process.descendants().toList();
      process.toHandle().destroyForcibly(); // leaves the streams open for their readers
      descendants.forEach(ProcessHandle::destroyForcibly);
    }
  }

  @Override
  public void close() {
    kill(process);
    process.destroyForcibly(); // closes the streams
  }
}
