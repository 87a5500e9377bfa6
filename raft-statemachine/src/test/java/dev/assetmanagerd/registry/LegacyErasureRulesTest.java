package dev.assetmanagerd.registry;

import static dev.assetmanagerd.registry.VmTestCommands.UNDELETE;
import static dev.assetmanagerd.registry.VmTestCommands.pause;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Splitter;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.EraseVm;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RecoverErasure;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.RemoveVm;
import dev.assetmanagerd.registry.command.AssetRecoveryMetadata;
import dev.assetmanagerd.registry.model.BlobName;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.table.blob.BlobRows;
import dev.assetmanagerd.vm.v1.Erasure;
import java.nio.file.Path;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Erasures at format levels 9 and 10. A registry that was restored from before one repeats it. */
class LegacyErasureRulesTest {
  private static final Asset FILE = withUniqueLocation("a.file", 1);

  @AutoClose private TestRegistry original;
  @AutoClose private TestRegistry restored;

  @BeforeEach
  void saveAVmInBoth(@TempDir Path directory) {
    original = new TestRegistry(directory.resolve("original"));
    restored = new TestRegistry(directory.resolve("restored"));
    for (TestRegistry registry : List.of(original, restored)) {
      accept(registry, Commands.raiseFormatLevel(FormatFeature.LASTING_ERASURE.level()));
      accept(registry, save("a", "", FILE));
    }
  }

  @Test
  void restoredVmIsErasedAgain() {
    accept(original, pause("b", "a", set -> {}));

    repeatErasure();

    assertThat(kept()).isEmpty();
    assertThat(isCondemned(FILE)).isTrue();
    assertThat(restored.rejection(UNDELETE).getMessage()).contains("was erased");
  }

  @Test
  void fileOfAForkThatIsNotRecoveredYetStays() {
    fork(original, "fork");

    repeatErasure();

    assertThat(kept()).isEmpty();
    assertThat(isCondemned(FILE)).isFalse();
  }

  /** An image or a fork that the restored registry does not know can have the same blob. */
  @ParameterizedTest
  @CsvSource({
    "10, ASSET_TYPE_SET_FILE, false",
    "10, ASSET_TYPE_SNAPSHOT_FILE, false",
    "9, ASSET_TYPE_SET_FILE, true"
  })
  void blobThatTheErasureDoesNotListIsNotDeleted(int level, AssetType type, boolean condemned) {
    Asset file = Commands.asset("b.file");
    for (TestRegistry registry : List.of(original, restored)) {
      accept(registry, Commands.raiseFormatLevel(level));
      Command.Builder image =
          pause("image", "", set -> set.getFilesBuilder(0).setAsset(file.toBuilder().setType(type)))
              .toBuilder();
      if (type == AssetType.ASSET_TYPE_SET_FILE) {
        image.getRegisterSetBuilder().clearSnapshot().clearAncestors();
      } else {
        image.getRegisterSetBuilder().getSnapshotBuilder().clearVm();
      }
      accept(registry, image.build());
      accept(registry, pause("b", "a", set -> set.clearFiles().addMembers(ModelSets.member(file))));
      accept(registry, Commands.mark("image"));
    }
    fork(original, "fork", file);

    repeatErasure();

    assertThat(kept()).isEmpty();
    assertThat(isCondemned(file)).isEqualTo(condemned);
  }

  @ParameterizedTest
  @CsvSource({"10, 60, true", "10, 0, false", "9, 60, false"})
  void laterRevisionIsErasedIfAllItsSavesAreOlder(int level, int secondsLater, boolean erased) {
    accept(restored, Commands.raiseFormatLevel(level));
    accept(restored, pause("b", "a", set -> {}));
    accept(
        restored,
        pause("c", "b", set -> set.getSetBuilder().getAssetBuilder().setCreatedAt(restored.wall)));
    original.wall += secondsLater;

    repeatErasure();

    assertThat(kept().isEmpty()).isEqualTo(erased);
  }

  @ParameterizedTest
  @CsvSource({"10, backup, true", "10, lease, true", "9, backup, false", "9, lease, false"})
  void saveThatTheErasureDidNotKnowIsLeftToASweep(int level, String holder, boolean orphan) {
    Asset file = withUniqueLocation("b.file", 2);
    accept(restored, Commands.raiseFormatLevel(level));
    accept(restored, save("b", "a", file));
    accept(
        restored,
        holder.equals("backup")
            ? BackupTestCommands.begin("backup")
            : Commands.acquire(file.getId(), "lease", 3600));
    original.wall += 60;
    accept(original, pause("c", "a", set -> {}));

    repeatErasure();
    accept(restored, Commands.purge(file.getId()));

    assertThat(kept()).isEmpty();
    assertThat(isOrphan(file)).isEqualTo(orphan);
  }

