package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.rootfs.TestShell;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** wget, Ansible and qemu-img at a channel that moves. */
@Tag("slow")
class DownloadToolsTest extends SavesFixture {
  private String url(String reference) {
    return "http://127.0.0.1:" + node.port + "/assets/" + reference;
  }

  @CanIgnoreReturnValue
  private String shell(String script) throws Exception {
    return TestShell.run(directory, "export no_proxy=127.0.0.1 LC_ALL=C.UTF-8; " + script);
  }

  private static void awaitNextSecond() {
    long second = Instant.now().getEpochSecond();
    await().until(() -> Instant.now().getEpochSecond() > second);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          wget    | wget -N URL
          ansible | ansible localhost -m get_url -a "url=URL dest=$PWD/ansible"
          """)
  void toolFetchesOnlyAfterAChangeAndARollbackIsOne(String name, String command) throws Exception {
    String fetch = command.replace("URL", url("tools/" + name)) + " 2>&1 </dev/null";
    byte[] first = upload(name + "1", 100);
    byte[] second = upload(name + "2", 100);
    node.run("channel", "move", "tools/" + name, name + "1");
    node.run("channel", "move", "tools/" + name, name + "2");
    awaitNextSecond();

    shell(fetch);
    assertThat(directory.resolve(name)).binaryContent().isEqualTo(second);
    assertThat(shell(fetch)).contains("Not Modified");

    node.run("channel", "rollback", "tools/" + name);
    shell(fetch);
    assertThat(directory.resolve(name)).binaryContent().isEqualTo(first);

    node.run("channel", "move", "tools/" + name, name + "2"); // often in the same second
    shell(fetch);
    assertThat(directory.resolve(name)).binaryContent().isEqualTo(second);
  }

  @Test
  void qemuImgConvertsAChannelAfterEachMove() throws Exception {
    TestAgent agent = agent("qemu");
    for (String id : List.of("q1", "q2", "q3")) {
      byte[] disk = upload(id, 9 * MIB);
      node.run("channel", "move", "tools/qemu", id);

      // With parallel reads, qemu-img can wait for ever while it has no request open.
      shell(
          "timeout 120 qemu-img convert -m 1 -f raw http://127.0.0.1:"
              + agent.port
              + "/assets/tools/qemu converted");

      assertThat(directory.resolve("converted")).binaryContent().isEqualTo(disk);
    }
  }

  @Test
  void readerOfRangesNeverGetsThoseOfASecondAsset() throws Exception {
    upload("r1", 100);
    upload("r2", 100);
    node.run("channel", "move", "tools/ranges", "r1");
    node.run("channel", "move", "tools/ranges", "r2");
    HttpClient reader = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    HttpRequest range =
        HttpRequest.newBuilder(URI.create(url("tools/ranges")))
            .header("Range", "bytes=5-9")
            .build();
    Callable<Integer> read =
        () -> reader.send(range, HttpResponse.BodyHandlers.discarding()).statusCode();
    assertThat(read.call()).isEqualTo(428);
    shell("curl -fsI " + url("tools/ranges"));
    assertThat(read.call()).isEqualTo(206);

    node.run("channel", "rollback", "tools/ranges");

    assertThat(read.call()).isEqualTo(428);
    shell("curl -fsI " + url("tools/ranges")); // a second reader on its host
    assertThat(read.call()).isEqualTo(428);
    assertThat(shell("curl -s -r 5-9 " + url("tools/ranges"))).contains("may have moved");
  }

  @Test
  void headFailsAsGetDoesIfTheBytesAreGone() throws Exception {
    // Each method has its own asset, because the first failure marks an asset as lost.
    for (String how : List.of("-I", "-G")) {
      upload("lost" + how, 100 + how.charAt(1));
      Files.delete(blob(asset("lost" + how)));

      assertThat(shell("curl -s " + how + " -o /dev/null -w '%{http_code}' " + url("lost" + how)))
          .isEqualTo("500");
    }
  }

  @Test
  void transferCodingIsNeverStored() throws Exception {
    assertThat(
            shell(
                "echo text | gzip | curl -s -w '%{http_code}' -T - -H 'Transfer-Encoding: gzip, chunked' "
                    + url("coded?type=rootfs")))
        .contains("Transfer-Encoding")
        .endsWith("501");
    assertThat(list("ROOTFS")).doesNotContain("coded");
  }
}
