/**
 * Indexes the 4 KiB blocks of blobs, so that a transfer can skip zeros and blocks that the receiver
 * already has. An index is only a hint: the whole blob is still verified against its digest.
 *
 * <p>Start with {@code BlockIndex} for the format, then {@code BlockHashLookup} for matching.
 * Everything runs on the caller's thread, and readers and writers must not be shared.
 *
 * <p>This package must not depend on stores or the cache.
 */
@NullMarked
package dev.assetmanagerd.storage.index;

import org.jspecify.annotations.NullMarked;