  @Test
  void backupKeepsTheFileOfAForkThatIsNotRecoveredYet() {
    accept(restored, Commands.raiseFormatLevel(FormatFeature.ERASURE_OF_UNKNOWN_SAVES.level()));
    accept(restored, BackupTestCommands.begin("backup"));
    fork(original, "fork");

    repeatErasure();
    accept(restored, Commands.purge(FILE.getId()));

    assertThat(isCondemned(FILE)).isFalse();
    assertThat(isOrphan(FILE)).isFalse();
  }

  @Test
  void backupKeepsTheTemplateThatTheErasureHasSpared() {
    for (TestRegistry registry : List.of(original, restored)) {
      accept(registry, Commands.raiseFormatLevel(FormatFeature.ERASURE_OF_UNKNOWN_SAVES.level()));
      accept(registry, BackupTestCommands.begin("backup"));
      registry.wall += 60;
      fork(registry, "first");
      accept(registry, VmTestCommands.DELETE);
      accept(registry, Commands.mark("a"));
    }
    fork(original, "second");

    repeat(erase("first"));
    accept(restored, Commands.purge(FILE.getId()));

    assertThat(restored.database.<Boolean>read(view -> view.asset(FILE.getId()).isEmpty()))
        .isTrue();
    assertThat(isCondemned(FILE)).isFalse();
    assertThat(isOrphan(FILE)).isFalse();
  }

  @Test
  void saveOfAnEarlierVmWithTheSameNameDoesNotMakeATemplateTheVmsOwn() {
    Asset file = withUniqueLocation("template.file", 2);
    for (TestRegistry registry : List.of(original, restored)) {
      accept(registry, Commands.raiseFormatLevel(FormatFeature.ERASURE_OF_UNKNOWN_SAVES.level()));
      accept(registry, VmTestCommands.DELETE);
      registry.wall += 60;
      accept(registry, template("template", file));
      accept(registry, BackupTestCommands.begin("backup"));
      registry.wall += 60;
      fork(registry, "vm", file);
      accept(registry, Commands.mark("template"));
    }
    accept(original, Commands.mark("a"));
    fork(original, "second", file);

    repeatErasure();
    accept(restored, Commands.purge(file.getId()));

    assertThat(restored.database.<Boolean>read(view -> view.asset(file.getId()).isEmpty()))
        .isTrue();
    assertThat(isOrphan(file)).isFalse();
  }

  @Test
  void erasureWithATruncatedListOfSharedBlobsTakesNothingFromBackups() {
    accept(restored, Commands.raiseFormatLevel(FormatFeature.ERASURE_OF_UNKNOWN_SAVES.level()));
    accept(restored, BackupTestCommands.begin("backup"));
    fork(original, "fork");

    repeat(
        erase("vm").toBuilder()
            .clearKeptLocations()
            .addAllKeptLocations(Collections.nCopies(1000, "another blob"))
            .build());
    accept(restored, Commands.purge(FILE.getId()));

    assertThat(isOrphan(FILE)).isFalse();
  }

  @Test
  void backupKeepsUnlistedBlobsThatImagesOrTemplatesCanShare() {
    Asset manifest = withUniqueLocation("b", 2);
    Asset likeAnImage = Commands.asset("b.file");
    accept(restored, Commands.raiseFormatLevel(FormatFeature.ERASURE_OF_UNKNOWN_SAVES.level()));
    accept(
        restored,
        pause(
            "b",
            "a",
            set -> set.getSetBuilder().getAssetBuilder().setLocation(manifest.getLocation())));
    accept(restored, BackupTestCommands.begin("backup"));
    accept(original, pause("c", "a", set -> {}));

    repeatErasure();
    accept(restored, Commands.purge("b", "b.file"));

    assertThat(kept()).isEmpty();
    assertThat(List.of(manifest, likeAnImage)).noneMatch(this::isOrphan);
  }

