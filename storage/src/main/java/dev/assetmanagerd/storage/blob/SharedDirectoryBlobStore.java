package dev.assetmanagerd.storage.blob;

import static dev.assetmanagerd.storage.file.FileModes.lstat;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.blob.ConfinedDirectory.Found;
import dev.assetmanagerd.storage.file.DiskFailure;
import dev.assetmanagerd.storage.file.FileModes;
import dev.assetmanagerd.storage.file.PageCache;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.file.StaleNfsHandleRetry;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores blobs as files under a directory that all nodes share, on NFS or a local disk.
 *
 * <p>A content-addressed blob is the file {@code ab/abcd…}, or {@code ab/abcd….2} and so on, with
 * mode 0444. To publish it, a flushed file is renamed and its directory is flushed. So a blob is
 * either complete and durable, or absent. Other files under the root can be read and deleted by
 * their relative path, see {@link BlobLocationSyntax}. Neither locations nor symbolic links lead
 * out of the root.
 *
 * <p>Calls that fail on a stale NFS handle are repeated; other I/O errors are thrown. A root that
 * disappears is not created again: an unmounted share is an error, not an empty store.
 */
public final class SharedDirectoryBlobStore implements BlobStore {
  private static final Logger log = LoggerFactory.getLogger(SharedDirectoryBlobStore.class);

  private final Path root;
  private final List<Path> rootSpellings;
  private final ConfinedDirectory tree;
  private final StagingArea staging;
  private final DirectoryUploadPartStore parts;
  private final DirectoryQuarantine quarantine;

  /**
   * The subdirectories ({@code 00} to {@code ff}) whose entry in the store's root has been flushed.
   */
  private final Set<Path> durableShards = ConcurrentHashMap.newKeySet();

  private SharedDirectoryBlobStore(Path root, Path realRoot, StagingArea staging) {
    this.root = realRoot;
    this.rootSpellings = List.of(root, realRoot);
    this.tree = new ConfinedDirectory(realRoot);
    this.staging = staging;
    this.parts = new DirectoryUploadPartStore(realRoot, this::requirePresent);
    this.quarantine = new DirectoryQuarantine(realRoot);
  }

  /**
   * Opens the store: creates the directory if it is missing, tests it with a real write, and
   * deletes the leftovers of this node's uploads. Only one process per node id may do that.
   *
   * @param root the directory
   * @param nodeId letters, digits, dots, dashes, at most 64
   * @throws BlobStoreUnavailableException when the directory cannot be created or written to
   */
  public static SharedDirectoryBlobStore open(Path root, String nodeId)
      throws BlobStoreUnavailableException {
    return open(root, nodeId, Optional.empty());
  }

  /**
   * Like {@link #open(Path, String)}, but for one cluster only: marks the directory as this
   * cluster's. A directory that is marked as another cluster's is refused and not changed.
   *
   * @param clusterId one line of printable text; empty if stores are not marked
   */
  public static SharedDirectoryBlobStore open(Path root, String nodeId, Optional<String> clusterId)
      throws BlobStoreUnavailableException {
    Path absolute = root.toAbsolutePath().normalize();
    try {
      Files.createDirectories(absolute);
      Path realRoot = absolute.toRealPath();
      StagingArea staging = new StagingArea(realRoot, nodeId);
      Optional<StoreMarker> marker = clusterId.map(id -> new StoreMarker(realRoot, id));
      if (marker.isPresent()) {
        marker.get().check();
      }
      Files.createDirectories(staging.directory());
      staging.deleteOwn();
      staging.deleteOwnProbes();
      probeUnlessFull(staging);
      if (marker.isPresent()) {
        marker.get().claim(staging);
      }
      return new SharedDirectoryBlobStore(absolute, realRoot, staging);
    } catch (FileAlreadyExistsException e) {
      throw new BlobStoreUnavailableException(absolute, e.getMessage() + " is not a directory", e);
    } catch (BlobStoreUnavailableException e) {
      throw e;
    } catch (IOException e) {
      throw new BlobStoreUnavailableException(absolute, e.toString(), e);
    }
  }

  /** A full store must open, because only a running node serves and deletes its blobs. */
  private static void probeUnlessFull(StagingArea staging) throws IOException {
    try {
      staging.probe();
    } catch (IOException e) {
      if (DiskFailure.of(e, staging.directory(), 0) != DiskFailure.NO_SPACE) {
        throw e;
      }
      log.warn("The blob store is full; uploads fail until space is freed: {}", e.toString());
    }
  }

