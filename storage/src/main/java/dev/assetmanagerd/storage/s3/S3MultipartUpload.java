package dev.assetmanagerd.storage.s3;

import dev.assetmanagerd.storage.stream.ParallelRequests;
import dev.assetmanagerd.storage.stream.StreamDigester;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.StandardOpenOption;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import software.amazon.awssdk.core.async.AsyncRequestBody;
import software.amazon.awssdk.services.s3.model.AbortMultipartUploadRequest;
import software.amazon.awssdk.services.s3.model.ChecksumAlgorithm;
import software.amazon.awssdk.services.s3.model.CompleteMultipartUploadRequest;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.CreateMultipartUploadRequest;
import software.amazon.awssdk.services.s3.model.ListMultipartUploadsRequest;
import software.amazon.awssdk.services.s3.model.MultipartUpload;
import software.amazon.awssdk.services.s3.model.UploadPartRequest;
import software.amazon.awssdk.services.s3.model.UploadPartResponse;

/**
 * Uploads a file in parts, a few at a time, without loading them into memory. The next part is
 * digested while others are being sent. If anything fails, the upload is aborted. Thread-safe;
 * blocks for I/O.
 */
final class S3MultipartUpload {
  private static final Logger log = LoggerFactory.getLogger(S3MultipartUpload.class);

  /**
   * Scales the timeout for completing an upload. Some servers concatenate the parts first, which is
   * assumed to be this many times faster than uploading them.
   */
  private static final int COPY_SPEED = 100;

  /**
   * The size of each file read. The SDK's default of 16 KiB is slow, because it switches threads
   * for each read.
   */
  private static final int READ_BYTES = 256 << 10;

  /**
   * The number of parts that an upload may send in parallel even when many other uploads are
   * running.
   */
  private static final int USUAL_PARTS = 4;

  private record Part(
      int number, long sizeBytes, String checksum, CompletableFuture<UploadPartResponse> answer) {}

  final SpoolPartChecksums spooled;
  private final ParallelRequests requests = new ParallelRequests();
  private final S3Calls calls;
  private final boolean sha256;

  S3MultipartUpload(S3Calls calls) {
    this.calls = calls;
    this.spooled = new SpoolPartChecksums(calls.options());
    this.sha256 = calls.options().checksums() == S3Checksums.WHEN_SUPPORTED;
  }

  /**
   * Uploads the file.
   *
   * @param uploadId from {@link #create}
   * @return the composite checksum that the store must report; empty if it computes none
   */
  Optional<String> put(String key, String uploadId, S3Upload.Source source, boolean ifAbsent)
      throws IOException {
    boolean completed = false;
    try (FileChannel file = FileChannel.open(source.file(), StandardOpenOption.READ)) {
      List<byte[]> known = spooled.take(source);
      MultipartDigests digests = new MultipartDigests(file, calls.options().checksums(), known);
      List<CompletedPart> parts = putParts(key, uploadId, source, digests);
      if (known.isEmpty()) {
        S3Upload.requireSame(digests.whole(), source);
      }
      complete(key, uploadId, parts, source.sizeBytes(), ifAbsent);
      completed = true;
      return sha256 ? Optional.of(digests.composite()) : Optional.empty();
    } finally {
      if (!completed) {
        abort(key, uploadId);
      }
    }
  }

  /** Runs a complete multipart upload of a small buffer, without using the local disk. */
  void putOnePart(String key, byte[] content, boolean ifAbsent) throws IOException {
    String checksum =
        sha256
            ? Base64.getEncoder().encodeToString(StreamDigester.newSha256().digest(content))
            : MultipartDigests.md5(content);
    String uploadId = create(key);
    try {
      Part part =
          start(key, uploadId, AsyncRequestBody.fromBytes(content), 1, content.length, checksum);
      complete(key, uploadId, List.of(finish(key, part)), content.length, ifAbsent);
    } catch (IOException e) {
      abort(key, uploadId);
      throw e;
    }
  }

  /** Aborts an upload. Failures are only logged: a later clean-up tries again. */
  boolean abort(String key, String uploadId) {
    AbortMultipartUploadRequest request =
        AbortMultipartUploadRequest.builder()
            .bucket(calls.options().bucket())
            .key(key)
            .uploadId(uploadId)
            .overrideConfiguration(calls.within(0))
            .build();
    try {
      calls.await("aborting the upload of " + key, 0, calls.client().abortMultipartUpload(request));
      return true;
    } catch (NoSuchFileException e) {
      return false; // it has already ended
    } catch (IOException e) {
      log.warn(
          "Cannot abort the upload of {}; a later clean-up tries again: {}", key, e.getMessage());
      return false;
    }
  }

