package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/** {@code config check} reads a node's files as people save them. */
@Tag("slow")
class ConfigCheckTest {
  private static final String PREFIX = "UNKEY_ASSETMANAGERD_";

  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
  void filesMayHaveByteOrderMarksAndWindowsLineEnds(Charset charset) throws IOException {
    Path policy = Files.writeString(directory.resolve("policy"), "\uFEFFCN=a=Reader\r\n", charset);
    Path tokens =
        Files.writeString(
            directory.resolve("tokens"), "\uFEFFci " + "Ab".repeat(32) + " reader\r\n", charset);
    Path file =
        Files.writeString(
            directory.resolve("env"),
            "\uFEFF%sACCESS_POLICY_FILE=%s\r\n%sACCESS_TOKENS_FILE = %s\r\n"
                .formatted(PREFIX, policy, PREFIX, tokens),
            charset);

    ProgramRun good = ProgramRun.of("config", "check", "--env-file", file);
    assertThat(good.exitCode()).as(good.text()).isZero();

    for (Path broken : List.of(tokens, policy)) {
      Files.writeString(broken, "nonsense");
      ProgramRun bad = ProgramRun.of("config", "check", "--env-file", file);
      assertThat(bad.exitCode()).isEqualTo(2);
      assertThat(bad.text()).contains(broken.toString());
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "TLS_MODE",
        "unkey_assetmanagerd_tls_mode",
        "ASSETMANAGERD_TLS_MODE",
        PREFIX + "USER_ID",
        PREFIX + "SERVER_ADDRESS"
      })
  void ignoredVariableGetsAWarning(String name) throws IOException {
    ProgramRun ran = run("check", name + "=disabled");

    assertThat(ran.exitCode()).isZero();
    assertThat(ran.text()).contains("warning: " + name + " is ignored");
  }

  @ParameterizedTest
  @CsvSource({
    "GC_MAX_AGE=2 days, GC_MAX_AGE=48h",
    "MAX_ASSET_SIZE=1 GB, MAX_ASSET_SIZE=1000000000",
    "ADDRESS=[0:0::1], ADDRESS=::1",
    "GC_ENABLED=Off, GC_ENABLED=false",
    "GC_MAX_AGE=6m, write 6min for minutes",
    "GC_ORPHAN_AGE=6m, write 6min for minutes",
    "UNDELETE_WINDOW=6m, write 6min for minutes",
    "AUDIT_RETENTION=6m, write 6min for minutes",
    "GC_MAX_AGE=6min, GC_MAX_AGE=6m",
    "GC_MAX_AGE=30, the duration needs a unit"
  })
  void variablesAreReadLikeOptions(String typed, String printed) throws IOException {
    assertThat(run("print", PREFIX + typed).text()).contains(printed);
  }

  @Test
  void everyCommandHasHelp() {
    assertHelp(Main.commandLine());
  }

  @Test
  void missingBackupIsNamedAsMissing() {
    for (String command : List.of("restore", "verify")) {
      assertThat(ProgramRun.of("backup", command, directory.resolve("none")).text())
          .contains("none: there is no such file");
    }
  }

  @Test
  void standardVariableNamesTheSpiffeSocketUnlessOursDoes() throws IOException {
    String standard = "SPIFFE_ENDPOINT_SOCKET=unix:///run/a.sock\n";

    assertThat(run("print", standard).text()).contains("SPIFFE_SOCKET=/run/a.sock");
    assertThat(run("print", standard + PREFIX + "SPIFFE_SOCKET=/b").text())
        .contains("SPIFFE_SOCKET=/b\n");
    assertThat(run("check", "SPIFFE_ENDPOINT_SOCKET=tcp://127.0.0.1:1").text())
        .contains("is not a Unix socket");
  }

  @ParameterizedTest
  @ValueSource(strings = {"STORAGE_BACKEND=nfs", "STORAGE_BACKEND=s3", "CLUSTER_JOIN=other:1"})
  void emptyClusterIdIsRefusedIfTheStoreIsShared(String sharing) throws IOException {
    String empty = PREFIX + "CLUSTER_ID=\"\"\n";

    assertThat(run("check", empty).exitCode()).isZero();
    assertThat(run("check", empty + PREFIX + sharing).text()).contains("CLUSTER_ID is empty");
  }

  @Test
  void fileOfAnAgentWithoutNodesNamesWhatIsMissing() throws IOException {
    ProgramRun ran = run("check", PREFIX + "HOST_ID=vm1");

    assertThat(ran.exitCode()).isEqualTo(2);
    assertThat(ran.text()).contains("which need " + PREFIX + "AGENT_NODES");
  }

  @Test
  void commentAfterAValueGetsAWarning() throws IOException {
    assertThat(run("check", PREFIX + "CACHE_DIR=/srv/cache  # fast disk").text())
        .contains("warning: " + PREFIX + "CACHE_DIR includes the text after \"#\"");
    assertThat(run("check", PREFIX + "CACHE_DIR=/srv/cache#2").text()).doesNotContain("warning");
  }

  private static void assertHelp(CommandLine command) {
    assertThat(command.getCommandSpec().optionsMap())
        .as(command.getCommandName())
        .containsKey("--help");
    command.getSubcommands().values().forEach(ConfigCheckTest::assertHelp);
  }

  private ProgramRun run(String command, String line) throws IOException {
    return ProgramRun.of(
        "config", command, "--env-file", Files.writeString(directory.resolve("env"), line));
  }
}
