/** The connection to SQLite. */
@NullMarked
package dev.assetmanagerd.registry.sql;

import org.jspecify.annotations.NullMarked;
