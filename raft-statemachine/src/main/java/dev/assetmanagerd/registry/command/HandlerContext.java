package dev.assetmanagerd.registry.command;

import dev.assetmanagerd.registry.audit.AuditTrail;
import dev.assetmanagerd.registry.model.EntryTime;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.ChangeCapture;
import dev.assetmanagerd.registry.table.Tally;
import java.util.function.ObjIntConsumer;

/**
 * The dependencies that all command handlers share. Handlers keep no state of their own.
 *
 * @param raiseLevel migrates the registry to a level, for the commands that follow
 */
public record HandlerContext(
    Sql sql,
    Tally tally,
    ChangeCapture changes,
    AuditTrail audit,
    ObjIntConsumer<EntryTime> raiseLevel) {}
