package dev.assetmanagerd.vm.recovery;

import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.store.StoreOwnership;
import java.util.function.Supplier;

/** The jobs that keep the recovery records in the store and the VMs in the registry equal. */
public record RecoveryFeature(VmReconciler reconciler, RecoveryRecordWriter records) {
  public static RecoveryFeature start(
      NodeContext node,
      StoreOwnership ownership,
      BlobStore blobs,
      Supplier<StorageBackend> backend) {
    var reconciler = new VmReconciler(node, ownership, blobs, backend);
    var records = new RecoveryRecordWriter(node, ownership, reconciler);
    records.start();
    return new RecoveryFeature(reconciler, records);
  }
}
