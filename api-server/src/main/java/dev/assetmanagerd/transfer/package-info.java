/**
 * Uploads, downloads and quotas. Code that uses assets after their upload belongs in other
 * packages.
 *
 * <p>An upload's bytes go to a spool file, and are verified there. {@code UploadRegistration} then
 * checks a single asset, and {@code SetRegistration} a set. Both call {@code
 * UploadCommitter.commit}, which reserves, stores and registers the blobs.
 *
 * <p>With S3, most bytes may be in the bucket before that: if the client has announced a checksum,
 * the store's {@code EarlyUpload} sends parts while the spool is still being written. They stay
 * invisible until the committer puts the verified file.
 */
@NullMarked
package dev.assetmanagerd.transfer;

import org.jspecify.annotations.NullMarked;
