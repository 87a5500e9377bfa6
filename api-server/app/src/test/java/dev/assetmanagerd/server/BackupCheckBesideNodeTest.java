package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.backup.BackupReader;
import dev.assetmanagerd.backup.UnpackedBackup;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.s3server.S3Server;
import dev.assetmanagerd.server.node.NodeServer;
import dev.assetmanagerd.setup.node.BackupSetup;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code backup verify --blobs} on the host of a running node. */
@Tag("slow")
class BackupCheckBesideNodeTest {
  private static final String PREFIX = "UNKEY_ASSETMANAGERD_";

  @TempDir private Path directory;

  @Test
  void checkOfBackupBlobsDoesNotDisturbUploads() throws Exception {
    Path kept = Files.createDirectory(directory.resolve("kept"));
    TestNode node = new TestNode(directory);
    Map<String, String> environment = node.environment();
    environment.put(PREFIX + "BACKUP_LOCATION", "file://" + kept);
    UnpackedBackup backup;
    try (NodeServer running = NodeServer.start(NodeConfig.read(environment))) {
      assertThat(running.terminated()).isNotDone();
      backup = backup(node, kept);
      Path upload = upload(node.blobs().resolve(".staging"));

      assertThat(BackupSetup.checkBlobs(NodeConfig.read(environment), backup).missing()).isZero();

      assertThat(upload).exists();
    }

    environment.putAll(bucket());
    Path upload = upload(Files.createDirectories(directory.resolve("cache").resolve("spool")));
    assertThat(BackupSetup.checkBlobs(NodeConfig.read(environment), backup).missing()).isZero();
    assertThat(upload).exists();
  }

  private static Path upload(Path staging) throws Exception {
    return Files.writeString(staging.resolve("staged-n1-" + UUID.randomUUID()), "so far");
  }

  private UnpackedBackup backup(TestNode node, Path kept) throws Exception {
    // The node refuses until it leads and the cluster is at the level that backups need.
    await("a backup")
        .atMost(Duration.ofSeconds(60))
        .until(
            () -> node.call("assetmanagerd.backup.v1.BackupService/CreateBackup", "{}"),
            answer -> answer.statusCode() == 200);
    try (Stream<Path> files = Files.list(kept);
        InputStream in = Files.newInputStream(files.findFirst().orElseThrow())) {
      return BackupReader.read(in, Files.createDirectory(directory.resolve("unpacked")));
    }
  }

  private static Map<String, String> bucket() throws IOException {
    S3Server server = S3Server.shared();
    Map<String, String> options = new HashMap<>();
    options.put(PREFIX + "STORAGE_BACKEND", "s3");
    options.put(PREFIX + "S3_BUCKET", server.newBucket());
    options.put(PREFIX + "S3_ENDPOINT", server.endpoint().toString());
    options.put(PREFIX + "S3_PATH_STYLE", "true");
    options.put(PREFIX + "S3_REGION", "us-east-1");
    options.put(PREFIX + "S3_ACCESS_KEY_ID", "key");
    options.put(PREFIX + "S3_SECRET_ACCESS_KEY", "secret");
    return options;
  }
}
