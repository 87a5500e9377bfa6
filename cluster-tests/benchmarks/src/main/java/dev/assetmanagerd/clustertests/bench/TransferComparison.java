package dev.assetmanagerd.clustertests.bench;

import static dev.assetmanagerd.clustertests.bench.TransferScenario.COMPRESSIBLE;
import static dev.assetmanagerd.clustertests.bench.TransferScenario.DIRECT;
import static dev.assetmanagerd.clustertests.bench.TransferScenario.RANDOM;
import static dev.assetmanagerd.clustertests.bench.TransferScenario.SPARSE;
import static dev.assetmanagerd.clustertests.bench.TransferScenario.TLS;

import com.google.common.collect.LinkedListMultimap;
import com.google.common.collect.ListMultimap;
import com.google.common.io.Closer;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.IntToDoubleFunction;
import java.util.function.ToDoubleFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Times uploads, first fetches and downloads of this tree, an old one and plain tools in turns.
 * Each program has a node and agents of its own. Every copy is compared with the image. Use it
 * once.
 */
final class TransferComparison {
  private static final String OURS = "this tree";
  private static final String OLD = "old tree";
  private static final String TOOLS = "tools";
  private static final String TOOLS_IN_TURN = "tools in turn";
  private static final List<String> STEPS = List.of("upload", "fetch", "download");
  private static final Pattern LOCAL_PATH = Pattern.compile("\"localPath\": *\"([^\"]+)\"");

  private record Key(TransferScenario scenario, String step, String program) {}

  /**
   * @param cpu the seconds of the command, the node, the agents and MinIO
   */
  private record Sample(double seconds, List<Double> cpu) {}

  private final S3Server minio = RealServer.MINIO.shared();
  private final Report report;
  private final Path directory;
  private final Path image;
  private final Map<String, String> launchers = new LinkedHashMap<>();
  private final int mib;
  private final int rounds;
  private final SplittableRandom random = new SplittableRandom(1);
  private final ListMultimap<Key, Sample> samples = LinkedListMultimap.create();
  private int images;

  /**
   * @param oldTree may be empty
   * @param mib the data of the largest image
   */
  TransferComparison(
      Report report, Path directory, String launcher, String oldTree, int mib, int rounds)
      throws IOException {
    this.report = report;
    this.directory = Files.createDirectories(directory).toAbsolutePath();
    this.image = this.directory.resolve("image");
    this.mib = mib;
    this.rounds = rounds;
    launchers.put(OURS, launcher);
    if (!oldTree.isEmpty()) {
      launchers.put(OLD, Path.of(oldTree, "assetmanagerd").toAbsolutePath().toString());
    }
  }

  void run(Collection<TransferScenario> chosen) throws IOException {
    report.tableHeader(
        List.of(
            "case",
            "step",
            "s",
            "old tree, s",
            "plain tools, s",
            "× old",
            "× tools",
            "CPU s: command, node, agents, MinIO",
            "the same, old tree"));
    runOnSameNodes(chosen.stream().filter(one -> one != TLS && one != SPARSE).sorted().toList());
    runOnSameNodes(chosen.stream().filter(TLS::equals).toList());
    runOnSameNodes(chosen.stream().filter(SPARSE::equals).toList());
    report.line("");
    if (chosen.containsAll(List.of(RANDOM, COMPRESSIBLE))) {
      for (String step : STEPS) {
        report.line(
            "- The %s of a compressible image takes %.2f times as long as that of a random one.",
            step,
            seconds(new Key(COMPRESSIBLE, step, OURS)).median()
                / seconds(new Key(RANDOM, step, OURS)).median());
      }
    }
  }

