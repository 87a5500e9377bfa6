package dev.assetmanagerd.host.prepare;

import static dev.assetmanagerd.server.node.ServiceFixture.bytes;
import static dev.assetmanagerd.server.node.ServiceFixture.fields;
import static dev.assetmanagerd.server.node.ServiceFixture.kernel;
import static dev.assetmanagerd.server.node.ServiceFixture.rootfs;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.Disk;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.call.AnonymousCaller;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.config.GcOptions;
import dev.assetmanagerd.config.LeaseOptions;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.PrepareOptions;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.RemoteAssetSources;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.lease.InternalReadLeases;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.prepare.NodePrepareGuard;
import dev.assetmanagerd.prepare.ReadyCopyAssetLookup;
import dev.assetmanagerd.prepare.RegistryAssetResolver;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.server.node.ServiceFixture;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.VerifiedAttribute;
import dev.assetmanagerd.storage.file.FileVersion;
import dev.assetmanagerd.storage.place.FilePlacer;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;

@ExtendWith(AnonymousCaller.class)
class PreparingTest {
  @TempDir Path directory;
  private final JobThread jobs = new Scheduler().thread("jobs");
  private ServiceFixture service;
  private Path target;

  @BeforeEach
  void start() {
    service = ServiceFixture.in(directory);
    target = service.vmRoot.resolve("vm-1/root");
  }

  @AfterEach
  void stop() {
    service.close();
    jobs.interrupt();
  }

  @Test
  void kernelAndRootFileSystemGetTheirUsualNames() throws Exception {
    service.upload(kernel("k").setId("k"), bytes(5000, 1));
    service.upload(rootfs("r").setId("r"), bytes(7000, 2));

    Map<String, String> paths = prepare("k", "r");

    assertThat(paths)
        .containsOnly(
            Map.entry("k", target.resolve("vmlinux").toString()),
            Map.entry("r", target.resolve("rootfs.ext4").toString()));
    assertThat(Files.readAllBytes(target.resolve("vmlinux"))).isEqualTo(bytes(5000, 1));
    assertThat(Files.readAllBytes(target.resolve("rootfs.ext4"))).isEqualTo(bytes(7000, 2));
    assertThat(filesInTarget()).containsExactly("rootfs.ext4", "vmlinux");
  }

  @Test
  void vmThatWritesToItsFilesChangesNoOtherFile() throws Exception {
    Asset kernel = service.upload(kernel("k").setId("k"), bytes(5000, 1));
    Asset rootfs = service.upload(rootfs("r").setId("r"), bytes(7000, 2));
    prepare("k", "r");

    // Root could write to a link despite its permissions.
    assertThat(Files.isSameFile(blob(kernel), target.resolve("vmlinux"))).isFalse();
    assertThat(Files.getAttribute(target.resolve("vmlinux"), "unix:nlink")).isEqualTo(1);
    assertThat(Files.getPosixFilePermissions(target.resolve("vmlinux")))
        .isEqualTo(PosixFilePermissions.fromString("r--r--r--"));
    assertThat(Files.isSameFile(blob(rootfs), target.resolve("rootfs.ext4"))).isFalse();
    Files.write(target.resolve("rootfs.ext4"), new byte[] {1, 2, 3});
    assertThat(Files.readAllBytes(blob(rootfs)))
        .as("the stored bytes after a guest wrote to its own")
        .isEqualTo(bytes(7000, 2));
  }

  @Test
  void preparingTwiceLeavesTheSameFiles() throws Exception {
    Asset kernel = service.upload(kernel("k").setId("k"), bytes(5000, 1));

    assertThat(prepare("k")).isEqualTo(prepare("k"));
    assertThat(Files.readAllBytes(blob(kernel))).isEqualTo(bytes(5000, 1));
    assertThat(Files.readAllBytes(target.resolve("vmlinux"))).isEqualTo(bytes(5000, 1));
  }

