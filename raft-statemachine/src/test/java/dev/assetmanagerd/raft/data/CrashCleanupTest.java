package dev.assetmanagerd.raft.data;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Temporary files that a killed process left in the data directory. */
class CrashCleanupTest {
  @TempDir private Path root;

  @ParameterizedTest
  @ValueSource(
      strings = {
        "node.json.tmp",
        "founding.json.tmp",
        "db/registry.db.tmp",
        "db/snapshot.tmp",
        "raft/group/current/raft-meta.tmp",
        "raft/group/current/raft-meta.conf.tmp",
        "raft/group/tmp/snapshot-1/part"
      })
  void nextStartDeletesIt(String name) throws IOException {
    Path leftover = root.resolve(name);
    Files.createDirectories(leftover.resolveSibling(""));
    Files.writeString(leftover, "half");
    Path votes = Files.createDirectories(root.resolve("raft/group/current")).resolve("raft-meta");
    Files.writeString(votes, "term=1");

    CrashCleanup.clear(root, root.resolve("raft"));

    assertThat(leftover).doesNotExist();
    assertThat(votes).exists();
  }

  @ParameterizedTest
  @ValueSource(strings = {"node.json.tmp", "founding.json.tmp"})
  void unfinishedMarkerDoesNotPreventARestore(String name) throws IOException {
    Path leftover = Files.writeString(root.resolve(name), "{");

    RestoredDirectory.begin(root).abandon();

    assertThat(leftover).doesNotExist();
  }
}