  @ParameterizedTest
  @CsvSource({"true, true", "true, false", "false, true", "false, false"})
  void sharedFileGoesWhicheverErasureIsRepeatedFirst(boolean forkFirst, boolean forkInBackup) {
    accept(restored, Commands.raiseFormatLevel(FormatFeature.ERASURE_OF_UNKNOWN_SAVES.level()));
    fork(original, "fork");
    if (forkInBackup) {
      fork(restored, "fork");
    }
    accept(restored, BackupTestCommands.begin("backup"));
    Erasure ofOrigin = erase("vm");
    Erasure ofFork = erase("fork");

    (forkFirst ? List.of(ofFork, ofOrigin) : List.of(ofOrigin, ofFork)).forEach(this::repeat);
    accept(restored, Commands.purge(FILE.getId()));

    assertThat(isOrphan(FILE)).isTrue();
  }

  @Test
  void recoveryAtAnOlderFormatLevelProtectsBlobsAfterTheUpgrade() {
    accept(restored, recovery());
    accept(restored, Commands.raiseFormatLevel(FormatFeature.SPARED_BLOBS.level()));

    accept(restored, VmTestCommands.DELETE);
    accept(restored, Commands.mark("a"));
    accept(restored, Commands.purge(FILE.getId()));

    assertThat(isCondemned(FILE)).isFalse();
    assertThat(isOrphan(FILE)).isTrue();
  }

  @Test
  void erasureAfterARecoveryReportsTheImportedFileThatAForkKeeps() {
    Asset imported = withPlainLocation("b.file");
    accept(original, Commands.raiseFormatLevel(FormatFeature.SPARED_BLOBS.level()));
    accept(original, save("b", "a", imported));
    fork(original, "fork", imported);
    accept(original, recovery());

    assertThat(erase("vm").getKeptLocationsList()).containsExactly(imported.getLocation());
  }

