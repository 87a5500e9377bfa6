package dev.assetmanagerd.clustertests.observe;

import dev.assetmanagerd.api.v1.Asset;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Compares the blobs in a quiet store with the assets that refer to them. */
public final class StoreAudit {
  private StoreAudit() {}

  /**
   * Looks for blobs without an asset, assets without a blob, and unfinished uploads.
   *
   * @param store directory of the store
   * @param assets all assets, in any state
   * @return the problems; empty if there are none
   */
  public static List<String> check(Path store, Collection<Asset> assets) {
    try {
      return check(new FileStore(store), assets);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Checks any store. */
  public static List<String> check(StoreView store, Collection<Asset> assets) throws IOException {
    Set<String> referenced =
        assets.stream().map(Asset::getLocation).collect(Collectors.toCollection(TreeSet::new));
    List<String> wrong = new ArrayList<>();
    store.unfinished().forEach(left -> wrong.add("left over from an upload: " + left));
    Set<String> stored = new TreeSet<>(store.blobs());
    for (String blob : stored) {
      if (!referenced.contains(blob)) {
        wrong.add("no asset refers to the blob " + blob);
      }
    }
    for (Asset asset : assets) {
      if (!stored.contains(asset.getLocation())) {
        wrong.add("missing is the blob of " + asset.getId() + ", " + asset.getLocation());
      }
    }
    return wrong;
  }

  /**
   * Returns the paths of all files but the notes, relative to the store. Skips files that are
   * deleted meanwhile.
   */
  public static List<String> files(Path store) {
    List<String> files = new ArrayList<>();
    try {
      Files.walkFileTree(
          store,
          new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
              if (attributes.isRegularFile()) {
                files.add(store.relativize(file).toString());
              }
              return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException e) throws IOException {
              if (e instanceof NoSuchFileException && !file.equals(store)) {
                return FileVisitResult.CONTINUE;
              }
              throw e;
            }
          });
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return files.stream().filter(file -> !file.startsWith(".notes/")).sorted().toList();
  }
}
