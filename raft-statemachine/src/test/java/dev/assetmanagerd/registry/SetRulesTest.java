package dev.assetmanagerd.registry;

import static dev.assetmanagerd.registry.QuotaTestCommands.set;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.NoteBlobs;
import dev.assetmanagerd.log.v1.PromiseLease;
import dev.assetmanagerd.log.v1.PurgeDeleted;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.ReleaseLeases;
import dev.assetmanagerd.log.v1.UndeleteAsset;
import dev.assetmanagerd.registry.table.search.AssetSearch;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** In these tests, the set "s" has the asset "kernel" and its own file "f". */
class SetRulesTest {
  @AutoClose private TestRegistry registry;

  @BeforeEach
  void start(@TempDir Path directory) {
    registry = new TestRegistry(directory.resolve("registry"));
    registry.one(Commands.raiseFormatLevel(FormatLevels.HIGHEST));
    registry.apply(Commands.register("kernel"), newSet("s", "kernel", "f"));
  }

  @Test
  void rejectedSetLeavesNothing() {
    registry.one(QuotaTestCommands.set(QuotaTestCommands.label("team", "a"), 0, 4));
    String before = registry.hash();
    assertThat(rule(newSet("t", "missing", "g"))).isEqualTo(Rule.RULE_ASSET_NOT_FOUND);
    assertThat(rule(newSet("t", "s", "g"))).isEqualTo(Rule.RULE_ASSET_NOT_FOUND);
    assertThat(rule(newSet("t", "kernel", "g", "f"))).isEqualTo(Rule.RULE_INVALID);
    assertThat(rule(newSet("t", "kernel", "g", "h"))).isEqualTo(Rule.RULE_QUOTA_EXCEEDED);
    assertThat(registry.hash()).isEqualTo(before);
  }

  @Test
  void largeLabelsAreNotCopiedToManyFiles() {
    String[] members = IntStream.range(0, 40).mapToObj(i -> "f" + i).toArray(String[]::new);
    registry.one(newSet("many", "kernel", members));
    Command.Builder command = Command.newBuilder();
    var edit = command.getChangeLabelsBuilder().addEditsBuilder().setAssetId("many");
    IntStream.range(0, 60).forEach(i -> edit.putSet("k" + i, "v".repeat(4000)));

    assertThat(registry.rejection(command.build()).getField()).isEqualTo("edits");

    edit.setAssetId("s");
    assertThat(registry.one(command.build()).hasLabelsChanged()).isTrue();
  }

  @Test
  void rememberedLeaseHasNoLargeLabels() {
    registry.one(giveTo("kernel", "a".repeat(9000)));
    Command.Builder acquire = Commands.acquire("kernel", "lease", 0).toBuilder();
    acquire.getIdempotencyBuilder().setKey("key").setFingerprint(ByteString.copyFrom(new byte[32]));

    var first = registry.one(acquire.build()).getLeaseGranted();
    var again = registry.one(acquire.build()).getLeaseGranted();

    assertThat(first.getAsset().getLabelsMap()).containsKey("team");
    assertThat(again.getAsset()).isEqualTo(first.getAsset().toBuilder().clearLabels().build());
    assertThat(again.getLeaseId()).isEqualTo("lease");
  }

  @Test
  void outcomeOfADeletionOmitsTheLargeLabelsOfFilesButUndeletingRestoresThem() {
    Command.Builder set = newSet("t", "kernel", "large", "small").toBuilder();
    Asset.Builder large = set.getRegisterSetBuilder().getFilesBuilder(0).getAssetBuilder();
    for (int i = 0; i < 9; i++) {
      large.putLabels("key-" + i, "v".repeat(1024));
    }
    registry.one(set.build());

    assertThat(registry.one(quarantine("t")).getDeletionMarked().getMarkedList())
        .extracting(asset -> asset.getId() + ":" + asset.getLabelsCount())
        .containsExactly("t:1", "large:0", "small:1");

    registry.one(undelete("t"));
    assertThat(registry.asset("large").getLabelsMap()).hasSize(10);
  }

