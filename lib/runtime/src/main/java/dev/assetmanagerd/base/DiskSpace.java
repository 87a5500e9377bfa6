package dev.assetmanagerd.base;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A reservation of free space on a file system, for bytes that are not written yet. All
 * reservations of this process are counted in one ledger for each file system, so no two writers
 * count on the same space. A writer that does not know its size beforehand asks the same ledger as
 * it goes, through {@link DiskReserve}. Closing a reservation empties it. Thread-safe.
 */
public final class DiskSpace implements AutoCloseable {
  private static final long MAX_MARGIN_BYTES = 64 << 20;

  /** By device. */
  private static final Map<Object, Ledger> LEDGERS = new ConcurrentHashMap<>();

  private static final class Ledger {
    final AtomicInteger protectors = new AtomicInteger();

    @GuardedBy("this")
    long reservedBytes;
  }

  private final File place;
  private final Ledger ledger;

  @GuardedBy("ledger")
  private long bytes;

  private DiskSpace(File place, Ledger ledger) {
    this.place = place;
    this.ledger = ledger;
  }

  /** Returns an empty reservation on the file system of a path, which need not exist yet. */
  public static DiskSpace at(Path path) {
    Object device;
    try {
      device = Files.getAttribute(path, "unix:dev");
    } catch (IOException | UnsupportedOperationException e) {
      Path parent = path.toAbsolutePath().getParent();
      if (parent != null) {
        return at(parent);
      }
      device = path;
    }
    return new DiskSpace(path.toFile(), LEDGERS.computeIfAbsent(device, _ -> new Ledger()));
  }

  /**
   * Makes each {@link DiskReserve} here leave the margin for guests, until the result is closed.
   */
  public AutoCloseable protectGuests() {
    ledger.protectors.incrementAndGet();
    return ledger.protectors::decrementAndGet;
  }

  /** Whether guests or reservations depend on this file system's free space. */
  boolean isShared() {
    synchronized (ledger) {
      return ledger.protectors.get() > 0 || ledger.reservedBytes > 0;
    }
  }

  public boolean isOnDiskOf(DiskSpace other) {
    return ledger == other.ledger;
  }

  /** Returns the size of the file system; 0 if it does not tell. */
  public long totalBytes() {
    return place.getTotalSpace();
  }

  /** Returns the free space that the file system reports, whoever has reserved it. */
  public long freeBytes() {
    return place.getUsableSpace();
  }

  /**
   * Returns what the holder may write: the free space, without the other reservations, and without
   * a margin of 1 % or 64 MiB for the writes of running guests. It can be negative.
   */
  public long availableBytes() {
    synchronized (ledger) {
      return freeBytes()
          - (ledger.reservedBytes - bytes)
          - Math.min(MAX_MARGIN_BYTES, totalBytes() / 100);
    }
  }

  public boolean fits(long wanted) {
    return wanted <= 0 || wanted <= availableBytes();
  }

  /**
   * Sets the size of this reservation. Returns false, and changes nothing, if that does not fit.
   */
  public boolean tryResize(long wanted) {
    synchronized (ledger) {
      boolean fits = fits(wanted);
      if (fits) {
        add(wanted - bytes);
      }
      return fits;
    }
  }

  /**
   * Adds bytes without asking whether they fit, such as those that the holder is about to free. A
   * negative number returns bytes that have been written.
   */
  public void add(long more) {
    synchronized (ledger) {
      long change = Math.max(more, -bytes);
      bytes += change;
      ledger.reservedBytes += change;
    }
  }

  /**
   * Reserves the space for one write, first from this reservation and then from the free space.
   * Close the result once the bytes are written. Empty if they do not fit.
   */
  public Optional<DiskSpace> tryTake(long wanted) {
    synchronized (ledger) {
      return fits(wanted) ? Optional.of(take(wanted)) : Optional.empty();
    }
  }

  /** Like {@link #tryTake}, for a write that must be tried even if it may not fit. */
  public DiskSpace take(long wanted) {
    DiskSpace part = new DiskSpace(place, ledger);
    synchronized (ledger) {
      add(-Math.max(0, wanted));
      part.add(wanted);
    }
    return part;
  }

  @Override
  public void close() {
    add(-Long.MAX_VALUE);
  }
}
