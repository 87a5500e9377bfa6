package dev.assetmanagerd.backup;

import com.google.common.util.concurrent.AtomicDouble;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.DiskReserve;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.base.Ulids;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.log.v1.Backup;
import dev.assetmanagerd.log.v1.CompleteBackup;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.LogPosition;
import dev.assetmanagerd.registry.model.RegistryBusyException;
import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.stream.StreamDigester;
import dev.assetmanagerd.telemetry.Meters;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.micrometer.core.instrument.Counter;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestInputStream;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes backups: one at a time in the cluster's place, and one at a time for a client.
 *
 * <p>The cluster is told before the registry is copied, and from then on keeps all blobs that the
 * copy refers to. It is told again when the backup is verified: read back from its place, unpacked,
 * and its registry opened and compared with the copy. Thread-safe; blocks.
 */
final class BackupMaker {
  private static final Logger log = LoggerFactory.getLogger(BackupMaker.class);

  /** How long to wait for a snapshot, which copies the registry, too. */
  private static final Duration COPY_TIMEOUT = Duration.ofSeconds(60);

  private static final String COPY = "copy";
  private static final Duration COPY_PAUSE = Duration.ofMillis(100);

  private final BackupSettings options;
  private final BackupCatalog registry;
  private final Function<Path, LogPosition> copier;
  private final LongConsumer durations;
  private final Counter failures;
  private final AtomicDouble lastSize;
  private final Clock clock;
  private final LongSupplier nanoClock;
  private final FailPoints failPoints;
  private volatile OptionalLong makingSince = OptionalLong.empty();
  private final ReentrantLock making = new ReentrantLock();
  private final ReentrantLock handing = new ReentrantLock();

  /**
   * @param copier writes a consistent copy of this node's registry
   */
  BackupMaker(
      BackupSettings options,
      BackupCatalog registry,
      Function<Path, LogPosition> copier,
      Meters meters,
      Clock clock,
      LongSupplier nanoClock,
      FailPoints failPoints) {
    this.failPoints = failPoints;
    this.options = options;
    this.registry = registry;
    this.copier = copier;

    this.clock = clock;
    this.nanoClock = nanoClock;
    this.durations =
        meters.timer(
            "assetmanager_backup_duration",
            "Backups made and verified by this node, and how long they took");
    this.failures =
        meters.counter(
            "assetmanager_backup_failures", "Backups that this node could not make or verify");
    this.lastSize =
        meters.gauge(
            "assetmanager_backup_last_size_bytes", "Size of the last backup that this node made");
    meters.gauge(
        "assetmanager_backup_running_seconds",
        "How long this node's backup in progress has taken; 0 without one",
        () -> makingFor().toMillis() / 1000.0);
  }

  /** Receives the bytes of a backup. */
  @FunctionalInterface
  interface Receiver {
    void receive(Backup begun, StagedBackup copy) throws IOException;
  }

  /** Returns whether this node is making a backup in the cluster's place. */
  boolean isMaking() {
    return making.isLocked();
  }

  /** Returns how long that backup has been in progress; zero if there is none. */
  Duration makingFor() {
    OptionalLong since = makingSince;
    return since.isPresent()
        ? Duration.ofNanos(nanoClock.getAsLong() - since.getAsLong())
        : Duration.ZERO;
  }

  /**
   * Makes a scheduled backup in the cluster's place.
   *
   * @param term in which this node leads
   * @throws StatusRuntimeException if the backup could not be made or verified; the cluster has
   *     dropped it then
   */
  Backup makeIn(BackupDestination place, long term) {
    return measured(() -> makeAndVerify(place, term, Duration.ZERO));
  }

  /**
   * The same for a backup that a caller asks for. A time to keep it, however short, marks it as
   * such.
   */
  Backup makeOnRequest(BackupDestination place, long term, Duration keep) {
    return measured(() -> makeAndVerify(place, term, keep.isZero() ? Duration.ofMillis(1) : keep));
  }

  /**
   * Makes and verifies a backup that the registry does not list, and that therefore retains no
   * blobs.
   *
   * @param naming returns the file's name for the copy of the registry
   */
  void makeUnlisted(BackupDestination place, Function<RegistryView, String> naming) {
    var _ = measured(() -> writeUnlisted(place, naming));
  }

