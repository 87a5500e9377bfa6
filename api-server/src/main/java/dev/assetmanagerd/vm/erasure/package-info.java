/**
 * Keeps erased VMs erased: after a restore of the registry or the store, and a delayed upload.
 *
 * <p>The registry and the recovery records say which VM, by its uid, made each save and wrote each
 * blob. A VM's upload gets a random suffix, and reuses only that VM's blobs. So another VM can have
 * such a blob only through a fork or a snapshot, and identical packs of two VMs are stored twice.
 *
 * <p>An erasure ({@code ErasureSteps}) ends the saves of its uids. Each file that they used, and
 * that no other asset has, is then taken from backups and uploads. It is taken from the hold that
 * follows a recovery only if an erased VM wrote it.
 *
 * <p>The store keeps a record of each erasure. A registry that lacks one repeats it and begins a
 * hold, but deletes no blob, because the record of a fork may still arrive. The order of repeated
 * erasures therefore does not matter.
 *
 * <p>The package {@code registry.legacy} has the rules of format levels 8 to 10, which infer a
 * blob's owner from times and names.
 */
@NullMarked
package dev.assetmanagerd.vm.erasure;

import org.jspecify.annotations.NullMarked;
