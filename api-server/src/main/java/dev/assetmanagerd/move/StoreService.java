package dev.assetmanagerd.move;

import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.cluster.member.MemberStatuses;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MoveStore;
import dev.assetmanagerd.log.v1.StoreState;
import dev.assetmanagerd.node.v1.NodeStatus;
import dev.assetmanagerd.registry.table.blob.StoreRows;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.store.Store;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.store.StoreSelector;
import dev.assetmanagerd.store.v1.AbortMoveRequest;
import dev.assetmanagerd.store.v1.BeginMoveRequest;
import dev.assetmanagerd.store.v1.StoreServiceGrpc;
import dev.assetmanagerd.store.v1.StoreStatus;
import dev.assetmanagerd.vm.recovery.RecoveryFeature;
import dev.assetmanagerd.vm.recovery.RecoveryRecordMover;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;

/** Begins, shows and aborts the move to another store. Answers on the leader. */
public final class StoreService {
  private static final int MAX_DAMAGED = 100;

  private final String nodeId;
  private final RegistryAccess registry;
  private final StoreSelector stores;
  private final StoreOwnership ownership;
  private final MemberStatuses members;
  private final Optional<StoreMover> mover;

  /** Also starts the leader's job, if the node has a next store. */
  public StoreService(
      NodeContext node,
      StoreSelector stores,
      MemberStatuses members,
      StoreOwnership ownership,
      RecoveryFeature recovery) {
    this.nodeId = node.nodeId();
    this.registry = node.registry();
    this.stores = stores;
    this.ownership = ownership;
    this.members = members;
    this.mover =
        stores.next.map(target ->
            new StoreMover(node, stores, target, members, ownership, recovery.reconciler()));
    if (mover.isPresent()) {
      stores.copyNewBlobsWith(mover.get()::copyNew);
      recovery.records().copyNewRecordsWith(mover.get().handover::copyNew);
      node.leaderJob("store-mover", JobSchedule.every(Duration.ofSeconds(1)))
          .interruptAtClose()
          .start(mover.get());
    }
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(StoreServiceGrpc.getBeginMoveMethod(), this::begin);
    rpcs.blocking(StoreServiceGrpc.getAbortMoveMethod(), this::abortMove);
    rpcs.blocking(StoreServiceGrpc.getGetStoreMethod(), request -> status());
  }

  private StoreStatus begin(BeginMoveRequest request) throws IOException {
    StoreState state = state();
    if (isRepeated() || !current().equals(stores.configured)) {
      return status();
    }
    List<String> unfit = unfitMembers("");
    if (stores.next.isEmpty() || (!state.hasRunning() && !unfit.isEmpty())) {
      throw ApiErrors.failedPrecondition(
          "every member must have the destination store configured in its"
              + " NEXT_STORE_FILE: "
              + String.join("; ", unfit));
    }
    Store target = stores.next.get();
    String id = state.hasRunning() ? state.getMoveId() : UUID.randomUUID().toString();
    if (!state.hasRunning()) {
      mover.orElseThrow().handover.checkBegin();
      checkSizes(target);
      target.mark(id, nodeId);
      if (stores.configured.isTargetOf(id)) {
        throw ApiErrors.failedPrecondition(
            "NEXT_STORE_FILE: "
                + target.name()
                + " is the present store under another name; a move needs a different store");
      }
    }
    propose(
        MoveStore.newBuilder()
            .setId(id)
            .setBegin(
                MoveStore.Plan.newBuilder()
                    .setSource(stores.configured.backend())
                    .setTarget(target.backend())
                    .setTargetName(target.name())
                    .setSkipDamaged(request.getSkipDamaged())));
    mover.ifPresent(StoreMover::retryNow);
    // The members have had no time to find the marker.
    return status().toBuilder().clearObstacles().build();
  }

