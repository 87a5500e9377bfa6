/**
 * The recovery records of VMs, their reconciliation with the registry, and the marker of the
 * cluster that owns the store.
 */
@NullMarked
package dev.assetmanagerd.recovery;

import org.jspecify.annotations.NullMarked;
