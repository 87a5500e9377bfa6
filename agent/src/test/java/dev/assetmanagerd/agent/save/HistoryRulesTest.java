package dev.assetmanagerd.agent.save;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.agent.catalog.ChecksummedFiles;
import dev.assetmanagerd.agent.save.journal.SaveAncestry;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Each test begins with a VM that has one good snapshot of memory, state and disk. */
class HistoryRulesTest extends SaveFixture {

  @BeforeEach
  void pauseOnce() throws IOException {
    prepare("");

    pauseFull();
    assertThat(warnings(saveAfterRestart(paused()))).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"saved, ''", "state, ''", "saved, qemu 7.2", "state, firecracker 1.16"})
  void emptyMemoryOrStateIsRefusedForEveryMonitor(String file, String monitor) throws IOException {
    pauseFull();
    write(file, "");
    assertThatThrownBy(() -> saveOf(monitor, paused())).hasMessageContaining("0 bytes");
  }

  @Test
  void recordOfFormatLevelSevenStillNamesTheParent() throws IOException {
    DirectoryRecord record = Iterables.getOnlyElement(records.all());
    Files.delete(home.resolve("records").resolve(record.getIdentity()));
    try (VmFiles directory = placement.open(vm)) {
      records.put(record.toBuilder().setIdentity(directory.handle()).clearPublished().build());
      journal.discard(journal.pending().getFirst(), ended -> {});
      restart();
      records.sweep();
      assertThat(records.find(directory)).map(DirectoryRecord::getLast).hasValue(record.getLast());
    }
  }

  @Test
  void emptiedDirectoryStartsANewHistory() throws IOException {
    for (String name : List.of("saved", "state", "disk", "vmlinux", "set.json")) {
      Files.delete(vm.resolve(name));
    }
    pauseFull();
    assertThat(saveAfterRestart(paused()).getParent().getId()).isEmpty();
  }

  @Test
  void saveReadsNoHardLink() throws IOException {
    Files.createLink(home.resolve("other"), vm.resolve("state"));
    assertThatThrownBy(() -> save(paused())).hasMessageContaining("other hard links");
  }

  @Test
  void contradictoryRequestIsRejected() {
    assertThatThrownBy(() -> save(paused().addOmit("state")))
        .hasMessageContaining("is among the files");
    assertThatThrownBy(() -> save(paused().addFiles(file("state"))))
        .hasMessageContaining("INVALID_ARGUMENT");
  }

  @Test
  void fileThatChangesAfterItsValidationIsRejectedAndLeavesNothing() throws IOException {
    pauseFull();
    atAdmission =
        () -> assertThatCode(() -> write("disk", "the guest runs")).doesNotThrowAnyException();
    assertThatThrownBy(() -> save(paused())).hasMessageContaining("was not paused");
    assertThat(ChecksummedFiles.list(home.resolve("cache/pending"))).hasSize(1);
  }

  @Test
  void saveIsLostWithItsAncestorButNotWithItsDescendant() throws IOException {
    pauseFull();
    SaveEntry second = save(paused());
    pauseFull();
    SaveEntry third = save(paused());
    journal.markLost(second, "overtaken");
    SaveAncestry lineage = new SaveAncestry(journal);
    assertThat(lineage.lost(third)).hasValue("overtaken");
    assertThat(lineage.newest(journal.pendingOf("web"), GetSetResponse.getDefaultInstance()))
        .hasValue(journal.pending().getFirst());
  }

  @Test
  void callersSnapshotIsStoredOnlyIfItVouchesForIt() throws IOException {
    pauseFull();
    assertThatThrownBy(() -> save(paused().clearAssumeConsistent()))
        .hasMessageContainingAll("--socket", "--assume-consistent");
    assertThat(stored(save(paused()), "memory")).isEqualTo(pages("xxxxxxxx"));
  }

  @Test
  void holesInACallersMemoryAreZeros() throws IOException {
    pause(1);
    assertThat(stored(save(paused()), "memory")).isEqualTo(pages("\0x\0\0\0\0\0\0"));
  }

  @Test
  void saveWithStateDoesNotDropTheLastMemoryUnlessItOmitsIt() throws IOException {
    pauseFull();
    assertThatThrownBy(() -> save(paused().removeFiles(0)))
        .hasMessageContaining("lacks the VM's file \"memory\"");
    assertThat(names(save(paused().removeFiles(0).addOmit("memory")))).doesNotContain("memory");
  }
}