  @Test
  void repeatedSetCannotClaimTheLeaseOfAnotherAsset() {
    registry.one(Commands.acquire("kernel", "lease", 0));
    Command.Builder again = newSet("s", "kernel", "g").toBuilder();
    again.getRegisterSetBuilder().getLeaseBuilder().setLeaseId("lease");
    assertThat(registry.rejection(again.build()).getField()).isEqualTo("lease.lease_id");
  }

  @Test
  void fileGoesWithItsLastSetAndComesBackWithAny() {
    registry.one(newSet("t", "f"));
    assertThat(marked(Commands.mark(0, true, "f", "kernel"))).isEmpty();
    assertThat(marked(quarantine("s", "t"))).containsExactly("s", "t", "f");
    registry.one(undelete("s"));
    assertThat(registry.exists("f")).isTrue();
  }

  @Test
  void forcingASetLeavesTheLeasesOfItsFiles() {
    registry.one(Commands.acquire("f", "lease", 0));
    assertThat(marked(Commands.mark(0, true, "s"))).containsExactly("s");
  }

  @Test
  void endOfASetIsUseOfItsOtherMembers() {
    registry.advanceClock(100_000);
    assertThat(marked(Commands.mark(50, false, "s", "kernel"))).containsExactly("s", "f");
  }

  @Test
  void fileIsPurgedWithItsLastDeletedSet() {
    registry.apply(newSet("t", "f"), quarantine("s", "t"), purgeDeleted("t"));
    assertThat(registry.one(undelete("s")).hasAssetUndeleted()).isTrue();
    registry.apply(quarantine("s"), purgeDeleted("s"));
    assertThat(rule(undelete("f"))).isEqualTo(Rule.RULE_ASSET_NOT_FOUND);
  }

  @ParameterizedTest
  @CsvSource({"0, true", "0, false", "10, false"})
  void deletedSetKeepsItsFileHoweverTheLastSetGoes(long window, boolean purge) {
    Command.Builder last = quarantine("t").toBuilder();
    last.getMarkDeletingBuilder().setUndeleteMillis(window).setPurgeDeleted(purge);
    registry.apply(newSet("t", "f", "g"), quarantine("s"), last.build());
    registry.advanceClock(900);

    assertThat(rule(undelete("g"))).isEqualTo(Rule.RULE_ASSET_NOT_FOUND);
    assertThat(registry.one(undelete("s")).hasAssetUndeleted()).isTrue();
  }

  @Test
  void fileThatWasKeptForADeletedSetIsPurgedWithIt() {
    registry.apply(
        newSet("t", "f"), quarantine("s"), Commands.mark(0, true, "t"), purgeDeleted("s"));

    assertThat(rule(undelete("f"))).isEqualTo(Rule.RULE_ASSET_NOT_FOUND);
  }

  @Test
  void memberOfADeletedSetGoesForGoodOnlyIfSomebodyNamesIt() {
    Command.Builder now = quarantine("kernel").toBuilder();
    now.getMarkDeletingBuilder()
        .clearUndeleteMillis()
        .setReason(MarkDeleting.Reason.REASON_GARBAGE);
    registry.apply(quarantine("s"), now.build());
    assertThat(registry.one(undelete("s")).hasAssetUndeleted()).isTrue();

    now.getMarkDeletingBuilder().clearReason();
    registry.apply(quarantine("s"), now.build());
    assertThat(rule(undelete("s"))).isEqualTo(Rule.RULE_ASSET_NOT_AVAILABLE);
  }

  @Test
  void setComesBackOnlyWithTheBytesThatItHad() {
    Asset other =
        Commands.asset("kernel").toBuilder()
            .setChecksum("cd".repeat(32))
            .setLocation("other")
            .build();
    registry.apply(quarantine("s", "kernel"), Commands.register(other));
    assertThat(rule(undelete("s"))).isEqualTo(Rule.RULE_ASSET_NOT_AVAILABLE);
    assertThat(registry.exists("f")).isFalse();
    registry.apply(quarantine("kernel"), undelete("s"));
    assertThat(registry.asset("kernel").getChecksum()).isEqualTo("ab".repeat(32));
  }

