package dev.assetmanagerd.storage.s3;

import dev.assetmanagerd.storage.blob.BlobWriter;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.stream.Digests;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Computes the checksums of a blob's parts while it is spooled. The server compares each part with
 * them, so the staged file needs no further hashing. Thread-safe.
 */
final class SpooledParts {
  private static final int MAX_BLOBS = 128;

  private final S3Options options;
  private final Map<Sha256, List<byte[]>> byBlob = new LinkedHashMap<>();

  SpooledParts(S3Options options) {
    this.options = options;
  }

  /**
   * Removes and returns a blob's part checksums; empty if unknown, or if the blob needs larger
   * parts.
   */
  synchronized List<byte[]> take(S3Upload.Source source) throws IOException {
    List<byte[]> parts = byBlob.remove(source.digest());
    return parts != null
            && PartLimits.S3.partBytes(source.sizeBytes(), options.partSizeBytes())
                == options.partSizeBytes()
        ? parts
        : List.of();
  }

  private synchronized void put(Sha256 blob, List<byte[]> parts) {
    byBlob.put(blob, parts);
    if (byBlob.size() > MAX_BLOBS) {
      byBlob.remove(byBlob.keySet().iterator().next());
    }
  }

  BlobWriter.Preview preview() {
    return new BlobWriter.Preview() {
      private final MessageDigest part = PartDigests.newDigest(options.checksums());
      private final List<byte[]> parts = new ArrayList<>();
      private long filled;

      @Override
      public void write(ByteBuffer bytes) {
        for (int at = bytes.position(); at < bytes.limit(); ) {
          if (filled == options.partSizeBytes()) {
            parts.add(part.digest());
            filled = 0;
          }
          int length = (int) Math.min(bytes.limit() - at, options.partSizeBytes() - filled);
          part.update(bytes.slice(at, length));
          at += length;
          filled += length;
        }
      }

      @Override
      public void writeZeros(long count) throws IOException {
        Digests.hashZeros(count, this);
      }

      @Override
      public void finish(Sha256 digest) {
        if (!parts.isEmpty()) {
          parts.add(part.digest());
          put(digest, parts);
        }
      }
    };
  }
}
