package dev.assetmanagerd.registry;

import com.google.common.collect.HashBasedTable;
import com.google.common.collect.Streams;
import com.google.common.collect.Table;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.label.v1.Edit;
import dev.assetmanagerd.log.v1.ChangeLabels;
import dev.assetmanagerd.log.v1.EndWarming;
import dev.assetmanagerd.log.v1.RecordArchitecture;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.ReleaseImage;
import dev.assetmanagerd.log.v1.RollBackImage;
import dev.assetmanagerd.model.AssetCursor;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The order of assets, and image names, in plain maps. The current asset is worked out each time.
 */
final class ModelNames {
  private static final String LABEL = "docker_image";
  private static final long SECOND = 1_000_000;

  record Place(long rank, boolean held, String arch, boolean restored) {}

  private record Request(String key, long rank) {}

  private static final class Name {
    String recorded = "";
    boolean released;
    @Nullable AssetCursor floor;
    String next = "";
    long deadline;
    boolean givenUp;
  }

  final Map<String, Place> places = new HashMap<>();
  private final Map<String, Name> names = new TreeMap<>();
  private final Table<String, String, Request> requests = HashBasedTable.create();
  private final Model model;

  ModelNames(Model model) {
    this.model = model;
  }

  Place place(Asset.Builder asset) {
    return places.getOrDefault(
        asset.getId(), new Place(asset.getCreatedAt() * SECOND, false, "", false));
  }

  AssetCursor order(Asset.Builder asset) {
    return new AssetCursor(place(asset).rank(), asset.getId());
  }

  private static String nameOf(Asset.Builder asset) {
    return asset.getType() == AssetType.ASSET_TYPE_ROOTFS
        ? asset.getLabelsOrDefault(LABEL, "")
        : "";
  }

  /** Whether a query for this name alone may return an asset. */
  boolean offers(String name, Asset.Builder asset) {
    AssetCursor floor = names.containsKey(name) ? names.get(name).floor : null;
    return !place(asset).held()
        && (floor == null || AssetCursor.OLDEST_FIRST.compare(order(asset), floor) >= 0);
  }

  boolean keeps(Asset.Builder asset) {
    Name name = names.get(nameOf(asset));
    return name != null
        && ((place(asset).restored() && name.recorded.equals(asset.getId()))
            || (!name.givenUp && name.next.equals(asset.getId())));
  }

  private List<Asset.Builder> assetsOf(String name) {
    return places.keySet().stream()
        .map(model.assets::existing)
        .filter(asset -> nameOf(asset).equals(name))
        .sorted(Comparator.comparing(this::order, AssetCursor.OLDEST_FIRST.reversed()))
        .toList();
  }

  /** Adds an asset by its date, or at the place that it had before its deletion. */
  void add(Asset.Builder asset, @Nullable Place before) {
    if (asset.getType() == AssetType.ASSET_TYPE_KERNEL
        || asset.getType() == AssetType.ASSET_TYPE_ROOTFS) {
      places.put(asset.getId(), before == null ? place(asset) : before);
      record(nameOf(asset));
    }
  }

  void request(String name, String assetId, String key) {
    requests.put(name, assetId, new Request(key, top(name)));
  }

  /** Whether a rollback or a release has made it the current one. */
  boolean isChosen(Asset.Builder asset) {
    Name name = names.getOrDefault(nameOf(asset), new Name());
    return (place(asset).restored() || name.released) && name.recorded.equals(asset.getId());
  }

  /** Returns whether an asset that existed has changed its name. */
  boolean arrive(Asset.Builder asset, RegisterAsset command, boolean existed) {
    if (!command.hasArrival()) {
      if (!existed) {
        add(asset, null);
      }
      return false;
    }
    String name = nameOf(asset);
    String before = text(name);
    if (!existed) {
      Request request = requests.get(name, asset.getId());
      raise(asset);
      if (request != null) {
        requests.remove(name, asset.getId());
        model
            .builds
            .foundBy(request.key(), asset)
            .ifPresent(first ->
                places.put(
                    asset.getId(),
                    new Place(request.rank(), place(first).rank() >= request.rank(), "", false)));
        record(name);
        return false;
      }
    }
    if (asset.getStatus() != AssetStatus.ASSET_STATUS_AVAILABLE) {
      return false;
    }
    inspect(asset, command.getArrival().getArch());
    if (!name.isEmpty() && name.equals(command.getAsset().getLabelsOrDefault(LABEL, ""))) {
      makeCurrent(asset);
    }
    return existed && !before.equals(text(name));
  }

  private void inspect(Asset.Builder asset, String arch) {
    if (asset.getType() == AssetType.ASSET_TYPE_KERNEL) {
      places.computeIfPresent(
          asset.getId(),
          (_, place) -> new Place(place.rank(), place.held(), arch, place.restored()));
    }
  }

  String record(RecordArchitecture c) {
    Optional.ofNullable(model.assets.byId.get(c.getAssetId()))
        .filter(asset -> asset.getChecksum().equals(c.getChecksum()))
        .ifPresent(asset -> inspect(asset, c.getArch()));
    return "architecture recorded";
  }