  @Test
  void labelsOfASetReachTheFilesThatOnlyItHolds() {
    registry.apply(
        newSet("t", "f", "g"),
        QuotaTestCommands.set(QuotaTestCommands.label("team", "full"), 0, 1));
    assertThat(rule(giveTo("t", "full"))).isEqualTo(Rule.RULE_QUOTA_EXCEEDED);
    assertThat(registry.one(giveTo("t", "b")).getLabelsChanged().getRevisionsList())
        .containsExactly(1L);
    assertThat(registry.asset("g").getLabelsMap()).containsEntry("team", "b");
    assertThat(registry.asset("f").getLabelsMap()).containsEntry("team", "a");
  }

  @Test
  void searchHidesFilesUnlessTheyAreAskedFor() {
    assertThat(found(FindAssetsRequest.newBuilder())).containsExactly("s", "kernel");
    assertThat(found(FindAssetsRequest.newBuilder().setText("team"))).containsExactly("s");
    assertThat(
            found(
                FindAssetsRequest.newBuilder()
                    .setFilter(AssetFilter.newBuilder().setType(AssetType.ASSET_TYPE_SET_FILE))))
        .containsExactly("f");
    assertThat(found(FindAssetsRequest.newBuilder().addIds("f"))).containsExactly("f");
  }

  @Test
  void setIsAvailableOnlyWithAllItsMembers() {
    registry.one(note(NoteBlobs.newBuilder().addMissingAssetIds("f").addMissingAssetIds("kernel")));
    registry.one(note(NoteBlobs.newBuilder().addFoundAssetIds("s").addFoundAssetIds("f")));
    assertThat(registry.asset("s").getStatus()).isEqualTo(AssetStatus.ASSET_STATUS_ERROR);

    registry.one(note(NoteBlobs.newBuilder().addFoundAssetIds("kernel")));
    assertThat(registry.asset("s").getStatus()).isEqualTo(AssetStatus.ASSET_STATUS_AVAILABLE);

    registry.apply(
        quarantine("s"), note(NoteBlobs.newBuilder().addMissingAssetIds("kernel")), undelete("s"));
    assertThat(registry.asset("s").getStatus()).isEqualTo(AssetStatus.ASSET_STATUS_ERROR);
  }

  @Test
  void promisedLeaseIsTakenOnceAndNeverAfterItsRelease() {
    List<String> ids = List.of("kept", "by-id", "by-holder");
    ids.forEach(id ->
        registry.one(
            Command.newBuilder()
                .setPromiseLease(PromiseLease.newBuilder().setLeaseId(id).setAcquiredBy(id))
                .build()));
    assertThat(registry.one(Commands.release("by-id")).hasLeaseReleased()).isTrue();
    registry.one(
        Command.newBuilder()
            .setReleaseLeases(ReleaseLeases.newBuilder().setAcquiredBy("by-holder").setLimit(1))
            .build());

    ids.forEach(id -> registry.one(leased(id)));
    assertThat(ids).map(id -> registry.asset(id).getReferenceCount()).containsExactly(1, 0, 0);

    registry.apply(Commands.release("kept"), leased("kept"));
    assertThat(registry.asset("kept").getReferenceCount()).isZero();
  }

  @Test
  void nameOfAVmNeverFallsBackToAnOlderSnapshotByItself() {
    registry.apply(ofVm("one", ""), ofVm("two", "one"), quarantine("one", "two"));
    registry.advanceClock(10);
    registry.apply(ofVm("three", ""), undelete("two"));
    assertThat(newest()).hasValue("three");

    registry.advanceClock(5000);
    assertThat(newest()).isEmpty();
  }

  @Test
  void deletingTheWinnerHelpsOnlyAHostThatHasSeenIt() {
    registry.one(ofVm("common", ""));
    Command loser = seenNow(ofVm("loser", "common"));
    registry.one(ofVm("winner", "common"));
    Command onPurpose = seenNow(ofVm("back", "common"));
    registry.one(quarantine("winner"));

    assertThat(rule(loser)).isEqualTo(Rule.RULE_CHANGED);
    assertThat(registry.one(onPurpose).hasAssetRegistered()).isTrue();
  }

