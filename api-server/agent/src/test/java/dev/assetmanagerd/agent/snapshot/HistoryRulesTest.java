package dev.assetmanagerd.agent.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.nio.file.Files;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Each test begins with a VM that has one good snapshot of memory, state and disk. */
class HistoryRulesTest extends SaveFixture {

  @BeforeEach
  void pauseOnce() throws IOException {

    pauseFull();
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
    pause(1);
    failToPublish(refused);

    pause(2);
    assertThatThrownBy(() -> doubts(diff())).hasMessageContaining("lacks pages");
    pause(1, 3);
    assertThatThrownBy(() -> doubts(diff())).hasMessageContaining("lacks pages");
    pause(1, 2, 3);
    assertThat(doubts(diff())).isEmpty();
  }

  @Test
  void diffCannotFollowASaveWhosePagesWereCutOff() throws IOException {
    pause(1);
    write("saved", "");
    failToPublish(diff());

    pause(2);
    assertThatThrownBy(() -> doubts(diff())).hasMessageContaining("lacks pages");
  }

  @Test
  void onlyAFullSnapshotFollowsARefusedFullOne() throws IOException {
    pauseFull();
    failToPublish(request());
    pause(1);
    assertThatThrownBy(() -> doubts(diff())).hasMessageContaining("lacks pages");

    pauseFull();
    assertThat(doubts(request())).isEmpty();
    failToPublish(request()); // a repetition has no new pages
    pause(2);
    assertThat(doubts(diff())).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"saved, ''", "state, ''", "saved, qemu 7.2", "state, firecracker 1.16"})
  void emptyMemoryOrStateIsRefusedForEveryMonitor(String file, String monitor) throws IOException {
    pauseFull();
    write(file, "");
    assertThatThrownBy(() -> doubts(request().setMonitor(monitor))).hasMessageContaining("0 bytes");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "qemu 7.2", "firecracker 1.16"})
  void lastMemoryBesideANewerDiskIsRefusedForEveryMonitor(String monitor) throws IOException {
    write("disk", "later");
    assertThatThrownBy(() -> doubts(request().setMonitor(monitor)))
        .hasMessageContaining("has run since");
  }

  @Test
  void refusedSaveIsOutdatedOnceTheDiskChanges() throws IOException {
    pauseFull();
    failToPublish(request());
    write("disk", "later");
    assertThatThrownBy(() -> doubts(request())).hasMessageContaining("was saved before");
  }

  @Test
  void diffWithoutItsFlagIsRefusedAndCanBeRepeatedWithIt() throws IOException {
    pause(1);
    assertThatThrownBy(() -> doubts(request())).hasMessageContaining("set diff");
    assertThat(doubts(diff())).isEmpty();
  }

  @Test
  void directoryRemembersItsMonitor() throws IOException {
    pauseFull();
    assertThat(doubts(request().setMonitor("firecracker 1.16"))).isEmpty();
    pauseFull();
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
    pause(0, 1, 2, 3, 4, 5);
    assertThat(doubts(request())).containsExactly("memory");
    assertThat(doubts(request())).containsExactly("memory");
    pause(1);
    assertThat(doubts(diff())).containsExactly("memory");
    pauseFull();
    assertThat(doubts(request())).isEmpty();
  }

  @Test
  void doubtAboutAMissingFileLastsUntilItIsOmittedOnPurpose() throws IOException {
    for (int pause = 0; pause < 2; pause++) {
      pauseFull();
      assertThat(doubts(request().removeFiles(2))).containsExactly("disk");
    }
    pauseFull();
    assertThat(doubts(request().removeFiles(2).addOmit("disk"))).isEmpty();
  }

  @Test
  void recordOfFormatLevelSevenStillNamesTheParent() throws IOException {
    DirectoryRecord record = Iterables.getOnlyElement(records.all());
    Files.delete(home.resolve("records").resolve(record.getIdentity()));
    try (VmFiles directory = placement.open(vm)) {
      records.put(
          record.toBuilder()
              .setIdentity(directory.handle())
              .clearPublished()
              .clearOffered()
              .build());
      journal.end(journal.pending().get(0), ended -> ended.setDiscarded(true));
      restart();
      records.sweep();
      assertThat(records.find(directory)).map(DirectoryRecord::getLast).hasValue(record.getLast());
    }
  }

  /** A call that is rejected for a reason other than its files. */
  private void failToPublish(PublishSnapshotRequest.Builder request) {
    assertThatThrownBy(() -> publish(request.setId("not an id"))).hasMessageContaining("id: ");
  }
}
