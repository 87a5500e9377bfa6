package dev.assetmanagerd.server;

import static com.google.common.collect.MoreCollectors.onlyElement;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Sets;
import com.google.common.hash.Hashing;
import com.google.common.io.MoreFiles;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.backup.BackupReader;
import dev.assetmanagerd.backup.v1.ListBackupsResponse;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.garbage.v1.SweepOrphansResponse;
import dev.assetmanagerd.setup.node.BackupSetup;
import dev.assetmanagerd.storage.blob.QuarantineName;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Automatic deletion must leave what a recovery needs, and an erasure must leave nothing. */
@Tag("slow")
class DeletionDrillsTest extends DrillFixture {

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void replicaThatLacksAllKeptSavesOffersAReplacedOne(boolean collecting) throws Exception {
    node.set("GC_ENABLED", "" + collecting).set("UNDELETE_WINDOW", "24h");
    restartWith(Map.of());
    newHost();
    createVms("web");
    String arrived = run("web", "arrived");
    Path replica = copyOf(STORE);
    run("web", "late");
    run("web", "later");
    if (collecting) {
      soon(() -> assertThat(node.run("gc", "explain", arrived)).contains("is deleted"));
    }
    run("web", "latest");
    DurableFiles.deleteRecursively(replica.resolve(".notes"));
    copy(copyOf(STORE).resolve(".notes"), replica.resolve(".notes"));

    restartWith(Map.of(REGISTRY, nothing(), STORE, replica));

    assertThat(recover(RELEASE)).containsEntry("web", "damaged");
    assertThat(intactSaves("web")).containsExactly(arrived);
    node.run("vm", "restore", "web", arrived);
    newHost();
    assertThat(resumed("web")).endsWith("web arrived");
  }

  @Test
  void sweepAfterAFailoverWaitsForTheRecordOfAnOldSave() throws Exception {
    createVms("web");
    Path earlyRecords = copyOf(STORE).resolve(".notes");
    run("web", "late");
    Path replica = copyOf(STORE);
    Path lateRecords = Files.move(replica.resolve(".notes"), nothing().resolve(".notes"));
    copy(earlyRecords, replica.resolve(".notes"));
    assertThat(exec("find", replica.toString(), "-exec", "touch", "-d", "2 days ago", "{}", "+"))
        .isZero();
    restartWith(Map.of(REGISTRY, nothing(), STORE, replica));
    recover(RELEASE);

    var sweep =
        ask("garbage.v1.GarbageService/SweepOrphans", "{}", SweepOrphansResponse.newBuilder());
    copy(lateRecords.resolve("vms"), live(STORE).resolve(".notes/vms"));

    assertThat(sweep.getOrphanBlobsList()).isEmpty();
    assertThat(sweep.getWarningsList()).singleElement().asString().contains("--min-age 1s");
    newHost();
    assertThat(resumed("web")).endsWith("web late");
  }

  @Test
  void rollbackAfterAnUnsweptRecoveryProtectsTheBlobsInBetween() throws Exception {
    restartWith(Map.of(REGISTRY, nothing()));
    recover("");
    Instant later = Instant.now().plusSeconds(1);
    image("other");
    soon(() -> assertThat(Instant.now()).isAfter(later));
    packedTemplate("old");
    Path blob = blob(asset("old"));
    Path early = copyOf(REGISTRY);
    node.run("vm", "create", "newer", "--from=other.set");
    restartWith(Map.of(REGISTRY, early));
    recover("");

    node.run("asset", "delete", "old", "--now", "--force");

    awaitListedForSweep(Set.of(blob));
  }

  @Test
  void erasureRemovesTheQuarantinedCopyOfASaveThatIsLongGone() throws Exception {
    createVms("web", "other");
    String old = run("web", "secret");
    Path blob = blob(asset(old));
    Path secret = quarantineCopyOf(blob);
    Path ofOther = quarantineCopyOf(blob(asset(run("other", "kept"))));
    run("web", "later");
    soon(() -> node.run("asset", "delete", old, "--now", "--force"));
    soon(() -> assertThat(node.run("gc", "explain", old)).contains("is gone"));

    node.run("vm", "delete", "web", "--erase");

    assertThat(secret).doesNotExist();
    assertThat(ofOther).exists();
  }

