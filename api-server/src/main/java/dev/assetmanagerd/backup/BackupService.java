package dev.assetmanagerd.backup;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.backup.v1.Backup.State;
import dev.assetmanagerd.backup.v1.BackupHeader;
import dev.assetmanagerd.backup.v1.BackupServiceGrpc;
import dev.assetmanagerd.backup.v1.BackupTrailer;
import dev.assetmanagerd.backup.v1.ConfirmBackupRequest;
import dev.assetmanagerd.backup.v1.ConfirmBackupResponse;
import dev.assetmanagerd.backup.v1.CreateBackupRequest;
import dev.assetmanagerd.backup.v1.CreateBackupResponse;
import dev.assetmanagerd.backup.v1.ForgetBackupRequest;
import dev.assetmanagerd.backup.v1.ForgetBackupResponse;
import dev.assetmanagerd.backup.v1.ListBackupsRequest;
import dev.assetmanagerd.backup.v1.ListBackupsResponse;
import dev.assetmanagerd.backup.v1.StreamBackupRequest;
import dev.assetmanagerd.backup.v1.StreamBackupResponse;
import dev.assetmanagerd.backup.v1.VerifyBackupRequest;
import dev.assetmanagerd.backup.v1.VerifyBackupResponse;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.FlowControlledStream;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.leader.LeaderJobs;
import dev.assetmanagerd.log.v1.Backup;
import dev.assetmanagerd.log.v1.CompleteBackup;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.store.StoredBackupName;
import dev.assetmanagerd.text.FileText;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;

/** The backup service for operators. Each call has its own thread. */
final class BackupService implements BackupServiceGrpc.AsyncService {
  private static final Duration IDLE_MAX = Duration.ofMinutes(2);
  private static final Duration CHECK_MAX = Duration.ofSeconds(5);
  private static final int CHUNK_BYTES = 256 << 10;
  private static final Duration KEEP_MAX = Duration.ofDays(3_650);

  private final BackupSettings options;
  private final Optional<BackupDestination> place;
  private final BackupCatalog registry;
  private final BackupMaker maker;
  private final LeaderJobs leader;
  private final BackupRetention retention;
  private final BlobStore blobs;
  private final Executor threads;

  /**
   * @param blobs the cluster's blob store
   * @param threads may reject calls
   */
  BackupService(
      BackupSettings options,
      Optional<BackupDestination> place,
      BackupCatalog registry,
      BackupMaker maker,
      LeaderJobs leader,
      BackupRetention retention,
      BlobStore blobs,
      Executor threads) {
    this.options = options;
    this.place = place;
    this.registry = registry;
    this.maker = maker;
    this.leader = leader;
    this.retention = retention;
    this.blobs = blobs;
    this.threads = threads;
  }

  @Override
  public void createBackup(
      CreateBackupRequest request, StreamObserver<CreateBackupResponse> response) {
    answer(
        "CreateBackup",
        response,
        () ->
            CreateBackupResponse.newBuilder()
                .setBackup(
                    message(
                        maker.makeOnRequest(
                            requiredPlace(), leader.requireTerm(), keep(request.getKeepSeconds()))))
                .build());
  }

  @Override
  public void streamBackup(
      StreamBackupRequest request, StreamObserver<StreamBackupResponse> response) {
    var call = (ServerCallStreamObserver<StreamBackupResponse>) response;
    var stream = new FlowControlledStream<>(call, IDLE_MAX);
    execute(
        "StreamBackup",
        response,
        () -> {
          maker.hand(keep(request.getKeepSeconds()), (begun, copy) -> send(begun, copy, stream));
          call.onCompleted();
        });
  }

  private void send(
      Backup begun, StagedBackup copy, FlowControlledStream<StreamBackupResponse> stream)
      throws IOException {
    stream.send(
        StreamBackupResponse.newBuilder()
            .setHeader(
                BackupHeader.newBuilder()
                    .setBackupId(begun.getId())
                    .setFileName(options.fileName(begun.getId())))
            .build());
    BackupManifest.Part written = copy.write(new BufferedOutputStream(chunks(stream), CHUNK_BYTES));
    stream.send(
        StreamBackupResponse.newBuilder()
            .setTrailer(
                BackupTrailer.newBuilder()
                    .setSizeBytes(written.sizeBytes())
                    .setSha256(written.sha256()))
            .build());
  }

  /** Sends the bytes of each write as one message. */
  private static OutputStream chunks(FlowControlledStream<StreamBackupResponse> stream) {
    return new OutputStream() {
      @Override
      public void write(int b) {
        write(new byte[] {(byte) b}, 0, 1);
      }

      @Override
      public void write(byte[] bytes, int offset, int length) {
        ByteString chunk = ByteString.copyFrom(bytes, offset, length);
        stream.send(StreamBackupResponse.newBuilder().setChunk(chunk).build());
      }
    };
  }

