package dev.assetmanagerd.storage.cache;

import java.io.IOException;
import java.nio.file.Path;

/** A local copy of a blob, protected from eviction until closed. Closing twice does nothing. */
public interface LocalBlob extends AutoCloseable {
  /** Returns the complete, verified file. It must not be written to. */
  Path path();

  /** Whether the file was created only for this caller, who may therefore move it elsewhere. */
  default boolean isMovable() {
    return false;
  }

  /** Checks a file after its use. If this is false, hold it again to get a right one. */
  default boolean isIntact(boolean fromDrive) throws IOException {
    return true;
  }

  @Override
  void close();
}