  void remove(Asset.Builder asset, boolean collected) {
    Name name = names.get(nameOf(asset));
    if (name != null && collected && name.recorded.equals(asset.getId())) {
      name.floor = order(asset);
    }
    if (name != null && name.next.equals(asset.getId())) {
      stopWaiting(name);
    }
    places.remove(asset.getId());
    record(nameOf(asset));
  }

  private long top(String name) {
    return Streams.concat(
            places.values().stream().map(Place::rank),
            requests.row(name).values().stream().map(Request::rank),
            Stream.ofNullable(names.get(name))
                .flatMap(known -> Stream.ofNullable(known.floor))
                .map(AssetCursor::createdAt))
        .map(other -> other + 1)
        .reduce(model.wall * SECOND, Math::max);
  }

  private void raise(Asset.Builder asset) {
    places.put(asset.getId(), new Place(top(nameOf(asset)), false, place(asset).arch(), false));
  }

  private void hold(Asset.Builder asset) {
    places.put(asset.getId(), new Place(place(asset).rank(), true, "", place(asset).restored()));
  }

  private void makeCurrent(Asset.Builder asset) {
    Name name = names.computeIfAbsent(nameOf(asset), _ -> new Name());
    if (!name.recorded.equals(asset.getId())) {
      raise(asset);
    }
    stopWaiting(name);
    record(nameOf(asset));
  }

  private void choose(Asset.Builder asset) {
    Name name = names.computeIfAbsent(nameOf(asset), _ -> new Name());
    boolean moves = !name.recorded.equals(asset.getId());
    makeCurrent(asset);
    name.released |= moves;
  }

  private static void stopWaiting(Name name) {
    name.next = "";
    name.givenUp = false;
  }

  private void record(String key) {
    if (key.isEmpty()) {
      return;
    }
    Name name = names.computeIfAbsent(key, _ -> new Name());
    String current =
        assetsOf(key).stream()
            .filter(asset -> offers(key, asset))
            .map(Asset.Builder::getId)
            .findFirst()
            .orElse("");
    name.released &= name.recorded.equals(current);
    name.recorded = current;
    name.floor = assetsOf(key).isEmpty() ? null : name.floor;
  }

  String release(ReleaseImage c) {
    Asset.Builder asset = model.assets.byId.get(c.getAssetId());
    if (asset == null) {
      return Model.no(Rule.RULE_ASSET_NOT_FOUND, "asset_id");
    }
    if (asset.getType() != AssetType.ASSET_TYPE_ROOTFS
        || !asset.getLabelsOrDefault(LABEL, c.getName()).equals(c.getName())) {
      return Model.no(Rule.RULE_WRONG_TARGET, "asset_id");
    }
    if (asset.getStatus() != AssetStatus.ASSET_STATUS_AVAILABLE) {
      return Model.no(Rule.RULE_ASSET_NOT_AVAILABLE, "asset_id");
    }
    if (!asset.containsLabels(LABEL)) {
      String labelled =
          model.labels.change(
              ChangeLabels.newBuilder()
                  .addEdits(Edit.newBuilder().setAssetId(asset.getId()).putSet(LABEL, c.getName()))
                  .build());
      if (labelled.startsWith("no: ")) {
        return labelled;
      }
      hold(asset);
    }
    if (c.getWarmMove().getWarmMillis() == 0) {
      choose(asset);
    } else {
      Name name = names.computeIfAbsent(c.getName(), _ -> new Name());
      name.next = asset.getId();
      name.givenUp = false;
      name.deadline = model.after(c.getWarmMove().getWarmMillis());
    }
    return text(c.getName());
  }

  String rollBack(RollBackImage c) {
    Name name = names.get(c.getName());
    if (name == null) {
      return Model.no(Rule.RULE_ASSET_NOT_FOUND, "name");
    }
    List<Asset.Builder> left = new ArrayList<>();
    for (Asset.Builder asset : assetsOf(c.getName())) {
      if (!place(asset).held()
          && !asset.getId().equals(name.recorded)
          && asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE
          && (c.getToAssetId().isEmpty()
              ? name.recorded.isEmpty()
                  || !model.assets.existing(name.recorded).getChecksum().equals(asset.getChecksum())
              : c.getToAssetId().equals(asset.getId()))) {
        left.forEach(this::hold);
        makeCurrent(asset);
        places.put(asset.getId(), new Place(place(asset).rank(), false, "", true));
        return text(c.getName());
      }
      left.add(asset);
    }
    return Model.no(Rule.RULE_WRONG_TARGET, "to_asset_id");
  }

  String end(EndWarming c) {
    Name name = names.get(c.getName());
    if (name == null
        || name.givenUp
        || name.next.isEmpty()
        || !name.next.equals(c.getAssetId())
        || name.deadline != c.getDeadlineMillis()) {
      return Model.no(Rule.RULE_CHANGED, "name");
    }
    Asset.Builder asset = model.assets.existing(name.next);
    if (c.getError().isEmpty() && asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE) {
      choose(asset);
    } else {
      name.givenUp = true;
    }
    return text(c.getName());
  }

  private String text(String key) {
    Name name = names.getOrDefault(key, new Name());
    return Summaries.image(key, name.recorded, name.next, name.givenUp);
  }

  /** The names that any asset has. */
  List<String> texts() {
    return names.keySet().stream()
        .filter(name -> !assetsOf(name).isEmpty())
        .map(this::text)
        .toList();
  }
}
