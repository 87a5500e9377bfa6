package dev.assetmanagerd.garbage;

import static dev.assetmanagerd.server.node.ServiceFixture.bytes;
import static dev.assetmanagerd.server.node.ServiceFixture.kernel;
import static dev.assetmanagerd.server.node.ServiceFixture.rootfs;
import static dev.assetmanagerd.server.node.ServiceFixture.sha256;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.audit.AuditRetention;
import dev.assetmanagerd.config.AuditOptions;
import dev.assetmanagerd.feature.TestContext;
import dev.assetmanagerd.importer.v1.ImportAssetsRequest;
import dev.assetmanagerd.importer.v1.ImportServiceGrpc;
import dev.assetmanagerd.leader.JobSteps;
import dev.assetmanagerd.registry.audit.AuditPolicy;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.FormerIds;
import dev.assetmanagerd.registry.table.ImageNameRows;
import dev.assetmanagerd.registry.table.KernelDates;
import dev.assetmanagerd.server.node.ServiceFixture;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.UploadSetRequest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Plays the life of an installation with default options on a simulated clock. All of the leader's
 * jobs run once a day. Every 100 days have busy weeks, an idle month and a kernel rollback.
 */
@Tag("slow")
class FourHundredDaysTest {
  private static final int CYCLE = 100;
  private static final int IDLE_FROM = 40;
  private static final int IDLE_UNTIL = 71;

  /** Tables of a fixed capacity, which 400 days do not fill. */
  private static final Map<String, Long> CAPACITIES =
      Map.of(
          "kernel_dates",
          (long) KernelDates.MAX_ROWS,
          "former_ids",
          (long) FormerIds.MAX_ROWS,
          "image_names",
          (long) ImageNameRows.UNUSED_MAX,
          // Each name here is uploaded once, and collected.
          "image_moves",
          2L * ImageNameRows.UNUSED_MAX);

  @AutoClose private ServiceFixture service;

  /** The newest first. */
  private final Deque<String> kernels = new ArrayDeque<>();

  @Test
  void vmsAlwaysStartAndTheDataStopsGrowing(@TempDir Path directory) throws Exception {
    // An empty value restores the default, which the fixture would otherwise replace.
    // Jobs that follow the real clock would run on random days, so they stand still.
    var options = Map.of("UNDELETE_WINDOW", "", "MAX_ASSET_SIZE", "", ServiceFixture.FROZEN, "");
    service = ServiceFixture.with(directory, options, store -> store);
    keepAuditTrailByDefault();
    migrate();
    pause("sleeper", "first pause");
    List<Map<String, Long>> sizes = new ArrayList<>();

    for (int day = 0; day < 4 * CYCLE; day++) {
      play(day);
      passDay();
      if (day % CYCLE == CYCLE - 1) {
        sizes.add(sizes());
      }
    }

    assertThat(prepare("sleeper", "vm:sleeper").resolve("disk"))
        .hasBinaryContent(content("first pause"));
    assertThat(service.blobDirectory.resolve("vmlinux")).hasBinaryContent(content("vmlinux"));
    assertThat(service.blobDirectory.resolve("migrated"))
        .as("an image that is no longer used")
        .doesNotExist();
    assertThat(sizes.get(3))
        .allSatisfy((what, size) ->
            assertThat(size)
                .as("%s in %s", what, sizes)
                .isLessThanOrEqualTo(CAPACITIES.getOrDefault(what, sizes.get(2).get(what))));
  }

  /** The fixture does not run this job of a node. */
  private void keepAuditTrailByDefault() {
    var defaults = ServiceFixture.config(Map.of());
    try (TestContext context = new TestContext(service.registry)) {
      AuditRetention.start(
          context.node,
          new AuditPolicy(
              defaults.get(AuditOptions.AUDIT_RETENTION).toMillis(),
              defaults.get(AuditOptions.AUDIT_MAX_EVENTS)));
      context.leader.onLeaderReady(1);
      JobSteps.runAll(context.leader);
    }
  }

  private void play(int day) throws Exception {
    int ofCycle = day % CYCLE;
    if (ofCycle >= IDLE_FROM && ofCycle < IDLE_UNTIL) {
      return;
    }
    if (ofCycle == 10 || ofCycle == 25) {
      String id = "kernel-" + day;
      service.upload(kernel("vmlinux").setId(id), content(id));
      kernels.push(id);
    } else if (ofCycle == 85) {
      service.stub().deleteAsset(DeleteAssetRequest.newBuilder().setId(kernels.pop()).build());
    }
    String image = day < 5 ? "migrated" : "app-" + day;
    if (day >= 5) {
      service.upload(
          rootfs("rootfs.ext4").setId(image).putLabels("docker_image", image), content(image));
    }
    startVm("vm-" + day, image, day % 2 == 0);
    if (ofCycle % 10 == 0) {
      pause("worker", "pause " + day);
    }
  }

