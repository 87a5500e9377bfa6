package dev.assetmanagerd.registry.command;

import dev.assetmanagerd.registry.audit.AuditTrail;
import dev.assetmanagerd.registry.model.EntryContext;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.RegistryCounters;
import dev.assetmanagerd.registry.table.apply.ChangeCapture;
import java.util.function.ObjIntConsumer;

/**
 * The dependencies that all command handlers share. Handlers keep no state of their own.
 *
 * @param raiseLevel migrates the registry to a format level, for the commands that follow
 */
public record HandlerContext(
    Sql sql,
    RegistryCounters counters,
    ChangeCapture changes,
    AuditTrail audit,
    ObjIntConsumer<EntryContext> raiseLevel) {}
