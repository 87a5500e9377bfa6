package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.base.DurableFiles;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Incidents in which the registry and the store have different ages. */
@Tag("slow")
class RecoveryDrillsTest extends DrillFixture {
  @Test
  void recordsThatArriveAfterTheRecoveryAreMerged() throws Exception {
    createVms("idle", "used", "running");
    Path early = copyOf(STORE);
    createVms("young");
    run("idle", "late");
    run("young", "late");
    String lateOfUsed = run("used", "late");
    String lateOfRunning = run("running", "late");
    Path late = copyOf(STORE);
    restartWith(Map.of(REGISTRY, nothing(), STORE, early));
    recover(RELEASE);
    newHost();
    String own = run("used", "own");
    begin(host, "running", "running");

    DurableFiles.deleteRecursively(late.resolve(".notes/owner"));
    Path records = Files.move(late.resolve(".notes"), nothing().resolve(".notes"));
    copy(late, live(STORE));
    copy(records, live(STORE).resolve(".notes"));

    assertThat(resumed("idle")).endsWith("idle late");
    assertThat(prepareVm(host, "used", "refused", "").body()).contains("two histories");
    node.run("gc", "sweep", "--min-age=1s");
    assertThat(resumed("young")).endsWith("young late");
    assertThat(recover(RELEASE))
        .containsEntry("used", "diverged")
        .containsEntry("running", "diverged")
        .containsEntry("idle", "unchanged");
    node.run("vm", "restore", "used", lateOfUsed);
    assertThat(resumed("used")).endsWith("used late");
    assertThat(intactSaves("used")).contains(own);
    for (String moment : List.of("1", "2", "3")) {
      pause(host, "running", moment);
      save(host, "running", PAUSED);
    }
    assertThat(intactSaves("running")).contains(lateOfRunning);
  }

  @Test
  void registryThatWasRolledBackCatchesUpByItself() throws Exception {
    createVms("web", "gone");
    Path before = copyOf(REGISTRY);
    run("web", "1");
    run("web", "2");
    String last = run("web", "3");
    node.run("vm", "delete", "gone");
    createVms("young");
    String young = run("young", "1");

    restartWith(Map.of(REGISTRY, before));

    soon(() -> assertThat(node.run("vm", "list")).contains("young").doesNotContain("gone"));
    node.run("gc", "sweep", "--min-age=1s");
    assertThat(recover("")).containsEntry("web", "unchanged");
    assertThat(intactSaves("web")).hasSize(2).startsWith(last);
    assertThat(intactSaves("young")).startsWith(young);
  }

  @Test
  void repairReplacesTheRecordsOfAStoreThatWasRestoredFromACopy() throws Exception {
    createVms("web", "gone");
    String old = run("web", "1");
    Path before = copyOf(STORE);
    run("web", "2");
    run("web", "3");
    node.run("vm", "delete", "gone");
    createVms("young");
    var _ = copyOf(STORE);
    stopAgents();
    Files.move(live(STORE), nothing().resolve("lost"));
    Files.move(before, live(STORE));
    // With this many files, the store is scanned one directory at a time.
    Path crowded = Files.createDirectories(live(STORE).resolve(".notes/vms/00"));
    for (int i = 0; i < 500; i++) {
      Files.createFile(crowded.resolve("old@%019d.damaged".formatted(i)));
    }

    ok(node.call("assetmanagerd.recovery.v1.RecoveryService/CheckStore", "{}"));

    restartWith(Map.of(REGISTRY, nothing()));
    assertThat(recover(""))
        .isEqualTo(Map.of("web", "damaged", "gone", "deleted", "young", "recovered"));
    assertThat(intactSaves("web")).contains(old);
  }

  @Test
  void intactSaveStaysWhileThePacksOfLaterOnesAreMissing() throws Exception {
    createVms("web");
    String intact = run("web", "1");
    Path replica = copyOf(STORE);
    run("web", "2");
    String last = run("web", "3");
    Path late = copyOf(STORE);
    copy(late.resolve(".notes"), replica.resolve(".notes"));
    restartWith(Map.of(REGISTRY, nothing(), STORE, replica));

    assertThat(recover("")).containsEntry("web", "damaged");
    assertThat(intactSaves("web")).startsWith(intact);

    copy(late, live(STORE));
    assertThat(recover("")).containsEntry("web", "unchanged");
    assertThat(intactSaves("web")).startsWith(last);
  }

