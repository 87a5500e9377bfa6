/**
 * Indexes of the 4 KiB blocks of blobs. They tell which blocks are zeros, and which ones another
 * blob has too. An index is only a hint: the SHA-256 of the whole blob decides.
 *
 * <p>This package must not know stores or the cache.
 */
@NullMarked
package dev.assetmanagerd.storage.index;

import org.jspecify.annotations.NullMarked;