  private static Duration keep(long seconds) {
    if (seconds < 0 || seconds > KEEP_MAX.toSeconds()) {
      throw ApiErrors.invalid(
          "keep_seconds", "%d is not 0 to %d".formatted(seconds, KEEP_MAX.toSeconds()));
    }
    return Duration.ofSeconds(seconds);
  }

  @Override
  public void confirmBackup(
      ConfirmBackupRequest request, StreamObserver<ConfirmBackupResponse> response) {
    answer(
        "ConfirmBackup",
        response,
        () -> {
          Backup complete =
              registry.complete(
                  CompleteBackup.newBuilder()
                      .setBackupId(request.getBackupId())
                      .setLogTerm(request.getLogTerm())
                      .setLogIndex(request.getLogIndex())
                      .setSizeBytes(request.getSizeBytes())
                      .setSha256(request.getSha256())
                      .setStateHash(request.getStateHash())
                      .build());
          return ConfirmBackupResponse.newBuilder().setBackup(message(complete)).build();
        });
  }

  @Override
  public void listBackups(
      ListBackupsRequest request, StreamObserver<ListBackupsResponse> response) {
    answer(
        "ListBackups",
        response,
        () -> {
          registry.awaitLinearizable();
          ListBackupsResponse.Builder all =
              ListBackupsResponse.newBuilder().setHasPlace(place.isPresent());
          all.addAllBackups(checked(registry.known()));
          if (request.getInStore()) {
            StoredBackupName.list(blobs.files()).forEach(backup -> all.addInStore(message(backup)));
          }
          return all.build();
        });
  }

  /**
   * Looks for the files, but not for long, because the list is needed most when something hangs.
   */
  private List<dev.assetmanagerd.backup.v1.Backup> checked(List<Backup> backups) {
    Map<String, State> found = new ConcurrentHashMap<>();
    List<Backup> stored =
        backups.stream()
            .filter(backup ->
                backup.getState() == Backup.State.STATE_COMPLETE && !backup.getLocation().isEmpty())
            .toList();
    stored.forEach(backup -> found.put(backup.getId(), State.STATE_UNCHECKED));
    place.ifPresent(files -> {
      var _ =
          Await.failure(
              CompletableFuture.runAsync(
                  () -> lookFor(stored, files, found), Thread::startVirtualThread),
              CHECK_MAX);
    });
    return backups.stream()
        .map(this::message)
        .map(backup ->
            backup.toBuilder()
                .setState(found.getOrDefault(backup.getId(), backup.getState()))
                .build())
        .toList();
  }

  private static void lookFor(
      List<Backup> backups, BackupDestination files, Map<String, State> found) {
    try {
      for (Backup backup : backups.reversed()) {
        if (files.covers(backup.getLocation())) {
          boolean whole =
              files.size(backup.getLocation()).equals(OptionalLong.of(backup.getSizeBytes()));
          found.put(backup.getId(), whole ? State.STATE_COMPLETE : State.STATE_MISSING);
        }
      }
    } catch (IOException e) {
      // The others stay unchecked. The leader's own check logs the reason.
    }
  }

  @Override
  public void verifyBackup(
      VerifyBackupRequest request, StreamObserver<VerifyBackupResponse> response) {
    answer("VerifyBackup", response, () -> verify(request));
  }

  private VerifyBackupResponse verify(VerifyBackupRequest request) throws IOException {
    Backup backup = known(request.getBackupId());
    if (backup.getLocation().isEmpty()) {
      throw ApiErrors.failedPrecondition(
          "backup_id: the file of backup %s was sent to a client, so the cluster has no copy; verify that file by its path"
              .formatted(backup.getId()));
    }
    if (backup.getState() != Backup.State.STATE_COMPLETE) {
      throw ApiErrors.failedPrecondition(
          "backup_id: backup %s is not complete".formatted(backup.getId()));
    }
    try (BackupWorkDirectory work = BackupWorkDirectory.in(options.work())) {
      UnpackedBackup found = maker.verify(requiredPlace(), backup, work.part("restored"));
      VerifyBackupResponse.Builder verified =
          VerifyBackupResponse.newBuilder()
              .setBackup(message(backup))
              .setAssets(found.manifest().counts().assets())
              .setLeases(found.manifest().counts().leases())
              .setBlobs(found.manifest().blobCount());
      if (request.getCheckBlobs()) {
        BackupBlobCheck check = BackupBlobCheck.of(found, blobs);
        verified
            .setBlobsChecked(check.checked())
            .setBlobsMissing(check.missing())
            .addAllMissingLocations(check.locations());
      }
      return verified.build();
    }
  }

