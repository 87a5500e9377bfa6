package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.toMap;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.hash.Hashing;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.assetmanagerd.backup.BackupReader;
import dev.assetmanagerd.backup.OfflineBackup;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.registry.FormatLevels;
import dev.assetmanagerd.registry.RegistryDatabase;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.LogPosition;
import dev.assetmanagerd.rootfs.TestShell;
import dev.assetmanagerd.setup.node.BackupSetup;
import dev.assetmanagerd.store.StoredBackupName;
import java.io.IOException;
import java.io.InputStream;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A cluster continues with the data of an older program, whatever its format level. */
@Tag("slow")
class DataDirectoryOfAnOlderProgramTest {
  private static final String ASSETS = "asset.v1.AssetManagerService/";
  private static final String LEASES = "assetmanagerd.lease.v1.LeaseService/";
  private static final String TRANSFERS = "assetmanagerd.transfer.v1.TransferService/";
  private static final String CLUSTER = "assetmanagerd.cluster.v1.ClusterService/";

  private static final String GARBAGE = "assetmanagerd.garbage.v1.GarbageService/";
  private static final int KERNEL_LEASES = 62;

  @RegisterExtension final Servers servers = new Servers();
  @TempDir Path directory;
  private TestNode node;
  private Properties made;

  private void unpackNode(String fixture) throws IOException {
    ReleasedData.unzip(fixture + ".zip", directory);
    node = ofFixture(servers.node(directory));
  }

  private static TestNode ofFixture(TestNode node) {
    return node.with("CLUSTER_ID=fixture", "BUILDERD_ENABLED=false", "GC_ENABLED=false")
        .set("PULL_HOSTS", "127.0.0.1:27955");
  }

  private void unpack(int level) throws IOException {
    unpackNode("level-" + level);
    made = new Properties();
    try (InputStream properties = ReleasedData.open("level-" + level + ".properties")) {
      made.load(properties);
    }
  }

  /** The first has its whole registry, the second has lost it, and the third is behind its log. */
  private List<TestNode> unpackThreeNodes(int level) throws IOException {
    unpack(level);
    List<TestNode> nodes = servers.cluster(directory, "n1", "n2", "n3");
    for (TestNode member : nodes) {
      ReleasedData.unzip("level-" + level + ".zip", member.directory);
      ReleasedData.makeMember(ofFixture(member).set("PREPARE_ROOTS", jails()), nodes);
    }
    DurableFiles.deleteRecursively(directory.resolve("n2/data/db"));
    ReleasedData.forgetLastCommands(directory.resolve("n3"));
    node = nodes.getFirst();
    return nodes;
  }

