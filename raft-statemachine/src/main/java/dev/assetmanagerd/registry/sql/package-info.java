/**
 * A thin wrapper around SQLite's JDBC driver, with cached statements and unchecked exceptions.
 *
 * <p>Start with {@code Sql}. Only one thread at a time may use a connection: the apply thread has
 * the writing one, and each query borrows a read-only one.
 */
@NullMarked
package dev.assetmanagerd.registry.sql;

import org.jspecify.annotations.NullMarked;
