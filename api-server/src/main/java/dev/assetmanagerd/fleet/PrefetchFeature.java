package dev.assetmanagerd.fleet;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.asset.AccessTimeTracker;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.cluster.blob.PeerBlobs;
import dev.assetmanagerd.cluster.peer.NodeConnections;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.prefetch.Prefetcher;
import dev.assetmanagerd.host.prepare.ReadyCopyPolicy;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.prepare.RegistryAssetResolver;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.settings.HostSelector;
import dev.assetmanagerd.settings.PrefetchOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.stream.Collectors;

/**
 * Prefetching: the service for clients, and the one for other nodes.
 *
 * @param prefetcher fetches to this host
 * @param fleet asks all hosts
 */
public record PrefetchFeature(
    Prefetcher prefetcher, FleetPrefetcher fleet, ReportingAgents agents) {
  private static final int CLIENT_CALLS = 64;

  /** Enough for the clients' calls of several nodes. */
  private static final int HOST_CALLS = 256;

  /** How often a node asks the others about their agents. */
  private static final Duration SURVEY_INTERVAL = Duration.ofSeconds(5);

  private static final Duration SAVE_INTERVAL = Duration.ofMillis(500);

  /** Starts the feature. */
  public static PrefetchFeature start(
      NodeContext node,
      PrefetchOptions options,
      AssetFiles files,
      ReadyCopyPolicy ahead,
      AccessTimeTracker access,
      NodeConnections links,
      Path sightingsFile) {
    ExecutorService clients = Threads.unqueued("asset-locate-%d", CLIENT_CALLS);
    ExecutorService disk = Threads.unqueued("asset-holding-%d", HOST_CALLS);
    node.closeAtStop(disk::shutdownNow);
    node.closeAtStop(clients::shutdownNow);
    PeerBlobs peers = new PeerBlobs(links, System::nanoTime);
    Prefetcher prefetcher =
        node.closeAtStop(
            new Prefetcher(
                node.nodeId(),
                files,
                ahead,
                peers::arrivingAt,
                (set, host) -> node.registry().readLocal(view -> membersFor(view, set, host)),
                options,
                node.meters()));
    RecentlySeenAgents sightings = new RecentlySeenAgents(sightingsFile, System::nanoTime);
    ReportingAgents agents =
        node.closeAtStop(
            new ReportingAgents(
                node.nodeId(), sightings, Runtime.getRuntime().maxMemory() / 4, System::nanoTime));
    node.meters()
        .gauge(
            "assetmanager_agents_connected",
            "Agents that report to this node",
            agents::countConnected);
    node.meters()
        .counter(
            "assetmanager_host_id_conflicts_total",
            "Reports that were refused, because another agent has their HOST_ID",
            agents::countConflicts);
    FleetPrefetcher fleet = new FleetPrefetcher(prefetcher, agents, links, disk);
    node.closeAtStop(sightings::saveIfChanged);
    JobThread thread = node.jobThread("agent-sightings");
    ClusterAgentQuery all = new ClusterAgentQuery(node.nodeId(), agents, links);
    thread.every(
        "agent-survey",
        SURVEY_INTERVAL,
        () -> {
          var _ = all.list(HostSelector.parse(""));
        });
    thread.every("agent-sightings", SAVE_INTERVAL, sightings::saveIfChanged);
    var service =
        new PrefetchService(node.registry(), fleet, prefetcher, agents, access, clients, disk);
    service.bindTo(node.rpcs(), node.plainRpcs());
    new HostRetirement(node.registry(), all).bindTo(node.rpcs(), clients);
    return new PrefetchFeature(prefetcher, fleet, agents);
  }

  private static Map<Asset, Boolean> membersFor(RegistryView view, Asset set, HostProperties host) {
    return RegistryAssetResolver.found(view, set).content().membersFor(host).stream()
        .collect(
            Collectors.toMap(
                member -> AssetReads.found(view, "asset_id", member.id()),
                SetWithManifest.Member::shared,
                Boolean::logicalAnd,
                LinkedHashMap::new));
  }
}
