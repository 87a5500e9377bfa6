package dev.assetmanagerd.cli.backup;

import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import dev.assetmanagerd.backup.v1.Backup;
import dev.assetmanagerd.backup.v1.BackupServiceGrpc.BackupServiceBlockingStub;
import dev.assetmanagerd.backup.v1.BackupTrailer;
import dev.assetmanagerd.backup.v1.StreamBackupRequest;
import dev.assetmanagerd.backup.v1.StreamBackupResponse;
import dev.assetmanagerd.cli.base.OutputFile;
import dev.assetmanagerd.client.CallFailedException;
import io.grpc.Status;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/** Receives a backup into a file, which gets its name when it is complete and checked. */
final class BackupDownload implements AutoCloseable {
  private final OutputFile target;
  private final Path partial;
  private final FileChannel channel;
  private String id = "";
  private @Nullable BackupTrailer trailer;

  private BackupDownload(OutputFile target, Path partial, FileChannel channel) {
    this.target = target;
    this.partial = partial;
    this.channel = channel;
  }

  static BackupDownload to(Path file) throws IOException {
    OutputFile target = OutputFile.newSecret(file);
    Path partial = target.createPrivatePart();
    return new BackupDownload(target, partial, FileChannel.open(partial, StandardOpenOption.WRITE));
  }

  /** The file before it gets its name. */
  Path partial() {
    return partial;
  }

  /**
   * Makes one attempt, at one node. Another attempt starts with an empty file.
   *
   * @return the id of the backup
   */
  String receive(BackupServiceBlockingStub stub, long keepSeconds) {
    try {
      channel.truncate(0);
      channel.position(0);
      trailer = null;
      Hasher digest = Hashing.sha256().newHasher();
      Iterator<StreamBackupResponse> messages =
          stub.streamBackup(StreamBackupRequest.newBuilder().setKeepSeconds(keepSeconds).build());
      while (messages.hasNext()) {
        take(messages.next(), digest);
      }
      channel.force(true);
      requireWhole(digest.hash().toString());
      return id;
    } catch (IOException e) {
      throw new CallFailedException(Status.Code.INTERNAL, "cannot write " + partial + ": " + e);
    }
  }

  private void take(StreamBackupResponse message, Hasher digest) throws IOException {
    switch (message.getDataCase()) {
      case HEADER -> id = message.getHeader().getBackupId();
      case CHUNK -> {
        ByteBuffer bytes = message.getChunk().asReadOnlyByteBuffer();
        digest.putBytes(bytes.duplicate());
        while (bytes.hasRemaining()) {
          channel.write(bytes);
        }
      }
      case TRAILER -> trailer = message.getTrailer();
      case DATA_NOT_SET -> {
        // a newer node sent a message that this program does not know
      }
    }
  }

  private void requireWhole(String sha256) throws IOException {
    BackupTrailer sent = trailer;
    if (sent == null
        || sent.getSizeBytes() != channel.position()
        || !sent.getSha256().equals(sha256)) {
      throw new CallFailedException(
          Status.Code.DATA_LOSS, "the received bytes differ from the sent ones");
    }
  }

  /** Compares the backup that was read back from the file with the sent one. */
  void requireSame(Backup found) throws IOException {
    BackupTrailer sent = trailer;
    if (sent == null || !sent.getSha256().equals(found.getSha256()) || !found.getId().equals(id)) {
      throw new IOException(partial + " does not hold the bytes that were written to it");
    }
  }

  /** Gives the file its name, and makes the name survive a power failure. */
  void publish() throws IOException {
    target.publish(partial);
  }

  @Override
  public void close() throws IOException {
    channel.close();
    Files.deleteIfExists(partial);
  }
}
