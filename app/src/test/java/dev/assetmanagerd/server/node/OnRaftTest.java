package dev.assetmanagerd.server.node;

import static dev.assetmanagerd.server.node.ServiceFixture.bytes;
import static dev.assetmanagerd.server.node.ServiceFixture.kernel;
import static dev.assetmanagerd.server.node.ServiceFixture.messages;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.api.deploy.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.deploy.v1.AssetManagerServiceGrpc.AssetManagerServiceBlockingStub;
import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.AcquireAssetResponse;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import dev.assetmanagerd.api.v1.UploadAssetResponse;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.build.TestBuilds;
import dev.assetmanagerd.call.AnonymousCaller;
import dev.assetmanagerd.call.CallInterceptor;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.StorageOptions;
import dev.assetmanagerd.feature.TestContext;
import dev.assetmanagerd.host.files.RemoteAssetSources;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RaiseFormatLevel;
import dev.assetmanagerd.node.v1.ProposeRequest;
import dev.assetmanagerd.node.v1.ProposeResponse;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.quota.v1.ListQuotasRequest;
import dev.assetmanagerd.quota.v1.Quota;
import dev.assetmanagerd.quota.v1.QuotaServiceGrpc;
import dev.assetmanagerd.quota.v1.QuotaServiceGrpc.QuotaServiceBlockingStub;
import dev.assetmanagerd.quota.v1.SetQuotaRequest;
import dev.assetmanagerd.quota.v1.Subject;
import dev.assetmanagerd.raft.RaftNode;
import dev.assetmanagerd.raft.RaftNodeOptions;
import dev.assetmanagerd.raft.base.ClusterName;
import dev.assetmanagerd.raft.base.PeerLink;
import dev.assetmanagerd.raft.base.PeerSpec;
import dev.assetmanagerd.raft.leader.LeadershipListener;
import dev.assetmanagerd.registry.FormatLevels;
import dev.assetmanagerd.server.LiveStore;
import dev.assetmanagerd.storage.blob.SharedDirectoryBlobStore;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.store.StoreIdentity;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.testsupport.FreePorts;
import dev.assetmanagerd.transfer.TransferSettings;
import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.ServerInterceptors;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the asset service on one node with a real Raft log, registry and store. */
@Tag("slow")
public class OnRaftTest {
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  /** Never closed, so that no other test gets the port of a node while the node is down. */
  private static final FreePorts PORTS = new FreePorts();

  @TempDir Path directory;

  @Test
  void assetSurvivesARestartAndCanBeDeleted() throws Exception {
    int raftPort = PORTS.next();
    AcquireAssetResponse lease;
    try (Node node = new Node(directory, raftPort)) {
      Asset uploaded = node.upload(kernel("k").setId("k").build(), bytes(300_000, 1));
      assertThat(node.stub().getAsset(get("k")).getAsset()).isEqualTo(uploaded);
      lease = node.stub().acquireAsset(acquire("k"));
      assertThat(lease.getAsset().getReferenceCount()).isEqualTo(1);
    }
    try (Node node = new Node(directory, raftPort)) {
      Asset found = node.stub().getAsset(get("k")).getAsset();
      assertThat(found).isEqualTo(lease.getAsset());
      assertThat(node.stub().deleteAsset(delete("k")).getDeleted()).isFalse();
      Asset released =
          node.stub()
              .releaseAsset(ReleaseAssetRequest.newBuilder().setLeaseId(lease.getLeaseId()).build())
              .getAsset();
      assertThat(released.getReferenceCount()).isZero();
      assertThat(node.stub().deleteAsset(delete("k")).getDeleted()).isTrue();

      await().atMost(PATIENCE).until(() -> filesIn(directory.resolve("blobs")).isEmpty());
      StatusRuntimeException gone =
          catchThrowableOfType(StatusRuntimeException.class, () -> node.stub().getAsset(get("k")));
      assertThat(gone.getStatus().getCode()).isEqualTo(Status.Code.NOT_FOUND);
    }
  }

  @Test
  void interruptedDeletionIsFinishedAfterARestart() throws Exception {
    int raftPort = PORTS.next();
    try (Node node = new Node(directory, raftPort)) {
      node.upload(kernel("k").setId("k").build(), bytes(1000, 1));
      // As if the node stopped before it deleted the blob.
      node.module.leadershipListener().onLeadershipLost();
      assertThat(node.stub().deleteAsset(delete("k")).getDeleted()).isTrue();
      await()
          .atMost(PATIENCE)
          .untilAsserted(() -> assertThat(filesIn(directory.resolve("blobs"))).hasSize(1));
    }
    try (Node node = new Node(directory, raftPort)) {
      await().atMost(PATIENCE).until(() -> filesIn(directory.resolve("blobs")).isEmpty());
      await()
          .atMost(PATIENCE)
          .until(() -> node.raft.query(view -> view.blobs().deleting(10)).isEmpty());
    }
  }

