package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.assetmanagerd.access.AccessTokens;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.rootfs.Ext4Writer;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.time.Clock;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Agents save the files of VMs, and others resume them. */
@Tag("slow")
class SavesTest extends SavesFixture {

  @Test
  void secondSnapshotSendsLittleMoreThanItsChangedPages() throws Exception {
    TestAgent source = agentWithVm("source", ROOMY);
    TestAgent target = agent("target", ROOMY, "CACHE_PEERS=false");
    byte[] first = bytes(1, 32 * MIB);
    Path memory = memory(source, first);
    assertThat(resume(target, store(source, "source", MEMORY))).isEqualTo(first);
    for (int page :
        new Random(1)
            .ints(0, first.length / PAGE)
            .distinct()
            .limit(first.length / PAGE / 50 + 1)
            .toArray()) {
      write(memory, (long) page * PAGE, bytes(100 + page, PAGE));
    }
    network.sent.reset();
    network.received.reset();

    assertThat(resume(target, store(source, "source", MEMORY)))
        .isEqualTo(Files.readAllBytes(memory));

    assertThat(List.of(network.sent.size(), network.received.size()))
        .allSatisfy(bytes -> assertThat(bytes).isBetween(first.length / 50, first.length / 20));
  }

  @Test
  void holeOfADiffKeepsTheParentsPageAndWrittenZerosAreZeros() throws Exception {
    assumeTrue(
        Files.getFileStore(directory).type().matches("ext4|xfs|btrfs"), "needs ext4, XFS or Btrfs");
    TestAgent agent = agentWithVm("diff", ROOMY);
    byte[] expected = bytes(2, 5 * MIB);
    store(agent, "diff", running(agent, expected));
    vmm(vm(agent, "vm"), expected).write(PAGE, new byte[PAGE]);
    vmm(vm(agent, "vm"), expected).write(3 * PAGE, bytes(3, PAGE));

    String merged = store(agent, "diff", DIFF);

    ByteBuffer.wrap(expected).put(PAGE, new byte[PAGE]).put(3 * PAGE, bytes(3, PAGE));
    assertThat(resume(agent("elsewhere"), merged)).isEqualTo(expected);
  }

  @Test
  void vmGoesOnWhileTheClusterIsAway() throws Exception {
    TestAgent agent = agentWithVm("away");
    Path memory = memory(agent, bytes(4, 100));
    cutOff(agent);

    String id = accepted(agent, "away", MEMORY);
    Files.writeString(memory, "the VM goes on");

    assertThat(list("SET") + list("SNAPSHOT_FILE")).doesNotContain(id);

    network.heal();
    ok(outcome(agent, "away", id));
    TestAgent other = agent("resumer");
    assertThat(resume(other, id)).isEqualTo(bytes(4, 100));
    assertThat(other.lastVm().resolve("vmlinux")).exists();
  }

  @Test
  void clonesOfDifferentUsersShareMemoryThatNoOtherUserCanRead() throws Exception {
    assumeTrue(System.getProperty("user.name").equals("root"), "needs root");
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
    TestAgent source = agentWithVm("secret");
    TestAgent target = agent("clones");
    byte[] secret = bytes(5, 7777);
    Files.writeString(vm(source, "vm/disk"), "a disk");
    memory(source, secret);
    String id =
        store(
            source,
            "secret",
            "'files': [{'name': 'memory', 'shared': true}, {'name': 'disk'}], 'assumeConsistent': true");

    for (String user : List.of("2001", "2002")) {
      ok(prepare(target, id, user, "", "Assetmanager-Owner", user + ":100"));
    }

    Path shared = vm(target, "2001/memory");
    assertThat(Files.isSameFile(shared, vm(target, "2002/memory"))).isTrue();
    assertThat(
            List.of(reads(2001, shared), reads(2002, shared), reads(2001, vm(target, "2001/disk"))))
        .containsOnly(true);
    for (Path file :
        List.of(
            shared,
            vm(target, "2001/disk"),
            TestNode.filesOfSize(target.directory.resolve("cache"), secret.length).getFirst(),
            blob(member(id)))) {
      assertThat(reads(2003, file)).as("%s", file).isFalse();
    }

    write(shared, 0, new byte[10]); // as a monitor that runs as root can
    assertThat(resume(target, id)).isEqualTo(secret);
  }

  @Test
  @Tag("root")
  void memoryStaysSharedWithAUserForEachVmAndRightsEndWithTheVm() throws Exception {
    assumeTrue(System.getProperty("user.name").equals("root"), "needs root");
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
    TestAgent agent = agent("users");
    uploadSnapshot("popular", bytes(20, 100));
    ok(prepare(agent, "popular", "stays", "", "Assetmanager-Owner", "2999:100"));
    Path shared = vm(agent, "stays/memory");

    for (int user = 3000; user <= 3520; user++) {
      ok(prepare(agent, "popular", "brief", "", "Assetmanager-Owner", user + ":100"));
      assertThat(Files.isSameFile(shared, vm(agent, "brief/memory"))).as("user %d", user).isTrue();
      DurableFiles.deleteRecursively(vm(agent, "brief"));
    }

    soon(() ->
        assertThat(List.of(reads(2999, shared), reads(3000, shared), reads(3520, shared)))
            .containsExactly(true, false, false));
  }

  @Test
  void emptyDisksOfAllSizesHaveAJournalThatTakesNoSpace() throws Exception {
    Ext4Writer.problem().ifPresent(Assumptions::abort);
    TestAgent agent = agent("journal");
    for (long size : new long[] {16 * MIB, 10L << 30, 1L << 40}) {
      ok(create("empty-" + size, "{'name': 'disk', 'empty': true, 'sizeBytes': " + size + "}"));
      start(agent, "empty-" + size, "");
      assertThat(
              exec(
                  "sh",
                  "-c",
                  "/sbin/dumpe2fs -h $0 | grep has_journal && /sbin/e2fsck -fn $0",
                  vm(agent, "vm/disk").toString()))
          .isZero();
      assertThat(SparseFiles.dataBytes(vm(agent, "vm/disk"))).isLessThan(4L * MIB);
    }
  }

