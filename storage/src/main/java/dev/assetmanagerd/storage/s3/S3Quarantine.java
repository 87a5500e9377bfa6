package dev.assetmanagerd.storage.s3;

import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.BlobTooLargeException;
import dev.assetmanagerd.storage.blob.SetAsideName;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import software.amazon.awssdk.services.s3.model.CopyObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Object;

/**
 * Keeps damaged objects under {@code .quarantine/}, where no location leads. See {@link
 * SetAsideName} for their names.
 */
final class S3Quarantine {
  private static final Logger log = LoggerFactory.getLogger(S3Quarantine.class);

  /** S3's limit for one copy request. */
  static final long MAX_COPIED_BYTES = 5L << 30;

  private final S3Calls calls;
  private final S3Objects objects;
  private final S3Keys keys;
  private final boolean deletingVersions;
  private final long maxCopiedBytes;

  /**
   * @param deletingVersions whether the store can refuse to delete objects that have changed. If
   *     not, this might delete what another node has just repaired
   * @param maxCopiedBytes limit for one copy request
   */
  S3Quarantine(
      S3Calls calls,
      S3Objects objects,
      S3Keys keys,
      boolean deletingVersions,
      long maxCopiedBytes) {
    this.deletingVersions = deletingVersions;
    this.calls = calls;
    this.objects = objects;
    this.keys = keys;
    this.maxCopiedBytes = maxCopiedBytes;
  }

  /** Returns whether {@link #take} works for an object of this size. */
  boolean canTake(long sizeBytes, boolean replaceable) {
    return deletingVersions && (replaceable || sizeBytes <= maxCopiedBytes);
  }

  /**
   * Moves an object to the quarantine, unless it has changed.
   *
   * @param replaceable whether it may be deleted if no copy can be kept
   */
  boolean take(String location, BlobStat expected, boolean replaceable) throws IOException {
    String key = keys.key(location);
    if (!deletingVersions) {
      throw new IOException(
          "%s ignores If-Match on deletions, so %s cannot be quarantined"
              .formatted(calls.options().storeName(), key));
    }
    Optional<ObjectHead> head = objects.head(key);
    if (head.isEmpty() || !isSame(head.get(), expected)) {
      return false;
    }
    if (head.get().etag().isEmpty()) {
      throw new IOException(key + " has no ETag, so it cannot be quarantined");
    }
    String aside = keys.key(S3Keys.QUARANTINE + SetAsideName.of(location, objects.serverTime()));
    boolean kept = head.get().sizeBytes() <= maxCopiedBytes;
    if (!kept && !replaceable) {
      throw new BlobTooLargeException(maxCopiedBytes);
    }
    if (kept && !copy(key, head.get(), aside)) {
      return false;
    }
    // An upload may have repaired it during the copy. If a disk did the damage, the ETag is the
    // same.
    if (objects.head(key).filter(now -> isSame(now, expected)).isEmpty()
        || !objects.deleteVersion(key, head.get().etag())) {
      objects.delete(aside);
      return false;
    }
    log.warn(
        "Damaged blob {} is set aside{}",
        key,
        kept ? " as " + aside : "; it is too large to keep a copy");
    shrink();
    return true;
  }

  private static boolean isSame(ObjectHead head, BlobStat expected) {
    return head.sizeBytes() == expected.sizeBytes()
        && head.lastModified().equals(expected.lastModified());
  }

  private boolean copy(String key, ObjectHead head, String aside) throws IOException {
    String bucket = calls.options().bucket();
    CopyObjectRequest request =
        CopyObjectRequest.builder()
            .sourceBucket(bucket)
            .sourceKey(key)
            .destinationBucket(bucket)
            .destinationKey(aside)
            .copySourceIfMatch(head.etag())
            .overrideConfiguration(calls.within(head.sizeBytes()))
            .build();
    try {
      var unused =
          calls.await(
              "setting " + key + " aside", head.sizeBytes(), calls.client().copyObject(request));
      return true;
    } catch (NoSuchFileException e) {
      return false; // deleted since
    } catch (IOException e) {
      if (S3Errors.hasStatus(e, HttpURLConnection.HTTP_PRECON_FAILED)) {
        return false; // replaced since
      }
      throw e;
    }
  }

  /** Failures are only logged: the damaged object has been set aside. */
  private void shrink() {
    String here = keys.key(S3Keys.QUARANTINE);
    try (Stream<S3Object> kept = S3Listing.of(calls, here, "")) {
      List<String> names = kept.map(object -> object.key().substring(here.length())).toList();
      List<String> surplus =
          SetAsideName.surplus(
              names, location -> objects.headInBucket(keys.key(location)).isPresent());
      objects.deleteAll(surplus.stream().map(here::concat).toList());
    } catch (IOException | UncheckedIOException e) {
      log.warn("Cannot delete old objects under {}: {}", here, e.toString());
    }
  }
}
