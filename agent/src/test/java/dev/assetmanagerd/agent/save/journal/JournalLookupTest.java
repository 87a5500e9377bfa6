package dev.assetmanagerd.agent.save.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.agent.catalog.ChecksummedFiles;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.SparseCrc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import org.junit.jupiter.api.Test;

/** Waits, discards and diffs act on what the journal returns, so it must not confuse saves. */
class JournalLookupTest extends JournalFixture {
  private SaveEntry acceptOfVm(int moment, String vm) throws IOException {
    SaveEntry.Builder entry = draft(moment);
    entry.getSetBuilder().getVmBuilder().setName(vm);
    return journal.accept(entry.build(), copy(moment, Form.PLAIN));
  }

  @Test
  void saveIsFoundOnlyByItsOwnIdAndVm() throws IOException {
    SaveEntry web = acceptOfVm(1, "web");
    SaveEntry db = acceptOfVm(2, "db");
    assertThat(journal.latest("s1")).contains(web);
    assertThat(journal.pendingOf("db")).containsExactly(db);
  }

  @Test
  void discardedSaveIsNotPendingEvenBeforeItsFilesAreReleased() throws IOException {
    journal.update(acceptFull(1), entry -> entry.setDiscarded(true));
    assertThat(journal.pending()).isEmpty();
  }

  @Test
  void onlyOneOfTwoConcurrentSavesGetsAnId() throws IOException {
    PendingSaveFiles slower = journal.begin("other", "s1");
    acceptFull(1);
    assertThatThrownBy(() -> journal.accept(draft(1).setToken("other").build(), slower))
        .hasMessageContaining("ALREADY_EXISTS");
  }

  @Test
  void checksumOfAPendingDiffIsThatOfItsMergedBytes() throws IOException {
    KnownSet set = acceptDiff(1, durable()).getContent();
    try (LocalBlob merged = journal.saved().hold(set, MEMORY)) {
      assertThat(journal.saved().checksum(set, MEMORY))
          .contains(PendingSaveFiles.checksumOf(SparseCrc.of(merged.path())));
    }
  }

  @Test
  void trimKeepsTheParentOfADirectorysNextDiff() throws IOException {
    SaveEntry.Builder last = draft(1);
    last.getDirectoryBuilder().setLast(last.getContent());
    journal.end(
        journal.accept(last.build(), copy(1, Form.PLAIN)),
        ended -> ended.setDurable(Asset.getDefaultInstance()));
    for (int number = 2; number < 260; number++) {
      Files.write(
          temp.resolve("agent/snapshots/s" + number),
          ChecksummedFiles.encode(draft(number).setNumber(number).setDiscarded(true).build()));
    }
    restart();
    journal.trim(Instant.EPOCH);
    assertThat(journal.find("s1").orElseThrow().hasContent()).isTrue();
    assertThat(journal.find("s2").orElseThrow().hasContent()).isFalse();
  }

  @Test
  void deletedFilesCannotBeRetained() throws IOException {
    PendingSaveFiles files = copy(1, Form.PLAIN);
    files.release();
    assertThat(files.retain()).isFalse();
  }

  @Test
  void inheritedFileThatWasModifiedIsNotOfferedAsAParent() throws IOException {
    acceptLinked(draft(0).setContent(durable()), journal.begin("s0", "s0"), durable());
    Files.setLastModifiedTime(file(0).path(Form.LINK), FileTime.from(Instant.EPOCH));
    assertThat(file(0).asParent(true)).isEmpty();
  }
}
