/** What the configuration tells an agent. */
@NullMarked
package dev.assetmanagerd.agent.settings;

import org.jspecify.annotations.NullMarked;
