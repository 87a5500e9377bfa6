package dev.assetmanagerd.registry.retention;

import com.google.common.base.Suppliers;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.model.AssetCursor;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.registry.sql.Visibility;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.LabelRows;
import dev.assetmanagerd.registry.table.search.QueryResults;
import dev.assetmanagerd.registry.transaction.Tables;
import dev.assetmanagerd.retention.v1.RetentionRule;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds the newest assets of a rule. An asset whose blob is missing must not displace one that
 * works, the saves of VMs must not displace the images whose labels they share, and the uploads of
 * one scope must not displace those of anybody else. The order is that of queries, so an image that
 * was rolled back from displaces none, and no kernel displaces one of another architecture.
 *
 * <p>A read searches the registry. The work of a command must not grow with the registry, so it
 * only verifies the assets that a read has found. If some are gone meanwhile, the rule keeps more.
 */
final class Ranking {
  /**
   * The assets of a rule that compete with each other.
   *
   * @param value of the label {@code per}; empty for the assets without one
   * @param scope the label {@link AccessScope#MARK} and those that it names; empty for no scope
   * @param arch of the bytes, for a kernel without the label arch under the built-in rule
   */
  private record Group(RetentionRule rule, String value, Map<String, String> scope, String arch) {
    static Group of(
        RetentionRule rule,
        Function<String, Optional<String>> labels,
        Supplier<Standing> standing) {
      Map<String, String> scope = new HashMap<>();
      labels
          .apply(AccessScope.MARK)
          .ifPresent(mark -> {
            scope.put(AccessScope.MARK, mark);
            for (String key : AccessScope.markedKeys(mark)) {
              labels.apply(key).ifPresent(value -> scope.put(key, value));
            }
          });
      String value = labels.apply(rule.getPer()).orElse("");
      boolean byBytes = value.isEmpty() && rule.getName().equals(RetentionPolicy.KERNELS.getName());
      return new Group(rule, value, scope, byBytes ? standing.get().getArch() : "");
    }
  }

  private final Tables tables;
  private final @Nullable Supplier<List<Asset>> offered;
  private final Map<Group, List<AssetCursor>> newest = new HashMap<>();
  private final Map<RetentionRule, Map<Group, List<Asset>>> verified = new HashMap<>();
  private final Map<List<String>, Optional<String>> offeredLabels = new HashMap<>();

  /**
   * @param offeredIds the only assets that count; null to search all
   */
  Ranking(Tables tables, @Nullable List<String> offeredIds) {
    this.tables = tables;
    this.offered = offeredIds == null ? null : Suppliers.memoize(() -> available(offeredIds));
  }

  /** Whether a rule keeps an asset that it selects. */
  boolean keeps(RetentionRule rule, Asset asset) {
    AssetCursor own = position(asset);
    return newest(rule, asset).stream()
            .filter(other -> AssetCursor.OLDEST_FIRST.compare(other, own) > 0)
            .count()
        < rule.getKeep();
  }

  /** The assets that the rule keeps in this asset's group. */
  List<AssetCursor> newest(RetentionRule rule, Asset asset) {
    return rule.getKeep() == 0
        ? List.of()
        : newest.computeIfAbsent(
            group(rule, asset, key -> Optional.ofNullable(asset.getLabelsMap().get(key))),
            group ->
                (offered == null ? search(group) : verify(group, offered.get()))
                    .stream().map(this::position).toList());
  }

  private List<Asset> search(Group group) {
    RetentionRule rule = group.rule();
    Map<String, String> labels = new HashMap<>(rule.getLabelsMap());
    labels.putAll(group.scope());
    if (!group.value().isEmpty()) {
      labels.put(rule.getPer(), group.value());
    }
    return new QueryResults(tables, Visibility.ALL)
        .newest(
            AssetQuery.available(rule.getType()).labelled(labels).limit(rule.getKeep()),
            asset ->
                group(rule, asset, key -> LabelRows.value(tables.sql, asset.getId(), key))
                        .equals(group)
                    && !tables.saves().isOfVm(asset));
  }

  private List<Asset> available(List<String> ids) {
    return ids.stream()
        .distinct()
        .flatMap(id -> AssetRows.withoutLabels(tables.sql, id).stream())
        .filter(asset -> asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE)
        .filter(asset -> !tables.saves().isOfVm(asset))
        .filter(asset -> !Standings.isHeld(tables.standings().of(asset)))
        .toList();
  }

  private List<Asset> verify(Group group, List<Asset> available) {
    return verified
        .computeIfAbsent(
            group.rule(),
            rule ->
                available.stream()
                    .map(asset -> withLabelsOf(rule, asset))
                    .filter(asset -> RetentionPolicy.selects(rule, asset))
                    .collect(
                        Collectors.groupingBy(
                            asset -> group(rule, asset, key -> offeredLabel(asset, key)))))
        .getOrDefault(group, List.of());
  }

  /** Reads only the labels that a rule names, because the others can be large. */
  private Asset withLabelsOf(RetentionRule rule, Asset asset) {
    Asset.Builder labelled = asset.toBuilder();
    for (String key : rule.getLabelsMap().keySet()) {
      offeredLabel(asset, key).ifPresent(value -> labelled.putLabels(key, value));
    }
    return labelled.build();
  }

  private Optional<String> offeredLabel(Asset asset, String key) {
    return offeredLabels.computeIfAbsent(
        List.of(asset.getId(), key), _ -> LabelRows.value(tables.sql, asset.getId(), key));
  }

  private Group group(RetentionRule rule, Asset asset, Function<String, Optional<String>> labels) {
    return Group.of(rule, labels, () -> tables.standings().of(asset));
  }

  private AssetCursor position(Asset asset) {
    return Standings.place(asset, tables.standings().of(asset));
  }
}
