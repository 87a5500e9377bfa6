package dev.assetmanagerd.registry.audit;

import dev.assetmanagerd.log.v1.AuditedChange;
import dev.assetmanagerd.log.v1.Outcome;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Defines the audit event that a command produces. The audit trail is part of the state hash, so
 * this definition must never change for a released command.
 *
 * @param <C> the command
 * @param named extracts the ids to record if the command is rejected; null to record no rejections
 * @param done builds the event for a successful command, or returns null if nothing changed
 */
public record AuditEventDefinition<C>(@Nullable Function<C, List<String>> named, Done<C> done) {
  public interface Done<C> {
    AuditedChange.@Nullable Builder event(C command, Outcome outcome);
  }

  /** Records an event with the ids that {@code named} extracts from the command. */
  public static <C> AuditEventDefinition<C> ids(Function<C, List<String>> named) {
    return new AuditEventDefinition<>(named, (command, outcome) -> event(named.apply(command)));
  }

  public static <C> AuditEventDefinition<C> id(Function<C, String> named) {
    return ids(command -> idAnd(named.apply(command), List.of()));
  }

  /**
   * Records an event without ids. Commands with no origin, like the leader's own, are never
   * audited.
   */
  public static <C> AuditEventDefinition<C> noIds() {
    return ids(command -> List.of());
  }

  /** Records no event. Meant for frequent commands, such as renewals and the steps of an upload. */
  public static <C> AuditEventDefinition<C> never() {
    return new AuditEventDefinition<>(null, (command, outcome) -> null);
  }

  /** Returns a copy that uses {@code done} to build the event of a successful command. */
  public AuditEventDefinition<C> onSuccess(Done<C> done) {
    return new AuditEventDefinition<>(named, done);
  }

  public AuditedChange.@Nullable Builder eventOf(C command, Outcome outcome) {
    if (named == null || !outcome.hasRejection()) {
      return done.event(command, outcome);
    }
    return event(named.apply(command))
        .setRefusal(outcome.getRejection().getRule().name().substring("RULE_".length()));
  }

  public static AuditedChange.Builder event(String... ids) {
    return event(List.of(ids));
  }

  public static AuditedChange.Builder event(List<String> ids) {
    return AuditedChange.newBuilder().addAllIds(ids);
  }

  public static AuditedChange.@Nullable Builder eventIfAny(List<String> ids) {
    return ids.isEmpty() ? null : event(ids);
  }

  /** Prepends {@code id} to the list, unless {@code id} is empty. */
  public static List<String> idAnd(String id, List<String> more) {
    return id.isEmpty() ? more : Stream.concat(Stream.of(id), more.stream()).toList();
  }
}
