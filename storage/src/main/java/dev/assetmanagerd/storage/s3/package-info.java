/**
 * Stores blobs in Amazon S3 or a compatible server.
 *
 * <p>Start with {@code S3BlobStore}. {@code S3Upload} writes objects, and {@code S3ObjectChannel}
 * reads them. Network I/O runs on the AWS SDK's threads, while the caller blocks with the timeouts
 * of {@code S3Calls}.
 *
 * <p>Only this package uses the AWS SDK. It must not depend on assets, caches or configuration.
 */
@NullMarked
package dev.assetmanagerd.storage.s3;

import org.jspecify.annotations.NullMarked;
