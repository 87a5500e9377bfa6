package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.assetmanagerd.testsupport.FreePorts;
import dev.assetmanagerd.testsupport.TestJvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Runs the guides that need no VM, one after the other, as a new user would. */
@Tag("slow")
@Timeout(1200)
@ExtendWith(DefaultPorts.class)
final class TourTest {
  private static final String OWN_PROGRAM = "docs/api/own-program.md";
  private static final List<String> PAGES =
      List.of(
          "docs/api/vms.md",
          "docs/api/vms.md", // it must work a second time
          "docs/operations/rollout.md",
          "docs/operations/garbage-collection.md",
          "docs/operations/disaster-recovery.md",
          "docs/operations/scopes.md",
          "docs/api/assets.md",
          OWN_PROGRAM);
  private static final Duration TOUR_MAX = Duration.ofMinutes(4);
  private static final Duration STOP_MAX = Duration.ofMinutes(1);

  private static final List<Integer> PORTS =
      List.of(
          8083, 8183, 8283, 8084, 8184, 8284, 9467, 9567, 9667, 9967, 8093, 8193, 8583, 8584, 8593);

  @TempDir Path work;

  @Test
  void sixCallsTakeAVmFromCreateToDelete() throws IOException {
    assertThat(Guide.of(OWN_PROGRAM).script().lines().filter(line -> line.startsWith("call ")))
        .map(line -> line.split(" ", 4)[2])
        .containsExactly(
            "CreateVm", "PrepareVm", "SaveRunningVm", "PrepareVm", "ReleaseVm", "DeleteVm");
  }

  @Test
  void toursRunAsWritten() throws IOException {
    assumeThat(PORTS).as("ports of the tour").allMatch(FreePorts::isFree);

    launcher();
    Path devLog = work.resolve("dev.log");

    String inWork = "cd " + work + " && exec ";
    String start = "assetmanagerd dev --agents 2";
    follow(
        new Guide(
            "no-cluster",
            List.of(new Guide.Step("assetmanagerd vm list || [ $? = 3 ]", "run: " + start))));
    List<String> dev = List.of("bash", "-c", inWork + "./" + start);
    try (ChildProcess nodes = ChildProcess.start("dev", dev, Map.of(), devLog)) {
      awaitReady(nodes, devLog);
      for (String page : PAGES) {
        follow(Guide.of(page));
      }
      follow(withSmallImage(Guide.of("docs/operations/container-to-vm.md", "A cloud image")));
      follow(Guide.of("README.md")); // last, because it kills a node
      nodes.terminate();
      assertThat(nodes.await(STOP_MAX)).as("dev stops\n%s", read(devLog)).isTrue();
    }
    assertThat(PORTS).as("ports after dev has stopped").allMatch(FreePorts::isFree);
  }

  /** Replaces Debian's site by a directory, with a disk whose boot sector only powers off. */
  private static Guide withSmallImage(Guide guide) {
    String site =
        """
        site=site image=debian-13-genericcloud-amd64.qcow2
        mkdir site && printf '\\xba\\x04\\x06\\xb8\\x00\\x20\\xef\\xf4' >raw # outw(0x2000, 0x604)
        truncate -s 510 raw && printf '\\x55\\xaa' >>raw && truncate -s 4M raw
        qemu-img convert -O qcow2 raw site/$image && (cd site && sha512sum $image >SHA512SUMS)\
        """;
    return new Guide(
        guide.page(),
        guide.steps().stream()
            .map(step ->
                new Guide.Step(
                    step.commands().replaceFirst("^site=.*", Matcher.quoteReplacement(site)),
                    step.shown()))
            .toList());
  }

  /**
   * Replaces the project's launcher, which would first build the program, and would use the
   * developer's .dev/. With {@code -Dtour.launcher=PATH}, the tours run an unpacked release.
   */
  private void launcher() throws IOException {
    String release = System.getProperty("tour.launcher");
    List<String> words;
    if (release != null) {
      words = List.of(release);
    } else if (ProductProgram.isInJars()) {
      CopiedProgram.install(work.resolve("program"));
      words =
          List.of(
              "env",
              "JAVA_HOME=" + System.getProperty("java.home"),
              "ASSETMANAGERD_JAVA_OPTS=" + CopiedProgram.JAVA_OPTIONS + " " + TestJvm.QUICK,
              work + "/program/assetmanagerd");
    } else {
      words = ProductProgram.command(List.of());
    }
    String command = "'" + String.join("' '", words) + "'";
    Path launcher = work.resolve("assetmanagerd");
    Files.writeString(launcher, "#!/bin/sh\nexec " + command + " \"$@\"\n");
    assertThat(launcher.toFile().setExecutable(true)).isTrue();
  }

  private static void awaitReady(ChildProcess dev, Path log) {
    org.awaitility.Awaitility.await("dev says ready")
        .atMost(TOUR_MAX)
        .until(() -> {
          assertThat(dev.isRunning()).as("dev runs\n%s", read(log)).isTrue();
          return read(log).contains("ready after");
        });
  }

  private void follow(Guide guide) {
    Path log = work.resolve(guide.page().replace('/', '-') + ".log");
    String script =
        "cd " + work + "; PATH=$PWD:$PATH; trap 'jobs -pr | xargs -r kill' EXIT\n" + guide.script();
    try (ChildProcess shell =
        ChildProcess.start(
            "tour", List.of("bash", "-euo", "pipefail", "-c", script), Map.of(), log)) {
      assertThat(shell.await(TOUR_MAX)).as("%s ends\n%s", guide.page(), read(log)).isTrue();
      assertThat(shell.exitCode()).as("%s\n%s", guide.page(), read(log)).isZero();
    }
    assertThat(read(log))
        .as("commands print no log lines")
        .doesNotContainPattern("Z (INFO|WARN|ERROR) ");
    guide.steps().forEach(step -> step.check(read(log)));
  }

  private static String read(Path log) {
    try {
      return Files.readString(log);
    } catch (IOException e) {
      return e.toString();
    }
  }
}
