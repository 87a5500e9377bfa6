package dev.assetmanagerd.backup;

import com.google.common.util.concurrent.AtomicDouble;
import dev.assetmanagerd.log.v1.Backup;
import dev.assetmanagerd.log.v1.Backup.State;
import dev.assetmanagerd.log.v1.BackupsTended;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.telemetry.Meters;
import dev.assetmanagerd.vm.recovery.DeletionRights;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Forgets backups that exceed the number to keep, have expired, or were begun by a former leader
 * and never completed. Blobs that only they needed are released. Works from the registry's list of
 * backups, even if no place is configured.
 *
 * <p>A backup is FORGETTING until its file is deleted, and only then disappears from the list. So
 * every complete backup should have its file; missing ones are reported.
 *
 * <p>Only scheduled backups displace scheduled ones. Any newer backup counts against a requested
 * one, once the time to keep that has passed.
 *
 * <p>Backups from before a restore of the cluster count towards the number to keep. Their files are
 * not deleted, because the old cluster, or another one restored from it, may still use them.
 *
 * <p>For one thread at a time, except {@link #deleteAndForget} and the methods that only read.
 */
final class BackupRetention {
  private static final Logger log = LoggerFactory.getLogger(BackupRetention.class);

  private final BackupSettings options;
  private final Clock clock;
  private final Optional<BackupDestination> place;
  private final BackupCatalog registry;
  private final BackupMaker maker;
  private final Supplier<DeletionRights> rights;
  private final AtomicDouble filesMissing;

  /** Ids of backups whose files were missing at the last check. They have been logged. */
  private Set<String> missing = Set.of();

  BackupRetention(
      BackupSettings options,
      Clock clock,
      Optional<BackupDestination> place,
      BackupCatalog registry,
      BackupMaker maker,
      Supplier<DeletionRights> rights,
      Meters meters) {
    this.rights = rights;
    this.options = options;
    this.clock = clock;
    this.place = place;
    this.registry = registry;
    this.maker = maker;
    this.filesMissing =
        meters.gauge(
            "assetmanager_backup_files_missing",
            "Complete backups whose file this node did not find while it was the leader");
  }

  /**
   * Checks all backups once. Updates the registry first, because the place may not answer.
   *
   * @param leads whether this node still leads in that term
   */
  void run(long term, BooleanSupplier leads) {
    if (!leads.getAsBoolean() || !registry.anythingToTend()) {
      found(Set.of());
      return;
    }
    giveUpInterrupted(leads);
    prune(leads);
    tend(term, leads);
    finishForgetting(leads);
    checkFiles();
  }

  private void tend(long term, BooleanSupplier leads) {
    boolean more = true;
    while (more && leads.getAsBoolean()) {
      BackupsTended tended = registry.tend(term, rights.get());
      tended.getBackupIdsList().forEach(id -> log.info("backup {} has expired", id));
      if (tended.getReleasedBlobs() > 0) {
        log.info(
            "{} blobs are no longer kept for backups; {} of them are being deleted",
            tended.getReleasedBlobs(),
            tended.getCondemnedBlobs());
      }
      more = tended.getMore();
    }
  }

  /**
   * Drops backups that a former leader has begun. Only the leader makes backups in the place, so a
   * pending one that this node is not making was interrupted.
   */
  private void giveUpInterrupted(BooleanSupplier leads) {
    for (Backup backup : registry.known()) {
      boolean interrupted =
          isOurs(backup)
              && !backup.getLocation().isEmpty()
              && isPending(backup)
              && !maker.isMaking()
              && registry.known().stream()
                  .filter(now -> now.getId().equals(backup.getId()))
                  .anyMatch(BackupRetention::isPending); // it may have been completed just now
      if (interrupted && leads.getAsBoolean()) {
        log.warn("backup {} was interrupted; it is dropped", backup.getId());
        registry.forget(backup.getId(), false);
      }
    }
  }

  private static boolean isPending(Backup backup) {
    return backup.getState() == State.STATE_PENDING;
  }

  private void prune(BooleanSupplier leads) {
    List<Backup> complete =
        registry.known().stream()
            .filter(backup -> backup.getState() == State.STATE_COMPLETE)
            .filter(backup -> !backup.getLocation().isEmpty())
            .toList();
    for (int i = 0; i < complete.size() && leads.getAsBoolean(); i++) {
      Backup backup = complete.get(i);
      if (!isSurplus(backup, complete.subList(i + 1, complete.size()))) {
        continue;
      }
      if (!isOurs(backup)) {
        registry.forget(backup.getId(), true);
        log.info(
            "forgot backup {} from before the restore of the cluster; its file {} stays",
            backup.getId(),
            backup.getLocation());
      } else if (place.isPresent()) {
        registry.forget(backup.getId(), false);
      }
    }
  }

  private boolean isSurplus(Backup backup, List<Backup> newer) {
    // Without a schedule, nothing would ever replace the scheduled ones.
    boolean onlyScheduled = isScheduled(backup) && !options.interval().isZero();
    return keptFor(backup).isZero()
        && newer.stream().filter(other -> !onlyScheduled || isScheduled(other)).count()
            >= options.keep();
  }

  private static boolean isScheduled(Backup backup) {
    return backup.getKeepMillis() == 0;
  }

  /** What is left of the time for which a caller wanted a backup in the place kept. */
  Duration keptFor(Backup backup) {
    long seconds = backup.getKeepMillis() / 1000;
    return Duration.ofSeconds(
        Math.clamp(
            backup.getCompletedAt() + seconds - clock.instant().getEpochSecond(), 0, seconds));
  }

  private void finishForgetting(BooleanSupplier leads) {
    for (Backup backup : registry.known()) {
      if (backup.getState() == State.STATE_FORGETTING && leads.getAsBoolean()) {
        try {
          deleteAndForget(backup);
        } catch (IOException e) {
          log.warn("cannot delete {}; will try again: {}", backup.getLocation(), e.toString());
          if (e instanceof BlobStoreUnavailableException) {
            return; // further attempts are pointless
          }
        }
      }
    }
  }

  /**
   * Deletes the file of a backup that is FORGETTING, if it is this cluster's to delete, and forgets
   * the backup.
   *
   * @throws IOException if the file cannot be deleted now; the backup stays FORGETTING, and
   *     protects no blobs
   */
  void deleteAndForget(Backup backup) throws IOException {
    if (isOurs(backup) && !backup.getLocation().isEmpty()) {
      place
          .orElseThrow(() -> new IOException("no place for backups is configured"))
          .delete(backup.getLocation());
    }
    registry.forget(backup.getId(), true);
    log.info("forgot backup {}", backup.getId());
  }

  private void checkFiles() {
    if (place.isEmpty()) {
      return;
    }
    Set<String> absent = new HashSet<>();
    for (Backup backup : complete()) {
      try {
        OptionalLong size = place.get().size(backup.getLocation());
        if (size.isEmpty() || size.getAsLong() != backup.getSizeBytes()) {
          absent.add(backup.getId());
          reportAbsent(backup, size);
        }
      } catch (BlobStoreUnavailableException e) {
        log.warn("cannot check {} and further files: {}", backup.getLocation(), e.toString());
        return; // keeps the result of the last check
      } catch (IOException e) {
        log.warn("cannot check {}: {}", backup.getLocation(), e.toString());
      }
    }
    found(absent);
  }

  private void reportAbsent(Backup backup, OptionalLong size) {
    if (!missing.contains(backup.getId())) {
      log.error(
          "BACKUP {} IS NOT THERE: {} has {} bytes, not {}",
          backup.getId(),
          backup.getLocation(),
          size.isEmpty() ? "no" : size.getAsLong(),
          backup.getSizeBytes());
    }
  }

  private void found(Set<String> absent) {
    missing = absent;
    filesMissing.set(absent.size());
  }

  /** Returns the complete backups of this generation of the cluster, oldest first. */
  List<Backup> complete() {
    return registry.known().stream()
        .filter(backup -> backup.getState() == State.STATE_COMPLETE)
        .filter(backup -> !backup.getLocation().isEmpty())
        .filter(this::isOurs)
        .toList();
  }

  /**
   * Returns when the newest backup was completed, in Unix seconds; 0 if there is none. Newest means
   * last made: a wrong clock may have given an earlier backup a later time.
   */
  long lastSuccessSeconds() {
    List<Backup> complete = complete();
    return complete.isEmpty() ? 0 : complete.getLast().getCompletedAt();
  }

  /** The same for the newest scheduled backup, so that requested ones do not postpone the next. */
  long lastScheduledSeconds() {
    List<Backup> scheduled = complete().stream().filter(BackupRetention::isScheduled).toList();
    return scheduled.isEmpty() ? 0 : scheduled.getLast().getCompletedAt();
  }

  boolean isOurs(Backup backup) {
    return backup.getLineage().equals(registry.lineage());
  }
}
