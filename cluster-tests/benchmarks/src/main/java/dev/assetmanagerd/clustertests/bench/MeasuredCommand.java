package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Splitter;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.ProcessMemory;
import dev.assetmanagerd.clustertests.ProductProgram;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;

/** Runs a command of the program in a JVM as small as the launcher's, and measures it. */
final class MeasuredCommand {
  private static final List<String> LAUNCHER = List.of("-Xms16m", "-Xmx128m", "-XX:+UseSerialGC");
  private static final Duration POLL = Duration.ofMillis(20);

  private MeasuredCommand() {}

  /** Output and cost of a command. */
  record Result(String output, double seconds, long peakBytes) {}

  /**
   * Runs a command to its end. Fails if its exit code is not 0.
   *
   * @param environment environment of a node, or empty
   * @param log file for the output
   */
  static Result run(
      Map<String, String> environment, Path log, Duration atMost, List<String> arguments) {
    List<String> command = new ArrayList<>(ProductProgram.command(arguments));
    command.addAll(1, LAUNCHER);
    return of(command, environment, log, atMost);
  }

  /** Runs words that are separated by spaces. */
  static Result ofLine(String line, Path directory) {
    return of(
        Splitter.on(' ').splitToList(line),
        Map.of(),
        directory.resolve("command.log"),
        Duration.ofMinutes(10));
  }

  /** Runs any program in the same way. */
  static Result of(
      List<String> command, Map<String, String> environment, Path log, Duration atMost) {
    long begin = System.nanoTime();
    long[] peak = {0};
    try (ChildProcess process = ChildProcess.start("command", command, environment, log)) {
      Awaitility.await(command + " ends")
          .atMost(atMost)
          .pollInterval(POLL)
          .until(() -> hasEnded(process, peak));
      double seconds = (System.nanoTime() - begin) / 1e9;
      String output = Files.readString(log);
      if (process.exitCode() != 0) {
        throw new IllegalStateException(
            command + " ended with " + process.exitCode() + ": " + output);
      }
      return new Result(output, seconds, peak[0]);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static boolean hasEnded(ChildProcess process, long[] peak) {
    try {
      peak[0] = Math.max(peak[0], new ProcessMemory(process.pid()).peakResidentBytes());
    } catch (IllegalStateException | UncheckedIOException e) {
      // The process has just ended and has no memory any more.
    }
    return !process.isRunning();
  }
}
