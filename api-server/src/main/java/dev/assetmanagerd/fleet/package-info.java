/** What a node does for agents. */
@NullMarked
package dev.assetmanagerd.fleet;

import org.jspecify.annotations.NullMarked;
