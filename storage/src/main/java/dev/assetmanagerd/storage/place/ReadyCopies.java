package dev.assetmanagerd.storage.place;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.file.Reflink;
import dev.assetmanagerd.storage.file.SparseFiles;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies of large files that wait to be moved into a VM's directory, for file systems without
 * reflinks. They are in a {@linkplain CopyDirectory directory} of each root, so moving one takes no
 * time, whatever its size.
 *
 * <p>All large copies are made here, on threads of their own. If a caller gives up, its copy is
 * finished, and the next caller gets it. Each copy is given away once.
 *
 * <p>A copy is checked against its checksum before it waits for a VM. A VM that already waits for
 * it gets it without that check, like any file that it copies itself. A copy is valid only as long
 * as the file that it was made from is unchanged.
 *
 * <p>Thread-safe; blocks for I/O.
 */
public final class ReadyCopies implements AutoCloseable {
  /** Less data than this is copied at once, because that takes no longer than a few flushes. */
  public static final long LARGE_BYTES = 16 << 20;

  private static final Logger log = LoggerFactory.getLogger(ReadyCopies.class);
  private static final int THREADS = 4;
  private static final int IDLE_SECONDS = 30;
  private static final long LOOK_MILLIS = 100;
  private static final int HASH_BYTES = 256 << 10;
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(2);

  private final AllowedRoots roots;
  private final Reflink reflink;
  private final ExecutorService threads;

  private final Map<Path, CopyDirectory> directories = new ConcurrentHashMap<>();

  @GuardedBy("this")
  private final List<Making> making = new ArrayList<>();

  /** A copy that is being made. The flags change under the lock of its {@link ReadyCopies}. */
  private static final class Making {
    final CopyDirectory directory;
    final PlacementSource.OfFile source;

    /** Whether it was begun before any VM asked for it. */
    final boolean ahead;

    final CompletableFuture<Boolean> done = new CompletableFuture<>();
    volatile boolean claimed;
    volatile boolean cancelled;
    volatile long nanosLeft;

    Making(CopyDirectory directory, PlacementSource.OfFile source, boolean ahead) {
      this.directory = directory;
      this.source = source;
      this.ahead = ahead;
    }

    boolean isOf(CopyDirectory wantedDirectory, PlacementSource.OfFile wantedSource) {
      return directory == wantedDirectory && source.equals(wantedSource);
    }
  }

  /**
   * A copy that waits for a VM.
   *
   * @param content name of its content
   * @param since when it was finished
   */
  public record Ready(Path file, String content, Instant since) {}

  /**
   * @param allowedRoots the same as those of the {@link Placement}
   */
  public ReadyCopies(List<Path> allowedRoots) {
    this(allowedRoots, Reflink.ofPlatform(), threads());
  }

  /**
   * @param threads make the copies; ended by {@link #close}
   */
  ReadyCopies(List<Path> allowedRoots, Reflink reflink, ExecutorService threads) {
    this.reflink = reflink;
    this.roots = new AllowedRoots(allowedRoots);
    this.threads = threads;
  }

  private static ExecutorService threads() {
    ThreadPoolExecutor pool =
        new ThreadPoolExecutor(
            THREADS,
            THREADS,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            task -> {
              Thread thread = new Thread(task, "image-copier");
              thread.setDaemon(true);
              return thread;
            });
    pool.allowCoreThreadTimeOut(true);
    return pool;
  }

  /** Finds the copies of an earlier process, and deletes those that it left unfinished. */
  public void start() {
    for (Path root : roots.all()) {
      if (CopyDirectory.isIn(root)) {
        try {
          var unused = directoryOf(root);
        } catch (IOException e) {
          log.warn("No copies can be kept in {}: {}", root, e.toString());
        }
      }
    }
  }

  CopyDirectory directoryOf(Path target) throws IOException {
    Path root = roots.rootOf(target);
    synchronized (root) { // a disk that hangs holds up no other root
      CopyDirectory directory = directories.get(root);
      if (directory != null && directory.isGone()) {
        directories.remove(root);
        directory.close();
        directory = null;
      }
      if (directory == null) {
        directory = CopyDirectory.open(root);
        directories.put(root, directory);
      }
      return directory;
    }
  }

  private List<CopyDirectory> directories() {
    return List.copyOf(directories.values());
  }

  static boolean isLarge(PlacementSource.OfFile source) throws IOException {
    return !source.content().isEmpty() && SparseFiles.dataBytes(source.path()) >= LARGE_BYTES;
  }

  /**
   * Waits until one more copy of each source is finished. The copying goes on if the caller gives
   * up.
   */
  void awaitOneMore(
      CopyDirectory directory, List<PlacementSource.OfFile> sources, BooleanSupplier awaited)
      throws IOException {
    await(sources.stream().map(source -> claim(directory, source)).toList(), awaited);
  }

  /** Returns a copy in the making that nobody else waits for. */
  private synchronized Making claim(CopyDirectory directory, PlacementSource.OfFile source) {
    Making copy =
        unclaimed(directory, source).findFirst().orElseGet(() -> begin(directory, source, false));
    copy.claimed = true;
    return copy;
  }