  @Override
  public void forgetBackup(
      ForgetBackupRequest request, StreamObserver<ForgetBackupResponse> response) {
    answer(
        "ForgetBackup",
        response,
        () -> {
          var _ = leader.requireTerm();
          Backup backup = known(request.getBackupId());
          if (backup.getState() == Backup.State.STATE_PENDING && maker.isMaking()) {
            throw ApiErrors.failedPrecondition(
                "backup_id: backup %s is being made".formatted(backup.getId()));
          }
          if (!request.getKeepFile() && !backup.getLocation().isEmpty()) {
            requireDeletable(backup);
            registry.forget(backup.getId(), false);
            deleteAndForget(backup);
          } else {
            registry.forget(backup.getId(), true);
          }
          return ForgetBackupResponse.getDefaultInstance();
        });
  }

  private void requireDeletable(Backup backup) throws IOException {
    String obstacle;
    if (!retention.isOurs(backup)) {
      obstacle = "was made before this cluster was restored, so it does not delete it";
    } else if (backup.getState() == Backup.State.STATE_COMPLETE
        && requiredPlace().size(backup.getLocation()).isEmpty()) {
      obstacle = "is not there; check that its file system is mounted";
    } else {
      return;
    }
    throw ApiErrors.failedPrecondition(
        "backup_id: the file %s %s. To forget the backup without deleting a file, use keep_file (--keep-file)"
            .formatted(backup.getLocation(), obstacle));
  }

  private void deleteAndForget(Backup backup) {
    try {
      retention.deleteAndForget(backup);
    } catch (IOException e) {
      throw ApiErrors.failedPrecondition(
          "backup_id: the file %s cannot be deleted: %s. The backup no longer protects its blobs, and the leader keeps trying; to leave the file, use keep_file (--keep-file)"
              .formatted(backup.getLocation(), FileText.describe(e)));
    }
  }

  private Backup known(String id) {
    registry.awaitLinearizable();
    return registry.known().stream()
        .filter(backup -> backup.getId().equals(id))
        .findFirst()
        .orElseThrow(() -> ApiErrors.notFound("no backup has the id \"" + id + "\""));
  }

  private BackupDestination requiredPlace() {
    return place.orElseThrow(() ->
        ApiErrors.failedPrecondition(
            "no place for backups is configured; set UNKEY_ASSETMANAGERD_BACKUP_LOCATION,"
                + " or write the backup to a file"));
  }

  private static dev.assetmanagerd.backup.v1.Backup message(StoredBackupName backup) {
    return dev.assetmanagerd.backup.v1.Backup.newBuilder()
        .setState(State.STATE_COMPLETE)
        .setLocation(backup.url())
        .setBegunAt(backup.madeAt().getEpochSecond())
        .setCompletedAt(backup.madeAt().getEpochSecond())
        .setLogIndex(backup.index())
        .build();
  }

  private dev.assetmanagerd.backup.v1.Backup message(Backup backup) {
    long left = backup.getExpiresAtMillis() - registry.clusterTimeMillis();
    return dev.assetmanagerd.backup.v1.Backup.newBuilder()
        .setId(backup.getId())
        .setStateValue(backup.getStateValue())
        .setLocation(backup.getLocation())
        .setBegunAt(backup.getBegunAt())
        .setCompletedAt(backup.getCompletedAt())
        .setLogIndex(backup.getLogIndex())
        .setSizeBytes(backup.getSizeBytes())
        .setSha256(backup.getSha256())
        .setStateHash(backup.getStateHash())
        .setExpiresInSeconds(
            backup.getExpiresAtMillis() == 0
                ? retention.keptFor(backup).toSeconds()
                : Math.max(1, TimeUnit.MILLISECONDS.toSeconds(left)))
        .setEarlierLife(!retention.isOurs(backup))
        .build();
  }

  private <S> void answer(String name, StreamObserver<S> response, Callable<S> method) {
    // Without a handler, a response to a cancelled call would throw.
    ((ServerCallStreamObserver<S>) response).setOnCancelHandler(() -> {});
    execute(
        name,
        response,
        () -> {
          S message = method.call();
          response.onNext(message);
          response.onCompleted();
        });
  }

  /** Work that may throw. */
  @FunctionalInterface
  private interface Work {
    void run() throws Exception;
  }

  private void execute(String method, StreamObserver<?> response, Work work) {
    try {
      threads.execute(
          BackupCatalog.withOrigin(
              "BackupService/" + method,
              () -> {
                try {
                  work.run();
                } catch (Exception e) {
                  response.onError(BackupErrors.of(e));
                }
              }));
    } catch (RejectedExecutionException e) {
      response.onError(
          BackupErrors.of(
              ApiErrors.resourceExhausted(
                  "too many operations on backups are running on this node; nothing was changed")));
    }
  }
}
