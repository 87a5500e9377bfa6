package dev.assetmanagerd.registry;

import static dev.assetmanagerd.registry.BlobTestCommands.LOCAL;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Lists;
import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import com.google.common.hash.Hashing;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.EraseVm;
import dev.assetmanagerd.log.v1.ExpireVm;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RecoverErasure;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.ReserveBlob;
import dev.assetmanagerd.log.v1.ReserveUniqueBlobs;
import dev.assetmanagerd.log.v1.SetStoreOwner;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.blob.BlobHolders.Holder;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.vm.v1.Erasure;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Who writes a blob, what holds it, and what an erasure takes. */
class ErasureRulesTest {
  @TempDir private Path directory;
  @AutoClose private TestRegistry registry;

  /** The location of each set's file, which has the set's id with ".file". */
  private final Map<String, String> files = new HashMap<>();

  private int reservations;

  @BeforeEach
  void open() {
    registry = new TestRegistry(directory.resolve("first"));
  }

  @Test
  void vmReusesOnlyItsOwnLocationsAndNoOtherUploadReusesThose() {
    raiseTo(FormatLevels.HIGHEST);
    save("a", "vm", "same");
    save("template", "", "same");
    save("b", "other", "same");
    save("c", "vm", "same");
    String plain =
        accept(BlobTestCommands.reserve(reservation("same"))).getBlobReserved().getLocation();

    assertThat(files.get("c")).isEqualTo(files.get("a"));
    assertThat(List.of(files.get("a"), files.get("b"), files.get("template")))
        .doesNotHaveDuplicates();
    assertThat(plain).isEqualTo(files.get("template"));
  }

  @Test
  void holdCoversAllButWhatVmsHaveWrittenSinceItWasLastRaised() {
    raiseTo(FormatLevels.HIGHEST);
    save("before", "vm");
    findOutdated();
    save("between", "vm");
    assertThat(holders("between")).doesNotContain(Holder.HOLD);
    findOutdated();
    save("template", "");
    save("after", "vm");

    accept(VmTestCommands.DELETE);
    accept(Commands.mark("before", "between", "template", "after"));

    assertThat(condemned()).containsExactly("after");
  }

  @Test
  void erasureDuringAHoldTakesWhatTheVmWroteAndLeavesItsTemplateToTheSweep() {
    raiseTo(FormatLevels.HIGHEST);
    save("template", "");
    fork("first", "vm", "template");
    save("a", "vm");
    accept(BackupTestCommands.begin("backup"));
    accept(Commands.mark("template"));
    findOutdated();

    Erasure erasure = erase("vm", "");

    assertThat(condemned()).containsExactly("a");
    assertThat(erasure.getSparedLocationsList()).containsExactly(files.get("template"));
    assertThat(holders("template")).containsExactly(Holder.HOLD);
  }

  @Test
  void uidOfAnEarlierVmErasesOnlyThatOneAndHostsKeepTheSuccessor() {
    raiseTo(FormatLevels.HIGHEST);
    save("a", "vm", "same");
    String earlier = uid();
    accept(VmTestCommands.DELETE);
    accept(VmTestCommands.collect("a"));
    registry.wall += 10;
    save("b", "vm", "same");
    registry.wall += 10;

    Erasure erasure = erase("vm", earlier);

    assertThat(condemned()).containsExactly("a");
    assertThat(kept()).containsExactly("b");
    Erasure forHosts = registry.database.read(view -> view.erasures().forCaches(erasure));
    assertThat(forHosts.getErasedAt()).isLessThanOrEqualTo(registry.asset("b").getCreatedAt());
    assertThat(forHosts.getRevision()).isLessThanOrEqualTo(vm().getFirstNumber());
    assertThat(forHosts.getLocationsList())
        .as("blobs with the successor's checksum")
        .doesNotContain(files.get("a"));
  }

