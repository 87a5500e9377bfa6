package dev.assetmanagerd.setup.node;

import dev.assetmanagerd.config.NodeConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** Notices the database of a single-node daemon, which a node does not read by itself. */
public final class OldDatabaseDetector {
  private OldDatabaseDetector() {}

  /** Returns a sentence with the command that imports the database; empty if there is none. */
  public static Optional<String> notice(NodeConfig config) {
    NodeConfig.OldDaemon old = config.storage().oldDaemon();
    return Files.isRegularFile(old.database())
        ? Optional.of(
            ("%s has data of a single-node daemon; to import them, run on that host:"
                    + " assetmanagerd import %s --old-storage-path %s")
                .formatted(old.database(), quoted(old.database()), quoted(old.files())))
        : Optional.empty();
  }

  private static String quoted(Path path) {
    String text = path.toString();
    return text.matches("[\\w./-]+") ? text : "'" + text.replace("'", "'\\''") + "'";
  }
}
