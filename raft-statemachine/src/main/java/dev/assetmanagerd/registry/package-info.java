/**
 * The registry: assets, leases and everything else that is replicated, in one SQLite database, with
 * the rules that change it.
 *
 * <p>Start with {@code RegistryDatabase}. Its {@link dev.assetmanagerd.registry.RegistryWriter}
 * applies log entries on the single apply thread, and {@link
 * dev.assetmanagerd.registry.RegistryView} answers queries on callers' threads, using a pool of
 * read-only connections. The same entries in the same order must give the same database on every
 * node. So this package knows neither Ratis nor the network, and applying an entry uses no clock
 * and no random numbers.
 */
@NullMarked
package dev.assetmanagerd.registry;

import org.jspecify.annotations.NullMarked;
