package dev.assetmanagerd.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import dev.assetmanagerd.cli.base.ExitCodes;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class QuotaCommandsTest {
  @TempDir Path directory;
  private CliFixture node;

  @BeforeEach
  void start() {
    node = CliFixture.in(directory);
  }

  @AfterEach
  void stop() {
    node.close();
  }

  private CliRun run(String... arguments) {
    return CliRun.of(node, arguments);
  }

  @Test
  void quotaIsSetListedEnforcedAndDeleted() throws Exception {
    Path file = directory.resolve("file");
    Files.writeString(file, "x".repeat(3000));
    assertThat(run("quota", "set", "--label=team=a", "--max-bytes=4KiB", "--max-assets=5").out())
        .contains("label team=a", "4.0 KiB", "0 B");
    String[] upload = {"asset", "upload", file.toString(), "--type=initrd", "--label=team=a"};
    assertThat(run(upload).exitCode()).isZero();

    CliRun refused = run(upload);

    assertThat(refused.exitCode()).isEqualTo(ExitCodes.UNAVAILABLE);
    assertThat(refused.err())
        .startsWith("error: resource_exhausted: the quota of label \"team=a\" is 4096 bytes");
    assertThat(run("quota", "list").out()).contains("label team=a", "2.9 KiB");
    JsonObject quota =
        run("quota", "list", "-o", "json").json().getAsJsonArray("quotas").get(0).getAsJsonObject();
    assertThat(quota.get("usedBytes").getAsString()).isEqualTo("3000");
    assertThat(run("quota", "delete", "--label=team=a").out()).contains("deleted: label team=a");
    assertThat(run("quota", "delete", "--label=team=a").exitCode()).isEqualTo(ExitCodes.NOT_FOUND);
    assertThat(run(upload).exitCode()).isZero();
  }

  @Test
  void quotaLimitsEitherACallerOrALabel() {
    assertThat(run("quota", "set", "--caller=spiffe://example.org/ci/*", "--max-assets=1").out())
        .contains("caller spiffe://example.org/ci/*");
    String change = "quota set --caller=spiffe://example.org/ci/* -o csv ";
    assertThat(run((change + "--max-bytes=7").split(" ", -1)).out())
        .containsPattern(",7[ B]*,0[ B]*,0[ B]*,1,");
    assertThat(run((change + "--max-assets=0").split(" ", -1)).out())
        .containsPattern(",7[ B]*,0[ B]*,0[ B]*,,");
    assertThat(run("quota", "set", "--max-assets=1").exitCode()).isEqualTo(ExitCodes.USAGE);
    assertThat(run("quota", "set", "--caller=a", "--label=b=c").exitCode())
        .isEqualTo(ExitCodes.USAGE);
    assertThat(run("quota", "set", "--caller=a", "--max-bytes=4G").err()).contains("GiB");
    assertThat(run("quota", "set", "--caller=a", "--max-bytes=99999999TiB").exitCode())
        .isEqualTo(ExitCodes.USAGE);
  }
}
