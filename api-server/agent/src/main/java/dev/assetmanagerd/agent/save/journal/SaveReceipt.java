package dev.assetmanagerd.agent.save.journal;

import java.time.Instant;
import java.util.Map;

/**
 * What the agent adds to a request when it receives it.
 *
 * @param token identifies the save on this host, and is its id unless the caller has chosen one
 * @param leaseId is used only if the request asks for a lease
 * @param callerKey the caller's name with its idempotency key; empty without a key
 * @param headers those that identify the caller to the cluster
 * @param keepProofs whether the save keeps the signatures of the set that it comes from
 */
public record SaveReceipt(
    String token,
    String leaseId,
    Instant time,
    String callerKey,
    Map<String, String> headers,
    boolean keepProofs) {
  public SaveReceipt withToken(String other) {
    return new SaveReceipt(other, leaseId, time, callerKey, headers, keepProofs);
  }
}
