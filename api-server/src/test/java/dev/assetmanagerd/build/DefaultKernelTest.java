package dev.assetmanagerd.build;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.LeaderAssetRegistrar;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.asset.request.ImageCheckMode;
import dev.assetmanagerd.call.LocalRegistry;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.TestContext;
import dev.assetmanagerd.host.files.RemoteAssetSources;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.image.KernelImageTest;
import dev.assetmanagerd.leader.JobSteps;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.raft.base.ClusterUnavailableException;
import dev.assetmanagerd.storage.blob.SharedDirectoryBlobStore;
import io.grpc.Deadline;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DefaultKernelTest {
  @TempDir Path directory;
  private LocalRegistry registry;
  private SharedDirectoryBlobStore blobs;
  private LeaderAssetRegistrar registrar;
  private TestContext kernel;

  @BeforeEach
  void start() throws Exception {
    registry = new LocalRegistry(directory.resolve("registry.db"));
    blobs = SharedDirectoryBlobStore.open(directory.resolve("blobs"), "n1");
    registrar =
        new LeaderAssetRegistrar(
            new RegistryAccess(registry, Duration.ofSeconds(10), Runnable::run),
            blobs,
            RemoteAssetSources.none(),
            SignatureCheck.none(),
            new AssetSettings(
                StorageBackend.STORAGE_BACKEND_LOCAL,
                10L << 30,
                Duration.ofMinutes(30),
                ImageCheckMode.WARN));
    kernel = startJob();
  }

  @AfterEach
  void stop() {
    kernel.close();
    registry.close();
  }

  private TestContext startJob() {
    TestContext context = new TestContext(registry);
    DefaultKernel.start(context.node, blobs, registrar, "vmlinux");
    return context;
  }

  private byte[] plantKernel() throws IOException {
    byte[] image = KernelImageTest.elf(62, 50_000);
    byte[] banner = "Linux version 5.10.204 (x)".getBytes(StandardCharsets.UTF_8);
    System.arraycopy(banner, 0, image, 9_000, banner.length);
    Files.write(directory.resolve("blobs").resolve("vmlinux"), image);
    return image;
  }

  private Optional<Asset> registered() {
    return registry.query(view -> view.asset(DefaultKernel.ASSET_ID));
  }

  @Test
  void theKernelIsRegisteredOnceAcrossLeaders() throws IOException {
    byte[] image = plantKernel();
    kernel.leader.onLeaderReady(1);
    await().until(() -> registered().isPresent());

    Asset asset = registered().orElseThrow();
    assertThat(asset.getType()).isEqualTo(AssetType.ASSET_TYPE_KERNEL);
    assertThat(asset.getName()).isEqualTo("vmlinux");
    assertThat(asset.getLocation()).isEqualTo("vmlinux");
    assertThat(asset.getBackend()).isEqualTo(StorageBackend.STORAGE_BACKEND_LOCAL);
    assertThat(asset.getSizeBytes()).isEqualTo(image.length);
    assertThat(asset.getCreatedBy()).isEqualTo("assetmanagerd");
    assertThat(asset.getLabelsMap())
        .isEqualTo(Map.of("arch", "x86_64", "version", "5.10.204", "default", "true"));

    kernel.leader.onLeadershipLost();
    kernel.leader.onLeaderReady(1);
    try (TestContext other = startJob()) {
      other.leader.onLeaderReady(1);
      JobSteps.runAll(other.leader);
    }
    assertThat(registry.countApplied(Command.KindCase.REGISTER_ASSET)).isEqualTo(1);
  }

  @Test
  void deletedKernelStaysDeletedUntilItsPathHasAnotherFile() throws IOException {
    plantKernel();
    kernel.leader.onLeaderReady(1);
    await().until(() -> registered().isPresent());
    MarkDeleting.Builder delete =
        MarkDeleting.newBuilder()
            .addAssetIds(DefaultKernel.ASSET_ID)
            .setReason(MarkDeleting.Reason.REASON_REQUESTED)
            .setUndeleteMillis(60_000);
    registry
        .propose(
            Command.newBuilder().setMarkDeleting(delete).build(),
            Deadline.after(5, TimeUnit.SECONDS))
        .join();

    kernel.leader.onLeaderReady(1);

    JobSteps.runAll(kernel.leader);
    assertThat(registered()).isEmpty();

    Files.write(directory.resolve("blobs").resolve("vmlinux"), KernelImageTest.elf(62, 60_000));
    kernel.leader.onLeaderReady(1);
    await().until(() -> registered().isPresent());
  }

  @Test
  void nothingIsRegisteredIfAKernelExists() throws Exception {
    plantKernel();
    registrar.register(
        Asset.newBuilder()
            .setId("chosen")
            .setName("k")
            .setType(AssetType.ASSET_TYPE_KERNEL)
            .setLocation("vmlinux")
            .build(),
        ByteString.EMPTY,
        1);

    kernel.leader.onLeaderReady(1);

    JobSteps.runAll(kernel.leader);
    assertThat(registered()).isEmpty();
  }

  @Test
  void filesThatAreNotKernelsAreNotRegistered() throws IOException {
    Files.writeString(directory.resolve("blobs").resolve("vmlinux"), "not a kernel");

    kernel.leader.onLeaderReady(1);

    JobSteps.runAll(kernel.leader);
    assertThat(registry.applied()).isEqualTo(List.of());
  }

  @Test
  void formerLeadersRegisterNothing() throws IOException {
    plantKernel();

    kernel.leader.onLeaderReady(7); // not the present term, which is 1

    JobSteps.runAll(kernel.leader);
    assertThat(registered()).isEmpty();
  }

  @Test
  void registeringIsRetriedWhileTheClusterIsUnavailable() throws IOException {
    plantKernel();
    registry.failWith(
        new ClusterUnavailableException(
            ClusterUnavailableException.Reason.NO_LEADER, false, "no leader"));
    kernel.leader.onLeaderReady(1);
    JobSteps.runAll(kernel.leader);
    registry.failWith(null);

    await().atMost(Duration.ofSeconds(60)).until(() -> registered().isPresent());
  }
}