  private Command seenNow(Command snapshot) {
    Command.Builder command = snapshot.toBuilder();
    command
        .getRegisterSetBuilder()
        .setSeenRevision(registry.database.read(view -> view.saves().vms().revision("vm")));
    return command.build();
  }

  @Test
  void leasedSnapshotPinsNoMemoryInTheCachesOfNodes() {
    Command.Builder paused = leased("paused").toBuilder();
    paused
        .getRegisterSetBuilder()
        .addFiles(part("memory", AssetType.ASSET_TYPE_SNAPSHOT_FILE))
        .getFilesBuilder(0)
        .getAssetBuilder()
        .setChecksum("cd".repeat(32));
    registry.one(paused.build());

    assertThat(List.of("kernel", "memory"))
        .map(id -> registry.asset(id).getChecksum())
        .map(checksum -> registry.database.<Boolean>read(view -> view.sets().isLeased(checksum)))
        .containsExactly(true, false);
  }

  private Optional<String> newest() {
    return registry.database.read(view -> view.saves().newest("vm"));
  }

  private static Command ofVm(String id, String parent) {
    Command.Builder command = newSet(id, "kernel").toBuilder();
    command
        .getRegisterSetBuilder()
        .addAncestors(parent)
        .setKeep(2)
        .getSnapshotBuilder()
        .setVm("vm")
        .setTtlMillis(id.equals("three") ? 5000 : 0);
    return command.build();
  }

  private static Command leased(String id) {
    Command.Builder command = newSet(id, "kernel").toBuilder();
    command.getRegisterSetBuilder().getLeaseBuilder().setLeaseId(id).setAcquiredBy(id);
    return command.build();
  }

  private static Command note(NoteBlobs.Builder note) {
    return Command.newBuilder().setNoteBlobs(note).build();
  }

  private List<String> found(FindAssetsRequest.Builder request) {
    return registry
        .database
        .read(view ->
            new AssetSearch(view.context(), view.visibility(), request.build(), null).find(10))
        .getAssetsList()
        .stream()
        .map(Asset::getId)
        .toList();
  }

  private Rule rule(Command command) {
    return registry.rejection(command).getRule();
  }

  private List<String> marked(Command command) {
    return registry.one(command).getDeletionMarked().getMarkedList().stream()
        .map(Asset::getId)
        .toList();
  }

  private static Command newSet(String id, String member, String... files) {
    RegisterSet.Builder set =
        RegisterSet.newBuilder()
            .setSet(part(id, AssetType.ASSET_TYPE_SET))
            .addMembers(ModelSets.member(Commands.asset(member)));
    for (String file : files) {
      set.addFiles(part(file, AssetType.ASSET_TYPE_SET_FILE));
    }
    return Command.newBuilder().setRegisterSet(set).build();
  }

  private static RegisterAsset.Builder part(String id, AssetType type) {
    return RegisterAsset.newBuilder()
        .setAsset(Commands.asset(id).toBuilder().setType(type).putLabels("team", "a"));
  }

  private static Command quarantine(String... ids) {
    return Command.newBuilder()
        .setMarkDeleting(
            MarkDeleting.newBuilder().addAllAssetIds(List.of(ids)).setUndeleteMillis(1000))
        .build();
  }

  private static Command undelete(String id) {
    return Command.newBuilder().setUndeleteAsset(UndeleteAsset.newBuilder().setAssetId(id)).build();
  }

  private static Command purgeDeleted(String id) {
    return Command.newBuilder()
        .setPurgeDeleted(PurgeDeleted.newBuilder().setAssetId(id).setLimit(10))
        .build();
  }

  private static Command giveTo(String id, String team) {
    Command.Builder command = Command.newBuilder();
    command.getChangeLabelsBuilder().addEditsBuilder().setAssetId(id).putSet("team", team);
    return command.build();
  }
}