  @Test
  void endOfABackupAfterARollbackSparesAnImageThatWasUploadedAgain() throws Exception {
    Path file = Files.writeString(nothing().resolve("image"), "uploaded twice");
    String[] upload = {"asset", "upload", "--id=twice", "--type=disk-image", file.toString()};
    node.run(upload);
    Path blob = blob(asset("twice"));
    node.run("backup", "create", "--to=" + nothing().resolve("backup.tar.gz"));
    node.run("asset", "delete", "twice", "--now", "--force");
    node.set("GC_ENABLED", "false").set("BACKUP_INTERVAL", "10s");
    Path early = copyOf(REGISTRY);
    soon(() -> node.run(upload));
    restartWith(Map.of(REGISTRY, early));

    forgetTheBackup();

    assertThatOnlyASweepDeletes(blob);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "nothing",
        "undelete period",
        "backup",
        "deleted save",
        "erased save",
        "template of an erased save"
      })
  void repeatedErasureSparesTheFileOfANewerImage(String keeper) throws Exception {
    node.set("BACKUP_INTERVAL", "10s").set("UNDELETE_WINDOW", "10s");
    restartWith(Map.of());
    Path image = nothing();
    Files.writeString(image.resolve("disk"), "uploaded twice");
    String snapshot = "--snapshot=" + keeper.startsWith("template");
    node.run("set", "upload", "--id=old", snapshot, image.toString());
    Path blob = blobWith("uploaded twice");
    node.run("vm", "create", "web", "--from=old");
    if (keeper.equals("backup")) {
      node.run("backup", "create", "--to=" + nothing().resolve("backup.tar.gz"));
    }
    if (keeper.endsWith("save")) {
      node.run("vm", "create", "worker", "--from=old");
      deleteWithItsSave("worker");
    }
    node.run("asset", "delete", "old", "--now=" + !keeper.equals("undelete period"), "--force");
    node.set("GC_ENABLED", "false");
    Instant nextSecond = Instant.now().plusSeconds(1);
    Path early = copyOf(REGISTRY);
    node.run("set", "upload", "--id=new", snapshot, image.toString());
    node.run("vm", "delete", "web", "--erase");
    if (keeper.endsWith("erased save")) {
      node.run("vm", "delete", "worker", "--erase");
    }
    soon(() -> assertThat(Instant.now()).isAfter(nextSecond));

    restartWith(Map.of(REGISTRY, early));
    recover("");
    if (keeper.equals("backup")) {
      forgetTheBackup();
    }

    assertThatOnlyASweepDeletes(blob);
  }

  @ParameterizedTest
  @CsvSource({"false, false", "true, false", "true, true"})
  void deletionAfterARecoverySparesTheBlobsOfANewerUpload(boolean erase, boolean snapshot)
      throws Exception {
    node.set("UNDELETE_WINDOW", "0s");
    Path image = nothing();
    Files.writeString(image.resolve("disk"), "uploaded twice");
    node.run("set", "upload", "--id=old", "--snapshot=" + snapshot, image.toString());
    Path blob = blobWith("uploaded twice");
    node.run("vm", "create", "web", "--from=old");
    node.run("asset", "delete", "old", "--now", "--force");
    Path early = copyOf(REGISTRY);
    node.run("set", "upload", "--id=new", "--snapshot=" + snapshot, image.toString());
    Path manifest = blob(asset("new"));
    createVms("newer");
    restartWith(Map.of(REGISTRY, early));
    recover("");
    Path quarantined = quarantineCopyOf(blob);

    node.run("vm", "delete", "web", "--erase=" + erase);

    assertThat(Files.notExists(quarantined)).isEqualTo(erase && snapshot);
    assertThat(manifest).exists();
    assertThatOnlyASweepDeletes(blob);
    assertThat(quarantined).doesNotExist();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void backupMayLackAnErasedBlobUnlessAnotherVmOrSetNeedsIt(boolean spared) throws Exception {
    node.set("UNDELETE_WINDOW", "0s");
    Path image = nothing();
    Files.writeString(image.resolve("disk"), "uploaded twice");
    if (spared) {
      // A hold covers only the blobs that the store had before it.
      node.run("set", "upload", "--id=lost", image.toString());
    }
    restartWith(spared ? Map.of(REGISTRY, nothing()) : Map.of());
    if (spared) {
      recover("");
    }
    Path empty = newBackup();
    node.run("set", "upload", "--id=old", "--snapshot", image.toString());
    Path blob = blobWith("uploaded twice");
    Stream.of("web", "other").forEach(vm -> node.run("vm", "create", vm, "--from=old"));
    node.run("asset", "delete", "old", "--now", "--force");
    Path beforeErasure = newBackup();
    String save = state("other").getHead().getId();
    node.run("vm", "delete", "other");
    soon(() -> assertThat(node.run("set", "list", "-o", "name")).doesNotContain(save));
    node.run("vm", "delete", "web", "--erase");
    assertThat(Files.deleteIfExists(blob)).isEqualTo(spared);
    awaitNextSecond();

    node.set("GC_ENABLED", "false");
    restore(beforeErasure);
    Path beforeRecovery = newBackup();
    recover("");
    Path withExpiredSave = newBackup();
    assertThat(List.of(beforeErasure, beforeRecovery))
        .as("the backups in which the other VM is live")
        .allSatisfy(backup ->
            assertThat(missingBlobs(backup))
                .containsExactly(live(STORE).relativize(blob).toString()));
    assertThat(missingBlobs(withExpiredSave)).isEmpty();

    restore(empty);
    node.run("set", "upload", "--id=again", "--snapshot", image.toString());
    Path uploadedAgain = newBackup();
    Files.delete(blob);
    assertThat(missingBlobs(uploadedAgain)).contains(live(STORE).relativize(blob).toString());
  }

  @Test
  void backupMayLackTheBlobsOfAnErasedVmButNotItsTemplate() throws Exception {
    Set<Path> template = packedTemplate("golden");
    template.remove(blob(asset("golden")));
    node.run("vm", "create", "box", "--from=golden");
    createVms("web");
    Path manifest = blob(asset(run("web", "secret")));
    Path backup = newBackup();
    node.run("asset", "delete", "golden", "--now", "--force");

    node.run("vm", "delete", "box", "web", "--erase");

    assertThat(manifest).doesNotExist();
    assertThat(missingBlobs(backup))
        .map(live(STORE)::resolve)
        .isNotEmpty()
        .hasSameElementsAs(template);
  }

  /** A default backup keeps no blobs. */
  @Test
  void savesThatWereReplacedAfterABackupAreNotLost() throws Exception {
    node.set("UNDELETE_WINDOW", "0s");
    node.set("REPLACED_WINDOW", "0s");
    restartWith(Map.of());
    newHost();
    node.run("vm", "create", "web", "--from=base.set", "--keep=1");
    Path replaced = blob(asset(run("web", "replaced")));
    Path early = copyOf(REGISTRY);
    run("web", "latest");
    soon(() -> assertThat(replaced).doesNotExist());
    node.set("GC_ENABLED", "false");
    restartWith(Map.of(REGISTRY, early));
    recover("");

    var sweep =
        ask(
            "garbage.v1.GarbageService/SweepOrphans",
            "{'dryRun': true}",
            SweepOrphansResponse.newBuilder());

    assertThat(sweep.getAssetsWithoutBlobList()).isEmpty();
    assertThat(missingBlobs(newBackup())).isEmpty();
    node.run("store", "repair", "--dry-run");
  }

  private Path newBackup() throws Exception {
    Path file = nothing().resolve("backup.tar.gz");
    soon(() -> node.run("backup", "create", "--to=" + file));
    return file;
  }

  private List<String> missingBlobs(Path backup) throws Exception {
    try (InputStream in = Files.newInputStream(backup)) {
      return BackupSetup.checkBlobs(node.config(), BackupReader.read(in, nothing())).locations();
    }
  }

  @Test
  void erasureOfAForkSparesATemplateThatAnUnrelatedErasureLists() throws Exception {
    Set<Path> shared = packedTemplate("first", "same");
    shared.remove(blob(asset("first")));
    node.run("vm", "create", "unrelated", "--from=first");
    awaitNextSecond();
    packedTemplate("second", "same");
    node.run("asset", "delete", "first", "--now", "--force");
    node.run("vm", "delete", "unrelated", "--erase");
    node.run("vm", "create", "web", "--from=second");
    node.run("vm", "create", "fork", "--from=vm:web");
    Path early = copyOf(REGISTRY);
    packedTemplate("lost", "same");
    createVms("newer");
    restartWith(Map.of(REGISTRY, early));
    recover("");
    node.run("asset", "delete", "second", "--now", "--force");

    Stream.of("web", "fork").forEach(vm -> node.run("vm", "delete", vm, "--erase"));

    assertThat(shared).isNotEmpty();
    awaitListedForSweep(shared);
  }

  private void awaitNextSecond() {
    Instant next = Instant.now().plusSeconds(1);
    soon(() -> assertThat(Instant.now()).isAfter(next));
  }

  @Test
  void erasureOfAForkSparesTheTemplateThatItsErasedOriginSharedWithANewerUpload() throws Exception {
    Set<Path> shared = packedTemplate("old");
    node.run("vm", "create", "web", "--from=old");
    node.run("vm", "create", "fork", "--from=vm:web");
    Path early = copyOf(REGISTRY);
    packedTemplate("new", "old");
    node.run("vm", "delete", "web", "--erase");
    restartWith(Map.of(REGISTRY, early));
    recover("");
    node.run("asset", "delete", "old", "--now", "--force");

    node.run("vm", "delete", "fork", "--erase");

    awaitListedForSweep(shared);
  }

  /** These have unique locations, like the files of saves. */
  @Test
  void deletionAfterARecoverySparesTheBlobsOfAPackedTemplate() throws Exception {
    Path template = nothing();
    Files.writeString(template.resolve("disk"), "uploaded twice");
    node.run("set", "upload", "--id=old", "--snapshot", "--packed", template.toString());
    Path blob = blob(asset("old"));
    assertThat(blob.getFileName().toString()).containsPattern("\\.\\d{9}$");
    Path early = copyOf(REGISTRY);
    createVms("newer");
    restartWith(Map.of(REGISTRY, early));
    recover("");

    node.run("asset", "delete", "old", "--now", "--force");

    awaitListedForSweep(Set.of(blob));
  }

  @Test
  void erasureAfterARecoverySparesPackedTemplatesButNothingThatAGuestWrote() throws Exception {
    Set<Path> secret = new HashSet<>();
    for (String vm : List.of("a", "b")) {
      createVms(vm);
      secret.addAll(newBlobs(() -> run(vm, "secret")));
      secret.remove(blob(asset(state(vm).getHead().getId())));
      node.run("vm", "create", vm + "-fork", "--from=vm:" + vm);
    }
    Set<Path> shared = new HashSet<>(packedTemplate("adopted"));
    shared.remove(blob(asset("adopted")));
    shared.addAll(packedTemplate("late"));
    for (String vm : List.of("live", "purged", "deleted")) {
      shared.addAll(packedTemplate(vm));
      node.run("vm", "create", vm, "--from=" + vm);
    }
    node.run("vm", "create", "twin", "--from=deleted");
    Path early = copyOf(REGISTRY);
    host.run("asset", "prepare", "adopted", "--target=" + vm(host, "adopted"));
    host.run("vm", "create", "adopted", "--directory=" + vm(host, "adopted"));
    save(host, "adopted", RELEASE);
    restartWith(Map.of(REGISTRY, early));
    recover("");
    newHost();
    node.run("vm", "create", "late", "--from=late");
    for (String template : List.of("adopted", "late", "live", "purged", "deleted")) {
      node.run("asset", "delete", template, "--now", "--force");
    }
    deleteWithItsSave("purged");
    deleteWithItsSave("b");
    node.run("asset", "purge", "--all");
    deleteWithItsSave("deleted");

    for (String vm :
        List.of(
            "a", "a-fork", "b-fork", "b", "adopted", "late", "live", "purged", "twin", "deleted",
            "twin")) {
      ok(
          node.call(
              "assetmanagerd.vm.v1.VmService/DeleteVm",
              "{\"name\": \"%s\", \"erase\": true, \"force\": true}".formatted(vm)));
    }

    soon(() -> assertThat(secret).isNotEmpty().noneMatch(Files::exists));
    awaitListedForSweep(shared);
  }

  @CanIgnoreReturnValue
  private Set<Path> packedTemplate(String id) throws Exception {
    return packedTemplate(id, id);
  }

  @CanIgnoreReturnValue
  private Set<Path> packedTemplate(String id, String content) throws Exception {
    Path files = nothing();
    Files.writeString(files.resolve("disk"), content);
    return newBlobs(
        () -> node.run("set", "upload", "--id=" + id, "--snapshot", "--packed", files.toString()));
  }

  private void deleteWithItsSave(String vm) throws Exception {
    String save = state(vm).getHead().getId();
    node.run("vm", "delete", vm);
    soon(() -> assertThat(node.run("gc", "explain", save)).contains("is deleted"));
  }

  private Set<Path> newBlobs(Callable<?> action) throws Exception {
    Set<Path> before = blobs();
    action.call();
    return new HashSet<>(Sets.difference(blobs(), before));
  }

  private Set<Path> blobs() throws IOException {
    Set<Path> blobs = new HashSet<>();
    try (DirectoryStream<Path> parts = Files.newDirectoryStream(live(STORE), "[0-9a-f][0-9a-f]")) {
      for (Path part : parts) {
        blobs.addAll(MoreFiles.listFiles(part));
      }
    }
    return blobs;
  }

  /** The record that undeletes the VM may not have been replicated yet. */
  @Test
  void undeletePeriodThatEndsBeforeTheRecoverySparesTheSave() throws Exception {
    node.set("UNDELETE_WINDOW", "20s");
    restartWith(Map.of());
    Path template = nothing();
    Files.writeString(template.resolve("disk"), "uploaded twice");
    node.run("set", "upload", "--id=old", "--snapshot", template.toString());
    Path blob = blobWith("uploaded twice");
    node.run("vm", "create", "web", "--from=old");
    String save = state("web").getHead().getId();
    node.run("asset", "delete", "old", "--now", "--force");
    node.run("vm", "delete", "web");
    soon(() -> assertThat(node.run("gc", "explain", save)).contains("is deleted"));
    Path later = Files.writeString(nothing().resolve("later"), "deleted after the restart");
    node.run("asset", "upload", "--id=later", "--type=disk-image", later.toString());
    node.run(
        "asset", "delete", "base.set", "--force"); // its period ends just after that of the save
    assertThat(node.run("asset", "deleted")).contains("base.set");
    Path early = copyOf(REGISTRY);
    restartWith(Map.of(REGISTRY, nothing()));
    recover(""); // takes the store from the copied registry

    node.set("UNDELETE_WINDOW", "1s");
    restartWith(Map.of(REGISTRY, early));
    soon(() -> assertThat(node.run("asset", "deleted")).doesNotContain("base.set"));
    // The purge goes by the end of the period, so it comes to the save before this asset.
    double unpurged = unpurgedAssets();
    node.run("asset", "delete", "later", "--force");
    soon(() -> assertThat(unpurgedAssets()).isLessThanOrEqualTo(unpurged));
    recover("");

    assertThatOnlyASweepDeletes(blob);
  }

  private double unpurgedAssets() throws Exception {
    String name = "assetmanager_deleted_assets ";
    return node.get(node.metricsPort, "/metrics")
        .body()
        .lines()
        .filter(line -> line.startsWith(name))
        .map(line -> Double.valueOf(line.substring(name.length())))
        .collect(onlyElement());
  }

  private Path blobWith(String content) throws IOException {
    String checksum = Hashing.sha256().hashString(content, StandardCharsets.UTF_8).toString();
    return blobs().stream()
        .filter(file -> file.toString().contains(checksum))
        .collect(onlyElement());
  }

  private void forgetTheBackup() throws Exception {
    node.run("backup", "forget", theBackup());
  }

  private String theBackup() throws Exception {
    return ask("backup.v1.BackupService/ListBackups", "{}", ListBackupsResponse.newBuilder())
        .getBackups(0)
        .getId();
  }

  private void awaitListedForSweep(Set<Path> blobs) {
    soon(() ->
        assertThat(node.run("gc", "sweep", "--dry-run", "--min-age=1s", "-o", "json"))
            .contains(blobs.stream().map(blob -> blob.getFileName().toString()).toList()));
  }

  private void assertThatOnlyASweepDeletes(Path blob) throws Exception {
    awaitListedForSweep(Set.of(blob));
    assertThat(blob).hasContent("uploaded twice");
    node.run("gc", "sweep", "--min-age=1s");
    soon(() -> assertThat(blob).doesNotExist());
  }

  @Test
  void hostRestoresALostFileAtItsPath() throws Exception {
    Path file = Files.writeString(live(STORE).resolve("imported"), "an imported image");
    node.run(
        "asset", "register", "imported", "--id=imported", "--name=imported", "--type=disk-image");
    host.run("asset", "prepare", "imported", "--target=" + vm(host, "cached"));
    Files.delete(file);

    node.run("store", "repair");

    assertThat(blob(asset("imported"))).isEqualTo(file).hasContent("an imported image");
  }

  private Path quarantineCopyOf(Path blob) throws IOException {
    Path quarantine = Files.createDirectories(live(STORE).resolve(QuarantineName.DIRECTORY));
    return Files.copy(
        blob,
        quarantine.resolve(
            QuarantineName.of(live(STORE).relativize(blob).toString(), Instant.now())));
  }
}
