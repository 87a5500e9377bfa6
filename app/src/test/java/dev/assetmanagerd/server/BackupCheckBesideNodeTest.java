package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.backup.BackupReader;
import dev.assetmanagerd.backup.UnpackedBackup;
import dev.assetmanagerd.setup.node.BackupSetup;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code backup verify --blobs} on the host of a running node. */
@Tag("slow")
class BackupCheckBesideNodeTest {

  @RegisterExtension final Servers servers = new Servers();
  @TempDir private Path directory;

  @Test
  void checkOfBackupBlobsDoesNotDisturbUploads() throws Exception {
    Path kept = Files.createDirectory(directory.resolve("kept"));
    TestNode node = servers.node(directory);
    node.set("BACKUP_LOCATION", "file://" + kept).set("BACKUP_INTERVAL", "0s");
    node.launch();
    UnpackedBackup backup = backup(node, kept);
    Path upload = upload(node.blobs().resolve(".staging"));

    assertThat(BackupSetup.checkBlobs(node.config(), backup).missing()).isZero();

    assertThat(upload).exists();
    node.stop();

    S3Server s3 = S3Server.shared();
    node.useBucket(s3.endpoint(), s3.newBucket());
    upload = upload(Files.createDirectories(directory.resolve("cache").resolve("spool")));
    assertThat(BackupSetup.checkBlobs(node.config(), backup).missing()).isZero();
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
}
