package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A caller's mistake never costs a VM its last good snapshot. */
@Tag("slow")
class MistakenPausesTest extends SavesFixture {
  private static final String FILES =
      "'files': [{'name': 'memory', 'source': 'saved', 'shared': true}, {'name': 'disk'}], 'assumeConsistent': true";

  /** Writes the files of a moment, and returns the fields that save them. */
  private static String moment(TestAgent agent, int moment) throws IOException {
    Files.writeString(vm(agent, "vm/disk"), "moment " + moment);
    Files.write(vm(agent, "vm/saved"), memoryAt(moment));
    return FILES;
  }

  private static byte[] memoryAt(int moment) {
    return bytes(moment, MIB);
  }

  private List<String> ids(String vm) {
    return node.run("set", "list", "--vm=" + vm, "-o", "name").lines().toList();
  }

  @Test
  void replacingASaveIsNoCollection() throws Exception {
    TestAgent agent = agent("replaced");
    bootVm(agent, "replaced", ", 'keep': 1");
    store(agent, "replaced", moment(agent, 1));
    String last = store(agent, "replaced", moment(agent, 2));

    soon(() -> assertThat(ids("replaced")).containsExactly(last));
    assertThatThrownBy(() -> node.run("asset", "undelete", "--collection=last", "--dry-run"))
        .hasMessageContaining("no deleted asset matches");
  }

  @Test
  void repeatedPrepareNeverJoinsMemoryWithANewerDisk() throws Exception {
    TestAgent agent = agentWithVm("torn");
    store(agent, "torn", moment(agent, 1) + ", 'release': true");
    start(agent, "vm:torn", "");
    assertThat(ok(prepare(agent, "vm:torn", "vm", "")).has("warnings")).isFalse();

    Files.writeString(vm(agent, "vm/disk"), "moment 2");
    DurableFiles.deleteRecursively(agent.directory.resolve("directories")); // as a power cut may
    assertThat(prepare(agent.start(), "vm:torn", "vm", "").body())
        .contains("failed_precondition", "has changed since");
    assertThat(vm(agent, "vm/disk")).hasContent("moment 2");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void resumeDoesNotTakeABadBitFromTheCache(boolean restart) throws Exception {
    String name = "bit-" + restart;
    TestAgent agent = agentWithVm(name);
    store(agent, name, moment(agent, 1));
    Path file =
        Iterables.getOnlyElement(TestNode.filesOfSize(agent.directory.resolve("cache"), MIB));
    FileTime modified = Files.getLastModifiedTime(file);
    assertThat(file.toFile().setWritable(true)).isTrue();
    write(file, PAGE, new byte[8]);
    Files.setLastModifiedTime(file, modified);
    assertThat(resume(restart ? agent.start() : agent, "vm:" + name)).isEqualTo(memoryAt(1));
  }

  @Test
  @Tag("root")
  void rootsOfTwoFileSystemsHaveTheirOwnHistories() throws Exception {
    try (ScratchFileSystem one =
            ScratchFileSystem.ext4(Files.createDirectories(directory.resolve("roots/jails/one")));
        ScratchFileSystem two =
            ScratchFileSystem.ext4(Files.createDirectories(directory.resolve("roots/jails/two")))) {
      TestAgent agent = agent("roots");
      Map<String, Path> roots = Map.of("one", one.directory(), "two", two.directory());
      Map<String, String> saves = new HashMap<>();
      upload("roots.kernel", 100);
      ok(create("roots.set", "{'name': 'vmlinux', 'assetId': 'roots.kernel', 'shared': true}"));
      for (String name : roots.keySet()) {
        agent.run("vm", "create", name, "--from=roots.set");
        agent.run("vm", "prepare", name, "--target=" + roots.get(name));
      }
      for (int pause = 1; pause <= 2; pause++) {
        for (String name : roots.keySet()) {
          Files.write(roots.get(name).resolve("memory"), bytes(pause, PAGE));
          saves.put(name + pause, store(agent, name, MEMORY));
        }
      }
      assertThat(sets(node, "ListSets", "{'vm': 'one'}").body())
          .contains("\"parent\":\"" + saves.get("one1"));
    }
  }

  @Test
  void leasedPrepareGetsThePauseThatLandsMeanwhile() throws Exception {
    TestAgent source = agent("lands");
    bootVm(source, "lands", ", 'keep': 1");
    store(source, "lands", moment(source, 1));
    AtomicReference<String> second = new AtomicReference<>();
    TestAgent target = agent("lands-elsewhere", "CACHE_PEERS=false");
    network.after(
        MIB / 2,
        () -> {
          second.set(store(source, "lands", moment(source, 2)));
          soon(() -> assertThat(ids("lands")).containsExactly(second.get()));
        });

    HttpResponse<String> answer =
        target.prepare("vm:lands", "Assetmanager-Lease-Ttl", "1h", "Connect-Timeout-Ms", "60000");
    assertThat(ok(answer).toString()).contains(second.get());
    assertThat(answer.headers().firstValue("assetmanager-leases").orElseThrow())
        .startsWith(second.get() + "=");
    assertThat(target.lastVm().resolve("memory")).hasBinaryContent(memoryAt(2));
  }

  @Test
  void pendingSnapshotWithoutTheClusterIsAnOfflineAnswer() throws Exception {
    TestAgent agent = agentWithVm("alone");
    cutOff(agent);
    String id = accepted(agent, "alone", moment(agent, 1));
    for (String reference : List.of("vm:alone", id)) {
      assertThat(agent.prepare(reference).headers().firstValue(OFFLINE)).isPresent();
      assertThat(
              agent
                  .prepare(
                      reference,
                      "Assetmanager-Consistency",
                      "linearizable",
                      "Connect-Timeout-Ms",
                      "500")
                  .statusCode())
          .isIn(503, 504);
    }
  }
}
