package dev.assetmanagerd.garbage;

import com.google.rpc.Code;
import dev.assetmanagerd.asset.DurationFormatter;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.garbage.v1.SweepOrphansRequest;
import dev.assetmanagerd.garbage.v1.SweepOrphansResponse;
import dev.assetmanagerd.leader.LeaderJobs;
import dev.assetmanagerd.settings.GarbageOptions;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.telemetry.Meters;
import dev.assetmanagerd.vm.erasure.ErasureRecords;
import dev.assetmanagerd.vm.recovery.VmReconciler;
import io.grpc.Context;
import io.grpc.Deadline;
import io.micrometer.core.instrument.Counter;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the store and the registry on the leader. Finds records without a blob, blobs without a
 * record, and leftovers of uploads. Only one sweep runs at a time.
 *
 * <p>If no asset is registered, a sweep deletes blobs only if the caller explicitly allows it. This
 * may be a new cluster on the store of a lost one, and a restore will need the blobs.
 *
 * <p>Records are checked first. If most of them have no blob, this is probably the wrong store, and
 * nothing in it is changed. If most blobs have no record, this is probably the wrong registry, and
 * a scheduled sweep leaves them alone, as it does after a recovery. A requested sweep deletes them.
 */
final class OrphanSweep {
  private static final Logger log = LoggerFactory.getLogger(OrphanSweep.class);
  private static final Duration LEFTOVER_AGE = Duration.ofDays(1);

  private final RegistryAccess registry;
  private final LeaderJobs leader;
  private final Clock clock;
  private final GarbageOptions options;
  private final OrphanBlobs orphans;
  private final MissingBlobs missing;
  private final BlobStore store;
  private final UploadPartSweep parts;
  private final BlockIndexSweep indexes;
  private final DeletedAssetPurger expired;
  private final StoreOwnership ownership;
  private final VmReconciler reconciler;
  private final Counter condemned;
  private final Counter refused;
  private final AtomicBoolean running = new AtomicBoolean();

  OrphanSweep(
      NodeContext node,
      GarbageOptions options,
      OrphanBlobs orphans,
      MissingBlobs missing,
      BlobStore store,
      UploadPartSweep parts,
      BlockIndexSweep indexes,
      DeletedAssetPurger expired,
      StoreOwnership ownership,
      VmReconciler reconciler) {
    this.expired = expired;
    this.ownership = ownership;
    this.reconciler = reconciler;
    this.indexes = indexes;
    this.registry = node.registry();
    this.leader = node.leader();
    this.clock = node.clock();
    this.options = options;
    this.orphans = orphans;
    this.missing = missing;
    this.store = store;
    this.parts = parts;
    Meters meters = node.meters();
    this.condemned =
        meters.counter(
            "assetmanager_orphan_blobs", "Blobs without a record that sweeps found and condemned");
    this.refused =
        meters.counter(
            "assetmanager_sweeps_refused",
            "Sweeps that changed nothing, because the store does not seem to belong to this registry");
  }

  /** Sweeps on request. Blocks until it is done or the deadline has passed. */
  SweepOrphansResponse run(SweepOrphansRequest request) throws IOException {
    long seconds = FieldChecks.seconds("min_age_seconds", request.getMinAgeSeconds());
    Duration minAge = seconds == 0 ? options.orphanAge() : Duration.ofSeconds(seconds);
    long term = leader.requireTerm();
    Deadline deadline = registry.deadlineForLongWork();
    Runnable check =
        () -> {
          stopUnlessLeading(term);
          stopUnlessWanted(deadline);
        };
    return sweep(
        new Plan(term, minAge, request.getDryRun(), true, request.getAllowEmptyRegistry()), check);
  }

  /** Sweeps on schedule. */
  void runOnSchedule(long term) throws IOException {
    SweepOrphansResponse found =
        sweep(
            new Plan(term, options.orphanAge(), false, false, false),
            () -> stopUnlessLeading(term));
    if (found.getOrphanBlobCount() > 0 || found.getAssetWithoutBlobCount() > 0) {
      log.info(
          "the sweep found {} blobs of {} bytes without a record, and {} assets without a blob",
          found.getOrphanBlobCount(),
          found.getOrphanBytes(),
          found.getAssetWithoutBlobCount());
    }
  }

