package dev.assetmanagerd.storage.bounded;

import dev.assetmanagerd.storage.blob.UploadPartStore;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.Path;
import java.util.stream.Stream;

/** Adds timeouts to the {@link UploadPartStore} of a {@link TimeLimitedBlobStore}. */
final class TimeLimitedUploadPartStore implements UploadPartStore {
  private final UploadPartStore parts;
  private final TimeLimitedIoRunner steps;

  TimeLimitedUploadPartStore(UploadPartStore parts, TimeLimitedIoRunner steps) {
    this.parts = parts;
    this.steps = steps;
  }

  @Override
  public void putPart(String uploadId, String partId, Path staged, long sizeBytes)
      throws IOException {
    new StagedFileOperation(steps, staged)
        .run("publish a part", () -> parts.putPart(uploadId, partId, staged, sizeBytes));
  }

  @Override
  public ReadableByteChannel openPart(String uploadId, String partId) throws IOException {
    return TimeLimitedReadChannel.open(steps, at -> openPart(uploadId, partId, at), 0);
  }

  private ReadableByteChannel openPart(String uploadId, String partId, long offset)
      throws IOException {
    ReadableByteChannel channel = parts.openPart(uploadId, partId);
    try {
      if (channel instanceof SeekableByteChannel seekable) {
        return seekable.position(offset);
      }
      Channels.newInputStream(channel).skipNBytes(offset);
      return channel;
    } catch (IOException e) {
      channel.close();
      throw e;
    }
  }

  /**
   * Deletes an upload's parts. If there are very many, this may time out and leave some, in which
   * case {@link #listUploads} still lists the upload.
   */
  @Override
  public void deleteParts(String uploadId) throws IOException {
    steps.runAction("delete parts", () -> parts.deleteParts(uploadId));
  }

  @Override
  public Stream<Upload> listUploads() throws IOException {
    return TimeLimitedListing.of(steps, parts::listUploads);
  }
}
