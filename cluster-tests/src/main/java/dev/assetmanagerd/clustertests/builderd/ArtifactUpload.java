package dev.assetmanagerd.clustertests.builderd;

import com.google.common.io.ByteSource;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.clustertests.builderd.v1.Behaviour;
import dev.assetmanagerd.clustertests.client.CallFailedException;
import dev.assetmanagerd.clustertests.client.Uploads;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;

/** Makes the uploads of builderd, which have its own labels only, and no container metadata. */
final class ArtifactUpload {
  private static final Duration ATTEMPT_MAX = Duration.ofSeconds(20);
  private static final Duration ALL_MAX = Duration.ofMinutes(2);
  private static final int SAMPLE_BYTES = 4096;
  private static final Duration PAUSE = Duration.ofMillis(500);

  private final Behaviour behaviour;
  private final HttpClient http =
      HttpClient.newBuilder()
          .version(HttpClient.Version.HTTP_1_1)
          .connectTimeout(Duration.ofSeconds(2))
          .build();
  private int failures;

  ArtifactUpload(Behaviour behaviour) {
    this.behaviour = behaviour;
  }

  /** Uploads the image, and then any kernel. Returns whether the image was accepted. */
  boolean once(StandInBuild build) {
    boolean accepted = image(build);
    if (behaviour.getBundlesKernel()) {
      String id = build.id() + "-kernel";
      var kernel = metadata(AssetType.ASSET_TYPE_KERNEL, "alpine-kernel", id);
      var _ =
          attempt(
              kernel.putLabels("kernel_type", "bundled"), StandInBuild.random(id, SAMPLE_BYTES));
    }
    return accepted;
  }

  /** Tries the nodes in turn for two minutes, and returns when one has accepted the image. */
  void untilAccepted(StandInBuild build) {
    Awaitility.await("upload of " + build.id())
        .atMost(ALL_MAX)
        .pollDelay(Duration.ZERO)
        .pollInterval(PAUSE)
        .until(() -> image(build));
  }

  /** The samples have no ids, and cannot boot. */
  void samples() {
    Map.of(AssetType.ASSET_TYPE_KERNEL, "vmlinux", AssetType.ASSET_TYPE_ROOTFS, "rootfs.ext4")
        .forEach((type, name) -> {
          var sample =
              metadata(type, name, "base-assets")
                  .putLabels("architecture", "x86_64")
                  .putLabels("source", "firecracker-quickstart");
          var _ = attempt(sample, StandInBuild.random(name, SAMPLE_BYTES));
        });
  }

  private boolean image(StandInBuild build) {
    UploadAssetMetadata.Builder metadata =
        metadata(AssetType.ASSET_TYPE_ROOTFS, build.id() + ".ext4", build.id())
            .putLabels("source_type", "docker")
            .putLabels("docker_image", build.image())
            .setSourceImage(build.image());
    if (!behaviour.getIgnoresSuggestedIds()) {
      metadata.setId(build.config().getSuggestedAssetId());
    }
    return attempt(metadata, build.artifact());
  }

  private static UploadAssetMetadata.Builder metadata(AssetType type, String name, String buildId) {
    return UploadAssetMetadata.newBuilder()
        .setName(name)
        .setType(type)
        .putLabels("build_id", buildId)
        .putLabels("created_by", "builderd")
        .setCreatedBy("builderd")
        .setBuildId(buildId);
  }

  private boolean attempt(UploadAssetMetadata.Builder upload, ByteSource artifact) {
    List<String> nodes = behaviour.getUploadToList();
    String node = nodes.get(failures % nodes.size());
    try (InputStream content = artifact.openStream()) {
      UploadAssetMetadata metadata = upload.setSizeBytes(artifact.size()).build();
      if (behaviour.getUploadsOverGrpc()) {
        overGrpc(node, metadata, content);
      } else {
        URI uri =
            URI.create(
                "http://" + node + "/deploy.assetmanagerd.v1.AssetManagerService/UploadAsset");
        Uploads.overConnect(http, uri, metadata, content, ATTEMPT_MAX);
      }
      return true;
    } catch (CallFailedException e) {
      System.err.println("upload to " + node + ": " + e);
      failures++;
      return false;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void overGrpc(String node, UploadAssetMetadata metadata, InputStream content)
      throws CallFailedException {
    ManagedChannel channel = NettyChannelBuilder.forTarget(node).usePlaintext().build();
    try {
      Uploads.overGrpc(channel, metadata, content, ATTEMPT_MAX);
    } finally {
      channel.shutdownNow();
    }
  }
}