  @Test
  void parallelUploadsOfEqualAndDifferentBytesSucceed() throws Exception {
    try (Node node = new Node(directory, PORTS.next())) {
      ExecutorService clients = Executors.newFixedThreadPool(8);
      try {
        List<CompletableFuture<Asset>> uploads =
            IntStream.range(0, 32)
                .mapToObj(i ->
                    CompletableFuture.supplyAsync(
                        () -> node.upload(kernel("k" + i).build(), bytes(20_000, i % 4)), clients))
                .toList();
        List<Asset> assets = uploads.stream().map(CompletableFuture::join).toList();

        assertThat(assets).extracting(Asset::getId).doesNotHaveDuplicates();
        await()
            .atMost(PATIENCE)
            .untilAsserted(() -> assertThat(filesIn(directory.resolve("blobs"))).hasSize(4));
        assertThat(node.stub().listAssets(ListAssetsRequest.getDefaultInstance()).getAssetsList())
            .containsExactlyInAnyOrderElementsOf(assets);
      } finally {
        clients.shutdownNow();
      }
    }
  }

  @Test
  void parallelUploadsFillAQuotaButDoNotExceedIt() throws Exception {
    Subject everybody = Subject.newBuilder().setCaller("*").build();
    try (Node node = new Node(directory, PORTS.next())) {
      QuotaServiceBlockingStub quotas = QuotaServiceGrpc.newBlockingStub(node.channel);
      SetQuotaRequest set =
          SetQuotaRequest.newBuilder().setSubject(everybody).setMaxBytes(100_000).build();
      assertThat(quotas.setQuota(set).getQuota().getUsedBytes()).isZero();
      ExecutorService clients = Executors.newFixedThreadPool(16);
      try {
        List<CompletableFuture<Asset>> uploads =
            IntStream.range(0, 48)
                .mapToObj(i ->
                    CompletableFuture.supplyAsync(
                        () ->
                            node.upload(
                                kernel("k" + i).setSizeBytes(20_000).build(), bytes(20_000, i)),
                        clients))
                .toList();
        CompletableFuture.allOf(uploads.toArray(CompletableFuture[]::new))
            .handle((all, failure) -> failure)
            .join();

        assertThat(uploads.stream().filter(upload -> !upload.isCompletedExceptionally()))
            .hasSize(5);
        Quota quota = quotas.listQuotas(ListQuotasRequest.getDefaultInstance()).getQuotas(0);
        assertThat(quota.getUsedBytes()).isEqualTo(100_000);
        assertThat(quota.getReservedAssets()).isZero();
      } finally {
        clients.shutdownNow();
      }
    }
  }

  private static GetAssetRequest get(String id) {
    return GetAssetRequest.newBuilder().setId(id).build();
  }

  private static DeleteAssetRequest delete(String id) {
    return DeleteAssetRequest.newBuilder().setId(id).build();
  }

  private static AcquireAssetRequest acquire(String id) {
    return AcquireAssetRequest.newBuilder().setAssetId(id).setAcquiredBy("vm").build();
  }

  private static List<Path> filesIn(Path root) throws IOException {
    return LiveStore.entries(root).stream()
        .filter(file -> Files.isRegularFile(file) && !file.toString().contains("/.notes/"))
        .toList();
  }

  /** Passes leadership changes on to listeners that are added later. */
  private static final class Relay implements LeadershipListener {
    private final List<LeadershipListener> listeners = new CopyOnWriteArrayList<>();
    private long readyTerm = -1;

    synchronized void add(LeadershipListener listener) {
      listeners.add(listener);
      if (readyTerm >= 0) {
        listener.onLeaderReady(readyTerm);
      }
    }

    @Override
    public synchronized void onLeaderReady(long term) {
      readyTerm = term;
      listeners.forEach(listener -> listener.onLeaderReady(term));
    }

    @Override
    public synchronized void onLeadershipLost() {
      readyTerm = -1;
      listeners.forEach(LeadershipListener::onLeadershipLost);
    }
  }

  /** A cluster of one node has no peers to call. */
  public static final class NoPeers implements PeerLink {
    @Override
    public CompletableFuture<Boolean> isMember(
        String nodeId, ClusterName cluster, String memberId, Deadline deadline) {
      throw new AssertionError("there is no other node");
    }

    @Override
    public void others(List<PeerSpec> others) {
      assertThat(others).isEmpty();
    }

