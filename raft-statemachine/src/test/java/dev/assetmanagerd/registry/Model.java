package dev.assetmanagerd.registry;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.log.v1.RecordRefusal;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * The registry's rules in plain maps. Predicts the outcome of each command and the resulting state.
 * Written from the documented behaviour, independently of the tables.
 */
final class Model {
  private static final long HOUR = 3_600_000;

  final ModelAssets assets = new ModelAssets(this);
  final ModelLeases leases = new ModelLeases(this);
  final ModelBuilds builds = new ModelBuilds(this);
  final ModelUploads uploads = new ModelUploads(this);
  final ModelBackups backups = new ModelBackups(this);
  final ModelAudit audit = new ModelAudit(this);
  final ModelQuotas quotas = new ModelQuotas(this);
  final ModelRetention retention = new ModelRetention(this);
  final ModelChannels channels = new ModelChannels(this);
  final ModelNames names = new ModelNames(this);
  final ModelLabels labels = new ModelLabels(this);
  final ModelDeleted deleted = new ModelDeleted(this);
  final ModelSets sets = new ModelSets(this);
  final ModelVms vms = new ModelVms(this);
  final ModelManagedVm managed = new ModelManagedVm(this);
  final ModelErasures erasures = new ModelErasures(this, managed);
  final ModelUids uids = new ModelUids(this);
  final ModelStore store = new ModelStore();
  final ModelImports imports = new ModelImports(this);

  /** The cluster clock. */
  long clock;

  /** Wall time of the entry in seconds. */
  long wall;

  private long term;
  private long reading;
  private final Map<String, Reply> replies = new HashMap<>();
  private final Map<String, Refusal> refused = new HashMap<>();
  private final Set<String> recordedMembers = new TreeSet<>();

  /** A deletion that found nothing is forgotten like a rejection. */
  private static final Pattern FOUND_NOTHING =
      Pattern.compile(
          "marked \\[] not \\[[^,]+ WHY_NOT_FOUND 0(, [^,]+ WHY_NOT_FOUND 0)*] freed 0");

  private record Refusal(String key, long nextStamp, long at) {}

  private record Reply(ByteString fingerprint, String summary, long at) {}

  /** One summary for each command. */
  List<String> apply(LogEntry entry) {
    long before = clock;
    long entryReading = entry.getClockReadingMillis();
    if (entry.getTerm() > term) {
      term = entry.getTerm();
      reading = entryReading;
    } else if (entry.getTerm() == term && entryReading > reading) {
      clock += entryReading - reading;
      reading = entryReading;
    }
    wall = entry.getWallTimeMillis() / 1000;
    List<String> summaries = new ArrayList<>();
    for (Command command : entry.getCommandsList()) {
      String summary = once(command, entry.getTerm());
      audit.record(command, summary);
      summaries.add(summary);
      backups.check();
    }
    audit.age();
    if (clock > before) {
      uploads.sweep();
    }
    return summaries;
  }

  private String once(Command command, long entryTerm) {
    if (!command.hasIdempotency()) {
      return decide(command, entryTerm);
    }
    String key = command.getIdempotency().getKey();
    if (key.isEmpty()) {
      return no(Rule.RULE_INVALID, "idempotency.key");
    }
    if (command.getIdempotency().getFingerprint().size() != 32) {
      return no(Rule.RULE_INVALID, "idempotency.fingerprint");
    }
    ByteString print = command.getIdempotency().getFingerprint();
    Reply reply = replies.get(key);
    if (reply != null && clock - reply.at() < HOUR) {
      return reply.fingerprint().equals(print)
          ? "again: " + reply.summary()
          : no(Rule.RULE_KEY_REUSED, "idempotency.key");
    }
    if (command.getIdempotency().hasStamp()
        && command.getIdempotency().getStamp() < nextStamp(key)) {
      return no(Rule.RULE_STAMP_OUTDATED, "");
    }
    String summary = decide(command, entryTerm);
    if (!summary.startsWith("no: ")
        && !command.hasRecordRefusal()
        && !FOUND_NOTHING.matcher(summary).matches()) {
      replies.put(key, new Reply(print, summary, clock));
    }
    return summary;
  }

