/**
 * Puts a node together from its configuration, starts it and stops it. The other packages do
 * everything else, and may not use this one.
 */
@NullMarked
package dev.assetmanagerd.server;

import org.jspecify.annotations.NullMarked;
