package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.compressors.gzip.GzipCompressorInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;

/** Runs {@code cluster sysdump} for a running node. */
@Tag("slow")
class SysdumpTest {
  private static final String NODE = "sysdump/nodes/n1/";

  @RegisterExtension final Servers servers = new Servers();
  @TempDir Path directory;

  private final StringWriter printed = new StringWriter();

  @Test
  void archiveIsCompleteAndReplacesNoFile() throws Exception {
    TestNode node = servers.node(directory);
    Path archive = directory.resolve("trouble.tgz");
    node.launch();
    LoggerFactory.getLogger("test").warn("something odd has happened");

    assertThat(sysdump(node, archive)).as(printed.toString()).isZero();
    byte[] first = Files.readAllBytes(archive);
    assertThat(sysdump(node, archive)).isNotZero();
    assertThat(archive).hasBinaryContent(first);
    node.stop();

    Map<String, String> texts = read(archive);
    assertThat(texts.get("sysdump/cluster/status.json")).contains("\"nodeId\": \"n1\"");
    assertThat(texts).containsKey("sysdump/cluster/members.json");
    assertThat(texts.get(NODE + "status.json")).contains("\"nodeId\": \"n1\"");
    assertThat(texts.get(NODE + "configuration.txt")).contains("UNKEY_ASSETMANAGERD_PORT=");
    assertThat(texts.get(NODE + "metrics.txt")).contains("assetmanager_commands_applied_total");
    assertThat(texts.get(NODE + "threads.txt")).contains("\"registry-applier\"", "    at ");
    assertThat(texts.get(NODE + "log.txt")).contains("something odd has happened");
    assertThat(texts.get(NODE + "registry.txt")).isEqualTo("in order\n");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(archive)))
        .isEqualTo("rw-------");
  }

  @Test
  void backupAndSysdumpArePrivateAndDestroyNoLinkOrFifo() throws Exception {
    TestNode node = servers.node(directory);
    String endpoint = "--endpoint=127.0.0.1:" + node.port;
    node.launch();
    await()
        .atMost(Duration.ofMinutes(1))
        .until(() ->
            ProgramRun.of("backup", "create", "--to", directory.resolve("first"), endpoint)
                    .exitCode()
                == 0);
    for (List<String> command :
        List.of(List.of("backup", "create", "--to"), List.of("cluster", "sysdump", "-f"))) {
      Path folder = Files.createDirectory(directory.resolve(command.get(1)));
      Path link = Files.createSymbolicLink(folder.resolve("link"), Path.of("nowhere"));
      Path file = folder.resolve("file");
      Path readable = Files.writeString(folder.resolve("file.part"), "of somebody else");

      ProgramRun refused =
          ProgramRun.of(command.get(0), command.get(1), command.get(2), link, endpoint);
      node.run(command.get(0), command.get(1), command.get(2), file.toString());

      assertThat(link).isSymbolicLink();
      assertThat(refused).isEqualTo(new ProgramRun(1, "error: " + link + ": already exists\n"));
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
          .isEqualTo("rw-------");
      assertThat(readable).hasContent("of somebody else");
      assertThat(folder.toFile().list()).containsExactlyInAnyOrder("link", "file", "file.part");

      Path fifo = folder.resolve("fifo");
      assertThat(new ProcessBuilder("mkfifo", fifo.toString()).start().waitFor()).isZero();
      FutureTask<byte[]> piped =
          new FutureTask<>(() -> {
            try (var archive =
                new GzipCompressorInputStream(new ByteArrayInputStream(Files.readAllBytes(fifo)))) {
              return archive.readAllBytes();
            }
          });
      Thread.ofPlatform().daemon().start(piped);
      node.run(command.get(0), command.get(1), command.get(2), fifo.toString());
      assertThat(piped.get(1, TimeUnit.MINUTES)).isNotEmpty();
      assertThat(Files.isRegularFile(fifo)).isFalse();
    }
  }

  private int sysdump(TestNode node, Path archive) {
    CommandLine program = Main.commandLineFor("cluster", "sysdump");
    program.setOut(new PrintWriter(printed)).setErr(new PrintWriter(printed));
    return program.execute(
        "cluster", "sysdump", "-f", archive.toString(), "--endpoint", "127.0.0.1:" + node.port);
  }

  private static Map<String, String> read(Path archive) throws IOException {
    Map<String, String> texts = new TreeMap<>();
    try (TarArchiveInputStream tar =
        new TarArchiveInputStream(new GzipCompressorInputStream(Files.newInputStream(archive)))) {
      for (TarArchiveEntry entry = tar.getNextEntry(); entry != null; entry = tar.getNextEntry()) {
        texts.put(entry.getName(), new String(tar.readAllBytes(), StandardCharsets.UTF_8));
      }
    }
    return texts;
  }
}
