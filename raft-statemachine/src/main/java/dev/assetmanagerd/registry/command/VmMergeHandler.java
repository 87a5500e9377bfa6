package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;

import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.assetmanagerd.log.v1.MergeVm;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.model.VmVersionVector;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.registry.table.vm.RecoveryRecordRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.registry.table.vm.VmVersionVectorRows;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.List;

/**
 * Replaces a VM's state with the result of merging the registry and its recovery records. A large
 * state arrives in several commands, and takes effect atomically with the last one.
 */
record VmMergeHandler(Transaction tx) {
  static final RegistryFeature<VmMergeHandler> FEATURE =
      new RegistryFeature<>(
          VmMergeHandler::new,
          List.of(
              command(
                  MergeVm.class,
                  FormatFeature.RECONCILIATION,
                  AuditEventDefinition.never(),
                  VmMergeHandler::merge)),
          List.of(
              VmVersionVectorRows.EPOCH,
              VmVersionVectorRows.TABLE,
              TableDefinition.table(
                  FormatFeature.RECONCILIATION,
                  "vm_merges",
                  "SELECT name, number, piece FROM vm_merges ORDER BY name, number",
                  "TIB",
                  "CREATE TABLE vm_merges (name TEXT NOT NULL, number INTEGER NOT NULL, piece BLOB NOT NULL, PRIMARY KEY (name, number)) STRICT")));

  private Outcome merge(MergeVm command) {
    String name = command.getName();
    if (!tx.store().state().getStoreId().equals(command.getStoreId())) {
      return Rejections.rejected(
          Rule.RULE_STORE_LEFT, "store_id", "the cluster has moved to another store");
    }
    if (tx.recoveryRecords().state(name).map(RecoveryRecordRows.State::sequence).orElse(0L)
        != command.getExpectedSequence()) {
      return Rejections.rejected(
          Rule.RULE_CHANGED, "expected_sequence", "the VM \"" + name + "\" has changed meanwhile");
    }
    if (command.getSha256().isEmpty()) {
      tx.sql.update(
          "INSERT OR REPLACE INTO vm_merges VALUES (?, ?, ?)",
          name,
          command.getNumber(),
          command.getPiece().toByteArray());
      return VmHandler.changed(List.of());
    }
    byte[] bytes = assemble(command);
    if (!Hashing.sha256().hashBytes(bytes).toString().equals(command.getSha256())) {
      return Rejections.rejected(
          Rule.RULE_CHANGED, "sha256", "another node is merging the VM \"" + name + "\"");
    }
    RecoveryRecord record;
    try {
      record = RecoveryRecord.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      return Rejections.invalid("piece", "the pieces are not a recovery record");
    }
    if (!record.getName().equals(name)
        || record.getSequence() < command.getExpectedSequence()
        || record.getSequence() != VmVersionVector.of(record).latest().getSequence()) {
      return Rejections.invalid(
          "piece", "the record must have the VM's name and its latest sequence number");
    }
    Outcome malformed = new RecoveryHandler(tx).malformed(record);
    if (malformed != null) {
      return malformed;
    }
    if (record.getSavesCount() > 0 && new ErasedVms(tx).covers(record)) {
      return Rejections.rejected(Rule.RULE_CHANGED, "name", "the VM \"" + name + "\" was erased");
    }
    new FormerBlobLists(tx).recover(record);
    tx.sql.update("DELETE FROM vm_merges WHERE name = ?", name);
    replace(record);
    if (command.getChanged()) {
      tx.recoveryRecords().changed(name);
    }
    return VmHandler.changed(List.of());
  }

  private byte[] assemble(MergeVm last) {
    List<ByteString> earlier =
        tx.sql.list(
            "SELECT piece FROM vm_merges WHERE name = ? AND number < ? ORDER BY number",
            row -> ByteString.copyFrom(row.bytes(1)),
            last.getName(),
            last.getNumber());
    return ByteString.copyFrom(earlier).concat(last.getPiece()).toByteArray();
  }

  private void replace(RecoveryRecord record) {
    VmRows vms = tx.vms();
    String name = record.getName();
    VmRecord old = vms.get(name);
    VmRecord.Builder vm = record.getRecord().toBuilder();
    // If the registry already has this deletion, keep its saves so that it can be undone.
    if (!(old.getDeleted() && vm.getDeleted() && old.getRevision() == vm.getRevision())) {
      vms.saves().expire(name);
    }
    new RecoveryHandler(tx).addSaves(record);
    if (vm.getDeleted()) {
      vms.put(name, vm.setEndsAt(tx.clockMillis()));
    } else {
      // Recovery records omit the status that hosts report. Keep it if the VM's run is the same.
      if (old.getClaim() == vm.getClaim() && old.getLastList().equals(vm.getLastList())) {
        vm.addAllPending(old.getPendingList());
        if (old.hasOwner()) {
          vm.setOwner(old.getOwner());
        }
      }
      vms.renew(name, vm);
    }
    vms.recoveryRecords().ancestry().replace(name, VmVersionVector.of(record));
  }
}
