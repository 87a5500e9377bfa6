package dev.assetmanagerd.host.prepare;

import static dev.assetmanagerd.server.node.ServiceFixture.bytes;
import static dev.assetmanagerd.server.node.ServiceFixture.fields;
import static dev.assetmanagerd.server.node.ServiceFixture.header;
import static dev.assetmanagerd.server.node.ServiceFixture.kernel;
import static dev.assetmanagerd.server.node.ServiceFixture.rootfs;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.DeleteAssetResponse;
import dev.assetmanagerd.api.v1.GarbageCollectRequest;
import dev.assetmanagerd.api.v1.GarbageCollectResponse;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsResponse;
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
import dev.assetmanagerd.lease.v1.Lease;
import dev.assetmanagerd.lease.v1.ListLeasesRequest;
import dev.assetmanagerd.lease.v1.OpenSessionRequest;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.prepare.NodePrepareGuard;
import dev.assetmanagerd.prepare.ReadyCopyAssetLookup;
import dev.assetmanagerd.prepare.RegistryAssetResolver;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.server.node.ServiceFixture;
import dev.assetmanagerd.storage.place.FileOwnerAndMode;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementMode;
import dev.assetmanagerd.storage.place.PlacementSource;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

@ExtendWith(AnonymousCaller.class)
class PreparingWithLeasesTest {
  @TempDir Path directory;
  private final JobThread jobs = new Scheduler().thread("jobs");
  private final ExecutorService callers = Executors.newCachedThreadPool();
  private ServiceFixture service;
  private Path target;

  /** A response and its header {@code Assetmanager-Leases}. */
  private record Answer(PrepareAssetsResponse response, String leases, boolean replayed) {}

  @BeforeEach
  void start() {
    service = ServiceFixture.in(directory);
    target = service.vmRoot.resolve("vm-1");
    service.upload(kernel("k").setId("k"), bytes(5000, 1));
    service.upload(rootfs("r").setId("r"), bytes(7000, 2));
  }

  @AfterEach
  void stop() {
    service.close();
    jobs.interrupt();
    callers.shutdownNow();
  }

  @Test
  void hundredPreparesOfLocalBytesWriteOneCommandAtMost() {
    service.registry.pass(Duration.ofMinutes(1));
    int before = service.registry.applied().size();

    for (int i = 0; i < 100; i++) {
      target = service.vmRoot.resolve("vm-" + i);
      assertThat(answer(new Metadata()).leases()).isEmpty();
    }

    // The periodic report of the host's directories may fall into the loop.
    assertThat(service.registry.applied().stream().skip(before))
        .filteredOn(command -> !command.hasRecordDirectories())
        .hasSizeLessThanOrEqualTo(1);
    assertThat(target.resolve("rootfs.ext4")).hasBinaryContent(bytes(7000, 2));
  }

  @Test
  void answerNamesTheLogIndexThatItRead() throws Exception {
    CallScope scope = scope(new Metadata());

    var _ = preparation(FailPoints.off(), Duration.ofMinutes(1)).prepare(scope, request());

    assertThat(scope.writeIndex()).hasValue(service.registry.index());
  }

  @Test
  void assetsThatWereGarbageAreNotCollectedOnceTheyAreRead() throws Exception {
    for (String newer : List.of("newer-1", "newer-2")) { // or the rule for kernels would keep it
      service.upload(ServiceFixture.kernel(newer).setId(newer), ServiceFixture.bytes(10, 9));
    }
    service.registry.pass(Duration.ofDays(8));
    GarbageCollectRequest collect =
        GarbageCollectRequest.newBuilder().setDeleteUnreferenced(true).build();
    assertThat(
            service
                .stub()
                .garbageCollect(collect.toBuilder().setDryRun(true).build())
                .getDeletedAssetsList())
        .hasSize(2);

    GarbageCollectResponse collected =
        prepareWhile(
            FailPoint.PREPARE_AFTER_READ,
            new Metadata(),
            () -> service.stub().garbageCollect(collect));

    assertThat(collected.getDeletedAssetsList()).isEmpty();
  }

  @Test
  void deletionDuringAPrepareCountsAsLater() throws Exception {
    service.close();
    service = ServiceFixture.with(directory, Map.of("UNDELETE_WINDOW", "1h"), store -> store);
    service.upload(kernel("k").setId("k"), bytes(5000, 1));
    service.upload(rootfs("r").setId("r"), bytes(7000, 2));

    assertThat(
            prepareWhile(FailPoint.PREPARE_AFTER_READ, new Metadata(), () -> delete("r", false))
                .getDeleted())
        .isTrue();

    assertThat(target.resolve("rootfs.ext4")).hasBinaryContent(bytes(7000, 2));
  }

