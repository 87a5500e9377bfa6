/**
 * Reads and writes rows. One transaction changes many tables, so they are not grouped by feature.
 */
@NullMarked
package dev.assetmanagerd.registry.table;

import org.jspecify.annotations.NullMarked;
