package dev.assetmanagerd.raft;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.raft.data.RaftSnapshotFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;

/**
 * The sizes of this node's files.
 *
 * @param logBytes size of the Raft log
 * @param registryBytes size of the registry, including its write-ahead log
 * @param snapshot the latest snapshot; empty if there is none
 */
public record RaftFileSizes(long logBytes, long registryBytes, Optional<Snapshot> snapshot) {
  /**
   * A Raft snapshot file.
   *
   * @param index the last log entry that it contains
   * @param sizeBytes size of its file
   * @param modifiedMillis when the file was written, Unix time
   */
  public record Snapshot(long index, long sizeBytes, long modifiedMillis) {}

  /** Measures the sizes from file metadata, without reading any contents. */
  static RaftFileSizes measure(Path log, Path registry, RaftSnapshotFiles snapshots)
      throws IOException {
    long logBytes = 0;
    for (Path segment : DurableFiles.list(log, "log_*")) {
      logBytes += size(segment);
    }
    Path wal = registry.resolveSibling(registry.getFileName() + "-wal");
    return new RaftFileSizes(logBytes, size(registry) + size(wal), snapshot(snapshots));
  }

  private static Optional<Snapshot> snapshot(RaftSnapshotFiles snapshots) throws IOException {
    SingleFileSnapshotInfo latest = snapshots.getLatestSnapshot();
    if (latest == null) {
      return Optional.empty();
    }
    Path file = latest.getFile().getPath();
    try {
      return Optional.of(
          new Snapshot(
              latest.getIndex(), Files.size(file), Files.getLastModifiedTime(file).toMillis()));
    } catch (NoSuchFileException e) {
      return Optional.empty(); // a newer snapshot has just replaced it
    }
  }

  /**
   * The size of a file; 0 if it was deleted meanwhile. Ratis purges its log, and a snapshot
   * replaces the database, at any time.
   */
  private static long size(Path file) throws IOException {
    try {
      return Files.size(file);
    } catch (NoSuchFileException e) {
      return 0;
    }
  }
}
