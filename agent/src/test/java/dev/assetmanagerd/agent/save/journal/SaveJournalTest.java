package dev.assetmanagerd.agent.save.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.agent.catalog.ChecksummedFiles;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.set.v1.PendingSnapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** What a start makes of the entries and files that it finds. */
class SaveJournalTest extends JournalFixture {
  private void restartWithEmptyAgentDir() throws IOException {
    DurableFiles.deleteRecursively(temp.resolve("agent"));
    restart();
  }

  @ParameterizedTest
  @EnumSource(Harm.class)
  void eitherCopyOfAnEntryRestoresTheOther(Harm harm) throws IOException {
    journal.update(acceptFull(1), next -> next.setLeaseReleased(true));
    SaveEntry restored = file(1).entry().toBuilder().setRestored(true).build();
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
    SaveEntry discarded = acceptFull(1);
    SaveEntry durable = acceptFull(2);
    assertThat(file(1).files().retain() && file(2).files().retain()).isTrue();
    journal.end(discarded, ended -> ended.setDiscarded(true));
    journal.end(durable, ended -> ended.setDurable(Asset.getDefaultInstance()));
    restartWithEmptyAgentDir();
    assertThat(journal.pending()).isEmpty();
    assertThat(temp.resolve("cache/pending")).isEmptyDirectory();
  }

  @Test
  void endedSnapshotDoesNotComeBackWithTheFormerAgentDir() throws IOException {
    SaveEntry entry = acceptFull(1);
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
    SaveEntry full = acceptFull(1);
    restartWithOldEntry(acceptDiff(2, full.getContent()));
    restartWithOldEntry(full);
    restartWithEmptyAgentDir();
    assertResumes(1);
    assertResumes(2);
  }

  @Test
  void saveWhoseEntryCannotBeWrittenIsNotAcceptedByTheNextStart() throws IOException {
    Path obstacle = Files.createDirectories(temp.resolve("agent/snapshots/s1/obstacle"));
    assertThatThrownBy(() -> acceptFull(1)).isInstanceOf(IOException.class);
    assertThat(journal.all()).isEmpty();
    DurableFiles.deleteRecursively(obstacle.getParent());
    restart();
    assertThat(journal.all()).isEmpty();
    assertThat(temp.resolve("cache/pending")).isEmptyDirectory();
  }

  @Test
  void endedEntryCannotChangeAndFreesItsFiles() throws IOException {
    SaveEntry entry = acceptFull(1);
    assertThatThrownBy(() -> journal.begin("other", "s1")).hasMessageContaining("ALREADY_EXISTS");
    journal.end(entry, ended -> ended.setDurable(Asset.getDefaultInstance()));
    assertThat(journal.update(entry, next -> next.setDiscarded(true))).isFalse();
    assertThat(journal.ends()).isEqualTo(1);
    assertThat(temp.resolve("cache/pending")).isEmptyDirectory();
    restart();
    assertThat(journal.find("s1").orElseThrow().hasDurable()).isTrue();
    assertThat(acceptFull(2).getNumber()).isEqualTo(2);
  }

  @Test
  void trimForgetsOnlyOldEntriesThatNoPendingSaveOrReplayNeeds() throws IOException {
    SaveEntry parent = acceptFull(1);
    acceptDiff(2, parent.getContent());
    journal.end(parent, ended -> ended.setDurable(Asset.getDefaultInstance()));
    for (int number = 3; number <= 2052; number++) {
      Files.write(
          temp.resolve("agent/snapshots/s" + number),
          ChecksummedFiles.encode(
              draft(number)
                  .setNumber(number)
                  .setDiscarded(true)
                  .setCallerKey("key" + number)
                  .setAcceptedAt(0)
                  .build()));
    }
    restart();
    Instant withinTheHour = Instant.ofEpochSecond(3599);
    journal.trim(withinTheHour);
    assertThat(journal.withKey("key3", withinTheHour)).map(SaveEntry::getToken).contains("s3");
    assertThat(temp.resolve("agent/snapshots/s3")).exists();

    journal.trim(withinTheHour.plusSeconds(1));
    assertThat(journal.withKey("key3", withinTheHour.plusSeconds(1))).isEmpty();
    assertThat(journal.find("s3")).isEmpty();
    assertThat(temp.resolve("agent/snapshots/s3")).doesNotExist();
    assertThat(journal.find("s4").orElseThrow().hasContent()).isFalse();
    assertThat(journal.find("s1").orElseThrow().hasContent()).isTrue();
    assertResumes(2);
  }
}
