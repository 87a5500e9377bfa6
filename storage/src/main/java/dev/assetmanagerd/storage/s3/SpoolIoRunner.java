package dev.assetmanagerd.storage.s3;

import dev.assetmanagerd.storage.cache.CacheDiskException;
import dev.assetmanagerd.storage.file.IoRunner;
import dev.assetmanagerd.storage.file.StaleNfsHandleRetry.IoAction;
import dev.assetmanagerd.storage.file.StaleNfsHandleRetry.IoCall;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.function.Consumer;

/**
 * Runs an upload's file system calls in the local spool directory. Recreates the directory if it
 * was deleted with the cache, and reports errors as failures of the local disk rather than the
 * bucket.
 */
record SpoolIoRunner(Path directory) implements IoRunner {
  @Override
  public <T> T run(String what, IoCall<T> step, Consumer<? super T> late) throws IOException {
    try {
      try {
        return step.run();
      } catch (NoSuchFileException e) {
        Files.createDirectories(directory);
        return step.run();
      }
    } catch (IOException e) {
      throw new CacheDiskException("cannot " + what + " in the spool directory: " + e, e);
    }
  }

  @Override
  public void cleanUp(String what, IoAction step) {
    DIRECT.cleanUp(what, step);
  }

  @Override
  public long maxUnflushedBytes() {
    return DIRECT.maxUnflushedBytes();
  }

  @Override
  public boolean keepsFiles() {
    return false;
  }
}