  @Test
  void erasureOfAPurgedForkSparesAnInheritedBlobThatIsAheadOfTheClock() {
    Asset file = withUniqueLocation("b.file", 700_000_000);
    accept(restored, Commands.raiseFormatLevel(FormatFeature.SPARED_BLOBS.level()));
    accept(restored, save("b", "a", file));
    accept(restored, recovery());
    Command.Builder fork =
        pause("fork", "", set -> set.clearFiles().addMembers(ModelSets.member(file))).toBuilder();
    fork.getRegisterSetBuilder().getSnapshotBuilder().setVm("fork").setParent("b");
    fork.getRegisterSetBuilder().getHeadBuilder().getCreateBuilder().setKeep(1);
    accept(restored, fork.build());
    for (String name : List.of("vm", "fork")) {
      accept(restored, deletionOf(name));
    }
    accept(restored, Commands.mark("b", "fork"));
    accept(restored, Commands.purge(file.getId()));
    assertThat(isOrphan(file)).isTrue();

    accept(restored, erasureOf("fork"));

    assertThat(isCondemned(file)).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"vm", "vm fork", "fork vm"})
  void backupDoesNotKeepWhatARepeatedErasureLeavesToTheSweep(String order) {
    Asset imported = withPlainLocation("b.file");
    for (TestRegistry registry : List.of(original, restored)) {
      accept(registry, Commands.raiseFormatLevel(FormatFeature.SPARED_BLOBS.level()));
      accept(registry, save("b", "a", imported));
      accept(registry, BackupTestCommands.begin("backup"));
      accept(registry, recovery());
    }
    Map<String, Erasure> erasures = new HashMap<>();
    if (order.contains("fork")) {
      fork(original, "fork", imported);
    }
    for (String name : List.of("vm", "fork")) {
      if (order.contains(name)) {
        erasures.put(name, erase(name));
      }
    }

    Splitter.on(' ').splitToStream(order).map(erasures::get).forEach(this::repeat);
    accept(restored, Commands.purge(imported.getId()));

    assertThat(isCondemned(imported)).isFalse();
    assertThat(isOrphan(imported)).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"first, second", "second, first"})
  void secondErasureSparesATemplateThatIsAheadOfTheClock(String one, String another) {
    Asset file = withUniqueLocation("template.file", 700_000_000);
    accept(restored, Commands.raiseFormatLevel(FormatFeature.SPARED_BLOBS.level()));
    accept(restored, template("template", file));
    accept(restored, recovery());
    restored.wall += 60;
    fork(restored, "first", file);
    fork(restored, "second", file);
    accept(restored, Commands.mark("template"));
    accept(restored, erasureOf(one));
    accept(restored, erasureOf(another));
    accept(restored, Commands.purge(file.getId()));
    assertThat(isOrphan(file)).isTrue();

    accept(restored, erasureOf("first"));

    assertThat(isCondemned(file)).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "1, true, true",
    "2, true, true",
    "2, true, false",
    "1, false, true",
    "2, false, false"
  })
  void erasureTakesTheSavesOfAllEarlierVmsOfItsName(int reuses, boolean unique, boolean purged) {
    Asset file = unique ? withUniqueLocation("b.file", 2) : withPlainLocation("b.file");
    accept(original, Commands.raiseFormatLevel(FormatFeature.SPARED_BLOBS.level()));
    accept(original, save("b", "a", file));
    accept(original, BackupTestCommands.begin("backup"));
    accept(original, VmTestCommands.DELETE);
    if (purged) {
      accept(original, Commands.mark("a", "b"));
      accept(original, Commands.purge(FILE.getId(), file.getId()));
    }
    for (int i = 0; i < reuses; i++) {
      original.advanceClock(60_000);
      original.wall += 60;
      accept(original, pause("later" + i, "", set -> {}));
      accept(original, VmTestCommands.DELETE);
    }

    assertThat(erase("vm").getLocationsList()).contains(FILE.getLocation(), file.getLocation());
  }

  @Test
  void erasingTheReusedNameOfAForkCompletesTheErasureOfItsOrigin() {
    accept(original, Commands.raiseFormatLevel(FormatFeature.SPARED_BLOBS.level()));
    original.wall += 60;
    fork(original, "fork");
    assertThat(erase("vm").getKeptLocationsList()).contains(FILE.getLocation());
    accept(original, deletionOf("fork"));
    original.wall += 60;
    accept(original, pause("later", "", set -> set.getSnapshotBuilder().setVm("fork")));

    assertThat(erase("fork").getLocationsList()).contains(FILE.getLocation());
  }

  @Test
  void repeatedErasureLeavesAPlainLocationToTheSweep() {
    Asset imported = withPlainLocation("b.file");
    for (TestRegistry registry : List.of(original, restored)) {
      accept(registry, Commands.raiseFormatLevel(FormatFeature.SPARED_BLOBS.level()));
    }
    accept(original, save("b", "a", imported));
    accept(restored, recovery());

    repeatErasure();

    assertThat(isCondemned(FILE)).isTrue();
    assertThat(isCondemned(imported)).isFalse();
    assertThat(isOrphan(imported)).isTrue();
  }

  @Test
  void recoveryLeavesWhatTheRestoredRegistryHasDeletedToTheSweepUnlessItWasErased() {
    Asset file = withUniqueLocation("template.file", 2);
    accept(restored, Commands.raiseFormatLevel(FormatFeature.SPARED_BLOBS.level()));
    accept(restored, template("template", file));
    accept(restored, Commands.mark("template"));
    accept(restored, erasureOf("vm"));
    assertThat(isCondemned(file)).isTrue();

    Command.Builder takeover = recovery().toBuilder();
    takeover.getSetStoreOwnerBuilder().getNextBuilder().setRecovering(true);
    accept(restored, takeover.build());
    accept(restored, Commands.purge(file.getId()));

    assertThat(isCondemned(FILE)).isTrue();
    assertThat(isCondemned(file)).isFalse();
    assertThat(isOrphan(file)).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"recovered, again", "again, recovered"})
  void blobThatIsAheadOfTheClockAwaitsTheSweepEvenIfItIsUploadedAgain(String first, String second) {
    Asset file = withUniqueLocation("recovered.file", 700_000_000);
    accept(restored, Commands.raiseFormatLevel(FormatFeature.SPARED_BLOBS.level()));
    accept(restored, template("recovered", file));
    accept(restored, recovery());
    restored.wall += 60;
    accept(restored, template("again", file));

    accept(restored, Commands.mark(first));
    accept(restored, Commands.mark(second));
    accept(restored, Commands.purge("recovered.file", "again.file"));

    assertThat(isCondemned(file)).isFalse();
    assertThat(isOrphan(file)).isTrue();
  }

  @Test
  void sparedBlobsNeedTheirFormatLevel() {
    Command.Builder command = Command.newBuilder();
    command.getRecoverErasureBuilder().getErasureBuilder().addSparedLocations(FILE.getLocation());

    assertThat(FormatLevels.neededBy(command.build())).isEqualTo(10);
  }

  @Test
  void laterVmOfTheSameNameStays() {
    accept(restored, VmTestCommands.DELETE);
    accept(restored, pause("later", "", set -> {}));

    repeatErasure();

    assertThat(kept()).containsExactly("later");
    assertThat(isCondemned(FILE)).isTrue();
  }

  @Test
  void earlierVmThatTheErasingRegistryNeverKnewStays(@TempDir Path directory) {
    original.close();
    original = new TestRegistry(directory.resolve("outdated"));
    original.wall += 60;
    accept(original, Commands.raiseFormatLevel(FormatFeature.LASTING_ERASURE.level()));
    accept(original, pause("namesake", "", set -> {}));

    repeatErasure();

    assertThat(kept()).containsExactly("a");
  }

  @Test
  void recordOfAnotherVmWithTheSameNameAndRevisionIsNotErased() {
    RecoveryRecord same =
        original.database.read(
            view -> new AssetRecoveryMetadata(view.context()).recoveryRecordOf("vm").orElseThrow());
    RecoveryRecord other =
        same.toBuilder().setRecord(same.getRecord().toBuilder().setCreatedAt(1)).build();

    repeatErasure();

    assertThat(List.of(same, other))
        .filteredOn(
            record -> restored.database.<Boolean>read(view -> view.erasedVms().covers(record)))
        .containsExactly(same);
  }

  @Test
  void recoveryRecordNamesTheBlobsOfReplacedSaves() {
    for (Command step : List.of(pause("b", "a", set -> {}), VmTestCommands.collect("a"))) {
      accept(original, step);

      RecoveryRecord note =
          original.database.read(view ->
              new AssetRecoveryMetadata(view.context()).recoveryRecordOf("vm").orElseThrow());
      assertThat(note.getFormerLocationsList())
          .containsExactlyInAnyOrder(FILE.getLocation(), Commands.asset("a").getLocation());
    }
  }

  private static Command recovery() {
    Command.Builder recovery = Command.newBuilder();
    recovery.getSetStoreOwnerBuilder().getNextBuilder().setKeepsOrphans(true);
    return recovery.build();
  }

  private static Asset withPlainLocation(String id) {
    return withLocation(id, 1);
  }

  private static Asset withUniqueLocation(String id, int number) {
    return withLocation(id, BlobName.FIRST_UNIQUE + number);
  }

  private static Asset withLocation(String id, long number) {
    Asset file = Commands.asset(id);
    BlobName name = new BlobName(file.getChecksum(), number);
    return file.toBuilder().setLocation(name.location()).build();
  }

  private static Command save(String id, String parent, Asset file) {
    return pause(
        id,
        parent,
        set -> set.getFilesBuilder(0).getAssetBuilder().setLocation(file.getLocation()));
  }

  /** A snapshot that belongs to no VM. Its file has the id {@code id + ".file"}. */
  private static Command template(String id, Asset file) {
    return pause(
        id,
        "",
        set -> {
          set.getSnapshotBuilder().clearVm();
          set.getFilesBuilder(0)
              .getAssetBuilder()
              .setLocation(file.getLocation())
              .setChecksum(file.getChecksum());
        });
  }

  private static Command deletionOf(String name) {
    return Command.newBuilder().setRemoveVm(RemoveVm.newBuilder().setName(name)).build();
  }

  private static void fork(TestRegistry registry, String name) {
    fork(registry, name, FILE);
  }

  private static void fork(TestRegistry registry, String name, Asset file) {
    accept(
        registry,
        pause(
            name,
            "",
            set ->
                set.clearFiles()
                    .addMembers(ModelSets.member(file))
                    .getSnapshotBuilder()
                    .setVm(name)));
  }

  private void repeatErasure() {
    repeat(erase("vm"));
  }

  private static Command erasureOf(String name) {
    return Command.newBuilder()
        .setEraseVm(EraseVm.newBuilder().setName(name).setBackend(FILE.getBackend()))
        .build();
  }

  private Erasure erase(String name) {
    accept(original, erasureOf(name));
    return original.database.read(view -> view.erasures().lastOf(name).orElseThrow());
  }

  private void repeat(Erasure erasure) {
    accept(
        restored,
        Command.newBuilder()
            .setRecoverErasure(
                RecoverErasure.newBuilder().setErasure(erasure).setBackend(FILE.getBackend()))
            .build());
  }

  private static void accept(TestRegistry registry, Command command) {
    assertThat(registry.apply(command)).noneMatch(Outcome::hasRejection);
  }

  private List<String> kept() {
    return restored.database.read(view -> view.saves().kept("vm"));
  }

  private boolean isOrphan(Asset file) {
    return restored.database.read(view ->
        !view.blobs().unreferenced(file.getBackend(), List.of(file.getLocation())).isEmpty());
  }

  /** Stays true after a purge, which records a condemned blob as deleted. */
  private boolean isCondemned(Asset file) {
    return restored.database.read(view ->
        new BlobRows(view.context().sql, view.formatLevel(), 0)
            .tombstone(file.getBackendValue(), file.getLocation()));
  }
}