  private Backup writeUnlisted(BackupDestination place, Function<RegistryView, String> naming)
      throws IOException {
    Backup.Builder backup =
        Backup.newBuilder().setId(new Ulids(new SecureRandom()).next(clock.millis()));
    try (BackupWorkDirectory work = BackupWorkDirectory.in(options.work())) {
      StagedBackup copy = copy(backup.build(), work.part(COPY));
      backup.setLocation(place.location(copy.inspect(naming)));
      try {
        CompleteBackup made = writeAndVerify(place, backup.build(), copy, work);
        return backup.setSizeBytes(made.getSizeBytes()).setLogIndex(made.getLogIndex()).build();
      } catch (BadBackupException e) {
        place.delete(backup.getLocation());
        throw e;
      }
    }
  }

  private Backup measured(Job job) {
    long started = nanoClock.getAsLong();
    try {
      Backup made = exclusively(making, () -> make(job));
      durations.accept(nanoClock.getAsLong() - started);
      lastSize.set((double) made.getSizeBytes());
      log.info(
          "backup {} made in {} ms: {} bytes at {}, registry at index {}",
          made.getId(),
          TimeUnit.NANOSECONDS.toMillis(nanoClock.getAsLong() - started),
          made.getSizeBytes(),
          made.getLocation(),
          made.getLogIndex());
      return made;
    } catch (RuntimeException | Error e) {
      failures.increment();
      log.error("NO BACKUP WAS MADE: {}", e.getMessage(), e);
      throw e;
    }
  }

  /**
   * Makes a backup that the cluster does not manage, and hands over its bytes. The backup becomes
   * complete only when the client confirms that it has verified it.
   *
   * @param keep how long the cluster remembers the backup
   */
  void hand(Duration keep, Receiver receiver) {
    var _ =
        exclusively(
            handing,
            () -> {
              Backup begun = registry.begin("", keep, OptionalLong.empty());
              try (BackupWorkDirectory work = BackupWorkDirectory.in(options.work())) {
                receiver.receive(begun, copy(begun, work.part(COPY)));
              } catch (IOException | RuntimeException e) {
                boolean unusedToo = givenUp(begun, e);
                throw e;
              }
              return begun;
            });
  }

  /** Reads a backup from its place as a restore would, and compares it with its record. */
  UnpackedBackup verify(BackupDestination place, Backup backup, Path work) throws IOException {
    MessageDigest digest = StreamDigester.newSha256();
    UnpackedBackup unpacked;
    try (InputStream in = place.open(backup.getLocation());
        DigestInputStream digested = new DigestInputStream(in, digest)) {
      unpacked = BackupReader.read(digested, work);
    }
    String sha256 = Hashing.finish(digest).hex();
    if (!sha256.equals(backup.getSha256())) {
      throw new BadBackupException(
          "the file has the SHA-256 %s, but the SHA-256 recorded for the backup is %s"
              .formatted(sha256, backup.getSha256()));
    }
    if (!unpacked.manifest().id().equals(backup.getId())) {
      throw new BadBackupException(
          "the file holds a different backup than the requested one: " + unpacked.manifest().id());
    }
    return unpacked;
  }

  @FunctionalInterface
  private interface Job {
    Backup run() throws IOException;
  }

  private Backup exclusively(ReentrantLock one, Job job) {
    if (!one.tryLock()) {
      throw ApiErrors.failedPrecondition(
          "this node is making a backup already; try again when it is done");
    }
    try {
      return job.run();
    } catch (IOException | RuntimeException e) {
      throw BackupErrors.isNoSpace(e)
          ? BackupErrors.noSpace(
              "in " + options.work() + " of this node, where backups are prepared", e)
          : BackupErrors.of(e);
    } finally {
      one.unlock();
    }
  }

  private Backup make(Job job) throws IOException {
    makingSince = OptionalLong.of(nanoClock.getAsLong());
    try {
      return job.run();
    } finally {
      makingSince = OptionalLong.empty();
    }
  }

  private Backup makeAndVerify(BackupDestination place, long term, Duration keep)
      throws IOException {
    place.files().check();
    if (place.isDirectory()) {
      requireEarlierBackup(place);
    }
    Backup begun =
        registry.begin(place.location(options.fileName("{id}")), keep, OptionalLong.of(term));
    try (BackupWorkDirectory work = BackupWorkDirectory.in(options.work())) {
      return registry.complete(writeAndVerify(place, begun, copy(begun, work.part(COPY)), work));
    } catch (IOException | RuntimeException e) {
      if (givenUp(begun, e)) {
        deleteFile(place, begun, e);
      }
      throw e;
    }
  }

