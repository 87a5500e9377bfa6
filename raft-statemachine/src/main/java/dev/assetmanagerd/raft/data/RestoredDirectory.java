package dev.assetmanagerd.raft.data;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.registry.RegistryDatabase;
import dev.assetmanagerd.registry.model.LogPosition;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.apache.ratis.io.MD5Hash;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.util.MD5FileUtil;
import org.apache.ratis.util.SizeInBytes;

/**
 * Fills an empty data directory from a backup. The node that starts on it is an initial member of a
 * new lineage.
 *
 * <pre>
 *   restoring/             work in progress; while it exists, no node starts on the directory
 *   raft/GROUP/current/    Raft's term, that of the backup, and no vote
 *   raft/GROUP/sm/         the registry, as a snapshot at the position of the backup
 *   node.json              whose directory it is; written last
 * </pre>
 *
 * <p>GROUP is derived from the cluster's name and the new lineage, so only nodes restored from the
 * same backup find each other. The members are the configured ones, as on a first start.
 *
 * <p>An interrupted restore leaves a directory that nodes refuse. Another restore removes
 * everything in it and begins again. Not thread-safe; the caller holds the directory's lock.
 */
public final class RestoredDirectory {
  private static final String WORK = "restoring";

  /** What a restore creates, in the order in which it is removed after an interruption. */
  private static final List<String> MADE = List.of("node.json", "raft", "db");

  /** The lock file, which is ignored when checking that the directory is empty. */
  private static final String LOCK = "lock";

  /** Ignored when checking that the directory is empty, because a new file system contains it. */
  private static final String LOST_AND_FOUND = "lost+found";

  /** The list of this host's VM directories, which no backup has. It outlives a restore. */
  private static final String PREPARED = "prepared";

  private final Path root;
  private final Path work;

  private RestoredDirectory(Path root) {
    this.root = root;
    this.work = root.resolve(WORK);
  }

  /**
   * Begins a restore; creates a missing directory.
   *
   * @throws IOException if the directory has anything in it except leftovers of an interrupted
   *     restore; nothing is changed then
   */
  public static RestoredDirectory begin(Path dataDirectory) throws IOException {
    var directory = new RestoredDirectory(dataDirectory.toAbsolutePath());
    Files.createDirectories(directory.root);
    if (Files.exists(directory.work)) {
      directory.abandon();
    }
    Optional<Path> found = anythingIn(directory.root);
    if (found.isPresent()) {
      throw new IOException(
          "%s is not empty, it holds %s: a restore needs an empty data directory, and never replaces data"
              .formatted(directory.root, found.get().getFileName()));
    }
    CrashCleanup.clearRoot(directory.root);
    Files.createDirectory(directory.work);
    DurableFiles.syncDirectory(directory.root);
    return directory;
  }

  private static Optional<Path> anythingIn(Path directory) throws IOException {
    List<Path> children = DurableFiles.list(directory, "*");
    children.removeAll(CrashCleanup.matching(directory, CrashCleanup.UNFINISHED_MARKERS));
    // A node that was killed during its start leaves its unpacked libraries.
    children.removeAll(CrashCleanup.matching(directory, ".assetmanagerd-native-*"));
    return children.stream()
        .filter(child -> !child.endsWith(LOCK) && !child.endsWith(LOST_AND_FOUND))
        .filter(child -> !child.endsWith(PREPARED))
        .filter(child -> !DataDirectoryId.isFile(child))
        .findFirst();
  }

  /** Refuses a directory in which a restore is running or was interrupted. */
  static void requireFinished(Path root) throws IOException {
    if (Files.exists(root.resolve(WORK))) {
      throw new IOException(
          "restoring %s from a backup was interrupted: run \"assetmanagerd backup restore\" again"
              .formatted(root));
    }
  }

  /** A directory on the same file system for unpacking. It is deleted at the end. */
  public Path work() {
    return work;
  }

  /**
   * Installs the backup's registry as a Raft snapshot and writes {@code node.json}. A node may
   * start on the directory after this returns.
   *
   * @param lineage name of the new lineage; not empty, and the same on all nodes that restore the
   *     same backup
   * @param registry a verified copy below {@link #work}; it is moved away
   * @throws IOException if it fails; nodes refuse the directory then, and a restore can begin again
   */
  public void finish(String clusterId, String nodeId, String lineage, Path registry)
      throws IOException {
    if (lineage.isEmpty()) {
      throw new IllegalArgumentException(
          "a restored cluster needs a new lineage (cluster history id), but none was" + " given");
    }
    LogPosition position = RegistryDatabase.positionOf(registry);
    if (position.index() < 0) {
      throw new IOException("the registry in the backup is empty: there is nothing to restore");
    }
    NodeIdentityFile marker =
        NodeIdentityFile.fresh(clusterId, nodeId)
            .withLineage(lineage)
            .withBootstrapped()
            .withRestored(position.index());
    Path raft = work.resolve("raft");
    Path groupDirectory =
        Files.createDirectories(raft.resolve(marker.groupId().getUuid().toString()));
    format(groupDirectory.toFile(), position.term());
    layOutSnapshot(groupDirectory, registry, position);
    DurableFiles.syncTree(raft); // Ratis does not sync directories
    DurableFiles.move(raft, root.resolve("raft"));
    marker.write(root.resolve("node.json"));
    DurableFiles.deleteRecursively(work);
    DurableFiles.syncDirectory(root);
  }

  /** Removes everything that the restore created. */
  public void abandon() throws IOException {
    for (String made : MADE) {
      DurableFiles.deleteRecursively(root.resolve(made));
    }
    DurableFiles.syncDirectory(root);
    DurableFiles.deleteRecursively(work);
    DurableFiles.syncDirectory(root);
  }

  /** Formats Ratis's directory, with the term of the snapshot's last entry. */
  private static void format(File groupDirectory, long term) throws IOException {
    RaftStorage storage =
        RaftStorage.newBuilder()
            .setDirectory(groupDirectory)
            .setOption(RaftStorage.StartupOption.FORMAT)
            .setStorageFreeSpaceMin(SizeInBytes.ZERO)
            .build();
    try {
      storage.initialize();
      storage.getMetadataFile().persist(RaftStorageMetadata.valueOf(term, null));
    } finally {
      storage.close();
    }
  }

  private static void layOutSnapshot(Path groupDirectory, Path registry, LogPosition position)
      throws IOException {
    Path snapshots = Files.createDirectories(groupDirectory.resolve("sm"));
    Path snapshot =
        snapshots.resolve(
            SimpleStateMachineStorage.getSnapshotFileName(position.term(), position.index()));
    MD5Hash digest = RaftSnapshotFiles.md5Of(registry);
    DurableFiles.move(registry, snapshot);
    MD5FileUtil.saveMD5File(snapshot.toFile(), digest);
  }
}
