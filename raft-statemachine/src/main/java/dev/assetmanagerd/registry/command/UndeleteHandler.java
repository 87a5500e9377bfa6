package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;
import static dev.assetmanagerd.registry.table.TableDefinition.table;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.imagename.v1.ImageMove;
import dev.assetmanagerd.log.v1.AssetUndeleted;
import dev.assetmanagerd.log.v1.DeletedPurged;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.PurgeDeleted;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.log.v1.SetMember;
import dev.assetmanagerd.log.v1.UndeleteAsset;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.LabelRows;
import dev.assetmanagerd.registry.table.PullRows;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.registry.table.blob.DeletedAssetRows;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Retains deleted assets for a while, and undeletes or purges them. */
record UndeleteHandler(Transaction tx) {

  /**
   * The tables for deleted assets. The {@code record} column holds a {@link DeletedRecord}; the
   * asset's fields and labels are duplicated outside it so that queries can use them.
   */
  private static final List<TableDefinition> TABLES =
      List.of(
          table(
              FormatFeature.UNDELETE,
              "deleted_assets",
              "SELECT number, expires_at, record FROM deleted_assets ORDER BY number",
              "IIB",
              """
              CREATE TABLE deleted_assets (
                number INTEGER PRIMARY KEY,
                id TEXT NOT NULL,
                backend INTEGER NOT NULL,
                location TEXT NOT NULL,
                checksum TEXT NOT NULL,
                size_bytes INTEGER NOT NULL,
                owner TEXT NOT NULL,
                expires_at INTEGER NOT NULL,
                record BLOB NOT NULL
              ) STRICT
              """,
              "CREATE INDEX deleted_assets_by_id ON deleted_assets (id, number)",
              "CREATE INDEX deleted_assets_by_location ON deleted_assets (location, backend, checksum)",
              "CREATE INDEX deleted_assets_by_owner ON deleted_assets (owner, size_bytes)",
              "CREATE INDEX deleted_assets_by_expiry ON deleted_assets (expires_at, number, size_bytes)",
              """
              CREATE TABLE deleted_labels (
                number INTEGER NOT NULL REFERENCES deleted_assets (number) ON DELETE CASCADE,
                key TEXT NOT NULL,
                value TEXT NOT NULL,
                PRIMARY KEY (number, key)
              ) STRICT, WITHOUT ROWID
              """,
              "CREATE INDEX deleted_labels_by_label ON deleted_labels (key, value, number)"),
          DeletedAssetRows.LAST_NUMBER);

  static final RegistryFeature<UndeleteHandler> FEATURE =
      new RegistryFeature<>(
          UndeleteHandler::new,
          List.of(
              command(
                  UndeleteAsset.class,
                  FormatFeature.UNDELETE,
                  AuditEventDefinition.id(UndeleteAsset::getAssetId),
                  UndeleteHandler::undelete),
              command(
                  PurgeDeleted.class,
                  FormatFeature.UNDELETE,
                  AuditEventDefinition.id(PurgeDeleted::getAssetId)
                      .onSuccess((command, outcome) ->
                          AuditEventDefinition.eventIfAny(
                              outcome.getDeletedPurged().getAssetIdsList())),
                  UndeleteHandler::purge)),
          TABLES);

  /** Records all that is needed to bring back an asset that is about to be purged. */
  void keep(Asset asset, Optional<Standing> standing, MarkDeleting command) {
    DeletedRecord.Builder record =
        new AssetRecoveryMetadata(tx)
            .of(asset)
            .setDeletedAt(tx.wallSeconds())
            .setDeletedBy(tx.caller())
            .setCollected(command.getReason() == MarkDeleting.Reason.REASON_GARBAGE)
            .setCollection(command.getCollection());

    standing.ifPresent(record::setStanding);
    tx.deleted().add(record.build(), tx.after(command.getUndeleteMillis()));
  }

  /**
   * Undeletes an asset, and a set's deleted members with it. This counts as use, or the next
   * garbage collection would delete the asset again.
   */
  Outcome undelete(UndeleteAsset command) {
    String id = command.getAssetId();
    DeletedAssetRows.Deletion deletion =
        tx.deleted().deletion(id, command.getNumber()).orElse(null);
    if (deletion == null) {
      return Rejections.rejected(
          Rule.RULE_ASSET_NOT_FOUND,
          "asset_id",
          "no deleted asset that can still be undeleted has the id \"%s\"%s"
              .formatted(
                  id, command.getNumber() == 0 ? "" : " and the number " + command.getNumber()));
    }
    SaveRecord snapshot = deletion.record().getSnapshot();
    VmRecord vm = tx.vms().get(snapshot.getVm());
    if (vm.getManaged() && vm.getDeleted() && snapshot.getNumber() >= vm.getFirstNumber()) {
      return Rejections.rejected(
          Rule.RULE_VM_STATE,
          "asset_id",
          "\"%s\" is a save of the deleted VM \"%s\"; use \"vm undelete\""
              .formatted(id, snapshot.getVm()));
    }
    return undelete(deletion);
  }

