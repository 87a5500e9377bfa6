package dev.assetmanagerd.host.prepare;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.cache.CacheBuilder;
import com.google.common.collect.Iterables;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.Disk;
import dev.assetmanagerd.api.v1.PrepareAssetsResponse;
import dev.assetmanagerd.call.PrepareHeaders;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.host.prepare.AssetResolver.Found;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.settings.PrepareSettings;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementMode;
import dev.assetmanagerd.storage.place.PlacementSource;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/** The files that one call asks for: those of its assets, of its set, and its disks. */
final class VmDirectoryLayout {
  private static final int MAX_NAME_BYTES = 255;

  /** Printing JSON would take a VM longer than linking its files. */
  private static final Map<Variant, ByteString> WRITTEN =
      CacheBuilder.newBuilder().maximumSize(64).<Variant, ByteString>build().asMap();

  /**
   * The file of an asset.
   *
   * @param named what the call has named: the asset itself, or its set
   * @param placedAs the checksum that the VM's own copy is known by
   */
  record Entry(Found named, Asset asset, SetFile file, String placedAs, PlacementMode mode) {
    Entry(Found named, Asset asset, SetFile file, String placedAs) {
      this(
          named, asset, file, placedAs, file.getShared() ? PlacementMode.LINK : PlacementMode.COPY);
    }

    boolean isMember() {
      return SetWithManifest.isSet(named.asset());
    }

    /** Only then can copies be made ahead, because those are verified. */
    boolean hasChecksum() {
      return named.pending().isEmpty() && !file.hasPack();
    }

    PlacementItem item(PrepareSpec spec, Path source, boolean movable) {
      String origin =
          file.getShared()
                  || file.getName().equals(VmSettingsFile.NAME)
                  || (!isMember() && file.getExtendToBytes() == 0)
              ? ""
              : "a copy of "
                  + placedAs
                  + " with "
                  + Math.max(file.getSizeBytes(), file.getExtendToBytes())
                  + " bytes";
      var item =
          new PlacementItem(
              new PlacementSource.OfFile(source, asset.getChecksum(), movable),
              file.getName(),
              mode,
              file.getSecret(),
              file.getExtendToBytes(),
              origin);
      return isMember() && file.getName().equals(VmSettingsFile.NAME)
          ? item.repeatable("", /* replace= */ true) // an earlier call may have placed other ones
          : spec.repeatable(item, placedAs.isEmpty() ? asset.getId() : placedAs);
    }
  }

  final List<Found> found;
  final VmFileNames names;
  final List<Entry> entries = new ArrayList<>();

  /** Their sizes, by name. */
  final Map<String, Long> emptyDisks = new LinkedHashMap<>();

  /** Is placed first, and keeps the files of other sets out of the directory. */
  Optional<PlacementItem> manifest = Optional.empty();

  /** The set with the variant that fits. */
  Optional<Map.Entry<Found, Variant>> chosen = Optional.empty();

  private final Map<String, String> channelAssets = new HashMap<>();
  private final Map<String, String> nameOfAsset = new HashMap<>();
  private final boolean hasDisks;

  VmDirectoryLayout(
      PrepareSpec spec,
      PrepareHeaders headers,
      List<Found> found,
      PrepareSettings options,
      HostProperties host,
      Function<Asset, Optional<Map.Entry<String, Variant>>> placedWhilePending) {
    this.found = found;
    this.hasDisks = !spec.disks().isEmpty() || spec.settings().isPresent();
    for (int i = 0; i < found.size(); i++) {
      if (FieldChecks.isChannel(spec.references().get(i))) {
        channelAssets.put(spec.references().get(i), found.get(i).asset().getId());
      }
    }
    Map<String, String> targetNames = headers.resolved(channelAssets).targetNames();
    this.names = new VmFileNames(targetNames);
    for (Found named : found) {
      Asset asset = named.asset();
      if (!SetWithManifest.isSet(asset)) {
        addAsset(named, options.mode(asset.getType()));
      } else if (targetNames.containsKey(asset.getId())) {
        throw ApiErrors.invalid(
            PrepareHeaders.TARGET_NAMES_NAME,
            asset.getId(),
            "is a set, which names its files itself");
      } else if (spec.replace()) {
        throw ApiErrors.invalid(
            "replace", "does not apply to a set; use a new directory, or empty this one");
      } else {
        addSet(
            named,
            named.variant(host, spec.vmm(), spec.disksOnly()),
            placedWhilePending.apply(asset));
      }
    }
    spec.disks().forEach(this::addDisk);
    if (spec.settings().isPresent()) { // they replace those of a save
      entries.removeIf(
          entry -> entry.isMember() && entry.file().getName().equals(VmSettingsFile.NAME));
    }
  }

  private void addAsset(Found named, PlacementMode mode) {
    Asset asset = named.asset();
    String name = names.claimFile(asset);
    nameOfAsset.put(asset.getId(), name);
    entries.add(
        new Entry(
            named,
            asset,
            SetFile.newBuilder()
                .setName(name)
                .setSizeBytes(asset.getSizeBytes())
                .setShared(mode != PlacementMode.COPY)
                .setSecret(asset.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE)
                .build(),
            asset.getChecksum(),
            mode));
  }

