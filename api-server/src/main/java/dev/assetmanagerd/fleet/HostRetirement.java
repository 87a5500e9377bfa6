package dev.assetmanagerd.fleet;

import dev.assetmanagerd.asset.ChannelRequests;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import dev.assetmanagerd.prefetch.v1.RetireHostRequest;
import dev.assetmanagerd.prefetch.v1.RetireHostResponse;
import dev.assetmanagerd.settings.HostSelector;
import java.util.concurrent.Executor;

/** Answers RetireHost. */
record HostRetirement(RegistryAccess registry, ClusterAgentQuery agents) {
  void bindTo(RpcTable rpcs, Executor threads) {
    rpcs.blocking(PrefetchServiceGrpc.getRetireHostMethod(), threads, "host_id", this::retire);
  }

  private RetireHostResponse retire(RetireHostRequest request) {
    String id = FieldChecks.id("host_id", request.getHostId());
    HostSelector selector = ChannelRequests.hosts("host_id", id);
    if (!request.getForce() && isRunning(id, selector)) {
      throw ApiErrors.failedPrecondition(
          "host_id: %s is a connected agent or a member of the cluster, so VMs may need its assets; to forget only the directories that it no longer reports, set force (--force)"
              .formatted(ApiErrors.quoted(id)));
    }
    return RetireHostResponse.newBuilder()
        .setAssetCount(DirectoryRecorder.retire(registry, CallScope.current(), id))
        .build();
  }

  private boolean isRunning(String id, HostSelector selector) {
    return agents.nodeId().equals(id)
        || agents.links().otherIds().contains(id)
        || RegistryAccess.await(agents.list(selector), registry.deadline()).getAgentsList().stream()
            .anyMatch(Agent::getConnected);
  }
}
