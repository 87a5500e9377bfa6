package dev.assetmanagerd.clustertests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.SampleAssets;
import dev.assetmanagerd.testsupport.TestJvm;
import dev.assetmanagerd.transfer.v1.DownloadAssetRequest;
import dev.assetmanagerd.transfer.v1.TransferServiceGrpc;
import dev.assetmanagerd.watch.v1.WatchAssetsRequest;
import dev.assetmanagerd.watch.v1.WatchAssetsResponse;
import dev.assetmanagerd.watch.v1.WatchServiceGrpc;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.DecompressorRegistry;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Clients that do not read their answers cannot take the memory that other clients need. */
@Tag("slow")
@Tag("clients")
@Timeout(180)
final class SlowReadersTest {
  private static final int ASSETS = 300;
  private static final long IMAGE_BYTES = 4 << 20;
  private static final Duration PATIENCE = Duration.ofSeconds(60);
  private static final ListAssetsRequest LIST =
      ListAssetsRequest.newBuilder().setPageSize(1000).build();
  private static final WatchAssetsRequest WATCH =
      WatchAssetsRequest.newBuilder().setAfter("0").build();
  private static final DownloadAssetRequest DOWNLOAD =
      DownloadAssetRequest.newBuilder().setId("image").build();

  @RegisterExtension static final Clusters CLUSTERS = new Clusters();

  private static TestCluster cluster;
  private static Node node;

  private final List<AutoCloseable> connections = new ArrayList<>();

  /** The assets make a list of 2.4 MB, and as much history. */
  @BeforeAll
  static void start() throws Exception {
    cluster =
        CLUSTERS.start(
            1,
            options ->
                options.withJvm(
                    TestJvm.options(
                        "-Xmx512m", "-XX:MaxDirectMemorySize=64m", "-XX:ActiveProcessorCount=2")));
    node = cluster.leader();
    var _ = CacheProbe.upload(node, "image", new RandomContent(1, IMAGE_BYTES));
    RegisterAssetRequest.Builder asset =
        RegisterAssetRequest.newBuilder()
            .setName("labelled")
            .setType(AssetType.ASSET_TYPE_DISK_IMAGE)
            .setBackend(StorageBackend.STORAGE_BACKEND_LOCAL)
            .setLocation(SampleAssets.uploadSmall(node, "labelled"));
    for (int i = 0; i < 8; i++) {
      asset.putLabels("label-" + i, "x".repeat(1000));
    }
    for (int done = 0; done < ASSETS; done += 50) {
      List<ListenableFuture<?>> batch = new ArrayList<>();
      for (int i = done; i < done + 50; i++) {
        batch.add(
            AssetManagerServiceGrpc.newFutureStub(node.channel())
                .registerAsset(asset.setId("asset-" + i).build()));
      }
      Futures.allAsList(batch).get();
    }
  }

  @AfterEach
  void disconnect() throws Exception {
    for (AutoCloseable connection : connections) {
      connection.close();
    }
  }

  @Test
  void watchersAndDownloadsThatReadNothingStopNobodyElse() throws Exception {
    List<Unread<?>> calls = unread(1000, WatchServiceGrpc.getWatchAssetsMethod(), WATCH);
    calls.addAll(unread(40, TransferServiceGrpc.getDownloadAssetMethod(), DOWNLOAD));

    assertOthersAreServed();
    assertHeldBackOrRefused(calls);
  }

  @Test
  void listsThatNobodyReadsOverHttp2StopNobodyElse() throws Exception {
    List<Unread<?>> calls = unread(40, AssetManagerServiceGrpc.getListAssetsMethod(), LIST);

    assertOthersAreServed();
    assertHeldBackOrRefused(calls);
  }

