package dev.assetmanagerd.registry;

import java.util.function.ObjIntConsumer;

/**
 * What handlers work with. Handlers keep no state of their own.
 *
 * @param raiseLevel migrates the registry to a level, for the commands that follow
 */
record HandlerContext(
    Sql sql,
    Tally tally,
    ChangeCapture changes,
    AuditTrail audit,
    ObjIntConsumer<EntryTime> raiseLevel) {}