  /**
   * A repeated call must recognise the files that the first has placed while the set was pending.
   */
  private void addSet(Found set, Variant variant, Optional<Map.Entry<String, Variant>> earlier) {
    String id = set.asset().getId();
    if (manifest.isPresent()) {
      throw ApiErrors.invalid("asset_ids", id, "is a second set; a directory holds only one");
    }
    chosen = Optional.of(Map.entry(set, variant));
    nameOfAsset.put(id, names.claim(Manifests.FILE_NAME, set.asset()));
    byte[] json =
        WRITTEN
            .computeIfAbsent(
                earlier.map(Map.Entry::getValue).orElse(variant),
                placed -> Manifests.write(Manifest.newBuilder().addVariants(placed).build()))
            .toByteArray();
    manifest =
        Optional.of(
            new PlacementItem(
                new PlacementSource.OfBytes(Manifests.FILE_NAME, json),
                Manifests.FILE_NAME,
                PlacementMode.LINK,
                false,
                0,
                VmDirectory.originOfManifest(id)));
    for (SetFile file : variant.getFilesList()) {
      names.claim(file.getName(), set.asset());
      if (file.getEmpty()) {
        emptyDisks.put(file.getName(), file.getSizeBytes());
      } else {
        Asset asset = set.assetOf(file);
        entries.add(
            new Entry(
                set,
                asset,
                file,
                earlier
                    .map(pending -> AssetResolver.Unstored.nameOf(pending.getKey(), file).hex())
                    .orElse(asset.getChecksum())));
      }
    }
  }

  private void addDisk(Disk disk) {
    String name = disk.getName();
    int at = Iterables.indexOf(entries, entry -> entry.file().getName().equals(name));
    if (disk.hasEmptyBytes() == (at >= 0)) {
      throw ApiErrors.invalid(
          "disks",
          name,
          at >= 0
              ? "is the file of an asset, so it cannot be empty"
              : "is not the file of an asset; those are "
                  + entries.stream().map(entry -> entry.file().getName()).toList());
    }
    if (disk.hasEmptyBytes()) {
      Manifests.check(
          "disks",
          SetFile.newBuilder()
              .setName(name)
              .setEmpty(true)
              .setSizeBytes(disk.getEmptyBytes())
              .build());
      emptyDisks.put(name, disk.getEmptyBytes());
      return;
    }
    Entry entry = entries.get(at);
    SetFile file =
        entry.file().toBuilder()
            .setShared(disk.getShared())
            .setExtendToBytes(disk.getExtendToBytes())
            .build();
    Manifests.check("disks", file);
    Manifests.checkNotResized("disks", file);
    entries.set(at, new Entry(entry.named(), entry.asset(), file, entry.placedAs()));
  }

  /** Lets the VM's saves inherit a file of its set. The placed manifest stays as it is. */
  void markInherited(String name) {
    Map.Entry<Found, Variant> set = chosen.orElseThrow();
    Variant.Builder variant = set.getValue().toBuilder();
    variant.getFilesBuilderList().stream()
        .filter(file -> file.getName().equals(name))
        .forEach(file -> file.setInherited(true));
    chosen = Optional.of(Map.entry(set.getKey(), variant.build()));
  }

  /** The metadata of a pulled image in a set, unless another file may have its name. */
  Optional<PlacementItem> metadataOfMember(Entry entry) {
    String name = VmFileNames.metadataOf(entry.file().getName());
    if (names.isClaimed(name)
        || emptyDisks.containsKey(name)
        || name.getBytes(UTF_8).length > MAX_NAME_BYTES) {
      return Optional.empty();
    }
    return entry.named().members().stream()
        .filter(member -> member.asset().getId().equals(entry.asset().getId()))
        .flatMap(member -> member.metadata().stream())
        .findAny()
        .map(json -> new PlacementItem(json, name, PlacementMode.COPY));
  }

  /** In the order of the entries. */
  List<Asset> assets() {
    return entries.stream().map(Entry::asset).toList();
  }

  /**
   * The ids of the assets that a VM in this directory needs for its next start, by their file
   * names. A set has the empty name. Saves are left out, because their VM decides which it keeps.
   */
  Map<String, String> assetsInUse() {
    Map<String, String> ids = new HashMap<>();
    found.stream()
        .filter(named -> !named.saveDetails().hasVm() && named.pending().isEmpty())
        .map(named -> named.asset().getId())
        .forEach(id -> ids.put(nameOfAsset.getOrDefault(id, ""), id));
    return ids;
  }

  PrepareAssetsResponse.Builder response(Path directory, List<PlacementItem> placed) {
    PrepareAssetsResponse.Builder response =
        PrepareAssetsResponse.newBuilder().putAllChannelAssets(channelAssets);
    found.stream()
        .map(named -> named.asset().getId())
        .forEach(id ->
            response.putAssetPaths(
                id, directory.resolve(nameOfAsset.getOrDefault(id, "")).toString()));
    if (hasDisks || manifest.isPresent()) {
      placed.forEach(item ->
          response.putFilePaths(item.fileName(), directory.resolve(item.fileName()).toString()));
    }
    return response;
  }
}
