/**
 * The SQL that reads and writes the registry's tables. This package has the base schema, assets,
 * sets, channels and builds; the subpackages have the other features.
 *
 * <p>Start with {@code BaseSchema} for the layout and {@code AssetRows} for a typical class. {@code
 * TableDefinition} describes how a format level adds a table.
 *
 * <p>Each object is tied to one connection and is not thread-safe. Writes run on the apply thread,
 * and queries on the caller's thread.
 */
@NullMarked
package dev.assetmanagerd.registry.table;

import org.jspecify.annotations.NullMarked;
