package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.storage.file.SparseFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/** Copies those files of a request that can be neither hard-linked nor reflinked. */
@FunctionalInterface
interface FileCopier extends AutoCloseable {
  /** Copies on the caller's thread. */
  FileCopier AT_ONCE =
      copies -> {
        for (Copy copy : copies) {
          SparseFiles.copy(copy.source().path(), copy.file());
        }
        return Set.of();
      };

  /**
   * A copy that a request needs.
   *
   * @param file in the request's staging directory; does not exist yet
   */
  record Copy(PlacementSource.OfFile source, Path file) {}

  /**
   * Creates the copies, but need not flush them.
   *
   * @return the files for which a ready copy was available without waiting
   */
  Set<Path> copy(List<Copy> copies) throws IOException;

  /** Cleans up after the request. Called once its staging directory has been removed. */
  @Override
  default void close() {}
}
