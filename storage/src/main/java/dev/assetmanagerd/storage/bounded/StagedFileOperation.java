package dev.assetmanagerd.storage.bounded;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.file.IoRunner;
import dev.assetmanagerd.storage.file.StaleNfsHandleRetry.IoAction;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A file system operation that consumes a staged file. The file is deleted even if the operation
 * never runs.
 */
record StagedFileOperation(IoRunner steps, Path staged) {
  void run(String what, IoAction action) throws IOException {
    AtomicBoolean begun = new AtomicBoolean();
    try {
      steps.runAction(
          what,
          () -> {
            begun.set(true);
            try {
              action.run();
            } finally {
              // Normally the action has consumed the file, and this does nothing.
              DurableFiles.discard(staged);
            }
          });
    } finally {
      if (!begun.get()) {
        steps.cleanUp("delete " + staged, () -> Files.deleteIfExists(staged));
      }
    }
  }
}
