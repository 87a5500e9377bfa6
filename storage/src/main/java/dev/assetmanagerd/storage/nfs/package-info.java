/**
 * Checks how a blob directory is mounted before it is used: if an NFS mount is missing, its empty
 * directory would look like an empty store.
 *
 * <p>Start with {@code MountCheck}. It runs on the caller's thread, which blocks if the NFS server
 * hangs.
 *
 * <p>This package must not depend on blobs or configuration.
 */
@NullMarked
package dev.assetmanagerd.storage.nfs;

import org.jspecify.annotations.NullMarked;
