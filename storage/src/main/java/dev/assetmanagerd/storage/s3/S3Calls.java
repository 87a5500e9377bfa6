package dev.assetmanagerd.storage.s3;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.slf4j.LoggerFactory;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.services.s3.S3AsyncClient;

/**
 * Sends requests to the bucket and limits their time. Thread-safe.
 *
 * <p>An attempt may take a third of the time of its request. So if one is lost in the network,
 * there is time for others.
 */
final class S3Calls {
  private static final int ATTEMPTS_PER_CALL = 3;

  /** The SDK enforces the limits. In case it fails to, we stop waiting this much later. */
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

  /** Work with either kind of checksums. */
  interface Work<T> {
    T with(S3Calls calls) throws IOException;
  }

  /** Does some work. If the server refuses SHA-256 checksums, does it again with MD5. */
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
    return await(what, limit(bodyBytes), answer);
  }

  <T> T await(String what, Duration limit, CompletableFuture<T> answer) throws IOException {
    try {
      return awaitRaw(limit, answer);
    } catch (ExecutionException | TimeoutException e) {
      throw errors.map(what, e);
    }
  }

  /** Like {@link #await}, for callers that handle failures themselves. */
  <T> T awaitRaw(Duration limit, CompletableFuture<T> answer)
      throws InterruptedIOException, ExecutionException, TimeoutException {
    return awaitRaw(limit, answer, unwanted -> {});
  }

  /**
   * Like {@link #awaitRaw(Duration, CompletableFuture)}.
   *
   * @param discard gets a response that arrives at the moment when this stops waiting
   */
  <T> T awaitRaw(Duration limit, CompletableFuture<T> answer, Consumer<T> discard)
      throws InterruptedIOException, ExecutionException, TimeoutException {
    return awaitWithin(limit.plus(GRACE), answer, discard);
  }

  static <T> T awaitWithin(Duration limit, CompletableFuture<T> answer, Consumer<T> discard)
      throws InterruptedIOException, ExecutionException, TimeoutException {
    try {
      return answer.get(limit.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      giveUp(answer, discard);
      throw new TimeoutException("no answer in " + limit.toMillis() + " ms");
    } catch (InterruptedException e) {
      giveUp(answer, discard);
      Thread.currentThread().interrupt();
      InterruptedIOException interrupted = new InterruptedIOException("waiting for S3");
      interrupted.initCause(e);
      throw interrupted;
    }
  }

  private static <T> void giveUp(CompletableFuture<T> answer, Consumer<T> discard) {
    if (!answer.cancel(true) && !answer.isCompletedExceptionally()) {
      discard.accept(answer.join());
    }
  }
}
