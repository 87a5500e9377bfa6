package dev.assetmanagerd.storage.s3;

import dev.assetmanagerd.storage.blob.BlobWriter;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.stream.StreamDigester;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Computes the checksums of a blob's parts while it is written to the local spool directory. The
 * server compares each part with them, so the staged file needs no further hashing. Thread-safe.
 */
final class SpoolPartChecksums {
  private static final int MAX_BLOBS = 128;

  private final S3Options options;
  private final Map<Sha256, List<byte[]>> byBlob = new LinkedHashMap<>();

  SpoolPartChecksums(S3Options options) {
    this.options = options;
  }

  /**
   * Removes and returns a blob's part checksums; empty if unknown, or if the blob needs larger
   * parts.
   */
  synchronized List<byte[]> take(S3Upload.Source source) throws IOException {
    List<byte[]> parts = byBlob.remove(source.digest());
    return parts != null
            && MultipartLimits.S3.partBytes(source.sizeBytes(), options.partSizeBytes())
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
    return new Checksums();
  }

  private final class Checksums implements BlobWriter.Preview {
    private final MessageDigest part = MultipartDigests.newDigest(options.checksums());
    private final List<byte[]> parts = new ArrayList<>();
    private long filled;

    /**
     * The number of trailing zeros not hashed yet. If they fill the whole part, a cached checksum
     * can be used.
     */
    private long unhashedZeros;

    /** The checksum of a full part of zeros, once there has been one. */
    private byte @Nullable [] ofZeros;

    @Override
    public void write(ByteBuffer bytes) throws IOException {
      for (int at = bytes.position(); at < bytes.limit(); ) {
        int length = (int) Math.min(bytes.limit() - at, bytesLeftInPart());
        hashZeros();
        StreamDigester.update(part, bytes.slice(at, length));
        at += length;
        filled += length;
      }
    }

    @Override
    public void writeZeros(long count) throws IOException {
      for (long left = count; left > 0; ) {
        long length = Math.min(left, bytesLeftInPart());
        unhashedZeros += length;
        filled += length;
        left -= length;
      }
    }

    /** Starts the next part if this one is full, and returns how many bytes fit into it. */
    private long bytesLeftInPart() throws IOException {
      if (filled == options.partSizeBytes()) {
        endPart();
      }
      return options.partSizeBytes() - filled;
    }

    private void endPart() throws IOException {
      boolean allZeros = unhashedZeros == options.partSizeBytes();
      byte[] checksum = allZeros ? ofZeros : null;
      if (checksum == null) {
        hashZeros();
        checksum = part.digest();
      }
      if (allZeros) {
        ofZeros = checksum;
      }
      parts.add(checksum);
      unhashedZeros = 0;
      filled = 0;
    }

    private void hashZeros() throws IOException {
      StreamDigester.hashZeros(unhashedZeros, zeros -> StreamDigester.update(part, zeros));
      unhashedZeros = 0;
    }

    @Override
    public void finish(Sha256 digest) throws IOException {
      if (!parts.isEmpty()) {
        endPart();
        put(digest, parts);
      }
    }
  }
}
