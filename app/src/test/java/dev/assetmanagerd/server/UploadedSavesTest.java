package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** VMs that resume from the result of {@code set upload --snapshot}. */
@Tag("slow")
final class UploadedSavesTest extends SavesFixture {
  @Test
  void nextPauseInheritsDisksAndKernelsButNotTheOldMemory() throws Exception {
    Path files = Files.createDirectory(directory.resolve("paused"));
    byte[] ext4 =
        ByteBuffer.allocate(PAGE).putShort(1080, (short) 0x53EF).put(1100, (byte) 1).array();
    Files.write(files.resolve("root"), ext4);
    Files.write(
        files.resolve("vmlinux"),
        ByteBuffer.allocate(PAGE).putInt(0x7F454C46).put(16, (byte) 2).array());
    Files.write(files.resolve("initrd"), bytes(1, PAGE));
    // It begins with an arm64 kernel of 100 bytes.
    Files.write(
        files.resolve("old"),
        ByteBuffer.allocate(PAGE).putInt(56, 0x41524D64).put(16, (byte) 100).array());
    Files.writeString(
        files.resolve("set.json"),
        "{'variants': [{'files': [{'name': 'initrd', 'shared': true}, {'name': 'root', 'shared': true}]}]}"
            .replace('\'', '"'));
    node.run(
        "set",
        "upload",
        files.toString(),
        "--snapshot",
        "--id=uploaded",
        "--shared=vmlinux",
        "--shared=old");
    TestAgent agent = agent("inheriting", ROOMY);

    startVm(agent, "inheriting", "uploaded", "");
    for (int pause = 2; pause <= 3; pause++) {
      Files.write(vm(agent, "vm/new"), bytes(pause, PAGE));
      store(
          agent,
          "inheriting",
          "'files': [{'name': 'memory', 'source': 'new'}], 'assumeConsistent': true, 'omit': ['old'], 'release': true");
      takeOver(agent, "inheriting");
      assertThat(vm(agent, "vm").toFile().list())
          .contains("vmlinux", "initrd")
          .doesNotContain("old");
      assertThat(vm(agent, "vm/root")).hasBinaryContent(ext4);
    }
  }

  @Test
  void packedMemberOutsideItsSetComesWithAWarning() throws Exception {
    Path files = Files.createDirectory(directory.resolve("packed"));
    Files.write(files.resolve("disk"), bytes(4, PAGE));
    node.run("set", "upload", files.toString(), "--packed", "--id=packed");
    String member = member("packed").get("id").getAsString();
    ok(create("borrowing", "{'name': 'disk', 'assetId': '" + member + "'}"));
    TestAgent agent = agent("warning");

    assertThat(ok(agent.prepare("packed")).has("warnings")).isFalse();
    assertThat(ok(agent.prepare(member)).toString()).contains("is a pack");
    assertThat(ok(agent.prepare("borrowing")).toString()).contains("is a pack");
  }

  @Test
  void directoryWithTwoMemoryFilesIsNoSnapshot() throws Exception {
    Path files = Files.createDirectory(directory.resolve("two-memories"));
    for (String name : List.of("memory", "memory.new", "state")) {
      Files.writeString(files.resolve(name), name);
    }
    String[] upload = {"set", "upload", files.toString(), "--snapshot", "--id=one-memory"};
    assertThatThrownBy(() -> node.run(upload)).hasMessageContaining("[memory, memory.new]");

    Files.move(
        files.resolve("memory.new"), files.resolve("memory"), StandardCopyOption.REPLACE_EXISTING);
    assertThat(node.run(upload)).contains("one-memory");
  }
}
