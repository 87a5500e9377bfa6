package dev.assetmanagerd.recovery;

import com.google.common.collect.Comparators;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.log.v1.ClusterOperation;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.log.v1.VmNote;
import dev.assetmanagerd.recovery.v1.RecoverVmsRequest;
import dev.assetmanagerd.recovery.v1.RecoverVmsResponse;
import dev.assetmanagerd.recovery.v1.RecoveredVm;
import dev.assetmanagerd.registry.model.Feature;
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

  private final RegistryAccess registry;
  private final StoreOwnership ownership;
  private final Reconciler reconciler;
  private final Takeover takeover;
  private final Supplier<List<String>> hostClaims;

  /** Kept between calls, so that the names in the registry are read once. */
  private @Nullable StoreScan lastScan;

  /** The progress of a recovery that needs no takeover, for callers that do not send theirs. */
  private int partsRepeated;

  /**
   * @param hostClaims restores the claims that only hosts know, and returns warnings
   */
  public VmRecovery(RegistryAccess registry, VmNotes records, Supplier<List<String>> hostClaims) {
    this.registry = registry;
    this.ownership = records.ownership();
    this.reconciler = records.reconciler();
    this.takeover = new Takeover(ownership);
    this.hostClaims = hostClaims;
  }

  synchronized RecoverVmsResponse run(CallScope scope, RecoverVmsRequest request)
      throws IOException {
    if (request.getPartsDone() < 0 || request.getPartsDone() > NoteFiles.PARTS) {
      throw ApiErrors.invalid(
          "parts_done", "is " + request.getPartsDone() + "; must be from 0 to " + NoteFiles.PARTS);
    }
    Optional<String> reason = ownership.look();
    RecoverVmsResponse.Builder response =
        RecoverVmsResponse.newBuilder().setParts(NoteFiles.PARTS).setReason(reason.orElse(""));
    boolean wrongStore = ownership.identity().mismatch().isPresent();
    if (wrongStore && request.getDryRun()) {
      return response.setPartsDone(NoteFiles.PARTS).build();
    }
    ownership.identity().requireAdoptable();
    if (ownership.recorded().isEmpty()) {
      if (reason.isPresent()) {
        throw ApiErrors.failedPrecondition(
            "a recovery needs format level " + Feature.VMS.level() + "; run `cluster upgrade`");
      }
      return response.setPartsDone(NoteFiles.PARTS).build();
    }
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
        StoredBackup.newest(ownership.markers().files())
            .ifPresent(
                backup ->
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
    ownership.markers().delete(Markers.MOVED);
    ownership.takeOver("a recovery has begun, and has not ended");
    var unused =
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
    if (response.getPartsDone() == NoteFiles.PARTS) {
      if (!request.getRelease()) {
        response.addAllWarnings(hostClaims.get());
      }
      if (!registry.<Boolean>readLocal(view -> view.has(Feature.RECONCILIATION))) {
        response.addWarnings(
            "at this format level, diverged histories may go unnoticed; run \"cluster upgrade\" before you resume VMs");
      }
      next.clearRecovering().clearRefusal().clearPartsDone().clearTakingBack();
    }
    if (!ownership.record(state, next, false).equals(next.build())) {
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
    try {
      reconcile(
          request,
          request.getPartsDone() > 0 || request.getRestart()
              ? request.getPartsDone()
              : partsRepeated,
          response);
      partsRepeated = response.getPartsDone() % NoteFiles.PARTS;
    } catch (StatusRuntimeException e) {
      // At format level 8, a newer record begins a recovery, in which --release would free running
      // VMs.
      if (!ownership.isRecovering() || request.getRelease()) {
        throw e;
      }
      continueRecovery(request, response.clearVms().setReason(ownership.refusal().orElse("")));
    }
  }

  private void reconcile(
      RecoverVmsRequest request, int partsDone, RecoverVmsResponse.Builder response)
      throws IOException {
    Reconciliation run =
        reconciler.begin(
            new Reconciliation.Options(
                request.getDryRun(), true, request.getRelease(), request.getSkipDamaged()));
    if (partsDone == 0) {
      reconciler.prepare(run);
    }
    StoreScan scan =
        partsDone > 0 && lastScan != null && lastScan.partsDone() == partsDone
            ? lastScan
            : new StoreScan(registry, partsDone);
    Deadline end = Deadlines.after(CALL_TIME);
    while (!scan.isDone() && !end.isExpired()) {
      Reconciler.Batch batch = reconciler.reconcileNext(run, scan);
      for (Reconciliation.Result result : batch.results()) {
        if (!request.getDryRun() && !request.getSkipDamaged()) {
          result.requireReadable();
        }
        response.addVms(describe(result));
        registry
            .readLocal(view -> view.erasures().survival(result.name()))
            .ifPresent(response::addWarnings);
      }
      if (!batch.unwritten().isEmpty()) {
        response.addWarnings(
            "some recovery records could not be written; the leader keeps trying, and logs the reason");
      }
    }
    lastScan = scan.isDone() ? null : scan;
    response.setPartsDone(scan.partsDone());
  }

  private static RecoveredVm describe(Reconciliation.Result result) {
    VmNote state = result.state().orElse(VmNote.getDefaultInstance());
    return RecoveredVm.newBuilder()
        .setName(result.name())
        .setHead(state.getSavesCount() == 0 ? "" : state.getSaves(0).getAsset().getId())
        .setOwner(state.getRecord().getOwner().getHost())
        .setResult(verdict(result, state))
        .build();
  }

  private static String verdict(Reconciliation.Result result, VmNote state) {
    if (!result.unreadable().isEmpty()) {
      return "skipped";
    }
    if (state.getRecord().getDeleted() || result.state().isEmpty()) {
      return "deleted";
    }
    if (SaveFiles.hasDamagedHead(state)) {
      return "damaged";
    }
    if (state.getRecord().getDiverged()) {
      return "diverged";
    }
    return result.advanced() ? "recovered" : "unchanged";
  }
}
