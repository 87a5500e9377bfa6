/**
 * Places the files of assets into VM directories on this host. The storage module has the rules for
 * those directories.
 */
@NullMarked
package dev.assetmanagerd.prepare;

import org.jspecify.annotations.NullMarked;
