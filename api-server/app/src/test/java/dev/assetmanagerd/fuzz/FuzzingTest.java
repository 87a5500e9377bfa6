package dev.assetmanagerd.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.pull.PullFuzzers;
import dev.assetmanagerd.s3server.TestJvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs Jazzer on each target for a few seconds, in a process of its own: first with the inputs that
 * once found something, then with new ones.
 */
@Tag("slow")
@Tag("fuzz")
class FuzzingTest {
  private static final Path WORK = Path.of("target", "fuzz").toAbsolutePath();
  private static final Path FOUND_BEFORE =
      Path.of("src", "test", "resources", "fuzz").toAbsolutePath();
  private static final String GUIDED_BY =
      Stream.of("connect", "registry", "pull", "rootfs", "archive", "oci", "packing")
          .map(name -> "dev.assetmanagerd." + name + ".**")
          .collect(Collectors.joining(":"));
  private static final Pattern UNUSED_JARS =
      Pattern.compile(
          "/(ratis|s3|aws|sdk|bcprov|bcpkix|bcutil|sigstore|archunit|byte-buddy|junit|opentelemetry)-[^/]*jar$");
  private static final int SECONDS = Integer.getInteger("fuzz.seconds", 3);

  /** The same inputs in every build, so that what fails is the change; 0: others each time. */
  private static final int SEED = Integer.getInteger("fuzz.seed", 1);

  @ParameterizedTest
  @ValueSource(
      classes = {
        RpcFrontFuzzer.class,
        LogEntryFuzzer.class,
        PackFuzzer.class,
        PullFuzzers.Archives.class,
        PullFuzzers.Manifests.class,
        PullFuzzers.Challenges.class,
        PullFuzzers.ChecksumLists.class
      })
  void noInputCrashesItHangsItOrMakesItGrow(Class<?> target) throws Exception {
    Path work = Files.createDirectories(WORK.resolve(target.getSimpleName()));
    Path output = work.resolve("output.txt");
    Process jazzer =
        new ProcessBuilder(command(target, work))
            .directory(work.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      boolean ended = jazzer.waitFor(SECONDS + 120L, TimeUnit.SECONDS);

      assertThat(ended).as("has ended; %s says:\n%s", output, end(output)).isTrue();
      assertThat(jazzer.exitValue()).as("exit code; %s says:\n%s", output, end(output)).isZero();
    } finally {
      jazzer.destroyForcibly();
    }
  }

  private static List<String> command(Class<?> target, Path work) throws IOException {
    Path corpus = Files.createDirectories(work.resolve("corpus"));
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    if (SECONDS < 30) { // the optimising compiler would take longer than the run
      command.addAll(TestJvm.options("-XX:TieredStopAtLevel=1"));
    }
    command.addAll(List.of("-Xmx512m", "-XX:-UsePerfData", "-cp"));
    command.add(classPath());
    command.add("com.code_intelligence.jazzer.Jazzer");
    command.add("--target_class=" + target.getName());
    command.add("--instrumentation_includes=" + GUIDED_BY);
    command.add("--custom_hook_includes=none"); // most of the time would go into them
    command.add("-max_total_time=" + SECONDS);
    command.add("-seed=" + SEED);
    command.add("-timeout=20"); // seconds for one input
    command.add("-rss_limit_mb=2048");
    command.add("-max_len=" + (target == PullFuzzers.Archives.class ? 8192 : 2000));
    command.add("-artifact_prefix=" + work + "/");
    command.add(corpus.toString());
    Path before = FOUND_BEFORE.resolve(target.getSimpleName());
    if (Files.isDirectory(before)) {
      command.add(before.toString());
    }
    return command;
  }

  /**
   * At its start, Jazzer reads every class that it can find, which takes longer than the fuzzing.
   */
  private static String classPath() {
    String all =
        System.getProperty("surefire.test.class.path", System.getProperty("java.class.path"));
    return Stream.of(all.split(":", -1))
        .filter(entry -> !UNUSED_JARS.matcher(entry).find())
        .collect(Collectors.joining(":"));
  }

  private static String end(Path output) throws IOException {
    List<String> lines = Files.readAllLines(output);
    return String.join("\n", lines.subList(Math.max(0, lines.size() - 60), lines.size()));
  }
}
