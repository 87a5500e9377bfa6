package dev.assetmanagerd.server.health;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.process.ServiceManagerSocket;
import dev.assetmanagerd.process.SystemdNotifier;
import dev.assetmanagerd.server.Main;
import dev.assetmanagerd.server.TestNode;
import dev.assetmanagerd.server.health.SystemdStatusReporter.Pulse;
import dev.assetmanagerd.testsupport.TestJvm;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SystemdStatusReporterTest {
  private static final Duration START = Duration.ofMinutes(5);

  @TempDir private Path directory;
  private ServiceManagerSocket systemd;

  @BeforeEach
  void listen() {
    systemd = new ServiceManagerSocket(directory.resolve("notify").toString());
  }

  @AfterEach
  void close() {
    systemd.close();
  }

  @Test
  @Tag("slow")
  void systemdGetsReportsFromStartToStop() throws Exception {
    Process node = serve();
    try {
      awaitMessage("STATUS=leader in term \\d+, 0 entries to apply; ready");
      int fed = systemd.messages().size();
      Awaitility.await()
          .atMost(START)
          .until(() -> systemd.messages().stream().skip(fed).anyMatch("WATCHDOG=1"::equals));
      node.destroy();

      assertThat(node.waitFor(60, TimeUnit.SECONDS)).isTrue();
      assertThat(node.exitValue()).isZero();
      assertThat(systemd.messages())
          .containsSubsequence(
              "STATUS=starting",
              "EXTEND_TIMEOUT_USEC=30000000",
              "READY=1",
              "WATCHDOG=1",
              "STOPPING=1\nSTATUS=stopping\nEXTEND_TIMEOUT_USEC=50000000")
          .containsOnlyOnce("READY=1");
    } finally {
      node.destroyForcibly();
    }
  }

  @Test
  void nodeThatDoesNotApplyCommittedEntriesIsNotReportedAsAlive() {
    AtomicReference<Pulse> pulse = new AtomicReference<>(new Pulse(true, "follower"));
    try (SystemdStatusReporter report =
        new SystemdStatusReporter(SystemdNotifier.at(systemd.name()))) {
      report.serving(pulse::get);
      pulse.set(new Pulse(false, "apply: committed entries wait"));
      report.tick();
      report.tick();
      pulse.set(new Pulse(true, "follower again"));
      report.tick();
    }

    awaitMessage("STATUS=follower again");
    Awaitility.await().until(() -> systemd.messages().size() == 6);
    assertThat(systemd.messages())
        .containsExactly(
            "READY=1",
            "STATUS=follower",
            "WATCHDOG=1",
            "STATUS=apply: committed entries wait",
            "STATUS=follower again",
            "WATCHDOG=1");
  }

  @Test
  void founderThatWaitsForOthersIsReportedAsStarted() {
    try (SystemdStatusReporter report =
        new SystemdStatusReporter(SystemdNotifier.at(systemd.name()))) {
      report.tick();
      report.bootstrap();
      report.serving(() -> new Pulse(true, "follower"));
    }

    Awaitility.await().until(() -> systemd.messages().size() == 7);
    assertThat(systemd.messages())
        .containsExactly(
            "STATUS=starting",
            "EXTEND_TIMEOUT_USEC=30000000",
            "READY=1",
            "STATUS=waiting for the other nodes to bootstrap the cluster",
            "WATCHDOG=1",
            "STATUS=follower",
            "WATCHDOG=1");
  }

  private void awaitMessage(String pattern) {
    Awaitility.await()
        .atMost(START)
        .untilAsserted(
            () -> assertThat(systemd.messages()).anyMatch(message -> message.matches(pattern)));
  }

  private Process serve() throws Exception {
    ProcessBuilder process =
        new ProcessBuilder(
                TestJvm.command(
                    "-Xmx256m",
                    "-cp",
                    System.getProperty("java.class.path"),
                    Main.class.getName(),
                    "serve"))
            .redirectErrorStream(true)
            .redirectOutput(new File(directory.toFile(), "node.log"));
    process.environment().putAll(new TestNode(directory).environment());
    process.environment().put(SystemdNotifier.SOCKET, systemd.name());
    return process.start();
  }
}
