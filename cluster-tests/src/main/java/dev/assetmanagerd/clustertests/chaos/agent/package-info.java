/** Scenarios in which a client like metald runs VMs through an agent, while something fails. */
@NullMarked
package dev.assetmanagerd.clustertests.chaos.agent;

import org.jspecify.annotations.NullMarked;
