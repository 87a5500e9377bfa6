package dev.assetmanagerd.agent.snapshot.journal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.agent.snapshot.journal.PendingFiles.Form;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.set.v1.PendingSnapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** What a start makes of the entries and files that it finds. */
class SnapshotJournalTest extends JournalFixture {
  private void restartWithEmptyAgentDir() throws IOException {
    DurableFiles.deleteRecursively(temp.resolve("agent"));
    restart();
  }

  @ParameterizedTest
  @EnumSource(Harm.class)
  void eitherCopyOfAnEntryRestoresTheOther(Harm harm) throws IOException {
    journal.update(acceptFull(1), next -> next.setLeaseReleased(true));
    Publication restored = file(1).entry().toBuilder().setRestored(true).build();
    for (String copy :
        List.of("agent/snapshots/s1", "cache/pending/s1/entry", "agent/snapshots/s1")) {
      harm.to(temp.resolve(copy));
      restart();
      assertThat(journal.pending()).containsExactly(restored);
      assertThat(journal.unknown().warnings()).isEmpty();
    }
    assertResumes(1);
  }

  @Test
  void snapshotsKeepTheirOrderWhenAgentDirGoesAndComesBack() throws IOException {
    acceptFull(1);
    journal.end(acceptFull(2), ended -> ended.setDiscarded(true));
    Files.move(temp.resolve("agent"), temp.resolve("away"));
    restart();
    acceptFull(3);
    acceptFull(4);
    DurableFiles.deleteRecursively(temp.resolve("agent"));
    Files.move(temp.resolve("away"), temp.resolve("agent"));
    restart();
    assertThat(journal.pending())
        .extracting(entry -> entry.getToken() + "=" + entry.getNumber())
        .containsExactly("s1=1", "s3=3", "s4=4");
  }

  @Test
  void endedSnapshotsDoNotComeBackFromFilesThatAPrepareHeld() throws IOException {
    Publication discarded = acceptFull(1);
    Publication durable = acceptFull(2);
    assertThat(file(1).files().retain() && file(2).files().retain()).isTrue();
    journal.end(discarded, ended -> ended.setDiscarded(true));
    journal.end(durable, ended -> ended.setDurable(Asset.getDefaultInstance()));
    restartWithEmptyAgentDir();
    assertThat(journal.pending()).isEmpty();
    assertThat(temp.resolve("cache/pending")).isEmptyDirectory();
  }

  @Test
  void endedSnapshotDoesNotComeBackWithTheFormerAgentDir() throws IOException {
    Publication entry = acceptFull(1);
    Files.move(temp.resolve("agent"), temp.resolve("away"));
    restart();
    journal.end(entry, ended -> ended.setDurable(Asset.getDefaultInstance()));
    DurableFiles.deleteRecursively(temp.resolve("agent"));
    Files.move(temp.resolve("away"), temp.resolve("agent"));
    restart();
    assertThat(journal.latest("s1").orElseThrow().hasDurable()).isTrue();
  }

  @Test
  void copyThatWasNeverAcceptedIsDeleted() throws IOException {
    Path directory = copy(1, Form.PLAIN).directory();
    restart();
    assertThat(directory).doesNotExist();
  }

  @Test
  void filesWithoutAnEntryStayListedUntilTheyAreDiscarded() throws IOException {
    acceptFull(1);
    Path memory = file(1).path(Form.PLAIN);
    Harm.FLIP.to(temp.resolve("agent/snapshots/s1"));
    Harm.DELETE.to(temp.resolve("cache/pending/s1/entry"));
    Files.write(temp.resolve("cache/pending/stray file"), memory(2));
    restart();
    assertThat(memory).hasBinaryContent(memory(1));
    assertThat(journal.unknown().list())
        .allMatch(files -> files.getHeldBytes() == 8L * PAGE)
        .extracting(PendingSnapshot::getId)
        .containsExactly("s1", "stray file");
    assertThat(journal.unknown().discard("..")).isFalse();
    assertThat(journal.unknown().discard("s1") && journal.unknown().discard("stray file")).isTrue();
    restart();
    assertThat(journal.unknown().warnings()).isEmpty();
    assertThat(temp.resolve("cache/pending")).isEmptyDirectory();
  }

  @Test
  void entriesOfOlderProgramsResumeAndGetTheirSecondCopy() throws IOException {
    Publication full = acceptFull(1);
    restartWithOldEntry(acceptDiff(2, full.getContent()));
    restartWithOldEntry(full);
    restartWithEmptyAgentDir();
    assertResumes(1);
    assertResumes(2);
  }
}
