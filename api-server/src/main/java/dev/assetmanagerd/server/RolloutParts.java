package dev.assetmanagerd.server;

import dev.assetmanagerd.asset.AccessTracker;
import dev.assetmanagerd.asset.AssetFiles;
import dev.assetmanagerd.asset.LabelService;
import dev.assetmanagerd.asset.SignatureCheck;
import dev.assetmanagerd.asset.SignatureService;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.channel.ChannelService;
import dev.assetmanagerd.channel.ChannelWarming;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.cluster.blob.PeerBlobs;
import dev.assetmanagerd.cluster.peer.NodeLinks;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.label.v1.LabelServiceGrpc;
import dev.assetmanagerd.node.v1.HostServiceGrpc;
import dev.assetmanagerd.prefetch.Fleet;
import dev.assetmanagerd.prefetch.PrefetchService;
import dev.assetmanagerd.prefetch.Prefetcher;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import dev.assetmanagerd.prepare.CopiesAhead;
import dev.assetmanagerd.raft.LeadershipListener;
import dev.assetmanagerd.signature.v1.SignatureServiceGrpc;
import io.grpc.ServerServiceDefinition;
import java.util.List;
import java.util.concurrent.ExecutorService;

/** The parts of a node that roll out images: channels, labels, signatures and prefetching. */
final class RolloutParts implements AutoCloseable {
  private static final int CLIENT_CALLS = 64;

  /** Enough for the clients' calls of several nodes. */
  private static final int HOST_CALLS = 256;

  private final ExecutorService clients = Threads.unqueued("asset-locate-%d", CLIENT_CALLS);
  private final ExecutorService disk = Threads.unqueued("asset-holding-%d", HOST_CALLS);
  private final Prefetcher prefetcher;
  private final ChannelWarming warming;
  private final PrefetchService prefetches;
  private final List<ServerServiceDefinition> services;

  RolloutParts(
      NodeConfig config,
      RegistryAccess calls,
      AssetFiles files,
      CopiesAhead ahead,
      AccessTracker access,
      SignatureCheck signatures,
      NodeLinks links) {
    this.prefetcher =
        new Prefetcher(
            config.cluster().nodeId(),
            files,
            ahead,
            new PeerBlobs(links, System::nanoTime),
            config.rollouts().prefetch());
    Fleet fleet = new Fleet(prefetcher, links, disk);
    this.warming = new ChannelWarming(calls, fleet);
    this.prefetches = new PrefetchService(calls, fleet, prefetcher, access, clients, disk);
    this.services =
        List.of(
            ChannelServiceGrpc.bindService(new ChannelService(calls, fleet, signatures)),
            LabelServiceGrpc.bindService(new LabelService(calls, signatures)),
            SignatureServiceGrpc.bindService(new SignatureService(calls, signatures)),
            PrefetchServiceGrpc.bindService(prefetches));
  }

  /** The services for clients. */
  List<ServerServiceDefinition> services() {
    return services;
  }

  /** The service for other nodes. */
  ServerServiceDefinition hostService() {
    return HostServiceGrpc.bindService(prefetches);
  }

  Prefetcher prefetcher() {
    return prefetcher;
  }

  LeadershipListener leadershipListener() {
    return warming;
  }

  @Override
  public void close() {
    warming.close();
    prefetcher.close();
    clients.shutdownNow();
    disk.shutdownNow();
  }
}
