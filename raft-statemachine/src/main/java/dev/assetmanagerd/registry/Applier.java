package dev.assetmanagerd.registry;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.FormatLevelRaised;
import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.log.v1.OperationNoted;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection;
import dev.assetmanagerd.log.v1.ReplicasChecked;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Applies entries to the registry. Depends on the entry and the tables and on nothing else.
 *
 * <p>Every command first checks everything and then writes, so a rejection leaves nothing to undo
 * and cannot spoil its neighbours in the transaction.
 */
final class Applier {

  private static final Outcome CHECKED =
      Outcome.newBuilder().setReplicasChecked(ReplicasChecked.getDefaultInstance()).build();

  private static final Outcome NOTED =
      Outcome.newBuilder().setOperationNoted(OperationNoted.getDefaultInstance()).build();

  private final AssetCommands assets;
  private final LeaseCommands leases;
  private final ReleaseCommands releases;
  private final SessionCommands sessions;
  private final DeletionCommands deletion;
  private final UndeleteCommands undeletes;
  private final ChannelCommands channels;
  private final LabelCommands labels;
  private final SignatureRows signatures;
  private final BlobCommands blobs;
  private final BuildCommands builds;
  private final BuildSteps buildSteps;
  private final UploadCommands uploads;
  private final ImportCommands imports;
  private final BackupCommands backups;
  private final MemberNotes members;
  private final QuotaCommands quotas;
  private final Replies replies;
  private final AuditTrail audit;
  private final Migrations migrations;
  private final ChangeCapture changes;
  private final Tally tally = new Tally();
  private int formatLevel;

  Applier(Sql sql) {
    this.builds = new BuildCommands(sql, tally);
    this.buildSteps = new BuildSteps(sql, tally);
    this.blobs = new BlobCommands(sql, tally);
    QuotaBook quotaBook = new QuotaBook(sql);
    this.quotas = new QuotaCommands(sql, quotaBook);
    this.uploads = new UploadCommands(sql, quotaBook);
    this.assets = new AssetCommands(sql, builds, uploads, quotaBook, tally);
    this.changes = new ChangeCapture(sql);
    LeaseBook leaseBook = new LeaseBook(sql, tally);
    this.leases = new LeaseCommands(sql, leaseBook, changes);
    this.releases = new ReleaseCommands(sql, leaseBook, changes);
    this.sessions = new SessionCommands(sql, leaseBook);
    this.undeletes = new UndeleteCommands(sql, assets, quotaBook);
    this.deletion = new DeletionCommands(sql, quotaBook, undeletes, changes, tally);
    this.channels = new ChannelCommands(sql, changes);
    this.labels = new LabelCommands(sql, quotaBook, changes);
    this.signatures = new SignatureRows(sql);
    this.imports = new ImportCommands(sql, assets, leaseBook);
    this.backups = new BackupCommands(sql);
    this.members = new MemberNotes(sql);
    this.replies = new Replies(sql);
    this.audit = new AuditTrail(sql);
    this.migrations = new Migrations(sql);
    reload();
  }

  /**
   * Reads again what is kept in memory: a transaction that changed it may have been rolled back.
   */
  void reload() {
    formatLevel = migrations.level();
    audit.reload(formatLevel);
    changes.forgetAssets();
  }

  ChangeCapture changes() {
    return changes;
  }

  /** What has been counted; to be told how the transaction ends. */
  Tally tally() {
    return tally;
  }

  /** The format level of the registry after what was applied so far. */
  int formatLevel() {
    return formatLevel;
  }

