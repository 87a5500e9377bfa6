package dev.assetmanagerd.registry;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Command.KindCase;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The format levels that this program supports, and the level that each kind of command needs.
 *
 * <p>A registry starts at {@link #BASE}. A command raises its level, so all replicas change their
 * schema and rules at the same log position. All programs that support a level behave the same at
 * that level; new behaviour needs a new level. Thread-safe.
 */
public final class FormatLevels {
  /** The level of a new registry. Level 1 was never released. */
  public static final int BASE = 2;

  /** The highest level that this program supports. */
  public static final int HIGHEST = Migrations.highestLevel();

  /** The first level at which signatures can be removed, and an upload can have several. */
  public static final int SIGNATURE_LISTS = LevelFiveSchema.LEVEL;

  /** The first level that records the caller of a command. */
  private static final int ORIGIN = 3;

  private static final Map<KindCase, Integer> NEEDED = needed();

  private FormatLevels() {}

  private static Map<KindCase, Integer> needed() {
    Map<KindCase, Integer> needed = new EnumMap<>(KindCase.class);
    for (KindCase kind : KindCase.values()) {
      switch (kind) {
        case REGISTER_ASSET,
            ACQUIRE_ASSET,
            RELEASE_ASSET,
            MARK_DELETING,
            PURGE_ASSETS,
            EXPIRE_LEASES,
            TOUCH_ASSETS,
            ACQUIRE_LEASES,
            RENEW_LEASES,
            RELEASE_LEASES,
            OPEN_SESSION,
            KEEP_SESSION,
            ATTACH_LEASES,
            CLOSE_SESSION,
            RESERVE_BLOB,
            CONDEMN_BLOBS,
            FORGET_BLOBS,
            NOTE_BLOBS,
            REQUEST_BUILD,
            ADVANCE_BUILD,
            OPEN_UPLOAD,
            APPEND_UPLOAD,
            CLOSE_UPLOAD ->
            needed.put(kind, BASE);
        case RAISE_FORMAT_LEVEL,
            IMPORT_ASSETS,
            IMPORT_LEASES,
            BEGIN_BACKUP,
            COMPLETE_BACKUP,
            FORGET_BACKUP,
            TEND_BACKUPS,
            NOTE_MEMBER,
            CHECK_REPLICAS,
            KEEP_AUDIT,
            SET_QUOTA,
            DELETE_QUOTA,
            RESERVE_QUOTA,
            RELEASE_QUOTA,
            CLUSTER_OPERATION ->
            needed.put(kind, 3);
        case MOVE_CHANNEL,
            ROLL_BACK_CHANNEL,
            END_WARMING,
            DELETE_CHANNEL,
            CHANGE_LABELS,
            UNDELETE_ASSET,
            PURGE_DELETED,
            ADD_SIGNATURE ->
            needed.put(kind, LevelFourSchema.LEVEL);
        case REMOVE_SIGNATURES -> needed.put(kind, SIGNATURE_LISTS);
        case KIND_NOT_SET -> {
          // unknown kinds are not in the map either
        }
      }
    }
    return needed;
  }

  /** Whether this program supports the kind of a command. */
  static boolean isKnown(Command command) {
    return NEEDED.containsKey(command.getKindCase());
  }

  /** The level that an entry with this command needs; {@link #BASE} for an unknown kind. */
  public static int neededBy(Command command) {
    int kind = NEEDED.getOrDefault(command.getKindCase(), BASE);
    if (command.hasOrigin() || QuotaBook.isNeededBy(command)) {
      kind = Math.max(kind, ORIGIN);
    }
    if (isAboutUndeleting(command) || !command.getRegisterAsset().getSignature().isEmpty()) {
      kind = Math.max(kind, LevelFourSchema.LEVEL);
    }
    if (command.getRegisterAsset().getMoreSignaturesCount() > 0) {
      kind = Math.max(kind, SIGNATURE_LISTS);
    }
    return command.hasRaiseFormatLevel()
        ? Math.max(kind, command.getRaiseFormatLevel().getLevel())
        : kind;
  }

  private static boolean isAboutUndeleting(Command command) {
    return command.getMarkDeleting().getUndeleteMillis() != 0
        || command.getMarkDeleting().getPurgeDeleted();
  }

  /** Whether {@link #fitted} changes what a command does, such as making a deletion final. */
  public static boolean losesMeaning(Command command, int level) {
    return level < LevelFourSchema.LEVEL && isAboutUndeleting(command);
  }

  /**
   * Removes the optional parts of a command that need a higher level than {@code level}. A leader
   * with an older program would refuse the whole command because of them.
   */
  public static Command fitted(Command command, int level) {
    if (level >= LevelFourSchema.LEVEL) {
      return command;
    }
    Command.Builder fitted = command.toBuilder();
    if (command.hasMarkDeleting()) {
      fitted.getMarkDeletingBuilder().clearUndeleteMillis().clearPurgeDeleted();
    }
    return (level < ORIGIN ? fitted.clearOrigin() : fitted).build();
  }

  /** The lowest level that has all these commands. */
  public static int neededBy(List<Command> commands) {
    int level = BASE;
    for (Command command : commands) {
      level = Math.max(level, neededBy(command));
    }
    return level;
  }

  /**
   * The reason not to add a command to the log of a registry at {@code level}: applying it would
   * reject it, or stop this node. Empty if the command is allowed.
   */
  public static Optional<Outcome> refusal(Command command, int level) {
    if (!isKnown(command)) {
      return Optional.of(
          Outcomes.rejected(
              Rule.RULE_FORMAT_LEVEL,
              "",
              "the leader runs an older program, which does not know this kind of command"));
    }
    Optional<String> unknown = UnknownFields.in(command);
    if (unknown.isPresent()) {
      return Optional.of(
          Outcomes.rejected(
              Rule.RULE_FORMAT_LEVEL,
              unknown.get(),
              "the leader runs an older program, which does not know this field"));
    }
    if (neededBy(command) > HIGHEST) {
      return Optional.of(
          Outcomes.rejected(
              Rule.RULE_FORMAT_LEVEL,
              "level",
              "the leader's program knows format levels %d to %d, not %d"
                  .formatted(BASE, HIGHEST, neededBy(command))));
    }
    return tooHigh(command, level);
  }

  /** The rejection of a command that needs a higher level than the registry has. */
  static Optional<Outcome> tooHigh(Command command, int level) {
    int needed = neededBy(command);
    if (needed <= level || command.hasRaiseFormatLevel()) {
      return Optional.empty();
    }
    return Optional.of(
        Outcomes.rejected(
            Rule.RULE_FORMAT_LEVEL,
            "",
            ("this needs format level %d, and the cluster is at level %d; when all nodes run a"
                    + " program that knows level %d, run `cluster upgrade`")
                .formatted(needed, level, needed)));
  }
}
