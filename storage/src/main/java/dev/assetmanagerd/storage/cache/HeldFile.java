package dev.assetmanagerd.storage.cache;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicBoolean;

/** A file whose keeper checks it on request, and releases it once. Thread-safe. */
public record HeldFile(
    Path path, boolean isMovable, Check intact, Runnable release, AtomicBoolean closed)
    implements LocalBlob {
  public interface Check {
    boolean passes(boolean fromDrive) throws IOException;
  }

  public HeldFile(Path path, Check intact, Runnable release) {
    this(path, /* isMovable= */ false, intact, release, new AtomicBoolean());
  }

  @Override
  public boolean isIntact(boolean fromDrive) throws IOException {
    return intact.passes(fromDrive);
  }

  @Override
  public void close() {
    if (!closed.getAndSet(true)) {
      release.run();
    }
  }
}