  @ParameterizedTest
  @ValueSource(strings = {"k", "r"})
  void bytesThatGoWithTheirAssetDuringAPrepareAreNoDataLoss(String id) {
    assertThatThrownBy(
            () -> prepareWhile(FailPoint.PREPARE_AFTER_READ, new Metadata(), () -> purge(id)))
        .hasMessageStartingWith("NOT_FOUND");

    assertThat(target).doesNotExist();
    assertThat(leases()).isEmpty();
  }

  @Test
  void idThatGetsOtherBytesDuringAPrepareIsPreparedWithThose() throws Exception {
    var _ =
        prepareWhile(
            FailPoint.PREPARE_AFTER_READ,
            new Metadata(),
            () -> {
              var gone = purge("r");
              service.upload(rootfs("r").setId("r"), bytes(7000, 3));
              return gone;
            });

    assertThat(target.resolve("rootfs.ext4")).hasBinaryContent(bytes(7000, 3));
    assertThat(leases()).isEmpty();
  }

  @Test
  void callThatWaitsLongForItsDirectoryHoldsLeasesMeanwhile() throws Exception {
    FilePlacer placement = new FilePlacer(List.of(service.vmRoot), Clock.systemUTC());
    Files.writeString(Files.createDirectories(target).resolve("busy"), "old");
    CompletableFuture<Boolean> busy = new CompletableFuture<>();
    CompletableFuture<Boolean> goOn = new CompletableFuture<>();
    PlacementItem replacement =
        new PlacementItem(
            new PlacementSource.OfBytes("new", new byte[1]), "busy", PlacementMode.COPY);
    Future<?> earlier =
        callers.submit(() ->
            placement.place(
                target,
                List.of(replacement),
                FileOwnerAndMode.DEFAULT,
                () -> busy.complete(true) && goOn.join()));
    busy.join();
    AssetPreparer preparation = preparation(FailPoints.off(), Duration.ofMinutes(1), placement);

    Future<?> waiting =
        callers.submit(
            Context.current().wrap(() -> preparation.prepare(scope(new Metadata()), request())));

    Awaitility.await().until(() -> leases().size() == 2);
    assertThat(leases()).allMatch(lease -> lease.getAcquiredBy().equals("prepare:test:vm-1"));
    goOn.complete(true);
    earlier.get();
    waiting.get();
    assertThat(target.resolve("vmlinux")).hasBinaryContent(bytes(5000, 1));
    assertThat(leases()).isEmpty();
  }

  @Test
  void keptLeasesProtectPreparedAssetsFromCollection() {
    Answer answer = answer(header("assetmanager-lease-ttl", "1h"));
    service.registry.pass(Duration.ofMinutes(59));

    assertThat(leases())
        .extracting(lease -> lease.getAssetId() + "=" + lease.getId())
        .containsExactlyInAnyOrder(answer.leases().split(", "));
    assertThat(leases())
        .allSatisfy(lease -> {
          assertThat(lease.getAcquiredBy()).isEqualTo("vm-1");
          assertThat(lease.getTtlSeconds()).isEqualTo(3600);
        });
    var _ =
        service
            .stub()
            .garbageCollect(
                GarbageCollectRequest.newBuilder()
                    .setDeleteUnreferenced(true)
                    .setMaxAgeSeconds(1)
                    .build());
    assertThat(delete("k", false).getDeleted()).isFalse();
    assertThat(service.registry.everything()).hasSize(2);
  }

  @Test
  void keptLeasesCanBelongToASession() {
    String session =
        service
            .leases()
            .openSession(OpenSessionRequest.newBuilder().setHost("h").build())
            .getSession()
            .getId();
    Answer answer = answer(header("assetmanager-session", session));

    assertThat(leases())
        .hasSize(2)
        .allSatisfy(lease -> assertThat(lease.getSessionId()).isEqualTo(session))
        .allSatisfy(lease -> assertThat(answer.leases()).contains(lease.getId()));
    StatusRuntimeException failure = failureOf(header("assetmanager-session", "gone"));
    assertThat(failure.getStatus().getCode()).isEqualTo(Status.Code.NOT_FOUND);
  }

