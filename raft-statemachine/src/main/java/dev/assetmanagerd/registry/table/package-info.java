/**
 * The SQL that reads and writes the registry's tables. The classes are not grouped by feature,
 * because one command changes many tables.
 *
 * <p>Start with {@code BaseSchema} for the layout and {@code AssetRows} for a typical class. {@code
 * Table} describes how a format level adds a table.
 *
 * <p>Each object is tied to one connection and is not thread-safe. Writes run on the apply thread,
 * and queries on the caller's thread.
 */
@NullMarked
package dev.assetmanagerd.registry.table;

import org.jspecify.annotations.NullMarked;
