package dev.assetmanagerd.clustertests.client;

import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.clustertests.Node;
import java.time.Duration;
import java.util.Map;

/** The lease calls of one node over one protocol. Thread-safe; calls block. */
public record LeaseClient(UnaryCaller caller, Node node, Duration timeout) {
  /** Acquires a lease and returns its id. */
  public String acquire(String assetId, String acquiredBy, Map<String, String> headers)
      throws CallFailedException {
    var request =
        AcquireAssetRequest.newBuilder().setAssetId(assetId).setAcquiredBy(acquiredBy).build();
    return caller
        .call(node, AssetManagerServiceGrpc.getAcquireAssetMethod(), request, headers, timeout)
        .message()
        .getLeaseId();
  }

  void release(String leaseId) throws CallFailedException {
    var request = ReleaseAssetRequest.newBuilder().setLeaseId(leaseId).build();
    caller.call(node, AssetManagerServiceGrpc.getReleaseAssetMethod(), request, Map.of(), timeout);
  }

  /** Returns the asset's lease count from a linearizable read. */
  public int referenceCount(String assetId) throws CallFailedException {
    var request = GetAssetRequest.newBuilder().setId(assetId).build();
    return caller
        .call(node, AssetManagerServiceGrpc.getGetAssetMethod(), request, Map.of(), timeout)
        .message()
        .getAsset()
        .getReferenceCount();
  }
}
