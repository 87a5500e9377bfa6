package dev.assetmanagerd.registry.audit;

import dev.assetmanagerd.log.v1.AuditedChange;
import dev.assetmanagerd.log.v1.Outcome;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The event that a caller's command gets in the audit trail. The trail is part of the state hash,
 * so the rule of a released command never changes.
 *
 * @param <C> the command
 * @param named the ids of a refused command; null if not even a refusal has an event
 * @param done the event of a command that was not refused; it returns null if nothing changed
 */
public record Audit<C>(@Nullable Function<C, List<String>> named, Done<C> done) {
  public interface Done<C> {
    AuditedChange.@Nullable Builder event(C command, Outcome outcome);
  }

  /** The event has the ids that the command names. */
  public static <C> Audit<C> ids(Function<C, List<String>> named) {
    return new Audit<>(named, (command, outcome) -> event(named.apply(command)));
  }

  public static <C> Audit<C> id(Function<C, String> named) {
    return ids(command -> idAnd(named.apply(command), List.of()));
  }

  /** The event has no ids. Commands without an origin, such as the leader's own, have no event. */
  public static <C> Audit<C> noIds() {
    return ids(command -> List.of());
  }

  /** For frequent commands, such as renewals and the steps of an upload. */
  public static <C> Audit<C> never() {
    return new Audit<>(null, (command, outcome) -> null);
  }

  /** Takes the event of a successful command from its outcome. */
  public Audit<C> onSuccess(Done<C> done) {
    return new Audit<>(named, done);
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

  /** Leaves out the first id if it is empty. */
  public static List<String> idAnd(String id, List<String> more) {
    return id.isEmpty() ? more : Stream.concat(Stream.of(id), more.stream()).toList();
  }
}
