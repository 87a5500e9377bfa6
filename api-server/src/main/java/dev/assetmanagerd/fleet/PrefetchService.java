package dev.assetmanagerd.fleet;

import com.google.common.collect.Maps;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.ExactAsset;
import dev.assetmanagerd.asset.AccessTimeTracker;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.ChannelRequests;
import dev.assetmanagerd.asset.ExactFields;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.host.prefetch.Prefetcher;
import dev.assetmanagerd.node.v1.BeginPrefetchRequest;
import dev.assetmanagerd.node.v1.HostServiceGrpc;
import dev.assetmanagerd.node.v1.ListAgentsRequest;
import dev.assetmanagerd.node.v1.ListAgentsResponse;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.prefetch.v1.Host;
import dev.assetmanagerd.prefetch.v1.HostImages;
import dev.assetmanagerd.prefetch.v1.ListHostsRequest;
import dev.assetmanagerd.prefetch.v1.ListHostsResponse;
import dev.assetmanagerd.prefetch.v1.LocateAssetRequest;
import dev.assetmanagerd.prefetch.v1.LocateAssetResponse;
import dev.assetmanagerd.prefetch.v1.PrefetchAssetRequest;
import dev.assetmanagerd.prefetch.v1.PrefetchAssetResponse;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import dev.assetmanagerd.registry.command.ExpectedObjects;
import dev.assetmanagerd.registry.model.AssetStatusMessages;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.settings.HostSelector;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Answers clients' calls about the hosts of an asset, and the calls that other nodes make for them.
 */
public final class PrefetchService {
  private static final int MAX_PENDING = 1000;

  private final RegistryAccess registry;
  private final FleetPrefetcher fleet;
  private final Prefetcher self;
  private final ReportingAgents agents;
  private final AccessTimeTracker access;
  private final Executor clients;
  private final Executor disk;

  /**
   * @param clients runs the calls of clients, which wait for hosts; may refuse them
   * @param disk runs the calls of other nodes, which wait for this host's disk; may refuse them
   */
  public PrefetchService(
      RegistryAccess registry,
      FleetPrefetcher fleet,
      Prefetcher self,
      ReportingAgents agents,
      AccessTimeTracker access,
      Executor clients,
      Executor disk) {
    this.clients = clients;
    this.disk = disk;
    this.registry = registry;
    this.fleet = fleet;
    this.self = self;
    this.agents = agents;
    this.access = access;
  }

  public void bindTo(RpcTable rpcs, RpcTable plainRpcs) {
    rpcs.blocking(
        PrefetchServiceGrpc.getPrefetchAssetMethod(), clients, "asset_id", this::prefetch);
    rpcs.blocking(PrefetchServiceGrpc.getLocateAssetMethod(), clients, "asset_id", this::locate);
    rpcs.blocking(PrefetchServiceGrpc.getListHostsMethod(), clients, "hosts", this::listHosts);
    plainRpcs.blocking(HostServiceGrpc.getListAgentsMethod(), this::listAgents);
    plainRpcs.blocking(
        HostServiceGrpc.getGetHoldingMethod(),
        disk,
        "asset",
        request -> self.holding(checked(request.getAsset())));
    plainRpcs.blocking(
        HostServiceGrpc.getBeginPrefetchMethod(), disk, "asset", this::beginPrefetch);
  }

  private ListAgentsResponse listAgents(ListAgentsRequest request) {
    var _ = ChannelRequests.hosts("hosts", request.getHosts());
    FieldChecks.optionalId("question_id", request.getQuestionId());
    FieldChecks.optionalId("question_vm", request.getQuestionVm());
    return agents.list(request);
  }