  /**
   * Refuses an entry that cannot be applied with certainty, before anything is changed.
   *
   * @return the cluster clock once the entry has moved it
   * @throws RegistryException which must stop the node: a replica that skips an entry has diverged
   */
  static ClockState check(LogEntry entry, ClockState clock) {
    int level = entry.getFormatLevel();
    if (level < FormatLevels.BASE || level > FormatLevels.HIGHEST) {
      throw new RegistryException(
          "the entry asks for format level %s, but this program knows %d to %d"
              .formatted(Integer.toUnsignedString(level), FormatLevels.BASE, FormatLevels.HIGHEST));
    }
    for (Command command : entry.getCommandsList()) {
      if (!FormatLevels.isKnown(command)) {
        throw new RegistryException(
            "the entry holds a command of no known kind, request " + command.getRequestId());
      }
      if (FormatLevels.neededBy(command) > level) {
        throw new RegistryException(
            "an entry of format level %d holds a command that needs %d, request %s"
                .formatted(level, FormatLevels.neededBy(command), command.getRequestId()));
      }
    }
    Optional<String> unknown = UnknownFields.in(entry);
    if (unknown.isPresent()) {
      throw new RegistryException(
          "the entry holds what this program does not know: " + unknown.get());
    }
    return clock.after(entry);
  }

  /**
   * Applies the commands of a checked entry, in order; one outcome each.
   *
   * @param index of the entry in the log
   */
  List<Outcome> apply(LogEntry entry, long clockMillis, long index) {
    long wallSeconds = Math.floorDiv(entry.getWallTimeMillis(), 1000L);
    List<Outcome> outcomes = new ArrayList<>(entry.getCommandsCount());
    changes.beginEntry();
    for (Command command : entry.getCommandsList()) {
      // Each: the one before may have raised the level.
      EntryTime time = new EntryTime(wallSeconds, clockMillis, entry.getTerm(), formatLevel);
      Outcome outcome = apply(command, time);
      audit.note(command, outcome);
      changes.endCommand(index, entry.getWallTimeMillis());
      outcomes.add(outcome);
    }
    audit.end(entry, clockMillis, index);
    return outcomes;
  }

  /** Audit events not yet saved in the progress row, or null. */
  byte @Nullable [] unsavedAuditTail() {
    return audit.unsavedTail();
  }

  private Outcome apply(Command command, EntryTime time) {
    if (!command.hasIdempotency()) {
      return decide(command, time);
    }
    Outcome instead = replies.replayOrReject(command.getIdempotency(), time.clockMillis());
    if (instead != null) {
      return instead;
    }
    Outcome outcome = decide(command, time);
    replies.record(command.getIdempotency(), outcome, time);
    return outcome;
  }

