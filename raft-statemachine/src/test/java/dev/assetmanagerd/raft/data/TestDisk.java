package dev.assetmanagerd.raft.data;

import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Consumer;

/** Makes {@link DurableFiles} available to tests in other packages. */
public final class TestDisk {
  private TestDisk() {}

  /** Reports each file and directory that is synced, until {@link #forgetWatchers}. */
  public static void onSync(Consumer<Path> watcher) {
    DurableFiles.WATCHERS.add(watcher);
  }

  public static void forgetWatchers() {
    DurableFiles.WATCHERS.clear();
  }

  public static void delete(Path directory) throws IOException {
    DurableFiles.deleteRecursively(directory);
  }
}
