package dev.assetmanagerd.setup;

import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.server.TestNode;
import dev.assetmanagerd.setup.node.BackupSetup;
import dev.assetmanagerd.testsupport.S3Server;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class BackupLocationStartTest {
  private static final String LOCATION = "BACKUP_LOCATION";

  @TempDir private Path directory;

  @Test
  void missingDirectoryIsNamedInTheErrorAndNotCreated() throws Exception {
    Path missing = directory.resolve("missing");
    assertRefused(Map.of(LOCATION, "file://" + missing), missing.toString(), "no such directory");
    Path file = Files.writeString(directory.resolve("file"), "x");
    assertRefused(Map.of(LOCATION, "file://" + file), file.toString(), "no such directory");
    BackupSetup.openPlace(config(Map.of(LOCATION, "file://" + Files.createDirectory(missing))))
        .orElseThrow()
        .close();
  }

  @Test
  void missingBucketIsNamedInTheError() throws Exception {
    S3Server server = S3Server.shared();
    String bucket = server.newBucket();
    // A cold server can answer too late for the check, and a node starts without an answer.
    Awaitility.await()
        .atMost(Duration.ofMinutes(2))
        .untilAsserted(() ->
            assertRefused(
                bucket(server.endpoint(), "no-such-bucket"),
                "s3://no-such-bucket/b",
                "no such bucket"));
    BackupSetup.openPlace(config(bucket(server.endpoint(), bucket))).orElseThrow().close();
  }

  @Test
  void nodeStartsIfTheBackupServerDoesNotAnswer() throws Exception {
    int port;
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = socket.getLocalPort();
    }
    BackupSetup.openPlace(config(bucket(URI.create("http://127.0.0.1:" + port), "backups")))
        .orElseThrow()
        .close();
  }

  private static Map<String, String> bucket(URI endpoint, String bucket) {
    return Map.of(
        LOCATION,
        "s3://" + bucket + "/b",
        "S3_ENDPOINT",
        endpoint.toString(),
        "S3_PATH_STYLE",
        "true",
        "S3_REGION",
        "us-east-1",
        "S3_ACCESS_KEY_ID",
        "key",
        "S3_SECRET_ACCESS_KEY",
        "secret",
        "STORAGE_TIMEOUT",
        "5s");
  }

  private void assertRefused(Map<String, String> more, String... words) throws Exception {
    NodeConfig config = config(more);
    var thrown =
        assertThatExceptionOfType(StartException.class)
            .isThrownBy(() -> BackupSetup.openPlace(config).orElseThrow().close())
            .withMessageContaining("UNKEY_ASSETMANAGERD_" + LOCATION);
    for (String word : words) {
      thrown.withMessageContaining(word);
    }
  }

  private NodeConfig config(Map<String, String> more) throws Exception {
    Map<String, String> environment = new TestNode(directory).environment();
    more.forEach((name, value) -> environment.put("UNKEY_ASSETMANAGERD_" + name, value));
    return NodeConfig.read(environment);
  }
}
