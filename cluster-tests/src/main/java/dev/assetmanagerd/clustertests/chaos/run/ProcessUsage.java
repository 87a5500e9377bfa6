package dev.assetmanagerd.clustertests.chaos.run;

import com.google.common.base.Splitter;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * What a process has used since its start, according to Linux.
 *
 * @param nanos when this was read
 * @param writtenBytes passed to system calls for files of any file system, and to some for sockets
 * @param cpuMillis by thread, as {@code NAME (ID)}
 */
record ProcessUsage(long nanos, long writtenBytes, Map<String, Long> cpuMillis) {
  private static final String WRITTEN = "wchar: ";
  private static final int TICK_MILLIS = 10;

  /** Positions in {@code stat}, counted from the field after the name. */
  private static final int USER_TICKS = 11;

  private static final int SYSTEM_TICKS = 12;

  ProcessUsage {
    cpuMillis = Map.copyOf(cpuMillis);
  }

  static ProcessUsage of(long pid, long nanos) throws IOException {
    Path process = Path.of("/proc", Long.toString(pid));
    long written =
        Files.readAllLines(process.resolve("io")).stream()
            .filter(line -> line.startsWith(WRITTEN))
            .mapToLong(line -> Long.parseLong(line.substring(WRITTEN.length())))
            .sum();
    Map<String, Long> cpuMillis = new HashMap<>();
    try (DirectoryStream<Path> threads = Files.newDirectoryStream(process.resolve("task"))) {
      threads.forEach(thread -> add(thread, cpuMillis));
    }
    return new ProcessUsage(nanos, written, cpuMillis);
  }

  private static void add(Path thread, Map<String, Long> cpuMillis) {
    try {
      String stat = Files.readString(thread.resolve("stat"));
      int end = stat.lastIndexOf(')');
      List<String> fields = Splitter.on(' ').splitToList(stat.substring(end + 2));
      long ticks =
          Long.parseLong(fields.get(USER_TICKS)) + Long.parseLong(fields.get(SYSTEM_TICKS));
      String name = stat.substring(stat.indexOf('(') + 1, end);
      cpuMillis.put(name + " (" + thread.getFileName() + ")", ticks * TICK_MILLIS);
    } catch (IOException ended) {
      // A thread that has ended is not busy.
    }
  }
}
