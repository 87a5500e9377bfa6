package dev.assetmanagerd.host.files;

import com.google.common.util.concurrent.Striped;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.BadPackException;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.CacheFullException;
import dev.assetmanagerd.storage.cache.CacheRoom;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.cache.LocalBlobs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;

/**
 * Provides the files of sets on this host. It expands packs into the cache. Thread-safe; blocks.
 */
public record SetFiles(AssetFiles files) {

  private static final Striped<Lock> EXPANDING = Striped.lazyWeakLock(4096);

  /** The name of an expanded file in the cache. It covers all that the manifest claims. */
  public static Sha256 nameOf(SetFile file) {
    Pack pack = file.getPack();
    return Sha256.madeUp(
        List.of(
                file.getChecksum(),
                file.getSizeBytes(),
                pack.getSparseDigest(),
                pack.getBaseChecksum(),
                pack.getBasePacked())
            .toString());
  }

  public boolean isExpanded(SetFile file) {
    return file.hasPack() && files.cache().filter(cache -> cache.has(nameOf(file))).isPresent();
  }

  /**
   * Sets a damaged copy aside. The VM's next snapshot would take over a bad bit, and replace the
   * good one.
   */
  public void checkBeforeResume(SetFile file) throws IOException {
    if (file.getSecret() && !file.getChecksum().isEmpty() && files.cache().isPresent()) {
      files.cache().get().glance(file.hasPack() ? nameOf(file) : new Sha256(file.getChecksum()));
    }
  }

  /** Returns the plain bytes of a file if the cache has them. */
  public Optional<LocalBlob> cached(SetFile file) throws IOException {
    Optional<LocalBlobs> cache = files.cache();
    return cache.isEmpty() || file.getChecksum().isEmpty()
        ? Optional.empty()
        : cache
            .get()
            .holdCached(
                file.hasPack() ? nameOf(file) : new Sha256(file.getChecksum()),
                file.getSizeBytes());
  }

  /**
   * Returns the plain bytes of a file. An expansion goes on if the caller gives up.
   *
   * @param members finds a member by its checksum
   */
  public LocalBlob hold(SetFile file, Function<String, Asset> members, Duration timeout)
      throws IOException {
    return hold(file, members, timeout, false);
  }

  /**
   * The same.
   *
   * @param movable whether a new expansion is the caller's to move away. If it does not, the file
   *     joins the cache when it is closed
   */
  public LocalBlob hold(
      SetFile file, Function<String, Asset> members, Duration timeout, boolean movable)
      throws IOException {
    if (!file.hasPack()) {
      return files.hold(members.apply(file.getChecksum()), timeout);
    }
    Lock lock = movable ? new ReentrantLock() : EXPANDING.get(nameOf(file));
    lock.lock();
    try {
      Optional<LocalBlob> cached = cached(file);
      return cached.isPresent() ? cached.get() : expand(file, members, timeout, movable);
    } finally {
      lock.unlock();
    }
  }

  private LocalBlob expand(
      SetFile file, Function<String, Asset> members, Duration timeout, boolean movable)
      throws IOException {
    String about = "file " + ApiErrors.quoted(file.getName());
    LocalBlobs cache =
        files
            .cache()
            .orElseThrow(
                () ->
                    ApiErrors.failedPrecondition(
                        about
                            + " is packed, and this node has no cache to expand it in; call the host's agent"));
    Pack pack = file.getPack();
    Asset member = members.apply(file.getChecksum());
    List<Path> temporary = new ArrayList<>();
    try (CacheRoom room = cache.room()) {
      // Links instead of holds, so that a small cache can evict the pack for the file.
      for (String checksum : Manifests.checksums(file)) {
        try (LocalBlob blob = files.hold(members.apply(checksum), timeout)) {
          Path link = room.newFile();
          temporary.add(link);
          Files.delete(link);
          if (files.isCached(members.apply(checksum))) {
            Files.createLink(link, blob.path());
          } else {
            Files.createSymbolicLink(link, blob.path());
          }
        }
      }
      Optional<Path> base = temporary.stream().skip(1).findAny();
      if (movable) {
        room.freeDisk(pack.getDataBytes());
      } else {
        room.grow(pack.getDataBytes(), timeout);
      }
      Path target = room.newFile();
      temporary.add(target);
      int crc = Packs.expand(file, temporary.get(0), base, target);
      if (!movable) {
        return adopt(room, target, file, crc);
      }
      temporary.remove(target);
      return new MovableFile(
          target,
          left -> {
            try (CacheRoom later = cache.room()) {
              adopt(later, left, file, crc).close();
            }
          });
    } catch (BadPackException e) {
      // The cache sets a damaged copy aside, so the next call fetches it again.
      for (String checksum : Manifests.checksums(file)) {
        var unused = cache.verify(new Sha256(checksum));
      }
      throw ApiErrors.dataLoss(about + ": " + e.getMessage());
    } catch (CacheFullException e) {
      throw AssetErrors.explained(member, e, true);
    } finally {
      temporary.forEach(DurableFiles::discard);
    }
  }

  private static LocalBlob adopt(CacheRoom room, Path expanded, SetFile file, int crc)
      throws IOException {
    LocalBlob cached =
        room.adopt(expanded, nameOf(file), file.getPack().getSparseDigest(), crc, file.getSecret());
    room.saveIndex();
    return cached;
  }
}