  @GuardedBy("this")
  private Stream<Making> unclaimed(CopyDirectory directory, PlacementSource.OfFile source) {
    return making.stream().filter(copy -> !copy.claimed && copy.isOf(directory, source));
  }

  private synchronized Making begin(
      CopyDirectory directory, PlacementSource.OfFile source, boolean ahead) {
    Making copy = new Making(directory, source, ahead);
    threads.execute(() -> make(copy));
    making.add(copy);
    return copy;
  }

  private void make(Making copy) {
    try {
      if (!copy.cancelled && isWanted(copy)) {
        addWithRoom(copy);
      }
      ended(copy);
      copy.done.complete(true);
    } catch (CancellationException e) {
      copy.done.complete(true);
    } catch (IOException | RuntimeException | Error e) {
      ended(copy);
      copy.done.completeExceptionally(e);
    }
  }

  /** Only a copy that a VM has asked for may take the space of other copies. */
  private static void addWithRoom(Making copy) throws IOException {
    try {
      add(copy);
    } catch (IOException e) {
      if ((copy.ahead && !copy.claimed) || !copy.directory.makeRoomAfter(e)) {
        throw e;
      }
      add(copy);
    }
  }

  private static void add(Making copy) throws IOException {
    long begin = System.nanoTime();
    copy.directory.add(
        copy.source,
        done -> {
          stopIfCancelled(copy);
          copy.nanosLeft = (long) ((System.nanoTime() - begin) * (1 - done) / done);
        },
        file -> verify(copy, file));
  }

  /** Checks a copy against its checksum. Returns false as soon as a VM waits for it. */
  private static boolean verify(Making copy, Path file) throws IOException {
    Hashing.Digester digest = Hashing.newDigester();
    ByteBuffer buffer = ByteBuffer.allocate(HASH_BYTES);
    try (FileChannel bytes = FileChannel.open(file)) {
      while (bytes.read(buffer.clear()) >= 0) {
        stopIfCancelled(copy);
        if (copy.claimed) {
          return false;
        }
        digest.update(buffer.flip());
      }
    }
    if (!digest.finish().hex().equals(copy.source.content())) {
      throw new PlacementException(
          PlacementException.Reason.SOURCE_CHANGED,
          copy.source.path(),
          "a copy of it does not have its checksum",
          null);
    }
    return true;
  }

  private static void stopIfCancelled(Making copy) {
    if (copy.cancelled) {
      throw new CancellationException();
    }
  }

  /** Stops a copy, unless a VM waits for it. Returns whether it stops. */
  @CanIgnoreReturnValue
  private synchronized boolean cancel(Making copy) {
    if (!copy.claimed) {
      copy.cancelled = true;
      making.remove(copy);
    }
    return copy.cancelled;
  }

  /** Callers who gave up must not fill the disk. One copy is always made for their next call. */
  private boolean isWanted(Making copy) throws IOException {
    synchronized (this) {
      if (copy.claimed) {
        return true;
      }
    }
    return copy.directory.count(copy.source) == 0
        || copy.directory.hasRoomAhead(SparseFiles.dataBytes(copy.source.path()));
  }

  /** Estimates when the copies of these contents that are being made will be finished. */
  public synchronized Duration timeLeft(Collection<String> contents) {
    return Duration.ofNanos(
        making.stream()
            .filter(copy -> contents.contains(copy.source.content()))
            .mapToLong(copy -> copy.nanosLeft)
            .max()
            .orElse(0));
  }

  private synchronized void ended(Making copy) {
    making.remove(copy);
  }

  private void await(List<Making> copies, BooleanSupplier awaited) throws IOException {
    try {
      for (Making copy : copies) {
        await(copy, awaited);
      }
    } finally {
      synchronized (this) {
        copies.forEach(copy -> copy.claimed = false);
      }
    }
  }

