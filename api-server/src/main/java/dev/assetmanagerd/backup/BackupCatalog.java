package dev.assetmanagerd.backup;

import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Backup;
import dev.assetmanagerd.log.v1.BackupsTended;
import dev.assetmanagerd.log.v1.BeginBackup;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.CompleteBackup;
import dev.assetmanagerd.log.v1.ForgetBackup;
import dev.assetmanagerd.log.v1.Origin;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.TendBackups;
import dev.assetmanagerd.registry.table.blob.BlobsKeptForBackups;
import dev.assetmanagerd.vm.recovery.DeletionRights;
import io.grpc.Context;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;

/**
 * Access to the registry's list of backups, for the classes that make and manage them. Calls block
 * for a limited time and throw gRPC statuses. Thread-safe.
 */
final class BackupCatalog {
  private static final Duration STEP = Duration.ofSeconds(15);

  /** Time limit for making a backup, on the cluster clock. After that, the backup is dropped. */
  static final Duration PENDING = Duration.ofHours(6);

  private static final int TENDED_AT_A_TIME = 1_000;

  /** Caller that a thread works for; not set for the node's own housekeeping. */
  private static final Context.Key<Origin> ORIGIN = Context.key("assetmanagerd-backup-origin");

  private final RegistryAccess registry;
  private final String lineage;
  private long keptAtStart = -1;

  BackupCatalog(RegistryAccess registry, String lineage) {
    this.registry = registry;
    this.lineage = lineage;
  }

  /**
   * Wraps the work of a call, so that its changes are audited as the caller's. Must be called on
   * the thread of the call. The work continues even if the call is cancelled.
   *
   * @param method for example {@code BackupService/ForgetBackup}
   */
  static Runnable withOrigin(String method, Runnable work) {
    Origin origin =
        Origin.newBuilder().setCaller(Caller.current().name()).setMethod(method).build();
    return Context.ROOT.withValue(ORIGIN, origin).wrap(work);
  }

  String lineage() {
    return lineage;
  }

  /**
   * Begins a backup. When this returns, the registry of this node contains the new backup.
   *
   * @param location of the file, with {@code {id}} in the place of the backup's id; empty for a
   *     backup that the cluster does not manage
   * @param term if set, the backup begins only in this term of this node's leadership
   */
  Backup begin(String location, Duration keep, OptionalLong term) {
    Outcome outcome =
        propose(
            Command.newBuilder()
                .setBeginBackup(
                    BeginBackup.newBuilder()
                        .setLineage(lineage)
                        .setLocation(location)
                        .setKeepMillis(keep.toMillis())
                        .setPendingMillis(PENDING.toMillis())),
            term);
    awaitLinearizable();
    return outcome.getBackupBegun().getBackup();
  }

  Backup complete(CompleteBackup complete) {
    return propose(Command.newBuilder().setCompleteBackup(complete), OptionalLong.empty())
        .getBackupCompleted()
        .getBackup();
  }

  /** Takes the first step of forgetting a backup, or the last one if its file is deleted. */
  void forget(String id, boolean fileGone) {
    var _ =
        propose(
            Command.newBuilder()
                .setForgetBackup(ForgetBackup.newBuilder().setBackupId(id).setFileGone(fileGone)),
            OptionalLong.empty());
  }

  /**
   * After a rollback or a restore, an image that is kept only for backups may have been uploaded
   * again. Both need a restart, so only blobs that were kept at the first call are spared. A
   * recovery can delete more, so then all are spared. For one thread.
   */
  BackupsTended tend(long term, DeletionRights rights) {
    if (keptAtStart < 0) {
      keptAtStart = registry.readLocal(view -> view.blobs().lastKeepingBackup());
    }
    long spared = 0;
    if (!rights.mayPurgeEarlierAssets()) {
      spared = rights.keepsOrphans() ? BlobsKeptForBackups.SPARE_ALL : keptAtStart;
    }
    return propose(
            Command.newBuilder()
                .setTendBackups(
                    TendBackups.newBuilder()
                        .setLimit(TENDED_AT_A_TIME)
                        .setLineage(lineage)
                        .setSpareThrough(spared)),
            OptionalLong.of(term))
        .getBackupsTended();
  }

  /** Returns the backups that this node knows. On the leader, that is good enough to find work. */
  List<Backup> known() {
    return registry.readLocal(view -> view.backups());
  }

  boolean anythingToTend() {
    boolean any = registry.readLocal(view -> view.backupsToTend());
    if (!any) {
      keptAtStart = 0;
    }
    return any;
  }

  long clusterTimeMillis() {
    return registry.readLocal(view -> view.clusterTimeMillis());
  }

  /** Waits until this node has applied everything that was acknowledged before the call. */
  void awaitLinearizable() {
    var _ = registry.readLinearizableAndWait(Deadlines.after(STEP), view -> view.applied());
  }

  private Outcome propose(Command.Builder command, OptionalLong term) {
    term.ifPresent(command::setOnlyInTerm);
    Origin origin = ORIGIN.get();
    if (origin != null) {
      command.setOrigin(origin);
    }
    return registry.proposeAndWait(CallScope.ofThisNode(), command, Deadlines.after(STEP));
  }
}
