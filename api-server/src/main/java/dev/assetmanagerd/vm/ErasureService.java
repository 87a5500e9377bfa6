package dev.assetmanagerd.vm;

import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.fleet.FleetPrefetcher;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.prefetch.v1.ListHostsResponse;
import dev.assetmanagerd.settings.HostSelector;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.store.StoredBackupName;
import dev.assetmanagerd.vm.erasure.ErasureRemains;
import dev.assetmanagerd.vm.v1.Erasure;
import dev.assetmanagerd.vm.v1.ErasureServiceGrpc;
import dev.assetmanagerd.vm.v1.GetErasureRequest;
import dev.assetmanagerd.vm.v1.GetErasureResponse;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Says what is left of an erased VM.
 *
 * @param backupsInStore whether the leader maintains the default backups
 */
public record ErasureService(
    RegistryAccess registry,
    AssetSettings settings,
    FleetPrefetcher fleet,
    BlobStore store,
    StoreOwnership ownership,
    boolean backupsInStore) {

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(ErasureServiceGrpc.getGetErasureMethod(), this::getErasure);
  }

  private GetErasureResponse getErasure(GetErasureRequest request) {
    return describe(
        FieldChecks.id("name", request.getName()), FieldChecks.optionalId("uid", request.getUid()));
  }

  private GetErasureResponse describe(String name, String uid) {
    GetErasureResponse.Builder left = GetErasureResponse.newBuilder();
    Erasure erasure =
        registry.readLinearizableAndWait(
            registry.deadline(),
            view -> {
              Erasure found =
                  view.erasures()
                      .lastOf(name, uid)
                      .orElseThrow(() ->
                          ApiErrors.notFound(
                              "name: there is no record that a VM "
                                  + ApiErrors.quoted(name)
                                  + " was erased"));
              new ErasureRemains(view, settings.backend()).describe(found, uid.isEmpty(), left);
              return found;
            });
    if (left.getBlobsLeft() == 0) {
      addBackups(erasure, left);
    }
    ListHostsResponse hosts = fleet.listAgents(HostSelector.parse(""));
    Set<String> absent = new TreeSet<>(erasure.getHostsList());
    for (Agent agent : hosts.getAgentsList()) {
      absent.remove(agent.getId());
      if (agent.getErasedThrough() < erasure.getNumber()) {
        if (agent.getConnected()) {
          left.addWorkingHosts(agent.getId());
        } else {
          absent.add(agent.getId());
        }
      }
    }
    return left.addAllAbsentHosts(absent)
        .addAllUnreachableNodeIds(hosts.getUnreachableNodeIdsList())
        .build();
  }

  private void addBackups(Erasure erasure, GetErasureResponse.Builder left) {
    try {
      List<StoredBackupName> all = StoredBackupName.list(store.files());
      for (StoredBackupName backup : all) {
        if (backup.erasure() >= erasure.getNumber()) {
          continue;
        }
        if (backupsInStore && !backup.isIrreplaceable(all, ownership.generation(), store.files())) {
          left.addBackupsLeft(backup.url());
        } else {
          left.addWarnings(
              "a backup may have its labels and settings until you delete the store's file "
                  + StoredBackupName.DIRECTORY
                  + "/"
                  + backup.name());
        }
      }
    } catch (IOException e) {
      throw ApiErrors.of(e);
    }
    List<String> listed =
        registry.readLocal(view -> view.backups()).stream()
            .filter(backup -> backup.getBegunAt() <= erasure.getErasedAt())
            .map(backup -> backup.getId())
            .toList();
    if (!listed.isEmpty()) {
      left.addWarnings(
          "%d backups, up to %s in \"backup list\", may have its labels and settings until their files are deleted; see \"backup forget\""
              .formatted(listed.size(), listed.getLast()));
    }
  }
}
