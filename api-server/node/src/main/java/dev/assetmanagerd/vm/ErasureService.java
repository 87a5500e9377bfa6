package dev.assetmanagerd.vm;

import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.erasure.ErasedBlobSweep;
import dev.assetmanagerd.fleet.FleetPrefetcher;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.prefetch.v1.ListHostsResponse;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.settings.HostSelector;
import dev.assetmanagerd.vm.v1.Erasure;
import dev.assetmanagerd.vm.v1.ErasureServiceGrpc;
import dev.assetmanagerd.vm.v1.GetErasureRequest;
import dev.assetmanagerd.vm.v1.GetErasureResponse;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** Says what is left of an erased VM. */
public record ErasureService(RegistryAccess registry, AssetSettings settings, FleetPrefetcher fleet)
    implements ErasureServiceGrpc.AsyncService {
  private static final int MAX_NAMED = 100;

  @Override
  public void getErasure(GetErasureRequest request, StreamObserver<GetErasureResponse> response) {
    UnaryResponses.answerBlocking(
        response, () -> describe(FieldChecks.id("name", request.getName())));
  }

  private GetErasureResponse describe(String name) {
    GetErasureResponse.Builder left = GetErasureResponse.newBuilder();
    Erasure erasure =
        registry.readLinearizableAndWait(
            registry.deadline(),
            view -> {
              Erasure found =
                  view.erasures()
                      .lastOf(name)
                      .orElseThrow(
                          () ->
                              ApiErrors.notFound(
                                  "name: there is no record that a VM "
                                      + ApiErrors.quoted(name)
                                      + " was erased"));
              left.setBlobsLeft(
                      (int)
                          found.getLocationsList().stream()
                              .filter(
                                  location ->
                                      view.blobs().isCondemned(settings.backend(), location))
                              .count())
                  .addAllKeptBy(
                      found.getKeptLocationsList().stream()
                          .flatMap(
                              location -> view.erasures().holders(location, MAX_NAMED).stream())
                          .distinct()
                          .limit(MAX_NAMED)
                          .sorted()
                          .toList());
              left.addAllWarnings(warnings(view, found));
              return found;
            });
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

  private static List<String> warnings(RegistryView view, Erasure erasure) {
    List<String> warnings = new ArrayList<>();
    if (erasure.getUploading()) {
      warnings.add(
          "an upload was in progress. If its bytes still arrive, the leader deletes them; after "
              + ErasedBlobSweep.WINDOW.toMinutes()
              + " minutes, the next sweep does");
    }
    if (view.recoveryRecords().owner().filter(StoreOwner::getKeepsOrphans).isPresent()) {
      warnings.add(
          "the store has not been swept since the recovery, and may hold blobs of this VM that no record names, or that a lost upload may share; \"gc sweep\" deletes those, once the recovery is older than the sweep's --min-age");
    }
    return warnings;
  }
}
