package dev.assetmanagerd.registry.command;

import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.registry.table.vm.VmUidRows;
import dev.assetmanagerd.registry.transaction.Tables;

/**
 * The part of a recovery record that only an erasure needs: the blobs that the VM has given up, and
 * the earlier VMs of its name with theirs. What exceeds the limits is left to the sweep.
 */
record FormerBlobLists(Tables tables) {
  // Every save rewrites the record.
  private static final int MAX_EARLIER = 32;
  private static final int MAX_EARLIER_BYTES = 128 << 10;

  void addTo(RecoveryRecord.Builder record) {
    String name = record.getName();
    addLists(name, record);
    int bytes = 0;
    for (VmUidRows.Known vm : tables.vms().uids().unerased(name, MAX_EARLIER)) {
      if (vm.record().hasOptions() && bytes < MAX_EARLIER_BYTES) {
        RecoveryRecord.Builder earlier =
            RecoveryRecord.newBuilder()
                .setRecord(vm.record().toBuilder().clearEndedClaims().clearResults());
        addLists(name, earlier);
        bytes += earlier.build().getSerializedSize();
        record.addEarlier(earlier);
      }
    }
  }

  private void addLists(String name, RecoveryRecord.Builder vm) {
    String uid = VmRows.uid(name, vm.getRecord());
    for (String location : tables.erasures().formerForRecord(name, uid)) {
      vm.addFormerLocations(location);
      if (tables.writers().wrote(uid, location)) {
        vm.addWrittenLocations(location);
      }
    }
  }

  /** Adds the lists of a record to the registry. */
  void recover(RecoveryRecord record) {
    String name = record.getName();
    recoverLists(name, record);
    if (tables.has(FormatFeature.BLOB_WRITERS)) {
      for (RecoveryRecord earlier : record.getEarlierList()) {
        String uid = VmRows.uid(name, earlier.getRecord());
        if (!uid.equals(VmRows.uid(name, record.getRecord()))
            && tables
                .vms()
                .uids()
                .find(name, uid)
                .filter(vm -> vm.record().hasOptions())
                .isEmpty()) {
          tables.vms().uids().retire(name, earlier.getRecord());
        }
        recoverLists(name, earlier);
      }
    }
  }

  private void recoverLists(String name, RecoveryRecord vm) {
    String uid = VmRows.uid(name, vm.getRecord());
    vm.getFormerLocationsList()
        .forEach(location -> tables.erasures().addFormer(name, uid, location));
    vm.getWrittenLocationsList().forEach(location -> tables.writers().recover(location, name, uid));
  }
}
