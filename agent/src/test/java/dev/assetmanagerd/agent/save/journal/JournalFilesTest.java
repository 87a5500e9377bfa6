package dev.assetmanagerd.agent.save.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.agent.catalog.ChecksummedFiles;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.cache.LocalBlob;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** The copies of an entry stay truthful when writes fail, or files are misplaced. */
class JournalFilesTest extends JournalFixture {
  /** The write gets ENOSPC, and removes the link. */
  private void failNextWriteOfTheEntry() throws IOException {
    Files.createSymbolicLink(temp.resolve("agent/snapshots/s1.tmp"), Path.of("/dev/full"));
  }

  @Test
  void changeOnAFullDiskUsesTheReserveOrFails() throws IOException {
    SaveEntry entry = acceptFull(1);
    failNextWriteOfTheEntry();
    assertThat(journal.update(entry, next -> next.setLost("overtaken"))).isTrue();
    failNextWriteOfTheEntry();
    assertThatThrownBy(() -> journal.end(entry, ended -> ended.setDiscarded(true)))
        .isInstanceOf(IOException.class);
    restart();
    assertThat(file(1).entry().getLost()).isEqualTo("overtaken");
    assertResumes(1);
  }

  @Test
  void entryOfAFailedSaveIsRemovedEvenIfItIsAlreadyInPlace() throws IOException {
    // A write leaves this file if only its last flush fails.
    Files.write(
        Files.createDirectories(temp.resolve("agent/snapshots")).resolve("s1"),
        ChecksummedFiles.encode(draft(1).build()));
    failNextWriteOfTheEntry();
    assertThatThrownBy(() -> acceptFull(1)).isInstanceOf(IOException.class);
    restart();
    assertThat(journal.pending()).isEmpty();
  }

  @Test
  void endedEntryUnderTheNameOfAPendingSaveDoesNotDeleteIt() throws IOException {
    acceptFull(1);
    Files.write(
        temp.resolve("agent/snapshots/s1"),
        ChecksummedFiles.encode(draft(2).setDiscarded(true).build()));
    restart();
    assertResumes(1);
  }

  @Test
  void damagedEntryWithoutFilesIsReported() throws IOException {
    acceptFull(1);
    Harm.FLIP.to(temp.resolve("agent/snapshots/s1"));
    DurableFiles.deleteRecursively(temp.resolve("cache/pending"));
    restart();
    assertThat(journal.unknown().warnings()).singleElement().asString().contains("damaged", "s1");
  }

  @Test
  void endThatOnlyTheCacheHasRecordedIsCopiedToTheAgentDir() throws IOException {
    SaveEntry ended = acceptFull(1).toBuilder().setDiscarded(true).build();
    Path record = Files.createDirectories(temp.resolve("cache/ended")).resolve("s1");
    Files.write(record, ChecksummedFiles.encode(ended));
    restart();
    Files.delete(record);
    restart();
    assertThat(journal.all()).containsExactly(ended);
  }

  @Test
  void secondCopyOfAnEndedEntryIsDeletedIfItCannotBeRenamed() throws IOException {
    SaveEntry entry = acceptFull(1);
    try (LocalBlob held = file(1).hold()) {
      Files.createDirectory(held.path().resolveSibling("disposable"));
      journal.end(entry, ended -> ended.setDiscarded(true));
      assertThat(held.path().resolveSibling("entry")).doesNotExist();
      assertThat(held.path()).hasBinaryContent(memory(1));
    }
  }

  @Test
  void directoryRecordIsFlushedBeforeTheEntryDropsItsCopy() throws IOException {
    SaveEntry entry = acceptFull(1);
    List<Path> flushed = new CopyOnWriteArrayList<>();
    Consumer<Path> watcher = flushed::add;
    DurableFiles.WATCHERS.add(watcher);
    try {
      journal.end(entry, ended -> ended.setDurable(Asset.getDefaultInstance()));
    } finally {
      DurableFiles.WATCHERS.remove(watcher);
    }
    assertThat(flushed)
        .containsSubsequence(temp.resolve("agent/directories/vm"), temp.resolve("agent/snapshots"));
  }

  @Test
  void temporaryReadErrorDoesNotCountAsDamage() {
    IOException temporary = new IOException("Too many open files");
    assertThatThrownBy(() ->
            PendingSaveFiles.holds(() -> {
              throw temporary;
            }))
        .isSameAs(temporary);
  }
}