  @Test
  void lateErasureWinsTellsTheHostsAndDeletesNoBlob() {
    raiseTo(FormatLevels.HIGHEST);
    save("a", "vm");
    Erasure erasure = elsewhere(() -> erase("vm", ""));
    registry.wall += 60;
    save("b", "vm");
    save("c", "vm");
    long revision = vm().getRevision();
    accept(BackupTestCommands.begin("backup"));

    repeat(erasure);

    assertThat(registry.rejection(VmTestCommands.UNDELETE).getMessage()).contains("was erased");
    assertThat(condemned()).isEmpty();
    assertThat(List.of("a", "b", "c"))
        .allSatisfy(save -> assertThat(holders(save)).containsExactly(Holder.HOLD));
    assertThat(lastErasure("vm").getRevision()).isGreaterThan(revision);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void sharedFileLeavesTheBackupsWhicheverErasureIsRepeatedFirst(boolean forkFirst) {
    raiseTo(FormatLevels.HIGHEST);
    save("a", "vm");
    fork("b", "fork", "a");
    accept(BackupTestCommands.begin("backup"));
    List<Erasure> erasures = elsewhere(() -> List.of(erase("vm", ""), erase("fork", "")));

    (forkFirst ? Lists.reverse(erasures) : erasures).forEach(this::repeat);

    assertThat(holders("a")).containsExactly(Holder.HOLD);
  }

  @Test
  void repeatedErasureEndsAFileWithoutAWriterThatOnlyALostForkHadKept() {
    raiseTo(10);
    save("a", "vm");
    raiseTo(FormatLevels.HIGHEST);
    Erasure erasure =
        elsewhere(() -> {
          fork("b", "fork", "a");
          return erase("vm", "");
        });
    accept(Command.newBuilder().setExpireVm(ExpireVm.newBuilder().setName("vm")).build());
    accept(VmTestCommands.collect("a"));

    repeat(erasure);

    assertThat(holders("a")).containsExactly(Holder.HOLD);
  }

  @Test
  void repeatedErasureCoversTheEarlierVmOfItsNameAndNoLaterOne() {
    raiseTo(FormatLevels.HIGHEST);
    save("a", "vm");
    Erasure erasure =
        elsewhere(() -> {
          accept(VmTestCommands.DELETE);
          save("b", "vm");
          return erase("vm", "");
        });

    repeat(erasure);
    assertThat(kept()).isEmpty();
    registry.wall += 60;
    save("c", "vm");
    repeat(erasure);

    assertThat(kept()).containsExactly("c");
  }

  /** Recovery records say nothing of an earlier VM that was erased. */
  @ParameterizedTest
  @ValueSource(strings = {"", "earlier"})
  void erasingAgainAfterARecoveryLooksAtWhatTheErasureHadToLeave(String uid) {
    raiseTo(FormatLevels.HIGHEST);
    save("imported", "");
    save("a", "vm");
    accept(BackupTestCommands.begin("backup"));
    repeat(
        Erasure.newBuilder()
            .setName("vm")
            .setUid("earlier")
            .addUids("earlier")
            .addKeptLocations(files.get("imported"))
            .build());

    assertThat(erase("vm", uid).getKeptLocationsList()).containsExactly(files.get("imported"));
    accept(Commands.mark("imported"));
    erase("vm", uid);
    assertThat(holders("imported")).containsExactly(Holder.HOLD);
  }

  @Test
  void erasingAgainAfterTheUpgradeLooksAtWhatTheErasureHadToLeave() {
    raiseTo(10);
    save("a", "vm");
    fork("b", "fork", "a");
    String earlier = erase("vm", "").getUid();
    registry.wall += 10;
    save("c", "vm");
    raiseTo(11);

    assertThat(erase("vm", earlier).getKeptLocationsList()).containsExactly(files.get("a"));
  }

  @Test
  void lateErasureOfAnEarlierVmStillTellsHostsWhenItsSuccessorBegan() {
    raiseTo(FormatLevels.HIGHEST);
    save("a", "vm");
    String earlier = uid();
    Erasure erasure =
        elsewhere(() -> {
          accept(VmTestCommands.DELETE);
          registry.wall += 10;
          save("successor", "vm");
          registry.wall += 10;
          return erase("vm", earlier);
        });
    save("b", "vm");
    save("c", "vm");

    repeat(erasure);

    assertThat(lastErasure("vm").getRevision()).isGreaterThan(erasure.getRevision());
    assertThat(lastErasure("vm").getSuccessorCreatedAt())
        .isEqualTo(erasure.getSuccessorCreatedAt());
  }

  @Test
  void upgradeGivesLiveAndDeletedSavesTheUidOfTheirNameAndRemembersErasures() {
    raiseTo(10);
    save("gone", "erased");
    String erased = erase("erased", "").getUid();
    save("a", "vm");
    save("b", "vm");
    accept(BackupTestCommands.begin("backup"));
    accept(VmTestCommands.collect("a"));
    fork("c", "fork", "b");

    raiseTo(11);
    assertThat(
            registry.database.<String>read(view -> view.saves().find("b").orElseThrow().getUid()))
        .isEqualTo(uid());
    assertThat(
            registry.database.<Boolean>read(
                view -> view.saves().vms().uids().isErased("erased", erased)))
        .isTrue();
    Erasure erasure = erase("vm", "");

    assertThat(condemned()).containsExactlyInAnyOrder("gone", "a");
    assertThat(erasure.getKeptLocationsList()).containsExactly(files.get("b"));
  }

  @Test
  void upgradeLeavesAVmThatHasSurvivedItsErasure() {
    raiseTo(10);
    save("a", "vm");
    Erasure erasure = elsewhere(() -> erase("vm", ""));
    save("b", "vm");
    save("c", "vm");
    repeat(erasure);

    raiseTo(11);

    assertThat(registry.database.<Optional<String>>read(view -> view.erasedVms().survival("vm")))
        .isPresent();
    accept(VmTestCommands.DELETE);
    accept(VmTestCommands.UNDELETE);
  }

  /** There can be more of them than the heap holds. Here, reading one fails. */
  @ParameterizedTest
  @CsvSource({"10, false", "10, true", "11, false"})
  void erasureReadsNoDeletedSaveOfTheTemplatesOtherVms(int level, boolean upgraded) {
    raiseTo(level);
    save("template", "");
    fork("other", "other", "template");
    fork("first", "vm", "template");
    accept(Command.newBuilder().setExpireVm(ExpireVm.newBuilder().setName("other")).build());
    accept(VmTestCommands.collect("other"));
    raiseTo(upgraded ? 11 : level);
    registry.close();
    try (Sql sql = SqliteConnections.writer(registry.file)) {

      sql.updateOne("UPDATE deleted_assets SET record = x'ff' WHERE id = 'other'");
    }
    registry = new TestRegistry(registry.file);

    save("a", "vm");
    erase("vm", "");

    assertThat(condemned()).containsExactly("a");
  }

  @Test
  void erasureOfAnOftenUsedNameProceedsInStepsAndSparesALaterVm() {
    raiseTo(11);
    for (int i = 0; i < 150; i++) {
      save("save-" + i, "vm");
      accept(VmTestCommands.DELETE);
    }
    fork("fork", "fork", "save-7");
    EraseVm.Builder step = EraseVm.newBuilder().setName("vm").setUid(uid()).setBackend(LOCAL);

    String after =
        accept(Command.newBuilder().setEraseVm(step).build()).getVmChanged().getEraseAfter();
    assertThat(condemned()).hasSizeBetween(63, 65);
    save("later", "vm");
    accept(VmTestCommands.DELETE);
    save("latest", "vm");
    while (!after.isEmpty()) {
      after =
          accept(Command.newBuilder().setEraseVm(step.setAfterUid(after)).build())
              .getVmChanged()
              .getEraseAfter();
    }

    assertThat(Sets.difference(files.keySet(), condemned()))
        .containsOnly("save-7", "later", "latest");
    assertThat(lastErasure("vm").getKeptLocationsList()).containsExactly(files.get("save-7"));
  }

  @Test
  void uidsInRecordsNeedTheirFormatLevel() {
    Command.Builder erasure = Command.newBuilder();
    erasure.getRecoverErasureBuilder().getErasureBuilder().addUids("uid");
    Command.Builder record = Command.newBuilder();
    record
        .getRecoverVmBuilder()
        .getNoteBuilder()
        .addSavesBuilder()
        .getSnapshotBuilder()
        .setUid("uid");

    assertThat(List.of(erasure.build(), record.build()))
        .extracting(FormatLevels::neededBy)
        .containsOnly(11);
  }

  private void raiseTo(int level) {
    accept(Commands.raiseFormatLevel(level));
  }

  private ReserveBlob.Builder reservation(String content) {
    return BlobTestCommands.reservation("reservation " + ++reservations)
        .setChecksum(Hashing.sha256().hashString(content, StandardCharsets.UTF_8).toString());
  }

  private void save(String id, String vm) {
    save(id, vm, id);
  }

  /** Uploads a snapshot with one file. It belongs to no VM if the name is empty. */
  private void save(String id, String vm, String content) {
    ReserveBlob blob = reservation(content).build();
    var reserve = ReserveUniqueBlobs.newBuilder().setVm(vm).addBlobs(blob);
    String location =
        accept(Command.newBuilder().setReserveUniqueBlobs(reserve).build())
            .getBlobsReserved()
            .getBlobs(0)
            .getLocation();
    files.put(id, location);
    register(
        id,
        vm,
        set ->
            set.getFilesBuilder(0)
                .setReservationId(blob.getReservationId())
                .getAssetBuilder()
                .setLocation(location)
                .setChecksum(blob.getChecksum()));
  }

  /** As below level 11, the first saves of a template's VMs share their manifest. */
  private void fork(String id, String vm, String origin) {
    register(
        id,
        vm,
        set ->
            set.clearFiles()
                .addMembers(ModelSets.member(registry.asset(origin + ".file")))
                .getSetBuilder()
                .getAssetBuilder()
                .setLocation(registry.asset(origin).getLocation()));
  }

  private void register(String id, String vm, Consumer<RegisterSet.Builder> more) {
    String head = registry.database.read(view -> view.saves().newest(vm).orElse(""));
    accept(VmTestCommands.pause(id, head, more.andThen(set -> set.getSnapshotBuilder().setVm(vm))));
  }

  private void findOutdated() {
    StoreOwner owner =
        registry.database.read(
            view -> view.recoveryRecords().owner().orElse(StoreOwner.getDefaultInstance()));
    var set =
        SetStoreOwner.newBuilder()
            .setExpected(owner)
            .setNext(owner.toBuilder().setKeepsOrphans(true).clearRecoveredAt());
    accept(Command.newBuilder().setSetStoreOwner(set).build());
  }

  /** Acts on a copy of the registry, which is then lost. */
  private <T> T elsewhere(Supplier<T> action) {
    TestRegistry own = registry;
    Path file = directory.resolve("copy");
    var _ = own.database.copyTo(file);
    try (TestRegistry copy = new TestRegistry(file)) {
      registry = copy;
      return action.get();
    } finally {
      registry = own;
    }
  }

  @CanIgnoreReturnValue
  private Erasure erase(String name, String uid) {
    accept(
        Command.newBuilder()
            .setEraseVm(EraseVm.newBuilder().setName(name).setUid(uid).setBackend(LOCAL))
            .build());
    return lastErasure(name);
  }

  private Erasure lastErasure(String name) {
    return registry.database.read(view -> view.erasures().lastOf(name).orElseThrow());
  }

  private void repeat(Erasure erasure) {
    accept(
        Command.newBuilder()
            .setRecoverErasure(RecoverErasure.newBuilder().setErasure(erasure).setBackend(LOCAL))
            .build());
  }

  @CanIgnoreReturnValue
  private Outcome accept(Command command) {
    Outcome outcome = registry.one(command);
    assertThat(outcome.getRejection().getMessage()).isEmpty();
    return outcome;
  }

  private VmRecord vm() {
    return registry.database.read(view -> view.saves().vms().get("vm"));
  }

  private String uid() {
    return VmRows.uid("vm", vm());
  }

  private List<String> kept() {
    return registry.database.read(view -> view.saves().kept("vm"));
  }

  private Set<Holder> holders(String set) {
    return registry.database.read(
        view -> view.blobs().holders().of(LOCAL.getNumber(), files.get(set)));
  }

  /** The sets whose file is to be deleted. */
  private Set<String> condemned() {
    return registry.database.read(view ->
        Set.copyOf(
            Maps.filterValues(files, location -> view.blobs().isCondemned(LOCAL, location))
                .keySet()));
  }
}