  @Test
  void writtenDiskIsKeptForItsVmAndReplacedOnlyOnRequest() throws Exception {
    service.upload(rootfs("r").setId("r"), bytes(7000, 2));
    service.upload(rootfs("other").setId("other"), bytes(7000, 3));
    var first =
        PrepareAssetsRequest.newBuilder()
            .addAssetIds("r")
            .setTargetPath(target.toString())
            .setPreparedFor("vm-1")
            .build();
    Path disk = Path.of(service.stub().prepareAssets(first).getAssetPathsOrThrow("r"));
    Files.writeString(disk, "customer rows");

    var _ = service.stub().prepareAssets(first);
    for (var other :
        List.of(
            first.toBuilder().setPreparedFor("vm-2"),
            first.toBuilder().clearPreparedFor(),
            first.toBuilder().setAssetIds(0, "other"))) {
      assertThatThrownBy(() -> service.stub().prepareAssets(other.build()))
          .hasMessageStartingWith("FAILED_PRECONDITION")
          .hasMessageContaining("is not overwritten");
    }
    assertThat(disk).hasContent("customer rows");

    var _ = service.stub().prepareAssets(first.toBuilder().setReplace(true).build());
    assertThat(disk).hasBinaryContent(bytes(7000, 2));
  }

  @Test
  void directoryBelongsToOneVmUntilItsFilesAreGoneOrReplaced() throws Exception {
    service.upload(kernel("k1").setId("k1"), bytes(5000, 1));
    service.upload(kernel("k2").setId("k2"), bytes(5000, 2));
    service.upload(rootfs("r").setId("r"), bytes(7000, 3));
    var _ = service.stub().prepareAssets(requestFor("vm-1", "k1").build());

    for (var other :
        List.of(
            requestFor("vm-2", "k1"),
            requestFor("vm-2", "k2"),
            requestFor("vm-2", "r"),
            requestFor("", "k2"))) {
      assertThatThrownBy(() -> service.stub().prepareAssets(other.build()))
          .hasMessageStartingWith("FAILED_PRECONDITION")
          .hasMessageContaining("belongs to one VM");
    }
    assertThat(filesInTarget()).containsExactly("vmlinux");
    assertThat(target.resolve("vmlinux")).hasBinaryContent(bytes(5000, 1));

    var _ = service.stub().prepareAssets(requestFor("vm-1", "k2").build());
    var _ = service.stub().prepareAssets(requestFor("vm-2", "k1").setReplace(true).build());
    assertThatThrownBy(() -> service.stub().prepareAssets(requestFor("vm-1", "k2").build()))
        .hasMessageContaining("belongs to one VM");

    Files.move(target.resolve("vmlinux"), target.resolve("console.log"));
    var _ = service.stub().prepareAssets(requestFor("vm-3", "k2").build());
    assertThat(target.resolve("vmlinux")).hasBinaryContent(bytes(5000, 2));

    Files.delete(target.resolve("vmlinux"));
    var _ = service.stub().prepareAssets(requestFor("", "k2").build());
    var _ = service.stub().prepareAssets(requestFor("", "k1").build());
    assertThat(target.resolve("vmlinux")).hasBinaryContent(bytes(5000, 1));
  }

  @Test
  void directoryOfTheLastReleaseBelongsToTheVmOfItsDisk() throws Exception {
    service.upload(kernel("k1").setId("k1"), bytes(5000, 1));
    service.upload(kernel("k2").setId("k2"), bytes(5000, 2));
    service.upload(rootfs("r").setId("r"), bytes(7000, 3));
    var _ = service.stub().prepareAssets(requestFor("vm-1", "k1").addAssetIds("r").build());
    Files.getFileAttributeView(target, UserDefinedFileAttributeView.class)
        .delete("assetmanagerd.vm");

    var _ = service.stub().prepareAssets(requestFor("vm-2", "k1").build()); // changes nothing
    for (var other :
        List.of(requestFor("vm-2", "k2"), requestFor("vm-2", "r"), requestFor("", "k2"))) {
      assertThatThrownBy(() -> service.stub().prepareAssets(other.build()))
          .hasMessageContaining("belongs to one VM");
    }

    var _ = service.stub().prepareAssets(requestFor("vm-1", "k2").addAssetIds("r").build());
    var _ = service.stub().prepareAssets(requestFor("vm-1", "k1").build());
    assertThat(target.resolve("vmlinux")).hasBinaryContent(bytes(5000, 1));
  }

