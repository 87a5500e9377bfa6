package dev.assetmanagerd.lease;

import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.lease.v1.LeaseServiceGrpc;
import dev.assetmanagerd.settings.LeaseLimits;

/**
 * The calls about leases and sessions. Those that acquire, renew or reconcile leases hold no thread
 * while they wait, because every host makes them.
 */
public final class LeaseFeature {
  private LeaseFeature() {}

  public static void bind(RpcTable rpcs, RegistryAccess registry, LeaseLimits limits) {
    var changes = new LeaseChanges(registry, limits);
    var reads = new LeaseReads(registry);
    rpcs.async(LeaseServiceGrpc.getAcquireLeasesMethod(), changes::acquire);
    rpcs.async(LeaseServiceGrpc.getRenewLeasesMethod(), changes::renew);
    rpcs.blocking(LeaseServiceGrpc.getGetLeaseMethod(), reads::get);
    rpcs.blocking(LeaseServiceGrpc.getListLeasesMethod(), reads::list);
    rpcs.blocking(LeaseServiceGrpc.getReleaseHolderMethod(), changes::releaseHolder);
    rpcs.blocking(LeaseServiceGrpc.getOpenSessionMethod(), changes::open);
    rpcs.async(LeaseServiceGrpc.getKeepSessionMethod(), changes::keep);
    rpcs.blocking(LeaseServiceGrpc.getAttachLeasesMethod(), changes::attach);
    rpcs.async(LeaseServiceGrpc.getReconcileSessionMethod(), reads::reconcile);
    rpcs.blocking(LeaseServiceGrpc.getCloseSessionMethod(), changes::close);
    rpcs.blocking(LeaseServiceGrpc.getListSessionsMethod(), reads::sessions);
    rpcs.blocking(LeaseServiceGrpc.getFindIdsMethod(), reads::findIds);
  }
}
