package dev.assetmanagerd.host.files;

import dev.assetmanagerd.call.CancellableBlobReads;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.VerifiedAttribute;
import dev.assetmanagerd.storage.file.FileVersion;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.stream.StreamDigester;
import io.grpc.Deadline;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.TimeUnit;

/**
 * Remembers which files of a store have been verified, so that they need not be read for each range
 * or each VM. Files that have changed since are read again. Thread-safe; blocks for I/O.
 */
final class VerifiedFiles {
  /** Takes a few MB. Forgotten files are read again. */
  private static final int MAX_REMEMBERED = 10_000;

  /** The request field that errors name: the asset's id. */
  private static final String FIELD = "id";

  private final Map<Sha256, Reading> verified =
      new LinkedHashMap<>(16, 0.75f, true) {
        private static final long serialVersionUID = 1L;

        @Override
        protected boolean removeEldestEntry(Map.Entry<Sha256, Reading> eldest) {
          return size() > MAX_REMEMBERED;
        }
      };

  /** The files that are being read now. The first caller reads, the others wait for its result. */
  private final ConcurrentMap<Reading, CompletableFuture<Boolean>> running =
      new ConcurrentHashMap<>();

  /** Inode and change time of the files that had wrong bytes. Any repair changes one of them. */
  private final Map<Stored, FileVersion> damaged = new ConcurrentHashMap<>();

  private record Stored(Path file, Sha256 digest) {}

  private final Opener opener;

  VerifiedFiles() {
    this(file -> SparseReader.open(file, 0));
  }

  /**
   * @param opener opens the files
   */
  VerifiedFiles(Opener opener) {
    this.opener = opener;
  }

  /** Opens a file for reading from its beginning. */
  interface Opener {
    ReadableByteChannel open(Path file) throws IOException;
  }

  private record Reading(Path file, Sha256 digest, String sparseDigest, FileVersion version) {}

  /**
   * Whether the bytes of the file have this digest. If several callers ask at once, one of them
   * reads the file and the others wait. If its call ends early, the next one reads.
   *
   * @param sparseDigest is compared instead, unless it is empty
   * @param timeout the longest time that this may take
   */
  boolean isRight(Path file, Sha256 digest, String sparseDigest, Duration timeout)
      throws IOException {
    Deadline deadline = Deadline.after(timeout.toNanos(), TimeUnit.NANOSECONDS);
    while (true) {
      Reading reading = new Reading(file, digest, sparseDigest, FileVersion.of(file));
      if (isRemembered(reading)) {
        return true;
      }
      CompletableFuture<Boolean> mine = new CompletableFuture<>();
      CompletableFuture<Boolean> first = running.putIfAbsent(reading, mine);
      if (first == null) {
        return readFor(mine, reading, deadline);
      }
      Optional<Boolean> found = await(first, reading, deadline);
      if (found.isPresent()) {
        return found.get();
      }
    }
  }

  /**
   * Like {@link #isRight}, but also relies on the verification of an upload or an earlier process.
   */
  boolean isUnchangedOrRight(Path file, Sha256 digest, String sparseDigest, Duration timeout)
      throws IOException {
    return VerifiedAttribute.isOn(file, digest, FileVersion.of(file))
        || isRight(file, digest, sparseDigest, timeout);
  }

  /** Makes the next {@link #isRight} read the file again. */
  void forget(Sha256 digest) {
    synchronized (verified) {
      verified.remove(digest);
    }
  }

  /** Whether a file had wrong bytes when it was last read, and has not changed since. */
  boolean isDamaged(Path file, Sha256 digest) throws IOException {
    Stored stored = new Stored(file, digest);
    FileVersion then = damaged.get(stored);
    if (then == null) {
      return false;
    }
    boolean unchanged = Files.exists(file) && then.equals(FileVersion.strict(file));
    if (!unchanged) {
      damaged.remove(stored, then);
    }
    return unchanged;
  }

  /**
   * Whether a file that should have this digest {@linkplain #isDamaged(Path, Sha256) is damaged}.
   */
  boolean isDamaged(String checksum) throws IOException {
    for (Stored stored : damaged.keySet()) {
      if (stored.digest().hex().equals(checksum) && isDamaged(stored.file(), stored.digest())) {
        return true;
      }
    }
    return false;
  }

  private boolean isRemembered(Reading reading) {
    synchronized (verified) {
      Reading last = verified.get(reading.digest());
      return last != null
          && last.version().equals(reading.version())
          && (last.sparseDigest().isEmpty() || last.sparseDigest().equals(reading.sparseDigest()));
    }
  }

  private boolean readFor(CompletableFuture<Boolean> all, Reading reading, Deadline deadline)
      throws IOException {
    try {
      // Another reader may have finished since this one checked.
      boolean right = isRemembered(reading) || isRightNow(reading, deadline);
      all.complete(right);
      return right;
    } catch (IOException e) {
      all.completeExceptionally(e);
      throw e;
    } finally {
      running.remove(reading, all);
      all.cancel(false); // no effect if it has a result
    }
  }

  private boolean isRightNow(Reading reading, Deadline deadline) throws IOException {
    long size = reading.version().size();
    FileVersion change = FileVersion.strict(reading.file());
    StreamDigester digest = StreamDigester.toVerify(reading.sparseDigest());
    long bytes;
    try (ReadableByteChannel channel = opener.open(reading.file())) {
      bytes = CancellableBlobReads.readUncut(FIELD, channel, size, deadline, digest);
    }
    if (bytes != size || !digest.finish().matches(reading.digest().hex(), reading.sparseDigest())) {
      if (damaged.size() < MAX_REMEMBERED) {
        damaged.put(new Stored(reading.file(), reading.digest()), change);
      }
      return false;
    }
    if (reading.version().equals(FileVersion.of(reading.file()))) {
      VerifiedAttribute.put(
          reading.file(), reading.digest(), size, reading.version().time().toInstant());
      synchronized (verified) {
        verified.put(reading.digest(), reading);
      }
    }
    return true;
  }

  /** Waits for the caller that reads. Returns empty if its call has ended early. */
  private static Optional<Boolean> await(
      CompletableFuture<Boolean> first, Reading reading, Deadline deadline) throws IOException {
    try {
      return Optional.of(
          CancellableBlobReads.await(first, FIELD, reading.version().size(), deadline));
    } catch (CancellationException e) {
      return Optional.empty();
    }
  }
}
