package dev.assetmanagerd.agent.snapshot.validate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.agent.snapshot.inventory.DirectoryRecords;
import dev.assetmanagerd.agent.snapshot.inventory.Offer;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.set.v1.Doubt;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Clock;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Each test begins with a VM that has one good snapshot of memory, state and disk. */
class HistoryRulesTest {
  private static final int PAGE = 4096;
  private static final int PAGES = 8;

  @TempDir private Path home;
  private Path vm;
  private Placement placement;
  private List<Data> dataOfParent = List.of();
  private int moment;

  @BeforeEach
  void pauseOnce() throws IOException {
    assumeThat(Files.getFileStore(home).type()).isIn("ext4", "xfs", "btrfs");
    vm = Files.createDirectories(home.resolve("jails/vm"));
    placement = new Placement(List.of(home.resolve("jails")), Clock.systemUTC());
    saveAll();
    assertThat(doubts(request())).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"diff", "no flag", "wrong source", "no memory"})
  void diffNeedsThePagesOfEveryRefusedSave(String mistake) throws IOException {
    var refused = mistake.equals("diff") ? diff() : request();
    if (mistake.equals("wrong source")) {
      refused.getFilesBuilder(0).setSource("absent");
    } else if (mistake.equals("no memory")) {
      refused.removeFiles(0);
    }
    save(1);
    offerOnly(refused);

    save(2);
    assertThatThrownBy(() -> doubts(diff())).hasMessageContaining("publish a full snapshot");
    save(1, 3);
    assertThatThrownBy(() -> doubts(diff())).hasMessageContaining("publish a full snapshot");
    save(1, 2, 3);
    assertThat(doubts(diff())).isEmpty();
  }

  @Test
  void diffCannotFollowASaveWhosePagesWereCutOff() throws IOException {
    save(1);
    write("saved", "");
    offerOnly(diff());

    save(2);
    assertThatThrownBy(() -> doubts(diff())).hasMessageContaining("publish a full snapshot");
  }

  @Test
  void onlyAFullSnapshotFollowsARefusedFullOne() throws IOException {
    saveAll();
    offerOnly(request());
    save(1);
    assertThatThrownBy(() -> doubts(diff())).hasMessageContaining("publish a full snapshot");

    saveAll();
    assertThat(doubts(request())).isEmpty();
    offerOnly(request()); // a repetition has no new pages
    save(2);
    assertThat(doubts(diff())).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"saved, ''", "state, ''", "saved, qemu 7.2", "state, firecracker 1.16"})
  void emptyMemoryOrStateIsRefusedForEveryMonitor(String file, String monitor) throws IOException {
    saveAll();
    write(file, "");
    assertThatThrownBy(() -> doubts(request().setMonitor(monitor))).hasMessageContaining("0 bytes");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "qemu 7.2", "firecracker 1.16"})
  void lastMemoryBesideANewerDiskIsRefusedForEveryMonitor(String monitor) throws IOException {
    write("disk", "later");
    assertThatThrownBy(() -> doubts(request().setMonitor(monitor)))
        .hasMessageContaining("has gone on");
  }

  @Test
  void refusedSaveIsOutdatedOnceTheDiskChanges() throws IOException {
    saveAll();
    offerOnly(request());
    write("disk", "later");
    assertThatThrownBy(() -> doubts(request())).hasMessageContaining("was saved before");
  }

  @Test
  void diffWithoutItsFlagIsRefusedAndCanBeRepeatedWithIt() throws IOException {
    save(1);
    assertThatThrownBy(() -> doubts(request())).hasMessageContaining("set diff");
    assertThat(doubts(diff())).isEmpty();
  }

  @Test
  void directoryRemembersItsMonitor() throws IOException {
    saveAll();
    assertThat(doubts(request().setMonitor("firecracker 1.16"))).isEmpty();
    saveAll();
    write("saved", "cut");
    assertThatThrownBy(() -> doubts(request())).hasMessageContaining("has shrunk");
  }

  @Test
  void qemuIsKnownByItsStateAndNeedsNoNewMemoryFile() throws IOException {
    write("disk", "later");
    write("state", "QEVM and the memory");
    assertThat(doubts(request())).isEmpty();
  }

  @Test
  void doubtAboutMemoryLastsUntilAFullSnapshot() throws IOException {
    save(0, 1, 2, 3, 4, 5);
    assertThat(doubts(request())).containsExactly("memory");
    assertThat(doubts(request())).containsExactly("memory");
    save(1);
    assertThat(doubts(diff())).containsExactly("memory");
    saveAll();
    assertThat(doubts(request())).isEmpty();
  }

  @Test
  void doubtAboutAMissingFileLastsUntilItIsOmittedOnPurpose() throws IOException {
    for (int pause = 0; pause < 2; pause++) {
      saveAll();
      assertThat(doubts(request().removeFiles(2))).containsExactly("disk");
    }
    saveAll();
    assertThat(doubts(request().removeFiles(2).addOmit("disk"))).isEmpty();
  }

  @Test
  void recordOfFormatLevelSevenStillNamesTheParent() throws IOException {
    DirectoryRecord record = Iterables.getOnlyElement(records().all());
    Files.delete(home.resolve("records").resolve(record.getIdentity()));
    try (VmFiles directory = placement.open(vm)) {
      records()
          .put(
              record.toBuilder()
                  .setIdentity(directory.handle())
                  .clearPublished()
                  .clearOffered()
                  .build());
      records().sweep();
      assertThat(records().find(directory))
          .map(DirectoryRecord::getLast)
          .hasValue(record.getLast());
    }
  }

  private void saveAll() throws IOException {
    save(IntStream.range(0, PAGES).toArray());
  }

  /** Writes these pages, as Firecracker does. */
  private void save(int... pages) throws IOException {
    write("disk", "a disk");
    write("state", "a state");
    write("saved", "");
    try (RandomAccessFile out = new RandomAccessFile(vm.resolve("saved").toFile(), "rw")) {
      out.setLength(PAGES * PAGE);
      for (int page : pages) {
        out.seek((long) page * PAGE);
        out.writeBytes("x".repeat(PAGE));
      }
    }
    touch(vm.resolve("saved"));
  }

  private void write(String name, String text) throws IOException {
    touch(Files.writeString(vm.resolve(name), text));
  }

  /** A test is quicker than the clock of some file systems. */
  private void touch(Path file) throws IOException {
    Files.setLastModifiedTime(file, FileTime.fromMillis(1000L * ++moment));
  }

  private PublishSnapshotRequest.Builder request() {
    var request = PublishSnapshotRequest.newBuilder().setDirectory(vm.toString());
    request.addFilesBuilder().setName("memory").setSource("saved").setShared(true);
    request.addFilesBuilder().setName("state");
    request.addFilesBuilder().setName("disk");
    return request;
  }

  private PublishSnapshotRequest.Builder diff() {
    var request = request();
    request.getFilesBuilder(0).setDiff(true);
    return request;
  }

  /** Each step reads the records from the disk, as after a restart. */
  private DirectoryRecords records() throws IOException {
    return new DirectoryRecords(home.resolve("records"), placement, "boot");
  }

  private void offerOnly(PublishSnapshotRequest.Builder request) throws IOException {
    try (VmFiles directory = placement.open(vm)) {
      var unused = records().note(Offer.of(request.build(), directory));
    }
  }

  /** Checks and records a publish, and returns the files that are doubtful. */
  private List<String> doubts(PublishSnapshotRequest.Builder request) throws IOException {
    try (VmFiles directory = placement.open(vm)) {
      Offer offer = Offer.of(request.build(), directory);
      VmHistory history =
          new VmHistory(offer, records().note(offer), set -> set, KnownSet::getDefaultInstance);
      KnownSet.Builder snapshot = KnownSet.newBuilder().setId("s" + moment);
      for (Offer.File file : offer.files()) {
        snapshot
            .getVariantBuilder()
            .addFilesBuilder()
            .setName(file.name())
            .setSecret(true)
            .setSizeBytes(file.source().sizeBytes());
        if (file.wanted().getDiff()) {
          history.addDiff(file.name(), file.source().data());
        }
      }
      new MomentCheck(history).run(name -> Optional.of(dataOfParent));
      history.checkLeftOut(offer.stamps().keySet());
      snapshot.getInfoBuilder().getNoteBuilder().addAllDoubts(history.findings.doubts());
      records().put(history.after(snapshot.build()));
      dataOfParent = request.getFiles(0).getDiff() ? dataOfParent : directory.file("saved").data();
      return history.findings.doubts().stream().map(Doubt::getFile).toList();
    }
  }
}