  private void runOnSameNodes(List<TransferScenario> scenarios) throws IOException {
    if (scenarios.isEmpty()) {
      return;
    }
    TransferScenario first = scenarios.getFirst();
    try (Closer open = Closer.create()) {
      List<TransferSite> sites = new ArrayList<>();
      for (Map.Entry<String, String> program : launchers.entrySet()) {
        Path home = Files.createDirectories(directory.resolve(first + "-" + sites.size()));
        // A bucket would have to take the zeros of the sparse disk, which would hide all else.
        sites.add(
            open.register(
                new TransferSite(
                    program.getKey(),
                    program.getValue(),
                    ClusterOptions.of(1, home),
                    first == SPARSE ? null : minio,
                    first == TLS)));
      }
      int hosts = 0;
      for (TransferScenario scenario : scenarios) {
        if (hosts < scenario.hosts()) {
          hosts = scenario.hosts();
          warmUp(sites, hosts, scenario == first && first != TLS && first != SPARSE ? 4 : 16);
        }
        if (scenario == RANDOM && scenarios.contains(COMPRESSIBLE)) {
          continue;
        }
        // These two take turns, because they are compared with each other.
        measure(
            scenario == COMPRESSIBLE && first == RANDOM
                ? List.of(RANDOM, COMPRESSIBLE)
                : List.of(scenario),
            sites);
      }
    }
  }

  private void warmUp(List<TransferSite> sites, int hosts, int divisor) throws IOException {
    COMPRESSIBLE.write(image, mib / divisor, random);
    images++;
    for (TransferSite site : sites) {
      site.growTo(hosts);
      var _ = shell(site.upload(id(), false) + "; " + site.fetch(id()));
    }
  }

  private void measure(List<TransferScenario> inTurns, List<TransferSite> sites)
      throws IOException {
    for (int round = 0; round < rounds; round++) {
      for (TransferScenario scenario : inTurns) {
        round(scenario, sites);
      }
      Collections.rotate(sites, 1);
    }
    for (TransferScenario scenario : inTurns) {
      STEPS.stream()
          .filter(step -> samples.containsKey(new Key(scenario, step, OURS)))
          .forEach(step -> print(scenario, step));
    }
  }

  /**
   * In a VM, pages that were freed a moment ago are far quicker to fill than others. So nothing is
   * deleted before the end of a round, and the next one begins with a pause.
   */
  private void round(TransferScenario scenario, List<TransferSite> sites) throws IOException {
    images++;
    scenario.write(image, mib, random);
    var _ = shell("sync -f image; sleep " + (scenario.dataMib(mib) > 100 ? 2 : 0));
    List<Path> copies = new ArrayList<>();
    String object = minio.newBucket() + "/image";
    plainTools(scenario, object, copies);
    for (TransferSite site : sites) {
      try (LimitedLink _ = new LimitedLink(site.node.apiPort(), scenario.megabits(), directory)) {
        var _ = time(scenario, "upload", site, site.upload(id(), scenario == DIRECT));
        List<Path> fetched =
            LOCAL_PATH
                .matcher(time(scenario, "fetch", site, site.fetch(id())))
                .results()
                .map(found -> Path.of(found.group(1)))
                .toList();
        if (fetched.size() != scenario.hosts()) {
          throw new IllegalStateException("the agents have fetched only " + fetched);
        }
        copies.addAll(fetched);
        if (scenario != DIRECT && scenario.hosts() == 1) {
          var _ = time(scenario, "download", site, site.download(id(), newCopy(copies)));
        }
      }
    }
    for (Path copy : copies) {
      if (!SparseFiles.haveSameBytes(image, copy)) {
        throw new IllegalStateException(copy + " differs from " + image);
      }
      Files.delete(copy);
    }
    List<String> ends = new ArrayList<>(List.of(S3Tool.delete(minio.endpoint(), object)));
    sites.forEach(site -> ends.add(site.checkAndDelete(id())));
    var _ = shell(TransferSite.atOnce(ends));
  }

