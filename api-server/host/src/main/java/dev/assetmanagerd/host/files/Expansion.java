package dev.assetmanagerd.host.files;

import com.google.common.collect.Lists;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.BadPackException;
import dev.assetmanagerd.packing.BadTableException;
import dev.assetmanagerd.packing.Layers;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.packing.PageScan;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.CacheRoom;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.cache.LocalBlobs;
import io.grpc.Context;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the plain bytes of one packed file, from as much as this host has already. For one thread.
 */
final class Expansion implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Expansion.class);
  private static final Executor FETCHERS = Threads.pool("layer-fetch-%d", 16);

  /**
   * @param crc empty if the file is a patched clone that was not read
   */
  record Expanded(Path path, OptionalInt crc) {}

  private final SetFiles stored;
  private final PageTables tables;
  private final CacheRoom room;
  private final SetFile file;
  private final List<Path> temporary = new ArrayList<>();

  /** From the top down. */
  private final List<Path> members = new ArrayList<>();

  Expansion(SetFiles stored, LocalBlobs cache, CacheRoom room, SetFile file) {
    this.stored = stored;
    this.tables = new PageTables(cache);
    this.room = room;
    this.file = file;
  }

  /**
   * Call this first. It makes links instead of holding the members, so that a small cache can evict
   * them for the file.
   */
  void fetch(Function<String, Asset> byChecksum, Duration timeout) throws IOException {
    AssetFiles files = stored.files();
    List<Asset> assets = Manifests.checksums(file).stream().map(byChecksum).toList();
    List<Asset> missing = assets.stream().filter(asset -> !files.needsNoFetch(asset)).toList();
    if (missing.size() > 1
        && room.hasPlentyFor(missing.stream().mapToLong(Asset::getSizeBytes).sum())) {
      // The largest first. The loop below joins these fetches, and reports their failures.
      for (Asset asset : Lists.reverse(missing.subList(1, missing.size()))) {
        var unused =
            Threads.submit(
                Context.current().fixedContextExecutor(FETCHERS),
                () -> {
                  if (!Context.current().isCancelled()) {
                    files.hold(asset, timeout).close();
                  }
                  return asset;
                });
      }
    }
    for (Asset asset : assets) {
      try (LocalBlob blob = files.hold(asset, timeout)) {
        Path link = newFile();
        Files.delete(link);
        members.add(
            files.isCached(asset)
                ? Files.createLink(link, blob.path())
                : Files.createSymbolicLink(link, blob.path()));
      }
    }
  }

  /** Returns a verified file, which the caller must move or delete. */
  Expanded write() throws IOException {
    Expanded result;
    if (Manifests.isLayered(file)) {
      Layers whole = Packs.open(file, members);
      Optional<Expanded> patched = Optional.empty();
      for (int above = 1; room.canClone() && patched.isEmpty() && above < members.size(); above++) {
        patched = tryPatch(above);
      }
      result = patched.isPresent() ? patched.get() : writeWhole(whole);
    } else {
      Path target = newFile();
      result = new Expanded(target, OptionalInt.of(Packs.expand(file, members, target)));
    }
    temporary.remove(result.path());
    return result;
  }

  /** With the file's own table, fingerprints verify the pages, and nothing is hashed. */
  private Expanded writeWhole(Layers whole) throws IOException {
    Path target = newFile();
    try (PageTables.Held own = tables.find(file).orElse(null)) {
      if (own != null) {
        return expand(new PageScan(whole, Optional.of(own.table()), Optional.empty()), target);
      }
    } catch (BadTableException e) {
      tables.discardIfDamaged(file);
    }
    return expand(new PageScan(whole, Optional.empty(), Optional.of(newFile())), target);
  }

  /** Clones the version beneath so many layers if the cache has it, and applies those. */
  private Optional<Expanded> tryPatch(int above) throws IOException {
    SetFile earlier = versionBeneath(above);
    try (HeldBlobs held = new HeldBlobs(tables.cache())) {
      LocalBlob plain = stored.cached(earlier).orElse(null);
      if (plain == null) {
        return Optional.empty();
      }
      held.add(new Sha256(SetFiles.plainName(earlier)), plain);
      Path clone = room.newClone(plain.path()).orElse(null);
      if (clone == null) {
        return Optional.empty();
      }
      temporary.add(clone);
      try (PageTables.Held known =
              tables.findOrBuild(earlier, Layers.of(plain.path()), held).orElse(null);
          PageTables.Held own = tables.find(file).orElse(null)) {
        if (known == null) {
          return Optional.empty();
        }
        List<Path> upper = members.subList(0, above);
        OptionalInt crc = OptionalInt.empty();
        if (!stored.staysUnread(file)) {
          crc = patchedCrc(held, upper);
          if (crc.isEmpty()) {
            return Optional.empty();
          }
        }
        PageScan changes =
            new PageScan(
                Layers.unchanged().withPacks(upper),
                Optional.of(known.table()),
                own == null ? Optional.of(newFile()) : Optional.empty());
        return Optional.of(new Expanded(expand(changes, clone).path(), crc));
      }
    } catch (BadTableException | BadPackException | NoSuchFileException e) {
      log.warn("{} cannot be made from an earlier version: {}", file.getName(), e.toString());
      tables.discardIfDamaged(earlier);
      return Optional.empty();
    }
  }

  /**
   * A small or copied file is checked before each use, which without a CRC means hashing all of it.
   * Empty if the earlier version is damaged; the caller verifies the layers.
   */
  private static OptionalInt patchedCrc(HeldBlobs earlier, List<Path> layers) throws IOException {
    int crc;
    try {
      crc = Layers.of(earlier.paths().get(0)).withPacks(layers).crc();
    } catch (IOException e) {
      if (earlier.areIntact()) {
        throw e;
      }
      return OptionalInt.empty();
    }
    return earlier.areIntact() ? OptionalInt.of(crc) : OptionalInt.empty();
  }

  private SetFile versionBeneath(int above) throws IOException {
    Pack pack = file.getPack();
    Path top = members.get(above);
    SetFile.Builder earlier =
        SetFile.newBuilder().setChecksum(Manifests.checksums(file).get(above));
    int layers = pack.getLayersCount() - above;
    if (layers < 0 && !pack.getBasePacked()) {
      return earlier.setSizeBytes(Files.size(top)).build();
    }
    earlier.mergeFrom(Packs.describe(top));
    if (layers >= 0 && Manifests.isLayered(earlier.build())) {
      earlier
          .getPackBuilder()
          .setBaseChecksum(pack.getBaseChecksum())
          .addAllLayers(pack.getLayersList().subList(0, layers));
    }
    return earlier.build();
  }

  private Expanded expand(PageScan scan, Path target) throws IOException {
    PageScan.Result result = scan.expand(file, target);
    if (result.table().isPresent()) {
      tables.add(file, result.table().get().path(), result.table().get().crc());
    }
    return new Expanded(target, result.crc());
  }

  private Path newFile() throws IOException {
    Path path = room.newFile();
    temporary.add(path);
    return path;
  }

  @Override
  public void close() {
    temporary.forEach(DurableFiles::discard);
  }
}
