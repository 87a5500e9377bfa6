package dev.assetmanagerd.move;

import com.google.common.base.Ticker;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.cluster.member.MemberStatuses;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.leader.LeaderJob;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MoveStore;
import dev.assetmanagerd.registry.table.blob.StoreRows;
import dev.assetmanagerd.store.Store;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.store.StoreSelector;
import dev.assetmanagerd.text.FileText;
import dev.assetmanagerd.vm.recovery.RecoveryRecordMover;
import dev.assetmanagerd.vm.recovery.VmReconciler;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies what a move has left, and finishes it. The registry records each copy, so the next leader
 * continues where this one stopped. Thread-safe.
 */
final class StoreMover implements LeaderJob {
  private static final Logger log = LoggerFactory.getLogger(StoreMover.class);
  private static final int THREADS = 4;
  private static final int PAGE = 256;
  private static final int CATCH_UP_ROUNDS = 16;
  private static final Duration RETRY = Duration.ofSeconds(30);

  /** Stands for the recovery records among the locations that have failed. */
  private static final String RECORDS = ".notes";

  final RecoveryRecordMover handover;
  private final NodeContext node;
  private final RegistryAccess registry;
  private final StoreSelector stores;
  private final MemberStatuses members;
  private final BlobCopier copier;
  private final ExecutorService threads;

  /** Blobs rest while they are here. */
  private final RecentCopyFailures failures;

  StoreMover(
      NodeContext node,
      StoreSelector stores,
      Store target,
      MemberStatuses members,
      StoreOwnership ownership,
      VmReconciler reconciler) {
    this.handover =
        new RecoveryRecordMover(
            ownership, reconciler, stores.configured.blobs(), target.blobs(), target.name());
    this.node = node;
    this.failures =
        new RecentCopyFailures(
            RETRY,
            new Ticker() {
              @Override
              public long read() {
                return node.scheduler().nanoTime();
              }
            });
    this.registry = node.registry();
    this.stores = stores;
    this.members = members;
    this.copier =
        new BlobCopier(stores.configured.blobs(), target.blobs(), target.maxBytes(), node.nodeId());
    this.threads = node.threads(Threads.pool("store-move-%d", THREADS));
  }

  @Override
  public void run(long term) {
    String id = stores.markerInNext();
    String after = "";
    while (node.leader().holds(term) && runs(id) && !keepsFailing()) {
      String from = after;
      List<StoreRows.Blob> page = registry.readLocal(view -> view.store().left(from, PAGE));
      if (page.isEmpty()) {
        finish(term, id);
        return;
      }
      if (!copyAll(term, id, page)) {
        return;
      }
      after = page.getLast().location();
    }
  }

  /** Returns false if the thread was interrupted. */
  private boolean copyAll(long term, String id, List<StoreRows.Blob> blobs) {
    try {
      threads.invokeAll(
          blobs.stream().map(blob -> Executors.callable(() -> copyLeft(term, id, blob))).toList());
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private boolean keepsFailing() {
    return failures.all().size() >= PAGE;
  }

  private boolean runs(String id) {
    return !id.isEmpty()
        && !handover.hasWrongSource()
        && id.equals(stores.markerInNext())
        && id.equals(registry.readLocal(view -> view.store().state()).getMoveId());
  }

  private void finish(long term, String id) {
    if (!members.ask(false).join().stream().allMatch(member -> member.getStoreMoveId().equals(id))
        || !canFinish()
        || failures.has(RECORDS)) {
      return;
    }
    try {
      handover.copyRecords(threads);
    } catch (IOException | StatusRuntimeException e) {
      String failure = "the recovery records could not be copied: " + e.getMessage();
      log.warn("{}", failure);
      failures.put(RECORDS, failure);
      return;
    }
    // A busy cluster gets new blobs while the records are copied, so starting over would never end.
    for (int round = 0; round < CATCH_UP_ROUNDS && !canFinish(); round++) {
      if (!copyAll(term, id, registry.readLocal(view -> view.store().left("", PAGE)))) {
        return;
      }
    }
    synchronized (stores.ending) {
      if (node.leader().holds(term) && runs(id) && canFinish() && markSource(id)) {
        registry.proposeInTerm(
            term,
            Command.newBuilder().setMoveStore(MoveStore.newBuilder().setId(id).setFinish(true)));
      }
    }
  }

  /**
   * Returns whether the move may finish. A full or read-only source must not hold the cluster for
   * ever, but the operator has to learn that it stays unmarked.
   */
  private boolean markSource(String id) {
    try {
      handover.leavePointer(id);
      return true;
    } catch (IOException e) {
      String problem =
          "the former store cannot be marked as moved, so a cluster that is restored on it would resume outdated VMs: "
              + FileText.describe(e);
      log.warn("{}", problem);
      if (registry.<Boolean>readLocal(view -> view.store().state().getRunning().getSkipDamaged())) {
        return true;
      }
      failures.put(
          RECORDS,
          problem
              + ". Make it writable, or free some space there. Otherwise run `store move --skip-damaged`, and never recover VMs from that store");
      return false;
    }
  }

  private boolean canFinish() {
    return registry.readLocal(view -> view.store().canFinish());
  }

  private void copyLeft(long term, String id, StoreRows.Blob blob) {
    if (node.leader().holds(term) && runs(id) && !failures.has(blob.location())) {
      copy(id, blob, registry.readLocal(view -> view.store().mayBeSecret(blob.location())));
    }
  }

  /**
   * Copies an upload before it is registered, on any node, or a busy cluster would never finish. If
   * that fails, the upload goes on, and the leader copies it.
   */
  void copyNew(StoreRows.Blob blob, boolean secret) {
    String id = stores.markerInNext();
    if (runs(id)) {
      copy(id, blob, secret);
    }
  }

  private void copy(String id, StoreRows.Blob blob, boolean secret) {
    try {
      boolean copied = copier.copy(blob, secret);
      if (!copied) {
        copied =
            copier.copy(blob, secret); // the first reading may have been wrong, and not the blob
      }
      MoveStore.Copy.Builder copy =
          MoveStore.Copy.newBuilder()
              .setLocation(blob.location())
              .setChecksum(blob.checksum())
              .setDamaged(!copied);
      if (runs(id)) {
        // A copy is good in any term.
        registry.proposeInTerm(
            0, Command.newBuilder().setMoveStore(MoveStore.newBuilder().setId(id).setCopied(copy)));
      }
    } catch (IOException | RuntimeException e) {
      String failure =
          blob.location()
              + " of "
              + registry.readLocal(view -> view.store().neededBy(blob.location()))
              + " could not be copied: "
              + (e instanceof IOException io ? FileText.describe(io) : e);
      log.warn("{}", failure);
      if (!(e instanceof StatusRuntimeException)) {
        failures.put(blob.location(), failure);
      }
    }
  }

  List<String> someFailures() {
    return failures.some();
  }

  void retryNow() {
    failures.clear();
  }
}