  private PrepareAssetsRequest.Builder requestFor(String vm, String id) {
    return PrepareAssetsRequest.newBuilder()
        .addAssetIds(id)
        .setTargetPath(target.toString())
        .setPreparedFor(vm);
  }

  @Test
  void emptyDiskIsNotHandedToAnotherVm() throws Exception {
    service.upload(kernel("k").setId("k"), bytes(5000, 1));
    var request =
        PrepareAssetsRequest.newBuilder()
            .addAssetIds("k")
            .setTargetPath(target.toString())
            .setPreparedFor("vm-1")
            .addDisks(Disk.newBuilder().setName("data").setEmptyBytes(16 << 20));
    var _ = service.stub().prepareAssets(request.build());
    Files.writeString(target.resolve("data"), "rows", StandardOpenOption.WRITE);
    request.setPreparedFor("vm-2");

    assertThatThrownBy(() -> service.stub().prepareAssets(request.build()))
        .hasMessageContaining("another prepared_for");

    var _ = service.stub().prepareAssets(request.setReplace(true).build());
    assertThat(Files.readAllBytes(target.resolve("data"))).startsWith(0, 0, 0, 0);
  }

  @Test
  void diskImagesKeepTheirNameAndMetadataIsPlacedToo() throws Exception {
    service.plant("images/swap.img", bytes(100, 1));
    service.plant("images/debian.ext4", bytes(200, 2));
    service.plant("images/debian.ext4.metadata.json", new byte[] {'{', '}'});
    register("disk", AssetType.ASSET_TYPE_DISK_IMAGE, "images/swap.img");
    register("root", AssetType.ASSET_TYPE_ROOTFS, "images/debian.ext4");

    assertThat(prepare("disk", "root")).containsEntry("disk", target + "/swap.img");
    assertThat(filesInTarget()).containsExactly("metadata.json", "rootfs.ext4", "swap.img");
    assertThat(Files.readString(target.resolve("metadata.json"))).isEqualTo("{}");
  }

  @Test
  void metadataNamedWithoutTheImageSuffixIsFound() throws Exception {
    service.plant("images/debian.ext4", bytes(200, 2));
    service.plant("images/debian.metadata.json", new byte[] {'[', ']'});
    register("root", AssetType.ASSET_TYPE_ROOTFS, "images/debian.ext4");

    prepare("root");
    assertThat(Files.readString(target.resolve("metadata.json"))).isEqualTo("[]");
  }

  @Test
  void assetsWithTheSameFileNameAreRefused() {
    service.upload(kernel("k1").setId("k1"), bytes(10, 1));
    service.upload(kernel("k2").setId("k2"), bytes(10, 2));

    StatusRuntimeException failure = failureOf("k1", "k2");
    assertThat(failure.getStatus().getCode()).isEqualTo(Status.Code.INVALID_ARGUMENT);
    assertThat(fields(failure)).containsExactly("asset_ids");
    assertThat(failure).hasMessageContaining("vmlinux");
    assertThat(service.vmRoot).doesNotExist();
  }

  @Test
  void preparingUpdatesTheAccessTime() {
    Asset asset = service.upload(kernel("k").setId("k"), bytes(10, 1));
    service.registry.pass(Duration.ofHours(2));
    prepare("k");

    assertThat(service.registry.query(view -> view.asset("k")).orElseThrow().getLastAccessedAt())
        .isEqualTo(asset.getLastAccessedAt() + 7200);
  }

