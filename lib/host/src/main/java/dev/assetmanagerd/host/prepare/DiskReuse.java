package dev.assetmanagerd.host.prepare;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.PageHashTableCache;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.host.prepare.AssetResolver.Found;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.LayeredFile;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.CacheReservations;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.PageCache;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a VM that resumes in its old directory keep a disk that already has the save's bytes. The
 * disk gets a second name among the cache's temporary files, and is then placed like one that was
 * just expanded. So a failure or a crash leaves what it would leave otherwise. Thread-safe; blocks.
 */
record DiskReuse(AssetFiles files, FilePlacer placement) {
  private static final Logger log = LoggerFactory.getLogger(DiskReuse.class);

  /** Nobody had the disk open before it was read, so only a child of this process is expected. */
  private static final Duration READ_CLOSE_TIMEOUT = Duration.ofSeconds(5);

  /** The disk stays open until it is placed, because the VM's user may still reach it. */
  private record KeptDisk(Path path, Runnable release) implements LocalBlob {
    @Override
    public boolean isMovable() {
      return true;
    }

    @Override
    public void close() {
      release.run();
      DurableFiles.discard(path);
    }
  }

  /** Empty in any doubt, and if a reflink is quicker than reading the disk. */
  Optional<LocalBlob> find(VmDirectory directory, Found set, SetFile file, Duration timeout) {
    SetFiles stored = new SetFiles(files);
    BlobCache cache = files.cache().orElse(null);
    if (cache == null
        || !file.getSecret()
        || !files.packs().sizes.deservesLayers(file.getSizeBytes())
        || (stored.canClone() && (set.pending().isPresent() || stored.isExpanded(file)))) {
      return Optional.empty();
    }
    Path link = null;
    try (VmFiles old = placement.open(directory.path());
        CacheReservations reservations = cache.reservations()) {
      VmFile disk = old.file(file.getName());
      link = reservations.newFile();
      Files.delete(link);
      if (disk.sizeBytes() == file.getSizeBytes()
          && disk.linkIfUnused(link, directory.owner())
          && hasSavedBytes(link, set, file, new PageHashTableCache(cache, files.packs()), timeout)
          && disk.awaitClose(READ_CLOSE_TIMEOUT) == VmFile.Use.UNUSED
          && Files.getLastModifiedTime(link).to(TimeUnit.NANOSECONDS) == disk.modifiedNanos()) {
        LocalBlob kept = new KeptDisk(link, VmFile.keepOpen(link));
        link = null;
        return Optional.of(kept);
      }
    } catch (IOException e) {
      log.debug("{} in {} is not reused: {}", file.getName(), directory.path(), e.toString());
    } finally {
      if (link != null) {
        DurableFiles.discard(link);
      }
    }
    return Optional.empty();
  }

  private boolean hasSavedBytes(
      Path link, Found set, SetFile file, PageHashTableCache tables, Duration timeout)
      throws IOException {
    if (new SetFiles(files).canClone()) {
      PageCache.drop(link); // the VM gets a reflink, which has the bytes on the drive
    }
    LayeredFile disk = LayeredFile.of(link);
    if (set.pending().isPresent()) {
      return set.pending().get().hasBytes(file.getName(), disk);
    }
    if (tables.changesSince(file, disk).filter(changes -> changes.ranges().isEmpty()).isEmpty()) {
      return false;
    }
    // The disk is about to be used, and must not be the save's last copy.
    if (!new SetFiles(files).isExpanded(file)) {
      for (String checksum : Manifests.checksums(file)) {
        files.hold(set.member(file, checksum), timeout).close();
      }
    }
    return true;
  }
}
