package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DirectoriesCommandTest {
  @TempDir Path host;
  private Path settings;

  @BeforeEach
  void prepareVms() throws IOException {
    Path kernel = Files.createFile(host.resolve("kernel"));
    StringBuilder journal = new StringBuilder();
    for (String name : List.of("running", "left", "deleted")) {
      Path vm = host.resolve(name);
      journal.append("linux\tvmlinux\t%2$s\n%1$s-image\tdisk\t%2$s\n".formatted(name, vm));
      if (!name.equals("deleted")) {
        Files.createFile(Files.createDirectory(vm).resolve("disk"));
        Files.createLink(vm.resolve("vmlinux"), kernel);
      }
    }
    Files.writeString(host.resolve("prepared"), journal);
    settings =
        Files.write(
            host.resolve("agent.env"),
            List.of(
                "UNKEY_ASSETMANAGERD_AGENT_DIR=" + host,
                "UNKEY_ASSETMANAGERD_DATA_DIR=" + host.resolve("node")));
  }

  @Test
  void onlyAProcessWithAFileOfItsOwnUsesADirectory() throws IOException {
    try (var _ = FileChannel.open(host.resolve("running/disk"));
        var _ = FileChannel.open(host.resolve("running/vmlinux"))) {
      String text = ProgramRun.of("directories", "--env-file", settings, "-o", "json").text();
      String json = text.substring(0, text.lastIndexOf('}') + 1); // without root, a warning follows

      List<JsonObject> all =
          JsonParser.parseString(json)
              .getAsJsonObject()
              .getAsJsonArray("directories")
              .asList()
              .stream()
              .map(JsonElement::getAsJsonObject)
              .toList();
      assertThat(all)
          .extracting(row -> row.get("path").getAsString())
          .containsOnly(host + "/running", host + "/left");
      assertThat(all)
          .filteredOn(row ->
              String.valueOf(row.get("processes"))
                  .equals("[" + ProcessHandle.current().pid() + "]"))
          .extracting(row -> row.get("path").getAsString())
          .containsOnly(host + "/running");
    }
  }

  @Test
  void tableShowsTheDirectoriesOfAnAssetWithTheirAge() {
    assertThat(ProgramRun.of("directories", "--env-file", settings, "--asset", "left-image").text())
        .containsPattern("/left +\\d+[sm] +(no|unknown) +left-image, linux")
        .doesNotContain("running");
  }
}
