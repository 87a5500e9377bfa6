package dev.assetmanagerd.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.Jazzer;
import dev.assetmanagerd.pull.PullFuzzers;
import dev.assetmanagerd.testsupport.TestJvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs Jazzer on each target for a few seconds, in a process of its own: first with the inputs that
 * once found something, then with new ones.
 */
@Tag("slow")
@Isolated
@Tag("operations")
class FuzzingTest {
  private static final Path WORK = Path.of("target", "fuzz").toAbsolutePath();
  private static final Path FOUND_BEFORE =
      Path.of("src", "test", "resources", "fuzz").toAbsolutePath();
  private static final String GUIDED_BY =
      Stream.of("connect", "registry", "pull", "rootfs", "archive", "oci", "packing")
          .map(name -> "dev.assetmanagerd." + name + ".**")
          .collect(Collectors.joining(":"));

  /** See {@link Launcher}. These are the JDK's modules that Jazzer and the targets need. */
  private static final String MODULES =
      "java.instrument,java.management,java.naming,java.net.http,java.scripting,java.sql,"
          + "jdk.attach,jdk.management,jdk.net,jdk.unsupported,jdk.zipfs";

  private static final int SECONDS = Integer.getInteger("fuzz.seconds", 3);
  private static final boolean SHORT = SECONDS < 30;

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
      boolean ended = jazzer.waitFor(SECONDS + 600L, TimeUnit.SECONDS);

      assertThat(ended).as("has ended; %s says:\n%s", output, end(output)).isTrue();
      assertThat(jazzer.exitValue()).as("exit code; %s says:\n%s", output, end(output)).isZero();
    } finally {
      jazzer.descendants().forEach(ProcessHandle::destroyForcibly);
    }
  }

  private static List<String> command(Class<?> target, Path work) throws IOException {
    Path corpus = Files.createDirectories(work.resolve("corpus"));
    // Linux counts the peak memory of a process's parent as its own, and this JVM can be large.
    List<String> command = new ArrayList<>(List.of("sh", "-c", "\"$@\"; exit $?", "sh"));
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    if (SHORT) { // the optimising compiler would take longer than the run
      command.addAll(TestJvm.options(TestJvm.QUICK, "--limit-modules=" + MODULES));
    }
    command.addAll(
        List.of("-Xmx512m", "-XX:-UsePerfData", "-Djdk.attach.allowAttachSelf=true", "-cp"));
    command.add(
        System.getProperty("surefire.test.class.path", System.getProperty("java.class.path")));
    command.add((SHORT ? Launcher.class : Jazzer.class).getName());
    command.add("--target_class=" + target.getName());
    command.add("--instrumentation_includes=" + GUIDED_BY);
    command.add("--custom_hook_includes=none"); // most of the time would go into them
    command.add("-max_total_time=" + SECONDS);
    command.add("-seed=" + SEED);
    command.add("-timeout=60"); // seconds for one input
    command.add("-rss_limit_mb=4096"); // -Xmx limits heap and direct buffers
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
   * At its start, Jazzer reads every class of the JDK and the class path, which takes much longer
   * than the fuzzing. It looks for more kinds of maps and comparisons to learn from. This hides the
   * class path from that search, but not from the class loader.
   */
  public static final class Launcher {
    private Launcher() {}

    public static void main(String[] arguments) throws Exception {
      System.setProperty("java.class.path", "");
      Jazzer.main(arguments);
    }
  }

  private static String end(Path output) throws IOException {
    List<String> lines = Files.readAllLines(output);
    return String.join("\n", lines.subList(Math.max(0, lines.size() - 60), lines.size()));
  }
}
