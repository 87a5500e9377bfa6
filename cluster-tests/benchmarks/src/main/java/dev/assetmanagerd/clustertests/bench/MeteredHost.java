package dev.assetmanagerd.clustertests.bench;

import static dev.assetmanagerd.clustertests.bench.VmFleet.MIB;
import static dev.assetmanagerd.clustertests.bench.VmFleet.VMS;

import com.google.common.base.Stopwatch;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.JsonObject;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.clustertests.LoopXfs;
import dev.assetmanagerd.clustertests.bench.VmFleet.VmHost;
import dev.assetmanagerd.clustertests.network.Host;
import dev.assetmanagerd.clustertests.network.Shell;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A new, empty host whose agent's work is measured. Closing it deletes its files. */
final class MeteredHost implements Closeable {
  private static final Duration PATIENCE = Duration.ofMinutes(15);
  private static final Duration IDLE_TIME = Duration.ofMillis(150);

  private final VmFleet fleet;
  private final Path home;
  private final @Nullable LoopXfs xfs;
  private final boolean takesSnapshots;
  private double emptyMib;
  private VmHost agent;

  interface Work {
    void run() throws Exception;
  }

  private MeteredHost(VmFleet fleet, boolean onXfs) throws Exception {
    Host host = fleet.nextHost();
    this.fleet = fleet;
    this.home = fleet.home(host);
    this.xfs = onXfs ? new LoopXfs(home, 64 << 10) : null;
    this.agent = fleet.startHost(host, Map.of());
    this.emptyMib = allocatedMib();
    call("ListVms", "{}"); // ends the agent's warm-up, which would count towards the first row
    this.takesSnapshots = hasSaveRunningVm();
  }

  /** Uses the file system of the benchmark's directory, which is expected to be ext4. */
  static MeteredHost onExt4(VmFleet fleet) throws Exception {
    return new MeteredHost(fleet, false);
  }

  static MeteredHost onXfs(VmFleet fleet) throws Exception {
    return new MeteredHost(fleet, true);
  }

  /** Up to 0.4.0, the caller takes them. */
  boolean takesSnapshots() {
    return takesSnapshots;
  }

  private boolean hasSaveRunningVm() throws InterruptedException {
    try {
      call("SaveRunningVm", "{}");
      return true;
    } catch (IOException e) {
      return String.valueOf(e.getMessage()).contains("invalid_argument");
    }
  }

  Path jails() {
    return agent.jails();
  }

  /** Calls VmService, and repeats the call after UNAVAILABLE, as the API asks. */
  @CanIgnoreReturnValue
  JsonObject call(String method, String json) throws IOException, InterruptedException {
    Stopwatch time = Stopwatch.createStarted();
    while (true) {
      try {
        return agent.call(VMS + method, json);
      } catch (IOException e) {
        if (!String.valueOf(e.getMessage()).contains("\"unavailable\"")
            || time.elapsed().compareTo(PATIENCE) > 0) {
          throw e;
        }
        System.err.println("repeating " + e.getMessage());
        Thread.sleep(200);
      }
    }
  }

  SaveResumeCost measure(Work whileGuestWaits) throws Exception {
    return measure(whileGuestWaits, () -> {});
  }

  /** CPU and bytes include what the agent goes on to do in the background. */
  SaveResumeCost measure(Work whileGuestWaits, Work afterwards) throws Exception {
    SaveResumeCost.Counters before = counters();
    Stopwatch time = Stopwatch.createStarted();
    whileGuestWaits.run();
    Duration waiting = time.elapsed();
    afterwards.run();
    Duration total = time.elapsed();
    awaitIdle();
    return before.costSince(waiting, total, usedMib());
  }

  List<String> commandLine() throws IOException {
    return List.of(
        Files.readString(Path.of("/proc/" + agent.process().pid() + "/cmdline")).split("\0"));
  }

  SaveResumeCost.Counters counters() throws IOException {
    return SaveResumeCost.Counters.of(agent.process().pid());
  }

  private void awaitIdle() throws IOException, InterruptedException {
    SaveResumeCost recent;
    do {
      SaveResumeCost.Counters before = counters();
      Thread.sleep(IDLE_TIME.toMillis());
      recent = before.costSince(IDLE_TIME, IDLE_TIME, 0);
    } while (recent.cpu() > recent.total() / 5 || recent.read() + recent.written() > 1);
  }

  /** Leaves the files that the host has now out of later measurements of its space. */
  void resetUsedSpace() throws IOException {
    emptyMib = allocatedMib();
  }

  double usedMib() throws IOException {
    return allocatedMib() - emptyMib;
  }

  private double allocatedMib() throws IOException {
    if (xfs != null) { // du would count shared extents once for each file
      FileStore store = Files.getFileStore(home);
      return (double) (store.getTotalSpace() - store.getUnallocatedSpace()) / MIB;
    }
    return Double.parseDouble(
        Shell.run(List.of("sh", "-c", "du -sm \"$0\" 2>/dev/null | cut -f1", home.toString())));
  }

  void killAndRestart() throws IOException {
    agent.process().kill();
    agent = fleet.startHost(agent.host(), Map.of());
  }

  @Override
  public void close() throws IOException {
    agent.process().kill();
    if (xfs != null) {
      xfs.close();
    }
    DurableFiles.deleteRecursively(home);
  }
}
