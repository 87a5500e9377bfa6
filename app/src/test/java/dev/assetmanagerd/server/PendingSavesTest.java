package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.storage.file.Preallocation;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.File;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An accepted snapshot ends only as durable, or by a discard. */
@Tag("slow")
@Tag("root")
class PendingSavesTest extends SavesFixture {
  @AutoClose private ScratchFileSystem store;

  @Override
  void configureNode() throws IOException {
    store = ScratchFileSystem.tmpfsAt(Files.createDirectories(node.blobs()), "size=40m");
    node.set("MAX_ASSET_SIZE", "8MiB");
  }

  private static String pending(TestAgent agent) {
    return agent.run("vm", "pending", "-o", "json");
  }

  @Test
  void agentWhoseUploaderDiesIsNoLongerAlive() throws Exception {
    TestAgent agent = agentWithVm("dying", ROOMY);
    agent.failPoints =
        point -> {
          if (point == FailPoint.PUBLISH_AFTER_PLAN) {
            throw new NoClassDefFoundError("planted");
          }
        };
    agent.start();
    assertThat(agent.get(agent.metricsPort, "/livez").statusCode()).isEqualTo(200);
    memory(agent, bytes(1, PAGE));

    ok(offer(agent, "dying", MEMORY));

    soon(() ->
        assertThat(agent.get(agent.metricsPort, "/livez").body())
            .contains("has died of java.lang.NoClassDefFoundError"));
  }

  @Test
  void pendingSnapshotsSurviveRestartsAndResumeWithoutTheCluster() throws Exception {
    TestAgent agent = agentWithVm("restart");
    cutOff(agent);
    byte[] memory = bytes(1, 8 * PAGE);
    memory(agent, memory);
    String before = accepted(agent, "restart", LAST_MEMORY);
    memory(agent, bytes(2, 10));

    takeOver(agent.start(), "restart");
    vmm(vm(agent, "vm"), memory);
    // The agent would answer a visible write with a full save, so the damage keeps the time.
    Path prepared = vm(agent, "vm/memory");
    FileTime placed = Files.getLastModifiedTime(prepared);
    write(prepared, 0, new byte[10]);
    Files.setLastModifiedTime(prepared, placed);
    dirty(agent, memory, 3);
    String after = accepted(agent, "restart", DIFF);
    assertThat(resume(agent.start(), after)).isEqualTo(memory);
    assertThat(pending(agent)).contains(before, after);
    assertThat(agent.metric("assetmanager_agent_snapshots_pending")).isEqualTo(2);
    network.heal();

    ok(outcome(agent, "restart", after));
    TestAgent other = agent("restart2");
    assertThat(resume(other, before)).isEqualTo(bytes(1, 8 * PAGE));
    assertThat(resume(other, after)).isEqualTo(memory);
    assertThat(agent.directory.resolve("cache/pending")).isEmptyDirectory();
  }

  @Test
  void keyMeansItsSaveAfterARestartAndADiscard() throws Exception {
    TestAgent agent = agentWithVm("keyed");
    cutOff(agent);
    memory(agent, bytes(5, 100));
    Callable<HttpResponse<String>> call =
        () -> VmFixture.call(agent, "Save", "keyed", ", " + MEMORY, Map.of("Idempotency-Key", "k"));
    String id = ok(call.call()).get("saveId").getAsString();

    agent.start();
    assertThat(ok(call.call()).toString()).contains(id);
    agent.run("vm", "discard", id);

    agent.start();
    assertThat(call.call().body()).contains("discarded");
    network.heal();
    assertThat(outcome(agent, "keyed", id).body()).contains("not_found", "discarded");
  }

  @Test
  void limitsRefuseBeforeTheAnswerAndAfterAnOutageTheCopyWaits() throws Exception {
    TestAgent agent = agent("limits", ROOMY);
    bootVm(agent, "limits", ", 'labels': {'team': 'tiny'}");
    node.run("quota", "set", "--label=team=tiny", "--max-assets=1");
    memory(agent, bytes(6, 100));
    assertThat(offer(agent, "limits", MEMORY).body()).contains("resource_exhausted", "quota");

    cutOff(agent);
    String id = accepted(agent, "limits", MEMORY);
    network.heal();
    assertThat(outcome(agent, "limits", id).body()).contains("resource_exhausted", "stays pending");
    soon(() -> assertThat(hosts()).contains("refuses the pending snapshots " + id));
    node.run("quota", "set", "--label=team=tiny", "--max-assets=9");
    soon(() -> ok(outcome(agent, "limits", id)));

    memory(agent, bytes(7, 9 * MIB));
    assertThat(offer(agent, "limits", MEMORY).body()).contains("size_bytes");
  }

  @Test
  void retryTakesOverTheQuotaReservationOfALostAttempt() throws Exception {
    node.run("quota", "set", "--label=team=exact", "--max-bytes=5MiB");
    TestAgent agent = agent("reserved");
    bootVm(agent, "reserved", ", 'labels': {'team': 'exact'}");
    memory(agent, bytes(7, 4 * MIB));
    CountDownLatch stuck = new CountDownLatch(1);
    network.after(2 * MIB, stuck::await);
    try {
      String id = accepted(agent, "reserved", MEMORY);
      soon(
          () -> assertThat(node.run("quota", "list", "-o", "json")).containsPattern("\"4\\d{6}\""));

      ok(outcome(agent.start(), "reserved", id));
    } finally {
      stuck.countDown();
    }
  }

