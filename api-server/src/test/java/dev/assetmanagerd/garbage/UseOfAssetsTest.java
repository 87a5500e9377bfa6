package dev.assetmanagerd.garbage;

import static dev.assetmanagerd.server.node.ServiceFixture.kernel;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.call.LocalRegistry;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RecordDirectories;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import dev.assetmanagerd.prefetch.v1.RetireHostRequest;
import dev.assetmanagerd.server.node.ServiceFixture;
import dev.assetmanagerd.transfer.v1.DownloadAssetRequest;
import dev.assetmanagerd.transfer.v1.TransferServiceGrpc;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What counts as use: prepared directories do, and a look does not. */
class UseOfAssetsTest {
  @TempDir Path directory;
  @AutoClose private CollectedCluster cluster;

  @BeforeEach
  void start() {
    cluster = new CollectedCluster(directory);
  }

  @Test
  void directoryKeepsItsImageUntilAFullAgeAfterItsEnd() throws IOException {
    cluster.images(Map.of(), "image");
    Path vm = prepare("image", "vm");

    for (int week = 0; week < 3; week++) {
      report();
      cluster.passDays(7);
      assertThat(cluster.collect()).isEmpty();
    }
    assertThat(cluster.delete("image").getMessage()).contains("host n1 has a directory");
    DurableFiles.deleteRecursively(vm);
    report();
    cluster.passDays(6);
    assertThat(cluster.collect()).isEmpty();
    cluster.passDays(2);
    assertThat(cluster.collect()).containsExactly("image");
  }

  @Test
  void pathThatIsUsedAgainAtOnceKeepsOnlyWhatItsNewDirectoryGot() throws IOException {
    cluster.images(Map.of(), "image");
    for (String id : List.of("earlier", "later")) {
      cluster.upload(kernel(id).setId(id).setType(AssetType.ASSET_TYPE_DISK_IMAGE));
    }

    DurableFiles.deleteRecursively(prepare("earlier", "slot"));
    prepare("later", "slot");
    prepare("image", "slot");
    report();
    cluster.set("name: 'short' max_age_seconds: 60");
    cluster.passDays(1);

    assertThat(cluster.collect()).containsExactly("earlier");
  }

  @Test
  void directoryWinsOverARuleUntilItsHostHasBeenSilentForNinetyDays() {
    cluster.images(Map.of(), "image");
    cluster.set("name: 'short' max_age_seconds: 60");
    prepare("image", "vm");
    report();

    cluster.passDays(90);
    assertThat(cluster.collect()).isEmpty();
    assertThat(cluster.explain("image").toString()).contains("host retire n1");
    cluster.passDays(1);
    assertThat(cluster.collect()).containsExactly("image");
  }

  @ParameterizedTest
  @ValueSource(strings = {"missing", "outdated"})
  void whatAListDoesNotKnowStaysUntilItsHostIsRetired(String damage) throws IOException {
    Path list = list();
    cluster.images(Map.of(), "known", "unknown");
    prepare("known", "first");
    report();
    byte[] outdated = Files.readAllBytes(list);
    prepare("unknown", "second");
    report();

    cluster.close();
    Files.delete(list);
    if (damage.equals("outdated")) {
      Files.write(list, outdated);
    }
    cluster = new CollectedCluster(directory);
    DurableFiles.deleteRecursively(prepare("known", "third"));
    report();
    cluster.passDays(30);
    assertThat(cluster.collect()).isEmpty();

    var hosts = PrefetchServiceGrpc.newBlockingStub(cluster.service.channel());
    var retire = RetireHostRequest.newBuilder().setHostId("n1");
    assertThatThrownBy(() -> hosts.retireHost(retire.build())).hasMessageContaining("--force");
    assertThat(hosts.retireHost(retire.setForce(true).build()).getAssetCount()).isEqualTo(2);
    assertThat(cluster.collect()).isEmpty();
    report();
    cluster.passDays(8);
    assertThat(cluster.collect()).contains("unknown").hasSize(damage.equals("outdated") ? 1 : 2);
  }

