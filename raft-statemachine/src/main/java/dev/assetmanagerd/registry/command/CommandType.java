package dev.assetmanagerd.registry.command;

import static com.google.common.collect.MoreCollectors.onlyElement;

import com.google.protobuf.Descriptors.FieldDescriptor;
import dev.assetmanagerd.log.v1.AuditedChange;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Describes one kind of command: its format level, its audit event, and how it is applied.
 *
 * @param <H> its handler
 * @param <C> its message in {@code log.proto}
 * @param apply must validate before it writes, because a rejection is not rolled back
 */
public record CommandType<H, C>(
    FieldDescriptor field,
    Class<C> message,
    FormatFeature since,
    AuditEventDefinition<C> audit,
    BiFunction<H, C, Outcome> apply) {

  static <H, C> CommandType<H, C> command(
      Class<C> message,
      FormatFeature since,
      AuditEventDefinition<C> audit,
      BiFunction<H, C, Outcome> apply) {
    FieldDescriptor field =
        Command.getDescriptor().getRealOneofs().getFirst().getFields().stream()
            .filter(kind -> kind.getMessageType().getName().equals(message.getSimpleName()))
            .collect(onlyElement());
    return new CommandType<>(field, message, since, audit, apply);
  }

  Outcome apply(H handler, Command command) {
    return apply.apply(handler, message.cast(command.getField(field)));
  }

  /** Returns the audit event for a command; null if it produces none. */
  public AuditedChange.@Nullable Builder eventOf(Command command, Outcome outcome) {
    AuditedChange.Builder event = audit.eventOf(message.cast(command.getField(field)), outcome);
    return event == null
        ? null
        : event
            .setOrigin(command.getOrigin().toBuilder().clearHost().clearConfined().clearScope())
            .setAction(field.getNumber())
            .setRequestId(command.getRequestId());
  }
}
