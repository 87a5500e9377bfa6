package dev.assetmanagerd.clustertests;

import static dev.assetmanagerd.clustertests.CacheProbe.CALL_MAX;
import static dev.assetmanagerd.clustertests.CacheProbe.localPath;
import static dev.assetmanagerd.clustertests.CacheProbe.onNfs;
import static dev.assetmanagerd.clustertests.CacheProbe.stub;
import static dev.assetmanagerd.clustertests.CacheProbe.upload;
import static dev.assetmanagerd.clustertests.network.Shell.succeeds;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.Sha256Sum;
import dev.assetmanagerd.clustertests.client.Uploads;
import dev.assetmanagerd.testsupport.S3Server;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Disk images keep their holes wherever a node puts them, and a crash leaves no half copy. */
@Tag("slow")
@Tag("operations")
@Timeout(180)
final class DiskImagesTest {
  private static final int MIB = 1 << 20;

  @RegisterExtension final Clusters clusters = new Clusters();
  @TempDir Path work;

  /** Each store has its blobs or cache on one file system, and VM directories on both. */
  @ParameterizedTest
  @CsvSource({"local, ext4, ext4", "nfs, xfs, ext4", "s3, xfs, xfs"})
  void imageTakesNoMoreSpaceThanItsSource(String store, String blobsOn, String cacheOn)
      throws Exception {
    Path source = work.resolve("source");
    Path content = Files.createDirectory(work.resolve("content"));
    Files.copy(new RandomContent(1, 17 * MIB).open(), content.resolve("data"));
    assumeTrue(
        succeeds("mkfs.ext4", "-q", "-d", content.toString(), source.toString(), "48M"),
        "needs mkfs.ext4");
    try {
      Path ext4 = mount("ext4");
      Path xfs = mount("xfs");
      Path blobs = Files.createDirectory(work.resolve(blobsOn).resolve("blobs"));
      String bucket = store.equals("s3") ? S3Server.shared().newBucket() : "";
      TestCluster cluster =
          clusters.start(
              1,
              options ->
                  withStore(options, store, blobs, bucket)
                      .with("CACHE_DIR", work.resolve(cacheOn).resolve("cache").toString())
                      .with("PREPARE_ROOTS", ext4.resolve("jails") + "," + xfs.resolve("jails")));
      Node node = cluster.leader();
      Asset asset;
      try (InputStream bytes = Files.newInputStream(source)) {
        asset =
            Uploads.overGrpc(
                node.channel(),
                UploadAssetMetadata.newBuilder()
                    .setId("image")
                    .setName("image")
                    .setType(AssetType.ASSET_TYPE_ROOTFS)
                    .build(),
                bytes,
                Duration.ofMinutes(2));
      }
      Path download = work.resolve(cacheOn).resolve("download");
      CommandResult ran =
          cluster.run(
              node,
              "asset",
              "download",
              "image",
              "--endpoint",
              node.apiAddress(),
              "--to",
              download.toString());
      assertThat(ran.exitCode()).as(ran.output()).isZero();

      List<Path> files = new ArrayList<>(List.of(download, Path.of(localPath(node, "image"))));
      files.add(prepare(node, ext4.resolve("jails/vm")));
      files.add(prepare(node, xfs.resolve("jails/vm")));
      if (!store.equals("s3")) {
        files.add(blobs.resolve(asset.getLocation()));
      }
      for (Path file : files) {
        assertThat(Files.mismatch(source, file)).as("first difference in %s", file).isEqualTo(-1);
        assertThat(blocks(file)).as("blocks of %s", file).isLessThan(blocks(source) * 105 / 100);
      }
    } finally {
      // Lazily, because the node has files open there until it is stopped.
      var _ = succeeds("umount", "-l", work + "/ext4", work + "/xfs");
    }
  }

  @Test
  void nextStartRemovesTheHalfCopyOfAKilledNode() throws Exception {
    assumeTrue(Files.getFileStore(work).type().equals("ext4"), "needs ext4");
    TestCluster cluster =
        clusters.start(1, options -> options.with("PREPARE_ROOTS", work.toString()));
    Node node = cluster.leader();
    RandomContent content = new RandomContent(2, 40 * MIB);
    var _ = upload(node, "image", content);
    Metadata many = new Metadata();
    many.put(Metadata.Key.of("assetmanager-ahead", Metadata.ASCII_STRING_MARSHALLER), "20");
    var unusedToo =
        stub(node)
            .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(many))
            .prepareAssets(request(work.resolve("vm-1")));
    await("a copy is being made")
        .atMost(CALL_MAX)
        .pollInterval(Duration.ofMillis(1))
        .until(() -> copies().stream().anyMatch(file -> file.toString().endsWith(".part")));

    cluster.kill(node);
    cluster.start(node);
    cluster.awaitReady();

    for (Path copy : copies()) {
      assertThat(copy.toString()).doesNotEndWith(".part");
      assertThat(Sha256Sum.of(copy)).isEqualTo(content.sha256());
    }
    assertThat(Sha256Sum.of(prepare(node, work.resolve("vm-2")))).isEqualTo(content.sha256());
  }

  private List<Path> copies() throws IOException {
    try (Stream<Path> files = Files.list(work.resolve(".assetmanagerd-copies-0"))) {
      return files.filter(file -> !file.endsWith("lock")).toList();
    }
  }

  private static ClusterOptions withStore(
      ClusterOptions options, String store, Path blobs, String bucket) {
    return switch (store) {
      case "local" -> options.with("LOCAL_STORAGE_PATH", blobs.toString());
      case "nfs" -> onNfs(options).with("NFS_PATH", blobs.toString());
      default -> options.withBucket(S3Server.shared().endpoint(), bucket);
    };
  }

  private Path mount(String type) throws Exception {
    String image = work.resolve(type + ".img").toString();
    Path directory = Files.createDirectory(work.resolve(type));
    assumeTrue(
        succeeds("truncate", "-s", "350M", image)
            && succeeds("mkfs." + type, "-q", image)
            && succeeds("mount", "-o", "loop", image, directory.toString()),
        "needs root and mkfs." + type);
    return directory;
  }

  private static Path prepare(Node node, Path vm) {
    return Path.of(stub(node).prepareAssets(request(vm)).getAssetPathsOrThrow("image"));
  }

  private static PrepareAssetsRequest request(Path vm) {
    return PrepareAssetsRequest.newBuilder()
        .addAssetIds("image")
        .setTargetPath(vm.toString())
        .build();
  }

  private static long blocks(Path file) throws IOException {
    Process stat = new ProcessBuilder("stat", "-c", "%b", file.toString()).start();
    return Long.parseLong(new String(stat.getInputStream().readAllBytes(), UTF_8).strip());
  }
}