  private PrefetchAssetResponse prefetch(PrefetchAssetRequest request) {
    HostSelector selector = fleet.selector("hosts", request.getHosts());
    Asset asset = request.hasExact() ? exactAsset(request) : asset(request.getAssetId());
    if (asset.getStatus() != AssetStatus.ASSET_STATUS_AVAILABLE) {
      throw ApiErrors.failedPrecondition(
          "asset_id: " + AssetStatusMessages.notAvailable(asset.getId(), asset.getStatus()));
    }
    access.touched(asset.getId());
    List<Host> hosts = fleet.prefetch(asset, selector);
    if (hosts.isEmpty()) {
      throw ApiErrors.failedPrecondition(
          "hosts: no host matches " + ApiErrors.quoted(request.getHosts()) + "; see NODE_LABELS");
    }
    return PrefetchAssetResponse.newBuilder().setAsset(asset).addAllHosts(hosts).build();
  }

  /** A prefetch has no command that could check this. */
  private Asset exactAsset(PrefetchAssetRequest request) {
    ExactAsset expected = ExactFields.asset("exact", request.getExact(), request.getAssetId());
    Asset asset = asset(expected.getId());
    ExpectedObjects.refusal(expected, asset).ifPresent(RegistryAccess::accepted);
    return asset;
  }

  private LocateAssetResponse locate(LocateAssetRequest request) {
    HostSelector selector = fleet.selector("hosts", request.getHosts());
    Asset asset = asset(request.getAssetId());
    return LocateAssetResponse.newBuilder()
        .setAsset(asset)
        .addAllHosts(fleet.locate(asset, selector))
        .build();
  }

  private ListHostsResponse listHosts(ListHostsRequest request) {
    HostSelector selector = fleet.selector("hosts", request.getHosts());
    ListHostsResponse.Builder hosts = fleet.listAgents(selector).toBuilder();
    String imagesOf = FieldChecks.optionalId("images_of", request.getImagesOf());
    if (!imagesOf.isEmpty() && !RegistryAccess.isConfined()) {
      fleet.imagesOf(imagesOf, selector).map(this::byAssetId).ifPresent(hosts::setImages);
    }
    Set<String> listed =
        hosts.getAgentsList().stream().map(Agent::getId).collect(Collectors.toSet());
    Predicate<String> chosen = host -> request.getHosts().isEmpty() || listed.contains(host);
    return registry.readLocal(view -> {
      VmRows vms = view.saves().vms();
      return hosts
          .putAllOwnedVms(Maps.filterKeys(vms.owners(), chosen::test))
          .addAllPending(
              vms.pendingOnHosts().stream()
                  .filter(vm -> chosen.test(vm.getHost()))
                  .limit(MAX_PENDING)
                  .toList())
          .build();
    });
  }

  private HostImages byAssetId(HostImages reported) {
    return registry.readLocal(view -> {
      HostImages.Builder images = HostImages.newBuilder();
      Maps.filterValues(reported.getHoldingsMap(), one -> one.getState() != Host.State.STATE_ABSENT)
          .forEach((checksum, holding) ->
              view.availableWith(checksum)
                  .ifPresent(asset -> images.putHoldings(asset.getId(), holding)));
      return images.build();
    });
  }

  private Asset asset(String given) {
    String reference = FieldChecks.idChannelOrVm("asset_id", given);
    return registry.readAndWait(
        CallScope.current(),
        registry.deadline(),
        view -> AssetReads.found(view, "asset_id", reference));
  }

  private Host beginPrefetch(BeginPrefetchRequest request) throws IOException {
    return self.begin(
        checked(request.getAsset()), request.getUpstreamIdsList(), request.getQueuedIdsList());
  }

  private static Asset checked(Asset asset) {
    FieldChecks.requiredText("asset.location", asset.getLocation(), FieldChecks.MAX_LOCATION_CHARS);
    FieldChecks.size("asset.size_bytes", asset.getSizeBytes(), Long.MAX_VALUE);
    return asset.toBuilder()
        .setChecksum(FieldChecks.optionalChecksum("asset.checksum", asset.getChecksum()))
        .build();
  }
}
