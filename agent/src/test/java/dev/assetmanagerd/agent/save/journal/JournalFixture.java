package dev.assetmanagerd.agent.save.journal;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.agent.catalog.ChecksummedFiles;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryRecords;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.PackResources;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.BlobCacheOptions;
import dev.assetmanagerd.storage.cache.BlobSource;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.cache.PinnedBlobs;
import dev.assetmanagerd.storage.file.FileModes;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.place.FilePlacer;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Clock;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** A journal with a real cache, and a directory in place of the cluster's store. */
public abstract class JournalFixture {
  static final int PAGE = 4096;
  static final String MEMORY = "memory";

  @TempDir Path temp;

  /** Each idle thread keeps its buffers, so a pool for each test would fill the heap. */
  private static final PackResources PACKS = new PackResources();

  @AutoClose BlobCache cache;
  SaveJournal journal;

  /** What can happen to a file without a change of its time. */
  enum Harm {
    FLIP,
    CUT,
    DELETE;

    void to(Path file) throws IOException {
      FileTime time = Files.getLastModifiedTime(file);
      byte[] bytes = Files.readAllBytes(file);
      bytes[bytes.length / 2] ^= 1;
      FileModes.setPermissions(file, "rw-------");
      Files.write(file, this == CUT ? Arrays.copyOf(bytes, bytes.length / 2) : bytes);
      Files.setLastModifiedTime(file, time);
      if (this == DELETE) {
        Files.delete(file);
      }
    }
  }

  @BeforeEach
  void openCacheAndJournal() throws IOException {
    cache = openCache(temp);
    Files.createDirectories(temp.resolve("store"));
    restart();
  }

  public static BlobCache openCache(Path temp) throws IOException {
    return BlobCache.open(
        BlobCacheOptions.of(temp.resolve("cache"), 1 << 30, 1, Duration.ofMinutes(1)),
        PinnedBlobs.NONE,
        new Scheduler());
  }

  void restart() throws IOException {
    journal =
        openJournal(
            temp,
            cache,
            new VmDirectoryRecords(
                temp.resolve("agent/directories"),
                new FilePlacer(List.of(temp), Clock.systemUTC())));
  }

  public static SaveJournal openJournal(Path temp, BlobCache cache, VmDirectoryRecords directories)
      throws IOException {
    AssetFiles files =
        new AssetFiles(
            cache,
            asset -> List.of(sourceOf(temp, asset)),
            asset -> List.of(),
            asset -> "",
            SignatureCheck.none(),
            PACKS);
    return new SaveJournal(
        new JournalFiles(temp.resolve("agent"), temp.resolve("cache")),
        new DurableSetFetcher(cache, new SetFiles(files), Duration.ofMinutes(1)),
        directories,
        FailPoints.off());
  }

  private static BlobSource sourceOf(Path temp, Asset asset) {
    return new BlobSource() {
      @Override
      public String name() {
        return "node";
      }

      @Override
      public ReadableByteChannel open(long offset, long length) throws IOException {
        return SparseReader.open(temp.resolve("store/" + asset.getId()), offset);
      }
    };
  }

  /** Eight random pages, of which only the first depends on the moment. */
  static byte[] memory(int moment) {
    byte[] bytes = new byte[8 * PAGE];
    new Random(0).nextBytes(bytes);
    bytes[0] = (byte) moment;
    return bytes;
  }

  /** Makes a durable set with the memory of moment 0, in the member "base". */
  KnownSet durable() throws IOException {
    Files.write(temp.resolve("store/base"), memory(0));
    String checksum = Manifests.checksum(ByteString.copyFrom(memory(0)));
    KnownSet.Builder set = KnownSet.newBuilder().setId("durable");
    set.addMembersBuilder().setId("base").setChecksum(checksum).setSizeBytes(8L * PAGE);
    set.getVariantBuilder()
        .addFilesBuilder()
        .setName(MEMORY)
        .setSizeBytes(8L * PAGE)
        .setAssetId("base")
        .setChecksum(checksum);
    return set.build();
  }

  /** The snapshot of a moment has "s" and that number as its id and its token. */
  static SaveEntry.Builder draft(int moment) {
    String id = "s" + moment;
    SaveEntry.Builder entry = SaveEntry.newBuilder().setToken(id);
    entry.getSetBuilder().setId(id);
    entry.getDirectoryBuilder().setIdentity("vm");
    entry
        .getContentBuilder()
        .setId(id)
        .setPublication(id)
        .getVariantBuilder()
        .addFilesBuilder()
        .setName(MEMORY)
        .setSizeBytes(8L * PAGE);
    return entry;
  }

  /** Copies a file, and accepts nothing yet. */
  PendingSaveFiles copy(int moment, Form form) throws IOException {
    PendingSaveFiles files = journal.begin("s" + moment, "s" + moment);
    byte[] bytes = form == Form.DIFF ? Arrays.copyOf(memory(moment), PAGE) : memory(moment);
    files.expect(MEMORY, form, SparseCrc.of(Files.write(files.path(MEMORY, form), bytes)));
    return files;
  }

  @CanIgnoreReturnValue
  SaveEntry acceptFull(int moment) throws IOException {
    return journal.accept(draft(moment).build(), copy(moment, Form.PLAIN));
  }

  @CanIgnoreReturnValue
  SaveEntry acceptDiff(int moment, KnownSet parent) throws IOException {
    return acceptLinked(
        draft(moment).putDiffs(MEMORY, JournalMessages.diff(List.of(new Data(0, PAGE))).build()),
        copy(moment, Form.DIFF),
        parent);
  }

  @CanIgnoreReturnValue
  SaveEntry acceptLinked(SaveEntry.Builder entry, PendingSaveFiles files, KnownSet parent)
      throws IOException {
    journal.saved().hold(parent, MEMORY).close();
    try (DiffParentFile old = journal.saved().asParent(parent, MEMORY, true).orElseThrow()) {
      link(old, entry, files);
    }
    return journal.accept(entry.setParent(parent).build(), files);
  }

  static void link(DiffParentFile old, SaveEntry.Builder entry, PendingSaveFiles files)
      throws IOException {
    old.linkInto(files, MEMORY);
    if (!old.packed()) {
      entry.putLinkedNanos(MEMORY, PendingSaveFiles.modifiedNanos(files.path(MEMORY, Form.LINK)));
    }
  }

  PendingSaveFile file(int moment) {
    SaveEntry entry = journal.pending("s" + moment).orElseThrow();
    return new PendingSaveFile(journal, entry, journal.files(entry).orElseThrow(), MEMORY);
  }

  void assertResumes(int moment) throws IOException {
    try (LocalBlob plain = file(moment).hold()) {
      assertThat(plain.path()).hasBinaryContent(memory(moment));
    }
  }

  /** Leaves an entry as older programs wrote it: once, and without checksums. */
  void restartWithOldEntry(SaveEntry entry) throws IOException {
    Files.write(
        temp.resolve("agent/snapshots/" + entry.getToken()),
        ChecksummedFiles.encode(entry.toBuilder().clearChecksums().clearLinked().build()));
    Files.delete(temp.resolve("cache/pending/" + entry.getToken() + "/entry"));
    restart();
  }

  /** Puts an entry into any state, such as one that only a cluster could bring about. */
  public static void change(
      SaveJournal journal, SaveEntry entry, Consumer<SaveEntry.Builder> change) throws IOException {
    SaveEntry.Builder changed = entry.toBuilder();
    change.accept(changed);
    if (SaveJournal.isPending(changed.build())) {
      journal.update(entry, change);
    } else {
      journal.end(entry, change);
    }
  }
}