  @Test
  void unknownRepeatedAndMissingIdsAreRefused() {
    service.upload(kernel("k").setId("k"), bytes(10, 1));

    assertThat(failureOf("k", "missing").getStatus().getCode()).isEqualTo(Status.Code.NOT_FOUND);
    assertThat(failureOf("k", "missing")).hasMessageContaining("\"missing\"");
    assertThat(fields(failureOf("k", "k"))).containsExactly("asset_ids");
    assertThat(fields(failureOf())).containsExactly("asset_ids");
    assertThat(fields(failureOf("../k"))).containsExactly("asset_ids");
    assertThat(service.vmRoot).doesNotExist();
  }

  @Test
  void blobThatWasOverwrittenInTheStoreIsNotPlaced() throws Exception {
    Asset asset = service.upload(rootfs("r").setId("r"), bytes(10, 1));
    assertThat(
            VerifiedAttribute.isOn(
                blob(asset), new Sha256(asset.getChecksum()), FileVersion.of(blob(asset))))
        .as("an upload need not be read again")
        .isTrue();
    assertThat(blob(asset).toFile().setWritable(true)).isTrue();
    Files.setLastModifiedTime(Files.write(blob(asset), bytes(10, 2)), FileTime.fromMillis(0));

    assertThat(failureOf("r").getStatus().getCode()).isEqualTo(Status.Code.DATA_LOSS);
    assertThat(service.vmRoot).doesNotExist();
  }