  @Test
  void registryFromBeforeAMoveFindsTheSavesInTheNewStore() throws Exception {
    Path target = nothing();
    Path next =
        Files.writeString(
            nothing().resolve("next.env"),
            "UNKEY_ASSETMANAGERD_STORAGE_BACKEND=local\nUNKEY_ASSETMANAGERD_LOCAL_STORAGE_PATH="
                + target);
    node.set("NEXT_STORE_FILE", next.toString());
    createVms("web");
    Path before = copyOf(REGISTRY);
    node.run("store", "move");
    String last = run("web", "after");

    for (Path registry : List.of(before, nothing())) {
      restartWith(Map.of(REGISTRY, registry));
      assertThatThrownBy(() -> recover(""))
          .hasMessageContainingAll("the store was moved to", target.toString());
      node.run("store", "move");
      recover("");
      assertThat(intactSaves("web")).startsWith(last);
    }

    resetOptions();
    restartWith(Map.of(REGISTRY, nothing()));
    assertThat(recover(", 'ignoreMove': true")).containsEntry("web", "recovered");
  }

  @Test
  void clusterThatTakesItsStoreBackKeepsItsOwnVms() throws Exception {
    createVms("tried", "tidied");
    String real = run("tried", "real");
    run("tidied", "real");
    Path production = copyOf(REGISTRY);
    restartWith(Map.of(REGISTRY, nothing()));
    recover(RELEASE);
    newHost();
    run("tried", "drill 1");
    String drill = run("tried", "drill 2");
    node.run("vm", "delete", "tidied");

    restartWith(Map.of(REGISTRY, production));

    soon(() -> assertThat(warningsOfStatus()).contains("no VM is resumed", "vm recover"));
    assertThat(recover(", 'dryRun': true"))
        .containsEntry("tried", "diverged")
        .isEqualTo(recover(""));
    assertThat(warningsOfStatus()).hasLineCount(1).contains("lift this hold");
    assertThat(intactSaves("tried")).startsWith(real).contains(drill);
    newHost();
    assertThat(resumed("tidied")).endsWith("tidied real");
  }

  @Test
  void recordThatIsLargerThanALogEntryIsRecovered() throws Exception {
    node.run(
        Stream.concat(
                Stream.of("vm", "create", "big", "--from=base.set"),
                IntStream.range(0, 50).mapToObj(i -> "--label=key-" + i + "=" + "v".repeat(250)))
            .toArray(String[]::new));
    String first = state("big").getHead().getId();
    for (int i = 0; i < 100; i++) {
      ok(
          node.call(
              "assetmanagerd.vm.v1.VmService/RestoreVm",
              "{\"name\": \"big\", \"checkpoint\": \"" + first + "\"}"));
    }
    List<String> saves = intactSaves("big");
    restartWith(Map.of(REGISTRY, nothing(), STORE, copyOf(STORE)));

    assertThat(recover("")).containsEntry("big", "recovered");
    assertThat(intactSaves("big")).hasSize(101).isEqualTo(saves);
  }

  @Test
  void unreadableRecordStopsTheSweepAndItsVmUntilItIsSkipped() throws Exception {
    createVms("web");
    run("web", "1");
    try (Stream<Path> parts = Files.list(live(STORE).resolve(".notes/vms"))) {
      Files.writeString(
          parts.findAny().orElseThrow().resolve("web@00000000000000a1@0000000000000000007"),
          "torn");
    }

    assertThatThrownBy(() -> node.run("gc", "sweep")).hasMessageContaining("--skip-damaged");
    assertThatThrownBy(() -> resumed("web")).hasMessageContaining("--skip-damaged");
    assertThat(recover(", 'skipDamaged': true")).containsEntry("web", "skipped");
    assertThat(resumed("web")).endsWith("web 1");
  }

  private String warningsOfStatus() {
    StringWriter err = new StringWriter();
    var _ = node.run(err, "cluster", "status");
    return err.toString();
  }
}