  private void stopUnlessLeading(long term) {
    if (!leader.holds(term)) {
      throw ApiErrors.outcomeUnknown(
          Code.UNAVAILABLE, "this node stopped leading in the middle of a sweep");
    }
  }

  private static void stopUnlessWanted(Deadline deadline) {
    if (Context.current().isCancelled()) {
      throw ApiErrors.cancelled("the client cancelled the sweep for orphaned blobs");
    }
    if (deadline.isExpired()) {
      throw ApiErrors.outcomeUnknown(
          "the sweep for orphaned blobs timed out; run it again with a longer timeout");
    }
  }

  /**
   * The options of one sweep.
   *
   * @param minAge of blobs without a record
   * @param asked whether somebody requested the sweep, and is responsible for it
   * @param allowEmpty whether to delete blobs even if no asset is registered
   */
  private record Plan(
      long term, Duration minAge, boolean dryRun, boolean asked, boolean allowEmpty) {}

  private SweepOrphansResponse sweep(Plan plan, Runnable check) throws IOException {
    if (!running.compareAndSet(false, true)) {
      throw ApiErrors.resourceExhausted(
          "a sweep is already running on this node; try again when it has finished");
    }
    try {
      registry.awaitLinearizable();
      Optional<String> foreign = plan.dryRun() ? Optional.empty() : ownership.look();
      if (foreign.isPresent()) {
        refused.increment();
        throw ErrorReason.STORE_NOT_OWNED.error("nothing was swept: " + foreign.get());
      }
      SweepReport report = new SweepReport();
      lookForMissing(plan, report, check);
      lookForOrphans(plan, report, check);

      if (!plan.dryRun()) {
        report.uploads(parts.run(check));
        indexes.run(check);
        int leftovers = store.cleanUp(LEFTOVER_AGE);
        log.debug("deleted {} leftover files of uploads", leftovers);
      }
      SweepOrphansResponse response = report.response();
      if (!plan.dryRun()) {

        condemned.increment((double) response.getOrphanBlobCount());
      }
      return response;
    } finally {
      running.set(false);
    }
  }

  private void lookForMissing(Plan plan, SweepReport report, Runnable check) throws IOException {
    MissingBlobs.Found found = missing.find(store, check);
    if (found.isImplausible()) {
      String text =
          ("%d of %d assets have no blob in the store, so this is probably the wrong store."
                  + " Nothing was changed. If it has lost them, run store repair")
              .formatted(found.missing().size() + found.unchecked(), found.available());
      if (!plan.dryRun()) {
        refused.increment();
        log.error("SWEEP REFUSED: {}", text);
      }
      throw ApiErrors.failedPrecondition(text);
    }
    if (!plan.dryRun()) {
      missing.record(plan.term(), found, check);
    }
    found.missing().forEach(report::withoutBlob);
    found.stillMissing().forEach(report::withoutBlob);
    found.found().forEach(report::foundAgain);
  }

