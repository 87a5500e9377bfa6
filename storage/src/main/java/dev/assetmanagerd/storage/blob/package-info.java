/**
 * The interfaces of a blob store, and their implementation for a local or NFS directory. A blob is
 * immutable content at a location.
 *
 * <p>Start with {@link dev.assetmanagerd.storage.blob.BlobStore}, which combines narrower
 * interfaces such as {@code BlobReader} and {@code BlobWriter}. An upload passes through a {@code
 * UploadSpool} first. One contract test suite runs against every store.
 *
 * <p>Stores are thread-safe and block the caller's thread. A spool hashes and writes on the
 * executor that it is given. This package must not depend on assets, leases, Raft or configuration.
 */
@NullMarked
package dev.assetmanagerd.storage.blob;

import org.jspecify.annotations.NullMarked;
