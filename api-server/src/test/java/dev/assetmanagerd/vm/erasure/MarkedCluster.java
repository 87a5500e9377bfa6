package dev.assetmanagerd.vm.erasure;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Maps;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.LocalRegistry;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.SweepOrphansRequest;
import dev.assetmanagerd.log.v1.BeginBackup;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.CompleteBackup;
import dev.assetmanagerd.log.v1.ForgetBackup;
import dev.assetmanagerd.log.v1.SyncVm;
import dev.assetmanagerd.log.v1.TendBackups;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.recovery.v1.RecoverVmsRequest;
import dev.assetmanagerd.recovery.v1.RecoverVmsResponse;
import dev.assetmanagerd.recovery.v1.RecoveryServiceGrpc;
import dev.assetmanagerd.registry.FormatLevels;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.server.node.ServiceFixture;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.GetSetRequest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.UploadSetRequest;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.vm.v1.ErasureServiceGrpc;
import dev.assetmanagerd.vm.v1.GetErasureRequest;
import dev.assetmanagerd.vm.v1.GetErasureResponse;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One node without Raft, whose clock the test moves. It has the real services, jobs and store. Each
 * file that it uploads consists of a <i>mark</i>: a text that shows who wrote it.
 */
final class MarkedCluster implements AutoCloseable {
  static final Duration UNDELETE_WINDOW = Duration.ofHours(1);

  private static final String MARK = "mark of ";
  private static final List<String> RECORDS = List.of(".notes/vms", ".notes/erased");

  private final Path directory;
  private ServiceFixture node;
  private String lineage = "first";
  private int count;
  private long stoppedAt;

  MarkedCluster(Path directory) throws IOException {
    this.directory = Files.createDirectories(directory);
    LocalRegistry.raise(registryFile(), FormatLevels.HIGHEST);
    start();
  }

  private Path registryFile() {
    return directory.resolve("registry.db");
  }

  private void start() {
    node =
        ServiceFixture.with(
            directory,
            Map.of(
                ServiceFixture.LINEAGE,
                lineage,
                "UNDELETE_WINDOW",
                "1h",
                "GC_RATE_LIMIT",
                "10000",
                "GC_MAX_AGE",
                "10000h"),
            store -> store);
    node.registry.continueIdsAt(++count * 10_000);
    node.registry.stepWallClock(
        Duration.ofMillis(Math.max(0, stoppedAt - node.registry.wallMillis())));
    node.lead(count + 1L);
  }

  String newId(String prefix) {
    return prefix + "-" + ++count;
  }

  String newMark(String writer) {
    return newId(MARK + writer);
  }

  VmServiceGrpc.VmServiceBlockingStub vms() {
    return VmServiceGrpc.newBlockingStub(node.channel());
  }

  ChannelServiceGrpc.ChannelServiceBlockingStub channels() {
    return ChannelServiceGrpc.newBlockingStub(node.channel());
  }

  GetErasureResponse erasure(String name, String uid) {
    return ErasureServiceGrpc.newBlockingStub(node.channel())
        .getErasure(GetErasureRequest.newBuilder().setName(name).setUid(uid).build());
  }

  void delete(String id, boolean now) {
    node.stub().deleteAsset(DeleteAssetRequest.newBuilder().setId(id).setNow(now).build());
  }

  /**
   * Claims a VM, uploads a save with a new file and the newest file of its head, and releases it.
   */
  String save(String vm, String head, String mark, boolean checkpoint) throws Exception {
    HostState.Builder host = HostState.newBuilder().setName(vm).setClaim(++count);
    host.getOwnerBuilder().setHost("host");
    propose(
        Command.newBuilder()
            .setSyncVm(SyncVm.newBuilder().setState(host.setStep(HostState.Step.STEP_CLAIM))));
    var set =
        CreateSetRequest.newBuilder().setClaim(host.getClaim()).setSaveNumber(1).addAncestors(head);
    set.getVmBuilder().setName(vm);
    set.getNoteBuilder().setCheckpoint(checkpoint ? newId("checkpoint") : "");
    String id = upload(set, head, mark, true);
    propose(
        Command.newBuilder()
            .setSyncVm(SyncVm.newBuilder().setState(host.setStep(HostState.Step.STEP_RELEASE))));
    return id;
  }

