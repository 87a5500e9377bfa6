package dev.assetmanagerd.storage.s3;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.LoggerFactory;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.services.s3.S3AsyncClient;

/**
 * Sends requests to the bucket and limits their time. Thread-safe.
 *
 * <p>Each attempt may take a third of the request's timeout, which leaves time for retries if it
 * gets no answer.
 */
final class S3Calls {
  private static final int ATTEMPTS_PER_CALL = 3;

  /** How long to wait beyond a request's timeout, in case the SDK fails to enforce it. */
  private static final Duration GRACE = Duration.ofSeconds(2);

  private final S3AsyncClient client;
  private final S3Options options;
  private final S3Errors errors;

  S3Calls(S3AsyncClient client, S3Options options) {
    this.client = client;
    this.options = options;
    this.errors = new S3Errors(options.storeName());
  }

  S3AsyncClient client() {
    return client;
  }

  S3Options options() {
    return options;
  }

  /** An operation that can run with either SHA-256 or MD5 checksums. */
  interface Work<T> {
    T with(S3Calls calls) throws IOException;
  }

  /** Runs an operation, and repeats it with MD5 if the server rejects SHA-256 checksums. */
  @CanIgnoreReturnValue
  <T> T adapting(Work<T> work) throws IOException {
    try {
      return work.with(this);
    } catch (IOException e) {
      if (!S3Errors.isUnsupported(e) || e instanceof BlobStoreUnavailableException) {
        throw e;
      }
      if (options.checksums() == S3Checksums.WHEN_REQUIRED) {
        throw new IOException(e.getMessage() + "; " + S3Probe.SETTINGS, e);
      }
      LoggerFactory.getLogger(S3Calls.class)
          .warn(
              "{}; trying without SHA-256, as with UNKEY_ASSETMANAGERD_S3_CHECKSUMS=when_required",
              e.getMessage());
      return new S3Calls(client, options.withMd5()).adapting(work);
    }
  }

  S3Errors errors() {
    return errors;
  }

  /** Sets the time limit of a request with a body of this size. */
  Consumer<AwsRequestOverrideConfiguration.Builder> within(long bodyBytes) {
    return within(limit(bodyBytes));
  }

  Consumer<AwsRequestOverrideConfiguration.Builder> within(Duration limit) {
    return config ->
        config.apiCallTimeout(limit).apiCallAttemptTimeout(limit.dividedBy(ATTEMPTS_PER_CALL));
  }

  /** Returns how long a request with a body of this size may take, with all its attempts. */
  Duration limit(long bodyBytes) {
    long transfer = bodyBytes / options.minBytesPerSecond();
    return options.timeout().plusSeconds(transfer * ATTEMPTS_PER_CALL);
  }

  /**
   * Waits for a response.
   *
   * @param what the request does, for messages
   */
  <T> T await(String what, long bodyBytes, CompletableFuture<T> answer) throws IOException {
    return await(what, limit(bodyBytes), answer, unwanted -> {});
  }

  /**
   * Waits for a response. A failure has the SDK's exception as its cause.
   *
   * @param discard gets a response that arrives at the moment when this stops waiting
   */
  <T> T await(String what, Duration limit, CompletableFuture<T> answer, Consumer<T> discard)
      throws IOException {
    return awaitWithin(limit.plus(GRACE), answer, discard, cause -> errors.map(what, cause));
  }

  static <T> T awaitWithin(
      Duration limit,
      CompletableFuture<T> answer,
      Consumer<T> discard,
      Function<Throwable, IOException> failed)
      throws IOException {
    try {
      return Await.result(
          answer,
          limit,
          cause -> cause instanceof InterruptedException ? Await.asIo(cause) : failed.apply(cause),
          () ->
              failed.apply(
                  new TimeoutException(
                      "the S3 store gave no answer in " + limit.toMillis() + " ms")));
    } catch (IOException e) {
      if (!answer.cancel(true) && !answer.isCompletedExceptionally()) {
        discard.accept(answer.resultNow());
      }
      throw e;
    }
  }
}
