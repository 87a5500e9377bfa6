package dev.assetmanagerd.server;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import dev.assetmanagerd.process.RecentLogBuffer;
import java.util.List;
import org.slf4j.LoggerFactory;

/** Collects the log as the product formats it. Tests that use it must be {@code @Isolated}. */
final class LogCapture {
  private LogCapture() {}

  /** Collects all levels, until the servers are closed. */
  static RecentLogBuffer start(Servers servers) {
    for (String name : List.of("dev.assetmanagerd", "audit")) {
      Logger logger = (Logger) LoggerFactory.getLogger(name);
      Level before = logger.getLevel();
      logger.setLevel(Level.DEBUG);
      servers.add(() -> logger.setLevel(before));
    }
    return servers.add(RecentLogBuffer.start());
  }
}
