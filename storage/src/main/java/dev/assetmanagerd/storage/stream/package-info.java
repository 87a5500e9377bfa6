/**
 * Hashes and writes large streams, skipping runs of zeros where possible.
 *
 * <p>Start with {@code StreamPipeline}, which runs stages such as {@code StreamDigester} and {@code
 * SparseFileWriter} in parallel on the caller's executor. Only one thread at a time uses each
 * stage. {@code SparseDigest.of} hashes a file on a temporary pool with one thread per core.
 */
@NullMarked
package dev.assetmanagerd.storage.stream;

import org.jspecify.annotations.NullMarked;
