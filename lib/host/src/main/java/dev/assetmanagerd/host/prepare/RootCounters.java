package dev.assetmanagerd.host.prepare;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.primitives.Longs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the number of a list's prepares in an extended attribute of the PREPARE_ROOTS, next to the
 * directories. A list with a lower number has missed some of them: it was restored from a backup,
 * or its last writes were lost.
 *
 * @param file of the list; a node and an agent can share the roots
 */
record RootCounters(Path file, List<Path> roots) {
  private static final Logger log = LoggerFactory.getLogger(RootCounters.class);

  /** Does nothing if the directory's root cannot have the attribute. */
  void put(String listId, Path directory, long count) {
    for (Path root : roots.stream().filter(directory::startsWith).toList()) {
      try {
        Files.setAttribute(root, attribute(listId), Longs.toByteArray(count));
      } catch (IOException | UnsupportedOperationException e) {
        log.debug("cannot count the prepares in {}: {}", root, e.toString());
      }
    }
  }

  boolean exceed(String listId, long count) {
    return roots.stream().anyMatch(root -> read(root, listId) > count);
  }

  private long read(Path root, String listId) {
    try {
      return Longs.fromByteArray((byte[]) Files.getAttribute(root, attribute(listId)));
    } catch (IOException | UnsupportedOperationException | IllegalArgumentException _) {
      return 0; // it has none
    }
  }

  private String attribute(String listId) {
    return "user:assetmanagerd." + UUID.nameUUIDFromBytes((file + " " + listId).getBytes(UTF_8));
  }
}
