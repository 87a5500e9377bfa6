package dev.assetmanagerd.clustertests.bench;

import com.google.common.io.MoreFiles;
import dev.assetmanagerd.clustertests.Node;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Measures running nodes. Each figure is the sum over them. */
final class NodeMeters {
  private static final Pattern HEAP_TOTAL = Pattern.compile("(?m)^Total +\\d+ +(\\d+)$");

  /** Finds the ticks in user and kernel mode. */
  private static final Pattern COMPILER_STAT =
      Pattern.compile("\\(C[12] Compiler\\w*\\)(?: \\S+){11} (\\d+) (\\d+)");

  private static final long TICK_NANOS = 10_000_000;

  private NodeMeters() {}

  /** Returns the value of a series of metrics, such as {@code name{label="value"}}. */
  static long metric(List<Node> nodes, String series) throws IOException, InterruptedException {
    long sum = 0;
    for (Node node : nodes) {
      HttpRequest page =
          HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + node.metricsPort() + "/metrics"))
              .build();
      sum +=
          node.http()
              .send(page, HttpResponse.BodyHandlers.ofString())
              .body()
              .lines()
              .filter(line -> line.startsWith(series + " "))
              .mapToLong(line -> Math.round(Double.parseDouble(line.substring(series.length()))))
              .sum();
    }
    return sum;
  }

  static long bytesFromStore(List<Node> nodes) throws IOException, InterruptedException {
    return metric(nodes, "assetmanager_cache_received_bytes_total{source=\"s3\"}");
  }

  static long cpuNanos(List<Node> nodes) {
    return nodes.stream()
        .flatMap(node -> ProcessHandle.of(node.pid()).stream())
        .flatMap(process -> process.info().totalCpuDuration().stream())
        .mapToLong(Duration::toNanos)
        .sum();
  }

  /** Returns the part of the CPU time that the running threads of the JIT compilers have used. */
  static long compilerNanos(List<Node> nodes) throws IOException {
    long sum = 0;
    for (Node node : nodes) {
      try (DirectoryStream<Path> threads =
          Files.newDirectoryStream(Path.of("/proc/" + node.pid() + "/task"))) {
        for (Path thread : threads) {
          sum += compilerNanos(thread);
        }
      }
    }
    return sum;
  }

  private static long compilerNanos(Path thread) {
    try {
      Matcher stat = COMPILER_STAT.matcher(Files.readString(thread.resolve("stat")));
      return stat.find()
          ? (Long.parseLong(stat.group(1)) + Long.parseLong(stat.group(2))) * TICK_NANOS
          : 0;
    } catch (IOException e) {
      return 0; // the thread has ended
    }
  }

  /** Returns the CPU time of the thread that applies the Raft log. */
  static long applyNanos(Node node) throws IOException {
    for (Path thread : MoreFiles.listFiles(Path.of("/proc/" + node.pid() + "/task"))) {
      try {
        if (Files.readString(thread.resolve("comm")).startsWith("registry-appl")) {
          return Long.parseLong(Files.readString(thread.resolve("schedstat")).split(" ", 2)[0]);
        }
      } catch (IOException e) {
        // the thread has ended
      }
    }
    throw new IOException(node + " has no apply thread");
  }

  /** Returns the bytes in the heap after a full garbage collection. Needs a JDK. */
  static long liveHeapBytes(List<Node> nodes) throws IOException {
    String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    long sum = 0;
    for (Node node : nodes) {
      Process process =
          new ProcessBuilder(jcmd, Long.toString(node.pid()), "GC.class_histogram")
              .redirectErrorStream(true)
              .start();
      String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      Matcher total = HEAP_TOTAL.matcher(output);
      if (!total.find()) {
        throw new IOException("jcmd has not counted the heap of " + node + ": " + output);
      }
      sum += Long.parseLong(total.group(1));
    }
    return sum;
  }
}