  @Test
  void listsThatNobodyReadsOverHttp1StopNobodyElse() throws Exception {
    byte[] body = LIST.toByteArray();
    String head =
        "POST /asset.v1.AssetManagerService/ListAssets HTTP/1.1\r\nhost: test\r\n"
            + "content-type: application/proto\r\ncontent-length: "
            + body.length
            + "\r\n\r\n";
    for (int i = 0; i < 10; i++) {
      Socket socket = new Socket();
      connections.add(socket);
      socket.setReceiveBufferSize(4096);
      socket.setSoTimeout((int) PATIENCE.toMillis());
      socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), node.apiPort()));
      // The kernel has room for the first answers.
      socket
          .getOutputStream()
          .write((head + new String(body, ISO_8859_1)).repeat(6).getBytes(ISO_8859_1));
      awaitAnswer(socket);
    }

    assertOthersAreServed();
  }

  private static void awaitAnswer(Socket socket) throws IOException {
    try {
      var _ = socket.getInputStream().read();
    } catch (SocketException dropped) {
      // That is an answer, too.
    }
  }

  private static void assertOthersAreServed() throws Exception {
    for (int vm = 0; vm < 3; vm++) {
      PrepareAssetsRequest request =
          PrepareAssetsRequest.newBuilder()
              .addAssetIds("image")
              .setTargetPath(
                  cluster.jailerDirectory().resolve("vm-" + UUID.randomUUID()).toString())
              .setPreparedFor("vm")
              .build();
      assertThat(CacheProbe.stub(node).prepareAssets(request).getAssetPathsMap())
          .containsKey("image");
    }
    try (Context.CancellableContext streams = Context.current().withCancellation()) {
      streams.run(SlowReadersTest::readStreams);
    }
    assertThat(Files.readString(node.logFile())).doesNotContainPattern("OutOf(Direct)?Memory");
    // A large list may be refused until the unread answers count as stalled.
    await()
        .atMost(PATIENCE)
        .ignoreExceptionsMatching(
            e -> Status.fromThrowable(e).getCode() == Status.Code.RESOURCE_EXHAUSTED)
        .until(() -> CacheProbe.stub(node).listAssets(LIST).getAssetsCount() > ASSETS);
  }

  private static void readStreams() {
    long[] bytes = {0};
    TransferServiceGrpc.newBlockingStub(node.channel())
        .withDeadlineAfter(PATIENCE.toSeconds(), TimeUnit.SECONDS)
        .downloadAsset(DOWNLOAD)
        .forEachRemaining(response -> bytes[0] += response.getChunk().size());
    assertThat(bytes[0]).isEqualTo(IMAGE_BYTES);
    Iterator<WatchAssetsResponse> watch =
        WatchServiceGrpc.newBlockingStub(node.channel())
            .withDeadlineAfter(PATIENCE.toSeconds(), TimeUnit.SECONDS)
            .watchAssets(WATCH);
    for (int changes = 0; changes < ASSETS; ) {
      changes += watch.next().getChangesCount();
    }
  }

  private static void assertHeldBackOrRefused(List<Unread<?>> calls) {
    calls.forEach(unread -> unread.call.request(Unread.MESSAGES));
    Set<Status.Code> outcomes =
        calls.stream().map(unread -> unread.outcome.join()).collect(Collectors.toSet());
    assertThat(outcomes)
        .contains(Status.Code.RESOURCE_EXHAUSTED)
        .isSubsetOf(Status.Code.OK, Status.Code.RESOURCE_EXHAUSTED);
  }

  /** Starts calls, and waits until the node has begun to answer each. */
  private <Q, S> List<Unread<?>> unread(int count, MethodDescriptor<Q, S> method, Q request) {
    ManagedChannel channel =
        NettyChannelBuilder.forAddress("127.0.0.1", node.apiPort())
            .usePlaintext()
            .decompressorRegistry(DecompressorRegistry.emptyInstance())
            .flowControlWindow(16 << 10)
            .build();
    connections.add(channel::shutdownNow);
    List<Unread<?>> calls = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      ClientCall<Q, S> call =
          channel.newCall(method, CallOptions.DEFAULT.withDeadlineAfter(2, TimeUnit.MINUTES));
      Unread<S> unread = new Unread<>(call);
      call.start(unread, new Metadata());
      call.sendMessage(request);
      call.halfClose();
      calls.add(unread);
    }
    await().atMost(PATIENCE).until(() -> calls.stream().allMatch(unread -> unread.answered));
    return calls;
  }

  /** A call that asks for no message at first. */
  private static final class Unread<S> extends ClientCall.Listener<S> {
    /** More than fit into the client's window. */
    static final int MESSAGES = 3;

    final ClientCall<?, S> call;
    final CompletableFuture<Status.Code> outcome = new CompletableFuture<>();
    volatile boolean answered;
    private int messages;

    Unread(ClientCall<?, S> call) {
      this.call = call;
    }

    @Override
    public void onHeaders(Metadata headers) {
      answered = true;
    }

    @Override
    public void onMessage(S message) {
      if (++messages == MESSAGES) {
        outcome.complete(Status.Code.OK);
      }
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      answered = true;
      outcome.complete(status.getCode());
    }
  }
}
