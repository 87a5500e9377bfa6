package dev.assetmanagerd.agent.image;

import com.google.common.cache.CacheBuilder;
import com.google.common.cache.CacheLoader;
import com.google.common.cache.LoadingCache;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.cluster.PresignedBucketClient;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.BlobServiceGrpc;
import dev.assetmanagerd.agent.v1.FindPeersRequest;
import dev.assetmanagerd.agent.v1.PingRequest;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.channel.v1.GetChannelRequest;
import dev.assetmanagerd.channel.v1.Move;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.cluster.peer.connection.PeerConnection;
import dev.assetmanagerd.host.blob.PeerBlobStream;
import dev.assetmanagerd.node.v1.ReadCachedBlobChunk;
import dev.assetmanagerd.node.v1.ReadCachedBlobRequest;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobRangeRequest;
import dev.assetmanagerd.storage.cache.BlobSource;
import dev.assetmanagerd.storage.cache.CacheCounters;
import dev.assetmanagerd.telemetry.Meters;
import dev.assetmanagerd.tls.ConnectionSecurity;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Where an agent gets bytes: from the bucket or from other agents, and else from a node.
 * Thread-safe.
 */
public final class BlobSources implements AutoCloseable {
  private static final Duration STREAM_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration ANSWER_TIMEOUT = Duration.ofSeconds(3);

  /** In a rollout all hosts are busy. Each that leaves its peer early adds to the load. */
  private static final Duration PREFETCH_ANSWER_TIMEOUT = Duration.ofSeconds(10);

  private static final Duration CHANNEL_IDLE = Duration.ofMinutes(5);

  final PeerProbes probes;
  final CacheCounters counters;
  private final ClusterClient cluster;
  private final String hostId;
  private final boolean askPeers;
  private final LoadingCache<String, PeerConnection> peers;

  public BlobSources(
      ClusterClient cluster,
      String hostId,
      boolean askPeers,
      ConnectionSecurity toPeers,
      CacheCounters counters,
      Meters meters) {
    this.counters = counters;
    this.cluster = cluster;
    this.hostId = hostId;
    this.askPeers = askPeers;
    this.peers =
        CacheBuilder.newBuilder()
            .expireAfterAccess(CHANNEL_IDLE)
            .<String, PeerConnection>removalListener(
                removed -> Objects.requireNonNull(removed.getValue()).retire())
            .build(CacheLoader.from(address -> new PeerConnection(address, toPeers)));
    this.probes = new PeerProbes(this::probe, meters);
  }

  /** Any agent refuses an empty request at once, whatever its version. */
  private CompletableFuture<Boolean> probe(String address) {
    CompletableFuture<Boolean> answered = new CompletableFuture<>();
    var call =
        peers
            .getUnchecked(address)
            .reconnected()
            .newCall(
                BlobServiceGrpc.getReadBlobMethod(),
                CallOptions.DEFAULT.withDeadline(Deadlines.after(PeerProbes.TIMEOUT)));
    call.start(
        new ClientCall.Listener<>() {
          @Override
          public void onClose(Status status, Metadata trailers) {
            answered.complete(!CallFailure.of(status.asException()).isNodeFailure());
          }
        },
        new Metadata());
    call.sendMessage(ReadCachedBlobRequest.getDefaultInstance());
    call.halfClose();
    call.request(1);
    return answered;
  }

  /**
   * The node alone comes last, for the case that a peer has sent wrong bytes.
   *
   * @param urgent whether a VM waits for the bytes
   */
  public List<BlobSource> of(Asset asset, BooleanSupplier urgent) {
    List<BlobSource> sources = new ArrayList<>();
    PresignedBucketClient bucket = cluster.bucket();
    boolean direct =
        bucket.isOffered() && Sha256.isUniqueLocation(asset.getLocation()) && cluster.isConnected();
    if (direct && bucket.isUsable()) {
      sources.add(new BucketBlobSource(cluster, asset));
    }
    // The other sources look for peers only when their turn has come.
    AtomicBoolean uncounted = new AtomicBoolean(direct);
    Function<Boolean, List<String>> search =
        withPeers -> {
          if (uncounted.getAndSet(false)) {
            bucket.downloads.fellBack(
                bucket.problem().orElse("a download has failed, or has brought wrong bytes"));
          }
          return withPeers ? peersOf(asset) : List.of();
        };
    if (askPeers) {
      sources.add(new PeerAgentBlobSource("swarm", this, asset, urgent, () -> search.apply(true)));
    }
    sources.add(new PeerAgentBlobSource("node", this, asset, urgent, () -> search.apply(false)));
    return sources;
  }

