package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Agents publish the files of VMs, and others resume them. */
@Tag("slow")
class SnapshotsTest extends SetFixture {
  private static final int PAGE = 4096;
  private static final String ROOMY = "MAX_CACHE_SIZE=200MiB";
  private static final String MEMORY = "'files': [{'name': 'memory', 'shared': true}]";

  private static Path memory(TestAgent agent, byte[] bytes) throws IOException {
    return Files.write(Files.createDirectories(vm(agent, "vm")).resolve("memory"), bytes);
  }

  private static HttpResponse<String> publish(TestAgent agent, String id, String fields)
      throws Exception {
    return sets(
        agent.api,
        "PublishSnapshot",
        "{'id': '%s', 'directory': '%s', %s}".formatted(id, vm(agent, "vm"), fields));
  }

  private static HttpResponse<String> outcome(TestAgent agent, String id) {
    return await()
        .pollDelay(Duration.ZERO)
        .atMost(Duration.ofMinutes(1))
        .until(
            () -> sets(agent.api, "AwaitSnapshot", "{'id': '" + id + "'}"),
            answer -> answer.statusCode() != 503);
  }

  private static void store(TestAgent agent, String id, String fields) throws Exception {
    ok(publish(agent, id, fields));
    ok(outcome(agent, id));
  }

  private static byte[] resume(TestAgent agent, String id) throws Exception {
    ok(agent.prepare(id));
    return Files.readAllBytes(agent.lastVm().resolve("memory"));
  }

  @Test
  void secondSnapshotSendsLittleMoreThanItsChangedPages() throws Exception {
    TestAgent source = agent("source", ROOMY);
    TestAgent target = agent("target", ROOMY, "CACHE_PEERS=false");
    byte[] first = bytes(1, 32 * MIB);
    Path memory = memory(source, first);
    store(source, "first", MEMORY);
    assertThat(cached(source, first)).isPresent();
    assertThat(resume(target, "first")).isEqualTo(first);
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

    store(source, "second", "'parent': 'first', " + MEMORY);
    assertThat(resume(target, "second")).isEqualTo(Files.readAllBytes(memory));

    assertThat(List.of(network.sent.size(), network.received.size()))
        .allSatisfy(bytes -> assertThat(bytes).isBetween(first.length / 50, first.length / 20));
  }

  @Test
  void holeOfADiffKeepsTheParentsPageAndWrittenZerosAreZeros() throws Exception {
    assumeThat(Files.getFileStore(directory).type()).isIn("ext4", "xfs", "btrfs");
    TestAgent agent = agent("diff", ROOMY);
    byte[] expected = bytes(2, 5 * MIB);
    var unused = memory(agent, expected);
    store(agent, "full", MEMORY);
    Path diff = vm(agent, "vm/diff");
    write(diff, PAGE, new byte[PAGE]);
    write(diff, 3 * PAGE, bytes(3, PAGE));
    String fields =
        "'parent': 'full', 'files': [{'name': 'memory', 'source': 'diff', 'diff': true}]";
    assertThat(publish(agent, "merged", fields).body()).contains("invalid_argument", "is a diff");
    try (RandomAccessFile file = new RandomAccessFile(diff.toFile(), "rw")) {
      file.setLength(expected.length);
    }

    assertThat(exec("fallocate", "--offset=1M", "--length=1M", diff.toString())).isZero();
    assertThat(Files.readAllBytes(diff)).hasSameSizeAs(expected);

    store(agent, "merged", fields);

    ByteBuffer.wrap(expected).put(PAGE, new byte[PAGE]).put(3 * PAGE, bytes(3, PAGE));
    assertThat(resume(agent("elsewhere"), "merged")).isEqualTo(expected);
  }

