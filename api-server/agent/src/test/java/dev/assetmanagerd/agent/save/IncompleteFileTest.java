package dev.assetmanagerd.agent.save;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.agent.save.journal.JournalFixture;
import dev.assetmanagerd.api.v1.Asset;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A truncated file, or a diff without its flag, must not pass for a complete file. */
class IncompleteFileTest extends SaveFixture {
  @Test
  void holesAreComparedByPositionAndNotByAmount() throws IOException {
    pause(0, 1, 2, 3);
    publish(request());
    pause(0, 1, 2, 3);
    assertThat(doubts(request())).isEmpty();
    pause(4, 5, 6, 7);
    assertThatThrownBy(() -> publish(request())).hasMessageContaining("set diff");
  }

  @Test
  void holesAreNeverTrustedIfTheCacheLacksTheParent() throws IOException {
    pause(0, 1, 2, 3);
    JournalFixture.change(
        journal,
        publish(request()),
        entry ->
            entry
                .setDurable(Asset.getDefaultInstance())
                .getContentBuilder()
                .getVariantBuilder()
                .getFilesBuilder(0)
                .setChecksum("a".repeat(64))
                .getPackBuilder()
                .setSparseDigest("b".repeat(64))
                .setDataBytes(4L * PAGE));
    pause(4);
    assertThatThrownBy(() -> publish(request())).hasMessageContaining("set diff");
    pause(4, 5, 6, 7);
    assertThat(doubts(request())).containsExactly("memory");
  }

  @ParameterizedTest
  @CsvSource({"'', blob, true", "qemu, blob, false", "qemu, memory, true"})
  void anyFileMayBeADiffButWithQemuOnlyTheMemory(String vmm, String name, boolean doubtful)
      throws IOException {
    var call = request().setMonitor(vmm).setFiles(0, file(name).setSource("saved"));
    pauseFull();
    publish(call);
    pause(1);
    assertThat(doubts(call).contains(name)).isEqualTo(doubtful);
  }

  @Test
  void doubtOutlastsAnotherSnapshotWithTheSameHoles() throws IOException {
    pauseFull();
    publish(request());
    for (int i = 0; i < 2; i++) {
      pause(0, 1, 2, 3);
      assertThat(doubts(request())).containsExactly("memory");
    }
  }

  @Test
  void doubtOutlastsARepetitionWithTheSameTruncatedMemory() throws IOException {
    pauseFull();
    publish(request());
    pauseFull();
    write("saved", "truncated");
    publish(request());
    assertThat(doubts(request())).containsExactly("memory");
  }

  @Test
  void doubtAboutAnEmptiedDiskLastsWhileItIsEmpty() throws IOException {
    pauseFull();
    publish(request());
    for (int i = 0; i < 2; i++) {
      pauseFull();
      write("disk", "");
      assertThat(doubts(request())).containsExactly("disk");
    }
  }

  @Test
  void emptySharedFileOfFirecrackerIsRejectedWhateverItsName() throws IOException {
    pauseFull();
    write("saved", "");
    var call = request().setMonitor(FIRECRACKER);
    call.getFilesBuilder(0).setName("guest");
    assertThatThrownBy(() -> publish(call)).hasMessageContaining("\"guest\" has 0 bytes");
  }
}
