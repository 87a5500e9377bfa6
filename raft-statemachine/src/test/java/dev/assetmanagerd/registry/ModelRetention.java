package dev.assetmanagerd.registry;

import com.google.common.collect.HashBasedTable;
import com.google.common.collect.Table;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.RecordDirectories;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.RetireHost;
import dev.assetmanagerd.model.AssetCursor;
import dev.assetmanagerd.retention.v1.RetentionRule;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;

/** Retention rules and the directories of hosts in plain maps. */
final class ModelRetention {
  private static final RetentionRule KERNELS =
      RetentionRule.newBuilder()
          .setType(AssetType.ASSET_TYPE_KERNEL)
          .setPer("arch")
          .setKeep(2)
          .build();

  private final Map<String, RetentionRule> rules = new HashMap<>();

  /** The end on the cluster clock, by asset and host. */
  private final Table<String, String, Long> directories = HashBasedTable.create();

  private final Model model;

  ModelRetention(Model model) {
    this.model = model;
  }

  String set(RetentionRule rule) {
    rules.put(rule.getName(), rule);
    return "retention changed";
  }

  String delete(String name) {
    return rules.remove(name) == null
        ? Model.no(Rule.RULE_RETENTION_RULE_NOT_FOUND, "name")
        : "retention changed";
  }

  String record(RecordDirectories command) {
    if (command.getTtlMillis() <= 0) {
      return Model.no(Rule.RULE_INVALID, "ttl_millis");
    }
    for (RecordDirectories.Host host : command.getHostsList()) {
      for (String id : host.getAddedAssetIdsList()) {
        Asset.Builder asset = model.assets.byId.get(id);
        if (asset != null && asset.getStatus() != AssetStatus.ASSET_STATUS_DELETING) {
          directories.put(id, host.getHost(), model.after(command.getTtlMillis()));
          model.assets.use(id);
        }
      }
      remove(host.getHost(), host.getRemovedAssetIdsList());
    }
    directories.values().removeIf(end -> end <= model.clock);
    return "directories recorded";
  }

  String retire(RetireHost command) {
    remove(command.getHost(), command.getAssetIdsList());
    return "directories recorded";
  }

  private void remove(String host, List<String> ids) {
    ids.stream().filter(id -> directories.remove(id, host) != null).forEach(model.assets::use);
  }

  void forget(String id) {
    directories.row(id).clear();
  }

  /** Whether a directory or a rule refuses a deletion that has a check. */
  boolean keeps(Asset.Builder asset, MarkDeleting command) {
    List<RetentionRule> selecting =
        Stream.concat(Stream.of(KERNELS), rules.values().stream())
            .filter(rule -> selects(rule, asset))
            .toList();
    long usual = command.getCheck().getDefaultAgeSeconds();
    long age =
        selecting.stream()
            .mapToLong(rule -> rule.getMaxAgeSeconds() == 0 ? usual : rule.getMaxAgeSeconds())
            .max()
            .orElse(usual);
    return directories.row(asset.getId()).values().stream().anyMatch(end -> end > model.clock)
        || (command.getReason() == MarkDeleting.Reason.REASON_GARBAGE
            && age > command.getMinIdleSeconds())
        || selecting.stream().anyMatch(rule -> newer(rule, asset, command) < rule.getKeep());
  }

  private long newer(RetentionRule rule, Asset.Builder asset, MarkDeleting command) {
    Function<Asset.Builder, String> group = one -> one.getLabelsOrDefault(rule.getPer(), "");
    return model.assets.byId.values().stream()
        .filter(other ->
            command.getCheck().getNewerAssetIdsList().contains(other.getId())
                && other.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE
                && selects(rule, other)
                && group.apply(other).equals(group.apply(asset))
                && !model.names.place(other).held()
                && (!rule.equals(KERNELS)
                    || !group.apply(asset).isEmpty()
                    || model.names.place(other).arch().equals(model.names.place(asset).arch()))
                && AssetCursor.OLDEST_FIRST.compare(
                        model.names.order(other), model.names.order(asset))
                    > 0)
        .count();
  }

  private static boolean selects(RetentionRule rule, Asset.Builder asset) {
    return rule.getType() == asset.getType()
        && asset.getLabelsMap().entrySet().containsAll(rule.getLabelsMap().entrySet());
  }
}
