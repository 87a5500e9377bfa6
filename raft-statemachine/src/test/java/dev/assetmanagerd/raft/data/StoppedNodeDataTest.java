package dev.assetmanagerd.raft.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.raft.TestCluster;
import dev.assetmanagerd.raft.TestCommands;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Moves the data of a stopped node aside, so that it can start again with an empty directory. */
@Tag("slow")
class StoppedNodeDataTest {
  @TempDir private Path root;

  @Test
  void rebuildKeepsTheOldDataAside() throws Exception {
    try (var cluster = new TestCluster(root, 1)) {
      cluster.start("n1");
      cluster.propose("n1", TestCommands.register("a-1"));
      cluster.stop("n1");
      StoppedNodeData data = new StoppedNodeData(cluster.directory("n1"));
      assertThat(data.isEmpty()).isFalse();

      data.quarantine("set-aside-1");

      assertThat(data.isEmpty()).isTrue();
      Path aside = cluster.directory("n1").resolve("set-aside-1");
      assertThat(aside.resolve("node.json")).isRegularFile();
      assertThat(aside.resolve("db").resolve("registry.db")).isRegularFile();
      assertThat(aside.resolve("raft")).isNotEmptyDirectory();
      cluster.start("n1");
      assertThat(cluster.readsLinearizably("n1", "a-1")).isFalse();
    }
  }

  @Test
  void interruptedRebuildPreventsTheStartUntilRepeated() throws Exception {
    try (var cluster = new TestCluster(root, 1)) {
      cluster.start("n1");
      cluster.propose("n1", TestCommands.register("a-1"));
      cluster.stop("n1");
      Path aside = Files.createDirectories(cluster.directory("n1").resolve("set-aside-1"));
      Files.move(cluster.directory("n1").resolve("raft"), aside.resolve("raft"));
      assertThatThrownBy(() -> cluster.start("n1")).isInstanceOf(DamagedException.class);

      StoppedNodeData data = new StoppedNodeData(cluster.directory("n1"));
      data.quarantine("set-aside-1");
      assertThat(data.isEmpty()).isTrue();
      assertThat(aside.resolve("raft")).isNotEmptyDirectory();
    }
  }

  @Test
  void otherMembersAreReadFromTheData() throws Exception {
    assertThat(new StoppedNodeData(root).otherMembers("n1")).isEmpty();
    try (var cluster = new TestCluster(root, 3).startAll()) {
      cluster.awaitLeader();
      cluster.propose("n1", TestCommands.register("a-1"));
      cluster.stop("n1");
      assertThat(new StoppedNodeData(cluster.directory("n1")).otherMembers("n1"))
          .containsExactlyInAnyOrder("n2:1", "n3:1");
    }
  }

  @Test
  void onlyTheLatestOldDataAreKept() throws IOException {
    Files.createDirectories(root.resolve("set-aside-1").resolve("db"));
    Files.createDirectories(root.resolve("set-aside-2").resolve("db"));
    Files.createDirectories(root.resolve("raft"));
    new StoppedNodeData(root).forget("set-aside-", "set-aside-2");
    assertThat(root).isDirectoryNotContaining("glob:**/set-aside-1");
    assertThat(root.resolve("set-aside-2")).isDirectory();
    assertThat(root.resolve("raft")).isDirectory();
  }

  @Test
  void recordedDamageIsRead() throws IOException {
    assertThat(new StoppedNodeData(root).recordedDamage()).isEmpty();
    NodeIdentityFile.fresh("test", "n1").write(root.resolve("node.json"));
    assertThat(new StoppedNodeData(root).recordedDamage()).isEmpty();
    NodeIdentityFile.fresh("test", "n1").withDamaged("it differs").write(root.resolve("node.json"));
    assertThat(new StoppedNodeData(root).recordedDamage()).contains("it differs");
  }
}
