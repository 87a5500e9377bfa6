package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.io.MoreFiles;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.AcquireAssetResponse;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.BuildOptions;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.GetAssetResponse;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsResponse;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.api.v1.QueryAssetsResponse;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.api.v1.ReleaseAssetResponse;
import java.io.IOException;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.net.URLConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** The calls with which rehearsals and warm-ups make the JVM load and compile its code. */
final class RehearsedCalls {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final String SERVICE = "/deploy.assetmanagerd.v1.AssetManagerService/";

  private RehearsedCalls() {}

  /** Makes the calls that a VM waits for, as metald does. */
  static void startPath(int port, boolean json, String image, Path jail) throws IOException {
    BuildOptions.Builder build =
        BuildOptions.newBuilder().setEnableAutoBuild(true).setWaitForCompletion(true);
    for (QueryAssetsRequest.Builder query :
        List.of(
            QueryAssetsRequest.newBuilder().setType(AssetType.ASSET_TYPE_KERNEL),
            QueryAssetsRequest.newBuilder()
                .setType(AssetType.ASSET_TYPE_ROOTFS)
                .putLabelSelector("docker_image", "a"))) {
      call(
          port,
          json,
          "QueryAssets",
          query.setBuildOptions(build),
          QueryAssetsResponse.newBuilder());
    }
    call(
        port,
        json,
        "PrepareAssets",
        PrepareAssetsRequest.newBuilder()
            .addAssetIds("k")
            .addAssetIds(image)
            .setTargetPath(Files.createDirectories(jail.resolve("root")).toString())
            .setPreparedFor("vm"),
        PrepareAssetsResponse.newBuilder());
    MoreFiles.deleteRecursively(jail);
  }

  static void frequentCalls(int port, boolean json) throws IOException {
    AcquireAssetResponse.Builder lease = AcquireAssetResponse.newBuilder();
    call(
        port,
        json,
        "AcquireAsset",
        AcquireAssetRequest.newBuilder().setAssetId("a").setAcquiredBy("vm").setTtlSeconds(60),
        lease);
    call(
        port,
        json,
        "ReleaseAsset",
        ReleaseAssetRequest.newBuilder().setLeaseId(lease.getLeaseId()),
        ReleaseAssetResponse.newBuilder());
    call(
        port,
        json,
        "GetAsset",
        GetAssetRequest.newBuilder().setId("a"),
        GetAssetResponse.newBuilder());
  }

  static void call(
      int port, boolean json, String method, Message.Builder request, Message.Builder response)
      throws IOException {
    URLConnection call = open(port, SERVICE + method);
    call.setRequestProperty("content-type", json ? "application/json" : "application/proto");
    call.setDoOutput(true);
    if (json) {
      call.getOutputStream().write(JsonFormat.printer().print(request).getBytes(UTF_8));
      JsonFormat.parser().merge(new String(read(call), UTF_8), response);
    } else {
      request.build().writeTo(call.getOutputStream());
      response.mergeFrom(read(call));
    }
  }

  static URLConnection open(int port, String path) throws IOException {
    URLConnection call =
        URI.create("http://127.0.0.1:" + port + path).toURL().openConnection(Proxy.NO_PROXY);
    call.setReadTimeout((int) TIMEOUT.toMillis());
    return call;
  }

  static byte[] read(URLConnection call) throws IOException {
    try (InputStream body = call.getInputStream()) {
      return body.readAllBytes();
    }
  }
}
