package dev.assetmanagerd.storage.file;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * An exclusive file lock, both within and across processes. It is released when the process dies.
 */
public final class LockFile implements AutoCloseable {
  /**
   * The files that this process has locked. Opening and closing one again would release its lock.
   */
  private static final Set<Path> HELD = ConcurrentHashMap.newKeySet();

  private final Path path;
  private final FileChannel channel;

  private LockFile(Path path, FileChannel channel) {
    this.path = path;
    this.channel = channel;
  }

  /** Locks the file {@code lock} in a directory; empty if this process or another one holds it. */
  public static Optional<LockFile> tryIn(Path directory) throws IOException {
    Path path = directory.toRealPath().resolve("lock");
    if (!HELD.add(path)) {
      return Optional.empty();
    }
    LockFile lock;
    try {
      lock =
          new LockFile(
              path, FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE));
    } catch (IOException e) {
      HELD.remove(path);
      throw e;
    }
    boolean locked = false;
    try {
      locked = lock.channel.tryLock() != null;
      return locked ? Optional.of(lock) : Optional.empty();
    } finally {
      if (!locked) {
        lock.close();
      }
    }
  }

  /** Returns the lock file's path. Do not open it, because closing it would release the lock. */
  public Path path() {
    return path;
  }

  /** Whether the lock has not been closed. */
  public boolean isHeld() {
    return channel.isOpen();
  }

  @Override
  public synchronized void close() throws IOException {
    if (isHeld()) {
      try {
        channel.close();
      } finally {
        HELD.remove(path);
      }
    }
  }
}
