package dev.assetmanagerd.call.registry;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.log.v1.ClusterOperation;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.SetRows;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Records in the audit trail who gets the bytes of a VM. */
public final class VmReadAudit {
  private static final int MAX_VMS = 8;

  private VmReadAudit() {}

  /**
   * Blocks until the trail has the event, and throws if it cannot be written. Call it before any
   * byte leaves.
   *
   * @param asset a save, or one of its files
   */
  public static void record(RegistryAccess registry, CallScope scope, Asset asset) {
    String id = asset.getId();
    List<String> ids =
        registry.readLocal(view ->
            Stream.concat(
                    Stream.of(id),
                    Stream.concat(
                            Stream.of(id),
                            view.sets().members(asset).stream()
                                .filter(SetRows::isFile)
                                .map(Asset::getId))
                        .flatMap(part ->
                            Stream.concat(
                                Stream.of(part), view.sets().holders(part, MAX_VMS).stream()))
                        .flatMap(set -> view.saves().keeper(set).stream())
                        .distinct()
                        .limit(MAX_VMS))
                .distinct()
                .toList());
    var _ =
        registry.proposeAndWait(
            scope,
            scope.withOrigin(
                Command.newBuilder()
                    .setClusterOperation(ClusterOperation.newBuilder().addAllNodeIds(ids))),
            registry.deadlineAfterTransfer());
  }

  /**
   * Records that a new set takes files of other VMs, whose bytes its readers then get. Files that
   * its own VM has already, as after a fork, were recorded when the VM got them.
   *
   * @param vm empty if the set is no VM's save
   */
  public static void recordUse(
      RegistryAccess registry, CallScope scope, String vm, Collection<Asset> members) {
    registry
        .<Collection<Asset>>readLocal(view -> oneFileOfEachOtherVm(view, vm, members))
        .forEach(file -> record(registry, scope, file));
  }

  private static Collection<Asset> oneFileOfEachOtherVm(
      RegistryView view, String vm, Collection<Asset> members) {
    Set<String> own =
        view.saves().newest(vm).stream()
            .flatMap(id -> view.asset(id).stream())
            .flatMap(head -> view.sets().membersWithoutLabels(head).stream())
            .map(Asset::getId)
            .collect(Collectors.toSet());
    Map<String, Asset> files = new TreeMap<>();
    for (Asset file : members) {
      if (file.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE && !own.contains(file.getId())) {
        List<String> keepers =
            view.sets().holders(file.getId(), MAX_VMS).stream()
                .flatMap(set -> view.saves().keeper(set).stream())
                .toList();
        if (!keepers.contains(vm)) {
          keepers.forEach(other -> files.putIfAbsent(other, file));
        }
      }
    }
    return new LinkedHashSet<>(files.values());
  }
}
