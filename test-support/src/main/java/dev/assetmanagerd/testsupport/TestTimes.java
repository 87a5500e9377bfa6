package dev.assetmanagerd.testsupport;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Appends the wall and CPU seconds of each test class to the file that ASSETMANAGERD_TEST_TIMES
 * names. The CPU time includes the processes that the class starts, and is unknown for concurrent
 * classes. A second file, with the suffix ".methods", lists the test methods that ran. JUnit finds
 * this class by itself.
 */
public final class TestTimes implements BeforeAllCallback, AfterEachCallback, AfterAllCallback {
  private static final @Nullable String FILE = System.getenv("ASSETMANAGERD_TEST_TIMES");
  private static final double TICKS_PER_SECOND = 100;

  private static final ExtensionContext.Namespace STARTS =
      ExtensionContext.Namespace.create(TestTimes.class);

  private record Start(long nanos, long ticks) {}

  @Override
  public void beforeAll(ExtensionContext context) {
    if (FILE != null && context.getEnclosingTestClasses().isEmpty()) {
      context.getStore(STARTS).put(context.getUniqueId(), new Start(System.nanoTime(), ticks()));
    }
  }

  @Override
  public void afterAll(ExtensionContext context) throws IOException {
    if (FILE != null
        && context.getStore(STARTS).get(context.getUniqueId()) instanceof Start start) {
      String line =
          String.format(
              Locale.ROOT,
              "%7.1f %7s  %s%n",
              (System.nanoTime() - start.nanos()) / 1e9,
              context.getExecutionMode() == ExecutionMode.CONCURRENT
                  ? "-"
                  : Math.round((ticks() - start.ticks()) / TICKS_PER_SECOND) + "",
              context.getRequiredTestClass().getName().replace("dev.assetmanagerd.", ""));
      Files.writeString(Path.of(FILE), line, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    }
  }

  @Override
  public void afterEach(ExtensionContext context) throws IOException {
    if (FILE != null) {
      Files.writeString(
          Path.of(FILE + ".methods"),
          context.getRequiredTestMethod() + "\n",
          StandardOpenOption.CREATE,
          StandardOpenOption.APPEND);
    }
  }

  private static long ticks() {
    ProcessHandle own = ProcessHandle.current();
    return ticks(own) + own.descendants().mapToLong(TestTimes::ticks).sum();
  }

  /** Adds fields 14 to 17 of proc_pid_stat(5): the times of a process and of its ended children. */
  private static long ticks(ProcessHandle process) {
    try {
      String stat = Files.readString(Path.of("/proc/" + process.pid() + "/stat"));
      return Stream.of(stat.substring(stat.lastIndexOf(") ") + 2).split(" "))
          .skip(11)
          .limit(4)
          .mapToLong(Long::parseLong)
          .sum();
    } catch (IOException e) {
      return 0; // the process has ended
    }
  }
}