  @Test
  void hostThatIsAwayDuringTheUpgradeGetsNinetyDaysAndStillEndsItsDirectories() throws IOException {
    cluster.images(Map.of(), "away", "ended");
    Files.writeString(list(), "ended\tdisk\t/gone\n\tmissing\t/gone\n");
    recordAsLastRelease(host("spiffe://a/b away").addAddedAssetIds("away"));
    recordAsLastRelease(host(" n1").addAddedAssetIds("ended"));
    cluster.close();
    cluster = new CollectedCluster(directory);

    cluster.service.module.scheduler().runNow("former-directories");
    report();
    cluster.passDays(90);
    assertThat(cluster.collect()).containsExactly("ended");
    cluster.service.module.scheduler().runNow("former-directories");
    cluster.passDays(1);
    assertThat(cluster.collect()).containsExactly("away");
  }

  @Test
  void nodeThatIsDowngradedWithoutItsListEndsNothing() throws IOException {
    cluster.images(Map.of(), "image");
    Files.writeString(list(), "image\tdisk\t" + directory + "\n");
    recordAsLastRelease(host(" n1").addAddedAssetIds("image"));
    cluster.close();
    cluster = new CollectedCluster(directory);
    report();

    recordAsLastRelease(host(" n1").addRemovedAssetIds("image"));
    cluster.passDays(90);
    assertThat(cluster.collect()).isEmpty();
  }

  private Path list() throws IOException {
    return Files.createDirectories(directory.resolve("node-data")).resolve("prepared");
  }

  private static RecordDirectories.Host.Builder host(String key) {
    return RecordDirectories.Host.newBuilder().setHost(key);
  }

  private void recordAsLastRelease(RecordDirectories.Host.Builder host) {
    Command.Builder command = Command.newBuilder();
    long ttlMillis = Duration.ofDays(8).toMillis();
    command.getRecordDirectoriesBuilder().addHosts(host).setTtlMillis(ttlMillis);
    Deadline deadline = Deadline.after(1, TimeUnit.MINUTES);
    var _ = cluster.service.registry.propose(command.build(), deadline).join();
  }

  @Test
  void twoThousandDirectoriesUnderAHundredRulesNeedOneWrite() {
    cluster.upload(kernel("linux").setId("linux"));
    for (int i = 0; i < 100; i++) {
      cluster.set("name: 'r%d' keep: 1".formatted(i));
    }
    LocalRegistry registry = cluster.service.registry;
    int before = registry.applied().size();

    for (int vm = 0; vm < 2000; vm++) {
      prepare("linux", "vm" + vm);
      if (vm % 100 == 0) {
        report();
      }
    }

    assertThat(registry.applied().stream().skip(before).map(Command::getKindCase))
        .containsExactly(Command.KindCase.RECORD_DIRECTORIES);
  }

  @Test
  void lookAndCheckAreNoUse() {
    cluster.images(Map.of(), "looked", "checked", "got");
    cluster.passDays(8);
    var get = GetAssetRequest.newBuilder();

    cluster
        .service
        .stubWithHeader("assetmanager-use", "false")
        .getAsset(get.setId("looked").build());
    cluster.service.stub().getAsset(get.setId("got").build());
    cluster.service.stub().getAsset(get.setId("checked").setRequireBytes(true).build());
    cluster.service.access().flush();

    assertThat(cluster.collect()).containsExactly("checked", "looked");
  }

  @Test
  void downloadIsUseUnlessItsHeaderSaysOtherwise() {
    cluster.images(Map.of(), "scanned", "fetched");
    cluster.passDays(8);

    download("scanned", "false");
    download("fetched", "true");

    assertThat(cluster.collect()).containsExactly("scanned");
  }

  private void download(String id, String isUse) {
    Metadata headers = ServiceFixture.header("assetmanager-use", isUse);
    assertThat(
            TransferServiceGrpc.newBlockingStub(cluster.service.channel())
                .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
                .downloadAsset(DownloadAssetRequest.newBuilder().setId(id).build()))
        .toIterable()
        .hasSize(2);
  }

  @CanIgnoreReturnValue
  private Path prepare(String id, String vm) {
    Path target = cluster.service.vmRoot.resolve(vm);
    cluster
        .service
        .stub()
        .prepareAssets(
            PrepareAssetsRequest.newBuilder()
                .addAssetIds(id)
                .setTargetPath(target.toString())
                .build());
    return target;
  }

  private void report() {
    cluster.service.module.scheduler().runNow("prepared-directories");
    cluster.service.module.scheduler().runNow("directory-recorder");
  }
}
