package dev.assetmanagerd.agent.save.journal;

import dev.assetmanagerd.call.CallScope;
import java.time.Instant;
import java.util.Map;

/**
 * What the agent adds to a request when it receives it.
 *
 * @param token identifies the save on this host, and is its id
 * @param callerKey the caller's name with its idempotency key; empty without a key
 * @param headers those that identify the caller to the cluster
 */
public record SaveReceipt(
    String token, Instant time, String callerKey, Map<String, String> headers) {
  /** Returns the current caller's name with its idempotency key; empty without a key. */
  public static String currentCallerKey() {
    CallScope scope = CallScope.current();
    return scope.idempotencyKey().map(given -> scope.callerName() + " " + given).orElse("");
  }
}
