package dev.assetmanagerd.agent.snapshot;

import com.google.common.base.Ascii;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.agent.catalog.CheckedFiles;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.storage.cache.CacheRoom;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.place.DiffCopy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files of a pending snapshot. They include hard links to all that it takes from its parent, so
 * it needs neither the cluster nor the rest of the cache. Thread-safe.
 */
final class PendingFiles {
  private static final Logger log = LoggerFactory.getLogger(PendingFiles.class);

  /** The forms in which a file of the set can be here. */
  enum Form {
    PLAIN,
    DIFF,
    /** The parent's file: an inherited one, or what a diff is merged onto. */
    LINK,
    MERGING,
    PACK
  }

  /** Gets the bytes of a link from elsewhere. */
  interface Original {
    LocalBlob hold() throws IOException;
  }

  final CacheRoom room;
  private final Path directory;
  private final AtomicInteger holders = new AtomicInteger(1);

  PendingFiles(Path directory, CacheRoom room) {
    this.directory = directory;
    this.room = room;
  }

  Path directory() {
    return directory;
  }

  Path path(String name, Form form) {
    return directory.resolve(
        Manifests.checksum(ByteString.copyFromUtf8(name)) + "." + Ascii.toLowerCase(form.name()));
  }

  static long modifiedNanos(Path file) throws IOException {
    return Files.getLastModifiedTime(file).to(TimeUnit.NANOSECONDS);
  }

  /** Returns the plain bytes of a file; empty if the snapshot has ended. Merges a diff first. */
  Optional<LocalBlob> hold(Publication entry, String name, Original original) throws IOException {
    if (!retain()) {
      return Optional.empty();
    }
    try {
      if (entry.containsDiffs(name)) {
        merge(entry, name, original);
      } else if (entry.containsLinkedNanos(name)) {
        return Optional.of(linked(entry, name, original));
      }
      return Optional.of(held(path(name, Form.PLAIN).toRealPath()));
    } catch (NoSuchFileException e) {
      throw ApiErrors.dataLoss(
          "somebody has deleted the file " + ApiErrors.quoted(name) + " from " + directory);
    } finally {
      release();
    }
  }

  DiffCopy diff(Publication entry, String name) {
    return new DiffCopy(
        path(name, Form.DIFF),
        KnownSets.ranges(entry.getDiffsOrThrow(name)),
        KnownSets.file(entry.getContent(), name).orElseThrow().getSizeBytes());
  }

  /** Whether nobody has written to the file that the snapshot has a link to. */
  boolean isIntact(Publication entry, String name) throws IOException {
    return modifiedNanos(path(name, Form.LINK)) == entry.getLinkedNanosOrThrow(name);
  }

  private LocalBlob linked(Publication entry, String name, Original original) throws IOException {
    return isIntact(entry, name) ? held(path(name, Form.LINK)) : original.hold();
  }

  private synchronized void merge(Publication entry, String name, Original original)
      throws IOException {
    if (Files.exists(path(name, Form.PLAIN))) {
      return;
    }
    Path merging = path(name, Form.MERGING);
    Files.deleteIfExists(merging);
    try (LocalBlob base = linked(entry, name, original)) {
      long before = modifiedNanos(base.path());
      room.freeDisk(SparseFiles.dataBytes(base.path()));
      diff(entry, name).merge(base.path(), merging);
      if (before != modifiedNanos(base.path())) {
        throw new IOException("somebody has written to the parent's " + name);
      }
      DurableFiles.syncFile(merging);
      DurableFiles.move(merging, path(name, Form.PLAIN));
    } finally {
      DurableFiles.discard(merging);
    }

    recount();
  }

  /** Gives the room the size of the files. Links count no more than those in jails do. */
  synchronized void recount() throws IOException {
    long bytes = 0;
    for (Path file : CheckedFiles.list(directory)) {
      bytes += file.toString().endsWith(".link") ? 0 : SparseFiles.dataBytes(file);
    }
    room.resize(bytes);
  }

  private LocalBlob held(Path file) {
    holders.incrementAndGet();
    AtomicBoolean closed = new AtomicBoolean();
    return new LocalBlob() {
      @Override
      public Path path() {
        return file;
      }

      @Override
      public void close() {
        if (!closed.getAndSet(true)) {
          release();
        }
      }
    };
  }

  /** Keeps the files until {@link #release}. Returns false if they are gone. */
  boolean retain() {
    return holders.getAndUpdate(count -> count == 0 ? 0 : count + 1) > 0;
  }

  /** Their creator holds the files, too. The last holder deletes them. */
  void release() {
    if (holders.decrementAndGet() == 0) {
      try (room) {
        DurableFiles.deleteRecursively(directory);
      } catch (IOException e) {
        log.warn("cannot delete {}: {}", directory, e.toString());
      }
    }
  }
}
