package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.setup.node.BackupSetup;
import dev.assetmanagerd.setup.node.BlobStores;
import dev.assetmanagerd.setup.node.OpenedStore;
import dev.assetmanagerd.store.StoredBackupName;
import java.io.InputStream;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.zip.GZIPInputStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The backups that a cluster makes without BACKUP_LOCATION. */
@Tag("slow")
class BackupsInTheStoreTest extends DrillFixture {

  @Override
  void configureNode() {
    node.set("BACKUP_IN_STORE", true);
    node.storePoll = Duration.ofMillis(50);
  }

  @Test
  void onlyChangesToImagesAndChannelsCauseABackupAndFiveAreKept() throws Exception {
    upload("kernel", 100);
    Path blob = blob(asset("kernel"));
    List<String> first = settledBackups();
    createVms("web");
    run("web", "1");
    restartWith(Map.of());
    assertThat(settledBackups()).isNotEmpty().isEqualTo(first);

    List<String> known = first;
    for (String change :
        List.of(
            "asset label kernel tested=true",
            "channel move app/stable base.set",
            "retention set builds --keep 3",
            "asset delete kernel --force",
            "asset undelete kernel",
            "asset delete kernel --now --force")) {
      node.run(change.split(" ", -1));
      List<String> now = settledBackups();
      assertThat(Iterables.getLast(now)).as(change).isNotIn(known);
      known = now;
    }

    assertThat(known).hasSize(5).doesNotContainAnyElementsOf(first);
    soon(() -> assertThat(blob).doesNotExist());
    String location = StoredBackupName.DIRECTORY + "/" + known.getFirst();
    assertThat(Files.getPosixFilePermissions(live(STORE).resolve(location)))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    Files.createSymbolicLink(live(STORE).resolve("link"), Path.of(location));
    for (String way : List.of(location, live(STORE).resolve(location).toString(), "link")) {
      assertThatThrownBy(
              () -> node.run("asset", "register", way, "--name=x", "--type=disk-image"), way)
          .hasMessageContaining("location");
    }
  }

  @Test
  void emptyNodeBacksUpNothingAndLeavesAgentsOfflineUntilItIsRecovered() throws Exception {
    byte[] kernel = upload("kernel", 100);
    prepare(host, "kernel");
    createVms("web");
    String last = Iterables.getLast(settledBackups());
    Path elsewhere = nothing();
    node.set("BACKUP_LOCATION", "file://" + elsewhere).set("BACKUP_INTERVAL", "1s");

    node.stop();
    DurableFiles.deleteRecursively(live(REGISTRY));
    node.start();

    soon(() -> assertThat(hosts()).contains(String.valueOf(host.directory.getFileName())));
    assertThat(node.run("cluster", "status", "-o", "json"))
        .contains("backup restore store://" + last);
    assertThat(host.start().kernel("kernel")).isEqualTo(kernel);
    ok(release(host, acquire(host, "kernel", "vm")));
    for (String read : List.of("asset get kernel", "asset list", "channel list", "lease list")) {
      assertThatThrownBy(() -> node.run(read.split(" ", -1)), read)
          .hasMessageContainingAll("unavailable", "this cluster is new");
    }
    assertThat(node.get(node.port, "/assets/kernel").statusCode()).isEqualTo(503);
    node.runNow("backup-maker");
    assertThat(elsewhere).isEmptyDirectory();

    resetOptions();
    restartWith(Map.of());
    StringWriter warnings = new StringWriter();
    node.run(warnings, "vm", "recover", "--force");

    assertThat(warnings.toString()).contains("store://" + last);
    assertThat(settledBackups()).hasSize(2).startsWith(last);
    newHost();
    assertThat(resumed("web")).startsWith("boot");
  }

  @Test
  void emptyNodeNamesTheBackupEvenIfItFirstStartedWithoutItsMount() throws Exception {
    String last = Iterables.getLast(settledBackups());
    Path share = copyOf(STORE);
    restartWith(Map.of(REGISTRY, nothing(), STORE, nothing()));
    node.awaitMarkedStore();

    node.stop();
    node.set("LOCAL_STORAGE_PATH", share.toString());
    node.launch();

    soon(() -> assertThat(node.get(node.port, "/readyz").body()).contains("wrong store"));
    soon(() ->
        assertThat(
                ok(node.call("assetmanagerd.cluster.v1.ClusterService/GetClusterStatus", "{}"))
                    .toString())
            .contains("backup restore store://" + last));
  }

