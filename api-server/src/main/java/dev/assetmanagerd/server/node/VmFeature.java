package dev.assetmanagerd.server.node;

import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.config.AccessOptions;
import dev.assetmanagerd.config.LeaseOptions;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.S3Options;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.fleet.FleetPrefetcher;
import dev.assetmanagerd.garbage.GarbageFeature;
import dev.assetmanagerd.set.SetService;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.transfer.PackTransferPresigner;
import dev.assetmanagerd.transfer.TransferModule;
import dev.assetmanagerd.vm.OwnerService;
import dev.assetmanagerd.vm.VmEraser;
import dev.assetmanagerd.vm.VmOwnerWaiter;
import dev.assetmanagerd.vm.VmService;
import dev.assetmanagerd.vm.erasure.ErasureRecords;
import dev.assetmanagerd.vm.recovery.RecoveryFeature;
import java.util.Optional;

/**
 * The calls about sets and VMs.
 *
 * @param direct lets hosts transfer saves to and from the bucket themselves
 */
record VmFeature(PackTransferPresigner direct) {
  static VmFeature start(
      NodeContext node,
      NodeConfig config,
      StoreFeature store,
      FileFeature files,
      RecoveryFeature recovery,
      TransferModule transfers,
      GarbageFeature garbage,
      FleetPrefetcher fleet) {
    RegistryAccess calls = node.registry();
    RpcTable rpcs = node.rpcs();
    BlobStore blobs = store.blobs();
    AssetSettings assets = store.assets();
    PackTransferPresigner direct =
        new PackTransferPresigner(
            S3Options.directHosts(config) ? store.transfers().direct() : Optional::empty);
    SetService sets =
        SetService.of(
            calls,
            transfers.intake(),
            transfers.createPackUploads(direct),
            assets,
            LeaseOptions.read(config),
            files.signatures(),
            store.ownership(),
            recovery.records(),
            node.clock());
    sets.bindTo(rpcs);
    ErasureRecords erasures = new ErasureRecords(calls, blobs, assets::backend);
    VmService vms =
        new VmService(
            calls,
            sets,
            files.signatures(),
            store.ownership(),
            recovery.reconciler(),
            recovery.records(),
            new VmEraser(calls, erasures, garbage::reap),
            new VmOwnerWaiter(calls, fleet),
            node.clock(),
            node.threads(Threads.unqueued("vm-%d", FileFeature.WAITING_THREADS)));
    vms.bindTo(rpcs);
    new OwnerService(vms, calls, recovery.records(), config.get(AccessOptions.CONFINE_VMS))
        .bindTo(rpcs);
    return new VmFeature(direct);
  }
}
