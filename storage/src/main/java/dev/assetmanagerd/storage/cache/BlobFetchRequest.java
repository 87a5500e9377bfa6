package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A blob that is needed as a local file.
 *
 * @param digest of its bytes
 * @param sizeBytes number of bytes
 * @param sources where it may be fetched from, in the order to try them
 * @param similar names the blobs that probably share most blocks with it, the best first; may block
 * @param sparseDigest the digest to verify the content against; empty to use its SHA-256
 * @param learned gets the sparse digest after a fetch that has computed the SHA-256; null if nobody
 *     needs it
 * @param secret whether other users must not read the file
 */
public record BlobFetchRequest(
    Sha256 digest,
    long sizeBytes,
    List<BlobSource> sources,
    Supplier<List<Sha256>> similar,
    String sparseDigest,
    @Nullable Consumer<String> learned,
    boolean secret) {
  public BlobFetchRequest {
    sources = List.copyOf(sources);
  }

  public BlobFetchRequest(Sha256 digest, long sizeBytes, List<BlobSource> sources) {
    this(digest, sizeBytes, sources, List::of, "", null, false);
  }
}
