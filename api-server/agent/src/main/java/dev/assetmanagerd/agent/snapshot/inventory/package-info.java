/** What a VM's directory contains, and what the agent has prepared and saved there. */
@NullMarked
package dev.assetmanagerd.agent.snapshot.inventory;

import org.jspecify.annotations.NullMarked;
