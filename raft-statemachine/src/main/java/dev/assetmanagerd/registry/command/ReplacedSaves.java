package dev.assetmanagerd.registry.command;

import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.SetMember;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.table.blob.DeletedAssetRows;
import dev.assetmanagerd.registry.transaction.Tables;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Adds replaced saves to a recovery record as fallbacks. Store replication copies small objects
 * first, so a replica may have the newest record but only the blobs of an older, replaced save.
 */
public record ReplacedSaves(Tables tables) {
  private static final int MAX_CONSIDERED = 256;

  /** The VM's record as it is written to the store; empty for an unknown VM. */
  public Optional<RecoveryRecord> recordOf(String name) {
    return new AssetRecoveryMetadata(tables).recoveryRecordOf(name).map(this::addedTo);
  }

  private RecoveryRecord addedTo(RecoveryRecord record) {
    if (!tables.has(FormatFeature.REPLACED_SAVES) || record.getSavesCount() == 0) {
      return record;
    }
    RecoveryRecord.Builder replaced = RecoveryRecord.newBuilder();
    LabelBudget labels = new LabelBudget();
    List<Supplier<DeletedRecord>> all = candidates(record.getName());
    for (int i = 0; i < all.size(); i++) {
      // To keep the record small, list older saves at exponentially growing intervals.
      if (Integer.bitCount(i) <= 1 || i == all.size() - 1) {
        DeletedRecord save = all.get(i).get();
        if (wasReplaced(save, record)) {
          replaced.addSaves(labels.apply(save));
        }
      }
    }
    replaced.getSavesList().stream()
        .flatMap(save -> save.getMembersList().stream())
        .distinct()
        .forEach(member -> file(member).map(labels).ifPresent(replaced::addMembers));
    return replaced.getSavesCount() == 0
        ? record
        : record.toBuilder().setReplaced(replaced).build();
  }

  /** Expired saves, and then deleted ones, the newest first. */
  private List<Supplier<DeletedRecord>> candidates(String vm) {
    Set<String> kept = Set.copyOf(tables.saves().kept(vm));
    List<Supplier<DeletedRecord>> all = new ArrayList<>();
    tables.saves().of(vm).stream()
        .filter(id -> !kept.contains(id))
        .limit(MAX_CONSIDERED)
        .forEach(id -> all.add(() -> live(id).orElseThrow()));
    tables
        .deleted()
        .numbersOfSaves(vm, tables.vms().uid(vm), MAX_CONSIDERED)
        .forEach(number -> all.add(() -> tables.deleted().get(number).record()));
    return all;
  }

  /**
   * Whether a save of this VM expired or was replaced. False for saves that were deleted
   * explicitly, and for those of an earlier VM with the same name.
   */
  private static boolean wasReplaced(DeletedRecord save, RecoveryRecord vm) {
    return (save.getDeletedAt() == 0 || save.getCollected())
        && save.getSnapshot().getVm().equals(vm.getName())
        && save.getSnapshot().getNumber() >= vm.getRecord().getFirstNumber();
  }

  private Optional<DeletedRecord> file(SetMember member) {
    return live(member.getAssetId())
        .filter(file -> SetHandler.isMember(file.getAsset().toBuilder(), member))
        .or(() -> tables.deleted().deletion(member).map(DeletedAssetRows.Deletion::record));
  }

  private Optional<DeletedRecord> live(String id) {
    return tables.asset(id).map(asset -> new AssetRecoveryMetadata(tables).of(asset).build());
  }
}
