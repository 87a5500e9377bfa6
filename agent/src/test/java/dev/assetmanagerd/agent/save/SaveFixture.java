package dev.assetmanagerd.agent.save;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.common.collect.Lists;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.agent.save.capture.SourceFacts;
import dev.assetmanagerd.agent.save.inventory.SaveCall;
import dev.assetmanagerd.agent.save.inventory.SaveInput;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryRecords;
import dev.assetmanagerd.agent.save.journal.JournalFixture;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.journal.SaveReceipt;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.base.DiskSpace;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.host.prepare.AssetResolver;
import dev.assetmanagerd.host.prepare.PrepareSpec;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.place.DirectoryUser;
import dev.assetmanagerd.storage.place.FileOwnerAndMode;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementMode;
import dev.assetmanagerd.storage.place.PlacementSource;
import dev.assetmanagerd.storage.place.VmFiles;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import dev.assetmanagerd.vm.v1.VmOptions;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Clock;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the real pipeline on small files, with a cluster that admits everything and stores nothing.
 */
abstract class SaveFixture {
  static final int PAGE = 4096;
  static final int PAGES = 8;
  static final String FIRECRACKER = "firecracker 1.16";

  @TempDir Path home;
  @AutoClose private BlobCache cache;
  Instant now = Instant.ofEpochSecond(1_000_000);
  Path vm;
  FilePlacer placement;
  VmDirectoryRecords records;
  SaveJournal journal;
  SavePipeline pipeline;

  final CheckSnapshotResponse.Builder clusterAnswer = CheckSnapshotResponse.newBuilder();

  /** Runs when the cluster is asked, which is just before the files are copied. */
  Runnable atAdmission = () -> {};

  /** Has no memory beyond what each save gets without asking. */
  private final SaveHeapLimiter heap = new SaveHeapLimiter(0);

  private final List<Exception> withoutReason = new ArrayList<>();
  private int calls;

  @AfterEach
  void everyRejectionHasAReason() {
    assertThat(withoutReason).isEmpty();
  }

  @BeforeEach
  void startAgent() throws IOException {
    assumeTrue(
        Files.getFileStore(home).type().matches("ext4|xfs|btrfs"), "needs ext4, XFS or Btrfs");
    vm = Files.createDirectories(home.resolve("jails/vm"));
    placement = new FilePlacer(List.of(home.resolve("jails")), Clock.systemUTC());
    cache = JournalFixture.openCache(home);
    restart();
  }

  void restart() throws IOException {
    records = new VmDirectoryRecords(home.resolve("records"), placement);
    journal = JournalFixture.openJournal(home, cache, records);
    SavePipeline.Admission admission =
        new SavePipeline.Admission() {
          @Override
          public SavePipeline.Verdict checkEstimate(SaveEntry entry, Map<String, Long> dataBytes) {
            atAdmission.run();
            return new SavePipeline.Verdict(clusterAnswer.build(), false);
          }

          @Override
          public Variant checkPacks(SaveEntry entry, PendingSaveFiles files) {
            throw new AssertionError("no save is near a limit");
          }
        };
    pipeline = new SavePipeline(journal, admission, heap);
  }

  /** Records the directory as a prepare of a set with a kernel and a disk does. */
  void prepare(String vmm) throws IOException {
    prepare(vmm, Map.of());
  }

  void prepare(String vmm, Map<String, String> requires) throws IOException {
    KnownSet.Builder set =
        KnownSet.newBuilder().setId("image").addHistory("image").addMarks("0".repeat(64));
    String checksum = Manifests.checksum(ByteString.copyFromUtf8("kernel"));
    set.addMembersBuilder().setId("kernel").setChecksum(checksum).setSizeBytes(6);
    set.getVariantBuilder()
        .putAllRequires(requires)
        .addFiles(
            SetFile.newBuilder()
                .setName("vmlinux")
                .setShared(true)
                .setAssetId("kernel")
                .setChecksum(checksum)
                .setSizeBytes(6))
        .addFiles(SetFile.newBuilder().setName("disk").setEmpty(true).setSizeBytes(PAGE));
    write("vmlinux", "kernel");
    write("disk", "a new disk");
    recordPrepare(set.build(), vmm);
  }

  /** Prepares a pending save in the same directory, and leaves all other files there. */
  void resume(SaveEntry save) throws IOException {
    for (SetFile file : save.getContent().getVariant().getFilesList()) {
      Files.deleteIfExists(vm.resolve(file.getName()));
      write(file.getName(), stored(save, file.getName()));
    }
    recordPrepare(save.getContent(), save.getDirectory().getMonitor());
  }

  private void recordPrepare(KnownSet set, String vmm) throws IOException {
    Files.deleteIfExists(vm.resolve("set.json"));
    List<PlacementItem> items = new ArrayList<>();
    PlacementSource bytes = new PlacementSource.OfBytes("set.json", new byte[] {1});
    PlacementItem manifest = new PlacementItem(bytes, "set.json", PlacementMode.LINK);
    items.add(manifest);
    for (SetFile file : set.getVariant().getFilesList()) {
      items.add(
          new PlacementItem(
              bytes, file.getName(), file.getShared() ? PlacementMode.LINK : PlacementMode.COPY));
    }
    var placed =
        new AssetResolver.PlacedSet(
            new PrepareSpec(
                List.of(), vm.toString(), "holder", vmm, List.of(), Optional.empty(), false, false),
            Optional.empty(),
            null,
            set.getVariant(),
            items);
    var _ =
        placement.place(
            vm,
            List.of(manifest),
            FileOwnerAndMode.DEFAULT,
            DirectoryUser.UNCHECKED,
            () -> true,
            made -> records.preparing(placed, made, set).run());
    now =
        Collections.max(
            List.of(now, Files.getLastModifiedTime(vm.resolve("set.json")).toInstant()));
  }