  /** Returns the ids of the unfinished uploads to a key. */
  List<String> unfinished(String key) throws IOException {
    ListMultipartUploadsRequest request =
        ListMultipartUploadsRequest.builder()
            .bucket(calls.options().bucket())
            .prefix(key)
            .overrideConfiguration(calls.within(0))
            .build();
    return calls
        .await("listing uploads", 0, calls.client().listMultipartUploads(request))
        .uploads()
        .stream()
        .filter(upload -> key.equals(upload.key()))
        .map(MultipartUpload::uploadId)
        .toList();
  }

  /** Aborts the unfinished uploads to a key. Failures are left to a later clean-up. */
  void abortAll(String key) {
    try {
      for (String uploadId : unfinished(key)) {
        abort(key, uploadId);
      }
    } catch (IOException e) {
      log.debug("cannot list the uploads of {}: {}", key, e.getMessage());
    }
  }

  /** Begins an upload, and returns its id. */
  String create(String key) throws IOException {
    CreateMultipartUploadRequest.Builder request =
        CreateMultipartUploadRequest.builder()
            .bucket(calls.options().bucket())
            .key(key)
            .overrideConfiguration(calls.within(0));
    if (sha256) {
      request.checksumAlgorithm(ChecksumAlgorithm.SHA256);
    }
    return calls
        .await("beginning to put " + key, 0, calls.client().createMultipartUpload(request.build()))
        .uploadId();
  }

  private List<CompletedPart> putParts(
      String key, String uploadId, S3Upload.Source source, MultipartDigests digests)
      throws IOException {
    long partSize =
        MultipartLimits.S3.partBytes(source.sizeBytes(), calls.options().partSizeBytes());
    Deque<Part> inFlight = new ArrayDeque<>();
    List<CompletedPart> done = new ArrayList<>();
    try (ParallelRequests.Limit limit =
        requests.open(USUAL_PARTS, calls.options().partsInFlight())) {
      for (long position = 0; position < source.sizeBytes(); position += partSize) {
        if (!limit.allowsMore(inFlight.size())) {
          done.add(finish(key, inFlight.remove()));
        }
        long size = Math.min(partSize, source.sizeBytes() - position);
        int number = done.size() + inFlight.size() + 1;
        inFlight.add(
            start(key, uploadId, body(source, position, size), number, size, digests.next(size)));
      }
      while (!inFlight.isEmpty()) {
        done.add(finish(key, inFlight.remove()));
      }
      return done;
    } finally {
      inFlight.forEach(part -> part.answer().cancel(true));
    }
  }

  private Part start(
      String key, String uploadId, AsyncRequestBody body, int number, long size, String checksum) {
    UploadPartRequest.Builder request =
        UploadPartRequest.builder()
            .bucket(calls.options().bucket())
            .key(key)
            .uploadId(uploadId)
            .partNumber(number)
            .contentLength(size)
            .overrideConfiguration(calls.within(partBytes(size)));
    if (sha256) {
      request.checksumSHA256(checksum);
    } else {
      request.contentMD5(checksum);
    }

    return new Part(number, size, checksum, calls.client().uploadPart(request.build(), body));
  }

  static AsyncRequestBody body(S3Upload.Source source, long position, long size) {
    return AsyncRequestBody.fromFile(
        config ->
            config
                .path(source.file())
                .position(position)
                .numBytesToRead(size)
                .chunkSizeInBytes(READ_BYTES));
  }

  private CompletedPart finish(String key, Part part) throws IOException {
    UploadPartResponse answer =
        calls.await("putting " + key + " in parts", partBytes(part.sizeBytes()), part.answer());
    CompletedPart.Builder completed =
        CompletedPart.builder().partNumber(part.number()).eTag(answer.eTag());
    if (sha256) {
      completed.checksumSHA256(part.checksum());
    }
    return completed.build();
  }

  void complete(
      String key, String uploadId, List<CompletedPart> parts, long sizeBytes, boolean ifAbsent)
      throws IOException {
    CompleteMultipartUploadRequest.Builder request =
        CompleteMultipartUploadRequest.builder()
            .bucket(calls.options().bucket())
            .key(key)
            .uploadId(uploadId)
            .multipartUpload(upload -> upload.parts(parts))
            .overrideConfiguration(calls.within(sizeBytes / COPY_SPEED));
    if (ifAbsent) {
      request.ifNoneMatch("*");
    }
    calls.await(
        "putting " + key + " in parts",
        sizeBytes / COPY_SPEED,
        calls.client().completeMultipartUpload(request.build()));
  }

  /**
   * Returns the size on which to base a part's timeout, given that concurrent parts share the
   * bandwidth.
   */
  private long partBytes(long size) {
    return size * calls.options().partsInFlight();
  }
}
