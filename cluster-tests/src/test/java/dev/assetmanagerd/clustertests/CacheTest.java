package dev.assetmanagerd.clustertests;

import static dev.assetmanagerd.clustertests.CacheProbe.CALL_MAX;
import static dev.assetmanagerd.clustertests.CacheProbe.corrupt;
import static dev.assetmanagerd.clustertests.CacheProbe.localPath;
import static dev.assetmanagerd.clustertests.CacheProbe.metric;
import static dev.assetmanagerd.clustertests.CacheProbe.onNfs;
import static dev.assetmanagerd.clustertests.CacheProbe.received;
import static dev.assetmanagerd.clustertests.CacheProbe.stub;
import static dev.assetmanagerd.clustertests.CacheProbe.upload;
import static dev.assetmanagerd.clustertests.network.Shell.succeeds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.Sha256Sum;
import dev.assetmanagerd.testsupport.FaultProxy;
import dev.assetmanagerd.testsupport.S3Server;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Nodes with a remote store download each blob to their host once, and keep the cache within its
 * limit.
 */
@Tag("slow")
@Tag("operations")
@Timeout(180)
final class CacheTest {
  private static final int MIB = 1 << 20;
  private static final int CALLERS = 100;
  private static final long SIZE = 20 * MIB;
  private static final long RANGE = 4 * MIB;
  private static final Pattern KEY = Pattern.compile("<Key>([^<]*)</Key>");

  @RegisterExtension final Clusters clusters = new Clusters();
  @TempDir Path work;

  @Test
  void oneDownloadFromNfsServesAllCallersAndNodes() throws Exception {
    oneDownloadServesAll(clusters.start(3, CacheProbe::onNfs), "nfs");
  }

  @Test
  void oneDownloadFromS3ServesAllCallersAndNodes() throws Exception {
    S3Server server = S3Server.shared();
    String bucket = server.newBucket();
    try (FaultProxy counting = FaultProxy.start(server.endpoint())) {
      TestCluster cluster =
          clusters.start(
              3,
              options ->
                  options.withBucket(counting.endpoint(), bucket).with("S3_PREFIX", "vm/assets"));
      Asset asset = oneDownloadServesAll(cluster, "s3");

      assertThat(counting.count("GET", "/" + asset.getLocation()))
          .as("ranges of the object asked for, each of which it has once")
          .isEqualTo((SIZE + RANGE - 1) / RANGE);
      assertThat(asset.getBackend()).isEqualTo(StorageBackend.STORAGE_BACKEND_S3);
      assertThat(keys(server, bucket))
          .containsExactly(
              "vm/assets/.indexes/" + asset.getChecksum(), "vm/assets/" + asset.getLocation());

      var _ =
          stub(cluster.follower())
              .deleteAsset(DeleteAssetRequest.newBuilder().setId(asset.getId()).build());
      await("the bucket is empty")
          .atMost(CALL_MAX)
          .untilAsserted(() -> assertThat(keys(server, bucket)).isEmpty());
      cluster.assertReplicasEqual();
    }
  }

  /** Returns all keys in the bucket but the marker, read without the product. */
  private static List<String> keys(S3Server server, String bucket) throws Exception {
    URI list = server.endpoint().resolve("/" + bucket + "?list-type=2");
    String answer =
        HttpClient.newHttpClient()
            .send(HttpRequest.newBuilder(list).build(), HttpResponse.BodyHandlers.ofString())
            .body();
    return KEY.matcher(answer)
        .results()
        .map(key -> key.group(1))
        .filter(key -> !key.contains("/.notes/"))
        .toList();
  }

  @Test
  void withoutPeersEveryNodeDownloadsFromTheStore() throws Exception {
    TestCluster cluster = clusters.start(2, options -> onNfs(options).with("CACHE_PEERS", "false"));
    RandomContent content = new RandomContent(2, MIB);
    Asset asset = upload(cluster.leader(), "image", content);

    for (Node node : cluster.nodes()) {
      assertThat(Sha256Sum.of(Path.of(localPath(node, asset.getId())))).isEqualTo(content.sha256());
      assertThat(received(node, "nfs")).isEqualTo(content.size());
      assertThat(received(node, "peer")).isZero();
    }
  }

