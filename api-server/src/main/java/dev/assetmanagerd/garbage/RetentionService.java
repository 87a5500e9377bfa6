package dev.assetmanagerd.garbage;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeleteRetentionRule;
import dev.assetmanagerd.log.v1.SetRetentionRule;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.command.RetentionHandler;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.retention.RetentionPolicy;
import dev.assetmanagerd.registry.sql.PageBytes;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.LabelRows;
import dev.assetmanagerd.registry.table.RetentionRuleRows;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.search.AssetListing;
import dev.assetmanagerd.retention.v1.DeleteRetentionRuleRequest;
import dev.assetmanagerd.retention.v1.DeleteRetentionRuleResponse;
import dev.assetmanagerd.retention.v1.ListRetentionRulesResponse;
import dev.assetmanagerd.retention.v1.RetentionPreview;
import dev.assetmanagerd.retention.v1.RetentionRule;
import dev.assetmanagerd.retention.v1.RetentionServiceGrpc;
import dev.assetmanagerd.retention.v1.SetRetentionRuleRequest;
import dev.assetmanagerd.retention.v1.SetRetentionRuleResponse;
import dev.assetmanagerd.settings.GarbageOptions;
import java.time.Clock;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Sets, deletes and lists retention rules, and previews what a change would delete. */
record RetentionService(RegistryAccess registry, GarbageOptions options, Clock clock) {
  private static final int PAGE = 256;

  void bindTo(RpcTable rpcs) {
    rpcs.blocking(RetentionServiceGrpc.getSetRetentionRuleMethod(), this::set);
    rpcs.blocking(RetentionServiceGrpc.getDeleteRetentionRuleMethod(), this::delete);
    rpcs.blocking(RetentionServiceGrpc.getListRetentionRulesMethod(), (scope, _) -> list(scope));
  }

  private SetRetentionRuleResponse set(CallScope scope, SetRetentionRuleRequest request) {
    RetentionRule rule = checked(request.getRule());
    registry
        .readLinearizableAndWait(registry.deadline(), view -> doubt(view, rule))
        .ifPresent(scope::warn);
    RetentionPolicy before = policy();
    RetentionPreview preview = preview(rule.getName(), before, before.with(rule));
    SetRetentionRule.Builder command = SetRetentionRule.newBuilder().setRule(rule);
    if (request.hasExpected()
        && registry.<Boolean>readLocal(view -> view.has(FormatFeature.EXPECTED_SETTINGS))) {
      command.setExpected(request.getExpected());
    }
    // A repeated call has seen its own change.
    scope.asksFor(request.toBuilder().clearExpected().build());
    if (!request.getDryRun()) {
      change(scope, Command.newBuilder().setSetRetentionRule(command));
    }
    return SetRetentionRuleResponse.newBuilder().setRule(rule).setPreview(preview).build();
  }

  /**
   * Looks for misspelt labels. With a wrong {@code per}, all assets would compete for the places of
   * one value, so that is refused. A rule may come before its assets, so that is only a warning.
   */
  private static Optional<String> doubt(RegistryView view, RetentionRule rule) {
    Sql sql = view.context().sql;
    AssetListing listing = new AssetListing(sql);
    AssetQuery selected = AssetQuery.available(rule.getType()).labelled(rule.getLabelsMap());
    int count = listing.first(selected.limit(rule.getKeep() + 1), _ -> true).size();
    if (count == 0) {
      return Optional.of("the rule selects no asset now; check its type and labels");
    }
    String per = rule.getPer();
    if (per.isEmpty()
        || !listing
            .first(selected.limit(1), asset -> LabelRows.value(sql, asset.getId(), per).isPresent())
            .isEmpty()) {
      return Optional.empty();
    }
    String problem = "none of the rule's assets has the label " + ApiErrors.quoted(per);
    if (count > rule.getKeep() && !new RetentionRuleRows(view.context()).all().contains(rule)) {
      throw ApiErrors.failedPrecondition(
          "rule.per: %s, so it would keep only %d of them in all; correct the key, or label an asset first"
              .formatted(problem, rule.getKeep()));
    }
    return Optional.of(problem);
  }

