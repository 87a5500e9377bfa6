package dev.assetmanagerd.registry;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.KeepAudit;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.registry.audit.AuditTrail;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The expected audit trail, as texts of the outcomes. The registry may delete events with some
 * delay, but never before their time or below the maximum number.
 */
final class ModelAudit {
  private static final Pattern REJECTED = Pattern.compile("no: RULE_(\\w+).*");
  private static final Pattern NOT_MARKED =
      Pattern.compile("marked \\[] not \\[\\S+ WHY_(\\w+) .*");

  private static final class Change {
    private final String text;
    private final long at;
    private boolean mayBeGone;
    private boolean mustBeGone;

    Change(String text, long at) {
      this.text = text;
      this.at = at;
    }
  }

  /** The latest first. */
  private final List<Change> changes = new ArrayList<>();

  private final Model model;
  private long retention = Long.MAX_VALUE;
  private long maxEvents = Long.MAX_VALUE;

  ModelAudit(Model model) {
    this.model = model;
  }

  String keep(KeepAudit c) {
    if (c.getRetentionMillis() < 0) {
      return Model.no(Rule.RULE_INVALID, "retention_millis");
    }
    if (c.getMaxEvents() < 1) {
      return Model.no(Rule.RULE_INVALID, "max_events");
    }
    retention = c.getRetentionMillis();
    maxEvents = c.getMaxEvents();
    if (retention == 0) {
      changes.clear();
    }
    return "audit kept";
  }

  void record(Command command, String outcome) {
    if (!(command.hasOrigin() || isDeletion(command, outcome))
        || retention == 0
        || outcome.startsWith("again: ")) {
      return;
    }
    boolean worth =
        switch (command.getKindCase()) {
          case KEEP_SESSION,
              RENEW_LEASES,
              TOUCH_ASSETS,
              RECORD_DIRECTORIES,
              RECORD_DIGEST,
              RECORD_ARCHITECTURE,
              RECORD_REFUSAL,
              PROMISE_LEASE,
              RESERVE_BLOB,
              RESERVE_UNIQUE_BLOBS,
              APPEND_UPLOAD,
              MERGE_VM,
              RECOVER_ERASURE,
              RELEASE_QUOTA ->
              false;
          case SYNC_VM -> outcome.equals(ModelManagedVm.NEW_OWNER);
          default -> outcome.startsWith("no: ") || changed(command, outcome);
        };
    if (worth) {
      String action = command.getKindCase().name().toLowerCase(Locale.ROOT);
      String refusal =
          outcome.equals("operation noted")
              ? command.getClusterOperation().getRefusal()
              : refusal(outcome);
      changes.add(0, new Change(action + " " + refusal, model.clock));
    }
  }

  /** The leader's own commands are recorded if they have deleted something. */
  private static boolean isDeletion(Command command, String outcome) {
    return switch (command.getKindCase()) {
      case MARK_DELETING, PURGE_DELETED -> refusal(outcome).isEmpty();
      case CONDEMN_BLOBS -> refusal(outcome).isEmpty() && !outcome.equals("condemned []");
      default -> false;
    };
  }

  private static boolean changed(Command command, String outcome) {
    return switch (command.getKindCase()) {
      case RESERVE_QUOTA -> false;
      case MOVE_STORE -> !command.getMoveStore().hasCopied();
      case REGISTER_ASSET, REGISTER_SET -> !outcome.endsWith(" existed");
      case MARK_DELETING -> !outcome.startsWith("marked [] not []");
      case PURGE_DELETED -> !outcome.startsWith("purged deleted []");
      case RELEASE_LEASES -> !outcome.startsWith("released []");
      case ATTACH_LEASES -> !outcome.startsWith("attached []");
      case REQUEST_BUILD -> outcome.endsWith(" created");
      case CLOSE_UPLOAD -> outcome.endsWith(" true");
      case IMPORT_ASSETS, IMPORT_LEASES -> outcome.contains("VERDICT_IMPORTED");
      default -> true;
    };
  }

  private static String refusal(String outcome) {
    for (Pattern pattern : List.of(REJECTED, NOT_MARKED)) {
      Matcher matcher = pattern.matcher(outcome);
      if (matcher.matches() && !outcome.endsWith(" and purged")) {
        return matcher.group(1);
      }
    }
    return "";
  }

  /** Call this after each entry. */
  void age() {
    for (int i = 0; i < changes.size(); i++) {
      Change change = changes.get(i);
      long age = model.clock - change.at;
      change.mayBeGone |= age >= retention || i >= maxEvents;
      change.mustBeGone |= age - AuditTrail.TAIL_MILLIS_MAX - AuditTrail.SLACK_MILLIS >= retention;
    }
  }

  /**
   * Fails if events are missing or wrong, or should be deleted.
   *
   * @param found the latest first
   */
  void check(List<String> found) {
    List<String> latest = changes.stream().map(change -> change.text).limit(found.size()).toList();
    if (!found.equals(latest)) {
      throw new AssertionError("the trail is " + found + "\nand should begin with " + latest);
    }
    for (int i = 0; i < changes.size(); i++) {
      Change change = changes.get(i);
      if (i < found.size() ? change.mustBeGone : !change.mayBeGone) {
        throw new AssertionError(
            "of %d events there are %d; wrong about %s, of %d, at %d"
                .formatted(changes.size(), found.size(), change.text, change.at, model.clock));
      }
    }
  }
}
