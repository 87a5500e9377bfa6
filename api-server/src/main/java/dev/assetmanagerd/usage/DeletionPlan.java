package dev.assetmanagerd.usage;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.garbage.v1.ExactDeletion;
import dev.assetmanagerd.garbage.v1.PreviewDeletionRequest;
import dev.assetmanagerd.log.v1.SetMember;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.retention.AssetKeepers;
import dev.assetmanagerd.registry.retention.Keeper;
import dev.assetmanagerd.registry.retention.RetentionPolicy;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.ChannelRows;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.blob.BlobHolders;
import dev.assetmanagerd.registry.table.blob.BlobUsers;
import dev.assetmanagerd.registry.table.blob.DeletedAssetRows.Deletion;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.usage.FreedSpace.Blob;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Follows deletions through one view of the registry, and collects what they would remove. */
final class DeletionPlan {
  /** Bounds the memory of a call, to about 30 MB. */
  private static final int OBJECTS_MAX = 60_000;

  private final RegistryView view;
  private final BlobUsers users;
  private final AssetKeepers keepers;
  private final long undeleteMillis;
  private final boolean erases;

  private final Set<String> assets = new HashSet<>();
  private final Set<Long> purged = new HashSet<>();
  private final Map<String, Blob> blobs = new HashMap<>();

  /** The files of the sets that go, and whether such a set must be released first. */
  private final Map<String, Boolean> files = new HashMap<>();

  private final Set<SetMember> deletedFiles = new HashSet<>();
  private final Set<String> leftovers = new HashSet<>();

  DeletionPlan(RegistryView view, Duration undeleteWindow, boolean erases) {
    this.view = view;
    this.users = new BlobUsers(view.context());
    this.keepers = new AssetKeepers(view.context(), RetentionPolicy.of(view.context(), 0));
    this.undeleteMillis = undeleteWindow.toMillis();
    this.erases = erases;
  }

  /** Returns whether DeleteAsset would delete the asset. */
  boolean deleteAsset(String id, PreviewDeletionRequest request) {
    // With its labels, for the retention rules.
    Asset asset = AssetRows.findUnlessDeleting(view.context().sql, id).orElse(null);
    if (asset != null && (assets.contains(id) || isRefused(asset, request))) {
      return false;
    }
    if (asset != null) {
      delete(asset, undeleteMillis, false);
    }
    return (request.getNow() && purge(id) > 0) || asset != null;
  }

  private boolean isRefused(Asset asset, PreviewDeletionRequest request) {
    String id = asset.getId();
    boolean checks = request.getUnlessKept() && !request.getForce();
    return users.hasOtherSet(id, assets)
        || keepers
            .atAnyAge(asset)
            .anyMatch(keeper ->
                switch (keeper) {
                  case Keeper.InSet _ -> false; // its sets are deleted first
                  case Keeper.Leased _ -> !request.getForce();
                  default -> checks || AssetKeepers.refusesAnyDeletion(view.context(), id, keeper);
                });
  }

  /** Returns whether DeleteVm would delete or erase the VM. */
  boolean deleteVm(String name, boolean force) {
    VmRows vms = view.saves().vms();
    Optional<VmRecord> vm = vms.live(name);
    if (vm.isEmpty()
        ? !erases || vms.find(name).isEmpty()
        : !force && VmRows.busy(name, vm.get()).isPresent()) {
      return false;
    }
    for (String id : view.saves().of(name)) {
      delete(live(id).orElseThrow(), undeleteMillis, erases ? isTarget(id) : isKept(id));
    }
    if (erases) {
      List<String> uids = vms.uids().toErase(name, "", OBJECTS_MAX);
      for (String uid : Iterables.concat(uids, List.of(vms.uid(name), ""))) {
        view.deleted()
            .numbersOfSaves(name, uid, OBJECTS_MAX)
            .forEach(number -> purge(view.deleted().get(number)));
        leftovers.addAll(view.erasures().former(name, uid));
        leftovers.addAll(view.blobs().writers().writtenBy(name, uid));
        checkSize();
      }
    }
    return true;
  }