  @Test
  void backupFromBeforeARollbackIsTheNewestUntilAnImageChangesAndIsNeverPruned() throws Exception {
    Path early = copyOf(REGISTRY);
    for (int i = 0; i < 5; i++) {
      upload("lost-" + i, 100 + i);
    }
    String complete = Iterables.getLast(settledBackups());

    restartWith(Map.of(REGISTRY, early));
    assertThat(settledBackups()).endsWith(complete);

    for (int i = 0; i < 5; i++) {
      upload("new-" + i, 200 + i);
      assertThat(settledBackups()).contains(complete).last().isNotEqualTo(complete);
    }
    assertThat(settledBackups()).hasSize(6);

    createVms("web");
    StringWriter warnings = new StringWriter();
    node.run(warnings, "vm", "delete", "web", "--erase");
    assertThat(warnings.toString()).contains(complete);
    assertThat(backups()).hasSize(2).startsWith(complete);
  }

  @Test
  void erasureEndsOnlyWhenNoBackupHasTheLabelsOfTheVm() throws Exception {
    node.run("vm", "create", "web", "--from=base.set", "--label=customer=jane.doe.ѪѬѮ");
    run("web", "1");
    upload("kernel", 100);
    assertThat(contentOf(Iterables.getLast(settledBackups()))).contains("jane.doe");
    node.run("vm", "delete", "web");
    node.run("vm", "create", "web", "--from=base.set", "--label=customer=jane.doe.ѪѬѮ");
    node.run("vm", "create", "other", "--from=base.set", "--label=customer=john.roe");

    Path early = node.blobs().resolve(StoredBackupName.DIRECTORY).resolve(backups().getFirst());
    byte[] content = Files.readAllBytes(early);

    node.run("vm", "delete", "web", "--erase");
    assertThat(early).doesNotExist();
    Files.write(early, content); // as a leader that was paused would

    soon(() -> assertThat(early).doesNotExist());
    assertThat(backups())
        .singleElement()
        .matches(name -> !contentOf(name).contains("jane.doe"), "lacks the erased label")
        .matches(
            name -> !contentOf(name).contains("\u00d1\u00ac\u00d1\u00ae"),
            "lacks its last trigram, in UTF-8")
        .matches(name -> contentOf(name).contains("john.roe"), "has the other label");
  }

  private String contentOf(String backup) {
    try (InputStream in =
        new GZIPInputStream(BackupSetup.open(node.config(), StoredBackupName.SCHEME + backup))) {
      return new String(in.readAllBytes(), StandardCharsets.ISO_8859_1);
    } catch (Exception e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void backupsFollowAMove() throws Exception {
    Path target = nothing();
    moveNextTo(target);
    String outdated = StoredBackupName.SCHEME + Iterables.getLast(settledBackups());

    node.run("store", "move");

    soon(() ->
        assertThat(target.resolve(StoredBackupName.DIRECTORY))
            .isDirectoryContaining("glob:**.tar.gz"));
    // The node's own options still name the old store.
    assertThatThrownBy(() -> BackupSetup.open(node.config(), StoredBackupName.NEWEST))
        .hasMessageContaining("has moved to " + target);
    try (InputStream named = BackupSetup.open(node.config(), outdated)) {
      assertThat(named).isNotEmpty();
    }

    node.stop();
    DurableFiles.deleteRecursively(live(REGISTRY));
    node.start();
    soon(() -> assertThat(node.run("cluster", "status", "-o", "json")).contains("store://newest"));
  }

  /** Waits for a check that began after this call. */
  private List<String> settledBackups() throws Exception {
    for (int i = 0; i < 2; i++) {
      String before = lastCheck();
      Awaitility.await().atMost(Duration.ofMinutes(3)).until(() -> !lastCheck().equals(before));
    }
    return backups();
  }

  private List<String> backups() throws Exception {
    try (OpenedStore store = BlobStores.openForReading(node.config())) {
      return StoredBackupName.list(store.blobs().files()).stream()
          .map(StoredBackupName::name)
          .toList();
    }
  }

  private String lastCheck() throws Exception {
    return node.get(node.metricsPort, "/metrics")
        .body()
        .lines()
        .filter(line -> line.startsWith("assetmanager_backup_last_success"))
        .findAny()
        .orElseThrow();
  }
}