  @Test
  void pauseDisplacesWarmImagesAndNeedsNoRoomForWrittenZeros() throws Exception {
    TestAgent agent = agentWithVm("crowded");
    upload("warm", 5 * MIB);
    soon(() -> assertThat(hosts()).contains("crowded"));
    node.run("channel", "move", "warm/image", "warm", "--warm", "--hosts=zone=crowded");
    byte[] memory = Arrays.copyOf(bytes(21, 7 * MIB), 30 * MIB);
    memory(agent, memory);

    assertThat(resume(agent, store(agent, "crowded", MEMORY))).isEqualTo(memory);
  }

  @Test
  void setWhoseMemoryIsLostIsAnErrorUntilItIsUploadedAgain() throws Exception {
    uploadSnapshot("lost", bytes(22, 100));
    Files.delete(blob(member("lost")));
    node.run("gc", "sweep");

    assertThat(asset("lost").toString()).contains("STATUS_ERROR");
    assertThat(
            node.call(
                    "assetmanagerd.channel.v1.ChannelService/MoveChannel",
                    "{\"name\": \"a/b\", \"assetId\": \"lost\"}")
                .body())
        .contains("failed_precondition");
    node.run("gc", "sweep");
    assertThat(asset("lost").toString()).contains("STATUS_ERROR");

    uploadSnapshot("lost", bytes(22, 100));
    assertThat(resume(agent("healed"), "lost")).isEqualTo(bytes(22, 100));
  }

  @Test
  void memoryCanBeRegisteredAsASecretAndAReaderDoesNotGetItThroughAnAgent() throws Exception {
    String token = AccessTokens.generate(new SecureRandom());
    Path tokens =
        Files.writeString(
            directory.resolve("tokens"),
            AccessTokens.line("guest", token, "reader", Optional.empty()));
    TestAgent agent = agent("reader", "ACCESS_TOKENS_FILE=" + tokens);
    uploadSnapshot("private", bytes(23, 100));
    String[] download = {
      "asset",
      "download",
      member("private").get("id").getAsString(),
      "--to=" + directory.resolve("stolen"),
      "--token-file=" + Files.writeString(directory.resolve("token"), token)
    };

    assertThatThrownBy(() -> agent.run(download))
        .hasMessageContainingAll("permission_denied", "lacks the role snapshotter");
    ok(
        node.call(
            "asset.v1.AssetManagerService/RegisterAsset",
            "{'id': 'found', 'name': 'memory', 'type': 'ASSET_TYPE_SNAPSHOT_FILE', 'backend': 'STORAGE_BACKEND_LOCAL', 'location': %s}"
                .formatted(member("private").get("location"))
                .replace('\'', '"')));
    ok(create("recovered", "{'name': 'memory', 'assetId': 'found'}"));
    assertThat(sets(node, "GetSet", "{'id': 'recovered'}").body()).contains("\"secret\":true");
  }

  private static boolean reads(int user, Path file) throws Exception {
    return exec(
            "setpriv", "--reuid=" + user, "--regid=100", "--clear-groups", "cat", file.toString())
        == 0;
  }

  @Test
  void onlyQuietRegularFilesOfTheDirectoryAreSaved() throws Exception {
    TestAgent agent = agentWithVm("links");
    Path memory = memory(agent, bytes(6, 8 * MIB));
    Path outside = Files.writeString(directory.resolve("outside"), "of somebody else");
    Files.createSymbolicLink(vm(agent, "vm/soft"), outside);
    Files.createLink(vm(agent, "vm/hard"), outside);
    Files.write(vm(agent, "vm/large"), bytes(7, 11 * MIB));
    assertThat(exec("mkfifo", vm(agent, "vm/pipe").toString())).isZero();

    for (var bad :
        Map.of(
                "soft",
                "not a regular file",
                "pipe",
                "not a regular file",
                "hard",
                "other hard links",
                "a/b",
                "separator",
                "absent",
                "not_found",
                "large",
                "resource_exhausted")
            .entrySet()) {
      assertThat(
              offer(
                      agent,
                      "links",
                      "'files': [{'name': 'memory'}, {'name': 'state', 'source': '"
                          + bad.getKey()
                          + "'}], 'assumeConsistent': true, 'omit': ['soft', 'large']")
                  .body())
          .contains(bad.getValue());
    }
    try (VmFiles files =
        new FilePlacer(List.of(vm(agent, "")), Clock.systemUTC()).open(vm(agent, "vm"))) {
      VmFile file = files.file("memory");
      write(memory, 0, new byte[1]);
      assertThatThrownBy(file::requireUnchanged).hasMessageContaining("was not paused");
    }

    assertThat(agent.directory.resolve("cache/pending")).isEmptyDirectory();
  }

  @Test
  void quotaCountsTheFilesOfASnapshot() throws Exception {
    node.run("quota", "set", "--label=team=small", "--max-bytes=10000");
    TestAgent agent = agent("quota");
    bootVm(agent, "quota", ", 'labels': {'team': 'small'}");
    memory(agent, bytes(8, 6000));
    store(agent, "quota", MEMORY);
    memory(agent, bytes(9, 6000));

    assertThat(offer(agent, "quota", MEMORY).body()).contains("resource_exhausted", "quota");
    assertThat(agent.directory.resolve("cache/pending")).isEmptyDirectory();
  }
}
