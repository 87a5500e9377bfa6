package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;

import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RecordRefusal;
import dev.assetmanagerd.log.v1.RefusalRecorded;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.apply.RefusedKeys;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.List;

/** Makes the refusals of keyed calls final. */
record RefusalHandler(Transaction tx) {
  static final RegistryFeature<RefusalHandler> FEATURE =
      new RegistryFeature<>(
          RefusalHandler::new,
          List.of(
              command(
                  RecordRefusal.class,
                  FormatFeature.FINAL_REFUSALS,
                  AuditEventDefinition.never(),
                  RefusalHandler::record)),
          List.of(RefusedKeys.TABLE));

  private Outcome record(RecordRefusal command) {
    if (command.getKey().isEmpty()) {
      return Rejections.invalid("key", "the idempotency key is empty");
    }
    if (command.getStamp() < 0 || command.getStamp() == Long.MAX_VALUE) {
      return Rejections.invalid("stamp", command.getStamp() + " is out of range");
    }
    long next =
        new RefusedKeys(tx.sql).refuse(command.getKey(), command.getStamp(), tx.clockMillis());
    return Outcome.newBuilder()
        .setRefusalRecorded(RefusalRecorded.newBuilder().setNextStamp(next))
        .build();
  }
}