    @Override
    public CompletableFuture<ProposeResponse> propose(
        String nodeId, ProposeRequest request, Deadline deadline) {
      return CompletableFuture.failedFuture(new AssertionError("there is no " + nodeId));
    }

    @Override
    public CompletableFuture<Long> readIndex(String nodeId, String lineage, Deadline deadline) {
      return CompletableFuture.failedFuture(new AssertionError("there is no " + nodeId));
    }
  }

  private static final class Node implements AutoCloseable {
    final RaftNode raft;
    final TestFeatures module;
    private final ExecutorService executor = Executors.newCachedThreadPool();
    private final Server server;
    private final ManagedChannel channel;

    Node(Path directory, int raftPort) throws IOException {
      Relay leadership = new Relay();
      raft =
          RaftNode.start(
              new RaftNodeOptions(
                  "n1",
                  "test",
                  List.of(new PeerSpec("n1", "127.0.0.1:" + raftPort, "127.0.0.1:1")),
                  "127.0.0.1",
                  directory.resolve("node"),
                  Duration.ofSeconds(30),
                  Duration.ofSeconds(60), // a leader that pauses for longer steps down
                  100_000,
                  "test"),
              new NoPeers(),
              leadership,
              new Scheduler());
      SharedDirectoryBlobStore blobs =
          SharedDirectoryBlobStore.open(directory.resolve("blobs"), "n1");
      var context =
          new TestContext(
              raft, Duration.ofSeconds(30), executor, new Scheduler(), FailPoints.off());
      NodeConfig config = ServiceFixture.config(directory, Map.of());
      var identity = new StoreIdentity(context.node.registry(), blobs, List::of);
      var store =
          new StoreFeature(
              blobs,
              new StoreOwnership(
                  context.node,
                  blobs,
                  identity,
                  config.clusterId(),
                  "",
                  StoreOwnership.POLL_INTERVAL),
              StorageOptions.assets(config),
              new TransferSettings(
                  blobs.parts(),
                  Optional::empty,
                  ServiceFixture.UPLOAD_TTL,
                  ServiceFixture.PART_BYTES,
                  ServiceFixture.UPLOAD_LIMITS));
      var placement = new FilePlacer(List.of(directory.resolve("jail")), Clock.systemUTC());
      var files =
          FileFeature.start(
              context.node,
              config,
              store,
              RemoteAssetSources.none(),
              SignatureCheck.none(),
              placement);
      module =
          new TestFeatures(context, config, raft, store, files, TestBuilds.waiters(raft, false));
      leadership.add(module.leadershipListener());
      NettyServerBuilder builder =
          NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
              .executor(executor);
      module
          .services()
          .forEach(definition ->
              builder.addService(
                  ServerInterceptors.intercept(
                      definition, new CallInterceptor(), new AnonymousCaller())));
      server = builder.build().start();
      channel =
          NettyChannelBuilder.forAddress("127.0.0.1", server.getPort()).usePlaintext().build();
      raise();
    }

    /** Raises the format level, as a complete server does in a new cluster. */
    private void raise() {
      Command command =
          Command.newBuilder()
              .setRaiseFormatLevel(RaiseFormatLevel.newBuilder().setLevel(FormatLevels.HIGHEST))
              .build();
      Deadline deadline = Deadline.after(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      var _ = raft.propose(command, deadline).join(); // after a restart, it changes nothing
      assertThat(raft.formatLevel()).isEqualTo(FormatLevels.HIGHEST);
    }

    AssetManagerServiceBlockingStub stub() {
      return AssetManagerServiceGrpc.newBlockingStub(channel)
          .withDeadlineAfter(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    }

    Asset upload(UploadAssetMetadata metadata, byte[] bytes) {
      CompletableFuture<UploadAssetResponse> response = new CompletableFuture<>();
      StreamObserver<UploadAssetRequest> stream =
          AssetManagerServiceGrpc.newStub(channel)
              .withDeadlineAfter(PATIENCE.toSeconds(), TimeUnit.SECONDS)
              .uploadAsset(
                  new StreamObserver<>() {
                    @Override
                    public void onNext(UploadAssetResponse message) {
                      response.complete(message);
                    }

                    @Override
                    public void onError(Throwable failure) {
                      response.completeExceptionally(failure);
                    }

                    @Override
                    public void onCompleted() {}
                  });
      for (UploadAssetRequest message : messages(metadata, bytes)) {
        stream.onNext(message);
      }
      stream.onCompleted();
      return response.join().getAsset();
    }

    @Override
    public void close() {
      channel.shutdownNow();
      try {
        channel.awaitTermination(5, TimeUnit.SECONDS);
        server.shutdown().awaitTermination(5, TimeUnit.SECONDS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
      module.close();
      raft.close();
      executor.shutdownNow();
    }
  }
}
