package dev.assetmanagerd.registry;

import java.util.List;

/** The migrations from format level 2 to 3, in order. Nothing here may change. */
final class LevelThreeSchema {
  static final List<List<String>> STEPS =
      List.of(
          ImportSchema.STEP,
          BackupSchema.STEP,
          MemberNotes.STEP,
          AuditSchema.STEP,
          QuotaSchema.STEP,
          AssetUse.STEP);

  private LevelThreeSchema() {}
}