  private List<String> peersOf(Asset asset) {
    FindPeersRequest request =
        FindPeersRequest.newBuilder().setHostId(hostId).setChecksum(asset.getChecksum()).build();
    try {
      return cluster.ask(AgentServiceGrpc.getFindPeersMethod(), request).getAddressesList();
    } catch (StatusRuntimeException e) {
      return List.of(); // reading from the node will say what is wrong
    }
  }

  /** Returns the checksums of the other targets of an asset's channels, the latest first. */
  public List<String> versionsOf(Asset asset, List<Channel> channels) {
    try {
      return channels.stream()
          .filter(channel ->
              channel.getCurrent().getAssetId().equals(asset.getId())
                  || channel.getWarming().getAssetId().equals(asset.getId()))
          .limit(1)
          .map(channel -> GetChannelRequest.newBuilder().setName(channel.getName()).build())
          .flatMap(request ->
              cluster
                  .ask(ChannelServiceGrpc.getGetChannelMethod(), request)
                  .getHistoryList()
                  .stream())
          .map(Move::getChecksum)
          .toList();
    } catch (StatusRuntimeException e) {
      return List.of(); // the cache has its own guess
    }
  }

  /**
   * Opens a part at another agent. The stream is empty if the part has not arrived there.
   *
   * @param part null for the block index
   */
  PeerBlobStream atPeer(
      String address, ReadCachedBlobRequest.Builder request, @Nullable BlobRangeRequest part)
      throws IOException {
    CallOptions options = CallOptions.DEFAULT.withDeadline(Deadlines.after(STREAM_TIMEOUT));
    return open(
        address,
        peers
            .getUnchecked(address)
            .reconnected()
            .newCall(PeerBlobStream.forOneCall(BlobServiceGrpc.getReadBlobMethod()), options),
        request,
        part,
        request.getUrgent() ? ANSWER_TIMEOUT : PREFETCH_ANSWER_TIMEOUT);
  }

  /** Opens a range at a node, and changes the node if that one has failed. */
  PeerBlobStream atNode(ReadCachedBlobRequest.Builder request, @Nullable BlobRangeRequest part)
      throws IOException {
    String home = cluster.nodes().home();
    try {
      return atNode(home, request, part);
    } catch (NoSuchFileException | PeerBlobStream.BusyException | ClosedByInterruptException e) {
      throw e;
    } catch (IOException e) {
      if (e.getCause() != null && !CallFailure.of(e.getCause()).isNodeFailure()) {
        throw e;
      }
      // A node that cannot use its store still answers pings.
      if (Status.fromThrowable(e).getCode() == Status.Code.UNAVAILABLE) {
        cluster.nodes().avoid(home);
      }
    }
    try {
      return atNode(
          ClusterClient.await(
                  cluster.call(
                      AgentServiceGrpc.getPingMethod(),
                      PingRequest.getDefaultInstance(),
                      new Metadata()))
              .node(),
          request,
          part);
    } catch (StatusRuntimeException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  private PeerBlobStream atNode(
      String node, ReadCachedBlobRequest.Builder request, @Nullable BlobRangeRequest part)
      throws IOException {
    var call =
        cluster
            .nodes()
            .newCall(
                node,
                PeerBlobStream.forOneCall(BlobServiceGrpc.getReadBlobMethod()),
                CallOptions.DEFAULT.withDeadlineAfter(STREAM_TIMEOUT));
    // A node may have to wait for its store, and there is nobody else to ask.
    return open(
        node,
        call,
        request,
        part,
        request.getUrgent() ? ANSWER_TIMEOUT.multipliedBy(2) : PREFETCH_ANSWER_TIMEOUT);
  }

  private static PeerBlobStream open(
      String address,
      ClientCall<ReadCachedBlobRequest, ReadCachedBlobChunk> call,
      ReadCachedBlobRequest.Builder request,
      @Nullable BlobRangeRequest part,
      Duration timeout)
      throws IOException {
    PeerBlobStream stream = new PeerBlobStream(address, call, timeout);
    stream.begin(request.setArriving(true), part, timeout);
    return stream;
  }

  @Override
  public void close() {
    peers.invalidateAll();
  }
}
