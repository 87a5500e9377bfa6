package dev.assetmanagerd.registry;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.log.v1.PurgeDeleted;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.log.v1.SetMember;
import dev.assetmanagerd.log.v1.UndeleteAsset;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The assets that can be undeleted, in a plain map. */
final class ModelDeleted {
  record Entry(
      long number,
      Asset asset,
      String owner,
      long revision,
      List<ByteString> signatures,
      List<SetMember> members,
      @Nullable SaveRecord snapshot,
      ModelNames.@Nullable Place place,
      long until) {}

  final TreeMap<Long, Entry> entries = new TreeMap<>();
  private final Model model;
  private long lastNumber;

  ModelDeleted(Model model) {
    this.model = model;
  }

  void add(Asset asset, long millis) {
    long number = ++lastNumber;
    String id = asset.getId();
    entries.put(
        number,
        new Entry(
            number,
            asset,
            model.quotas.owners.getOrDefault(id, ""),
            model.labels.revision(id),
            List.copyOf(model.assets.signatures.get(id)),
            model.sets.of(id),
            model.vms.records.get(asset.getId()),
            model.names.places.get(id),
            model.after(millis)));
  }

  boolean needs(String location) {
    return entries.values().stream()
        .anyMatch(entry -> entry.asset().getLocation().equals(location));
  }

  long neededMillis(String id) {
    return live()
        .filter(
            entry -> entry.members().stream().anyMatch(member -> member.getAssetId().equals(id)))
        .mapToLong(entry -> entry.until() - model.clock)
        .max()
        .orElse(0);
  }

  private Stream<Entry> live() {
    return entries.descendingMap().values().stream().filter(entry -> entry.until() > model.clock);
  }

  String undelete(UndeleteAsset c) {
    String id = c.getAssetId();
    Entry entry =
        live()
            .filter(e ->
                e.asset().getId().equals(id) && (c.getNumber() == 0 || c.getNumber() == e.number()))
            .findFirst()
            .orElse(null);
    if (entry == null) {
      return Model.no(Rule.RULE_ASSET_NOT_FOUND, "asset_id");
    }

    if (model.assets.byId.containsKey(id)) {
      return Model.no(Rule.RULE_ASSET_EXISTS, "asset_id");
    }
    List<Entry> all = new ArrayList<>();
    for (SetMember member : entry.members()) {
      AssetOrBuilder asset = model.assets.byId.get(member.getAssetId());
      if (asset == null) {
        latest(member).ifPresent(all::add);
        asset = latest(member).map(Entry::asset).orElse(null);
      }
      if (asset == null || !ModelSets.standsFor(asset, member)) {
        return Model.no(Rule.RULE_ASSET_NOT_AVAILABLE, "asset_id");
      }
    }
    all.add(entry);
    if (!model.quotas.fits(
        all.stream().collect(Collectors.toMap(Entry::asset, Entry::owner)), "", Set.of())) {
      return ModelQuotas.exceeded();
    }
    all.forEach(this::restore);
    return "undeleted " + model.assets.text(id);
  }

  private Optional<Entry> latest(SetMember member) {
    return live().filter(entry -> ModelSets.member(entry.asset()).equals(member)).findFirst();
  }

  private void restore(Entry entry) {
    Asset asset = entry.asset();
    String id = asset.getId();
    if (model.assets.blobs.condemned.contains(asset.getLocation())) {
      throw new AssertionError("the blob of a deleted asset was condemned: " + asset);
    }
    entries.remove(entry.number());
    Asset.Builder back = asset.toBuilder();
    model.assets.byId.put(id, back);
    model.assets.use(id);
    model.names.add(back, entry.place());
    model.assets.signatures.putAll(id, entry.signatures());
    model.labels.revisions.put(id, entry.revision());
    model.quotas.owners.put(id, entry.owner());
    if (asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE) {
      model.builds.made(back);
    }
    entry.members().forEach(member -> model.sets.members.put(id, member.getAssetId()));
    if (entry.snapshot() != null) {
      model.vms.restore(id, entry.snapshot());
    }
    if (model.sets.lacksMember(id)) {
      back.setStatus(AssetStatus.ASSET_STATUS_ERROR);
    }
  }

  void replacedBy(Asset asset) {
    entries
        .values()
        .removeIf(entry ->
            entry.asset().getLocation().equals(asset.getLocation())
                && entry.asset().getBackend() == asset.getBackend()
                && !entry.asset().getChecksum().isEmpty()
                && !asset.getChecksum().isEmpty()
                && !entry.asset().getChecksum().equals(asset.getChecksum()));
  }

  /** Returns whether the id could have been undeleted. */
  boolean purgeAllOf(String id) {
    boolean any = live().anyMatch(entry -> entry.asset().getId().equals(id));
    var _ = purge(PurgeDeleted.newBuilder().setAssetId(id).setLimit(Integer.MAX_VALUE).build());
    return any;
  }

  String purge(PurgeDeleted c) {
    if (c.getLimit() < 1) {
      return Model.no(Rule.RULE_INVALID, "limit");
    }
    List<Entry> due =
        c.getAssetId().isEmpty()
            ? entries.values().stream()
                .filter(entry -> c.getAll() || entry.until() <= model.clock)
                .sorted(Comparator.comparingLong(Entry::until))
                .toList()
            : entries.values().stream()
                .filter(entry -> entry.asset().getId().equals(c.getAssetId()))
                .toList();
    if (c.getNumber() != 0) {
      due =
          c.getAll()
              ? List.copyOf(entries.headMap(c.getNumber(), true).values())
              : live()
                  .filter(entry -> entry.number() == c.getNumber())
                  .filter(entry -> entry.asset().getId().equals(c.getAssetId()))
                  .toList();
    }
    List<String> ids = new ArrayList<>();
    for (Entry entry : due.subList(0, Math.min(due.size(), c.getLimit()))) {
      drop(entry);
      if (!c.getAssetId().isEmpty() && !(c.getAll() && c.getNumber() != 0)) {
        entry.members().forEach(this::dropFileOfNoSet);
      }
      ids.add(entry.asset().getId());
    }
    return "purged deleted " + ids + Summaries.more(due.size() > ids.size());
  }

  private void dropFileOfNoSet(SetMember member) {
    if (entries.values().stream()
        .flatMap(entry -> entry.members().stream())
        .noneMatch(other -> other.getAssetId().equals(member.getAssetId()))) {
      latest(member).filter(entry -> ModelSets.isFile(entry.asset())).ifPresent(this::drop);
    }
  }

  private void drop(Entry entry) {
    entries.remove(entry.number());
    model.assets.blobs.condemnUnlessNeeded(entry.asset().getLocation());
  }

  /** The latest first. */
  List<String> texts() {
    return live()
        .map(entry ->
            entry.number()
                + " "
                + entry.asset().getId()
                + " "
                + (entry.until() - model.clock) / 1000)
        .toList();
  }
}
