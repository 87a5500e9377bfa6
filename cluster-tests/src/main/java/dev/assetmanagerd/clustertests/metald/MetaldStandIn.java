package dev.assetmanagerd.clustertests.metald;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.Hashing;
import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.AcquireAssetResponse;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.BuildOptions;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsResponse;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.api.v1.QueryAssetsResponse;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/**
 * Makes the calls that metald makes for a VM, each of them once. metald {@linkplain #create
 * creates} a VM, {@linkplain Guest boots} it, and only then {@linkplain #lease leases} its assets.
 * As thread-safe as its transport.
 */
public final class MetaldStandIn {
  /** Precedes the method in the path of each call. */
  public static final String SERVICE = "/deploy.assetmanagerd.v1.AssetManagerService/";

  /** The tenant and the customer of all VMs. */
  public static final String TENANT = "acme";

  private static final int PAGE_SIZE = 1000;
  private static final int BUILD_TIMEOUT_SECONDS = 1800;
  private static final Duration LEASE_TTL = Duration.ofDays(1);

  /** Sends one call, and returns the body of its answer. */
  public interface Transport {
    ByteString call(String method, Message request) throws IOException;
  }

  /**
   * A created VM.
   *
   * @param files by asset id, in the order of the request
   */
  public record Vm(String id, Path root, Map<String, Path> files) {}

  private final Transport transport;
  private final Path jails;

  public MetaldStandIn(Transport transport, Path jails) {
    this.transport = transport;
    this.jails = jails;
  }

  /** Makes the calls of CreateVm, which wait for a build if the image is missing. */
  public Vm create(String image) throws IOException {
    probe();
    return prepare(List.of(findKernel(), findImage(image)));
  }

  /** If this call fails, metald boots its static files instead. */
  private void probe() throws IOException {
    QueryAssetsRequest request =
        QueryAssetsRequest.newBuilder()
            .setType(AssetType.ASSET_TYPE_KERNEL)
            .setStatus(AssetStatus.ASSET_STATUS_AVAILABLE)
            .setPageSize(PAGE_SIZE)
            .build();
    var _ = transport.call("QueryAssets", request);
  }

  /** Returns the id of the kernel that a new VM gets. */
  public String findKernel() throws IOException {
    return firstMatch(AssetType.ASSET_TYPE_KERNEL, Map.of());
  }

  /** Returns the id of the root file system that a new VM of this container image gets. */
  public String findImage(String image) throws IOException {
    return firstMatch(AssetType.ASSET_TYPE_ROOTFS, Map.of("docker_image", image));
  }

  /** The query has no status, and every build of an image suggests the same id. */
  private String firstMatch(AssetType type, Map<String, String> labels) throws IOException {
    String digits = Hashing.sha256().hashString(type + " " + labels, UTF_8).toString();
    QueryAssetsRequest request =
        QueryAssetsRequest.newBuilder()
            .setType(type)
            .putAllLabelSelector(labels)
            .setPageSize(PAGE_SIZE)
            .setBuildOptions(
                BuildOptions.newBuilder()
                    .setEnableAutoBuild(true)
                    .setWaitForCompletion(true)
                    .setBuildTimeoutSeconds(BUILD_TIMEOUT_SECONDS)
                    .setSuggestedAssetId(TENANT) // the field in which metald sends its tenant
                    .setMetaldAssetId("asset-" + digits.substring(0, 16))
                    .putAllBuildLabels(labels))
            .build();
    var answer = QueryAssetsResponse.parseFrom(transport.call("QueryAssets", request));
    return answer.getAssetsList().stream()
        .filter(asset -> asset.getType() == type)
        .filter(asset -> asset.getLabelsMap().entrySet().containsAll(labels.entrySet()))
        .map(Asset::getId)
        .findFirst()
        .orElseThrow(() -> new IOException("no %s with %s in: %s".formatted(type, labels, answer)));
  }

  /** Makes the directory of a new VM, and has these assets placed in it. */
  public Vm prepare(List<String> ids) throws IOException {
    String vm = "vm-" + UUID.randomUUID();
    Path root = Files.createDirectories(directoryOf(vm).resolve("root"));
    PrepareAssetsRequest request =
        PrepareAssetsRequest.newBuilder()
            .addAllAssetIds(ids)
            .setTargetPath(root.toString())
            .setPreparedFor(vm)
            .build();
    var answer = PrepareAssetsResponse.parseFrom(transport.call("PrepareAssets", request));
    Map<String, Path> files = new LinkedHashMap<>();
    ids.forEach(id -> files.put(id, Path.of(answer.getAssetPathsOrThrow(id))));
    return new Vm(vm, root, files);
  }

  /** Leases each of the VM's assets, and returns the ids of the leases. */
  public List<String> lease(Vm vm) throws IOException {
    List<String> leases = new ArrayList<>();
    for (String id : vm.files().keySet()) {
      leases.add(acquire(vm.id(), id));
    }
    return leases;
  }

  /** Leases one asset for a day. metald never renews a lease. */
  public String acquire(String vm, String id) throws IOException {
    AcquireAssetRequest request =
        AcquireAssetRequest.newBuilder()
            .setAssetId(id)
            .setAcquiredBy(vm)
            .setTtlSeconds(LEASE_TTL.toSeconds())
            .build();
    return AcquireAssetResponse.parseFrom(transport.call("AcquireAsset", request)).getLeaseId();
  }

  /** Removes the VM's directory, and then releases these leases. */
  public void delete(Vm vm, List<String> leases) throws IOException {
    MoreFiles.deleteRecursively(directoryOf(vm.id()), RecursiveDeleteOption.ALLOW_INSECURE);
    for (String lease : leases) {
      release(lease);
    }
  }

  public void release(String lease) throws IOException {
    var _ =
        transport.call("ReleaseAsset", ReleaseAssetRequest.newBuilder().setLeaseId(lease).build());
  }

  private Path directoryOf(String vm) {
    return jails.resolve("firecracker").resolve(vm);
  }
}
