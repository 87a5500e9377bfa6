package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;
import static dev.assetmanagerd.registry.table.TableDefinition.table;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.label.v1.Edit;
import dev.assetmanagerd.log.v1.ChangeLabels;
import dev.assetmanagerd.log.v1.LabelsChanged;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.LabelRows;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.registry.table.quota.QuotaAccounting.Relabelled;
import dev.assetmanagerd.registry.table.search.AssetListing;
import dev.assetmanagerd.registry.table.search.SearchIndex;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Changes the labels of several assets at once. */
public record LabelHandler(Transaction tx) {
  /** A small command copies its labels to every file of its sets, all of which are in memory. */
  private static final long FILE_BYTES_MAX = 4 << 20;

  /** The table that counts each asset's label changes. An asset without a row has revision 0. */
  private static final List<TableDefinition> TABLES =
      List.of(
          table(
              FormatFeature.LABEL_CHANGES,
              "label_revisions",
              "SELECT asset_id, revision FROM label_revisions ORDER BY asset_id",
              "TI",
              """
              CREATE TABLE label_revisions (
                asset_id TEXT NOT NULL PRIMARY KEY REFERENCES assets (id) ON DELETE CASCADE,
                revision INTEGER NOT NULL CHECK (revision > 0)
              ) STRICT, WITHOUT ROWID
              """));

  static final RegistryFeature<LabelHandler> FEATURE =
      new RegistryFeature<>(
          LabelHandler::new,
          List.of(
              command(
                  ChangeLabels.class,
                  FormatFeature.LABEL_CHANGES,
                  AuditEventDefinition.ids(
                      command -> command.getEditsList().stream().map(Edit::getAssetId).toList()),
                  LabelHandler::change)),
          TABLES);

  /** Returns the asset with the edit applied, without checking the expected revision or labels. */
  public static Asset edited(Asset asset, Edit edit) {
    Asset.Builder after = asset.toBuilder();
    edit.getRemoveList().forEach(after::removeLabels);
    return after.putAllLabels(edit.getSetMap()).build();
  }

  Outcome change(ChangeLabels command) {
    return edit(command.getEditsList(), new StandingChanges(tx)::relabel);
  }

  /**
   * @param onChange gets each asset before and after its labels have changed
   */
  Outcome edit(List<Edit> edits, BiConsumer<Asset, Asset> onChange) {
    if (edits.isEmpty() || edits.stream().map(Edit::getAssetId).distinct().count() < edits.size()) {
      return Rejections.invalid("edits", "must name at least one asset, and none twice");
    }
    List<Relabelled> assets = new ArrayList<>();
    for (Edit edit : edits) {
      String field = "edits[" + assets.size() + "].";
      Optional<Asset> before = AssetRows.findUnlessDeleting(tx.sql, edit.getAssetId());
      if (before.isEmpty()) {
        return Rejections.assetNotFound(field + "asset_id", edit.getAssetId());
      }
      Relabelled asset = new Relabelled(before.get(), edited(before.get(), edit));
      Outcome refusal = refusal(field, edit, asset);
      if (refusal != null) {
        return refusal;
      }
      assets.add(asset);
    }
    if (!addFilesOfSets(edits, assets)) {
      return Rejections.invalid(
          "edits",
          "the labels of the sets' files would have more than %d MiB in all; use smaller labels, or change fewer sets at once"
              .formatted(FILE_BYTES_MAX >> 20));
    }
    Outcome exceeded = tx.quotas().relabel(assets);
    if (exceeded != null) {
      return exceeded;
    }
    LabelsChanged.Builder changed = LabelsChanged.newBuilder();
    for (Relabelled asset : assets) {
      long revision = LabelRows.revision(tx, asset.before().getId());
      if (!asset.after().equals(asset.before())) {
        LabelRows.replace(tx.sql, asset.after(), ++revision);
        SearchIndex.update(tx, asset.after().getId());
        tx.changes().relabelled(asset.before());
        onChange.accept(asset.before(), asset.after());
      }
      if (changed.getRevisionsCount() < edits.size()) {
        changed.addRevisions(revision);
      }
    }
    return Outcome.newBuilder().setLabelsChanged(changed).build();
  }

  /**
   * Extends each set's label edit to the files that belong only to that set, because quotas count
   * those files' bytes. Skips files that have their own edit or would get too many labels.
   *
   * @return false if they are too large
   */
  private boolean addFilesOfSets(List<Edit> edits, List<Relabelled> assets) {
    Set<String> ids = edits.stream().map(Edit::getAssetId).collect(Collectors.toSet());
    long bytes = 0;
    for (int i = 0; i < edits.size(); i++) {
      for (Asset file : tx.sets().files(assets.get(i).before())) {
        Asset after = edited(file, edits.get(i));
        if (!ids.contains(file.getId())
            && tx.sets().holders(file.getId(), 2).size() == 1
            && after.getLabelsCount() <= AssetListing.LABELS_MAX) {
          assets.add(new Relabelled(file, after));
          bytes += Math.max(file.getSerializedSize(), after.getSerializedSize());
          if (bytes > FILE_BYTES_MAX && tx.has(FormatFeature.BOUNDED_LABEL_COPIES)) {
            return false;
          }
        }
      }
    }
    return true;
  }

  private @Nullable Outcome refusal(String field, Edit edit, Relabelled asset) {
    if (edit.containsSet("")) {
      return Rejections.invalid(field + "set", "a label has an empty key");
    }
    long revision = LabelRows.revision(tx, edit.getAssetId());
    if (edit.hasExpectedRevision() && edit.getExpectedRevision() != revision) {
      return Rejections.rejected(
          Rule.RULE_CHANGED,
          field + "expected_revision",
          "is %d, but the labels of \"%s\" have revision %d"
              .formatted(edit.getExpectedRevision(), edit.getAssetId(), revision));
    }
    for (Map.Entry<String, String> label : new TreeMap<>(edit.getExpectedLabelsMap()).entrySet()) {
      if (!asset.before().getLabelsMap().entrySet().contains(label)) {
        return Rejections.rejected(
            Rule.RULE_CHANGED,
            field + "expected_labels",
            "the asset \"%s\" does not have the label %s=%s"
                .formatted(edit.getAssetId(), label.getKey(), label.getValue()));
      }
    }
    return asset.after().getLabelsCount() <= AssetListing.LABELS_MAX
        ? null
        : Rejections.invalid(
            field + "set",
            "the asset would have %d labels; at most %d are allowed"
                .formatted(asset.after().getLabelsCount(), AssetListing.LABELS_MAX));
  }
}
