package dev.assetmanagerd.usage;

import dev.assetmanagerd.asset.FilesRegisteredByPath;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.blob.BlobSidecar;
import dev.assetmanagerd.storage.blob.InvalidLocationException;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the files that an asset needs, although their names do not tell its location: the targets
 * of symbolic links, and sidecars such as {@code x.metadata.json} for {@code x.ext4}. This looks at
 * every needed blob, so it waits for the first question. For one call; blocks.
 */
final class IndirectlyUsedFiles {
  private static final int PAGE = 256;

  private final RegistryAccess registry;
  private final BlobReader store;
  private final Runnable check;

  /** By the names that the files have in a listing. */
  private @Nullable Map<String, String> locations;

  /**
   * @param check throws if the search must stop
   */
  IndirectlyUsedFiles(RegistryAccess registry, BlobReader store, Runnable check) {
    this.registry = registry;
    this.store = store;
    this.check = check;
  }

  /** The location by which the registry needs a listed file. */
  Optional<String> locationOf(String listed) throws IOException {
    if (locations == null) {
      int rootDepth;
      try {
        // A listing follows no link, so the rest of the real path is the store's root.
        rootDepth =
            store
                .localFile(listed)
                .map(file -> file.getNameCount() - Path.of(listed).getNameCount())
                .orElse(0);
      } catch (NoSuchFileException | InvalidLocationException e) {
        return Optional.empty();
      }
      locations = search(rootDepth);
    }
    return Optional.ofNullable(locations.get(listed));
  }

  private Map<String, String> search(int rootDepth) throws IOException {
    Map<String, String> found = new HashMap<>();
    List<String> page = List.of();
    do {
      check.run();
      String after = page.isEmpty() ? "" : page.getLast();
      page = registry.readLocal(view -> view.store().neededLocationsAfter(after, PAGE));
      for (String location : page) {
        for (String file : filesOf(location)) {
          listedName(file, rootDepth)
              .filter(name -> !BlobSidecar.blobOf(name).equals(location))
              .ifPresent(name -> found.putIfAbsent(name, location));
        }
      }
    } while (page.size() == PAGE);
    return found;
  }

  private static List<String> filesOf(String location) {
    return FilesRegisteredByPath.isPath(location)
        ? Stream.concat(Stream.of(location), BlobSidecar.candidates(location).stream()).toList()
        : List.of(location);
  }

  private Optional<String> listedName(String location, int rootDepth) throws IOException {
    try {
      return Optional.of(
          store
              .localFile(location)
              .map(file -> file.subpath(rootDepth, file.getNameCount()).toString())
              .orElse(location));
    } catch (NoSuchFileException | InvalidLocationException e) {
      return Optional.empty();
    }
  }
}
