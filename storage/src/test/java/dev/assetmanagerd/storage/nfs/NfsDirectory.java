package dev.assetmanagerd.storage.nfs;

import dev.assetmanagerd.storage.blob.SharedDirectoryBlobStore;
import dev.assetmanagerd.storage.bounded.TimeLimitedBlobStore;
import dev.assetmanagerd.storage.bounded.TimeLimitedIoRunner;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;

/**
 * A directory on a real NFS mount, with a new store for each test.
 *
 * <p>The system property {@code assetmanagerd.nfs.directory} names it. {@code
 * assetmanagerd.nfs.other} names another mount of the same export, which shares no cache with the
 * first, as on another host. Closing this keeps the files.
 */
final class NfsDirectory implements AutoCloseable {
  static final String PROPERTY = "assetmanagerd.nfs.directory";
  private static final String OTHER = "assetmanagerd.nfs.other";
  private static final String V3 = "assetmanagerd.nfs.v3";

  private final String name = "test-" + UUID.randomUUID();
  private final List<TimeLimitedIoRunner> opened = new ArrayList<>();

  /** Returns the mount. */
  static Path mount() {
    return Path.of(System.getProperty(PROPERTY));
  }

  /** Returns the second mount of the same files, if there is one. */
  static Optional<Path> otherMount() {
    return Optional.ofNullable(System.getProperty(OTHER)).map(Path::of);
  }

  /** Returns a mount of the same files with NFS 3, which does not track open files. */
  static Optional<Path> mountOfVersion3() {
    return Optional.ofNullable(System.getProperty(V3)).map(Path::of);
  }

  /** Returns the root of this test's store on a mount. */
  Path rootIn(Path mount) {
    return mount.resolve(name);
  }

  /** Opens this test's store. */
  TimeLimitedBlobStore open() throws IOException {
    return open(mount(), "n1", steps(Duration.ofSeconds(30)));
  }

  /** Opens the same store for another node. */
  TimeLimitedBlobStore openOfAnotherNode() throws IOException {
    return open(otherMount().orElse(mount()), "n2", steps(Duration.ofSeconds(30)));
  }

  TimeLimitedBlobStore open(Path mount, String nodeId, TimeLimitedIoRunner steps)
      throws IOException {
    SharedDirectoryBlobStore store =
        steps.run(
            "open it",
            () -> SharedDirectoryBlobStore.open(rootIn(mount), nodeId, Optional.of("nfs-tests")));
    return new TimeLimitedBlobStore(store, store.parts(), steps);
  }

  TimeLimitedIoRunner steps(Duration timeout) {
    TimeLimitedIoRunner steps =
        new TimeLimitedIoRunner("store " + name, 4, timeout, System::nanoTime);
    opened.add(steps);
    return steps;
  }

  @Override
  public void close() {
    opened.forEach(TimeLimitedIoRunner::close);
  }
}