  @Test
  void damagedSnapshotReplacesNothingAndDoesNotHoldUpTheNextOne() throws Exception {
    TestAgent agent = agentWithVm("bits");
    memory(agent, bytes(10, 8 * PAGE));
    String first = store(agent, "bits", MEMORY);
    cutOff(agent);
    memory(agent, bytes(11, 8 * PAGE));
    String second = accepted(agent, "bits", MEMORY);
    Path files = DurableFiles.list(agent.directory.resolve("cache/pending"), "*").getFirst();
    write(DurableFiles.list(files, "*.plain").getFirst(), PAGE, new byte[8]);
    network.heal();
    assertThat(outcome(agent, "bits", second).body()).contains("data_loss", "memory");
    assertThat(agent.prepare("vm:bits").body()).contains("data_loss", second);
    assertThat(resume(agent, first)).isEqualTo(bytes(10, 8 * PAGE));

    memory(agent, bytes(12, 8 * PAGE));
    store(agent, "bits", MEMORY);
    assertThat(resume(agent, "vm:bits")).isEqualTo(bytes(12, 8 * PAGE));
    assertThat(pending(agent)).contains(second, "is lost");

    agent.close();
    Files.delete(files.resolve("entry"));
    DurableFiles.deleteRecursively(agent.directory.resolve("snapshots"));
    assertThat(pending(agent.start())).contains("no entry describes");
    assertThat(agent.metric("assetmanager_agent_snapshots_pending")).isEqualTo(1);
    agent.run("vm", "discard", String.valueOf(files.getFileName()));
    assertThat(files).doesNotExist();
  }

  @Test
  void acceptedSnapshotsLeaveAFullDiskAfterARestart() throws Exception {
    TestAgent agent = agent("tight");
    agent.close();
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfsAt(agent.directory, "size=12m");
        agent) {
      agent.start();
      bootVm(agent, "tight", "");
      cutOff(agent);
      List<String> ids = new ArrayList<>();
      for (int i = 1; i <= 2; i++) {
        memory(agent, bytes(20 + i, 3 * MIB / 2));
        ids.add(accepted(agent, "tight", MEMORY));
      }
      memory(agent, bytes(14, 7 * MIB / 4)); // its copy would fit, but not its pack
      assertThat(offer(agent, "tight", MEMORY).body())
          .contains("resource_exhausted", "no room to finish");
      agent.close();
      Files.write(
          disk.directory().resolve("filler"),
          new byte[(int) disk.directory().toFile().getUsableSpace()]);
      network.heal();
      agent.start();
      ids.forEach(id -> ok(outcome(agent, "tight", id)));
    }
  }

  @Test
  void saveThatBarelyFitsLeavesRoomForGuests() throws Exception {
    TestAgent agent = agent("margin");
    agent.close();
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfsAt(agent.directory, "size=200m");
        agent) {
      agent.start();
      bootVm(agent, "margin", "");
      cutOff(agent);
      memory(agent, bytes(31, 2 * MIB));
      File root = disk.directory().toFile();
      Path fillerPath = disk.directory().resolve("filler");
      assertThat(Preallocation.tryAllocate(fillerPath, root.getUsableSpace() - 4 * MIB)).isTrue();
      try (var filler = new RandomAccessFile(fillerPath.toFile(), "rw")) {
        while (offer(agent, "margin", MEMORY).body().contains("resource_exhausted")) {
          filler.setLength(filler.length() - MIB / 4);
        }
      }

      assertThat(agent.run("vm", "pending")).contains("margin");
      assertThat(root.getUsableSpace()).isGreaterThan(MIB / 2);
    }
  }

  @Test
  void copyThatWouldFillTheDiskIsNotBegun() throws Exception {
    TestAgent agent = agent("brim");
    agent.close();
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfsAt(agent.directory, "size=12m");
        agent) {
      agent.start();
      bootVm(agent, "brim", "");
      memory(agent, bytes(30, 2 * MIB));
      Path filler = disk.directory().resolve("filler");
      Files.write(filler, new byte[(int) disk.directory().toFile().getUsableSpace() - MIB]);

      assertThat(offer(agent, "brim", MEMORY).body())
          .contains("resource_exhausted")
          .doesNotContain("No space left on device");

      Files.delete(filler);
      store(agent, "brim", MEMORY);
    }
  }

  private Path fillTheStore() throws Exception {
    Path filler = store.directory().resolve("filler");
    assertThat(
            exec(
                "fallocate",
                "-l",
                "" + (node.blobs().toFile().getUsableSpace() - 200_000),
                filler.toString()))
        .isZero();
    return filler;
  }

  @Test
  void snapshotWaitsForAFullStore() throws Exception {
    TestAgent agent = agentWithVm("full");
    memory(agent, bytes(8, MIB));
    Path filler = fillTheStore();
    String id;
    try {
      id = accepted(agent, "full", MEMORY);
      soon(() -> assertThat(pending(agent)).containsPattern("space|full"));
    } finally {
      Files.delete(filler);
    }

    ok(outcome(agent, "full", id));
  }
}