  @Test
  void keptLeasesCannotExceedTheConfiguredMaximum() {
    service.close();
    service =
        ServiceFixture.with(
            directory,
            Map.of(
                "PREPARE_REMOTE_CALLERS", "true",
                "LEASE_MAX_TTL", "1h",
                "SESSION_DEFAULT_TTL", "1s",
                "SESSION_DEFAULT_GRACE", "0s"),
            store -> store);

    assertThat(fields(failureOf(header("assetmanager-lease-ttl", "0s"))))
        .containsExactly("header Assetmanager-Lease-Ttl");
    assertThat(fields(failureOf(header("assetmanager-lease-ttl", "2h"))))
        .containsExactly("header Assetmanager-Lease-Ttl");
    assertThat(target).doesNotExist();
  }

  @Test
  void repeatedCallWithTheSameKeyReturnsTheSameLeases() {
    Metadata headers = header("assetmanager-lease-ttl", "1h");
    headers.merge(header("idempotency-key", "boot-vm-1"));
    Answer first = answer(headers);
    Answer second = answer(headers);

    assertThat(second.leases()).isEqualTo(first.leases());
    assertThat(second.response()).isEqualTo(first.response());
    assertThat(List.of(first.replayed(), second.replayed())).containsExactly(false, true);
    assertThat(leases()).hasSize(2);
  }

  @Test
  void failedCallKeepsNoLeaseAndCanBeRepeated() throws Exception {
    Metadata headers = header("assetmanager-lease-ttl", "1h");
    headers.merge(header("idempotency-key", "boot-vm-1"));
    Files.createDirectories(target.resolve("vmlinux"));

    assertThat(failureOf(headers).getStatus().getCode()).isEqualTo(Status.Code.FAILED_PRECONDITION);
    assertThat(leases()).isEmpty();
    Files.delete(target.resolve("vmlinux"));
    assertThat(answer(headers).leases())
        .isEqualTo(
            String.join(
                ", ",
                leases().stream().map(each -> each.getAssetId() + "=" + each.getId()).toList()));
  }

  @ParameterizedTest
  @EnumSource(
      value = FailPoint.class,
      names = {"PREPARE_AFTER_LEASES", "PREPARE_AFTER_PLACE"})
  void cancelledCallStopsAndKeepsNoLease(FailPoint when) {
    Context.CancellableContext call = Context.current().withCancellation();
    FailPoints end = point -> assertThat(point == when && !call.cancel(null)).isFalse();
    CallScope scope = scope(header("assetmanager-lease-ttl", "1h"));

    assertThatThrownBy(() ->
            call.call(() -> preparation(end, Duration.ofMinutes(1)).prepare(scope, request())))
        .hasMessageContaining("CANCELLED");

    assertThat(Files.exists(target)).isEqualTo(when == FailPoint.PREPARE_AFTER_PLACE);
    assertThat(leases()).isEmpty();
  }

  @Test
  void invalidLeaseHeadersAreRefused() {
    for (String ttl : List.of("", "5", "1500ms", "-1s", "1y", "99999999h")) {
      assertThat(fields(failureOf(header("assetmanager-lease-ttl", ttl))))
          .as("Assetmanager-Lease-Ttl: %s", ttl)
          .containsExactly("header Assetmanager-Lease-Ttl");
    }
    Metadata both = header("assetmanager-lease-ttl", "1s");
    both.merge(header("assetmanager-session", "s"));
    assertThat(fields(failureOf(both))).containsExactly("header Assetmanager-Lease-Ttl");
    assertThat(
            fields(
                catchThrowableOfType(
                    StatusRuntimeException.class,
                    () ->
                        service
                            .stubWithHeader("assetmanager-lease-ttl", "1s")
                            .prepareAssets(request().toBuilder().clearPreparedFor().build()))))
        .containsExactly("prepared_for");
    assertThat(service.vmRoot).doesNotExist();
  }

  @Test
  void leasesAreRenewedDuringLongPreparations() throws Exception {
    FailPoints slow =
        point -> {
          if (point == FailPoint.PREPARE_AFTER_LEASES) {
            for (int i = 0; i < 5; i++) {
              long renewals = service.registry.countApplied(Command.KindCase.RENEW_LEASES);
              service.registry.pass(Duration.ofMillis(900));
              Awaitility.await()
                  .until(() ->
                      service.registry.countApplied(Command.KindCase.RENEW_LEASES) > renewals);
            }
          }
        };

    var _ =
        preparation(slow, Duration.ofSeconds(1))
            .prepare(scope(header("assetmanager-lease-ttl", "1h")), request());

    assertThat(target.resolve("vmlinux")).exists();
    assertThat(leases()).extracting(Lease::getAcquiredBy).containsExactly("vm-1", "vm-1");
  }