  Outcome undelete(DeletedAssetRows.Deletion deletion) {
    String id = deletion.record().getAsset().getId();
    if (AssetRows.find(tx.sql, id).isPresent()) {
      return Rejections.rejected(
          Rule.RULE_ASSET_EXISTS, "asset_id", "another asset has the id \"" + id + "\" now");
    }
    List<DeletedAssetRows.Deletion> all = new ArrayList<>();
    for (SetMember member : deletion.record().getMembersList()) {
      Optional<Asset.Builder> live = AssetRows.find(tx.sql, member.getAssetId());
      Optional<DeletedAssetRows.Deletion> deleted =
          live.isPresent() ? Optional.empty() : tx.deleted().deletion(member);
      if (live.or(() -> deleted.map(found -> found.record().getAsset().toBuilder()))
          .filter(asset -> SetHandler.isMember(asset, member))
          .isEmpty()) {
        return Rejections.rejected(
            Rule.RULE_ASSET_NOT_AVAILABLE,
            "asset_id",
            "the member \"%s\" of the set \"%s\" is purged or replaced"
                .formatted(member.getAssetId(), id));
      }
      deleted.ifPresent(all::add);
    }
    all.add(deletion);
    Map<Asset, String> owners = new LinkedHashMap<>();
    all.forEach(one -> owners.put(one.record().getAsset(), one.record().getOwner()));
    Outcome refusal = tx.quotas().refusal(owners, RegisterSet.getDefaultInstance());
    if (refusal != null) {
      return refusal;
    }
    AssetUndeleted.Builder last = AssetUndeleted.newBuilder();
    for (DeletedAssetRows.Deletion one : all) {
      tx.deleted().remove(one);
      last.setAsset(restore(one.record()));
    }
    return Outcome.newBuilder().setAssetUndeleted(last).build();
  }

  @CanIgnoreReturnValue
  Asset restore(DeletedRecord record) {
    Asset asset =
        record.getAsset().toBuilder()
            .setLastAccessedAt(Math.max(record.getAsset().getLastAccessedAt(), tx.wallSeconds()))
            .build();
    String id = asset.getId();
    new AssetHandler(tx)
        .restore(
            asset,
            record.getOwner(),
            record.hasStanding() ? record.getStanding() : Standings.initial(asset),
            ImageMove.Cause.CAUSE_UNDELETION);
    LabelRows.setRevision(tx.sql, id, record.getLabelRevision());
    tx.digests().put(asset.getChecksum(), record.getSparseDigest());
    PullRows.addMetadata(tx.sql, id, record.getMetadata());
    record.getSignaturesList().forEach(signature -> new SignatureHandler(tx).add(id, signature));
    record.getMembersList().forEach(member -> tx.sets().add(id, member.getAssetId()));
    if (record.hasSnapshot()) {
      tx.saves().restore(id, record.getSnapshot());
    }
    if (tx.sets().lacksMember(id)) {
      tx.availability().lose(id);
      return asset.toBuilder().setStatus(AssetStatus.ASSET_STATUS_ERROR).build();
    }
    return asset;
  }

  Outcome purge(PurgeDeleted command) {
    int limit = command.getLimit();
    if (limit < 1) {
      return Rejections.invalid("limit", limit + " is not 1 or more");
    }
    List<DeletedAssetRows.Deletion> found = tx.deleted().toPurge(command, limit + 1L);
    // A purge of all up to a number has found the files of its sets already.
    boolean byId =
        !command.getAssetId().isEmpty() && !(command.getAll() && command.getNumber() != 0);
    DeletedPurged.Builder purged = DeletedPurged.newBuilder().setMore(found.size() > limit);
    for (DeletedAssetRows.Deletion deletion : found.subList(0, Math.min(limit, found.size()))) {
      purge(deletion);
      if (byId) {
        purgeFiles(deletion);
      }
      purged.addAssetIds(deletion.record().getAsset().getId());
    }
    return Outcome.newBuilder().setDeletedPurged(purged).build();
  }

  /**
   * Purges all deleted assets with this id. Returns whether any could still have been undeleted.
   */
  boolean purgeAllOf(String id) {
    boolean any = tx.deleted().deletion(id, 0).isPresent();
    for (DeletedAssetRows.Deletion deletion : tx.deleted().ofId(id, Long.MAX_VALUE)) {
      purge(deletion);
      purgeFiles(deletion);
    }
    return any;
  }

  /** Purges the deleted files of a purged set, unless another deleted set needs them. */
  private void purgeFiles(DeletedAssetRows.Deletion set) {
    for (SetMember member : set.record().getMembersList()) {
      tx.deleted()
          .deletion(member)
          .filter(file ->
              SetRows.isFile(file.record().getAsset())
                  && !tx.deleted().isInDeletedSet(member.getAssetId()))
          .ifPresent(file -> purge(file));
    }
  }

  void purge(DeletedAssetRows.Deletion deletion) {
    Asset asset = deletion.record().getAsset();
    tx.deleted().remove(deletion);
    tx.audit().objects().addNameOf(asset);
    tx.audit().objects().addVm(deletion.record().getSnapshot().getVm());
    new BlobRelease(tx).condemnUnlessNeeded(asset);
  }
}
