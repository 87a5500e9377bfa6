package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.assetmanagerd.cli.CliCommands;
import dev.assetmanagerd.storage.file.SparseFiles;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/** A pause stores what has changed, and a VM's name keeps its newest snapshot. */
@Tag("slow")
class PackedSavesTest extends SavesFixture {
  private List<JsonObject> listed(String vm) throws Exception {
    JsonObject all = ok(sets(node, "ListSets", "{'vm': '" + vm + "'}"));
    return all.has("sets")
        ? all.getAsJsonArray("sets").asList().stream().map(JsonElement::getAsJsonObject).toList()
        : List.of();
  }

  private List<String> ids(String vm) {
    return node.run("set", "list", "--vm=" + vm, "-o", "name").lines().toList();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void largeFirstPauseKeepsItsBytesWhateverTheVmDoesNext(boolean runsOn) throws Exception {
    String id = "early-" + runsOn;
    TestAgent agent = agentWithVm(id, ROOMY);
    byte[] memory = bytes(runsOn ? 11 : 12, 40 * MIB);
    Path file = memory(agent, memory);

    String save = accepted(agent, id, MEMORY);
    if (runsOn) {
      write(file, 39L * MIB, bytes(13, PAGE));
    } else {
      Files.delete(file);
    }
    ok(outcome(agent, id, save));

    assertThat(Arrays.mismatch(resume(agent(id + "-target", ROOMY), save), memory)).isEqualTo(-1);
  }

  @Test
  void pausesStoreTheirChangesAndExpandEverywhere() throws Exception {
    TestAgent agent = agentWithVm("big", ROOMY);
    byte[] memory = Arrays.copyOf(bytes(1, MIB / 4), MIB / 2); // too small for layers
    write(vm(agent, "vm/disk"), 100L << 30, bytes(2, 512));
    memory(agent, memory);
    String files = "'files': [{'name': 'memory'}, {'name': 'disk'}], 'assumeConsistent': true";
    String big1 = store(agent, "big", files);
    ByteBuffer.wrap(memory).put(7 * PAGE, bytes(3, PAGE));
    memory(agent, memory);
    String big2 = store(agent, "big", files + ", 'release': true");

    assertThat(listed("big").getFirst().toString())
        .contains(
            "newest", "\"parent\":\"" + big1, "" + ((100L << 30) + 512 + 100 + memory.length));
    assertThat(listed("big").getFirst().get("storedBytes").getAsLong()).isBetween(4096L, 8192L);
    assertThat(node.run("gc", "explain", "vm:big")).contains("the VM big keeps it");
    TestAgent other = agent("packs2", ROOMY);
    assertThat(resume(other, "vm:big")).isEqualTo(memory);
    assertThat(SparseFiles.haveSameBytes(other.lastVm().resolve("disk"), vm(agent, "vm/disk")))
        .isTrue();
    soon(() ->
        assertThat(
                node.call(
                        "assetmanagerd.prefetch.v1.PrefetchService/LocateAsset",
                        "{\"assetId\": \"vm:big\", \"hosts\": \"packs2\"}")
                    .body())
            .contains("STATE_PRESENT"));

    node.run("set", "download", "vm:big", "--to=" + directory.resolve("plain"));
    assertThat(directory.resolve("plain/memory")).binaryContent().isEqualTo(memory);
    assertThat(directory.resolve("plain").toFile().list())
        .containsOnly("memory", "disk", "vmlinux", "set.json");
    CommandLine root = new CommandLine(CommandLine.Model.CommandSpec.create());
    CliCommands.addTo(root);
    assertThat(
            CliCommands.configure(root)
                .execute(
                    "set",
                    "expand",
                    blob(member(big2)).toString(),
                    "--base=" + blob(member(big1)),
                    "--to=" + directory.resolve("expanded")))
        .isZero();
    assertThat(directory.resolve("expanded")).binaryContent().isEqualTo(memory);
    assertThat(
            ProgramRun.of(
                    "set",
                    "expand",
                    blob(member(big2)),
                    "--base",
                    blob(member(big1)),
                    "--to=/dev/null")
                .exitCode())
        .isZero();

    Path first = other.lastVm().resolve("memory");
    soon(() -> assertThat(other.savedIds()).contains(big2));
    cutOff(other);
    assertThat(resume(other.start(), big2)).isEqualTo(memory);
    assertThat(Files.isSameFile(first, other.lastVm().resolve("memory"))).isTrue();
    assertThat(first.toFile().setWritable(true)).isTrue();
    write(first, 0, new byte[10]);
    assertThat(resume(other, big2)).isEqualTo(memory);
  }

  @Test
  void vmKeepsItsNewestSavesAndALeaseKeepsOneBeyondItsDeletion() throws Exception {
    TestAgent agent = agentWithVm("keep");
    List<String> saves = new ArrayList<>();
    for (int i = 1; i <= 3; i++) {
      memory(agent, bytes(10 + i, PAGE));
      saves.add(store(agent, "keep", MEMORY));
    }
    soon(() -> assertThat(ids("keep")).containsExactly(saves.get(2), saves.get(1)));

    String lease = acquire(agent, saves.get(1), "a clone");
    ok(VmFixture.call(agent, "Delete", "keep", ", 'force': true"));
    assertThat(agent.prepare("vm:keep").body()).contains("not_found");
    soon(() -> assertThat(ids("keep")).containsExactly(saves.get(1)));
    ok(release(agent, lease));
    soon(() -> assertThat(ids("keep")).isEmpty());
  }

  @Test
  void quotaCountsThePackAndRefusesItBeforeTheAnswer() throws Exception {
    node.run("quota", "set", "--label=team=packed", "--max-bytes=100000");
    TestAgent agent = agent("counted");
    bootVm(agent, "counted", ", 'labels': {'team': 'packed'}");
    memory(agent, "text".repeat(MIB).getBytes(UTF_8));
    store(agent, "counted", MEMORY);

    memory(agent, bytes(30, 4 * MIB));
    assertThat(offer(agent, "counted", MEMORY).body()).contains("resource_exhausted");
  }

  @Test
  void pendingSnapshotsThatFillTheCacheAreUploadedWithoutTheirBase() throws Exception {
    TestAgent agent = agentWithVm("tight");
    memory(agent, bytes(40, 4 * MIB));
    String id = store(agent, "tight", MEMORY);
    cutOff(agent);
    for (int i = 1; i <= 2; i++) {
      memory(agent, bytes(40 + i, 4 * MIB));
      id = accepted(agent, "tight", MEMORY);
    }
    network.heal();

    ok(outcome(agent, "tight", id));
    assertThat(resume(agent, id)).isEqualTo(bytes(42, 4 * MIB));
  }

  @Test
  void backupKeepsOnlyTheBlobsThatItLists() throws Exception {
    uploadSnapshot("listed", bytes(50, PAGE));
    node.run("backup", "create", "--to=" + directory.resolve("backup.tar.gz"));
    uploadSnapshot("unlisted", bytes(51, PAGE));
    Path listed = blob(member("listed"));
    Path unlisted = blob(member("unlisted"));

    purge("listed");
    purge("unlisted");

    soon(() -> assertThat(unlisted).doesNotExist());
    assertThat(listed).exists();
  }

  @Test
  void pauseDoesNotBuildOnABaseThatTheStoreHasLost() throws Exception {
    TestAgent agent = agentWithVm("baseless");
    byte[] memory = bytes(60, 8 * PAGE);
    Files.delete(blob(member(store(agent, "baseless", running(agent, memory)))));
    dirty(agent, memory, 1);

    String whole = store(agent, "baseless", DIFF);

    assertThat(resume(agent("baseless2", "CACHE_PEERS=false"), whole)).isEqualTo(memory);
  }

  @Test
  void cacheNeedsRoomOnlyForTheExpandedFile() throws Exception {
    TestAgent agent = agentWithVm("large", ROOMY);
    byte[] memory = bytes(65, 7 * MIB);
    memory(agent, memory);
    String id = store(agent, "large", MEMORY);
    TestAgent small = agent("small");

    assertThat(resume(small, id)).isEqualTo(memory);
    soon(() -> assertThat(small.savedIds()).contains(id));
    cutOff(small);
    assertThat(resume(small, id)).isEqualTo(memory);
  }

  @Test
  void snapshotThatWasDownloadedAndUploadedAgainStillPassesItsKernelOn() throws Exception {
    byte[] kernel = upload("kernel", 100);
    ok(create("boot", "{'name': 'vmlinux', 'assetId': 'kernel', 'shared': true}"));
    TestAgent agent = agent("recovery");
    startVm(agent, "original", "boot", "");
    byte[] memory = bytes(70, 8 * PAGE);
    memory(agent, memory);
    String saved = store(agent, "original", LAST_MEMORY);
    String files = directory.resolve("saved").toString();
    node.run("set", "download", saved, "--to=" + files);
    node.run(
        "set", "upload", files, "--snapshot", "--assume-consistent", "--packed", "--id=recovered");
    startVm(agent, "copy", "recovered", "");
    dirty(agent, memory, 1);

    assertThat(resume(agent, store(agent, "copy", DIFF))).isEqualTo(memory);
    assertThat(agent.lastVm().resolve("vmlinux")).binaryContent().isEqualTo(kernel);
  }
}
