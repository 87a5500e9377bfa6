package dev.assetmanagerd.vm.recovery;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.call.LocalRegistry;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.TestContext;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RecoverErasure;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.Revoke;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.raft.base.ClusterUnavailableException;
import dev.assetmanagerd.registry.model.BlobRef;
import dev.assetmanagerd.revocation.v1.Revocation;
import dev.assetmanagerd.revocation.v1.Revocations;
import dev.assetmanagerd.revocation.v1.RevokeRequest;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.SharedDirectoryBlobStore;
import dev.assetmanagerd.storage.blob.StoreMetadataFiles;
import dev.assetmanagerd.store.LostClusterDetector;
import dev.assetmanagerd.store.StoreIdentity;
import dev.assetmanagerd.store.StoreOwnerMarkers;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.vm.erasure.ErasureRemains;
import dev.assetmanagerd.vm.v1.Erasure;
import dev.assetmanagerd.vm.v1.GetErasureResponse;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What a node may do with its store after each history. No job runs unless a step runs it. */
class StoreRightsTest {
  private static final StorageBackend LOCAL = StorageBackend.STORAGE_BACKEND_LOCAL;

  @TempDir Path directory;
  private final List<TestContext> processes = new ArrayList<>();
  private LocalRegistry registry;
  private SharedDirectoryBlobStore store;
  private StoreOwnership ownership;
  private VmReconciler reconciler;
  private RecoveryRecordWriter records;
  private boolean collects = true;

