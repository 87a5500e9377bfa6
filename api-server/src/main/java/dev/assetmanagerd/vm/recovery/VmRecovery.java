package dev.assetmanagerd.vm.recovery;

import com.google.common.collect.Comparators;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.ClusterOperation;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.recovery.v1.RecoverVmsRequest;
import dev.assetmanagerd.recovery.v1.RecoverVmsResponse;
import dev.assetmanagerd.recovery.v1.RecoveredVm;
import dev.assetmanagerd.storage.blob.BlobListing;
import dev.assetmanagerd.store.StoreOwnerMarkers;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.store.StoreTakeover;
import dev.assetmanagerd.store.StoredBackupName;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs {@code vm recover}: takes the store over if necessary, and reconciles all VMs thoroughly, a
 * few parts in each call. Thread-safe; blocks.
 */
public final class VmRecovery {
  private static final Duration CALL_TIME = Duration.ofSeconds(2);
  private static final Duration ANSWER_POLL = Duration.ofSeconds(1);

  private static final Duration LONGEST_GAP = Duration.ofMinutes(1);

  private final RegistryAccess registry;
  private final StoreOwnership ownership;
  private final VmReconciler reconciler;
  private final StoreTakeover takeover;
  private final Supplier<List<String>> hostClaims;

  /** What one run of the command keeps between its calls. */
  private record Session(
      VmReconciliation.Options options, VmRecoveryScan scan, BlobListing listing) {}

  private @Nullable Session session;

  /** A caller that comes back after this needs a new listing. */
  private Deadline sessionEnd = Deadlines.after(Duration.ZERO);

  /** The progress of a recovery that needs no takeover, for callers that do not send theirs. */
  private int partsRepeated;

  /**
   * @param hostClaims restores the claims that only hosts know, and returns warnings
   */
  public VmRecovery(
      RegistryAccess registry,
      StoreOwnership ownership,
      VmReconciler reconciler,
      Supplier<List<String>> hostClaims) {
    this.registry = registry;
    this.ownership = ownership;
    this.reconciler = reconciler;
    this.takeover = new StoreTakeover(ownership);
    this.hostClaims = hostClaims;
  }

  synchronized RecoverVmsResponse run(CallScope scope, RecoverVmsRequest request)
      throws IOException {
    if (request.getPartsDone() < 0 || request.getPartsDone() > RecoveryRecordFiles.PARTS) {
      throw ApiErrors.invalid(
          "parts_done",
          "is " + request.getPartsDone() + "; must be from 0 to " + RecoveryRecordFiles.PARTS);
    }
    if (request.getRestart()) {
      endSession();
    }
    Optional<String> reason = ownership.look();
    RecoverVmsResponse.Builder response =
        RecoverVmsResponse.newBuilder()
            .setParts(RecoveryRecordFiles.PARTS)
            .setReason(reason.orElse(""));
    boolean wrongStore = ownership.identity().mismatch().isPresent();
    if (wrongStore && request.getDryRun()) {
      return response.setPartsDone(RecoveryRecordFiles.PARTS).build();
    }
    ownership.identity().requireAdoptable();
    if (reason.isPresent() && (wrongStore || !ownership.isRecovering())) {
      Optional<String> moved = ownership.markers().moved(ownership.ownMove());
      if (moved.isPresent() && !request.getIgnoreMove()) {
        throw ApiErrors.failedPrecondition(
            moved.get() + ". If that store is lost, add --ignore-move");
      }
      Duration wait = request.getDryRun() || request.getForce() ? Duration.ZERO : takeover.ask();
      if (!wait.isZero()) {
        Await.pauseUninterruptibly(Comparators.min(wait, ANSWER_POLL));
        return response.setWaitingSeconds((int) Math.max(1, wait.toSeconds())).build();
      }
      if ((wrongStore || ownership.generation() == 0) && request.getPartsDone() == 0) {
        StoredBackupName.newest(ownership.markers().files())
            .ifPresent(backup ->
                response.addWarnings(
                    "this recovers only VMs; to get images and channels back too, restore the backup "
                        + backup.url()));
      }
      if (!request.getDryRun()) {
        takeOver(scope);
      }
    }
    if (request.getDryRun()) {
      reconcile(request, request.getPartsDone(), response);
    } else if (reason.isPresent()) {
      continueRecovery(request, response);
    } else {
      repeat(request, response);
    }
    return response.build();
  }

  StoreOwnership ownership() {
    return ownership;
  }

  private void takeOver(CallScope scope) throws IOException {
    endSession();
    ownership.markers().delete(StoreOwnerMarkers.MOVED);
    ownership.takeOver("a recovery has begun, and has not ended");
    var _ =
        registry.proposeAndWait(
            scope,
            scope.withOrigin(
                Command.newBuilder().setClusterOperation(ClusterOperation.getDefaultInstance())),
            registry.deadline());
  }

