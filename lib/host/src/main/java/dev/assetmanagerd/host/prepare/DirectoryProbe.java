package dev.assetmanagerd.host.prepare;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.collect.Iterables;
import com.google.common.hash.Hashing;
import dev.assetmanagerd.storage.file.IoRunner;
import dev.assetmanagerd.storage.file.StaleNfsHandleRetry.IoCall;
import dev.assetmanagerd.storage.nfs.MountTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Looks at prepared directories, whose file systems may hang. Every answer leaves out the paths
 * that could not be checked in time. For one thread.
 */
final class DirectoryProbe {
  private static final Logger log = LoggerFactory.getLogger(DirectoryProbe.class);

  /** Few enough for a slow file server to answer within the time limit. */
  private static final int PATHS_PER_STEP = 100;

  private final IoRunner io;
  private boolean failing;

  DirectoryProbe(IoRunner io) {
    this.io = io;
  }

  /** Empty if the step fails or hangs. It may then still be running. */
  <T> Optional<T> run(IoCall<T> step) {
    try {
      T result = io.run("check them", step);
      failing = false;
      return Optional.of(result);
    } catch (IOException e) {
      if (!failing) {
        log.warn("all prepared directories count as existing for now: {}", e.getMessage());
      }
      failing = true;
      return Optional.empty();
    }
  }

  List<String> existing(Collection<String> paths) {
    return filter(paths, Files::exists);
  }

  List<String> absent(Collection<String> paths) {
    return filter(paths, Files::notExists);
  }

  /**
   * Of absent directories, those whose parent leads to an existing one, and so is no empty mount
   * point.
   */
  List<String> besideExisting(Collection<String> absent, List<String> existing) {
    List<Path> others = existing.stream().map(Path::of).toList();
    return filter(
        absent,
        directory -> {
          Path rest = directory;
          while (Files.notExists(rest, LinkOption.NOFOLLOW_LINKS) && rest.getParent() != null) {
            rest = rest.getParent();
          }
          Path deepest = rest;
          return others.stream().anyMatch(other -> other.startsWith(deepest));
        });
  }

  private List<String> filter(Collection<String> paths, Predicate<Path> test) {
    List<String> found = new ArrayList<>();
    for (List<String> part : Iterables.partition(paths, PATHS_PER_STEP)) {
      run(() -> part.stream().filter(path -> test.test(Path.of(path))).toList())
          .ifPresent(found::addAll);
    }
    return found;
  }

  /** A hash of each path's {@linkplain MountTable#locate location}, in their order. */
  Map<String, Long> locations(Collection<String> paths) {
    Map<String, Long> found = new LinkedHashMap<>();
    for (List<String> part : Iterables.partition(paths, PATHS_PER_STEP)) {
      run(() -> locate(part)).ifPresent(found::putAll);
    }
    return found;
  }

  private static Map<String, Long> locate(List<String> paths) throws IOException {
    MountTable mounts = MountTable.readIfPresent();
    Map<String, Long> found = new LinkedHashMap<>();
    for (String path : paths) {
      String location = mounts.locate(Path.of(path));
      found.put(path, Hashing.farmHashFingerprint64().hashString(location, UTF_8).asLong());
    }
    return found;
  }
}
