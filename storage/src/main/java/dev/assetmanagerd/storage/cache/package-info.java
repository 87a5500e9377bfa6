/**
 * Caches blobs as local files. Each blob is fetched once, however many callers ask for it, and is
 * verified before use. The cache has a size limit, but never evicts a file that a caller "holds",
 * that is, has requested and not yet closed.
 *
 * <p>Start with {@code BlobCache}. {@code BlobDownload} fetches one blob, and {@code
 * CacheEvictionPolicy} decides what to evict.
 *
 * <p>Callers block while their fetch runs on a {@code cache-fetch} thread, which reads ranges in
 * parallel on {@code cache-range} threads. The {@code cache-keeper} thread trims the cache and
 * saves its index.
 *
 * <p>Callers pass a blob's sources with each request. This package must not depend on assets,
 * leases or the cluster.
 */
@NullMarked
package dev.assetmanagerd.storage.cache;

import org.jspecify.annotations.NullMarked;
