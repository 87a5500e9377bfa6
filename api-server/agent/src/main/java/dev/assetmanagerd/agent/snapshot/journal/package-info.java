/** Keeps accepted saves on this host until they are durable. */
@NullMarked
package dev.assetmanagerd.agent.snapshot.journal;

import org.jspecify.annotations.NullMarked;