  /** Lets the guest write to its disk, and takes a full snapshot into "saved" and "state". */
  void pauseFull() throws IOException {
    pause(IntStream.range(0, PAGES).toArray());
  }

  /** The same, with only these pages in an emptied file. */
  void pause(int... pages) throws IOException {
    write("saved", "");
    pauseInto("saved", 'x', pages);
  }

  /** Like Firecracker, this does not truncate the memory file. */
  void pauseInto(String name, char fill, int... pages) throws IOException {
    write("disk", "a disk");
    write("state", "a state");
    try (RandomAccessFile out = new RandomAccessFile(vm.resolve(name).toFile(), "rw")) {
      out.setLength(PAGES * PAGE);
      for (int page : pages) {
        out.seek((long) page * PAGE);
        out.write(pages(String.valueOf(fill)).getBytes(UTF_8));
      }
    }
    touch(name);
  }

  /** A page for each character. */
  static String pages(String fills) {
    return fills
        .chars()
        .mapToObj(fill -> Character.toString(fill).repeat(PAGE))
        .collect(Collectors.joining());
  }

  void write(String name, String text) throws IOException {
    Files.writeString(vm.resolve(name), text);
    touch(name);
  }

  /** A test is faster than the clock of some file systems. */
  void touch(String name) throws IOException {
    now = now.plusMillis(10);
    Files.setLastModifiedTime(vm.resolve(name), FileTime.from(now));
  }

  static SaveVmRequest.Builder stopped() {
    return SaveVmRequest.newBuilder().setName("web");
  }

  static SaveVmRequest.Builder paused() {
    return paused("saved", false);
  }

  static SaveVmRequest.Builder paused(String source, boolean diff) {
    return stopped()
        .setAssumeConsistent(true)
        .addFiles(file("memory").setSource(source).setDiff(diff).setShared(diff))
        .addFiles(file("state"));
  }

  static SaveVmRequest.Builder diff() {
    return paused("saved", true);
  }

  static SnapshotFile.Builder file(String name) {
    return SnapshotFile.newBuilder().setName(name);
  }

  @CanIgnoreReturnValue
  SaveEntry save(SaveVmRequest.Builder call) throws IOException {
    return save(call, VmOptions.getDefaultInstance());
  }

  SaveEntry save(SaveVmRequest.Builder call, VmOptions options) throws IOException {
    Claim claim =
        Claim.newBuilder().setId(7).setSaveNumber(journal.all().size()).setOptions(options).build();
    // Only the agent's own snapshots can be diffs.
    boolean own = call.getFilesList().stream().anyMatch(SnapshotFile::getDiff);
    calls++;
    var receipt = new SaveReceipt("s" + calls, now, "key" + calls, Map.of());
    try (VmFiles directory = placement.open(vm)) {
      SaveInput input =
          SaveInput.read(
              directory,
              records.find(directory).orElseThrow(),
              claim,
              new SaveCall(call.build(), own ? "socket" : "", own),
              call.getFilesList());
      return pipeline.run(
          directory,
          pipeline.validate(directory, input),
          SourceFacts.NONE,
          receipt,
          DiskSpace.at(home),
          () -> {});
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.FAILED_PRECONDITION
          && ErrorReason.of(e) == ErrorReason.OTHER) {
        withoutReason.add(e);
      }
      throw e;
    }
  }

  @CanIgnoreReturnValue
  SaveEntry saveOf(String vmm, SaveVmRequest.Builder call) throws IOException {
    return save(call, VmOptions.newBuilder().setMonitor(vmm).build());
  }

  @CanIgnoreReturnValue
  SaveEntry saveAfterRestart(SaveVmRequest.Builder call) throws IOException {
    restart();
    return save(call);
  }

  /** The bytes that a resume of a save would get. */
  String stored(SaveEntry save, String name) throws IOException {
    try (LocalBlob bytes = journal.saved().hold(save.getContent(), name)) {
      return Files.readString(bytes.path());
    }
  }

  static List<String> names(SaveEntry save) {
    return Lists.transform(save.getContent().getVariant().getFilesList(), SetFile::getName);
  }

  static List<String> warnings(SaveEntry save) {
    return save.getResponse().getWarningsList();
  }

  /** The save is refused for a file, until it omits that. */
  void assertLeftOut(String name) throws IOException {
    assertThatThrownBy(() -> save(stopped()))
        .isInstanceOfSatisfying(
            StatusRuntimeException.class,
            e -> assertThat(ErrorReason.of(e)).isEqualTo(ErrorReason.FILE_NOT_SAVED))
        .hasMessageContaining(name);
    assertThat(names(save(stopped().addOmit(name)))).doesNotContain(name);
  }
}