  private DeleteRetentionRuleResponse delete(CallScope scope, DeleteRetentionRuleRequest request) {
    String name = name("name", request.getName());
    RetentionPolicy before = policy();
    RetentionPolicy after = before.without(name);
    RetentionPreview preview = preview(name, before, after);
    if (!request.getDryRun()) {
      change(
          scope,
          Command.newBuilder()
              .setDeleteRetentionRule(DeleteRetentionRule.newBuilder().setName(name)));
    } else if (after.equals(before)) {
      var _ = RegistryAccess.accepted(RetentionHandler.notFound(name));
    }
    return DeleteRetentionRuleResponse.newBuilder().setPreview(preview).build();
  }

  private RetentionPolicy policy() {
    return registry.readLinearizableAndWait(registry.deadline(), GarbageSearch.policy(options));
  }

  private void change(CallScope scope, Command.Builder command) {
    registry.proposeAndWait(scope, scope.keyed(command), registry.deadline());
  }

  private ListRetentionRulesResponse list(CallScope scope) {
    return registry.readAndWait(
        scope,
        registry.deadline(),
        view ->
            ListRetentionRulesResponse.newBuilder()
                .addAllRules(GarbageSearch.policy(options).apply(view).rules())
                .build());
  }

  /** Reads page by page, as a collection does, so that no read is long. */
  private RetentionPreview preview(String name, RetentionPolicy before, RetentionPolicy after) {
    List<RetentionRule> versions =
        Stream.concat(before.rules().stream(), after.rules().stream())
            .filter(rule -> rule.getName().equals(name))
            .toList();

    var search = new GarbageSearch(_ -> after, clock, PAGE);
    RetentionPreview.Builder preview = RetentionPreview.newBuilder();
    PageBytes page = new PageBytes();
    while (!search.hasEnded()) {
      UnaryResponses.checkAwaited();
      registry
          .<List<GarbageSearch.Batch>>readLocal(view -> search.next(view, PageBytes.MAX))
          .stream()
          .flatMap(batch -> batch.assets().stream())
          .filter(asset -> versions.stream().anyMatch(rule -> RetentionPolicy.selects(rule, asset)))
          .sorted(Comparator.comparing(Asset::getId))
          .forEach(asset -> {
            preview.setAssetCount(preview.getAssetCount() + 1);
            if (page.fits(asset)) {
              preview.addAssets(asset);
            }
          });
    }
    return preview.build();
  }

  private static String name(String field, String name) {
    if (name.equals(RetentionPolicy.KERNELS.getName())) {
      throw ApiErrors.invalid(
          field, name, "is the built-in rule; to keep more kernels, set a rule with another name");
    }
    return FieldChecks.id(field, name);
  }

  private static RetentionRule checked(RetentionRule rule) {
    AssetType type = FieldChecks.anyType("rule.type", rule.getTypeValue());
    if (SetRows.isFile(type)) {
      throw ApiErrors.invalid("rule.type", type.name(), "is deleted with its set; select the sets");
    }
    if (rule.getLabelsCount() > RetentionPolicy.LABELS_MAX) {
      throw ApiErrors.invalid(
          "rule.labels",
          "has %d entries; at most %d are allowed"
              .formatted(rule.getLabelsCount(), RetentionPolicy.LABELS_MAX));
    }
    if (rule.getKeep() < 0 || rule.getKeep() > RetentionPolicy.KEEP_MAX) {
      throw ApiErrors.invalid(
          "rule.keep",
          "is %d; must be 0 to %d".formatted(rule.getKeep(), RetentionPolicy.KEEP_MAX));
    }
    String per = FieldChecks.text("rule.per", rule.getPer(), FieldChecks.MAX_LABEL_KEY_CHARS);
    if (per.contains("=") || per.contains(",") || !per.equals(per.strip())) {
      throw ApiErrors.invalid("rule.per", per, "must be the key of one label, such as service");
    }
    if (rule.getKeep() == 0 && !per.isEmpty()) {
      throw ApiErrors.invalid("rule.keep", "is 0; with per, say how many to keep for each value");
    }
    if (rule.getKeep() == 0 && rule.getMaxAgeSeconds() == 0) {
      throw ApiErrors.invalid("rule", "has no effect; set keep, max_age_seconds or both");
    }
    // Built anew, because the log accepts no unknown fields.
    return RetentionRule.newBuilder()
        .setName(name("rule.name", rule.getName()))
        .setType(type)
        .putAllLabels(FieldChecks.labels("rule.labels", rule.getLabelsMap()))
        .setPer(per)
        .setKeep(rule.getKeep())
        .setMaxAgeSeconds(FieldChecks.seconds("rule.max_age_seconds", rule.getMaxAgeSeconds()))
        .build();
  }
}