  /** The files are copied three days before the import. */
  private void migrate() {
    service.plant("vmlinux", content("vmlinux"));
    service.plant("migrated", content("migrated"));
    for (int day = 0; day < 3; day++) {
      passDay();
    }
    var request = ImportAssetsRequest.newBuilder();
    request
        .addAssetsBuilder()
        .setAsset(old("vmlinux", AssetType.ASSET_TYPE_KERNEL).putLabels("default", "true"));
    request
        .addAssetsBuilder()
        .setAsset(
            old("migrated", AssetType.ASSET_TYPE_ROOTFS).putLabels("docker_image", "migrated"));
    ImportServiceGrpc.newBlockingStub(service.channel()).importAssets(request.build());
    kernels.push("vmlinux");
  }

  private static Asset.Builder old(String id, AssetType type) {
    return Asset.newBuilder()
        .setId(id)
        .setName(id)
        .setType(type)
        .setLocation(id)
        .setStatus(AssetStatus.ASSET_STATUS_AVAILABLE)
        .setBackend(StorageBackend.STORAGE_BACKEND_LOCAL)
        .setChecksum(sha256(content(id)))
        .setSizeBytes(content(id).length);
  }

  /** Makes metald's calls. The leases of a VM that keeps running expire after a day. */
  private void startVm(String vm, String image, boolean endsToday) {
    String kernel = newest(QueryAssetsRequest.newBuilder().setType(AssetType.ASSET_TYPE_KERNEL));
    String disk =
        newest(
            QueryAssetsRequest.newBuilder()
                .setType(AssetType.ASSET_TYPE_ROOTFS)
                .putLabelSelector("docker_image", image));
    Path jail = prepare(vm, kernel, disk);
    assertThat(jail.resolve("vmlinux")).hasBinaryContent(content(kernels.element()));
    assertThat(jail.resolve("rootfs.ext4")).hasBinaryContent(content(image));
    for (String id : List.of(kernel, disk)) {
      String lease =
          service
              .stub()
              .acquireAsset(
                  AcquireAssetRequest.newBuilder()
                      .setAssetId(id)
                      .setAcquiredBy(vm)
                      .setTtlSeconds(86_400)
                      .build())
              .getLeaseId();
      if (endsToday) {
        service.stub().releaseAsset(ReleaseAssetRequest.newBuilder().setLeaseId(lease).build());
      }
    }
  }

  private String newest(QueryAssetsRequest.Builder query) {
    List<Asset> found = service.stub().queryAssets(query.build()).getAssetsList();
    assertThat(found).as("%s", query).isNotEmpty();
    return found.getFirst().getId();
  }

  private Path prepare(String vm, String... ids) {
    Path jail = service.vmRoot.resolve(vm);
    service
        .stub()
        .prepareAssets(
            PrepareAssetsRequest.newBuilder()
                .addAllAssetIds(List.of(ids))
                .setTargetPath(jail.toString())
                .setPreparedFor(vm)
                .build());
    return jail;
  }

  private void pause(String vm, String moment) throws Exception {
    byte[] disk = content(moment);
    var set = CreateSetRequest.newBuilder();
    set.getVmBuilder().setName(vm);
    service.registry.query(view -> view.saves().newest(vm)).ifPresent(set::addAncestors);
    set.getManifestBuilder()
        .addVariantsBuilder()
        .addFilesBuilder()
        .setName("disk")
        .setSizeBytes(disk.length);

    var call = SetServiceGrpc.newBlockingV2Stub(service.channel()).uploadSnapshot();
    call.write(UploadSetRequest.newBuilder().setSet(set).build());
    call.write(UploadSetRequest.newBuilder().setChunk(ByteString.copyFrom(disk)).build());
    call.write(UploadSetRequest.newBuilder().setEndDigest(sha256(disk)).build());
    call.halfClose();
    call.read();
  }

  private void passDay() {
    service.access().flush();
    service.registry.pass(Duration.ofDays(1));
    service.module.runLeaderJobs();
  }

  /** The number of rows in each table, and of files in the store. */
  private Map<String, Long> sizes() {
    service.module.runLeaderJobs();
    return service.registry.query(view -> {
      Sql sql = view.context().sql;
      Map<String, Long> sizes = new TreeMap<>();
      for (String table :
          sql.list("SELECT name FROM pragma_table_list WHERE type = 'table'", row -> row.text(1))) {
        sizes.put(table, sql.integer("SELECT count(*) FROM " + table));
      }
      sizes.put(
          "files",
          service.filesInStore().stream().filter(file -> !file.startsWith(".staging/")).count());
      return sizes;
    });
  }

  private static byte[] content(String name) {
    return bytes(1000, name.hashCode());
  }
}
