package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Stopwatch;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Encryption;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.client.RandomContent;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;

/**
 * Prepares a set with a shared base of 1 GiB and an empty disk of 10 GiB at an agent, beside cp.
 */
record SetBench(Report report, Path directory) {
  private static final String LAUNCHER = System.getProperty("bench.launcher.new");
  private static final int VMS = 100;
  private static final int ROUNDS = 5;
  private static final String PREPARE_SET = "/asset.v1.AssetManagerService/PrepareAssets";
  private static final String SET = "\"assetIds\": [\"vm\"]";

  @SuppressWarnings("try")
  void run() throws Exception {
    report.heading("A hundred VMs from one set");
    try (TestCluster cluster =
            TestCluster.start(
                ClusterOptions.of(3, directory).withLastingLeaders().with("SCRUB_RATE", "0"),
                Path.of(LAUNCHER));
        Agents agents = new Agents(cluster, directory.resolve("agents"), 1);
        ChildProcess process =
            agents.startReal(agents.first(), Encryption.NONE, Map.of("SCRUB_RATE", "0"))) {
      Path files = Files.createDirectory(directory.resolve("files"));
      Files.copy(new RandomContent(1, 1L << 30).open(), files.resolve("base"));
      String at = " --endpoint " + agents.first().apiAddress();
      time(LAUNCHER + " set upload " + files + " --id vm --shared base --empty scratch=10GiB" + at);
      time(
          LAUNCHER
              + " asset prepare vm --target "
              + agents.jails(agents.first()).resolve("first")
              + at);
      bursts(agents, files.resolve("base"));
      claims(agents);
    }
  }

  private void bursts(Agents agents, Path base) throws Exception {
    List<Double> bursts = new ArrayList<>();
    List<Double> copies = new ArrayList<>();
    List<Double> mib = new ArrayList<>();
    FileStore disk = Files.getFileStore(directory);
    ExecutorService threads = Threads.pool("vm-%d", VMS);
    Callable<Double> vm =
        () -> {
          try (LightHttp agent = new LightHttp(agents.first().apiAddress())) {
            return prepare(agents, agent, PREPARE_SET, SET);
          }
        };
    for (int round = 0; round < ROUNDS; round++) {
      time("sync");
      long free = disk.getUnallocatedSpace();
      Stopwatch watch = Stopwatch.createStarted();
      for (Future<Double> call : threads.invokeAll(Collections.nCopies(VMS, vm))) {
        var _ = call.get();
      }
      bursts.add(watch.elapsed().toMillis() / 1e3);
      time("sync");
      mib.add((free - disk.getUnallocatedSpace()) / (double) (1 << 20));
      copies.add(time("cp " + base + " " + directory.resolve("copy" + round)) + time("sync"));
    }
    threads.shutdown();
    report.line(
        "%d prepares at once on %s take %s s and %s MiB. That is %s times one cp with sync.",
        VMS,
        disk.type(),
        new RepeatedMeasurements(bursts).text("%.2f"),
        new RepeatedMeasurements(mib).text("%.0f"),
        new RepeatedMeasurements(bursts).over(new RepeatedMeasurements(copies)).text("%.2f"));
  }

  /** Prepares the set and a VM of it in turns. The first round warms the processes. */
  private void claims(Agents agents) throws IOException {
    String service = "/assetmanagerd.vm.v1.VmService/";
    List<Double> ofSet = new ArrayList<>();
    List<Double> ofVm = new ArrayList<>();
    try (LightHttp agent = new LightHttp(agents.first().apiAddress())) {
      for (int i = -VMS; i < 2 * VMS; i++) {
        var _ =
            agent.post(service + "CreateVm", "{\"name\": \"vm%d\", \"from\": \"vm\"}".formatted(i));
      }
      for (int i = -VMS; i < 2 * VMS; i++) {
        double set = prepare(agents, agent, PREPARE_SET, SET);
        double vm = prepare(agents, agent, service + "PrepareVm", "\"name\": \"vm" + i + '"');
        if (i >= 0) {
          ofSet.add(set);
          ofVm.add(vm);
        }
      }
    }
    report.line(
        "One at a time, the set takes %s ms, and PrepareVm %s ms. That is %s times as long.",
        new RepeatedMeasurements(ofSet).text("%.1f"),
        new RepeatedMeasurements(ofVm).text("%.1f"),
        new RepeatedMeasurements(ofVm).over(new RepeatedMeasurements(ofSet)).text("%.2f"));
  }

  /** Returns the milliseconds that it took. */
  private static double prepare(Agents agents, LightHttp agent, String method, String field)
      throws IOException {
    String request =
        "{%s, \"targetPath\": \"%s/%s\"}"
            .formatted(field, agents.jails(agents.first()), UUID.randomUUID());
    long begin = System.nanoTime();
    String answer = agent.post(method, request);
    double millis = (System.nanoTime() - begin) / 1e6;
    if (!answer.contains("scratch")) {
      throw new IOException(answer);
    }
    return millis;
  }

  @CanIgnoreReturnValue
  private double time(String line) {
    return MeasuredCommand.ofLine(line, directory).seconds();
  }
}
