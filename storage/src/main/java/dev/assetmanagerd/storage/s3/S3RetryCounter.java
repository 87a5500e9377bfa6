package dev.assetmanagerd.storage.s3;

import java.util.concurrent.atomic.LongAdder;
import software.amazon.awssdk.core.interceptor.Context;
import software.amazon.awssdk.core.interceptor.ExecutionAttribute;
import software.amazon.awssdk.core.interceptor.ExecutionAttributes;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;

/** Counts requests that are repeated after a failure. Thread-safe. */
final class S3RetryCounter implements ExecutionInterceptor {
  private static final ExecutionAttribute<Boolean> SENT =
      new ExecutionAttribute<>("assetmanagerd.sent");

  private final LongAdder count = new LongAdder();

  long count() {
    return count.sum();
  }

  /** Starts again at zero. No request may be running. */
  void reset() {
    count.reset();
  }

  /** Counts each attempt of a request except the first. */
  @Override
  public void beforeTransmission(Context.BeforeTransmission context, ExecutionAttributes call) {
    if (Boolean.TRUE.equals(call.getAttribute(SENT))) {
      count.increment();
    }
    call.putAttribute(SENT, true);
  }
}
