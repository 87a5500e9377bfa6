package dev.assetmanagerd.raft.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReplaceableRegistryTest {
  @TempDir private Path root;

  @Test
  void failedReplacementLeavesNoCopyOfTheSnapshot() throws IOException {
    Path snapshot = Files.writeString(root.resolve("snapshot"), "bytes");
    Path database = root.resolve("registry.db");
    Files.createDirectories(database.resolve("in-the-way"));

    assertThatIOException().isThrownBy(() -> new ReplaceableRegistry(database).replace(snapshot));

    assertThat(root).isDirectoryNotContaining("glob:**.tmp");
  }
}