  @Test
  void blobOfTheWrongSizeIsNotPlaced() throws Exception {
    Asset asset = service.upload(kernel("k").setId("k"), bytes(10, 1));
    Files.delete(blob(asset));
    Files.write(blob(asset), new byte[3]);

    assertThat(failureOf("k").getStatus().getCode()).isEqualTo(Status.Code.DATA_LOSS);
    assertThat(service.vmRoot).doesNotExist();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "relative/path", "/srv/../etc"})
  void targetMustBeAPlainAbsolutePath(String path) {
    service.upload(kernel("k").setId("k"), bytes(10, 1));

    StatusRuntimeException failure =
        catchThrowableOfType(
            StatusRuntimeException.class,
            () -> service.stub().prepareAssets(request(path, "k").build()));
    assertThat(fields(failure)).containsExactly("target_path");
  }

  @Test
  void targetOutsideTheAllowedRootsIsDenied() {
    service.upload(kernel("k").setId("k"), bytes(10, 1));
    Path outside = directory.resolve("elsewhere");

    StatusRuntimeException failure =
        catchThrowableOfType(
            StatusRuntimeException.class,
            () -> service.stub().prepareAssets(request(outside.toString(), "k").build()));
    assertThat(failure.getStatus().getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
    assertThat(failure).hasMessageContaining("target_path:");
    assertThat(outside).doesNotExist();
  }

  @Test
  void ownHostIsRecognisedByItsAddress() throws Exception {
    assertThat(
            LocalCallerCheck.contains(new InetSocketAddress(InetAddress.getLoopbackAddress(), 1)))
        .isTrue();
    assertThat(LocalCallerCheck.contains(address(192, 0, 2, 1)))
        .as("an address of nobody")
        .isFalse();
    assertThat(LocalCallerCheck.contains(null)).as("a transport that does not say").isFalse();
  }

  @Test
  void remoteCallersAreDeniedUnlessTheOperatorAllowsThem() throws Exception {
    service.upload(kernel("k").setId("k"), bytes(10, 1));
    CallScope remote =
        new CallScope(
            CallHeaders.none(), "AssetManagerService/PrepareAssets", address(192, 0, 2, 1));

    StatusRuntimeException failure =
        catchThrowableOfType(
            StatusRuntimeException.class,
            () -> preparation(false).prepare(remote, request(target.toString(), "k").build()));
    assertThat(failure.getStatus().getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
    assertThat(service.vmRoot).doesNotExist();

    var _ = preparation(true).prepare(remote, request(target.toString(), "k").build());
    assertThat(target.resolve("vmlinux")).exists();
  }

  @Test
  void firstDiskWithoutAnOwnerIsLogged() {
    Logger logger = (Logger) LoggerFactory.getLogger(AssetPlacer.class);
    logger.setLevel(Level.INFO);
    ListAppender<ILoggingEvent> lines = new ListAppender<>();
    lines.start();
    logger.addAppender(lines);
    try {
      String id = service.upload(ServiceFixture.rootfs("disk"), new byte[] {1}).getId();
      for (String vm : List.of("one", "two")) {
        var _ =
            service
                .stub()
                .prepareAssets(
                    PrepareAssetsRequest.newBuilder()
                        .addAssetIds(id)
                        .setTargetPath(service.vmRoot.resolve(vm).toString())
                        .build());
      }
    } finally {
      logger.detachAppender(lines);
      logger.setLevel(null);
    }

    assertThat(lines.list)
        .filteredOn(line -> line.getFormattedMessage().contains(service.vmRoot.toString()))
        .singleElement()
        .asString()
        .contains("PREPARE_OWNER");
  }

  private AssetPreparer preparation(boolean remoteCallers) {
    RegistryAccess registry =
        new RegistryAccess(service.registry, Duration.ofSeconds(5), Runnable::run);
    NodeConfig config =
        ServiceFixture.config(Map.of("PREPARE_REMOTE_CALLERS", String.valueOf(remoteCallers)));
    AssetFiles files =
        new AssetFiles(
            StorageBackend.STORAGE_BACKEND_LOCAL, service.blobs, RemoteAssetSources.none());
    return new AssetPreparer(
        new RegistryAssetResolver(
            registry,
            new InternalReadLeases(registry, jobs, "prepare:test:", Duration.ofSeconds(60)),
            LeaseOptions.read(config),
            config.get(GcOptions.GC_MAX_AGE),
            service.blobs,
            vm -> {},
            Clock.systemUTC()),
        new NodePrepareGuard(registry, false),
        files,
        Runnable::run,
        new FilePlacer(List.of(service.vmRoot), Clock.systemUTC()),
        new ReadyCopyPolicy(
            Optional.empty(),
            files,
            new ReadyCopyAssetLookup(registry),
            PrepareOptions.read(config),
            new Scheduler()),
        SignatureCheck.none(),
        PrepareOptions.read(config),
        HostProperties.ofThisHost(Map.of()),
        FailPoints.off());
  }

  private static InetSocketAddress address(int... parts) throws IOException {
    byte[] bytes = new byte[parts.length];
    for (int i = 0; i < parts.length; i++) {
      bytes[i] = (byte) parts[i];
    }
    return new InetSocketAddress(InetAddress.getByAddress(bytes), 1);
  }

  private void register(String id, AssetType type, String location) {
    var _ =
        service
            .stub()
            .registerAsset(
                RegisterAssetRequest.newBuilder()
                    .setId(id)
                    .setName(id)
                    .setType(type)
                    .setLocation(location)
                    .build());
  }

  private Map<String, String> prepare(String... ids) {
    return service.stub().prepareAssets(request(target.toString(), ids).build()).getAssetPathsMap();
  }

  private StatusRuntimeException failureOf(String... ids) {
    return catchThrowableOfType(StatusRuntimeException.class, () -> prepare(ids));
  }

  private static PrepareAssetsRequest.Builder request(String target, String... ids) {
    return PrepareAssetsRequest.newBuilder()
        .addAllAssetIds(List.of(ids))
        .setTargetPath(target)
        .setPreparedFor("vm-1");
  }

  private Path blob(Asset asset) {
    return service.blobDirectory.resolve(asset.getLocation());
  }

  private List<String> filesInTarget() throws IOException {
    try (var files = Files.list(target)) {
      return files.map(file -> String.valueOf(file.getFileName())).sorted().toList();
    }
  }
}
