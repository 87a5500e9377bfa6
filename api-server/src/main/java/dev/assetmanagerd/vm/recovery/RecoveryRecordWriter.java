package dev.assetmanagerd.vm.recovery;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import com.google.rpc.Code;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.leader.LeaderJob;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.ConfirmNotes;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.registry.command.ReplacedSaves;
import dev.assetmanagerd.registry.command.RevocationHandler;
import dev.assetmanagerd.registry.model.BlobRef;
import dev.assetmanagerd.registry.model.RegistryException;
import dev.assetmanagerd.registry.model.VmVersionVector;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.store.StoreOwnership;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a recovery record of each VM in the store. The node that has changed a VM writes the record
 * before it answers. The leader writes those that are missing, and deletes older ones. Thread-safe;
 * blocks.
 */
public final class RecoveryRecordWriter implements LeaderJob {
  private static final Logger log = LoggerFactory.getLogger(RecoveryRecordWriter.class);

  private static final int RUNS_PER_POLL = 5;
  private static final Duration LOOK_BEFORE_DELETIONS = Duration.ofSeconds(1);

  /** Moving a VM between hosts must not wait long for the store. */
  private static final Duration SHORT_WAIT = Duration.ofSeconds(1);

  private static final int PAGE = 256;
  private static final int CALL_THREADS = 64;

  private final NodeContext node;
  private final RegistryAccess registry;
  private final StoreOwnership ownership;
  private final VmReconciler reconciler;
  private final Executor forCalls;
  private volatile Consumer<RecoveryRecord> toNextStore = record -> {};

  // For the job's thread.
  private long writtenRevocations;
  private Deadline nextRevocationCheck = Deadlines.after(Duration.ZERO);
  private String lastFailure = "";

  RecoveryRecordWriter(NodeContext node, StoreOwnership ownership, VmReconciler reconciler) {
    this.node = node;
    this.registry = node.registry();
    this.ownership = ownership;
    this.reconciler = reconciler;
    this.forCalls = node.threads(Threads.pool("vm-note-%d", CALL_THREADS));
    node.meters()
        .gauge(
            "assetmanager_vms_unnoted",
            "VMs whose last change the store may not know yet",
            () -> registry.<Long>readLocal(view -> view.recoveryRecords().countUnnoted()));
  }

  void start() {
    JobSchedule schedule = JobSchedule.every(ownership.pollInterval().dividedBy(RUNS_PER_POLL));
    node.leaderJob("vm-notes", schedule).start(this);
    node.leaderJob("vm-reconciler", schedule).interruptAtClose().start(reconciler);
    // If a follower waited until it leads, it would revert an undo that the last leader had begun.
    JobThread thread = node.jobThread("compare-revocations");
    node.closeAtStop(thread::interrupt); // it may be waiting for a leader
    thread.start(
        "compare-revocations",
        schedule,
        job -> {
          if (compareRevocations()) {
            job.cancel();
          }
        });
  }

  /** During a store move, passes on each record before its call is answered. */
  public void copyNewRecordsWith(Consumer<RecoveryRecord> copier) {
    toNextStore = copier;
  }

  /**
   * Merges any newer state of a VM from the store, before a decision that depends on it. If the
   * store does not answer promptly, the registry decides alone, and a later merge keeps both
   * histories.
   */
  public void refresh(String name) throws IOException {
    if (ownership.recorded().isEmpty() || ownership.refusal().isPresent()) {
      return;
    }
    Future<List<RecoveryRecordFiles.Name>> listing =
        Threads.submit(forCalls, () -> RecoveryRecordFiles.in(ownership).of(name));
    if (Await.failure(listing, SHORT_WAIT).isPresent()) {
      listing.cancel(false);
      return;
    }
    reconciler
        .begin(VmReconciliation.Options.ROUTINE)
        .merge(name, Await.result(listing, Duration.ZERO, Await::asIoOrThrow))
        .requireReadable();
  }

  /** Does a {@link #refresh}, and throws if somebody must first choose between two histories. */
  public void requireResumable(String name) throws IOException {
    refresh(name);
    if (registry
        .readLinearizableAndWait(registry.deadline(), view -> view.saves().vms().live(name))
        .filter(vm -> vm.getDiverged() && !vm.hasOwner())
        .isPresent()) {
      throw ErrorReason.VM_DIVERGED.error(VmLocationText.diverged(name));
    }
  }

  /** Returns when the store has the VM's present state. Does nothing without a name. */
  public void await(String name) {
    if (!name.isEmpty()) {
      failure(name, Deadlines.left(registry.deadlineAfterTransfer()))
          .ifPresent(why -> {
            throw ApiErrors.outcomeUnknown(
                Code.UNAVAILABLE, why + "; repeat the call with the same idempotency key");
          });
    }
  }

  /** Waits only a moment. Returns a warning if the store lacks the record then. */
  public Optional<String> awaitBriefly(String name) {
    return failure(name, SHORT_WAIT);
  }

  private Optional<String> failure(String name, Duration timeout) {
    Future<?> written =
        Threads.submit(
            forCalls,
            () -> {
              registry.awaitLinearizable();
              boolean moving = registry.readLocal(view -> view.store().state().hasRunning());
              Optional<RecoveryRecord> record = unconfirmed(name);
              if (record.isPresent()) {
                ownership.require();
                RecoveryRecordFiles.in(ownership).put(record.get());
                ownership.require(); // a slow write may have outlasted a takeover
              }
              if (moving) {
                registry
                    .readLocal(view -> new ReplacedSaves(view.context()).recordOf(name))
                    .ifPresent(toNextStore);
              }
              return name;
            });
    Optional<Throwable> failure = Await.failure(written, timeout);
    written.cancel(false);
    return failure.map(why ->
        "the cluster has changed the VM "
            + ApiErrors.quoted(name)
            + ", but the store does not know that yet: "
            + Objects.requireNonNullElse(why.getMessage(), "it does not answer"));
  }