  /**
   * Uploads a snapshot whose file "new" has a mark.
   *
   * @param parent its file "new" becomes the file "old"; empty for none
   */
  String upload(CreateSetRequest.Builder set, String parent, String mark, boolean packed)
      throws Exception {
    byte[] bytes = mark.getBytes(UTF_8);
    String digest = ServiceFixture.sha256(bytes);
    var files = set.setId(newId("set")).getManifestBuilder().addVariantsBuilder();
    var file = files.addFilesBuilder().setName("new").setSizeBytes(bytes.length);
    if (packed) {
      file.getPackBuilder().setSizeBytes(bytes.length).setSparseDigest(digest);
    }
    if (!parent.isEmpty()) {
      files.addFiles(files(parent).get("new").toBuilder().setName("old"));
    }
    var call = SetServiceGrpc.newBlockingV2Stub(node.channel()).uploadSnapshot();
    call.write(UploadSetRequest.newBuilder().setSet(set).build());
    call.write(UploadSetRequest.newBuilder().setChunk(ByteString.copyFrom(bytes)).build());
    call.write(UploadSetRequest.newBuilder().setEndDigest(digest).build());
    call.halfClose();
    return call.read().getAsset().getId();
  }

  private Map<String, SetFile> files(String set) {
    var found =
        SetServiceGrpc.newBlockingStub(node.channel())
            .getSet(GetSetRequest.newBuilder().setId(set).build());
    return Maps.uniqueIndex(Manifests.files(found.getManifest()), SetFile::getName);
  }

  boolean exists(String id) {
    return node.registry.query(view -> view.asset(id)).isPresent();
  }

  /**
   * Reads the manifest and the files of a set from the store. Returns the marks, the newest first.
   */
  List<String> read(String set) throws IOException {
    assertThat(blobOf(set)).as("the manifest of " + set).exists();
    List<String> marks = new ArrayList<>();
    for (SetFile file : files(set).values()) {
      marks.add(Files.readString(blobOf(file.getAssetId())));
    }
    return marks;
  }

  private Path blobOf(String id) {
    Asset asset =
        node.registry
            .query(view -> view.asset(id))
            .orElseThrow(() -> new AssertionError("no asset " + id));
    assertThat(asset.getStatus()).as(id).isEqualTo(AssetStatus.ASSET_STATUS_AVAILABLE);
    return node.blobDirectory.resolve(asset.getLocation());
  }

  /** The content of each blob in the store. */
  List<String> blobs() throws IOException {
    List<String> blobs = new ArrayList<>();
    for (String file : node.filesInStore()) {
      try {
        if (Sha256.ofLocation(file).isPresent()) {
          blobs.add(Files.readString(node.blobDirectory.resolve(file)));
        }
      } catch (NoSuchFileException e) {
        // The leader has just deleted it.
      }
    }
    return blobs;
  }

  Set<String> marks() throws IOException {
    return blobs().stream().filter(blob -> blob.startsWith(MARK)).collect(Collectors.toSet());
  }

  /** Lets time pass, and runs the leader's jobs until they have nothing left to do. */
  void pass(Duration time) {
    node.registry.pass(time);
    for (int round = 0; round == 0 || isBusy(); round++) {
      assertThat(round).as("rounds of the leader's jobs").isLessThan(50);
      node.registry.pass(Duration.ofSeconds(1));
      var tend = TendBackups.newBuilder().setLimit(1000).setLineage(lineage);
      propose(Command.newBuilder().setTendBackups(tend));
      node.module.runLeaderJobs();
    }
  }

  private boolean isBusy() {
    return node.registry.query(view ->
        view.blobs().countCondemned() > 0
            || !view.blobs().deleting(1).isEmpty()
            || !view.saves().deletable(1).isEmpty()
            || view.recoveryRecords().countUnnoted() > 0);
  }

  /** Does the clean-up of the guide to recoveries. */
  void sweep() throws IOException {
    for (String file : node.filesInStore()) {
      if (Sha256.ofLocation(file).isPresent()) {
        node.blobDirectory.resolve(file).toFile().setLastModified(0);
      }
    }
    // The first sweep purges deleted assets, whose blobs are then left to the second.
    for (int i = 0; i < 2; i++) {
      var _ =
          GarbageServiceGrpc.newBlockingStub(node.channel())
              .sweepOrphans(
                  SweepOrphansRequest.newBuilder()
                      .setMinAgeSeconds(1)
                      .setAllowEmptyRegistry(true)
                      .build());
      pass(Duration.ZERO);
    }
  }