  /**
   * Opens the store for a second process on the node's host, which only reads. Nothing in the
   * directory is created, changed or deleted, not even leftovers: they may belong to the node's
   * current uploads.
   *
   * @param clusterId cluster that must own the store; empty if stores are not marked
   * @throws IOException if there is no such directory, or another cluster owns it
   */
  public static SharedDirectoryBlobStore openForReading(
      Path root, String nodeId, Optional<String> clusterId) throws IOException {
    Path absolute = root.toAbsolutePath().normalize();
    if (!Files.isDirectory(absolute)) {
      throw new BlobStoreUnavailableException(absolute, "there is no such directory", null);
    }
    Path realRoot = absolute.toRealPath();
    if (clusterId.isPresent()) {
      var _ = new StoreMarker(realRoot, clusterId.get()).check();
    }
    StagingArea staging = new StagingArea(realRoot, nodeId);
    if (!staging.isPresent()) {
      log.warn(
          "{} has no .staging directory: no node has used it yet, it is not mounted, or it is an"
              + " incomplete copy",
          absolute);
      staging = StagingArea.at(realRoot, nodeId);
    }
    return new SharedDirectoryBlobStore(absolute, realRoot, staging);
  }

  /** Returns the store for the parts of unfinished uploads, which uses the same directory. */
  public UploadPartStore parts() {
    return parts;
  }

  @Override
  public BlockIndexStore indexes() {
    return new DirectoryBlockIndexStore(root.resolve(BlockIndexStore.DIRECTORY), staging);
  }

  @Override
  public StoreMetadataFiles files() {
    return new DirectoryMetadataFiles(root, staging, this::requirePresent);
  }

  @Override
  public Path stagingDirectory() {
    return staging.directory();
  }

  @Override
  public int cleanUp(Duration olderThan) throws IOException {
    return staging.deleteOlderThan(olderThan);
  }

  @Override
  public Optional<BlobStat> stat(String location) throws IOException {
    String relative = BlobLocationSyntax.relative(location, rootSpellings);
    return findFile(relative)
        .map(found ->
            new BlobStat(
                relative,
                found.attributes().size(),
                found.attributes().lastModifiedTime().toInstant()));
  }

  @Override
  public ReadableByteChannel open(String location, long offset) throws IOException {
    if (offset < 0) {
      throw new IllegalArgumentException("offset " + offset);
    }
    return StaleNfsHandleRetry.retrying(
        () -> SparseReader.openToSend(require(location), offset, LinkOption.NOFOLLOW_LINKS));
  }

  @Override
  public Optional<Path> localFile(String location) throws IOException {
    return Optional.of(require(location));
  }

  @Override
  public void dropCached(String location) throws IOException {
    var _ = PageCache.drop(require(location));
  }

  @Override
  public void put(Path staged, String location, Sha256 digest, long sizeBytes) throws IOException {
    try {
      digest.requireLocation(location);
      requirePresent();
      StagingArea.requireWhole(staged, sizeBytes);
      Path shard = durableShard(digest);
      Path target = shard.resolve(ConfinedDirectory.lastName(location));
      if (!StaleNfsHandleRetry.retrying(() -> isWhole(target, sizeBytes))) {
        publish(staged, target, digest, sizeBytes);
      }
      // Sync even if the blob existed: another node may have renamed it without syncing yet.
      StaleNfsHandleRetry.retryingAction(() -> DurableFiles.syncDirectory(shard));
    } finally {
      DurableFiles.discard(staged);
    }
  }

  @Override
  public void putAt(Path staged, String location, Sha256 digest, long sizeBytes)
      throws IOException {
    try {
      BlobLocationSyntax.check(location);
      requirePresent();
      StagingArea.requireWhole(staged, sizeBytes);
      Path directory = root;
      String[] names = location.split("/", -1);
      for (int i = 0; i < names.length - 1; i++) {
        createDirectory(directory.resolve(names[i])); // refuses a symbolic link
        DurableFiles.syncDirectory(directory);
        directory = directory.resolve(names[i]);
      }
      publish(staged, directory.resolve(names[names.length - 1]), digest, sizeBytes);
      DurableFiles.syncDirectory(directory);
    } finally {
      DurableFiles.discard(staged);
    }
  }

  @Override
  public boolean delete(String location) throws IOException {
    String relative = BlobLocationSyntax.relative(location, rootSpellings);
    if (BlobSidecar.isCompanion(relative)) {
      throw new InvalidLocationException(location, "is a companion file; delete its blob instead");
    }
    boolean existed = findFile(relative).isPresent();
    Optional<Found> parent = StaleNfsHandleRetry.retrying(() -> tree.findParent(relative));
    if (parent.isEmpty()) {
      return false;
    }
    // Deletes a symbolic link itself, not its target, which may be another blob.
    Path file = parent.get().path().resolve(ConfinedDirectory.lastName(relative));
    Path companion = file.resolveSibling(BlobSidecar.locationOf(nameOf(file)));
    // Delete the sidecar file first. After an interruption, the blob still exists and the deletion
    // can be repeated.
    if (!Files.isDirectory(companion, LinkOption.NOFOLLOW_LINKS)) {
      StaleNfsHandleRetry.retrying(() -> Files.deleteIfExists(companion));
    }
    Optional<Sha256> digest = Sha256.ofLocation(relative);
    if (digest.isPresent()) {
      StaleNfsHandleRetry.retryingAction(() -> indexes().delete(digest.get()));
    }
    boolean deleted = existed && StaleNfsHandleRetry.retrying(() -> Files.deleteIfExists(file));
    StaleNfsHandleRetry.retryingAction(() -> DurableFiles.syncDirectory(parent.get().path()));
    return deleted;
  }