  /** Refuses at once what would hold the move up after hours of copying. */
  private void checkSizes(Store target) {
    Optional<String> refusal =
        registry.readLocal(view ->
            view.store()
                .largest()
                .filter(blob -> blob.getValue() > target.maxBytes())
                .map(blob ->
                    view.store().neededBy(blob.getKey())
                        + " "
                        + BlobCopier.tooLarge(blob.getValue(), target.maxBytes())));
    if (refusal.isPresent()) {
      throw ApiErrors.failedPrecondition(refusal.get());
    }
  }

  private StoreStatus abortMove(AbortMoveRequest request) throws IOException {
    synchronized (stores.ending) {
      StoreState state = state();
      if (state.hasRunning() && !isRepeated()) {
        // After a restore, the pointer means that the lost cluster has finished this move.
        if (ownership.refusal().isEmpty()) {
          RecoveryRecordMover.removePointer(stores.configured.blobs(), state.getMoveId());
        }
        propose(MoveStore.newBuilder().setId(state.getMoveId()).setAbort(true));
      }
    }
    return status();
  }

  private boolean isRepeated() {
    return registry.replayed(CallScope.current(), registry.deadline()).isPresent();
  }

  private StoreState state() {
    return registry.readLinearizableAndWait(registry.deadline(), view -> view.store().state());
  }

  private void propose(MoveStore.Builder step) {
    var _ =
        registry.proposeAndWait(
            CallScope.current(),
            CallScope.current().keyed(Command.newBuilder().setMoveStore(step)),
            registry.deadline());
  }

  private StoreStatus status() throws IOException {
    StoreStatus.Builder status =
        registry.readLinearizableAndWait(registry.deadline(), view -> recorded(view.store()));
    if (!status.getMoveId().isEmpty()) {
      status.addAllObstacles(unfitMembers(status.getMoveId()));
      mover.ifPresent(job -> status.addAllObstacles(job.someFailures()));
    }
    stores.next.map(Store::name).ifPresent(status::setNextStore);
    return status.setStore(current().name()).build();
  }

  /** Other calls do not name the store to their callers. An operator needs the reason. */
  private Store current() throws IOException {
    try {
      return stores.current();
    } catch (BlobStoreUnavailableException e) {
      throw ApiErrors.unavailable(nodeId + ": " + e.getMessage());
    }
  }

  private static StoreStatus.Builder recorded(StoreRows rows) {
    StoreState state = rows.state();
    StoreStatus.Builder status =
        StoreStatus.newBuilder()
            .setStoreId(state.getStoreId())
            .setUploadsInFormerStore(rows.formerUploads());
    if (!state.hasRunning()) {
      return status;
    }
    if (rows.directUploads() > 0) {
      status.addObstacles("direct uploads are open; see `upload list`");
    }
    rows.damaged(MAX_DAMAGED)
        .forEach(
            location -> status.addDamaged(location).putNeededBy(location, rows.neededBy(location)));
    StoreRows.Counts counts = rows.counts();
    return status
        .setMoveId(state.getMoveId())
        .setTarget(state.getRunning().getTargetName())
        .setBlobsCopied(counts.copied())
        .setBlobsLeft(counts.left())
        .setBytesLeft(counts.bytesLeft());
  }

  /**
   * @param moveId empty before the move
   */
  private List<String> unfitMembers(String moveId) {
    List<String> unfit = new ArrayList<>();
    for (NodeStatus member : members.ask(false).join()) {
      if (member.getNextStore().isEmpty()) {
        unfit.add(
            member.getNodeId()
                + (member.getError().isEmpty() ? " has no NEXT_STORE_FILE" : " does not answer"));
      } else if (!moveId.isEmpty() && !moveId.equals(member.getStoreMoveId())) {
        unfit.add(
            "%s does not find %s in %s; all nodes must share that store, with the same STORAGE_BACKEND"
                .formatted(member.getNodeId(), Store.marker(moveId), member.getNextStore()));
      }
    }
    return unfit;
  }
}
