package dev.assetmanagerd.storage.place;

import java.util.ArrayList;
import java.util.List;

/** Keeps a request's file descriptors open, and closes them together. Not thread-safe. */
final class PathHandles implements AutoCloseable {
  private final List<PathHandle> all = new ArrayList<>();

  PathHandle add(PathHandle path) {
    all.add(path);
    return path;
  }

  @Override
  public void close() {
    all.forEach(PathHandle::close);
    all.clear();
  }
}