  private Outcome decide(Command command, EntryTime time) {
    if (command.getOnlyInTerm() != 0 && command.getOnlyInTerm() != time.term()) {
      return Outcomes.rejected(
          Rejection.Rule.RULE_TERM_ENDED,
          "only_in_term",
          "the term %d is over, this is term %d".formatted(command.getOnlyInTerm(), time.term()));
    }
    Optional<Outcome> tooHigh = FormatLevels.tooHigh(command, time.formatLevel());
    if (tooHigh.isPresent()) {
      return tooHigh.get();
    }
    String caller = command.getOrigin().getCaller();
    return switch (command.getKindCase()) {
      case REGISTER_ASSET -> assets.register(command.getRegisterAsset(), caller, time);
      case ACQUIRE_ASSET -> leases.acquire(command.getAcquireAsset(), time);
      case RELEASE_ASSET -> releases.release(command.getReleaseAsset(), time);
      case MARK_DELETING -> deletion.mark(command.getMarkDeleting(), caller, time);
      case PURGE_ASSETS -> deletion.purge(command.getPurgeAssets(), time);
      case EXPIRE_LEASES -> releases.expire(command.getExpireLeases(), time);
      case TOUCH_ASSETS -> assets.touch(command.getTouchAssets(), time);
      case ACQUIRE_LEASES -> leases.acquire(command.getAcquireLeases(), time);
      case RENEW_LEASES -> leases.renew(command.getRenewLeases(), time);
      case RELEASE_LEASES -> releases.release(command.getReleaseLeases(), time);
      case OPEN_SESSION -> sessions.open(command.getOpenSession(), time);
      case KEEP_SESSION -> sessions.keep(command.getKeepSession(), time);
      case ATTACH_LEASES -> sessions.attach(command.getAttachLeases(), time);
      case CLOSE_SESSION -> sessions.close(command.getCloseSession(), time);
      case RESERVE_BLOB -> blobs.reserve(command.getReserveBlob(), time);
      case CONDEMN_BLOBS -> blobs.condemn(command.getCondemnBlobs(), time);
      case FORGET_BLOBS -> blobs.forget(command.getForgetBlobs(), time);
      case NOTE_BLOBS -> blobs.note(command.getNoteBlobs());
      case REQUEST_BUILD -> builds.request(command.getRequestBuild(), time);
      case OPEN_UPLOAD -> uploads.open(command.getOpenUpload(), time);
      case APPEND_UPLOAD -> uploads.append(command.getAppendUpload(), time);
      case CLOSE_UPLOAD -> uploads.close(command.getCloseUpload(), time);
      case ADVANCE_BUILD -> buildSteps.advance(command.getAdvanceBuild(), time);
      case IMPORT_ASSETS -> imports.importAssets(command.getImportAssets(), time);
      case IMPORT_LEASES -> imports.importLeases(command.getImportLeases(), time);
      case BEGIN_BACKUP -> backups.begin(command.getBeginBackup(), time);
      case COMPLETE_BACKUP -> backups.complete(command.getCompleteBackup(), time);
      case FORGET_BACKUP -> backups.forget(command.getForgetBackup());
      case TEND_BACKUPS -> backups.tend(command.getTendBackups(), time);
      case NOTE_MEMBER -> members.note(command.getNoteMember());
      case RAISE_FORMAT_LEVEL -> raise(command.getRaiseFormatLevel().getLevel(), time);
      case CHECK_REPLICAS -> CHECKED;
      case CLUSTER_OPERATION -> NOTED;
      case KEEP_AUDIT -> audit.keep(command.getKeepAudit());
      case SET_QUOTA -> quotas.set(command.getSetQuota(), time);
      case DELETE_QUOTA -> quotas.delete(command.getDeleteQuota());
      case RESERVE_QUOTA -> quotas.reserve(command.getReserveQuota(), time);
      case RELEASE_QUOTA -> quotas.release(command.getReleaseQuota(), time);
      case MOVE_CHANNEL -> channels.move(command.getMoveChannel(), caller, time);
      case ROLL_BACK_CHANNEL -> channels.rollBack(command.getRollBackChannel(), caller, time);
      case END_WARMING -> channels.endWarming(command.getEndWarming(), time);
      case DELETE_CHANNEL -> channels.delete(command.getDeleteChannel());
      case CHANGE_LABELS -> labels.change(command.getChangeLabels(), time);
      case UNDELETE_ASSET -> undeletes.undelete(command.getUndeleteAsset(), time);
      case PURGE_DELETED -> undeletes.purge(command.getPurgeDeleted(), time);
      case ADD_SIGNATURE -> signatures.add(command.getAddSignature());
      case REMOVE_SIGNATURES -> signatures.remove(command.getRemoveSignatures());
      default -> throw new IllegalStateException("the entry was not checked");
    };
  }

  private Outcome raise(int level, EntryTime time) {
    int from = formatLevel;
    if (level < from) {
      return Outcomes.rejected(
          Rejection.Rule.RULE_FORMAT_LEVEL,
          "level",
          "the registry is at format level %d, which cannot be lowered to %d"
              .formatted(from, level));
    }
    migrations.raise(from, level, time.clockMillis());
    formatLevel = level;
    // The trail begins at level 3. Reloading it later would lose what is not saved yet.
    if (from < 3 && level >= 3) {
      audit.reload(level);
    }
    return Outcome.newBuilder()
        .setFormatLevelRaised(
            FormatLevelRaised.newBuilder().setFromLevel(from).setLevel(level).build())
        .build();
  }
}
