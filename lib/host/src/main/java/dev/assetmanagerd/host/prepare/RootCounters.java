package dev.assetmanagerd.host.prepare;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import com.google.common.primitives.Longs;
import dev.assetmanagerd.storage.file.StaleNfsHandleRetry.IoCall;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;

/**
 * Keeps the number of a list's prepares at the PREPARE_ROOTS, next to the directories: in an
 * extended attribute, or in a hidden file if a root cannot have one. A list with a lower number has
 * missed some of them: it was restored from a backup, or its last writes were lost.
 *
 * @param file of the list; a node and an agent can share the roots
 */
record RootCounters(Path file, List<Path> roots) {
  /** Returns false if a root of the directory can have neither. */
  boolean put(String listId, Path directory, long count) {
    byte[] value = Longs.toByteArray(count);
    for (Path root : roots.stream().filter(directory::startsWith).toList()) {
      try {
        Files.setAttribute(root, "user:" + name(listId), value);
      } catch (IOException | UnsupportedOperationException _) {
        try {
          Files.write(root.resolve("." + name(listId)), value, CREATE, WRITE, NOFOLLOW_LINKS);
        } catch (IOException _) {
          return false;
        }
      }
    }
    return true;
  }

  boolean exceed(String listId, long count) {
    String name = name(listId);
    return roots.stream()
        .anyMatch(root ->
            read(() -> (byte[]) Files.getAttribute(root, "user:" + name)) > count
                || read(() -> Files.readAllBytes(root.resolve("." + name))) > count);
  }

  private static long read(IoCall<byte[]> counter) {
    try {
      return Longs.fromByteArray(counter.run());
    } catch (IOException | UnsupportedOperationException | IllegalArgumentException _) {
      return 0; // there is none
    }
  }

  private String name(String listId) {
    return "assetmanagerd." + UUID.nameUUIDFromBytes((file + " " + listId).getBytes(UTF_8));
  }
}
