package dev.assetmanagerd.registry.command;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.SetMember;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.table.LabelRows;
import dev.assetmanagerd.registry.table.PullRows;
import dev.assetmanagerd.registry.table.vm.RecoveryRecordRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.registry.transaction.Tables;
import java.util.Optional;

/** Collects the metadata needed to undelete an asset, or to recover a VM from the store. */
public record AssetRecoveryMetadata(Tables tables) {
  DeletedRecord.Builder of(Asset asset) {

    String id = asset.getId();
    DeletedRecord.Builder record =
        DeletedRecord.newBuilder()
            .setAsset(asset.toBuilder().clearReferenceCount())
            .setOwner(tables.quotas().owner(id))
            .setLabelRevision(LabelRows.revision(tables, id))
            .addAllSignatures(SignatureHandler.of(tables.sql, id))
            .setMetadata(
                PullRows.metadata(tables.sql, id, tables.formatLevel()).orElse(ByteString.EMPTY))
            .setSparseDigest(tables.digests().of(asset.getChecksum()));
    tables
        .sets()
        .members(asset)
        .forEach(member ->
            record
                .addMembersBuilder()
                .setAssetId(member.getId())
                .setChecksum(member.getChecksum()));
    tables.saves().find(id).ifPresent(record::setSnapshot);
    tables.writers().of(asset.getLocation()).ifPresent(record::setWriter);
    return record;
  }

  /** Builds a VM's recovery record from its current state; empty if the VM is unknown. */
  public Optional<RecoveryRecord> recoveryRecordOf(String name) {
    VmRows vms = tables.vms();
    return vms.recoveryRecords()
        .state(name)
        .map(state -> {
          VmRecord record = vms.get(name);
          RecoveryRecord.Builder note =
              RecoveryRecord.newBuilder()
                  .setName(name)
                  .setSequence(state.sequence())
                  .addAllAncestry(vms.recoveryRecords().ancestry().of(name).stored())
                  .setRecord(
                      RecoveryRecordRows.essentials(record).toBuilder()
                          .addAllEndedClaims(record.getEndedClaimsList()));
          new FormerBlobLists(tables).addTo(note);
          LabelBudget labels = new LabelBudget();
          vms.saves().kept(name).forEach(id -> note.addSaves(labels.apply(of(id).build())));
          note.getSavesList().stream()
              .flatMap(save -> save.getMembersList().stream())
              .map(SetMember::getAssetId)
              .distinct()
              .forEach(id -> note.addMembers(labels.apply(of(id).build())));
          return note.build();
        });
  }

  private DeletedRecord.Builder of(String id) {
    return of(tables.asset(id).orElseThrow());
  }
}
