package dev.assetmanagerd.vm.erasure;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.command.ErasedVms;
import dev.assetmanagerd.registry.table.ChannelRows;
import dev.assetmanagerd.registry.table.blob.BlobHolders;
import dev.assetmanagerd.registry.table.blob.BlobHolders.Holder;
import dev.assetmanagerd.registry.table.blob.BlobHolders.Keeper;
import dev.assetmanagerd.registry.table.blob.ErasureRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.vm.v1.Erasure;
import dev.assetmanagerd.vm.v1.GetErasureResponse;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Finds out which blobs of erased VMs the store still has, and what holds them.
 *
 * @param backend of the store in use
 */
public record ErasureRemains(RegistryView view, StorageBackend backend) {
  private static final int MAX_NAMED = 100;

  /**
   * Describes what an erasure has left.
   *
   * @param wholeName whether to include the other erasures of its name
   */
  public void describe(Erasure erasure, boolean wholeName, GetErasureResponse.Builder left) {
    String name = erasure.getName();
    Set<String> locations = new TreeSet<>();
    Set<String> uids = new TreeSet<>();
    for (Erasure one :
        wholeName ? view.erasures().lastOf(name, ErasedVms.ERASURES_OF_NAME) : List.of(erasure)) {
      locations.addAll(ErasureRows.released(one));
      locations.addAll(view.erasedVms().leftBy(one));
      uids.addAll(ErasureRows.uids(one));
    }
    Set<String> keptBy = new TreeSet<>();
    Set<String> warnings = new LinkedHashSet<>();
    for (String uid : uids) {
      for (String id : view.saves().of(name, uid)) {
        name(new Keeper(id, view.saves().find(id).orElseThrow()), keptBy, warnings);
      }
    }
    for (String location : locations) {
      Set<Holder> holders = view.blobs().holders().of(backend.getNumber(), location);
      if (view.blobs().isCondemned(backend, location)) {
        left.setBlobsLeft(left.getBlobsLeft() + 1);
      } else if (BlobHolders.includeAnAsset(holders)) {
        view.blobs()
            .holders()
            .keepers(location, MAX_NAMED)
            .forEach(keeper -> name(keeper, keptBy, warnings));
      } else if (holders.contains(Holder.BACKUP)) {
        warnings.add(
            "backups keep some of its files until they expire; erasing it again removes those");
      }
    }
    left.addAllKeptBy(Iterables.limit(keptBy, MAX_NAMED))
        .addAllWarnings(Iterables.limit(warnings, MAX_NAMED));
    if (erasure.getUploading()) {
      left.addWarnings(
          "an upload was in progress. If its bytes still arrive, the leader deletes them; after "
              + ErasureRecords.UPLOAD_WINDOW.toMinutes()
              + " minutes, the next sweep does");
    }
    if (view.recoveryRecords().owner().filter(StoreOwner::getKeepsOrphans).isPresent()) {
      if (left.getBlobsLeft() > 0) {
        left.addWarnings(
            "its blobs stay until the leader has read all recovery records. If \"vm recover --dry-run\" finds a damaged one, restore that file, or run \"vm recover --skip-damaged\"");
      }
      left.addWarnings(
          "the store has not been swept since the recovery, and may hold blobs of this VM that no record names, or that a lost upload may share; \"gc sweep\" deletes those, once the recovery is older than the sweep's --min-age");
    }
  }

  /** Names an asset as what the caller must remove. */
  private void name(Keeper keeper, Set<String> keptBy, Set<String> warnings) {
    String vm = keeper.save().getVm();
    String uid = keeper.save().getUid();
    VmRows vms = view.saves().vms();
    if (vm.isEmpty()) {
      keptBy.add(keeper.id());
    } else if (!vms.uids().isErased(vm, uid) || view.saves().keeper(keeper.id()).isPresent()) {
      keptBy.add("vm:" + vm);
      if (vms.earlier(vm, uid).isPresent() && view.saves().keeper(keeper.id()).isEmpty()) {
        warnings.add(
            "vm:%1$s stands for an earlier VM of that name; erase it with \"vm delete %1$s --erase --uid %2$s\""
                .formatted(vm, uid));
      }
    } else {
      List<ChannelRows.Holder> channels =
          view.channels().holders(keeper.id()).stream()
              .filter(channel -> channel.role() != ChannelRows.Role.EARLIER)
              .toList();
      for (ChannelRows.Holder channel : channels) {
        keptBy.add(channel.channel());
        warnings.add(
            "the channel %s points to the save %s; move or delete the channel, and repeat \"vm delete %s --erase --uid %s\""
                .formatted(channel.channel(), keeper.id(), vm, uid));
      }
      if (channels.isEmpty()) {
        keptBy.add(keeper.id());
        warnings.add(
            "the save %s is left; repeat \"vm delete %s --erase --uid %s\""
                .formatted(keeper.id(), vm, uid));
      }
    }
  }
}
