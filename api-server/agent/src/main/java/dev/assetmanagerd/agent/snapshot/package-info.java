/** Paused VMs: the history of their directories, and the copy, journal and upload of snapshots. */
@NullMarked
package dev.assetmanagerd.agent.snapshot;

import org.jspecify.annotations.NullMarked;
