package dev.assetmanagerd.clustertests.bench;

import com.google.common.io.Closer;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Encryption;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.SelfSignedTls;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.network.Host;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** A node and agents of one program, and the shell commands that move the file "image" there. */
final class TransferSite implements Closeable {
  final String name;
  final Node node;

  private final String launcher;
  private final @Nullable S3Server store;
  private final String bucket;
  private final @Nullable SelfSignedTls tls;
  private final TestCluster cluster;
  private final Agents agents;
  private final List<Host> hosts = new ArrayList<>();
  private final List<Long> agentPids = new ArrayList<>();
  private final Closer open = Closer.create();

  /**
   * @param store null for a directory
   */
  TransferSite(
      String name,
      String launcher,
      ClusterOptions options,
      @Nullable S3Server store,
      boolean secure)
      throws IOException {
    this.name = name;
    this.launcher = launcher;
    this.store = store;
    this.bucket = store == null ? "" : store.newBucket();
    ClusterOptions own =
        store == null
            ? options.withLastingLeaders().with("SCRUB_RATE", "0")
            : FleetBench.onS3(options, bucket, store.endpoint());
    own = secure ? own.withEncryption(new SelfSignedTls(options.directory(), "node")) : own;
    this.tls = secure ? new SelfSignedTls(options.directory(), "client") : null;
    this.cluster = TestCluster.start(own, Path.of(launcher));
    open.register(cluster::close);
    this.node = cluster.leader();
    this.agents = new Agents(cluster, options.directory().resolve("agents"), 1, launcher);
    open.register(agents::close);
  }

  /** Starts agents until there are so many. */
  void growTo(int count) throws IOException {
    while (hosts.size() < count) {
      Host host = agents.get(hosts.size());
      ChildProcess agent =
          agents.startReal(
              host,
              tls == null ? Encryption.NONE : tls,
              Map.of("PREPARE_AHEAD", "0", "SCRUB_RATE", "0"));
      open.register(agent::close);
      hosts.add(host);
      agentPids.add(agent.pid());
    }
  }

  List<Long> agentPids() {
    return agentPids;
  }

  String upload(String id, boolean direct) {
    return command("upload image --type disk-image --id " + id + (direct ? " --direct" : ""));
  }

  String download(String id, String file) {
    return command("download " + id + " --to " + file);
  }

  private String command(String words) {
    return "%s asset %s --timeout 10m --endpoint %s%s"
        .formatted(launcher, words, node.apiAddress(), tls == null ? "" : tls.commandOptions());
  }

  /** All agents fetch at once. Prints their answers, one in a line. */
  String fetch(String id) {
    return atOnce(
        hosts.stream()
            .map(host ->
                "curl -fsS -w '\\n' %s://%s/asset.v1.AssetManagerService/GetAsset -H Connect-Timeout-Ms:600000 --json '{\"ensureLocal\":true,\"id\":\"%s\"}'"
                    .formatted(
                        tls == null ? "http" : tls.curlOptions() + " https", host.apiAddress(), id))
            .toList());
  }

  /** Runs commands side by side, and fails if one of them does. */
  static String atOnce(List<String> commands) {
    return IntStream.range(0, commands.size())
            .mapToObj(i -> "(%s) & jobs[%d]=$!; ".formatted(commands.get(i), i))
            .collect(Collectors.joining())
        + "for job in ${jobs[@]}; do wait $job; done";
  }

  /** Compares an asset's object with the image, and frees its space in the bucket and the cache. */
  String checkAndDelete(String id) {
    if (store == null) {
      return "true";
    }
    String location =
        AssetManagerServiceGrpc.newBlockingStub(node.channel())
            .getAsset(GetAssetRequest.newBuilder().setId(id).build())
            .getAsset()
            .getLocation();
    String object = bucket + "/" + location;
    return "%s | cmp - image; %s; rm -f %s"
        .formatted(
            S3Tool.CURL.download(store.endpoint(), object, Path.of("-")),
            S3Tool.delete(store.endpoint(), object),
            cluster.cacheDirectory(node).resolve(location));
  }

  @Override
  public void close() throws IOException {
    open.close();
  }
}
