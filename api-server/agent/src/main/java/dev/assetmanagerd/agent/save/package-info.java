/**
 * Saves paused VMs. SaveVm and PublishSnapshot share one pipeline, whose steps are the subpackages:
 * inventory, validate, capture, journal and upload. See docs/architecture/saves.md.
 */
@NullMarked
package dev.assetmanagerd.agent.save;

import org.jspecify.annotations.NullMarked;
