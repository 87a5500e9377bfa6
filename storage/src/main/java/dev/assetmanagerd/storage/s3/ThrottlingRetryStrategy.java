package dev.assetmanagerd.storage.s3;

import software.amazon.awssdk.retries.api.AcquireInitialTokenRequest;
import software.amazon.awssdk.retries.api.AcquireInitialTokenResponse;
import software.amazon.awssdk.retries.api.BackoffStrategy;
import software.amazon.awssdk.retries.api.RecordSuccessRequest;
import software.amazon.awssdk.retries.api.RecordSuccessResponse;
import software.amazon.awssdk.retries.api.RefreshRetryTokenRequest;
import software.amazon.awssdk.retries.api.RefreshRetryTokenResponse;
import software.amazon.awssdk.retries.api.RetryStrategy;
import software.amazon.awssdk.retries.api.RetryToken;

/**
 * Retries a throttled request until its timeout. S3 throttles a growing load for longer than the
 * few attempts that other failures get.
 *
 * @param standard decides about all other failures
 */
record ThrottlingRetryStrategy(RetryStrategy standard, BackoffStrategy pauses)
    implements RetryStrategy {
  private record Token(RetryToken standard, int slowDowns) implements RetryToken {}

  @Override
  public AcquireInitialTokenResponse acquireInitialToken(AcquireInitialTokenRequest request) {
    AcquireInitialTokenResponse first = standard.acquireInitialToken(request);
    return AcquireInitialTokenResponse.create(new Token(first.token(), 0), first.delay());
  }

  @Override
  public RefreshRetryTokenResponse refreshRetryToken(RefreshRetryTokenRequest request) {
    Token token = (Token) request.token();
    if (S3Errors.isSlowDown(request.failure())) {
      int slowDowns = token.slowDowns() + 1;
      return RefreshRetryTokenResponse.create(
          new Token(token.standard(), slowDowns), pauses.computeDelay(slowDowns + 1));
    }
    RefreshRetryTokenResponse next =
        standard.refreshRetryToken(request.toBuilder().token(token.standard()).build());
    return RefreshRetryTokenResponse.create(
        new Token(next.token(), token.slowDowns()), next.delay());
  }

  @Override
  public RecordSuccessResponse recordSuccess(RecordSuccessRequest request) {
    return standard.recordSuccess(
        RecordSuccessRequest.create(((Token) request.token()).standard()));
  }

  @Override
  public int maxAttempts() {
    return standard.maxAttempts();
  }

  /**
   * Returns false, or the SDK would rebuild the strategy with {@link #toBuilder} and drop this
   * wrapper.
   */
  @Override
  public boolean useClientDefaults() {
    return false;
  }

  @Override
  public Builder<?, ?> toBuilder() {
    return standard.toBuilder();
  }
}
