package dev.assetmanagerd.agent.save.journal;

import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry.Checksum;
import dev.assetmanagerd.storage.cache.LocalBlob;
import java.io.IOException;
import java.util.Optional;

/**
 * Finds a set's file, in a pending save or else in the cache or the cluster. Thread-safe; blocks.
 */
public record SavedFileLocator(SaveJournal journal, DurableSetFetcher durableSets) {
  /** What the plain bytes of a set's file must match, if that is known. */
  public Optional<Checksum> checksum(KnownSet set, String name) {
    return pendingFile(set, name)
        .flatMap(file -> file.files().checksum(name, file.isInherited() ? Form.LINK : Form.PLAIN))
        .or(() ->
            JournalMessages.file(journal.current(set), name)
                .flatMap(file -> durableSets.checksum(journal.current(set), file)));
  }

  /** Empty unless the set is a pending save. */
  public Optional<PendingSaveFile> pendingFile(KnownSet set, String name) {
    return journal
        .find(set.getPublication())
        .filter(SaveJournal::isPending)
        .flatMap(entry ->
            journal.files(entry).map(own -> new PendingSaveFile(journal, entry, own, name)));
  }

  /**
   * Returns a set's file if this host has it. A paused VM waits, so nothing is hashed for a file
   * that the store has, too.
   *
   * @param checked whether to read the file of a pending save, for a caller that relies on its
   *     bytes
   */
  public Optional<DiffParentFile> asParent(KnownSet set, String name, boolean checked)
      throws IOException {
    return locate(
        set,
        name,
        file -> file.asParent(checked),
        stored -> durableSets.asParent(stored, JournalMessages.file(stored, name).orElseThrow()));
  }

  /** Whether the store has a set's file, or will get it. Reads what only this host has of it. */
  public boolean isRestorable(KnownSet set, String name) throws IOException {
    return locate(
        set, name, PendingSaveFile::isRestorable, stored -> checksum(set, name).isPresent());
  }

  /** Returns the plain bytes of a set's file, from wherever they are. */
  public LocalBlob hold(KnownSet set, String name) throws IOException {
    return locate(set, name, PendingSaveFile::hold, stored -> durableSets.hold(stored, name));
  }

  private interface Use<A, R> {
    R apply(A argument) throws IOException;
  }

  /** A save can become durable at any time, so its files are retained while they are used. */
  private <R> R locate(
      KnownSet set, String name, Use<PendingSaveFile, R> ifPending, Use<KnownSet, R> ifDurable)
      throws IOException {
    PendingSaveFile file = pendingFile(set, name).orElse(null);
    if (file == null || !file.files().retain()) {
      return ifDurable.apply(journal.current(set));
    }
    try {
      return ifPending.apply(file);
    } finally {
      file.files().release();
    }
  }
}
