/**
 * Places blobs as files into directories that belong to others, like the jailer directory of a VM.
 * A file appears complete or not at all, and the blob can never be changed through it.
 *
 * <p>Start with {@code FilePlacer}. {@code FileStager} chooses between a hard link, a reflink and a
 * copy, and {@code VmFiles} reads files back for a save.
 *
 * <p>A request runs on the caller's thread, one at a time for each directory. Large copies run on
 * the {@code image-copier} threads of {@code ReadyCopies}.
 *
 * <p>This package only knows local paths. It must not depend on assets or stores.
 */
@NullMarked
package dev.assetmanagerd.storage.place;

import org.jspecify.annotations.NullMarked;
