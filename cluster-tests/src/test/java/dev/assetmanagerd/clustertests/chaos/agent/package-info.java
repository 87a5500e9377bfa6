/** Tests of the client and the checks of the agent scenarios. */
@NullMarked
package dev.assetmanagerd.clustertests.chaos.agent;

import org.jspecify.annotations.NullMarked;
