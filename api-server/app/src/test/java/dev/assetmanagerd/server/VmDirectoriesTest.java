package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What an agent makes of the files in an owner's directory. */
@Tag("slow")
class VmDirectoriesTest extends VmFixture {
  @Test
  void bothTheSaveAndTheNextPrepareWarnOfALinkedDisk() throws Exception {
    TestAgent agent = agent("linked");
    createVm(agent, "linked", "");
    begin(agent, "linked", "one");
    Files.createSymbolicLink(
        vm(agent, "one/data.ext4"), Files.writeString(vm(agent, "volume"), "data"));
    assertThat(ok(call(agent, "Save", "linked", RELEASE)).toString())
        .contains("data.ext4", "is not saved");
    ok(call(agent, "Await", "linked", ""));
    assertThat(ok(prepareVm(agent, "linked", "two", "")).toString())
        .contains("data.ext4", "is missing");
  }
}
