package dev.assetmanagerd.prepare;

import static dev.assetmanagerd.server.ServiceFixture.bytes;
import static dev.assetmanagerd.server.ServiceFixture.fields;
import static dev.assetmanagerd.server.ServiceFixture.header;
import static dev.assetmanagerd.server.ServiceFixture.kernel;
import static dev.assetmanagerd.server.ServiceFixture.rootfs;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.DeleteAssetResponse;
import dev.assetmanagerd.api.v1.GarbageCollectRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsResponse;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.AssetFiles;
import dev.assetmanagerd.asset.LocalCopies;
import dev.assetmanagerd.asset.SignatureCheck;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.lease.WorkingLeases;
import dev.assetmanagerd.lease.v1.Lease;
import dev.assetmanagerd.lease.v1.ListLeasesRequest;
import dev.assetmanagerd.lease.v1.OpenSessionRequest;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.server.ServiceFixture;
import dev.assetmanagerd.storage.place.Placement;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class PreparingWithLeasesTest {
  @TempDir Path directory;
  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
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
    timer.shutdownNow();
  }

  @Test
  void assetsAreLeasedOnlyWhileTheyArePlaced() throws Exception {
    List<Lease> during = new ArrayList<>();
    FailPoints look =
        point -> {
          if (point == FailPoint.PREPARE_AFTER_PLACE) {
            during.addAll(leases());
          }
        };
    CallScope scope = scope(new Metadata());

    var unused = preparation(look, Duration.ofSeconds(60)).prepare(scope, request());
    assertThat(during).extracting(Lease::getAssetId).containsExactly("k", "r");
    assertThat(during).allMatch(lease -> lease.getAcquiredBy().equals("prepare:test:vm-1"));
    assertThat(leases()).isEmpty();
    assertThat(answer(new Metadata()).leases()).isEmpty();
  }

  @Test
  void keptLeasesProtectPreparedAssetsFromCollection() {
    Answer answer = answer(header("assetmanager-lease-ttl", "1h"));
    service.registry.pass(Duration.ofMinutes(59));

    assertThat(leases())
        .extracting(lease -> lease.getAssetId() + "=" + lease.getId())
        .containsExactlyInAnyOrder(answer.leases().split(", "));
    assertThat(leases())
        .allSatisfy(
            lease -> {
              assertThat(lease.getAcquiredBy()).isEqualTo("vm-1");
              assertThat(lease.getTtlSeconds()).isEqualTo(3600);
            });
    var unused =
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
    Context.CancellableContext call = Context.ROOT.withCancellation();
    FailPoints end = point -> assertThat(point == when && !call.cancel(null)).isFalse();
    CallScope scope = scope(header("assetmanager-lease-ttl", "1h"));

    assertThatThrownBy(
            () ->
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
                  .until(
                      () ->
                          service.registry.countApplied(Command.KindCase.RENEW_LEASES) > renewals);
            }
          }
        };

    var unused = preparation(slow, Duration.ofSeconds(1)).prepare(scope(new Metadata()), request());
    assertThat(target.resolve("vmlinux")).exists();
    assertThat(leases()).isEmpty();
  }

  @Test
  void onlyForcedDeletionInterruptsAPreparation() throws Exception {
    assertThat(prepareWhile(() -> delete("k", false)).getDeleted()).isFalse();
    assertThat(Files.readAllBytes(target.resolve("vmlinux"))).isEqualTo(bytes(5000, 1));
    Path second = service.vmRoot.resolve("vm-2");
    target = second;
    StatusRuntimeException failure =
        catchThrowableOfType(
            StatusRuntimeException.class,
            () ->
                prepareWhile(
                    () -> {
                      DeleteAssetResponse deleted = delete("k", true);
                      Awaitility.await().until(() -> service.registry.everything().size() == 1);
                      return deleted;
                    }));

    assertThat(failure.getStatus().getCode()).as("%s", failure).isEqualTo(Status.Code.NOT_FOUND);
    assertThat(failure).hasMessageContaining("\"k\" was deleted by force");
    assertThat(second).doesNotExist();
    assertThat(leases()).isEmpty();
  }

  private <T> T prepareWhile(Supplier<T> other) throws Exception {
    AtomicReference<T> result = new AtomicReference<>();
    FailPoints meanwhile =
        point -> {
          if (point == FailPoint.PREPARE_AFTER_LEASES) {
            result.set(other.get());
          }
        };
    var unused =
        preparation(meanwhile, Duration.ofSeconds(60)).prepare(scope(new Metadata()), request());
    return Objects.requireNonNull(result.get());
  }

  private Preparation preparation(FailPoints failPoints, Duration workingTtl) {
    RegistryAccess registry =
        new RegistryAccess(service.registry, Duration.ofSeconds(5), Runnable::run);
    NodeConfig config = ServiceFixture.config(Map.of("PREPARE_REMOTE_CALLERS", "true"));
    AssetFiles files =
        new AssetFiles(StorageBackend.STORAGE_BACKEND_LOCAL, service.blobs, LocalCopies.none());
    return new Preparation(
        registry,
        new WorkingLeases(registry, timer, "prepare:test:", workingTtl),
        config.leases(),
        StorageBackend.STORAGE_BACKEND_LOCAL,
        service.blobs,
        files,
        Runnable::run,
        new Placement(List.of(service.vmRoot), Clock.systemUTC()),
        new CopiesAhead(Optional.empty(), files, registry, config.prepare()),
        SignatureCheck.none(),
        config.prepare(),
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
