package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.testsupport.FakeFirecracker;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A VM that changes a twentieth of its memory between saves, and each time another part. */
@Tag("slow")
class RepeatedSavesTest extends VmFixture {
  private static final int PARTS = 20;
  private static final int CHANGE = 16 * PAGE;
  private static final int BYTES = PARTS * CHANGE;

  private String name;
  private TestAgent host;
  private byte[] memory;
  private int moment;

  private void boot(String vm, int keep, String firstSave) throws Exception {
    name = vm;
    host = agent(name, ROOMY);
    createVm(host, name, ", 'keep': " + keep + ", 'labels': {'team': '" + name + "'}");
    begin(host, name, "vm");
    memory = bytes(name.hashCode(), BYTES);
    save(host, name, ", " + running(host, memory) + firstSave);
  }

  private void limitTo(double timesTheMemory) throws Exception {
    node.run(
        "quota", "set", "--label=team=" + name, "--max-bytes=" + (long) (timesTheMemory * BYTES));
  }

  /** Changes the memory, and returns the fields of its save. */
  private String change(int parts) throws Exception {
    FakeFirecracker vmm = vmm(vm(host, "vm"), memory);
    for (int i = 0; i < parts; i++) {
      byte[] part = bytes(++moment, CHANGE);
      int at = moment % PARTS * CHANGE;
      System.arraycopy(part, 0, memory, at, CHANGE);
      vmm.write(at, part);
    }
    return ", " + DIFF;
  }

  @CanIgnoreReturnValue
  private TestAgent assertResumesElsewhere() throws Exception {
    ok(call(host, "Release", name, ""));
    soon(() -> ok(call(host, "Await", name, "")));
    TestAgent other = agent(name + "-other", ROOMY, "CACHE_PEERS=false");
    ok(prepareVm(other, name, "vm", ""));
    assertThat(vm(other, "vm/memory")).hasBinaryContent(memory);
    return other;
  }

  @ParameterizedTest
  @CsvSource({"1, 1.2, 8", "2, 2.5, 32", "4, 2.5, 20"})
  void quotaNeverFillsWithSupersededPages(int keep, double quota, int saves) throws Exception {
    boot("keep" + keep, keep, "");
    limitTo(quota);
    for (int i = 0; i < saves; i++) {
      save(host, name, change(1));
    }
    assertThat(get(host, name).get("storedBytes").getAsLong()).isLessThan((long) (quota * BYTES));
    assertResumesElsewhere();
  }

  @Test
  void fileIsNotRewrittenEarlyIfACheckpointKeepsItsOldPages() throws Exception {
    boot("pinned", 2, ", 'checkpoint': 'first'");
    limitTo(2.5);
    save(host, name, change(6));
    assertThat(get(host, name).get("storedBytes").getAsLong()).isLessThan(BYTES + 7L * CHANGE);
  }

  @Test
  void mergeThatNoLongerFitsGivesWayToTheLayer() throws Exception {
    boot("shrunk", 2, "");
    CompletableFuture<Boolean> packed = new CompletableFuture<>();
    CompletableFuture<Boolean> limited = new CompletableFuture<>();
    host.failPoints =
        point -> {
          if (point == FailPoint.PUBLISH_AFTER_PLAN) {
            packed.complete(true);
            limited.join();
          }
        };
    try {
      ok(call(host.start(), "Save", name, change(15)));
      soon(() -> assertThat(packed).isDone());
      limitTo(1.9);
    } finally {
      limited.complete(true);
    }
    ok(call(host, "Await", name, ""));
    assertResumesElsewhere();
  }

  @Test
  void savesOfAnOutageAreUploadedWithinTheQuota() throws Exception {
    boot("outage", 2, "");
    limitTo(2.5);
    cutOff(host);
    int saves = Integer.getInteger("outage.saves", 16);
    for (int i = 0; i < saves; i++) {
      ok(call(i == 4 ? host.start() : host, "Save", name, change(1)));
    }
    long heldBytes = 0;
    for (Path save : DurableFiles.list(host.directory.resolve("cache/pending"), "*")) {
      for (Path file : DurableFiles.list(save, "*.{plain,diff,packing}")) {
        heldBytes += Files.size(file);
      }
    }
    assertThat(heldBytes).isLessThan(3L * saves * CHANGE);
    network.heal();
    await()
        .atMost(Duration.ofSeconds(5L * saves))
        .untilAsserted(() -> ok(call(host, "Await", name, "")));
    assertResumesElsewhere();
  }

  @Test
  void writesAfterTheAnswerStayOutEvenIfTheyKeepTheCrc() throws Exception {
    name = "answered";
    host = agent(name, ROOMY);
    createVm(host, name, "");
    begin(host, name, "vm");
    memory = bytes(1, 17 << 20);
    pause(host, "vm", name);
    Path live = Files.write(vm(host, "vm/saved"), memory);
    // Adding the polynomial of CRC-32C does not change that checksum.
    byte[] change = HexFormat.of().parseHex("f176ec0501");
    int at = memory.length - change.length;
    for (int i = 0; i < change.length; i++) {
      change[i] ^= memory[at + i];
    }
    int crc = SparseCrc.of(live);

    cutOff(host);
    ok(call(host, "Save", name, PAUSED));
    write(live, at, change);
    assertThat(SparseCrc.of(live)).isEqualTo(crc);
    network.heal();
    assertResumesElsewhere();
  }

  @Test
  void cachesKeepNothingOfADeletedVmEvenIfItsDirectoriesStay() throws Exception {
    boot("deleted", 2, "");
    save(host, name, change(1));
    List<TestAgent> hosts = List.of(host, assertResumesElsewhere());
    host = hosts.get(1);
    save(host, name, change(1));
    node.run("vm", "delete", name, "--force");
    for (TestAgent agent : hosts) {
      soon(() -> assertThat(agent.cache().digests()).as("only the image").hasSize(1));
    }
  }

  @Test
  void pagesOfARefusedDiffAreInTheNextSave() throws Exception {
    boot("reasons", 2, "");
    limitTo(1.02);
    assertThat(call(host, "Save", name, change(1)).body()).contains("QUOTA_EXCEEDED");
    limitTo(5);
    save(host, name, change(1));
    assertResumesElsewhere();
  }
}
