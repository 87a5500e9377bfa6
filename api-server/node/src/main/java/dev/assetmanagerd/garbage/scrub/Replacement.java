package dev.assetmanagerd.garbage.scrub;

import dev.assetmanagerd.storage.blob.Spool;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The right bytes to restore a blob, or the reason why there are none. Must be closed.
 *
 * @param staged a staged file with the bytes; empty if there are none
 * @param spool the spool that wrote the file
 * @param reason why there are no bytes; empty if there are
 */
record Replacement(Optional<Path> staged, Optional<Spool> spool, String reason)
    implements AutoCloseable {
  static Replacement of(Path staged, Spool spool) {
    return new Replacement(Optional.of(staged), Optional.of(spool), "");
  }

  static Replacement none(String reason) {
    return new Replacement(Optional.empty(), Optional.empty(), reason);
  }

  boolean isThere() {
    return staged.isPresent();
  }

  @Override
  public void close() {
    spool.ifPresent(Spool::close);
  }
}
