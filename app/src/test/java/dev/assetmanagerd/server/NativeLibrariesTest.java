package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.config.ProcessEnvironment;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import dev.assetmanagerd.testsupport.TestJvm;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Real processes start with disks that cannot take their native libraries. */
@Tag("slow")
final class NativeLibrariesTest {
  @TempDir Path home;

  @Test
  void nodeLoadsThemFromItsOwnDirectoryAndLeavesNoFile() throws Exception {
    TestNode node = new TestNode(home.resolve("node"));
    Path own = node.config().dataDirectory();
    Files.createDirectories(own.resolve(".assetmanagerd-native-999999999-1/left"));
    try (var tmp = ScratchFileSystem.tmpfs(home, "noexec")) {
      assertThat(librariesOf("serve", node.environment(), node, tmp.directory(), own))
          .contains("zstd", "sqlite", "libnetty_tcnative", "libnetty_transport", "ratis");
      assertThat(tmp.directory()).isEmptyDirectory();
      assertThat(own).isDirectoryNotContaining("glob:**native-*");
    }
  }

  @Test
  void agentStartsWhenItsOwnDiskAndTmpAreFull() throws Exception {
    TestNode ports = new TestNode(home.resolve("ports"));
    try (var disk = ScratchFileSystem.tmpfs(home, "size=64k")) {
      Path full = disk.directory();
      Files.write(full.resolve("filler"), new byte[64 << 10]);
      Map<String, String> environment =
          ProcessEnvironment.with(
              Map.of(),
              Map.of(
                  "HOST_ID",
                  "full",
                  "AGENT_NODES",
                  "127.0.0.1:" + ports.raftPort,
                  "AGENT_PORT",
                  Integer.toString(ports.port),
                  "AGENT_DIR",
                  full + "/agent",
                  "PREPARE_ROOTS",
                  full + "/jails",
                  "TLS_MODE",
                  "disabled",
                  "OTEL_ENABLED",
                  "false",
                  "OTEL_PROMETHEUS_ENABLED",
                  "false"));
      assertThat(librariesOf("agent", environment, ports, full, Path.of("/dev/shm")))
          .contains("zstd", "libnetty_tcnative", "libnetty_transport");
    }
  }

  /** Starts a service, returns what it has mapped from a directory, and kills it. */
  private String librariesOf(
      String command, Map<String, String> environment, TestNode ports, Path tmp, Path from)
      throws Exception {
    Path log = home.resolve("log");
    ProcessBuilder builder =
        new ProcessBuilder(
                TestJvm.command(
                    TestJvm.QUICK,
                    "-Djava.io.tmpdir=" + tmp,
                    "-cp",
                    System.getProperty("java.class.path"),
                    Main.class.getName(),
                    command))
            .redirectErrorStream(true)
            .redirectOutput(log.toFile());
    builder.environment().putAll(environment);
    Process process = builder.start();
    try {
      await()
          .atMost(Duration.ofMinutes(2))
          .ignoreExceptions()
          .until(() -> !process.isAlive() || ports.get(ports.port, "/health").statusCode() > 0);
      assertThat(process.isAlive()).as("%s", Files.readString(log)).isTrue();
      return Files.readAllLines(Path.of("/proc/" + process.pid() + "/maps")).stream()
          .filter(line -> line.contains(from + "/.assetmanagerd-native-"))
          .toList()
          .toString();
    } finally {
      process.destroyForcibly().waitFor();
    }
  }
}
