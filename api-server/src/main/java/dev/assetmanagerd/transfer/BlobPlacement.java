package dev.assetmanagerd.transfer;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.asset.request.ImageCheckMode;
import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.log.v1.BlobReserved;
import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.storage.file.FileModes;
import dev.assetmanagerd.storage.file.SparseChannel;
import dev.assetmanagerd.storage.stream.StreamDigester;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Puts content into the store, at a location that the caller has chosen. Thread-safe; blocks. */
public final class BlobPlacement {
  private static final Logger log = LoggerFactory.getLogger(BlobPlacement.class);

  private final BlobStore blobs;
  private final AssetSettings settings;
  private final Consumer<SpooledFile> storedImages;

  /**
   * @param storedImages gets each file that is not secret, once the store has it
   */
  BlobPlacement(BlobStore blobs, AssetSettings settings, Consumer<SpooledFile> storedImages) {
    this.blobs = blobs;
    this.settings = settings;
    this.storedImages = storedImages;
  }

  /** Returns the bytes of a spool file. Putting them leaves the file in place. */
  public BlobContent contentOf(SpooledFile file) {
    return contentOf(file, false);
  }

  /**
   * Returns the bytes of a spool file. Each put stores a second link to the file.
   *
   * @param secret whether other users of a directory must not read the blob
   */
  public BlobContent contentOf(SpooledFile file, boolean secret) {
    return new BlobContent() {
      @Override
      public long sizeBytes() {
        return file.sizeBytes();
      }

      @Override
      public Sha256 digest() {
        return file.digest();
      }

      @Override
      public String sparseDigest() {
        return file.sparseDigest();
      }

      @Override
      public ImageContent inspect() throws IOException {
        return blobs.steps().run("read", () -> ImageCheckMode.read(FileChannel.open(file.path())));
      }

      @Override
      public void put(String location) throws IOException {
        Path staged = file.duplicate(blobs.steps());
        if (secret) {
          var _ =
              blobs
                  .steps()
                  .run(
                      "chmod",
                      () ->
                          Files.setPosixFilePermissions(
                              staged, PosixFilePermissions.fromString(FileModes.SECRET)));
        }
        blobs.put(staged, location, file.digest(), file.sizeBytes());
        if (!secret && !Sha256.isUniqueLocation(location)) {
          storedImages.accept(file);
        }
        try {
          if (file.index().isPresent() && !Sha256.isUniqueLocation(location)) {
            blobs.indexes().put(file.digest(), file.index().get());
          }
        } catch (IOException e) {
          log.warn("the blob {} is stored without its block index: {}", location, e.toString());
        }
      }
    };
  }

  /** Stores the bytes. An existing blob is read, and replaced if it is damaged. */
  public void put(BlobContent bytes, String location) throws IOException {
    quarantineIfDamaged(location, bytes);
    bytes.put(location);
  }

  /**
   * Moves a damaged blob away. Object stores replace it, but a directory keeps any file of the
   * right size.
   */
  private void quarantineIfDamaged(String location, BlobContent right) throws IOException {
    try {
      if (settings.backend() == StorageBackend.STORAGE_BACKEND_S3
          || blobs.localFile(location).isEmpty()) {
        return;
      }
      BlobStat stored = blobs.stat(location).orElseThrow(() -> new NoSuchFileException(location));
      try (ReadableByteChannel bytes = blobs.open(location, 0)) {
        StreamDigester found = StreamDigester.toVerify(right.sparseDigest());
        SparseChannel.copy(bytes, Long.MAX_VALUE, found);
        if (found.finish().matches(right.digest().hex(), right.sparseDigest())) {
          return;
        }
      }
      log.error("the blob {} is damaged; an upload replaces it", location);
      var _ = blobs.quarantine(stored);
    } catch (NoSuchFileException e) {
      // The bytes are new.
    }
  }

  boolean isFree(String location) throws IOException {
    return blobs.stat(location).isEmpty();
  }

  boolean isThere(String location, long sizeBytes) throws IOException {
    Optional<BlobStat> stat = blobs.stat(location);
    return stat.isPresent() && stat.get().sizeBytes() == sizeBytes;
  }

  /**
   * Whether the store already has this manifest. Forks can share the manifest of their origin. A
   * bucket writes a unique location without looking at it first, and may allow only one write a
   * second to a key.
   */
  boolean isIntactManifest(Asset asset, BlobReserved reserved) throws IOException {
    if (asset.getType() != AssetType.ASSET_TYPE_SET
        || !reserved.getStored()
        || !Sha256.isUniqueLocation(reserved.getLocation())) {
      return false;
    }
    try (ReadableByteChannel stored = blobs.open(reserved.getLocation(), 0)) {
      return Hashing.sha256(stored).digest().hex().equals(asset.getChecksum());
    } catch (BlobStoreUnavailableException e) {
      throw e;
    } catch (IOException e) {
      return false;
    }
  }
}
