package dev.assetmanagerd.registry;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.registry.command.CommandType;
import dev.assetmanagerd.registry.command.RegistryFeatures;
import dev.assetmanagerd.registry.legacy.LegacyFieldLevels;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * The format levels that this program supports, and the level that each kind of command needs.
 *
 * <p>A registry starts at {@link #BASE}. A command raises its level, so all replicas change their
 * schema and rules at the same log position. All programs that support a level behave the same at
 * that level; new behaviour needs a new level. Thread-safe.
 */
public final class FormatLevels {
  /** The format level of a new registry. Level 1 was never released. */
  public static final int BASE = 2;

  /**
   * A node serves only from this level on, and the leader raises older data to it. Only code that
   * applies the log, or that reads a registry before it is raised, may ask for older features.
   */
  public static final int LOWEST_SERVED = 12;

  /** The highest format level that this program supports. It is open until the next release. */
  public static final int HIGHEST =
      Arrays.stream(FormatFeature.values()).mapToInt(FormatFeature::level).reduce(BASE, Math::max);

  private FormatLevels() {}

  /** Whether this program supports the kind of a command. */
  static boolean isKnown(Command command) {
    return RegistryFeatures.typeOf(command) != null;
  }

  /** The format level that an entry with this command needs; {@link #BASE} for an unknown kind. */
  public static int neededBy(Command command) {
    CommandType<?, ?> type = RegistryFeatures.typeOf(command);
    int kind = type == null ? BASE : type.since().level();
    int fields = Math.max(LegacyFieldLevels.neededBy(command), DeclaredLevels.neededBy(command));
    return Math.max(Math.max(kind, fields), command.getRaiseFormatLevel().getLevel());
  }

  /** The lowest format level that supports all these commands. */
  public static int neededBy(List<Command> commands) {
    int level = BASE;
    for (Command command : commands) {
      level = Math.max(level, neededBy(command));
    }
    return level;
  }

  /**
   * Returns a rejection if this program does not know the command, or if the registry's format
   * level does not allow it. Empty if the command may be appended to the log.
   */
  public static Optional<Outcome> refusal(Command command, int level) {
    if (!isKnown(command)) {
      return Optional.of(
          Rejections.rejected(
              Rule.RULE_FORMAT_LEVEL,
              "",
              "the leader runs an older program, which does not know this kind of command"));
    }
    Optional<String> unknown = UnknownFields.in(command);
    if (unknown.isPresent()) {
      return Optional.of(
          Rejections.rejected(
              Rule.RULE_FORMAT_LEVEL,
              unknown.get(),
              "the leader runs an older program, which does not know this field"));
    }
    if (neededBy(command) > HIGHEST) {
      return Optional.of(
          Rejections.rejected(
              Rule.RULE_FORMAT_LEVEL,
              "level",
              "the leader's program knows format levels %d to %d, not %d"
                  .formatted(BASE, HIGHEST, neededBy(command))));
    }
    return tooHigh(command, level);
  }

  /**
   * Returns a rejection if the command needs a format level above {@code level}; otherwise empty.
   */
  static Optional<Outcome> tooHigh(Command command, int level) {
    // Every write comes here on every node, and most clusters have the highest level.
    int needed = level == HIGHEST ? level : neededBy(command);
    if (needed <= level || command.hasRaiseFormatLevel()) {
      return Optional.empty();
    }
    return Optional.of(
        Rejections.rejected(
            Rule.RULE_FORMAT_LEVEL,
            "",
            ("this needs format level %d, and the cluster is at level %d; when all nodes run a"
                    + " program that knows level %d, run `cluster upgrade`")
                .formatted(needed, level, needed)));
  }
}
