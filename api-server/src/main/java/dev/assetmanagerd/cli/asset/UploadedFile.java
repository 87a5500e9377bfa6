package dev.assetmanagerd.cli.asset;

import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.storage.file.SparseReader;
import io.grpc.Status;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Objects;
import java.util.zip.CRC32C;

/**
 * A file that must not be written while it is uploaded. Writes through a mapping may leave its time
 * as it is, so every upload also compares what it sends with a first reading of the file.
 *
 * @param before its attributes before that reading
 * @param sha256 of that reading, in lower-case hexadecimal
 * @param crc32c of that reading; many times faster to compute again, and enough to notice a change
 */
record UploadedFile(Path path, BasicFileAttributes before, String sha256, long crc32c) {
  private static final int BUFFER_BYTES = 256 << 10;

  static UploadedFile read(Path path) throws IOException {
    BasicFileAttributes before = Files.readAttributes(path, BasicFileAttributes.class);
    Hasher digest = Hashing.sha256().newHasher();
    CRC32C crc = new CRC32C();
    ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
    try (SparseReader channel = SparseReader.open(path, 0)) {
      while (channel.read(buffer.clear()) >= 0) {
        digest.putBytes(buffer.array(), 0, buffer.position());
        crc.update(buffer.flip());
      }
    }
    return new UploadedFile(path, before, digest.hash().toString(), crc.getValue());
  }

  /** False if the file was deleted or replaced: that changes nothing for those who have it open. */
  boolean wasWritten() {
    try {
      BasicFileAttributes now = Files.readAttributes(path, BasicFileAttributes.class);
      return Objects.equals(now.fileKey(), before.fileKey())
          && (now.size() != before.size()
              || !now.lastModifiedTime().equals(before.lastModifiedTime()));
    } catch (IOException e) {
      return false;
    }
  }

  CallFailedException changed() {
    return new CallFailedException(
        Status.Code.FAILED_PRECONDITION,
        ErrorReason.FILE_CHANGED,
        /* outcomeUnknown= */ false,
        "the file " + path + " has changed during the upload; upload it again when it is complete");
  }
}
