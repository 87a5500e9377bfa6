package dev.assetmanagerd.host.files;

import com.google.common.collect.ConcurrentHashMultiset;
import com.google.common.collect.Multiset;
import dev.assetmanagerd.storage.cache.LocalBlob;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Tracks the VMs whose saved files a prepare is expanding or placing. An erasure must wait for
 * these files, because they cannot be evicted, or have yet to enter the cache. Thread-safe.
 */
public final class VmFilesInUse {
  /** Fetches or expands a file. */
  public interface Source {
    LocalBlob hold() throws IOException;
  }

  private final Multiset<String> vms = ConcurrentHashMultiset.create();

  public boolean includes(String vm) {
    return vms.contains(vm);
  }

  public boolean isEmpty() {
    return vms.isEmpty();
  }

  /** Counts a file from now until it is closed, which can be after its prepare has failed. */
  public LocalBlob hold(String vm, Source source) throws IOException {
    vms.add(vm);
    LocalBlob file;
    try {
      file = source.hold();
    } catch (IOException | RuntimeException | Error e) {
      vms.remove(vm);
      throw e;
    }
    AtomicBoolean closed = new AtomicBoolean();
    return new LocalBlob() {
      @Override
      public Path path() {
        return file.path();
      }

      @Override
      public boolean isMovable() {
        return file.isMovable();
      }

      @Override
      public boolean isIntact() throws IOException {
        return file.isIntact();
      }

      @Override
      public void close() {
        if (!closed.getAndSet(true)) {
          try {
            file.close();
          } finally {
            vms.remove(vm);
          }
        }
      }
    };
  }
}
