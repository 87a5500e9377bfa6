package dev.assetmanagerd.storage.s3;

import static java.net.HttpURLConnection.HTTP_BAD_REQUEST;
import static java.net.HttpURLConnection.HTTP_NOT_FOUND;
import static java.net.HttpURLConnection.HTTP_PRECON_FAILED;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.blob.Sha256;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.NoSuchFileException;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import software.amazon.awssdk.services.s3.model.ChecksumAlgorithm;
import software.amazon.awssdk.services.s3.model.ChecksumMode;
import software.amazon.awssdk.services.s3.model.CopyObjectRequest;
import software.amazon.awssdk.services.s3.model.DeleteObjectRequest;
import software.amazon.awssdk.services.s3.model.DeleteObjectResponse;
import software.amazon.awssdk.services.s3.model.HeadBucketRequest;
import software.amazon.awssdk.services.s3.model.HeadBucketResponse;
import software.amazon.awssdk.services.s3.model.HeadObjectRequest;

/**
 * Simple S3 requests: inspect, verify, copy or delete an object, and read the server's time.
 * Thread-safe; blocks for I/O.
 */
final class S3Objects {
  private static final Logger log = LoggerFactory.getLogger(S3Objects.class);

  private final S3Calls calls;

  S3Objects(S3Calls calls) {
    this.calls = calls;
  }

  /**
   * Reads an object's metadata. If there is none, this also checks the bucket, because the response
   * does not tell which of the two is missing.
   */
  Optional<S3ObjectMetadata> head(String key) throws IOException {
    Optional<S3ObjectMetadata> head = headInBucket(key);
    if (head.isEmpty()) {
      headBucket();
    }
    return head;
  }

  /**
   * Like {@link #head}, without checking the bucket. For callers whose next request fails if the
   * bucket is missing.
   */
  Optional<S3ObjectMetadata> headInBucket(String key) throws IOException {
    HeadObjectRequest.Builder request =
        HeadObjectRequest.builder()
            .bucket(calls.options().bucket())
            .key(key)
            .overrideConfiguration(calls.within(0));
    if (calls.options().checksums() == S3Checksums.WHEN_SUPPORTED) {
      request.checksumMode(ChecksumMode.ENABLED);
    }
    try {
      return Optional.of(
          S3ObjectMetadata.of(
              calls.await("checking " + key, 0, calls.client().headObject(request.build()))));
    } catch (IOException e) {
      if (S3Errors.hasStatus(e, HTTP_NOT_FOUND)) {
        return Optional.empty();
      }
      throw e;
    }
  }

  /** Checks that the bucket exists and can be accessed. */
  HeadBucketResponse headBucket() throws IOException {
    HeadBucketRequest request =
        HeadBucketRequest.builder()
            .bucket(calls.options().bucket())
            .overrideConfiguration(calls.within(0))
            .build();
    try {
      return calls.await("checking the bucket", 0, calls.client().headBucket(request));
    } catch (IOException e) {
      if (S3Errors.hasStatus(e, HTTP_NOT_FOUND)) {
        throw calls.errors().noBucket(e);
      }
      if (S3Errors.hasStatus(e, HTTP_BAD_REQUEST)) {
        throw calls.errors().wrongRegion("checking the bucket: HTTP 400", e.getCause());
      }
      throw e;
    }
  }

  /** Copies one version of an object inside the store. Fails with status 412 if it has changed. */
  void copy(String from, String etag, String to, long sizeBytes) throws IOException {
    CopyObjectRequest.Builder request =
        CopyObjectRequest.builder()
            .sourceBucket(calls.options().bucket())
            .sourceKey(from)
            .copySourceIfMatch(etag)
            .destinationBucket(calls.options().bucket())
            .destinationKey(to)
            .overrideConfiguration(calls.within(sizeBytes));
    if (calls.options().checksums() == S3Checksums.WHEN_SUPPORTED) {
      request.checksumAlgorithm(ChecksumAlgorithm.SHA256);
    }
    calls.await("copying " + from, sizeBytes, calls.client().copyObject(request.build()));
  }

  /** Deletes an object, if it exists. */
  void delete(String key) throws IOException {
    awaitDeletion("deleting " + key, calls.client().deleteObject(deletion(key).build()));
  }

  /** Deletes several objects at the same time. */
  void deleteAll(List<String> some) throws IOException {
    List<CompletableFuture<DeleteObjectResponse>> answers =
        some.stream().map(key -> calls.client().deleteObject(deletion(key).build())).toList();
    for (CompletableFuture<DeleteObjectResponse> answer : answers) {
      awaitDeletion("deleting parts", answer);
    }
  }

  private void awaitDeletion(String what, CompletableFuture<DeleteObjectResponse> answer)
      throws IOException {
    try {
      calls.await(what, 0, answer);
    } catch (NoSuchFileException e) {
      // Some servers answer 404 for an absent key. A missing bucket is another error.
    }
  }

  /**
   * Deletes an object unless it has changed. A store without conditional deletions, or without
   * ETags, deletes it in any case.
   *
   * @return false if it has changed; true if it is gone
   */
  @CanIgnoreReturnValue
  boolean deleteVersion(String key, String etag) throws IOException {
    DeleteObjectRequest.Builder request = deletion(key);
    if (!etag.isEmpty()) {
      request.ifMatch(etag);
    }
    try {
      calls.await("deleting " + key, 0, calls.client().deleteObject(request.build()));
      return true;
    } catch (NoSuchFileException e) {
      return true; // for example by an attempt whose answer was lost
    } catch (IOException e) {
      if (S3Errors.hasStatus(e, HTTP_PRECON_FAILED)) {
        return headInBucket(key).isEmpty();
      }
      throw e;
    }
  }

  /** Reads an object, and returns whether it has this digest. */
  boolean hasBytes(String key, S3ObjectMetadata head, Sha256 digest) throws IOException {
    try (ReadableByteChannel bytes =
        S3ObjectChannel.openWhole(calls, key, head.etag(), head.sizeBytes())) {
      return Hashing.sha256(bytes).digest().equals(digest);
    }
  }

  /**
   * Reads an existing object, and returns whether it is intact, so that an upload can keep it. The
   * reported digest is not enough, because it stays the same when the bytes are damaged. Reading
   * takes no longer than uploading again, and does not disturb other readers.
   */
  boolean isUndamaged(String key, S3ObjectMetadata head, Sha256 digest) {
    try {
      boolean right = hasBytes(key, head, digest);
      if (!right) {
        log.warn("{} is damaged; replacing it", key);
      }
      return right;
    } catch (IOException e) {
      log.warn("{} cannot be read; replacing it: {}", key, e.toString());
      return false;
    }
  }

  /** Returns the current time by the server's clock, in whole seconds. */
  Instant serverTime() throws IOException {
    String date = headBucket().sdkHttpResponse().firstMatchingHeader("Date").orElse("");
    try {
      return DateTimeFormatter.RFC_1123_DATE_TIME.parse(date, Instant::from);
    } catch (DateTimeException e) {
      throw new IOException(
          calls.options().storeName() + " sent an invalid date: \"" + date + "\"", e);
    }
  }

  private DeleteObjectRequest.Builder deletion(String key) {
    return DeleteObjectRequest.builder()
        .bucket(calls.options().bucket())
        .key(key)
        .overrideConfiguration(calls.within(0));
  }
}
