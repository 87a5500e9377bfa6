package dev.assetmanagerd.cli.asset;

import com.google.common.hash.Hashing;
import com.google.common.io.MoreFiles;
import dev.assetmanagerd.client.CallFailedException;
import io.grpc.Status;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Objects;
import java.util.zip.CRC32C;

/**
 * A file that must not be written while it is uploaded. Writes through a mapping may leave its time
 * as it is, so every upload also compares what it sends with an earlier reading of the file.
 *
 * @param before its attributes before the first reading
 */
record UploadedFile(Path path, BasicFileAttributes before) {
  private static final int BUFFER_BYTES = 1 << 20;

  static UploadedFile at(Path path) throws IOException {
    return new UploadedFile(path, Files.readAttributes(path, BasicFileAttributes.class));
  }

  String sha256() throws IOException {
    return MoreFiles.asByteSource(path).hash(Hashing.sha256()).toString();
  }

  /** Many times faster than the SHA-256, and enough to notice a change. */
  long crc32c() throws IOException {
    CRC32C crc = new CRC32C();
    ByteBuffer buffer = ByteBuffer.allocateDirect(BUFFER_BYTES);
    try (FileChannel channel = FileChannel.open(path)) {
      while (channel.read(buffer.clear()) >= 0) {
        crc.update(buffer.flip());
      }
    }
    return crc.getValue();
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
        "the file " + path + " has changed during the upload; upload it again when it is complete");
  }
}
