package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Tag("slow")
@Isolated
class CheckpointLimitTest extends VmFixture {
  @Test
  void saveSucceedsOnceACheckpointIsRemoved() throws Exception {
    TestAgent agent = agent("kept");
    createVm(agent, "checkpoints", "");
    begin(agent, "checkpoints", "one");
    System.setProperty("assetmanagerd.maxSaves", "3"); // the first head counts too
    try {
      save(agent, "checkpoints", ", 'checkpoint': 'first'");
      save(agent, "checkpoints", ", 'checkpoint': 'second'");
      Files.writeString(vm(agent, "one/disk"), "work");
      String third = ", 'checkpoint': 'third'" + RELEASE;
      assertThat(reason(call(agent, "Save", "checkpoints", third)))
          .isEqualTo("TOO_MANY_CHECKPOINTS");

      node.run("vm", "update", "checkpoints", "--remove-checkpoint=first");
      save(agent, "checkpoints", third);
    } finally {
      System.clearProperty("assetmanagerd.maxSaves");
    }
    assertThat(begin(agent, "checkpoints", "two")).isEqualTo("boot work");
  }
}
