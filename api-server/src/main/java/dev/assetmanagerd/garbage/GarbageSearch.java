package dev.assetmanagerd.garbage;

import com.google.common.collect.Lists;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.ExactAsset;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.command.ExpectedObjects;
import dev.assetmanagerd.registry.model.IdleThreshold;
import dev.assetmanagerd.registry.retention.AssetKeepers;
import dev.assetmanagerd.registry.retention.RetentionPolicy;
import dev.assetmanagerd.settings.GarbageOptions;
import java.time.Clock;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Walks through the registry once, and returns its garbage in batches. Collections and their dry
 * runs share it, so they find the same. Not thread-safe.
 */
final class GarbageSearch {
  /** Limits the work of the command that checks a batch. */
  private static final int NEWER_IDS_MAX = 1000;

  /**
   * Garbage for one command.
   *
   * @param deletion has the ids, their age, and what the command needs to check them again
   */
  record Batch(List<Asset> assets, MarkDeleting deletion) {}

  private final Function<RegistryView, RetentionPolicy> policy;
  private final Clock clock;
  private final int pageSize;
  private Set<ExactAsset> only = Set.of();
  private @Nullable Asset after;
  private boolean ended;
  private boolean obeysHold;

  GarbageSearch(Function<RegistryView, RetentionPolicy> policy, Clock clock, int pageSize) {
    this.policy = policy;
    this.clock = clock;
    this.pageSize = pageSize;
  }

  /** The rules and ages for a call, which may name an age. */
  static Function<RegistryView, RetentionPolicy> policy(
      GarbageOptions options, CallScope scope, long maxAgeSeconds) {
    long seconds = FieldChecks.seconds("max_age_seconds", maxAgeSeconds);
    return seconds == 0 && !scope.anyAge()
        ? policy(options)
        : policy(options).andThen(configured -> configured.withAge(seconds));
  }

  static Function<RegistryView, RetentionPolicy> policy(GarbageOptions options) {
    return view -> RetentionPolicy.of(view.context(), options.maxAge().toSeconds());
  }

  /** Skips all other assets, unless the set is empty. */
  void limitTo(Set<ExactAsset> only) {
    this.only = only;
  }

  /** Skips the assets that the hold of a recovery covers. A requested collection does not. */
  void obeyHold() {
    obeysHold = true;
  }

  /** A command that deletes a batch. After {@link #limitTo}, it expects exactly those assets. */
  Command.Builder commandFor(Batch batch) {
    Command.Builder command = Command.newBuilder().setMarkDeleting(batch.deletion());
    return only.isEmpty()
        ? command
        : command.addAllExpectedAssets(Lists.transform(batch.assets(), ExpectedObjects::exact));
  }

  boolean hasEnded() {
    return ended;
  }

  /** Goes back to the first asset. */
  void restart() {
    after = null;
    ended = false;
  }

  /**
   * Reads one page of idle assets, which may have no garbage.
   *
   * @param maxBytes for the garbage with the files of its sets, which every node holds while it
   *     applies the command. The first asset always fits
   */
  List<Batch> next(RegistryView view, int maxBytes) {
    long now = clock.instant().getEpochSecond();
    AssetKeepers keepers = new AssetKeepers(view.context(), policy.apply(view));
    List<Asset> idle =
        view.collectable(
            IdleThreshold.at(now, keepers.policy().shortestSeconds()), after, pageSize);
    ended = idle.isEmpty();
    Map<RetentionPolicy.Age, List<Asset>> byAge = new LinkedHashMap<>();
    Set<String> newerIds = new HashSet<>();
    int bytes = 0;
    for (Asset asset : idle) {
      if ((only.isEmpty() || only.contains(ExpectedObjects.exact(asset)))
          && !(obeysHold && view.blobs().holders().isOnHold(asset))
          && keepers.of(asset, now).findFirst().isEmpty()) {
        bytes += bytesWithFiles(view, asset);
        newerIds.addAll(keepers.newerIds(asset));
        if (!byAge.isEmpty() && (bytes > maxBytes || newerIds.size() > NEWER_IDS_MAX)) {
          break;
        }
        byAge.computeIfAbsent(keepers.policy().ageOf(asset), _ -> new ArrayList<>()).add(asset);
      }
      after = asset;
    }
    return byAge.entrySet().stream()
        .map(same -> batch(keepers, same.getKey(), same.getValue()))
        .toList();
  }

  static int bytesWithFiles(RegistryView view, Asset asset) {
    return asset.getSerializedSize()
        + view.sets().files(asset).stream().mapToInt(Asset::getSerializedSize).sum();
  }

  private static Batch batch(AssetKeepers keepers, RetentionPolicy.Age age, List<Asset> assets) {
    return new Batch(
        assets,
        MarkDeleting.newBuilder()
            .addAllAssetIds(Lists.transform(assets, Asset::getId))
            .setMinIdleSeconds(age.seconds())
            .setRule(age.rule())
            .setCheck(keepers.checkFor(assets))
            .build());
  }
}