  @Test
  void vmGoesOnWhileTheClusterIsAwayAndAnyHostReleasesTheLease() throws Exception {
    upload("base", 100);
    ok(create("template", "{'name': 'base', 'assetId': 'base', 'shared': true}"));
    TestAgent agent = agent("away");
    ok(prepare(agent, "template", "vm", ""));
    soon(() -> assertThat(agent.savedIds()).contains("template", "base"));
    Path memory = memory(agent, bytes(4, 100));
    cutOff(agent);

    String lease =
        ok(publish(
                agent, "paused", "'parent': 'template', 'lease': {'acquiredBy': 'vm'}, " + MEMORY))
            .get("leaseId")
            .getAsString();
    Files.writeString(memory, "the VM goes on");

    assertThat(list("SET") + list("SNAPSHOT_FILE")).doesNotContain("paused");
    assertThat(publish(agent, "child", "'parent': 'paused', " + MEMORY).body())
        .contains("unavailable", "await it first");
    network.heal();
    ok(outcome(agent, "paused"));
    assertThat(publish(agent, "paused", MEMORY).body()).contains("already_exists");
    TestAgent other = agent("resumer");
    assertThat(resume(other, "paused")).isEqualTo(bytes(4, 100));
    assertThat(other.lastVm().resolve("base")).exists();
    assertThat(node.run("gc", "explain", "paused")).contains("1 lease holds it");
    ok(release(other, lease));
  }

  @Test
  void clonesOfDifferentUsersShareMemoryThatNoOtherUserCanRead() throws Exception {
    assumeThat(System.getProperty("user.name")).isEqualTo("root");
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
    TestAgent source = agent("secret");
    TestAgent target = agent("clones");
    byte[] secret = bytes(5, 7777);
    Files.writeString(memory(source, secret).resolveSibling("disk"), "a disk");
    store(source, "secret", "'files': [{'name': 'memory', 'shared': true}, {'name': 'disk'}]");

    for (String user : List.of("2001", "2002")) {
      ok(prepare(target, "secret", user, "", "Assetmanager-Owner", user + ":100"));
    }

    String member =
        ok(sets(node, "GetSet", "{'id': 'secret'}"))
            .getAsJsonArray("members")
            .get(0)
            .getAsJsonObject()
            .get("id")
            .toString();
    assertThat(
            node.call(
                    "assetmanagerd.agent.v1.AgentService/ResolveAssets",
                    "{\"assetIds\": [" + member + "]}")
                .body())
        .as("an agent that knows no secrets")
        .contains("upgrade this host");
    Path shared = vm(target, "2001/memory");
    assertThat(Files.isSameFile(shared, vm(target, "2002/memory"))).isTrue();
    assertThat(
            List.of(reads(2001, shared), reads(2002, shared), reads(2001, vm(target, "2001/disk"))))
        .containsOnly(true);
    for (Path file :
        List.of(
            shared,
            vm(target, "2001/disk"),
            cached(source, secret).orElseThrow(),
            TestNode.filesOfSize(node.blobs(), secret.length).get(0))) {
      assertThat(reads(2003, file)).as("%s", file).isFalse();
    }

    write(shared, 0, new byte[10]); // as a monitor that runs as root can
    assertThat(resume(target, "secret")).isEqualTo(secret);
  }

  private static boolean reads(int user, Path file) throws Exception {
    return exec(
            "setpriv", "--reuid=" + user, "--regid=100", "--clear-groups", "cat", file.toString())
        == 0;
  }

  @Test
  void onlyQuietRegularFilesOfTheDirectoryArePublished() throws Exception {
    TestAgent agent = agent("links");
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
              publish(
                      agent,
                      "refused",
                      "'files': [{'name': 'memory'}, {'name': 'a', 'source': '"
                          + bad.getKey()
                          + "'}]")
                  .body())
          .contains(bad.getValue());
    }
    try (VmFiles files =
        new Placement(List.of(vm(agent, "")), Clock.systemUTC()).open(vm(agent, "vm"))) {
      VmFile file = files.file("memory");
      write(memory, 0, new byte[1]);
      assertThatThrownBy(file::requireUnchanged).hasMessageContaining("pause the VM");
    }

    assertThat(outcome(agent, "refused").body())
        .contains("not_found", "publish the snapshot again");
    assertThat(agent.directory.resolve("cache/partial")).isEmptyDirectory();
  }

  @Test
  void quotaCountsTheFilesOfASnapshot() throws Exception {
    node.run("quota", "set", "--label=team=small", "--max-bytes=10000");
    TestAgent agent = agent("quota");
    var unused = memory(agent, bytes(8, 6000));
    String fields = "'labels': {'team': 'small'}, " + MEMORY;
    store(agent, "fits", fields);

    ok(publish(agent, "exceeds", fields));

    assertThat(outcome(agent, "exceeds").body()).contains("resource_exhausted", "quota");
    assertThat(agent.directory.resolve("cache/partial")).isEmptyDirectory();
  }
}
