package dev.assetmanagerd.storage.place;

import java.util.ArrayList;
import java.util.List;

/** Keeps a request's file descriptors open, and closes them together. Not thread-safe. */
final class HeldPaths implements AutoCloseable {
  private final List<HeldPath> all = new ArrayList<>();

  HeldPath add(HeldPath path) {
    all.add(path);
    return path;
  }

  @Override
  public void close() {
    all.forEach(HeldPath::close);
    all.clear();
  }
}
