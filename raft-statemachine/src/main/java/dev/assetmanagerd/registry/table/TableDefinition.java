package dev.assetmanagerd.registry.table;

import dev.assetmanagerd.registry.model.FormatFeature;
import java.util.List;

/**
 * Defines a table or an added column, and what it contributes to the state hash, which nodes use to
 * compare their registries.
 *
 * @param name its name in the state hash
 * @param hashQuery selects the rows for the state hash, in key order
 * @param hashColumns one letter for each selected column: T text, t text or null, I integer, i
 *     integer or null, B bytes
 * @param create the statements that create it. They run in the transaction that raises the format
 *     level, with foreign keys enforced, and may depend on nothing but the tables
 */
public record TableDefinition(
    FormatFeature since, String name, String hashQuery, String hashColumns, List<String> create) {
  /** A placeholder in migration SQL for the cluster time at which the format level is raised. */
  public static final String CLOCK = "{clock}";

  public TableDefinition {
    if (!hashQuery.startsWith("SELECT ")) {
      throw new IllegalArgumentException(
          "the definition of the table "
              + name
              + " needs a SELECT statement as its hashQuery, which reads the rows that replicas"
              + " hash to compare their state");
    }
  }

  public static TableDefinition table(
      FormatFeature since, String name, String hashQuery, String hashColumns, String... create) {
    return new TableDefinition(since, name, hashQuery, hashColumns, List.of(create));
  }
}
