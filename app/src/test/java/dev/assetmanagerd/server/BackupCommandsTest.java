package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class BackupCommandsTest {
  @RegisterExtension final Servers servers = new Servers();
  @TempDir private Path directory;

  @Test
  void backupIsKeptAsLongAsAskedAndIsForgottenOnlyWithItsFile() throws Exception {
    Path kept = Files.createDirectory(directory.resolve("kept"));
    TestNode node = servers.node(directory);
    node.set("BACKUP_LOCATION", "file://" + kept).set("BACKUP_INTERVAL", "0s").start();

    assertThat(node.run("backup", "create", "--keep-for=30d")).containsPattern(" (30d|29d)");

    String id = node.run("backup", "list", "-o", "name").strip();
    Path file = kept.resolve(Objects.requireNonNull(kept.toFile().list())[0]);
    assertThat(node.run("backup", "list")).contains(" complete ");
    Files.delete(file);
    assertThat(node.run("backup", "list")).contains(" missing ");
    assertThatThrownBy(() -> node.run("backup", "forget", id)).hasMessageContaining("is not there");
    Files.createDirectories(file.resolve("in-the-way"));
    assertThatThrownBy(() -> node.run("backup", "forget", id))
        .hasMessageContaining("cannot be deleted");
    assertThat(node.run("backup", "list", "-o", "json")).contains("STATE_FORGETTING");

    assertThat(node.run("backup", "forget", id, "--keep-file")).contains("forgotten");
  }

  @Test
  void noBackupIsMadeInADirectoryThatLacksAllEarlierOnes() throws Exception {
    Path kept = Files.createDirectory(directory.resolve("kept"));
    TestNode node = servers.node(directory);
    node.set("BACKUP_LOCATION", "file://" + kept).set("BACKUP_INTERVAL", "0s").start();
    node.run("backup", "create");
    String id = node.run("backup", "list", "-o", "name").strip();

    Files.move(kept, directory.resolve("unmounted"));
    Files.createDirectory(kept);

    assertThatThrownBy(() -> node.run("backup", "create"))
        .hasMessageContainingAll("failed_precondition", "BACKUP_LOCATION", id, "--keep-file");
    assertThat(kept).isEmptyDirectory();

    node.run("backup", "forget", id, "--keep-file");
    node.run("backup", "create");
    assertThat(kept).isNotEmptyDirectory();
  }
}
