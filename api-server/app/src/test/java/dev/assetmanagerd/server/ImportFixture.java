package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.gson.JsonParser;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;

/** A node to import into, and a disk as disk.raw and disk.qcow2. */
abstract class ImportFixture extends PullFixture {
  @BeforeAll
  void makeADisk() throws Exception {
    shell(
        "mkdir files && head -c 300000 /dev/urandom >files/data && mke2fs -q -t ext4 -d files disk.raw 20M && qemu-img convert -O qcow2 disk.raw disk.qcow2");
  }

  String importing(String file) {
    return "asset import --temp-dir "
        + directory.resolve("node/cache")
        + " "
        + directory
        + "/"
        + file;
  }

  String checksum(String reference) {
    return JsonParser.parseString(run(0, "asset get -o json " + reference))
        .getAsJsonObject()
        .getAsJsonObject("asset")
        .get("checksum")
        .getAsString();
  }

  @BeforeEach
  void makeRoomForTemporaryFiles() throws IOException {
    Files.createDirectories(directory.resolve("node/cache"));
  }

  @AfterEach
  void noArchiveAndNoTemporaryFileIsLeft() {
    await()
        .untilAsserted(
            () ->
                assertThat(run(0, "asset list -o name") + run(0, "asset deleted -o name"))
                    .doesNotContain("import-"));
    assertThat(directory.resolve("node/cache").toFile().list())
        .noneMatch(name -> name.startsWith("assetmanagerd-upload"));
  }

  String sha256(String file) throws Exception {
    return shell("sha256sum " + file).substring(0, 64);
  }

  /** Returns the output of a command that fails, adds no asset, and moves no channel. */
  String rejected(int exitCode, String line) {
    String before = run(0, "asset list -o name");
    String output = run(exitCode, line + " --channel never/moved");
    await().untilAsserted(() -> assertThat(run(0, "asset list -o name")).isEqualTo(before));
    assertThat(run(0, "channel list")).doesNotContain("never/moved");
    return output;
  }

  /** The commands and options that a message suggests, if they begin with a text. */
  static List<String> suggested(String start, String message) {
    List<String> found =
        Pattern.compile("`([^`]*)`")
            .matcher(message)
            .results()
            .map(match -> match.group(1))
            .filter(text -> text.startsWith(start))
            .toList();
    assertThat(found).as(message).isNotEmpty();
    return found;
  }
}
