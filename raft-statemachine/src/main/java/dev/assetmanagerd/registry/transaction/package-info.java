/**
 * The one context that rules get: {@code Tables} for reading, and {@code Transaction} for applying
 * a command. Both create the classes of {@code registry.table}.
 */
@NullMarked
package dev.assetmanagerd.registry.transaction;

import org.jspecify.annotations.NullMarked;
