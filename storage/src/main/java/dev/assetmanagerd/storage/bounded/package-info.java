/**
 * Adds timeouts to a file system that may hang, such as an NFS mount whose server is down.
 *
 * <p>Start with {@code TimeLimitedIoRunner}; {@code TimeLimitedBlobStore} applies it to a store.
 * Each file system call, or "step", runs on a bounded pool of {@code store-N} threads. After a
 * timeout the caller gets an error, but the step may still finish later.
 *
 * <p>This package must not depend on what the calls are for.
 */
@NullMarked
package dev.assetmanagerd.storage.bounded;

import org.jspecify.annotations.NullMarked;
