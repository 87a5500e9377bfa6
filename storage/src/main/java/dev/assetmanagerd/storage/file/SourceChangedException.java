package dev.assetmanagerd.storage.file;

import java.io.IOException;
import java.nio.file.Path;

/** A file changed its size while it was copied, so the copy is useless. */
public final class SourceChangedException extends IOException {
  private static final long serialVersionUID = 1L;

  SourceChangedException(Path source, long expectedBytes, long actualBytes) {
    super(
        "%s changed while it was copied: %s bytes before, %s after"
            .formatted(source, expectedBytes, actualBytes));
  }
}