  @Test
  void onlyForcedDeletionInterruptsAPreparationUnderLeases() throws Exception {
    Metadata keeping = header("assetmanager-lease-ttl", "1h");
    assertThat(
            prepareWhile(FailPoint.PREPARE_AFTER_LEASES, keeping, () -> delete("k", false))
                .getDeleted())
        .isFalse();
    assertThat(Files.readAllBytes(target.resolve("vmlinux"))).isEqualTo(bytes(5000, 1));
    target = service.vmRoot.resolve("vm-2");

    assertThatThrownBy(
            () -> prepareWhile(FailPoint.PREPARE_AFTER_LEASES, keeping, () -> purge("k")))
        .hasMessageStartingWith("NOT_FOUND")
        .hasMessageContaining("\"k\" was deleted by force");

    assertThat(target).doesNotExist();
    assertThat(leases()).extracting(Lease::getAssetId).containsExactly("r");
  }

  /** Deletes one of the two assets, and waits until its blob is gone. */
  private DeleteAssetResponse purge(String id) {
    DeleteAssetResponse deleted = delete(id, true);
    Awaitility.await().until(() -> service.registry.everything().size() == 1);
    return deleted;
  }

  private <T> T prepareWhile(FailPoint when, Metadata headers, Supplier<T> other) throws Exception {
    AtomicReference<T> result = new AtomicReference<>();
    FailPoints meanwhile =
        point -> {
          if (point == when) {
            result.set(other.get());
          }
        };
    var _ = preparation(meanwhile, Duration.ofSeconds(60)).prepare(scope(headers), request());
    return Objects.requireNonNull(result.get());
  }

  private AssetPreparer preparation(FailPoints failPoints, Duration workingTtl) {
    return preparation(
        failPoints, workingTtl, new FilePlacer(List.of(service.vmRoot), Clock.systemUTC()));
  }

  private AssetPreparer preparation(
      FailPoints failPoints, Duration workingTtl, FilePlacer placement) {
    RegistryAccess registry =
        new RegistryAccess(service.registry, Duration.ofSeconds(5), Runnable::run);
    NodeConfig config = ServiceFixture.config(Map.of("PREPARE_REMOTE_CALLERS", "true"));
    AssetFiles files =
        new AssetFiles(
            StorageBackend.STORAGE_BACKEND_LOCAL, service.blobs, RemoteAssetSources.none());
    return new AssetPreparer(
        new RegistryAssetResolver(
            registry,
            new InternalReadLeases(registry, jobs, "prepare:test:", workingTtl),
            LeaseOptions.read(config),
            config.get(GcOptions.GC_MAX_AGE),
            service.blobs,
            vm -> {},
            Clock.systemUTC()),
        new NodePrepareGuard(registry, false),
        files,
        Runnable::run,
        placement,
        new ReadyCopyPolicy(
            Optional.empty(),
            files,
            new ReadyCopyAssetLookup(registry),
            PrepareOptions.read(config),
            new Scheduler()),
        SignatureCheck.none(),
        PrepareOptions.read(config),
        HostProperties.ofThisHost(Map.of()),
        failPoints);
  }

  private static CallScope scope(Metadata headers) {
    return new CallScope(CallHeaders.of(headers), "AssetManagerService/PrepareAssets", null);
  }

  private PrepareAssetsRequest request() {
    return PrepareAssetsRequest.newBuilder()
        .addAssetIds("k")
        .addAssetIds("r")
        .setTargetPath(target.toString())
        .setPreparedFor("vm-1")
        .build();
  }

  private Answer answer(Metadata headers) {
    AtomicReference<Metadata> answered = new AtomicReference<>();
    PrepareAssetsResponse response =
        service
            .stub()
            .withInterceptors(
                MetadataUtils.newAttachHeadersInterceptor(headers),
                MetadataUtils.newCaptureMetadataInterceptor(answered, new AtomicReference<>()))
            .prepareAssets(request());
    Metadata got = answered.get();
    String leases = got == null ? null : got.get(CallHeaders.LEASES);
    return new Answer(
        response,
        leases == null ? "" : leases,
        got != null && "true".equals(got.get(CallHeaders.REPLAYED)));
  }

  private StatusRuntimeException failureOf(Metadata headers) {
    return catchThrowableOfType(StatusRuntimeException.class, () -> answer(headers));
  }

  private DeleteAssetResponse delete(String id, boolean force) {
    return service
        .stub()
        .deleteAsset(DeleteAssetRequest.newBuilder().setId(id).setForce(force).build());
  }

  private List<Lease> leases() {
    return service.leases().listLeases(ListLeasesRequest.getDefaultInstance()).getLeasesList();
  }
}
