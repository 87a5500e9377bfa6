package dev.assetmanagerd.registry.command;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.registry.model.EntryContext;
import dev.assetmanagerd.registry.table.TableDefinition;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * The commands and tables of one feature. Its handler declares it, and {@link RegistryFeatures}
 * lists it. See docs/development/adding-a-command.md.
 */
public record RegistryFeature<H>(
    Function<HandlerContext, H> handler,
    List<CommandType<H, ?>> commands,
    List<TableDefinition> tables) {

  /** A command type bound to its handler instance. */
  public interface Bound {
    Outcome apply(Command command, EntryContext time);
  }

  /**
   * Creates the handler for one registry. Returns the function that applies each command, by its
   * field number in the message {@code Command}.
   */
  public Map<Integer, Bound> bind(HandlerContext context) {
    H created = handler.apply(context);
    Map<Integer, Bound> bound = new HashMap<>();
    for (CommandType<H, ?> type : commands) {
      bound.put(type.field().getNumber(), (command, time) -> type.apply(created, command, time));
    }
    return bound;
  }
}