  /**
   * An empty mount point accepts files too. Backups there would be lost with this node, and would
   * displace the real ones, whose blobs would then be deleted.
   */
  private void requireEarlierBackup(BackupDestination place) throws IOException {
    List<Backup> earlier =
        registry.known().stream()
            .filter(backup -> backup.getState() == Backup.State.STATE_COMPLETE)
            .filter(backup -> backup.getLineage().equals(registry.lineage()))
            .filter(backup -> place.covers(backup.getLocation()))
            .toList();
    for (Backup backup : earlier.reversed()) {
      if (place.size(backup.getLocation()).isPresent()) {
        return;
      }
    }
    if (!earlier.isEmpty()) {
      throw ApiErrors.failedPrecondition(
          "BACKUP_LOCATION: on the leader, %s has none of the backups that the cluster has made there, such as %s. Mount the directory that all nodes share. If their files are gone for good, run \"assetmanagerd backup forget ID --keep-file\" for each that \"backup list\" shows there"
              .formatted(place.files().url(), earlier.getLast().getId()));
    }
  }

  private CompleteBackup writeAndVerify(
      BackupDestination place, Backup begun, StagedBackup copy, BackupWorkDirectory work)
      throws IOException {
    failPoints.hit(FailPoint.BACKUP_AFTER_COPY);
    Path file = work.directory().resolve(options.fileName(begun.getId()));
    BackupManifest.Part written;
    try (OutputStream out =
        new BufferedOutputStream(DiskReserve.newOutputStream(file), 256 << 10)) {
      written = copy.write(out);
    }
    // This frees space for reading the backup back.
    DurableFiles.deleteRecursively(work.directory().resolve(COPY));
    failPoints.hit(FailPoint.BACKUP_AFTER_ARCHIVE);
    keep(place, file, begun, written);
    Files.delete(file);
    failPoints.hit(FailPoint.BACKUP_AFTER_PUT);
    BackupManifest manifest = copy.manifest();
    Backup expected = begun.toBuilder().setSha256(written.sha256()).build();
    BackupManifest found = verify(place, expected, work.part("restored")).manifest();
    if (!found.stateHash().equals(manifest.stateHash())) {
      throw new BadBackupException(
          "the new backup failed verification: its registry has the unexpected state hash "
              + found.stateHash());
    }
    return CompleteBackup.newBuilder()
        .setBackupId(begun.getId())
        .setLogTerm(manifest.position().term())
        .setLogIndex(manifest.position().index())
        .setSizeBytes(written.sizeBytes())
        .setSha256(written.sha256())
        .setStateHash(manifest.stateHash())
        .build();
  }

  private static void keep(
      BackupDestination place, Path file, Backup begun, BackupManifest.Part written)
      throws IOException {
    try {
      place.put(file, begun.getLocation(), new Sha256(written.sha256()), written.sizeBytes());
    } catch (IOException e) {
      if (BackupErrors.isNoSpace(e)) {
        throw BackupErrors.noSpace("for " + begun.getLocation(), e);
      }
      throw e;
    }
  }

  private StagedBackup copy(Backup begun, Path directory) throws IOException {
    failPoints.hit(FailPoint.BACKUP_BEFORE_COPY);
    return StagedBackup.take(
        begun.getId(), options.origin(), this::copyWithRetries, clock.instant(), directory);
  }

  private LogPosition copyWithRetries(Path target) {
    long deadline = nanoClock.getAsLong() + COPY_TIMEOUT.toNanos();
    while (true) {
      try {
        return copier.apply(target);
      } catch (RegistryBusyException e) {
        if (nanoClock.getAsLong() - deadline > 0) {
          throw e;
        }
        pause();
      }
    }
  }

  private static void pause() {
    if (!Await.pause(COPY_PAUSE)) {
      throw ApiErrors.unavailable("this node is stopping");
    }
  }

  /**
   * Tries to drop a failed backup, and returns whether its file may be deleted.
   *
   * <p>If it is unknown whether the backup is complete, the file has to stay; the next leader finds
   * the backup pending. If the cluster no longer knows the backup, the next leader has dropped it,
   * but could not delete a file that was stored later.
   */
  private boolean givenUp(Backup begun, Exception reason) {
    try {
      registry.forget(begun.getId(), false);
      return true;
    } catch (StatusRuntimeException e) {
      reason.addSuppressed(e);
      return e.getStatus().getCode() == Status.Code.NOT_FOUND;
    }
  }

  private void deleteFile(BackupDestination place, Backup begun, Exception reason) {
    try {
      place.delete(begun.getLocation());
      registry.forget(begun.getId(), true);
    } catch (IOException | StatusRuntimeException e) {
      reason.addSuppressed(e);
    }
  }
}
