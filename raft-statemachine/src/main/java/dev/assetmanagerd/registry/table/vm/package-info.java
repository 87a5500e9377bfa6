/**
 * The tables of VMs, their saves and their recovery records.
 *
 * <p>Start with {@code VmRows}. Writes run on the apply thread, and queries on the caller's thread.
 */
@NullMarked
package dev.assetmanagerd.registry.table.vm;

import org.jspecify.annotations.NullMarked;
