package dev.assetmanagerd.clustertests.bench;

import static dev.assetmanagerd.clustertests.bench.VmFleet.MIB;

import com.google.common.base.Splitter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.function.ToDoubleFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What a save or a resume costs. Times are in seconds, and sizes in MiB.
 *
 * @param waiting how long the guest cannot run
 * @param total the time until a save is durable
 * @param read by the process's system calls, including from the page cache
 * @param network all loopback traffic, so bytes that pass through a node count twice
 * @param disk the space that the host uses afterwards
 */
record SaveResumeCost(
    double waiting,
    double total,
    double cpu,
    double read,
    double written,
    double network,
    double disk) {
  static final List<String> COLUMNS =
      List.of(
          "guest waits, s",
          "done after, s",
          "CPU s",
          "MiB read",
          "MiB written",
          "MiB on the network",
          "MiB of disk");

  /** Returns the median of each column. */
  static List<String> cells(List<SaveResumeCost> rounds) {
    return List.of(
        median(rounds, SaveResumeCost::waiting, "%.2f"),
        median(rounds, SaveResumeCost::total, "%.2f"),
        median(rounds, SaveResumeCost::cpu, "%.2f"),
        median(rounds, SaveResumeCost::read, "%.0f"),
        median(rounds, SaveResumeCost::written, "%.0f"),
        median(rounds, SaveResumeCost::network, "%.1f"),
        median(rounds, SaveResumeCost::disk, "%.0f"));
  }

  private static String median(
      List<SaveResumeCost> rounds, ToDoubleFunction<SaveResumeCost> column, String format) {
    return String.format(
        Locale.ROOT,
        format,
        RepeatedMeasurements.of(rounds.stream().mapToDouble(column).toArray()).median());
  }

  /** The counters of a process, including those of its finished children. */
  record Counters(long pid, double cpu, double read, double written, double network) {
    private static final double TICKS_PER_SECOND = 100;

    static Counters of(long pid) throws IOException {
      String stat = Files.readString(Path.of("/proc/" + pid + "/stat"));
      long ticks =
          Splitter.on(' ')
              .splitToStream(stat.substring(stat.lastIndexOf(')') + 2))
              .skip(11) // to utime, stime, cutime and cstime
              .limit(4)
              .mapToLong(Long::parseLong)
              .sum();
      String io = "/proc/" + pid + "/io";
      return new Counters(
          pid,
          (double) ticks / TICKS_PER_SECOND,
          mib(io, "rchar"),
          mib(io, "wchar"),
          loopbackMib());
    }

    static double loopbackMib() throws IOException {
      return mib("/proc/net/dev", "lo");
    }

    private static double mib(String file, String key) throws IOException {
      Matcher value = Pattern.compile(key + ": *(\\d+)").matcher(Files.readString(Path.of(file)));
      if (!value.find()) {
        throw new IOException(file + " has no " + key);
      }
      return Double.parseDouble(value.group(1)) / MIB;
    }

    /** Returns the cost of what the process has done since these counters were read. */
    SaveResumeCost costSince(Duration waiting, Duration total, double disk) throws IOException {
      Counters now = of(pid);
      return new SaveResumeCost(
          (double) waiting.toNanos() / 1e9,
          (double) total.toNanos() / 1e9,
          now.cpu - cpu,
          now.read - read,
          now.written - written,
          now.network - network,
          disk);
    }
  }
}
