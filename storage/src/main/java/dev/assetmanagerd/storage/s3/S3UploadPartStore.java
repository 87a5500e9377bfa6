package dev.assetmanagerd.storage.s3;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.blob.StagingArea;
import dev.assetmanagerd.storage.blob.UploadPartStore;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.services.s3.model.S3Object;

/** Keeps parts of uploads as objects {@code .uploads/UPLOAD/PART}. */
final class S3UploadPartStore implements UploadPartStore {
  private static final int DELETED_AT_A_TIME = 16;

  private final S3Calls calls;
  private final S3Objects objects;
  private final S3Keys keys;
  private final S3Upload uploads;

  S3UploadPartStore(S3Calls calls, S3Objects objects, S3Keys keys, S3Upload uploads) {
    this.calls = calls;
    this.objects = objects;
    this.keys = keys;
    this.uploads = uploads;
  }

  @Override
  public void putPart(String uploadId, String partId, Path staged, long sizeBytes)
      throws IOException {
    try {
      String key = keys.partKey(uploadId, partId);
      StagingArea.requireWhole(staged, sizeBytes);
      if (objects.headInBucket(key).isPresent()) {
        throw new FileAlreadyExistsException(key);
      }
      uploads.put(
          key,
          new S3Upload.Source(
              staged, Hashing.sha256(staged).digest(), sizeBytes, calls.options().partsInFlight()));
    } finally {
      DurableFiles.discard(staged);
    }
  }

  @Override
  public ReadableByteChannel openPart(String uploadId, String partId) throws IOException {
    return S3ObjectChannel.open(calls, keys.partKey(uploadId, partId), 0, -1);
  }

  @Override
  public void deleteParts(String uploadId) throws IOException {
    try (Stream<S3Object> all = S3Listing.of(calls, keys.uploadKeys(uploadId), "")) {
      Iterator<S3Object> parts = all.iterator();
      while (parts.hasNext()) {
        List<String> some = new ArrayList<>();
        while (parts.hasNext() && some.size() < DELETED_AT_A_TIME) {
          some.add(parts.next().key());
        }
        objects.deleteAll(some);
      }
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    new S3MultipartUpload(calls).abortAll(keys.joinedKey(uploadId));
  }

  @Override
  @SuppressWarnings("StreamResourceLeak") // the caller closes it
  public Stream<Upload> listUploads() throws IOException {
    Stream<S3Object> parts = S3Listing.of(calls, keys.key(S3Keys.UPLOADS), "");
    return StreamSupport.stream(
        Spliterators.spliteratorUnknownSize(
            new Grouping(parts.iterator()), Spliterator.ORDERED | Spliterator.NONNULL),
        false);
  }

  /**
   * Turns a sorted listing of parts into one entry for each upload, with the time of its newest
   * part.
   */
  private final class Grouping implements Iterator<Upload> {
    private final Iterator<S3Object> parts;
    private @Nullable Upload pending;

    Grouping(Iterator<S3Object> parts) {
      this.parts = parts;
    }

    @Override
    public boolean hasNext() {
      while (pending == null && parts.hasNext()) {
        pending = upload(parts.next()).orElse(null);
      }
      return pending != null;
    }

    @Override
    public Upload next() {
      if (!hasNext() || pending == null) {
        throw new NoSuchElementException();
      }
      Upload current = pending;
      pending = null;
      while (pending == null && parts.hasNext()) {
        Upload other = upload(parts.next()).orElse(current);
        if (!other.uploadId().equals(current.uploadId())) {
          pending = other;
        } else if (other.lastModified().isAfter(current.lastModified())) {
          current = other;
        }
      }
      return current;
    }
  }

  private Optional<Upload> upload(S3Object part) {
    return keys.uploadOf(part.key())
        .map(id -> new Upload(id, S3ObjectMetadata.inSeconds(part.lastModified())));
  }
}
