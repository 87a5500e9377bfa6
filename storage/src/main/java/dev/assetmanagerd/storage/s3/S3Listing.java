package dev.assetmanagerd.storage.s3;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.NoSuchFileException;
import java.util.Optional;
import java.util.stream.Stream;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.S3Object;

/** Lists the objects under a prefix, one page at a time, in the order of their keys. */
final class S3Listing {
  /** The most keys that S3 returns in one page. */
  private static final int MAX_PAGE = 1000;

  private S3Listing() {}

  /**
   * Lists the objects.
   *
   * @param after only keys after this one are listed; empty for all
   * @return a lazy stream, which may throw an {@link UncheckedIOException}
   */
  static Stream<S3Object> of(S3Calls calls, String prefix, String after) throws IOException {
    return of(calls, prefix, after, MAX_PAGE);
  }

  /** Lists the objects with a custom page size. */
  static Stream<S3Object> of(S3Calls calls, String prefix, String after, int pageSize)
      throws IOException {
    ListObjectsV2Request.Builder request =
        ListObjectsV2Request.builder()
            .bucket(calls.options().bucket())
            .prefix(prefix)
            .maxKeys(pageSize)
            .overrideConfiguration(calls.within(0));
    if (!after.isEmpty()) {
      request.startAfter(after);
    }
    ListObjectsV2Request first = request.build();
    return Stream.iterate(
            Optional.of(fetch(calls, first)),
            Optional::isPresent,
            page -> next(calls, first, page.orElseThrow()))
        .flatMap(page -> page.orElseThrow().contents().stream());
  }

  private static Optional<ListObjectsV2Response> next(
      S3Calls calls, ListObjectsV2Request first, ListObjectsV2Response page) {
    String token = page.nextContinuationToken();
    if (!Boolean.TRUE.equals(page.isTruncated()) || token == null) {
      return Optional.empty();
    }
    try {
      return Optional.of(
          fetch(calls, first.toBuilder().startAfter(null).continuationToken(token).build()));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static ListObjectsV2Response fetch(S3Calls calls, ListObjectsV2Request request)
      throws IOException {
    try {
      return calls.await("listing " + request.prefix(), 0, calls.client().listObjectsV2(request));
    } catch (NoSuchFileException e) {
      throw calls.errors().noBucket(e); // nothing else could be missing
    }
  }
}
