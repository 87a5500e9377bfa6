package dev.assetmanagerd.storage.s3;

import dev.assetmanagerd.storage.http.WebProxy;
import dev.assetmanagerd.testsupport.S3Server;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/** Options for tests: small parts, short waits. */
final class S3TestOptions {
  static final long PART_BYTES = S3Options.MIN_PART_BYTES;
  static final Duration TIMEOUT = Duration.ofSeconds(10);

  private S3TestOptions() {}

  static S3Options of(URI endpoint, String bucket, Path spool) {
    return of(endpoint, bucket, spool, "n1", TIMEOUT);
  }

  static S3Options of(URI endpoint, String bucket, Path spool, String nodeId, Duration timeout) {
    return of(endpoint, bucket, spool, nodeId, timeout, S3Checksums.WHEN_SUPPORTED, true);
  }

  static S3Options of(
      URI endpoint,
      String bucket,
      Path spool,
      String nodeId,
      Duration timeout,
      S3Checksums checksums,
      boolean chunkedEncoding) {
    return of(
        endpoint,
        bucket,
        spool,
        nodeId,
        timeout,
        checksums,
        chunkedEncoding,
        PART_BYTES,
        S3Fallbacks.ALL);
  }

  static S3Options signed(
      URI endpoint, String bucket, Path spool, String region, S3Credentials credentials) {
    return new S3Options(
        bucket,
        region,
        Optional.of(endpoint),
        true,
        "",
        credentials,
        S3Checksums.WHEN_SUPPORTED,
        true,
        PART_BYTES,
        2,
        TIMEOUT,
        10_000_000,
        spool,
        "n1",
        S3Encryption.OF_BUCKET,
        S3Fallbacks.ALL,
        Optional.empty());
  }

  static S3Options encrypted(URI endpoint, String bucket, Path spool, S3Encryption encryption) {
    return new S3Options(
        bucket,
        "us-east-1",
        Optional.of(endpoint),
        true,
        "",
        new S3Credentials.Key(S3Server.KEY, S3Server.SECRET),
        S3Checksums.WHEN_SUPPORTED,
        true,
        PART_BYTES,
        2,
        TIMEOUT,
        10_000_000,
        spool,
        "n3",
        encryption,
        S3Fallbacks.ALL,
        Optional.empty());
  }

  /** As if the operator had set the default checksums and encoding. */
  static S3Options explicit(URI endpoint, String bucket, Path spool) {
    return of(
        endpoint,
        bucket,
        spool,
        "n1",
        TIMEOUT,
        S3Checksums.WHEN_SUPPORTED,
        true,
        PART_BYTES,
        new S3Fallbacks(false, false));
  }

  static S3Options through(Optional<WebProxy> proxy, URI endpoint, String bucket, Path spool) {
    return new S3Options(
        bucket,
        "us-east-1",
        Optional.of(endpoint),
        true,
        "",
        new S3Credentials.Key(S3Server.KEY, S3Server.SECRET),
        S3Checksums.WHEN_SUPPORTED,
        true,
        PART_BYTES,
        2,
        TIMEOUT,
        10_000_000,
        spool,
        "n1",
        S3Encryption.OF_BUCKET,
        S3Fallbacks.ALL,
        proxy);
  }

  static S3Options inPartsOf(long partBytes, URI endpoint, String bucket, Path spool) {
    return of(
        endpoint,
        bucket,
        spool,
        "n2",
        TIMEOUT,
        S3Checksums.WHEN_SUPPORTED,
        true,
        partBytes,
        S3Fallbacks.ALL);
  }

  private static S3Options of(
      URI endpoint,
      String bucket,
      Path spool,
      String nodeId,
      Duration timeout,
      S3Checksums checksums,
      boolean chunkedEncoding,
      long partBytes,
      S3Fallbacks fallbacks) {
    return new S3Options(
        bucket,
        "us-east-1",
        Optional.of(endpoint),
        true,
        "some/prefix/",
        new S3Credentials.Key(S3Server.KEY, S3Server.SECRET),
        checksums,
        chunkedEncoding,
        partBytes,
        2,
        timeout,
        10_000_000, // so that large bodies get hardly more time
        spool,
        nodeId,
        S3Encryption.OF_BUCKET,
        fallbacks,
        Optional.empty());
  }
}