  /** Has the cluster keep its present blobs. */
  void beginBackup() {
    String id = newId("backup");
    propose(
        Command.newBuilder()
            .setBeginBackup(
                BeginBackup.newBuilder()
                    .setBackupId(id)
                    .setLineage(lineage)
                    .setLocation(id)
                    .setPendingMillis(1000_000)));
    propose(Command.newBuilder().setCompleteBackup(CompleteBackup.newBuilder().setBackupId(id)));
  }

  void forgetBackups() {
    node.registry
        .query(RegistryView::backups)
        .forEach(backup ->
            propose(
                Command.newBuilder()
                    .setForgetBackup(
                        ForgetBackup.newBuilder().setBackupId(backup.getId()).setFileGone(true))));
  }

  /** A copy of the registry and the store. */
  record Copy(Path registry, Path store, String lineage) {}

  Copy copy() throws IOException {
    Copy copy =
        new Copy(directory.resolve(newId("registry")), directory.resolve(newId("store")), lineage);
    node.registry.copyTo(copy.registry());
    for (String file : node.filesInStore()) {
      try {
        link(node.blobDirectory.resolve(file), copy.store().resolve(file));
      } catch (NoSuchFileException e) {
        // The leader has just deleted it.
      }
    }
    return copy;
  }

  boolean hasLineageOf(Copy copy) {
    return lineage.equals(copy.lineage());
  }

  /**
   * Starts the node with another registry.
   *
   * @param copy null for an empty one
   * @param restored false if the node's disk was rolled back
   */
  void startWith(@Nullable Copy copy, boolean restored) throws IOException {
    for (String suffix : List.of("", "-wal", "-shm")) {
      Files.deleteIfExists(directory.resolve("registry.db" + suffix));
    }
    if (copy != null) {
      Files.copy(copy.registry(), registryFile());
    }
    LocalRegistry.raise(registryFile(), FormatLevels.HIGHEST);
    lineage = restored ? newId("restored") : lineage;
    start();
  }

  void recover() {
    var recovery = RecoveryServiceGrpc.newBlockingStub(node.channel());
    var done = RecoverVmsResponse.newBuilder().setParts(1).build();
    while (done.getPartsDone() < done.getParts()) {
      done =
          recovery.recoverVms(
              RecoverVmsRequest.newBuilder()
                  .setForce(true)
                  .setRelease(true)
                  .setPartsDone(done.getPartsDone())
                  .build());
    }
  }

  /**
   * Turns the store of the stopped node into a replica that has the records of a copy, and has
   * missed all deletions since. Returns the actions that deliver the later records.
   */
  List<Callable<?>> lagBehind(Copy copy) throws IOException {
    List<Callable<?>> deliveries = new ArrayList<>();
    Path late = Files.createDirectory(directory.resolve(newId("late")));
    for (String file : node.filesInStore()) {
      if (RECORDS.stream().anyMatch(file::startsWith)
          && Files.notExists(copy.store().resolve(file))) {
        link(node.blobDirectory.resolve(file), late.resolve(file));
        Files.delete(node.blobDirectory.resolve(file));
        deliveries.add(() -> link(late.resolve(file), node.blobDirectory.resolve(file)));
      }
    }
    if (Files.exists(copy.store())) {
      try (Stream<Path> files = Files.walk(copy.store())) {
        for (Path file : files.filter(Files::isRegularFile).toList()) {
          link(file, node.blobDirectory.resolve(copy.store().relativize(file)));
        }
      }
    }
    return deliveries;
  }

  @CanIgnoreReturnValue
  private static Path link(Path existing, Path link) throws IOException {
    Files.createDirectories(link.getParent());
    return Files.exists(link) ? link : Files.createLink(link, existing);
  }

  private void propose(Command.Builder command) {
    assertThat(
            node.registry
                .propose(command.build(), Deadlines.after(Duration.ofMinutes(1)))
                .join()
                .outcome()
                .hasRejection())
        .as("the rejection of %s", command)
        .isFalse();
  }

  @Override
  public void close() {
    stoppedAt = node.registry.wallMillis();
    node.close();
  }
}
