package dev.assetmanagerd.registry.command;

import dev.assetmanagerd.importer.v1.ImportResult;
import dev.assetmanagerd.importer.v1.ImportResult.Verdict;
import dev.assetmanagerd.log.v1.ImportAssets;
import dev.assetmanagerd.log.v1.ImportLeases;
import dev.assetmanagerd.registry.model.ImportPreview;
import dev.assetmanagerd.registry.table.ImportRows;
import dev.assetmanagerd.registry.transaction.Tables;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Computes the results of an import without changing anything, for dry runs. */
public record ImportPreviews(Tables tables) {

  public ImportPreview of(ImportAssets command) {
    List<ImportResult> results = new ArrayList<>(command.getItemsCount());
    boolean changes = false;
    for (ImportAssets.Item item : command.getItemsList()) {
      if (item.hasAsset()) {
        ImportResult result = new ImportRules(tables).ofAsset(item);
        changes |= changes(ImportRows.ASSET, item.getAsset().getId(), result);
        results.add(result);
      } else {
        results.add(item.getRefused());
      }
    }
    return new ImportPreview(results, changes);
  }

  public ImportPreview of(ImportLeases command, Predicate<String> planned) {
    List<ImportResult> results = new ArrayList<>(command.getItemsCount());
    boolean changes = false;
    for (ImportLeases.Item item : command.getItemsList()) {
      if (item.hasLease()) {
        ImportResult result = new ImportRules(tables).ofLease(item.getLease(), planned);
        changes |= changes(ImportRows.LEASE, item.getLease().getId(), result);
        results.add(result);
      } else {
        results.add(item.getRefused());
      }
    }
    return new ImportPreview(results, changes);
  }

  private boolean changes(int kind, String id, ImportResult result) {
    return result.getVerdict() == Verdict.VERDICT_IMPORTED
        || (result.getVerdict() == Verdict.VERDICT_UNCHANGED
            && !tables.imports().remembered(kind, id));
  }
}