  private Optional<RecoveryRecord> unconfirmed(String name) {
    return registry.readLocal(view ->
        view.recoveryRecords()
            .state(name)
            .filter(state -> state.noted() < state.sequence())
            .flatMap(any -> new ReplacedSaves(view.context()).recordOf(name)));
  }

  /** Call it before changing the revocations, as this node may have just started. Waits briefly. */
  public void refreshRevocations() {
    if (!reconciler.hasMergedRevocations()) {
      Future<Boolean> compared = Threads.submit(forCalls, this::compareRevocations);
      Await.failure(compared, SHORT_WAIT);
      compared.cancel(false);
    }
  }

  /**
   * Returns whether this process may write the revocations. Leaves a difference to the leader,
   * because it may be an undo that another node is about to write, and a merge would revert that.
   */
  private boolean compareRevocations() {
    try {
      if (ownership.recorded().isPresent() && ownership.refusal().isEmpty()) {
        reconciler.compareRevocations(RecoveryRecordFiles.in(ownership));
      }
    } catch (IOException | RegistryException | StatusRuntimeException e) {
      log.debug("the store's revocations are compared later", e);
    }
    return reconciler.hasMergedRevocations();
  }

  /** Returns when the store has the present list. */
  public void putRevocations() throws IOException {
    ownership.requireSameStore(); // another cluster would adopt the list, and lose its own
    if (!reconciler.hasMergedRevocations()) {
      throw new IOException("the leader must first merge the store's list");
    }
    RecoveryRecordFiles.in(ownership).put(reconciler.revocations());
  }

  /**
   * Returns those of the condemned blobs that the leader may delete now. A recovery may need the
   * others.
   */
  public List<BlobRef> deletable(List<BlobRef> blobs) throws BlobStoreUnavailableException {
    Map<BlobRef, List<String>> naming;
    Set<String> failed;
    try {
      if (ownership.refusal(LOOK_BEFORE_DELETIONS).isPresent()) {
        return List.of();
      }
      reconciler.reconcileOnce();
      naming =
          registry.readLocal(view ->
              Maps.toMap(blobs, blob -> view.recoveryRecords().stillNaming(blob.location())));
      failed = write(naming.values().stream().flatMap(List::stream).distinct().toList()).keySet();
    } catch (IOException e) {
      throw new BlobStoreUnavailableException(
          "the store", "its marker or its recovery records cannot be read: " + e.getMessage(), e);
    }
    // A full store accepts no record, and deleting a VM must still free space.
    return registry.readLocal(view ->
        blobs.stream()
            .filter(blob ->
                naming.getOrDefault(blob, List.of()).stream()
                    .noneMatch(
                        name -> failed.contains(name) && view.saves().vms().live(name).isPresent()))
            .toList());
  }

  @Override
  public void run(long term) {
    String failure = "";
    try {
      tend(term);
    } catch (IOException e) {
      failure = String.valueOf(e.getMessage());
      if (lastFailure.isEmpty()) {
        log.warn("the store lacks the recovery records of some VMs; trying again: {}", failure);
      }
    }
    lastFailure = failure;
  }

  private void tend(long term) throws IOException {
    if (ownership.refusal(ownership.lease()).isPresent()) {
      return;
    }
    long revocations = registry.readLocal(view -> RevocationHandler.sequence(view.context()));
    if (revocations != 0
        && (revocations != writtenRevocations || nextRevocationCheck.isExpired())) {
      reconciler.mergeRevocations(RecoveryRecordFiles.in(ownership));
      putRevocations();
      writtenRevocations = revocations;
      nextRevocationCheck = ownership.after(ownership.pollInterval().multipliedBy(3));
    }
    IOException failure = null;
    List<String> page = unwritten("");
    while (!page.isEmpty()
        && node.leader().holds(term)
        && ownership.refusal(ownership.lease()).isEmpty()) {
      Map<String, IOException> failed = write(page);
      failure = Iterables.getFirst(failed.values(), failure);
      page = failed.size() == page.size() ? List.of() : unwritten(page.getLast());
    }
    if (failure != null) {
      throw failure;
    }
    forget(term);
  }

  private List<String> unwritten(String after) {
    return registry.readLocal(view -> view.recoveryRecords().unnoted(after, PAGE));
  }

  /** Returns the failures by the names of their VMs. */
  private Map<String, IOException> write(List<String> names) throws IOException {
    VmReconciliation run = reconciler.begin(VmReconciliation.Options.ROUTINE);
    return reconciler.reconcile(run, names, run.files::of).unwritten();
  }

  private void forget(long term) throws IOException {
    ConfirmNotes.Builder forgotten = ConfirmNotes.newBuilder().setStoreId(ownership.storeId());
    Map<String, VmVersionVector> vms =
        registry.readLocal(view ->
            Maps.toMap(
                view.recoveryRecords().forgettable(PAGE), view.recoveryRecords().ancestry()::of));
    for (var vm : vms.entrySet()) {
      RecoveryRecordFiles.in(ownership).forget(vm.getKey(), vm.getValue());
      forgotten.putForgotten(vm.getKey(), vm.getValue().latest().getSequence());
    }
    if (!vms.isEmpty()) {
      registry.proposeInTerm(term, Command.newBuilder().setConfirmNotes(forgotten));
    }
  }
}
