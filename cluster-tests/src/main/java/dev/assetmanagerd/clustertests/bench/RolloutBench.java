package dev.assetmanagerd.clustertests.bench;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.client.CallFailedException;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.SampleAssets;
import dev.assetmanagerd.clustertests.client.Uploads;
import dev.assetmanagerd.prefetch.v1.Host;
import dev.assetmanagerd.prefetch.v1.LocateAssetRequest;
import dev.assetmanagerd.prefetch.v1.PrefetchAssetRequest;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import dev.assetmanagerd.s3server.Fault;
import dev.assetmanagerd.s3server.FaultProxy;
import dev.assetmanagerd.s3server.RealServer;
import dev.assetmanagerd.s3server.S3Server;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.awaitility.Awaitility;

/**
 * Compares a prefetch to five hosts with one download, and acquiring by channel with acquiring by
 * id.
 */
final class RolloutBench {
  private static final Duration PATIENCE = Duration.ofMinutes(15);
  private static final int HOSTS = 5;

  /**
   * Speeds of one request to the store, of which a fetch makes four at a time; 0 for no limit. All
   * hosts share this machine, so without a limit its cores set the pace.
   */
  private static final List<Integer> BYTES_PER_SECOND = List.of(0, 8 << 20);

  private static final List<Integer> IN_FLIGHT = List.of(1, 16);
  private static final int ACQUIRE_ROUNDS = 15;

  private final BenchOptions options;
  private final Report report;
  private int images;

  RolloutBench(BenchOptions options, Report report) {
    this.options = options;
    this.report = report;
  }

  void run() throws Exception {
    report.heading(
        "A prefetch of %d MiB from MinIO to %d hosts"
            .formatted(options.uploadBytes() >> 20, HOSTS));
    if (RealServer.MINIO.isInstalled()) {
      prefetch();
    } else {
      report.line("Left out: MinIO is not installed; see storage/s3-server/install.");
    }
    acquire();
  }

  private void prefetch() throws Exception {
    S3Server server = RealServer.MINIO.shared();
    List<List<String>> rows = new ArrayList<>();
    try (FaultProxy line = FaultProxy.start(server.endpoint());
        TestCluster cluster = TestCluster.start(hosts(server.newBucket(), line))) {
      var unused = timed(cluster, image(cluster, options.uploadBytes() / 8), "");
      for (int speed : BYTES_PER_SECOND) {
        line.heal();
        String one = image(cluster, options.uploadBytes());
        String all = image(cluster, options.uploadBytes());
        if (speed > 0) {
          line.inject(request -> request.method().equals("GET"), 1, new Fault.Slow(speed));
        }
        double alone = timed(cluster, one, "n1");
        long before = NodeMeters.bytesFromStore(cluster.nodes());
        double fleet = timed(cluster, all, "");
        rows.add(
            List.of(
                speed == 0 ? "none" : (speed >> 20) + " MiB/s",
                "%.1f".formatted(alone),
                "%.1f".formatted(fleet),
                "%.2f".formatted(fleet / alone),
                "%.2f"
                    .formatted(
                        (NodeMeters.bytesFromStore(cluster.nodes()) - before)
                            / (double) options.uploadBytes())));
      }
    }
    MoreFiles.deleteRecursively(
        options.directory().resolve("prefetch"), RecursiveDeleteOption.ALLOW_INSECURE);
    report.table(
        List.of(
            "limit of each request",
            "one host, s",
            "five hosts, s",
            "× one host",
            "bytes from the store × image"),
        rows);
  }

  /** Returns options for nodes whose store is a bucket. */
  static ClusterOptions onS3(ClusterOptions nodes, String bucket, URI endpoint) {
    return nodes
        .withLastingLeaders()
        .with("STORAGE_BACKEND", "s3")
        .with("S3_BUCKET", bucket)
        .with("S3_ENDPOINT", endpoint.toString())
        .with("S3_ACCESS_KEY_ID", S3Server.KEY)
        .with("S3_SECRET_ACCESS_KEY", S3Server.SECRET)
        .with("SCRUB_RATE", "0");
  }

