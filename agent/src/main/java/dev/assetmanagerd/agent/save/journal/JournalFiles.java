package dev.assetmanagerd.agent.save.journal;

import dev.assetmanagerd.agent.catalog.ChecksummedFiles;
import dev.assetmanagerd.agent.save.inventory.DiffRangeCodec;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.storage.file.Preallocation;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the journal's entries on disk. A pending entry has a second copy beside its save's files,
 * and either copy restores the other. The journal's lock guards all writes.
 */
public final class JournalFiles {
  private static final Logger log = LoggerFactory.getLogger(JournalFiles.class);
  private static final String COPY = "entry";
  private static final long RESERVE_BYTES = 1 << 20;

  private final Path root;
  private final Path filesRoot;

  /**
   * Records how restored entries ended, because the old AGENT_DIR, where they are still pending,
   * may be mounted again.
   */
  private final Path endedRoot;

  /** Keeps space for changes of entries, and is deleted when a change fails. */
  private final Path reserve;

  public JournalFiles(Path agentDirectory, Path cacheDirectory) {
    this.root = agentDirectory.resolve("snapshots");
    this.reserve = agentDirectory.resolve("snapshots.reserve");
    this.filesRoot = cacheDirectory.resolve("pending");
    this.endedRoot = cacheDirectory.resolve("ended");
  }

  Path referencesRoot() {
    return filesRoot.resolveSibling("references");
  }

  Path directoryOf(String token) {
    return filesRoot.resolve(token);
  }

  /**
   * Reads all entries, and repairs their copies. It deletes only the files of saves that certainly
   * have ended or were never accepted.
   *
   * @param unknown gets all that no entry explains
   */
  List<SaveEntry> recover(OrphanedSaveFiles unknown) throws IOException {
    Map<String, SaveEntry> entries = new HashMap<>();
    List<Path> damaged = new ArrayList<>();
    for (Path file : ChecksummedFiles.list(root)) {
      String token = String.valueOf(file.getFileName());
      if (token.endsWith(".tmp")) {
        DurableFiles.discard(file);
      } else {
        read(file, token)
            .ifPresentOrElse(
                entry -> entries.put(token, withRecordedEnd(entry)), () -> damaged.add(file));
      }
    }
    List<SaveEntry> copies = new ArrayList<>();
    for (Path directory : ChecksummedFiles.list(filesRoot)) {
      String token = String.valueOf(directory.getFileName());
      SaveEntry entry = entries.get(token);
      Optional<SaveEntry> copy = read(directory.resolve(COPY), token);
      if (entry == null ? isDisposable(directory) : !SaveJournal.isPending(entry)) {
        log.info("deleting {}, whose save has ended or was never accepted", directory);
        PendingSaveFiles.delete(directory);
      } else if (entry == null) {
        copy.ifPresentOrElse(copies::add, () -> unknown.addFiles(directory));
      } else if (!copy.equals(Optional.of(entry))) {
        tryWrite(directory.resolve(COPY), entry);
      }
    }
    restore(copies, entries);
    damaged.stream()
        .filter(file -> !entries.containsKey(String.valueOf(file.getFileName())))
        .forEach(unknown::addEntry);
    return List.copyOf(entries.values());
  }

  private SaveEntry withRecordedEnd(SaveEntry entry) {
    String token = entry.getToken();
    Optional<SaveEntry> ended =
        SaveJournal.isPending(entry)
            ? read(endedRoot.resolve(token), token)
                .map(end -> end.toBuilder().setNumber(entry.getNumber()).build())
            : Optional.empty();
    ended.ifPresent(end -> tryWrite(root.resolve(token), end));
    return ended.orElse(entry);
  }

  private static boolean isDisposable(Path directory) {
    String[] names = directory.toFile().list();
    return names != null
        && !Files.isSymbolicLink(directory)
        && (names.length == 0 || Files.exists(PendingSaveFiles.disposableMark(directory)));
  }