  private void lookForOrphans(Plan plan, SweepReport report, Runnable check) throws IOException {
    OrphanBlobs.Found found = orphans.find(plan.minAge(), check);
    // After the listing, so that a record which arrives meanwhile still protects its blobs.
    reconciler.reconcileAll(plan.dryRun(), found.orphans()::remove).requireReadable();
    if (plan.asked() && isRecoveryYoungerThan(plan.minAge())) {
      report.warn(
          "no blob is deleted within %s of a recovery, because the records of saves may still be arriving from a replica. So the hold stays, and no older image is collected on schedule. Run gc sweep again later, or use --min-age 1s if the store is complete"
              .formatted(DurationFormatter.text(plan.minAge().toSeconds())));
      if (!plan.dryRun()) {
        return;
      }
    }
    if (plan.dryRun()) {
      report.orphans(expired.heldBlobs());
      report.orphans(found.orphans());
    } else if (!found.orphans().isEmpty() && !plan.allowEmpty() && isRegistryEmpty()) {
      refuseWithoutAssets(plan, found.orphans().size());
    } else if (!plan.asked() && ownership.keepsOrphans() && !found.orphans().isEmpty()) {
      refused.increment();
      log.error(
          "SWEEP REFUSED: {} blobs have had no record since the recovery, and may be your images."
              + " Register those that you need with asset register, and then run gc sweep",
          found.orphans().size());
    } else if (!plan.asked()
        && SweepSafetyCheck.isImplausible(found.orphans().size(), found.listed())) {
      refused.increment();
      log.error(
          "SWEEP REFUSED: {} of {} blobs in the store have no record, so they probably belong to"
              + " another registry. They were not deleted; to delete them, run gc sweep",
          found.orphans().size(),
          found.listed());
    } else if (!plan.asked()) {
      condemnOnSchedule(plan, found, report, check);
    } else {
      if (ownership.keepsOrphans()) {
        new ErasureRecords(registry, store, orphans::backend).deleteUnreferencedQuarantined();
      }
      Map<String, Long> held = expired.heldBlobs();
      report.orphans(held);
      expired.purgeAll(plan.term(), check);
      // After a recovery, purging leaves the blobs of images in the store.
      orphans.condemn(CallScope.current(), plan.term(), held, new SweepReport(), check);
      orphans.condemn(CallScope.current(), plan.term(), found.orphans(), report, check);
      if (ownership.keepsOrphans()) {
        liftHold(found, report);
      }
    }
  }

  /**
   * The blobs that were too young for this sweep are younger than the hold, too, so it does not
   * wait for them. Scheduled sweeps spare those that they cannot explain.
   */
  private void liftHold(OrphanBlobs.Found found, SweepReport report) {
    if (found.complete()) {
      ownership.keepOrphans(false);
    }
    if (ownership.keepsOrphans()) {
      report.warn(
          "the hold stays, and no older image is collected on schedule; run gc sweep again");
    } else {
      report.liftedHold();
    }
  }

  /**
   * A blob's own age does not show that its record has had time to arrive: a copy can keep the time
   * of its original, and a replica can delete a VM's old record before it gets the new one.
   */
  private boolean isRecoveryYoungerThan(Duration minAge) {
    long now = clock.instant().getEpochSecond();
    // The shortest age never waits, even if the clock has been set back.
    return registry
        .readLocal(view -> view.recoveryRecords().unswept())
        .filter(owner -> Math.max(1, now - owner.getRecoveredAt()) < minAge.toSeconds())
        .isPresent();
  }

  private void condemnOnSchedule(
      Plan plan, OrphanBlobs.Found found, SweepReport report, Runnable check) {
    int all = found.orphans().size();
    if (found.orphans().keySet().removeAll(found.unexplained())) {
      refused.increment();
      log.warn(
          "SWEEP REFUSED for {} blobs without a record that were copied into the store, or written before this node started."
              + " They may be from a migration, or uploads that a rollback has lost; if they are garbage, run gc sweep",
          all - found.orphans().size());
    }
    orphans.condemn(
        CallScope.ofThisNode(),
        plan.term(),
        orphans.seenFor(plan.minAge(), found.orphans()),
        report,
        check);
  }

  /**
   * Assets of any status count: even one that is being deleted shows that the registry had assets.
   */
  private boolean isRegistryEmpty() {
    return registry.readLocal(view -> view.counts().assets()) == 0;
  }

  private void refuseWithoutAssets(Plan plan, int orphans) {
    String text =
        orphans
            + " blobs in the store have no record, and no asset is registered at all, so this is"
            + " probably a new cluster on the store of another. Nothing was"
            + " deleted";
    refused.increment();
    log.error("SWEEP REFUSED: {}", text);
    if (plan.asked()) {
      throw ApiErrors.failedPrecondition(
          text + "; if they are garbage, run gc sweep --allow-empty-registry");
    }
  }
}
