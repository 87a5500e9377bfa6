/**
 * Notes in the store, from which VMs can be rebuilt, and the marker of the cluster that owns the
 * store.
 */
@NullMarked
package dev.assetmanagerd.recovery;

import org.jspecify.annotations.NullMarked;
