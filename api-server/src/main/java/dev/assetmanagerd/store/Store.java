package dev.assetmanagerd.store;

import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.DirectUploads;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.storage.blob.UploadPartStore;
import dev.assetmanagerd.storage.blob.UploadSpool;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * A store that this node has opened.
 *
 * @param name for people; other nodes may know it by another
 * @param maxBytes size of the largest asset that the node could use from it
 * @param hanging describes the call that hangs at the moment
 */
public record Store(
    String name,
    StorageBackend backend,
    long maxBytes,
    BlobStore blobs,
    UploadPartStore parts,
    Optional<DirectUploads> direct,
    Supplier<Optional<String>> hanging) {
  /** The file by which nodes recognise the target of a move, whatever its path or address. */
  public static String marker(String moveId) {
    return "assetmanagerd-store-" + moveId;
  }

  public static boolean isMarker(String location) {
    return location.startsWith(marker(""));
  }

  public boolean isTargetOf(String moveId) throws IOException {
    return blobs.stat(marker(moveId)).isPresent();
  }

  public void mark(String moveId, String nodeId) throws IOException {
    try (UploadSpool spool = UploadSpool.open(blobs, nodeId, Long.MAX_VALUE, Runnable::run)) {
      spool.write(
          StandardCharsets.UTF_8.encode(
              "Nodes recognise their store by this file's name. Keep it.\n"));
      SpooledFile file = spool.finish();
      blobs.putAt(file.path(), marker(moveId), file.digest(), file.sizeBytes());
    }
  }
}
