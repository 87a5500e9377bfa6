/**
 * The agent of a VM host. It passes calls on to the cluster, prepares assets on its host, and
 * starts VMs while the cluster is away. It knows neither Raft nor the registry nor the store.
 */
@NullMarked
package dev.assetmanagerd.agent;

import org.jspecify.annotations.NullMarked;
