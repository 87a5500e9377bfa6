/** Decides whether a save is accepted, and which files it consists of. */
@NullMarked
package dev.assetmanagerd.agent.snapshot.validate;

import org.jspecify.annotations.NullMarked;