  /** Returns how many deletions of this id there are to purge. */
  int purge(String id) {
    List<Long> numbers = users.deletionsOf(id, OBJECTS_MAX + 1);
    numbers.forEach(number -> purge(view.deleted().get(number)));
    return numbers.size();
  }

  /** Returns whether there is such a deletion to purge. */
  boolean purge(ExactDeletion exact) {
    Optional<Deletion> found = view.deleted().deletion(exact.getAssetId(), exact.getNumber());
    found.ifPresent(this::purge);
    return found.isPresent();
  }

  private void purge(Deletion deletion) {
    purged.add(deletion.number());
    deletedFiles.addAll(deletion.record().getMembersList());
    add(Blob.of(deletion.record().getAsset(), 0, false));
  }

  private void delete(Asset asset, long millis, boolean waits) {
    assets.add(asset.getId());
    view.sets().membersWithoutLabels(asset).stream()
        .filter(SetRows::isFile)
        .forEach(file -> files.merge(file.getId(), waits, Boolean::logicalOr));
    add(Blob.of(asset, millis, waits));
  }

  private void add(Blob blob) {
    blobs.merge(blob.ref().location(), blob, Blob::orLater);
    checkSize();
  }

  private void checkSize() {
    if (assets.size() + files.size() + purged.size() + deletedFiles.size() + leftovers.size()
        > OBJECTS_MAX) {
      throw ApiErrors.resourceExhausted(
          "this deletion concerns more than %d assets and files; preview it in parts"
              .formatted(OBJECTS_MAX));
    }
  }

  /**
   * Lets files follow their last set, and adds up the blobs. Call it once, at the end.
   *
   * @return the blobs that an erasure takes from backups, whose sizes only the store knows
   */
  List<String> finish(FreedSpace space, StorageBackend backend) {
    for (SetMember member : deletedFiles) {
      view.deleted()
          .deletion(member)
          .filter(file -> SetRows.isFile(file.record().getAsset()))
          .filter(_ -> !users.hasOtherDeletedSet(member.getAssetId(), purged))
          .ifPresent(file -> {
            purged.add(file.number());
            blobs.merge(
                file.record().getAsset().getLocation(),
                Blob.of(file.record().getAsset(), 0, false),
                Blob::orLater);
          });
    }
    files.forEach((id, waits) -> {
      long needed = users.hasOtherDeletedSet(id, purged) ? view.deleted().neededMillis(id) : 0;
      if (!users.hasOtherSet(id, assets) && (erases || !isKept(id))) {
        assets.add(id);
      }
      // A file that stays is reported as shared.
      live(id)
          .map(file -> Blob.of(file, Math.max(undeleteMillis, needed), waits))
          .ifPresent(blob -> blobs.merge(blob.ref().location(), blob, Blob::orLater));
    });
    space.add(view, removal(), blobs.values());
    return leftovers.stream()
        .filter(location ->
            !blobs.containsKey(location)
                && view.blobs()
                    .holders()
                    .of(backend.getNumber(), location)
                    .equals(Set.of(BlobHolders.Holder.BACKUP)))
        .toList();
  }

  private FreedSpace.Removal removal() {
    return new FreedSpace.Removal(assets, purged::contains, erases);
  }

  private Optional<Asset> live(String id) {
    return AssetRows.withoutLabels(view.context().sql, id)
        .filter(asset -> asset.getStatus() != AssetStatus.ASSET_STATUS_DELETING);
  }

  private boolean isTarget(String id) {
    return view.channels().holders(id).stream()
        .anyMatch(holder -> holder.role() != ChannelRows.Role.EARLIER);
  }

  /** Whether a channel or a lease delays the collection of a save or a file. */
  private boolean isKept(String id) {
    return live(id).stream()
        .flatMap(asset -> AssetKeepers.references(view.context(), asset))
        .anyMatch(keeper -> keeper instanceof Keeper.InChannel || keeper instanceof Keeper.Leased);
  }
}
