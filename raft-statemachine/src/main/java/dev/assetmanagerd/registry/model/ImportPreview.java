package dev.assetmanagerd.registry.model;

import dev.assetmanagerd.importer.v1.ImportResult;
import java.util.List;

/**
 * The result that an import would have.
 *
 * @param results one for each item of the command, in order
 * @param changes whether the import would change anything, including the record of imported items
 */
public record ImportPreview(List<ImportResult> results, boolean changes) {
  public ImportPreview {
    results = List.copyOf(results);
  }
}