  /**
   * The answers are, in this order: read the store; write to it; run scheduled deletions; purge
   * saves that were deleted before the start; purge other such assets; delete a condemned blob,
   * which first checks the store again if necessary.
   */
  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          start                                        | yes yes yes yes yes yes
          start no-leader                              | yes no  yes yes yes no
          start look                                   | yes yes no  no  no  yes
          start look reconcile                         | yes yes yes yes yes yes
          start look reconcile collection-off          | yes yes yes yes no  yes
          start look reconcile start                   | yes yes no  no  no  yes
          start look reconcile rollback                | yes yes yes no  no  yes
          start look reconcile rollback collection-off | yes yes yes no  no  yes
          start look damaged-newer-record reconcile    | yes yes yes no  no  yes
          start look reconcile restore                 | yes yes no  no  no  no
          start look reconcile recovery                | yes yes no  no  no  no
          start look reconcile other-owner look        | yes yes no  no  no  no
          start look reconcile other-store look        | no  no  no  no  no  no
          start look reconcile usurper-comes-and-goes  | yes yes no  no  no  yes
          start look reconcile other-store-for-a-while | yes yes no  no  no  yes
          start look crash-after-merge start reconcile | yes yes yes no  no  yes
          start look reconcile other-store start       | no  no  no  no  no  no
          start look other-store refused-reconcile     | no  no  no  no  no  no
          other-owner start                            | yes no  no  no  no  no
          """)
  void rightsFollowFromTheHistory(String history, String answers) throws IOException {
    live(history);

    assertThat(answers()).isEqualTo(answers.replaceAll(" +", " "));
  }

  @Test
  void checkThatAnotherOvertakesWhileTheFirstMarkerIsWrittenAllowsWrites() throws IOException {
    live("start");
    Queue<ThrowingCallable> meanwhile = new ArrayDeque<>();
    StoreMetadataFiles slowFiles = answeringAfter(meanwhile);
    var slowStore =
        (BlobStore)
            Proxy.newProxyInstance(
                BlobStore.class.getClassLoader(),
                new Class<?>[] {BlobStore.class},
                (proxy, onlyFiles, none) -> slowFiles);
    var identity = new StoreIdentity(processes.getFirst().node.registry(), slowStore, List::of);
    identity.requireWritable();
    take("look");
    String marker = markers().owner().orElseThrow();
    markers().delete("");

    meanwhile.add(() -> {
      markers().put(marker, "this cluster", "");
      identity.requireWritable();
    });

    assertThat(catchThrowable(identity::requireWritable)).isNull();
    assertThat(meanwhile).isEmpty();
    assertThat(identity.mismatch()).isEmpty();
  }

  @Test
  void storeThatIsSwappedDuringAReconciliationEndsIt() throws IOException {
    live("start look");
    VmReconciliation run = reconciler.begin(VmReconciliation.Options.ROUTINE);
    var scan = new VmRecoveryScan(processes.getFirst().node.registry(), 0);
    take("other-store");

    assertThatThrownBy(() -> reconciler.reconcileNext(run, scan))
        .hasMessageContaining("wrong store");
  }

  @Test
  void rollbackThatIsFoundWhileTheRightsAreReadAllowsNoPurge() throws IOException {
    live("start look damaged-newer-record");
    registry.reportRowsTo(afterFirstRead -> {
      registry.reportRowsTo(rows -> {});
      assertThat(passes(() -> take("reconcile"))).isTrue();
    });

    assertThat(reconciler.deletionRights(true)).isEqualTo(new DeletionRights(true, true, true));
  }

  @Test
  void revocationsAreNotMergedFromAStoreThatWasJustSwapped() throws IOException {
    Revocations foreign = Revocations.newBuilder().setSequence(Long.MAX_VALUE).build();
    live("start look other-store");
    RecoveryRecordFiles files = RecoveryRecordFiles.in(ownership);
    files.put(foreign);

    assertThatThrownBy(() -> reconciler.mergeRevocations(files))
        .hasMessageContaining("wrong store");
    assertThat(registry.countApplied(Command.KindCase.REVOKE)).isZero();
  }

  @Test
  void revocationsAreNotWrittenToAStoreThatWasJustSwapped() throws IOException {
    live("start look other-store");

    assertThatThrownBy(records::putRevocations).hasMessageContaining("wrong store");
  }

  /** The lost list's number is relative to the one that the rolled-back registry reaches. */
  @ParameterizedTest
  @ValueSource(ints = {-1, 0, 1000})
  void revocationThatARollbackLostSurvivesALaterOne(int lead) throws IOException {
    live("start look");
    revoke(RevokeRequest.newBuilder().addSubjects("later"));
    RecoveryRecordFiles files = RecoveryRecordFiles.in(ownership);
    files.put(
        Revocations.newBuilder()
            .setSequence(reconciler.revocations().getSequence() + lead)
            .addEntries(Revocation.newBuilder().setSubject("lost"))
            .build());
    assertThatThrownBy(records::putRevocations).hasMessageContaining("must first merge");

    take("reconcile");
    records.putRevocations();

    assertThat(files.revocations(any -> true)).containsExactly(reconciler.revocations());
    assertThat(reconciler.revocations().getEntriesList())
        .extracting(Revocation::getSubject)
        .containsExactly("later", "lost");
  }

  @Test
  void undoJustAfterAStartLasts() throws IOException {
    storeRevocationOfHost();
    take("start");

    records.refreshRevocations();
    await().until(reconciler::hasMergedRevocations);
    undoRevocationOfHost();
    take("reconcile");

    assertThat(reconciler.revocations().getEntriesList()).isEmpty();
  }

  @Test
  void callOnAStartedNodeKeepsAnUndoThatAnotherIsAboutToWrite() throws IOException {
    storeRevocationOfHost();
    undoRevocationOfHost();
    take("start");

    records.refreshRevocations();

    assertThat(reconciler.revocations().getEntriesList()).isEmpty();
  }

  /** A move leaves one if its target was used before. */
  @Test
  void olderListBesideThePresentOneRevertsNoUndo() throws IOException {
    storeRevocationOfHost();
    Revocations older = reconciler.revocations();
    undoRevocationOfHost();
    records.putRevocations();
    RecoveryRecordFiles.in(ownership).put(older);

    take("start");
    take("reconcile");

    assertThat(reconciler.revocations().getEntriesList()).isEmpty();
  }

  @Test
  void erasedBlobsWaitWhileARecordThatMayNeedThemIsDamaged() throws IOException {
    live("start look damaged-newer-record reconcile");
    RegistryAccess access = processes.getFirst().node.registry();
    String blob = "ab/" + "ab".repeat(32);
    access.proposeInTerm(
        0,
        Command.newBuilder()
            .setRecoverErasure(
                RecoverErasure.newBuilder()
                    .setBackend(LOCAL)
                    .setErasure(Erasure.newBuilder().setName("parent").addLocations(blob))));

    reconciler.reconcileAll(false);
    assertThat(access.readLocal(reconciler::postponed).test(blob)).isTrue();
    GetErasureResponse.Builder left = GetErasureResponse.newBuilder();
    var _ =
        access.readLocal(view -> {
          new ErasureRemains(view, LOCAL)
              .describe(view.erasures().after(0, 1).getFirst(), true, left);
          return left;
        });
    assertThat(left.getWarningsList()).anyMatch(text -> text.contains("--skip-damaged"));

    RecoveryRecordFiles.in(ownership)
        .quarantine(RecoveryRecordFiles.in(ownership).of("web").getFirst());
    reconciler.reconcileAll(false);
    assertThat(access.readLocal(reconciler::postponed).test(blob)).isFalse();
  }

  @Test
  void damagedRecordExtendsAnEarlierHoldOnce() throws IOException {
    live("start look rollback start damaged-newer-record reconcile");
    reconciler.reconcileAll(false);

    assertThat(holdRenewals()).isEqualTo(2);
  }

  @Test
  void holdThatLosesToAnotherChangeOfTheOwnerFails() throws IOException {
    live("start look");
    StoreOwner old = ownership.recorded().orElseThrow();
    registry.reportRowsTo(afterFirstRead -> {
      registry.reportRowsTo(rows -> {});
      ownership.record(old, old.toBuilder().setRefusal("another node was first"), false);
    });

    assertThatThrownBy(() -> take("rollback")).hasMessageContaining("try again");
  }

  private void live(String history) throws IOException {
    registry = new LocalRegistry(directory.resolve("registry.db"));
    store = SharedDirectoryBlobStore.open(directory.resolve("blobs"), "n1");
    for (String step : history.split(" ", -1)) {
      take(step);
    }
  }

  private void take(String step) throws IOException {
    switch (step) {
      case "start" -> start("");
      case "restore" -> start("restored");
      case "look" -> ownership.look();
      case "reconcile" -> reconciler.reconcileOnce();
      case "refused-reconcile" -> assertThat(passes(() -> take("reconcile"))).isFalse();
      case "damaged-newer-record" ->
          store
              .files()
              .put(
                  ".notes/vms/%02x/web@%019d".formatted(RecoveryRecordFiles.partOf("web"), 7),
                  new byte[] {1});
      case "usurper-comes-and-goes" -> {
        take("other-owner");
        take("look");
        markers().delete(markers().owner().orElseThrow());
        take("look");
      }
      case "other-store-for-a-while" -> {
        String own = markers().owner().orElseThrow();
        take("other-store");
        take("look");
        markers().delete("");
        markers().put(own, "this cluster", "");
        take("look");
      }
      case "crash-after-merge" -> crashAfterMerge();
      case "rollback" -> ownership.keepOrphans(true);
      case "recovery" -> ownership.takeOver("a recovery is running");
      case "collection-off" -> collects = false;
      case "no-leader" ->
          registry.failWith(
              new ClusterUnavailableException(
                  ClusterUnavailableException.Reason.NO_LEADER, false, "no leader"));
      case "other-owner" -> markers().put(StoreOwnerMarkers.newMarker(9), "another cluster", "");
      case "other-store" -> {
        markers().delete("");
        take("other-owner");
      }
      default -> throw new AssertionError(step);
    }
  }

  /** The store's files. The next of the events happens while an answer is on its way. */
  private StoreMetadataFiles answeringAfter(Queue<ThrowingCallable> events) {
    return (StoreMetadataFiles)
        Proxy.newProxyInstance(
            StoreMetadataFiles.class.getClassLoader(),
            new Class<?>[] {StoreMetadataFiles.class},
            (proxy, method, arguments) -> {
              Object answer = method.invoke(store.files(), arguments);
              if (!events.isEmpty()) {
                events.remove().call();
              }
              return answer;
            });
  }

  private void crashAfterMerge() throws IOException {
    RecoveryRecord.Builder newer = RecoveryRecord.newBuilder().setName("web").setSequence(7);
    newer.getRecordBuilder().setDeleted(true).getOptionsBuilder().clear();
    RecoveryRecordFiles.in(ownership).put(newer.build());
    registry.afterEachCommand(command -> {
      if (command.hasMergeVm()) {
        assertThat(passes(() -> take("no-leader"))).isTrue();
      }
    });
    take("refused-reconcile");
    registry.failWith(null);
  }

  private void storeRevocationOfHost() throws IOException {
    live("start look reconcile");
    revoke(RevokeRequest.newBuilder().addSubjects("host"));
    records.putRevocations();
  }

  private void undoRevocationOfHost() {
    revoke(RevokeRequest.newBuilder().addSubjects("host").setUndo(true));
  }

  private void revoke(RevokeRequest.Builder request) {
    processes
        .get(processes.size() - 1)
        .node
        .registry()
        .proposeInTerm(0, Command.newBuilder().setRevoke(Revoke.newBuilder().setRequest(request)));
  }

  private long holdRenewals() {
    return registry.applied().stream()
        .map(command -> command.getSetStoreOwner().getNext())
        .filter(owner -> owner.getKeepsOrphans() && owner.getRecoveredAt() == 0)
        .count();
  }

  private StoreOwnerMarkers markers() throws IOException {
    return StoreOwnerMarkers.read(store.files());
  }

  private void start(String lineage) {
    Scheduler frozen = new Scheduler(Clock.systemUTC(), () -> 0);
    var process =
        new TestContext(registry, Duration.ofSeconds(30), Runnable::run, frozen, FailPoints.off());
    processes.add(process);
    var identity = new StoreIdentity(process.node.registry(), store, List::of);
    ownership =
        new StoreOwnership(
            process.node, store, identity, "test", lineage, StoreOwnership.POLL_INTERVAL);
    reconciler = new VmReconciler(process.node, ownership, store, () -> LOCAL);
    records = new RecoveryRecordWriter(process.node, ownership, reconciler);
    new LostClusterDetector().watch(process.node, ownership);
  }

  private String answers() {
    DeletionRights rights = reconciler.deletionRights(collects);
    return Stream.of(
            passes(ownership.identity()::requireReadable),
            passes(ownership.identity()::requireWritable),
            rights.mayCollect(),
            rights.mayPurgeEarlierSaves(),
            rights.mayPurgeEarlierAssets(),
            deletesCondemnedBlob())
        .map(answer -> answer ? "yes" : "no")
        .collect(Collectors.joining(" "));
  }

  private boolean deletesCondemnedBlob() {
    List<BlobRef> deletable = new ArrayList<>();
    return passes(() -> deletable.addAll(records.deletable(List.of(new BlobRef(LOCAL, "blob")))))
        && !deletable.isEmpty();
  }

  private static boolean passes(ThrowingCallable check) {
    Throwable refusal = catchThrowable(check);
    if (refusal != null) {
      assertThat(refusal).isInstanceOfAny(IOException.class, StatusRuntimeException.class);
    }
    return refusal == null;
  }

  @AfterEach
  void stop() {
    processes.forEach(TestContext::close);
    registry.close();
  }
}