  private static void await(Making copy, BooleanSupplier awaited) throws IOException {
    try {
      boolean done = false;
      while (!done) {
        try {
          done = copy.done.get(LOOK_MILLIS, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
          if (!awaited.getAsBoolean()) {
            throw new InterruptedIOException("the caller gave up; the next one gets the copy");
          }
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while a file was copied");
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException io ? io : new IOException(e.getCause());
    }
  }

  /** Returns the root above a VM's directory. */
  public Path rootOf(Path target) throws PlacementException {
    return roots.rootOf(target.normalize());
  }

  /** Returns the roots that exist. */
  public List<Path> roots() {
    return roots.all().stream().filter(Files::isDirectory).toList();
  }

  /**
   * Makes copies until this many are ready, and blocks meanwhile. Makes none if the file is small
   * or can be cloned, or if the disk has no room for them.
   *
   * @param target a root or a directory below it; VMs below that root get the copies
   */
  public void keep(int count, Path target, PlacementSource.OfFile source) throws IOException {
    keep(count, target, source, () -> true);
  }

  /**
   * Like {@link #keep(int, Path, PlacementSource.OfFile)}.
   *
   * @param wanted polled several times a second; the copying stops when it returns false
   * @throws PlacementException with {@code SOURCE_CHANGED} if a copy has the wrong checksum
   */
  public void keep(int count, Path target, PlacementSource.OfFile source, BooleanSupplier wanted)
      throws IOException {
    if (!isLarge(source)) {
      return;
    }
    CopyDirectory directory = directoryOf(target.normalize());
    if ((Files.exists(target) && !directory.isOnDiskOf(target))
        || directory.canClone(reflink, source.path())) {
      return;
    }
    long bytes = SparseFiles.dataBytes(source.path());
    directory.deleteStale();
    // Copies may disappear as fast as they are made, so one call makes a limited number.
    for (int made = 0;
        made < count && wanted.getAsBoolean() && directory.hasRoomAhead(bytes);
        made++) {
      Making copy;
      int ready = directory.count(source);
      synchronized (this) {
        if (ready + unclaimed(directory, source).count() >= count) {
          return;
        }
        copy = begin(directory, source, true);
      }
      await(
          copy,
          () -> {
            if (!wanted.getAsBoolean()) {
              cancel(copy);
            }
            return true;
          });
      if (copy.cancelled) {
        return;
      }
    }
  }

  /** Returns the number of copies that VMs can get of a file. */
  public int count(PlacementSource.OfFile source) {
    int count = 0;
    for (CopyDirectory directory : directories()) {
      try {
        count += directory.isGone() ? 0 : directory.count(source);
      } catch (IOException e) {
        log.debug("Cannot count the copies of {}: {}", source.path(), e.toString());
      }
    }
    return count;
  }

  /** Deletes the copies that have changed, and those whose blob is gone or was replaced. */
  public void deleteStale() {
    for (CopyDirectory directory : directories()) {
      try {
        if (!directory.isGone()) {
          directory.deleteStale();
        }
      } catch (IOException e) {
        log.warn("Cannot check the copies of images: {}", e.toString());
      }
    }
  }

  /** Returns the number of copies that requests wait for now. */
  public synchronized int waiting() {
    return (int) making.stream().filter(copy -> copy.claimed).count();
  }

  /** Returns all finished copies, the oldest first. */
  public List<Ready> all() {
    List<Ready> all = new ArrayList<>();
    for (CopyDirectory directory : directories()) {
      all.addAll(all(directory));
    }
    all.sort(Comparator.comparing(Ready::since));
    return all;
  }

  private static List<Ready> all(CopyDirectory directory) {
    try {
      return directory.isGone() ? List.of() : directory.all();
    } catch (IOException e) {
      log.warn("Cannot list the copies of images: {}", e.toString());
      return List.of();
    }
  }

  /** Deletes a copy, unless a VM has got it meanwhile. */
  public void delete(Ready copy) {
    CopyDirectory.delete(copy.file());
  }

  /**
   * Deletes copies from disks that are nearly full, the oldest first.
   *
   * @param before later ones stay, because a caller may be about to repeat its call
   */
  public void giveWay(Instant before) {
    for (CopyDirectory directory : directories()) {
      for (Ready copy :
          all(directory).stream().sorted(Comparator.comparing(Ready::since)).toList()) {
        try {
          if (copy.since().isBefore(before) && directory.isShort(0)) {
            log.info("{} is deleted, because its disk is nearly full", copy.file());
            delete(copy);
          }
        } catch (IOException e) {
          log.warn("Cannot tell how full the disk of {} is: {}", copy.file(), e.toString());
        }
      }
    }
  }

  /**
   * Deletes the copies on the disk of a directory, and stops those that are made ahead there.
   *
   * @return whether that frees space
   */
  public boolean deleteOnDiskOf(Path other) {
    boolean freed = false;
    for (CopyDirectory directory : directories()) {
      try {
        if (!directory.isGone() && directory.isOnDiskOf(other)) {
          List<Making> stopped = cancelAhead(directory);
          long limit = System.nanoTime() + STOP_TIMEOUT.toNanos();
          for (Making copy : stopped) {
            awaitEnd(copy, limit);
          }
          freed |= directory.deleteAll() || !stopped.isEmpty();
        }
      } catch (IOException e) {
        log.warn("Cannot delete the copies on the disk of {}: {}", other, e.toString());
      }
    }
    return freed;
  }

  private synchronized List<Making> cancelAhead(CopyDirectory directory) {
    return List.copyOf(making).stream()
        .filter(copy -> copy.ahead && copy.directory == directory && cancel(copy))
        .toList();
  }

  /** Waits until a cancelled copy has deleted its file. */
  private static void awaitEnd(Making copy, long limitNanos) {
    try {
      await(copy, () -> limitNanos - System.nanoTime() > 0);
    } catch (IOException e) {
      log.debug("A cancelled copy did not end in order: {}", e.toString());
    }
  }

  /** Ends unfinished copies. */
  @Override
  public void close() {
    threads.shutdownNow();
    directories().forEach(CopyDirectory::close);
  }
}