  private void restore(List<SaveEntry> copies, Map<String, SaveEntry> entries) {
    // Saves that were accepted with another AGENT_DIR may have the numbers of this one.
    NavigableSet<Long> numbers = new TreeSet<>();
    entries.values().forEach(entry -> numbers.add(entry.getNumber()));
    boolean renumber = false;
    copies.sort(Comparator.comparingLong(SaveEntry::getNumber));
    for (SaveEntry copy : copies) {
      renumber |= numbers.contains(copy.getNumber());
      SaveEntry entry =
          copy.toBuilder()
              .setNumber(renumber ? numbers.last() + 1 : copy.getNumber())
              .setRestored(true)
              .build();
      Path directory = directoryOf(entry.getToken());
      log.warn(
          "the entry of the pending save {} is restored from {}",
          entry.getSet().getId(),
          directory);
      numbers.add(entry.getNumber());
      entries.put(entry.getToken(), entry);
      tryWrite(root.resolve(entry.getToken()), entry);
      tryWrite(directory.resolve(COPY), entry);
    }
  }

  private static Optional<SaveEntry> read(Path file, String token) {
    try {
      return Optional.of(DiffRangeCodec.compact(SaveEntry.parseFrom(ChecksummedFiles.read(file))))
          .filter(entry -> entry.getToken().equals(token));
    } catch (IOException e) {
      if (Files.exists(file)) {
        log.error("cannot read the entry of a save: {}", e.toString());
      }
      return Optional.empty();
    }
  }

  /** Makes the directory for a save that is not accepted yet. */
  public Path begin(String token) throws IOException {
    ChecksummedFiles.createDirectory(filesRoot);
    Path directory = Files.createDirectory(directoryOf(token));
    Files.createFile(PendingSaveFiles.disposableMark(directory));
    return directory;
  }

  /** Writes both copies of a new entry, or none. */
  public void add(SaveEntry entry) throws IOException {
    Path directory = directoryOf(entry.getToken());
    Path mark = PendingSaveFiles.disposableMark(directory);
    byte[] bytes = encode(entry);
    try {
      ChecksummedFiles.createDirectory(root);
      if (!Preallocation.tryAllocate(reserve, RESERVE_BYTES + 2L * bytes.length)) {
        throw noSpace(root);
      }
      // One rename adds the copy and removes the mark.
      DurableFiles.syncFile(Files.write(mark, bytes));
      DurableFiles.move(mark, directory.resolve(COPY));
      DurableFiles.write(root.resolve(entry.getToken()), bytes);
    } catch (IOException e) {
      DurableFiles.deleteAfter(e, root.resolve(entry.getToken()));
      markDisposable(directory);
      throw e;
    }
  }

  public static StatusRuntimeException noSpace(Path directory) {
    return ErrorReason.HOST_FULL.error(
        "files: the disk that holds " + directory + " has no room to finish the snapshot's upload");
  }

  /** Replaces an entry. The copy in AGENT_DIR decides, so only that one must be written. */
  void replace(SaveEntry entry) throws IOException {
    Path file = root.resolve(entry.getToken());
    try {
      write(file, entry);
    } catch (IOException e) {
      if (!Files.deleteIfExists(reserve)) {
        throw e;
      }
      DurableFiles.syncDirectory(DurableFiles.directoryOf(reserve)); // frees its blocks
      write(file, entry);
    }
    Path directory = directoryOf(entry.getToken());
    if (!SaveJournal.isPending(entry)) {
      if (entry.getRestored()) {
        tryWrite(endedRoot.resolve(entry.getToken()), entry);
      }
      markDisposable(directory);
    } else if (Files.exists(directory)) {
      tryWrite(directory.resolve(COPY), entry);
    }
  }

  void forget(String token) {
    DurableFiles.discard(root.resolve(token));
    DurableFiles.discard(endedRoot.resolve(token));
  }

  /** A prepare may keep the files for a while, and their entry must not come back from there. */
  private static void markDisposable(Path directory) {
    try {
      if (Files.exists(directory.resolve(COPY))) {
        DurableFiles.move(directory.resolve(COPY), PendingSaveFiles.disposableMark(directory));
      }
    } catch (IOException e) {
      log.warn("cannot mark {} as ended: {}", directory, e.toString());
      DurableFiles.discard(directory.resolve(COPY));
    }
  }

  private static void tryWrite(Path file, SaveEntry entry) {
    try {
      write(file, entry);
    } catch (IOException e) {
      log.warn(
          "the entry of save {} has only one current copy: {}",
          entry.getSet().getId(),
          e.toString());
    }
  }

  private static void write(Path file, SaveEntry entry) throws IOException {
    ChecksummedFiles.createDirectory(DurableFiles.directoryOf(file));
    DurableFiles.write(file, encode(entry));
  }

  private static byte[] encode(SaveEntry entry) {
    return ChecksummedFiles.encode(entry);
  }
}