  private ClusterOptions hosts(String bucket, FaultProxy line) {
    String twice = Long.toString(2 * options.uploadBytes());
    return onS3(
            ClusterOptions.of(HOSTS, options.directory().resolve("prefetch")),
            bucket,
            line.endpoint())
        .withJvm(options.jvmArguments())
        .with("MAX_ASSET_SIZE", twice)
        .with("MAX_CACHE_SIZE", twice)
        .with("PREFETCH_RATE", "0")
        .with("PREPARE_AHEAD", "0");
  }

  private String image(TestCluster cluster, long bytes) throws CallFailedException {
    String id = "image-" + ++images;
    UploadAssetMetadata metadata =
        UploadAssetMetadata.newBuilder()
            .setId(id)
            .setName(id)
            .setType(AssetType.ASSET_TYPE_ROOTFS)
            .build();
    return Uploads.overGrpc(
            cluster.leader().channel(), metadata, new RandomContent(images, bytes).open(), PATIENCE)
        .getId();
  }

  /** Returns the seconds until the hosts have the image. */
  private static double timed(TestCluster cluster, String id, String hosts) {
    PrefetchServiceGrpc.PrefetchServiceBlockingStub stub =
        PrefetchServiceGrpc.newBlockingStub(cluster.leader().channel());
    long begin = System.nanoTime();
    var unused =
        stub.prefetchAsset(
            PrefetchAssetRequest.newBuilder().setAssetId(id).setHosts(hosts).build());
    LocateAssetRequest where =
        LocateAssetRequest.newBuilder().setAssetId(id).setHosts(hosts).build();
    Awaitility.await("the hosts have " + id)
        .atMost(PATIENCE)
        .pollInterval(Duration.ofMillis(250))
        .until(
            () -> stub.locateAsset(where).getHostsList(),
            all -> all.stream().allMatch(host -> host.getState() == Host.State.STATE_PRESENT));
    return (System.nanoTime() - begin) / 1e9;
  }

  private void acquire() {
    report.heading("AcquireAsset by channel and by id, each followed by ReleaseAsset");
    List<List<String>> rows = new ArrayList<>();
    try (TestCluster cluster =
        TestCluster.start(
            ClusterOptions.of(3, options.directory().resolve("channels"))
                .withJvm(options.jvmArguments())
                .withLastingLeaders())) {
      Node leader = cluster.leader();
      List<String> ids = SampleAssets.create(leader, "bench", Collections.max(IN_FLIGHT));
      List<String> channels = ids.stream().map(id -> channelTo(leader, id)).toList();
      try (GrpcLoads loads = new GrpcLoads(List.of(leader.apiAddress()))) {
        Load byId = loads.leases(ids);
        Load byChannel = loads.leases(channels);
        for (Load load : List.of(byId, byChannel)) {
          var unused = ClosedLoop.run(load, ids.size(), Duration.ZERO, options.warmUp());
        }
        IN_FLIGHT.forEach(inFlight -> rows.add(compare(byId, byChannel, inFlight)));
      }
    }
    report.table(List.of("in flight", "by id, p50 ms", "by channel, p50 ms", "× by id"), rows);
  }

  private static String channelTo(Node node, String id) {
    MoveChannelRequest move =
        MoveChannelRequest.newBuilder().setName(id + "/stable").setAssetId(id).build();
    return ChannelServiceGrpc.newBlockingStub(node.channel())
        .moveChannel(move)
        .getChannel()
        .getName();
  }

  /** The two take turns in going first, because the nodes keep getting warmer. */
  private List<String> compare(Load byId, Load byChannel, int inFlight) {
    List<Double> ofIds = new ArrayList<>();
    List<Double> ofChannels = new ArrayList<>();
    for (int turn = 0; turn < 2 * ACQUIRE_ROUNDS; turn++) {
      boolean id = (turn + 1) / 2 % 2 == 0;
      Measurement measured =
          ClosedLoop.run(
              id ? byId : byChannel, inFlight, Duration.ofMillis(100), Duration.ofSeconds(1));
      if (measured.failures() > 0) {
        throw new IllegalStateException(measured.failures() + " calls failed");
      }
      (id ? ofIds : ofChannels).add(measured.latencies().getValueAtPercentile(50) / 1e6);
    }
    Spread ids = new Spread(ofIds);
    Spread channels = new Spread(ofChannels);
    return List.of(
        Integer.toString(inFlight),
        ids.text("%.2f"),
        channels.text("%.2f"),
        channels.over(ids).text("%.2f"));
  }
}