  private void continueRecovery(RecoverVmsRequest request, RecoverVmsResponse.Builder response)
      throws IOException {
    StoreOwner state =
        ownership.recorded().filter(StoreOwner::getRecovering).orElseThrow(VmRecovery::overtaken);
    reconcile(request, state.getPartsDone(), response);
    StoreOwner.Builder next = state.toBuilder().setPartsDone(response.getPartsDone());
    if (response.getPartsDone() == RecoveryRecordFiles.PARTS) {
      if (!request.getRelease()) {
        response.addAllWarnings(hostClaims.get());
      }
      next.clearRecovering().clearRefusal().clearPartsDone().clearTakingBack();
      next.clearRecoveredAt(); // the registry renews it, so that sweeps count from the end
    }
    StoreOwner recorded = ownership.record(state, next, false);
    next.setRecoveredAt(recorded.getRecoveredAt())
        .setRecoveredClockMillis(recorded.getRecoveredClockMillis());
    if (!recorded.equals(next.build())) {
      throw overtaken();
    }
  }

  private static StatusRuntimeException overtaken() {
    return ApiErrors.failedPrecondition(
        "another cluster has taken over the store during this recovery");
  }

  /** The cluster owns its store, and VMs keep running. */
  private void repeat(RecoverVmsRequest request, RecoverVmsResponse.Builder response)
      throws IOException {
    reconcile(
        request,
        request.getPartsDone() > 0 || request.getRestart() ? request.getPartsDone() : partsRepeated,
        response);
    partsRepeated = response.getPartsDone() % RecoveryRecordFiles.PARTS;
  }

  private void reconcile(
      RecoverVmsRequest request, int partsDone, RecoverVmsResponse.Builder response)
      throws IOException {
    try {
      Session current = sessionFor(request, partsDone);
      reconcile(request, current, response);
      response.setPartsDone(current.scan().partsDone());
      sessionEnd = ownership.after(LONGEST_GAP);
    } catch (IOException | RuntimeException e) {
      endSession();
      throw e;
    }
    if (response.getPartsDone() == RecoveryRecordFiles.PARTS) {
      endSession();
    }
  }

  private Session sessionFor(RecoverVmsRequest request, int partsDone) throws IOException {
    var options =
        new VmReconciliation.Options(
            request.getDryRun(), true, request.getRelease(), request.getSkipDamaged());
    Session last = session;
    if (last != null
        && last.options().equals(options)
        && last.scan().partsDone() == partsDone
        && !sessionEnd.isExpired()) {
      return last;
    }
    endSession();
    if (partsDone == 0) {
      reconciler.prepare(reconciler.begin(options));
    }
    session =
        new Session(options, new VmRecoveryScan(registry, partsDone), reconciler.beginListing());
    return session;
  }

  private void endSession() {
    if (session != null) {
      session.listing().close();
      session = null;
    }
  }

  private void reconcile(
      RecoverVmsRequest request, Session current, RecoverVmsResponse.Builder response)
      throws IOException {
    Deadline end = Deadlines.after(CALL_TIME);
    while (current.listing().readSome()) {
      if (end.isExpired()) {
        response.setBlobsListed(current.listing().size());
        return;
      }
    }
    VmReconciliation run = reconciler.begin(current.options(), Optional.of(current.listing()));
    VmRecoveryScan scan = current.scan();
    end = Deadlines.after(CALL_TIME);
    while (!scan.isDone() && !end.isExpired()) {
      VmReconciler.Batch batch = reconciler.reconcileNext(run, scan);
      for (VmReconciliation.Result result : batch.results()) {
        if (!request.getDryRun() && !request.getSkipDamaged()) {
          result.requireReadable();
        }
        response.addVms(describe(result));
        registry
            .readLocal(view -> view.erasedVms().survival(result.name()))
            .ifPresent(response::addWarnings);
      }
      if (!batch.unwritten().isEmpty()) {
        response.addWarnings(
            "some recovery records could not be written; the leader keeps trying, and logs the reason");
      }
    }
  }

  private static RecoveredVm describe(VmReconciliation.Result result) {
    RecoveryRecord state = result.state().orElse(RecoveryRecord.getDefaultInstance());
    return RecoveredVm.newBuilder()
        .setName(result.name())
        .setHead(state.getSavesCount() == 0 ? "" : state.getSaves(0).getAsset().getId())
        .setOwner(state.getRecord().getOwner().getHost())
        .setResult(verdict(result, state))
        .build();
  }

  private static String verdict(VmReconciliation.Result result, RecoveryRecord state) {
    if (!result.unreadable().isEmpty()) {
      return "skipped";
    }
    if (state.getRecord().getDeleted() || result.state().isEmpty()) {
      return "deleted";
    }
    if (RecoverableSaves.hasDamagedHead(state)) {
      return "damaged";
    }
    if (state.getRecord().getDiverged()) {
      return "diverged";
    }
    return result.advanced() ? "recovered" : "unchanged";
  }
}