  @CanIgnoreReturnValue
  private static Asset oneDownloadServesAll(TestCluster cluster, String store) throws Exception {
    Node node = cluster.follower();
    RandomContent content = new RandomContent(1, SIZE);
    Asset asset = upload(cluster.leader(), "image", content);

    Path file = Path.of(onlyElement(askAtOnce(node, asset.getId())));
    assertThat(Sha256Sum.of(file)).isEqualTo(content.sha256());
    assertThat(file).startsWith(node.dataDirectory().resolveSibling("cache"));
    assertThat(metric(node, "assetmanager_cache_fetches_total")).isEqualTo(1);
    assertThat(received(node, store)).isEqualTo(content.size());

    // The store is not read again, because the other nodes copy from the first one.
    for (Node other : cluster.nodes()) {
      Path copy = Path.of(localPath(other, asset.getId()));
      assertThat(Sha256Sum.of(copy)).isEqualTo(content.sha256());
      assertThat(received(other, "peer")).isEqualTo(other == node ? 0L : content.size());
      assertThat(received(other, store)).isEqualTo(other == node ? content.size() : 0L);
    }

    corrupt(file);
    assertThat(localPath(node, asset.getId())).isEqualTo(file.toString());
    assertThat(Sha256Sum.of(file)).isEqualTo(content.sha256());
    assertThat(metric(node, "assetmanager_cache_corrupt_total")).isEqualTo(1);
    assertThat(metric(node, "assetmanager_cache_fetches_total")).isEqualTo(2);
    return asset;
  }

  @Test
  void fullCacheDiskIsReportedAndRecoversWhenSpaceIsFree() throws Exception {
    Path disk = Files.createDirectory(work.resolve("disk"));
    assumeTrue(
        succeeds("mount", "-t", "tmpfs", "-o", "size=24m", "none", disk.toString()),
        "needs root, to mount");
    try {
      TestCluster cluster =
          clusters.start(
              1, options -> onNfs(options).with("CACHE_DIR", disk.resolve("c").toString()));
      Node node = cluster.leader();
      List<RandomContent> contents = new ArrayList<>();
      for (int i = 0; i < 3; i++) {
        contents.add(new RandomContent(10 + i, 10 * MIB));
        var _ = upload(node, "image-" + i, contents.get(i));
      }
      String lease = acquire(node, "image-0");
      var unusedLease = acquire(node, "image-1");
      for (int i = 0; i < 2; i++) {
        assertThat(Sha256Sum.of(Path.of(localPath(node, "image-" + i))))
            .isEqualTo(contents.get(i).sha256());
      }
      List<String> before = filesBelow(disk);

      StatusRuntimeException failure =
          catchThrowableOfType(StatusRuntimeException.class, () -> localPath(node, "image-2"));
      assertThat(failure.getStatus().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
      assertThat(failure).hasMessageContaining("the disk of the cache has no space left");
      assertThat(filesBelow(disk)).as("after a fetch that did not fit").isEqualTo(before);

      Path jail = cluster.jailerDirectory().resolve("vm");
      failure =
          catchThrowableOfType(StatusRuntimeException.class, () -> prepare(node, jail, "image-2"));
      assertThat(failure.getStatus().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
      assertThat(failure).hasMessageContaining("the disk of the cache has no space left");
      assertThat(filesBelow(disk)).as("after a Prepare that did not fit").isEqualTo(before);
      assertThat(jail).doesNotExist();

      var unusedRelease =
          stub(node).releaseAsset(ReleaseAssetRequest.newBuilder().setLeaseId(lease).build());
      assertThat(Sha256Sum.of(Path.of(localPath(node, "image-2"))))
          .isEqualTo(contents.get(2).sha256());
      assertThat(metric(node, "assetmanager_cache_evictions_total")).isEqualTo(1);
      assertThat(Sha256Sum.of(prepare(node, jail, "image-2"))).isEqualTo(contents.get(2).sha256());
    } finally {
      // Lazily, because the node still has files open there until it is stopped below.
      assertThat(succeeds("umount", "-l", disk.toString())).as("unmounting").isTrue();
    }
  }

  /** Returns the distinct answers. */
  private static List<String> askAtOnce(Node node, String id) throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(CALLERS);
    try {
      List<Future<String>> calls = new ArrayList<>();
      for (int i = 0; i < CALLERS; i++) {
        calls.add(threads.submit(() -> localPath(node, id)));
      }
      List<String> paths = new ArrayList<>();
      for (Future<String> call : calls) {
        paths.add(call.get(CALL_MAX.toSeconds(), TimeUnit.SECONDS));
      }
      return paths.stream().distinct().toList();
    } finally {
      threads.shutdownNow();
    }
  }

  private static String onlyElement(List<String> paths) {
    assertThat(paths).hasSize(1);
    return paths.getFirst();
  }

  private static Path prepare(Node node, Path jail, String id) {
    return Path.of(
        stub(node)
            .prepareAssets(
                PrepareAssetsRequest.newBuilder()
                    .addAssetIds(id)
                    .setTargetPath(jail.toString())
                    .setPreparedFor("vm")
                    .build())
            .getAssetPathsOrThrow(id));
  }

  private static String acquire(Node node, String id) {
    return stub(node)
        .acquireAsset(
            AcquireAssetRequest.newBuilder().setAssetId(id).setAcquiredBy("vm-" + id).build())
        .getLeaseId();
  }

  private static List<String> filesBelow(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      return files
          .filter(file -> !file.endsWith("index"))
          .map(file -> directory.relativize(file).toString())
          .sorted()
          .toList();
    }
  }
}
