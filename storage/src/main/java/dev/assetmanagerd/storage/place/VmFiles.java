package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.storage.place.PlacementException.Reason;
import java.io.IOException;
import java.nio.file.Path;

/**
 * A VM's directory, opened to read its files. The VM's user may put links there, so everything is
 * held before it is checked. For one thread.
 */
public final class VmFiles implements AutoCloseable {
  private final HeldPaths held = new HeldPaths();
  private final HeldPath directory;

  VmFiles(AllowedRoots roots, Path path) throws IOException {
    try {
      directory = roots.enter(path, held, null);
      if (directory.path().equals(directory.name())) {
        throw new PlacementException(
            Reason.IN_THE_WAY, path, "cannot be read safely without /proc and the C library", null);
      }
    } catch (IOException | RuntimeException e) {
      held.close();
      throw e;
    }
  }

  /** Returns a regular file, which is valid until this is closed. */
  public VmFile file(String name) throws IOException {
    TargetNames.checkName(name);
    HeldPath file = held.add(directory.child(Path.of(name)));
    if (!file.inode().attributes().isRegularFile()) {
      throw new PlacementException(Reason.IN_THE_WAY, file.name(), "is not a regular file", null);
    }
    return new VmFile(file);
  }

  @Override
  public void close() {
    held.close();
  }
}
