package dev.assetmanagerd.agent.catalog;

import com.google.common.cache.CacheBuilder;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.ListAssetsResponse;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.host.prepare.ReadyCopyPolicy;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.model.AssetCursor;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.watch.v1.Change;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** The cluster's newest assets, whether this host has them or not. Thread-safe. */
public final class NewestAssets {
  record Ranked(Asset asset, Standing standing) {}

  private static final Comparator<Ranked> ORDER =
      Comparator.comparing(
          ranked -> Standings.place(ranked.asset(), ranked.standing()), AssetCursor.OLDEST_FIRST);

  private static final int MAX_BYTES = 1 << 20;

  private final Map<String, Ranked> images = boundedMap();

  /** Each save in the fleet adds an asset, which must not displace an image. */
  private final Map<String, Ranked> sets = boundedMap();

  private volatile List<Asset> labelled = List.of();

  private static Map<String, Ranked> boundedMap() {
    return CacheBuilder.newBuilder()
        .concurrencyLevel(1)
        .maximumWeight(MAX_BYTES)
        .<String, Ranked>weigher((id, ranked) -> ranked.asset().getSerializedSize())
        .build()
        .asMap();
  }

  /** Call this when a watch begins, because changes may have been missed. Blocks. */
  void reload(ClusterClient cluster) {
    List<ListAssetsResponse> newest =
        Stream.of(
                AssetType.ASSET_TYPE_KERNEL,
                AssetType.ASSET_TYPE_UNSPECIFIED,
                AssetType.ASSET_TYPE_ROOTFS)
            .map(type ->
                list(cluster, ListAssetsRequest.newBuilder().setType(type).setWithStandings(true)))
            .toList();
    images.clear();
    sets.clear();
    for (ListAssetsResponse page : newest) {
      page.getAssetsList()
          .forEach(asset ->
              add(asset, page.getStandingsOrDefault(asset.getId(), Standings.initial(asset))));
    }
    reloadLabelled(cluster);
  }

  private void reloadLabelled(ClusterClient cluster) {
    labelled =
        list(cluster, ListAssetsRequest.newBuilder().putAllLabelSelector(ReadyCopyPolicy.LABEL))
            .getAssetsList();
  }

  private static ListAssetsResponse list(ClusterClient cluster, ListAssetsRequest.Builder request) {
    request.setStatus(AssetStatus.ASSET_STATUS_AVAILABLE).setPageSize(ReadyCopyPolicy.MAX_LABELLED);
    return cluster.ask(AssetManagerServiceGrpc.getListAssetsMethod(), request.build());
  }

  /** Takes over changes from the watch stream. May block. */
  void apply(List<Change> changes, ClusterClient cluster) {
    boolean labelsChanged = false;
    for (Change change : changes) {
      if (change.getKind() == Change.Kind.KIND_ASSET) {
        images.remove(change.getId());
        sets.remove(change.getId());
        if (change.getAction() != Change.Action.ACTION_REMOVED) {
          add(
              change.getAsset(),
              change.hasStanding() ? change.getStanding() : Standings.initial(change.getAsset()));
        }
        labelsChanged |=
            change
                    .getAsset()
                    .getLabelsMap()
                    .entrySet()
                    .containsAll(ReadyCopyPolicy.LABEL.entrySet())
                || labelled.stream().anyMatch(asset -> asset.getId().equals(change.getId()));
      }
    }
    if (labelsChanged) {
      reloadLabelled(cluster);
    }
  }

  private void add(Asset asset, Standing standing) {
    if (asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE
        && asset.getType() != AssetType.ASSET_TYPE_SNAPSHOT_FILE) {
      (SetWithManifest.isSet(asset) ? sets : images)
          .put(asset.getId(), new Ranked(asset, standing));
    }
  }

  Optional<Ranked> find(String id) {
    return Optional.ofNullable(images.get(id));
  }

  /** Whether the cluster would answer a query with a newer asset than this one. */
  boolean hasNewerMatch(AssetQuery query, String arch, Ranked than) {
    return Stream.concat(images.values().stream(), sets.values().stream())
        .anyMatch(other ->
            ORDER.compare(other, than) > 0
                && !other.asset().getId().equals(than.asset().getId())
                && Standings.answers(query, arch, other.asset(), other.standing()));
  }

  /** Those that should have ready copies on every host. */
  public List<Asset> labelled() {
    return labelled;
  }
}