  private String decide(Command command, long entryTerm) {
    if (command.getOnlyInTerm() != 0 && command.getOnlyInTerm() != entryTerm) {
      return no(Rule.RULE_TERM_ENDED, "only_in_term");
    }
    // Histories give a scope only to changes of other channels, and to records of their refusal.
    if (command.getOrigin().hasScope()) {
      return no(Rule.RULE_OUTSIDE_SCOPE, command.hasRecordRefusal() ? "" : "name");
    }
    Optional<String> refusal = store.refusal(command);
    if (refusal.isPresent()) {
      return refusal.get();
    }
    return switch (command.getKindCase()) {
      case REGISTER_ASSET ->
          assets.register(command.getRegisterAsset(), command.getOrigin().getCaller());
      case REGISTER_SET -> sets.register(command.getRegisterSet(), command.getOrigin().getCaller());
      case MOVE_STORE -> store.move(command.getMoveStore());
      case PROMISE_LEASE -> "lease promised";
      case EXPIRE_VM -> vms.expire(command.getExpireVm().getName());
      case SYNC_VM -> managed.sync(command.getSyncVm().getState());
      case FORCE_RELEASE -> managed.force(command.getForceRelease());
      case REMOVE_VM -> managed.remove(command.getRemoveVm());
      case UNDELETE_VM -> managed.undelete();
      case MERGE_VM -> managed.merge(command.getMergeVm());
      case ERASE_VM -> erasures.erase(command.getEraseVm());
      case RECOVER_ERASURE -> erasures.recover(command.getRecoverErasure());
      case RECORD_REFUSAL -> refuse(command.getRecordRefusal());
      case RECORD_DIGEST -> "digest recorded";
      case TOUCH_ASSETS -> assets.touch(command.getTouchAssets());
      case RETIRE_HOST -> retention.retire(command.getRetireHost());
      case RECORD_DIRECTORIES -> retention.record(command.getRecordDirectories());
      case SET_RETENTION_RULE -> retention.set(command.getSetRetentionRule().getRule());
      case DELETE_RETENTION_RULE -> retention.delete(command.getDeleteRetentionRule().getName());
      case MARK_DELETING -> assets.mark(command.getMarkDeleting());
      case PURGE_ASSETS -> assets.purge(command.getPurgeAssets());
      case NOTE_BLOBS -> assets.note(command.getNoteBlobs());
      case RESERVE_BLOB -> assets.blobs.reserve(command.getReserveBlob());
      case RESERVE_UNIQUE_BLOBS -> assets.blobs.reserveUnique(command.getReserveUniqueBlobs());
      case CONDEMN_BLOBS -> assets.blobs.condemn(command.getCondemnBlobs());
      case FORGET_BLOBS -> assets.blobs.forget(command.getForgetBlobs());
      case REQUEST_BUILD -> builds.request(command.getRequestBuild());
      case ADVANCE_BUILD -> builds.advance(command.getAdvanceBuild());
      case OPEN_UPLOAD -> uploads.open(command.getOpenUpload());
      case APPEND_UPLOAD -> uploads.append(command.getAppendUpload());
      case CLOSE_UPLOAD -> uploads.close(command.getCloseUpload());
      case IMPORT_ASSETS -> imports.assets(command.getImportAssets());
      case IMPORT_LEASES -> imports.leases(command.getImportLeases());
      case CHECK_REPLICAS -> "checked";
      case CLUSTER_OPERATION -> "operation noted";
      case KEEP_AUDIT -> audit.keep(command.getKeepAudit());
      case NOTE_MEMBER -> note(command.getNoteMember().getNodeId());
      case BEGIN_BACKUP -> backups.begin(command.getBeginBackup());
      case COMPLETE_BACKUP -> backups.complete(command.getCompleteBackup());
      case FORGET_BACKUP -> backups.forget(command.getForgetBackup());
      case TEND_BACKUPS -> backups.tend(command.getTendBackups());
      case SET_QUOTA -> quotas.set(command.getSetQuota());
      case DELETE_QUOTA -> quotas.delete(command.getDeleteQuota().getSubject());
      case RESERVE_QUOTA -> quotas.reserve(command.getReserveQuota());
      case RELEASE_QUOTA -> released(command.getReleaseQuota().getReservationId());
      case RAISE_FORMAT_LEVEL -> raise(command.getRaiseFormatLevel().getLevel());
      case MOVE_CHANNEL -> channels.move(command.getMoveChannel(), command.getOrigin().getCaller());
      case ROLL_BACK_CHANNEL ->
          channels.rollBack(command.getRollBackChannel(), command.getOrigin().getCaller());
      case END_WARMING ->
          command.getEndWarming().getOfImage()
              ? names.end(command.getEndWarming())
              : channels.end(command.getEndWarming());
      case RELEASE_IMAGE -> names.release(command.getReleaseImage());
      case ROLL_BACK_IMAGE -> names.rollBack(command.getRollBackImage());
      case RECORD_ARCHITECTURE -> names.record(command.getRecordArchitecture());
      case DELETE_CHANNEL -> channels.delete(command.getDeleteChannel().getName());
      case CHANGE_LABELS -> labels.change(command.getChangeLabels());
      case UNDELETE_ASSET -> deleted.undelete(command.getUndeleteAsset());
      case PURGE_DELETED -> deleted.purge(command.getPurgeDeleted());
      case ADD_SIGNATURE -> assets.sign(command.getAddSignature());
      case REMOVE_SIGNATURES -> assets.unsign(command.getRemoveSignatures());
      default -> leases.decide(command);
    };
  }

  private long nextStamp(String key) {
    return refused.containsKey(key) ? refused.get(key).nextStamp() : 0;
  }

  private String refuse(RecordRefusal command) {
    String key = command.getKey();
    if (key.isEmpty()) {
      return no(Rule.RULE_INVALID, "key");
    }
    if (command.getStamp() >= nextStamp(key)) {
      refused.put(key, new Refusal(key, Math.max(command.getStamp() + 1, clock), clock));
      refused.values().stream()
          .filter(old -> clock - old.at() >= HOUR)
          .sorted(Comparator.comparingLong(Refusal::at).thenComparing(Refusal::key))
          .limit(16)
          .toList()
          .forEach(old -> refused.remove(old.key()));
    }
    return "refused below " + nextStamp(key);
  }

  private String released(String reservation) {
    quotas.release(reservation);
    return "room released";
  }

  private String note(String node) {
    return node.isEmpty()
        ? no(Rule.RULE_INVALID, "node_id")
        : "member noted " + recordedMembers.add(node);
  }

  /** Histories start at the highest level. */
  private static String raise(int level) {
    return level < FormatLevels.HIGHEST
        ? no(Rule.RULE_FORMAT_LEVEL, "level")
        : "raised from " + level + " to " + level;
  }

  /** Times are limited to the maximum value. */
  long after(long millis) {
    return millis > Long.MAX_VALUE - clock ? Long.MAX_VALUE : clock + millis;
  }

  static String no(Rule rule, String field) {
    return "no: " + rule + " " + field;
  }
}