  private Path jails() throws IOException {
    return Files.createDirectories(directory.resolve("jails"));
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12})
  void oldRegistryHasTheSameHashAsInTheOldProgram(int level) throws IOException {
    unpack(level);
    try (RegistryDatabase registry =
        RegistryDatabase.open(directory.resolve("data/db/registry.db"))) {
      assertThat(registry.read(RegistryView::formatLevel)).isEqualTo(level);
      assertThat(registry.applied())
          .isEqualTo(new LogPosition(number("applied_term"), number("applied_index")));
      assertThat(registry.read(RegistryView::stateHash)).isEqualTo(made.getProperty("state_hash"));
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12})
  void oldLogIsReplayedToTheSameHash(int level) throws IOException {
    unpack(level);
    ReleasedData.assertReplaysTo(
        directory, Map.of(number("applied_index"), made.getProperty("state_hash")));
  }

  /** Erasures, deletions and sweeps keep the rules of their level, before and after a recovery. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "level-10-rolled-back",
        "level-10-restored",
        "level-10-rebuilt",
        "level-11-rolled-back",
        "level-11-restored",
        "level-11-rebuilt",
        "level-12-rolled-back",
        "level-12-restored",
        "level-12-rebuilt"
      })
  void logWithARecoveryIsReplayedThroughTheSameHashes(String fixture) throws IOException {
    ReleasedData.unzip(fixture + ".zip", directory);
    Map<Long, String> hashes =
        Files.readAllLines(directory.resolve("hashes")).stream()
            .map(line -> line.split("=", -1))
            .collect(toMap(parts -> Long.valueOf(parts[0]), parts -> parts[1]));

    ReleasedData.assertReplaysTo(directory, hashes);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12})
  void threeNodesAtDifferentPositionsReachAServedLevelWithEqualHashes(int level) throws Exception {
    List<TestNode> nodes = unpackThreeNodes(level);

    TestNode.launch(nodes);
    nodes.forEach(TestNode::awaitReady);

    assertReplicasAreEqualAt(served(level));
    assertHoldsAllThatItHeld();
    switch (level) {
      case 2, 3 -> acquire("twin", "new");
      case 4 -> assertSignaturesWork();
      case 5 -> assertPulledImageWorks();
      case 6 -> assertSetsWork();
      case 7 -> assertPublishedVmsWork();
      default -> assertVmsAndPendingSavesResume(level);
    }
    assertReplicasAreEqualAt(served(level));
    ok(node.call(CLUSTER + "UpgradeCluster", "{}"));
    assertReplicasAreEqualAt(FormatLevels.HIGHEST);
  }

  @Test
  void oldDataIsServedOnlyOnceAMajorityHasRaisedIt() throws Exception {
    List<TestNode> nodes = unpackThreeNodes(10);
    Map<String, String> local = Map.of("Assetmanager-Consistency", "local");

    node.launch();
    assertThat(levels()).startsWith(10);
    assertThat(node.call(ASSETS + "GetAsset", "{\"id\":\"kernel\"}", local).body())
        .contains("unavailable", "has format level 10", "nothing was changed");

    nodes.get(1).launch().awaitReady();
    node.awaitReady();
    assertThat(levels()).startsWith(12);
    assertHoldsAllThatItHeld();

    nodes.get(2).launch().awaitReady();
    assertReplicasAreEqualAt(12);
  }

  /** The level at which data of this level is served until an operator raises it. */
  private static int served(int level) {
    return Math.max(level, FormatLevels.LOWEST_SERVED);
  }

  private void assertReplicasAreEqualAt(int level) {
    Awaitility.await()
        .atMost(Duration.ofMinutes(1))
        .untilAsserted(() -> {
          List<JsonObject> statuses =
              ok(node.call(CLUSTER + "GetClusterStatus", "{\"includeStateHash\": true}"))
                  .getAsJsonArray("nodes")
                  .asList()
                  .stream()
                  .map(JsonElement::getAsJsonObject)
                  .toList();
          assertThat(statuses)
              .extracting(status -> String.valueOf(status.get("formatLevel")))
              .containsExactly("" + level, "" + level, "" + level);
          assertThat(statuses.stream().map(status -> status.get("stateHash")).distinct())
              .singleElement()
              .isNotNull();
        });
  }

  private void assertSignaturesWork() throws Exception {
    Path image = Files.writeString(directory.resolve("full"), "the image full");
    Path signature = Files.write(directory.resolve("signature"), new byte[64]);
    String first = command("asset signatures full -o name").lines().findFirst().orElseThrow();

    assertThat(asset("fleet/stable").get("labels").toString()).contains("gold");
    assertThat(command("asset undelete buried -o wide")).contains("team=b");
    assertThat(command("asset signatures buried -o name").lines()).hasSize(1);
    assertThat(command("asset remove-signature full " + first)).isEqualTo("removed");
    assertThat(
            command(
                    "asset upload %s --type rootfs --id full -o name --signature %s"
                        .formatted(image, signature))
                .lines())
        .startsWith("full");
    assertThat(command("audit list --id full --page-size 2 -o csv").lines().skip(1))
        .satisfiesExactly(
            latest -> assertThat(latest).contains("UploadAsset"),
            before -> assertThat(before).contains("RemoveSignatures"),
            hint -> assertThat(hint).contains("there are more"));
  }

  private void assertPulledImageWorks() {
    assertThat(command("channel get fleet/warm")).contains("second", "all hosts");
    assertThat(command("asset prepare app/stable --target " + directory.resolve("jails/vm")))
        .contains("rootfs.ext4");
    assertThat(directory.resolve("jails/vm/metadata.json")).content().contains("\"/app\"");
  }

  private void assertSetsWork() {
    Path vm = directory.resolve("jails/vm");
    String upload =
        "set upload " + vm + " --snapshot --assume-consistent --packed --base paused --id packed";
    assertThat(command("asset prepare paused --target " + vm)).contains("memory");
    assertThat(command("asset undelete dropped") + command(upload)).doesNotContain("error");
    assertThat(command("set list -o name").lines())
        .containsOnly("template", "paused", "dropped", "packed");
    assertThat(command("set download packed --to " + directory.resolve("out"))).contains("memory");
    assertThat(directory.resolve("out/memory"))
        .hasSameBinaryContentAs(vm.resolve("memory"))
        .content()
        .startsWith("the memory of paused");
  }

  /** The command "set publish" has saved these. */
  private void assertPublishedVmsWork() {
    assertThat(command("set list --vm web -o name").lines()).containsOnly("web-2", "web-3");
    assertThat(command("asset undelete web-1") + command("asset undelete ended-2"))
        .doesNotContain("error");
    Map.of("vm:web", "web-3", "web-1", "web-1", "vm:ended", "ended-2")
        .forEach((reference, id) -> {
          assertThat(command("set download " + reference + " --to " + directory.resolve(id)))
              .contains("memory");
          assertThat(directory.resolve(id + "/memory"))
              .content()
              .startsWith("the memory of " + id)
              .endsWith("9999\n");
        });
  }

  private void assertVmsAndPendingSavesResume(int level) throws Exception {
    unpackHost(level);
    TestAgent agent = agentOfFixture();
    assertThat(command("vm undelete erased")).contains("was erased");
    assertThat(command("vm undelete deleted")).doesNotContain("error");

    agent.start();
    ok(VmFixture.call(agent, "Await", "pending", ""));

    assertResumes(
        agent,
        Map.of("free", "free 2", "fork", "free 1", "pending", "pending 2", "deleted", "deleted 1"));
    if (level >= 9) {
      ok(VmFixture.call(agent, "Await", "layered", ""));
      // An empty host has to read every layer from the store.
      TestAgent other = servers.agent(directory, "other", node).set("CLUSTER_ID", "fixture");
      assertLayeredDiskResumes(other.start(), "layered", 9);
      other.stop();
      assertLayeredDiskResumes(agent, "branch", 20);
    }
    VmFixture.pause(agent, "free", "%-8192s".formatted("free 3"));
    VmFixture.save(agent, "free", VmFixture.PAUSED + VmFixture.RELEASE);
    assertThat(VmFixture.begin(agent, "free", "next")).startsWith("resume free 3");
  }

  @ParameterizedTest
  @ValueSource(ints = {8, 9, 10, 11, 12})
  void backupAndRecoveryRecordsAreReadable(int level) throws Exception {
    unpack(level);
    unpackHost(level);
    assertThat(ProgramRun.of("backup", "verify", directory.resolve("backup.tar.gz")).exitCode())
        .isZero();
    try (InputStream in = Files.newInputStream(directory.resolve("backup.tar.gz"))) {
      var backup = BackupReader.read(in, Files.createDirectory(directory.resolve("unpacked")));
      var blobs = BackupSetup.checkBlobs(node.config(), backup);
      assertThat(blobs.checked()).isPositive();
      assertThat(blobs.locations()).isEmpty();
    }
    DurableFiles.deleteRecursively(directory.resolve("data"));
    DurableFiles.deleteRecursively(directory.resolve("agent"));
    DurableFiles.deleteRecursively(directory.resolve("agent-cache"));
    node.launch().awaitReady();
    TestAgent agent = agentOfFixture();
    Awaitility.await()
        .atMost(Duration.ofSeconds(60))
        .until(() -> levels()[0] == FormatLevels.HIGHEST);

    assertThat(command("vm recover")).doesNotContain("error");

    assertThat(command("vm list -o name").lines())
        .contains("forced", "pending")
        .doesNotContain("deleted", "erased");
    assertResumes(agent.start(), Map.of("free", "free 2", "fork", "free 1"));
    if (level >= 9) {
      assertLayeredDiskResumes(agent, "branch", 20);
    }
  }

  /** The releases before level 8 left no backups, so this program packs their registries. */
  @ParameterizedTest
  @ValueSource(ints = {3, 4, 5, 6, 7, 8, 9, 10, 11, 12})
  void backupIsRestoredAtAServedLevel(int level) throws Exception {
    unpack(level);
    Path backup = directory.resolve("backup.tar.gz");
    if (level < 8) {
      OfflineBackup.write(directory.resolve("data/db/registry.db"), "fixture", backup);
    } else if (level == 10) {
      try (InputStream byDefault = BackupSetup.open(node.config(), StoredBackupName.NEWEST)) {
        Files.copy(byDefault, backup);
      }
    } else {
      unpackHost(level);
      DurableFiles.deleteRecursively(directory.resolve("agent"));
      DurableFiles.deleteRecursively(directory.resolve("agent-cache"));
    }

    node.restore(backup);
    node.launch().awaitReady();

    assertThat(levels()).startsWith(served(level));
    assertThat(command("vm recover --force --release")).doesNotContain("error");
    assertThat(command("asset prepare kernel --target " + directory.resolve("jails/vm")))
        .contains("vmlinux");
    if (level == 7) {
      assertPublishedVmsWork();
    } else if (level >= 8) {
      TestAgent agent = agentOfFixture().start();
      assertResumes(agent, Map.of("free", "free 2", "fork", "free 1"));
      if (level >= 9) {
        assertLayeredDiskResumes(agent, "branch", 20);
      }
    }
  }

  /** The VM "orphan" is a fork of an erased VM, whose name a later "parent" has taken. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "level-10-rolled-back",
        "level-10-restored",
        "level-10-rebuilt",
        "level-11-rolled-back",
        "level-11-restored",
        "level-11-rebuilt",
        "level-12-rolled-back",
        "level-12-restored",
        "level-12-rebuilt"
      })
  void vmsThatErasuresHaveSparedSurviveTheUpgradeAndASweep(String fixture) throws Exception {
    unpackNode(fixture);
    Map<String, String> textByVm =
        Map.of("kept", "kept 4", "again", "again 3", "parent", "parent 2", "orphan", "orphan 1");
    node.launch().awaitReady();
    TestAgent agent = agentOfFixture();
    assertThat(levels()).startsWith(served(Integer.parseInt(fixture.split("-", -1)[1])));

    ok(node.call(CLUSTER + "UpgradeCluster", "{}"));
    ok(node.call(GARBAGE + "SweepOrphans", "{\"minAgeSeconds\": 1}"));

    assertThat(command("vm list -o name").lines()).hasSameElementsAs(textByVm.keySet());
    assertThat(command("vm undelete late-fork")).contains("was erased");
    assertThat(command("vm undelete deleted")).doesNotContain("error");
    agent.start();
    for (var vm : textByVm.entrySet()) {
      assertThat(VmFixture.begin(agent, vm.getKey(), vm.getKey()))
          .isEqualTo("boot %-4096s%-4096s", "image", vm.getValue());
    }
    assertThat(VmFixture.begin(agent, "deleted", "deleted")).contains("deleted 1");
  }

  private void unpackHost(int level) throws Exception {
    try (InputStream tar = ReleasedData.open("level-" + level + "-host.tar.gz")) {
      Files.copy(tar, directory.resolve("host.tar.gz"));
    }
    var _ = TestShell.run(directory, "tar -xzf host.tar.gz");
  }

  private TestAgent agentOfFixture() {
    return servers
        .agent(directory, "agent", node)
        .set("HOST_ID", "h1")
        .set("CLUSTER_ID", "fixture")
        .set("CACHE_DIR", directory.resolve("agent-cache").toString());
  }

  private void assertLayeredDiskResumes(TestAgent agent, String vm, int save) throws Exception {
    assertResumes(agent, Map.of(vm, vm + " " + save));
    byte[] disk = Files.readAllBytes(agent.directory.resolve("jails/" + vm + "/disk"));
    assertThat(Hashing.sha256().hashBytes(disk)).hasToString(made.getProperty("disk_of_" + vm));
  }

  private static void assertResumes(TestAgent agent, Map<String, String> textByVm)
      throws Exception {
    for (var vm : textByVm.entrySet()) {
      ok(
          VmFixture.prepareVm(
              agent, vm.getKey(), vm.getKey(), ", 'settings': {'env': {'B': 'new'}}"));
      Path files = agent.directory.resolve("jails").resolve(vm.getKey());
      assertThat(files.resolve("memory")).hasContent("%-8192s".formatted(vm.getValue()));
      assertThat(new String(Files.readAllBytes(files.resolve("disk")), 15 << 20, 100, UTF_8).trim())
          .isEqualTo(vm.getValue());
      assertThat(files.resolve("vm-settings.img")).content().contains("A=kept", "B=new");
    }
  }

  /** Returns the output and the errors of a command. */
  private String command(String line) {
    Object[] words = (line + " --endpoint 127.0.0.1:" + node.port).split(" ", -1);
    return ProgramRun.of(words).text().strip();
  }

  private void assertHoldsAllThatItHeld() throws Exception {
    JsonObject kernel = asset("kernel");
    assertThat(kernel.get("name").getAsString()).isEqualTo("vmlinux");
    assertThat(kernel.getAsJsonObject("labels").get("channel").getAsString()).isEqualTo("stable");
    assertThat(references("kernel")).isEqualTo(KERNEL_LEASES);
    assertThat(asset("twin").get("location")).isEqualTo(kernel.get("location"));
    assertThat(
            ok(node.call(ASSETS + "ListAssets", "{\"labelSelector\":{\"arch\":\"x86_64\"}}"))
                .getAsJsonArray("assets"))
        .hasSize(2);
    assertThat(node.call(ASSETS + "GetAsset", "{\"id\":\"doomed\"}").statusCode()).isEqualTo(404);

    JsonArray sessions = ok(node.call(LEASES + "ListSessions", "{}")).getAsJsonArray("sessions");
    assertThat(sessions).hasSize(1);
    assertThat(sessions.get(0).getAsJsonObject().get("host").getAsString()).isEqualTo("host-1");
    assertThat(leases("vm-session")).hasSize(2);
    assertThat(leases("vm-plain")).hasSize(1);
    assertThat(leases("vm-timed")).hasSize(1);
    ok(
        node.call(
            ASSETS + "ReleaseAsset",
            "{\"leaseId\":\"%s\"}".formatted(made.getProperty("released_lease_id"))));

    HttpResponse<String> again =
        node.call(
            ASSETS + "AcquireAsset",
            "{\"assetId\":\"root\",\"acquiredBy\":\"vm-once\"}",
            Map.of("Idempotency-Key", "acquire-once"));
    ok(again);
    assertThat(again.headers().firstValue("assetmanager-replayed")).contains("true");
    assertThat(references("root")).isEqualTo(2);

    JsonObject upload =
        ok(node.call(
                TRANSFERS + "GetUpload",
                "{\"uploadId\":\"%s\"}".formatted(made.getProperty("upload_id"))))
            .getAsJsonObject("upload");
    assertThat(upload.get("offset").getAsString()).isEqualTo("10");
    JsonArray builds =
        ok(node.call("assetmanagerd.build.v1.BuildService/ListBuilds", "{}"))
            .getAsJsonArray("builds");
    assertThat(builds).filteredOn(build -> !build.toString().contains("oci://")).hasSize(2);
  }

  private JsonArray leases(String holder) throws Exception {
    return ok(node.call(LEASES + "ListLeases", "{\"acquiredBy\":\"%s\"}".formatted(holder)))
        .getAsJsonArray("leases");
  }

  private JsonObject asset(String id) throws Exception {
    return ok(node.call(ASSETS + "GetAsset", "{\"id\":\"%s\"}".formatted(id)))
        .getAsJsonObject("asset");
  }

  private int references(String id) throws Exception {
    return asset(id).get("referenceCount").getAsInt();
  }

  private void acquire(String id, String by) throws Exception {
    ok(
        node.call(
            ASSETS + "AcquireAsset",
            "{\"assetId\":\"%s\",\"acquiredBy\":\"%s\"}".formatted(id, by)));
  }

  private int[] levels() throws Exception {
    JsonObject self =
        ok(node.call(CLUSTER + "GetClusterStatus", "{}"))
            .getAsJsonArray("nodes")
            .get(0)
            .getAsJsonObject();
    return new int[] {self.get("formatLevel").getAsInt(), self.get("formatLevelMax").getAsInt()};
  }

  private long number(String property) {
    return Long.parseLong(made.getProperty(property));
  }

  @CanIgnoreReturnValue
  private static JsonObject ok(HttpResponse<String> answer) {
    assertThat(answer.statusCode()).as(answer.body()).isEqualTo(200);
    return JsonParser.parseString(answer.body()).getAsJsonObject();
  }
}