  @Override
  public boolean canQuarantine() {
    return true;
  }

  @Override
  public boolean quarantine(BlobStat wrong) throws IOException {
    Optional<Found> file = findFile(BlobLocationSyntax.relative(wrong.location(), rootSpellings));
    return file.isPresent() && quarantine.take(file.get().path(), wrong, staging.now());
  }

  @Override
  public Stream<BlobStat> list() throws IOException {
    requirePresent();
    return BlobDirectoryListing.of(root);
  }

  /** On NFS, the server's time. It may be seconds behind if attributes are cached. */
  @Override
  public Instant storeTime() throws IOException {
    requirePresent();
    return staging.now();
  }

  private Path require(String location) throws IOException {
    String relative = BlobLocationSyntax.relative(location, rootSpellings);
    return findFile(relative).orElseThrow(() -> new NoSuchFileException(relative)).path();
  }

  private Optional<Found> findFile(String relative) throws IOException {
    Optional<Found> found = StaleNfsHandleRetry.retrying(() -> confirmed(tree.find(relative)));
    if (found.isEmpty()) {
      requirePresent();
    } else if (!found.get().attributes().isRegularFile()) {
      throw new InvalidLocationException(relative, "is not a regular file");
    }
    return found;
  }

  /**
   * Returns the file if it still exists. An NFS client may remember a file that another host has
   * deleted or replaced. Opening it asks the server.
   */
  private static Optional<Found> confirmed(Optional<Found> found) throws IOException {
    if (found.isEmpty() || !found.get().attributes().isRegularFile()) {
      return found;
    }
    Path path = found.get().path();
    try {
      openFile(path).close();
      return Optional.of(new Found(path, lstat(path)));
    } catch (AccessDeniedException e) {
      return found; // it exists, and a later read will report the error
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  private static FileChannel openFile(Path path) throws IOException {
    return FileChannel.open(path, StandardOpenOption.READ, LinkOption.NOFOLLOW_LINKS);
  }

  /**
   * Throws if the share is not mounted. Otherwise its blobs would seem to be missing, which could
   * cause their registry records to be deleted.
   */
  private void requirePresent() throws BlobStoreUnavailableException {
    if (!staging.isPresent()) {
      throw new BlobStoreUnavailableException(
          root, StagingArea.NAME + " is missing in it; is it mounted?", null);
    }
  }

  private Path durableShard(Sha256 digest) throws IOException {
    Path shard = root.resolve(digest.hex().substring(0, 2));
    if (!Files.isDirectory(shard, LinkOption.NOFOLLOW_LINKS)) {
      createDirectory(shard);
    }
    if (!durableShards.contains(shard)) {
      StaleNfsHandleRetry.retryingAction(() -> DurableFiles.syncDirectory(root));
      durableShards.add(shard);
    }
    return shard;
  }

  /** Creates a directory of the store, unless another node has done so. */
  static void createDirectory(Path directory) throws IOException {
    try {
      Files.createDirectory(directory);
    } catch (FileAlreadyExistsException e) {
      if (!Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
        throw new BlobStoreUnavailableException(directory, "it is not a directory", e);
      }
    }
  }

  private void publish(Path staged, Path target, Sha256 digest, long sizeBytes) throws IOException {
    VerifiedAttribute.put(staged, digest, sizeBytes, Files.getLastModifiedTime(staged).toInstant());
    String mode = FileModes.seal(staged);
    DurableFiles.syncFile(staged);
    try {
      StaleNfsHandleRetry.retryingAction(() -> rename(staged, target, sizeBytes));
    } catch (AtomicMoveNotSupportedException e) {
      Path copy = staging.newFile();
      try {
        FileModes.copy(staged, copy, mode);
        StaleNfsHandleRetry.retryingAction(() -> rename(copy, target, sizeBytes));
      } finally {
        DurableFiles.discard(copy);
      }
    }
  }

  static void rename(Path staged, Path target, long sizeBytes) throws IOException {
    try {
      Files.move(staged, target, StandardCopyOption.ATOMIC_MOVE);
    } catch (NoSuchFileException e) {
      // An NFS client gets this error if it repeats a rename whose answer was lost.
      if (Files.exists(staged, LinkOption.NOFOLLOW_LINKS) || !isWhole(target, sizeBytes)) {
        throw e;
      }
    }
  }

  static boolean isWhole(Path file, long sizeBytes) throws IOException {
    try {
      Optional<Found> found = confirmed(Optional.of(new Found(file, lstat(file))));
      return found.isPresent()
          && found.get().attributes().isRegularFile()
          && found.get().attributes().size() == sizeBytes;
    } catch (NoSuchFileException e) {
      return false;
    }
  }

  private static String nameOf(Path file) {
    return String.valueOf(file.getFileName());
  }
}