  /** They talk to MinIO, without TLS. A sparse disk travels as a tar archive. */
  private void plainTools(TransferScenario scenario, String object, List<Path> copies)
      throws IOException {
    String file = scenario == SPARSE ? "image.tar" : "image";
    String get = S3Tool.CURL.download(minio.endpoint(), object, Path.of("-"));
    List<String> fetches = new ArrayList<>();
    for (int host = 0; host < scenario.hosts(); host++) {
      String copy = newCopy(copies);
      fetches.add(
          scenario == SPARSE
              ? "%s >fetched.tar; openssl dgst -sha256 fetched.tar & tar -xf fetched.tar --transform s/image/%2$s/; sync %2$s; wait $!"
                  .formatted(get, copy)
              : "%s | tee %2$s | openssl dgst -sha256; sync %2$s".formatted(get, copy));
    }
    try (LimitedLink _ =
        new LimitedLink(minio.endpoint().getPort(), scenario.megabits(), directory)) {
      var _ =
          time(
              new Key(scenario, "upload", TOOLS),
              "%sopenssl dgst -sha256 %s & %s; wait $!"
                  .formatted(
                      scenario == SPARSE ? "tar -cSf image.tar image; " : "",
                      file,
                      S3Tool.CURL.upload(minio.endpoint(), Path.of(file), object)));
      var _ = time(new Key(scenario, "fetch", TOOLS), TransferSite.atOnce(fetches));
      if (scenario == RANDOM || scenario == COMPRESSIBLE) {
        var _ =
            time(
                new Key(scenario, "fetch", TOOLS_IN_TURN),
                "%s >%2$s; openssl dgst -sha256 %2$s & sync %2$s; wait $!"
                    .formatted(get, newCopy(copies)));
      }
    }
  }

  private String newCopy(List<Path> copies) {
    String name = "copy-" + copies.size();
    copies.add(directory.resolve(name));
    return name;
  }

  private String id() {
    return "image-" + images;
  }

  private String time(TransferScenario scenario, String step, TransferSite site, String script)
      throws IOException {
    return time(
        new Key(scenario, step, site.name), script, List.of(site.node.pid()), site.agentPids());
  }

  private String time(Key key, String script) throws IOException {
    return time(key, script, List.of(), List.of());
  }

  private String time(Key key, String script, List<Long> node, List<Long> agents)
      throws IOException {
    var _ = shell("sync -f image");
    // This process counts its ended children.
    List<List<Long>> pids =
        List.of(List.of(ProcessHandle.current().pid()), node, agents, ImageTransfers.minioPids());
    double[] before = ImageTransfers.cpuSeconds(pids);
    MeasuredCommand.Result result = shell(script);
    double[] cpu = ImageTransfers.cpuSeconds(pids);
    Arrays.setAll(cpu, i -> cpu[i] - before[i]);
    samples.put(key, new Sample(result.seconds(), Arrays.stream(cpu).boxed().toList()));
    System.err.printf(
        "%s %s, %s: %.2f s; CPU %s%n",
        key.scenario(), key.step(), key.program(), result.seconds(), text(i -> cpu[i]));
    return result.output();
  }

  private MeasuredCommand.Result shell(String script) throws IOException {
    Path log = directory.resolve("command.log");
    Files.deleteIfExists(log);
    return MeasuredCommand.of(
        List.of("env", "-C", directory.toString(), "bash", "-eo", "pipefail", "-c", script),
        Map.of(),
        log,
        Duration.ofMinutes(15));
  }

  private void print(TransferScenario scenario, String step) {
    Key ours = new Key(scenario, step, OURS);
    Key old = new Key(scenario, step, OLD);
    RepeatedMeasurements tools =
        Stream.of(TOOLS, TOOLS_IN_TURN)
            .map(program -> new Key(scenario, step.replace("download", "fetch"), program))
            .map(this::seconds)
            .min(Comparator.comparingDouble(RepeatedMeasurements::median))
            .orElseThrow();
    report.row(
        List.of(
            scenario.title(mib),
            step,
            seconds(ours).text("%.2f"),
            seconds(old).text("%.2f"),
            tools.text("%.2f"),
            samples.containsKey(old)
                ? "%.2f".formatted(seconds(ours).median() / seconds(old).median())
                : "-",
            "%.2f".formatted(seconds(ours).median() / tools.median()),
            cpu(ours),
            samples.containsKey(old) ? cpu(old) : "-"));
  }

  private String cpu(Key key) {
    return text(i -> of(key, sample -> sample.cpu().get(i)).median());
  }

  private static String text(IntToDoubleFunction cpu) {
    return IntStream.range(0, 4)
        .mapToObj(i -> "%.1f".formatted(cpu.applyAsDouble(i)))
        .collect(Collectors.joining(", "));
  }

  private RepeatedMeasurements seconds(Key key) {
    return of(key, Sample::seconds);
  }

  private RepeatedMeasurements of(Key key, ToDoubleFunction<Sample> column) {
    return RepeatedMeasurements.of(samples.get(key).stream().mapToDouble(column).toArray());
  }
}
