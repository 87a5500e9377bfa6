package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;

import dev.assetmanagerd.log.v1.DeleteRetentionRule;
import dev.assetmanagerd.log.v1.DirectoriesRecorded;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RecordDirectories;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.RetentionChanged;
import dev.assetmanagerd.log.v1.RetireHost;
import dev.assetmanagerd.log.v1.SetRetentionRule;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.retention.RetentionPolicy;
import dev.assetmanagerd.registry.table.AssetLastUse;
import dev.assetmanagerd.registry.table.DirectoryRows;
import dev.assetmanagerd.registry.table.KernelDates;
import dev.assetmanagerd.registry.table.RetentionRuleRows;
import dev.assetmanagerd.registry.transaction.Transaction;
import dev.assetmanagerd.retention.v1.RetentionRule;
import java.util.List;

/** Sets and deletes retention rules, and records the directories of hosts. */
public record RetentionHandler(Transaction tx) {
  private static final int PRUNED_MAX = 1000;

  private static final Outcome RECORDED =
      Outcome.newBuilder().setDirectoriesRecorded(DirectoriesRecorded.getDefaultInstance()).build();
  private static final Outcome CHANGED =
      Outcome.newBuilder().setRetentionChanged(RetentionChanged.getDefaultInstance()).build();

  static final RegistryFeature<RetentionHandler> FEATURE =
      new RegistryFeature<>(
          RetentionHandler::new,
          List.of(
              command(
                  SetRetentionRule.class,
                  FormatFeature.RETENTION,
                  AuditEventDefinition.id(command -> command.getRule().getName()),
                  RetentionHandler::set),
              command(
                  DeleteRetentionRule.class,
                  FormatFeature.RETENTION,
                  AuditEventDefinition.id(DeleteRetentionRule::getName),
                  RetentionHandler::delete),
              command(
                  RecordDirectories.class,
                  FormatFeature.RETENTION,
                  AuditEventDefinition.never(),
                  RetentionHandler::recordDirectories),
              command(
                  RetireHost.class,
                  FormatFeature.HOST_RETIREMENT,
                  AuditEventDefinition.id(RetireHost::getHostId),
                  RetentionHandler::retire)),
          List.of(RetentionRuleRows.TABLE, DirectoryRows.TABLE, KernelDates.TABLE));

  Outcome set(SetRetentionRule command) {
    RetentionRuleRows rows = new RetentionRuleRows(tx);
    String name = command.getRule().getName();
    RetentionRule present =
        rows.all().stream()
            .filter(rule -> rule.getName().equals(name))
            .findFirst()
            .orElse(RetentionRule.getDefaultInstance());
    if (command.hasExpected() && !command.getExpected().equals(present)) {
      return ExpectedObjects.changedMeanwhile("the retention rule \"" + name + '"');
    }
    if (rows.countExcept(name) >= RetentionPolicy.RULES_MAX) {
      return Rejections.rejected(
          Rule.RULE_TOO_MANY_RETENTION_RULES,
          "rule",
          RetentionPolicy.RULES_MAX + " retention rules are set; delete some first");
    }
    rows.put(command.getRule());
    return CHANGED;
  }

  Outcome delete(DeleteRetentionRule command) {
    return new RetentionRuleRows(tx).delete(command.getName())
        ? CHANGED
        : notFound(command.getName());
  }

  public static Outcome notFound(String name) {
    return Rejections.rejected(
        Rule.RULE_RETENTION_RULE_NOT_FOUND, "name", "there is no retention rule \"" + name + '"');
  }

  /** The end of a host's last directory counts as use, as the end of a lease does. */
  Outcome recordDirectories(RecordDirectories command) {
    if (command.getTtlMillis() <= 0) {
      return Rejections.invalid("ttl_millis", command.getTtlMillis() + " is not 1 or more");
    }
    DirectoryRows rows = new DirectoryRows(tx);
    for (RecordDirectories.Host host : command.getHostsList()) {
      for (String id : host.getAddedAssetIdsList()) {
        if (rows.put(host.getHost(), id, tx.after(command.getTtlMillis()))) {
          AssetLastUse.record(tx, id, tx.wallSeconds());
        }
      }
      remove(host.getHost(), host.getRemovedAssetIdsList());
    }
    rows.pruneExpired(PRUNED_MAX);
    return RECORDED;
  }

  Outcome retire(RetireHost command) {
    remove(command.getHost(), command.getAssetIdsList());
    return RECORDED;
  }

  private void remove(String host, List<String> assetIds) {
    for (String id : assetIds) {
      if (new DirectoryRows(tx).remove(host, id)) {
        AssetLastUse.record(tx, id, tx.wallSeconds());
      }
    }
  }
}
