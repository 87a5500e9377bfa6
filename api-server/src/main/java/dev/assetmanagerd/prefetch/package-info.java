/** Brings assets to hosts before VMs need them, and tells which hosts have them. */
@NullMarked
package dev.assetmanagerd.prefetch;

import org.jspecify.annotations.NullMarked;
