/**
 * Utilities for threads, waiting, back-off, ids and durable file writes.
 *
 * <p>Start with {@code Threads}, which creates named daemon threads and pools. Everything else runs
 * on the caller's thread. This package must not depend on the rest of the product.
 */
@NullMarked
package dev.assetmanagerd.base;

import org.jspecify.annotations.NullMarked;
