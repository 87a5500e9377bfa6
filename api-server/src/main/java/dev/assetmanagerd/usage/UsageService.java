package dev.assetmanagerd.usage;

import com.google.common.collect.Lists;
import com.google.common.primitives.Booleans;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.ExactFields;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.GetStoreUsageRequest;
import dev.assetmanagerd.garbage.v1.GetStoreUsageResponse;
import dev.assetmanagerd.garbage.v1.PreviewDeletionRequest;
import dev.assetmanagerd.garbage.v1.PreviewDeletionResponse;
import dev.assetmanagerd.registry.model.BlobRef;
import dev.assetmanagerd.registry.table.blob.BlobUsers;
import dev.assetmanagerd.storage.blob.BlobStore;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Status;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;

/** GetStoreUsage and PreviewDeletion. Any node answers them. Methods block. */
public final class UsageService {
  private static final int NAMES_MAX = 10_000;
  private static final int PAGE = 256;

  private final RegistryAccess registry;
  private final Supplier<StorageBackend> backend;
  private final BlobStore store;
  private final FreedSpace.Delays delays;

  /** The memory of a call is bounded, and these bound the number of calls. */
  private final Semaphore listings = new Semaphore(2);

  private final Semaphore previews = new Semaphore(2);

  /**
   * @param backend the backend that assets in the store are recorded with
   */
  public UsageService(
      RegistryAccess registry,
      Supplier<StorageBackend> backend,
      BlobStore store,
      FreedSpace.Delays delays) {
    this.registry = registry;
    this.backend = backend;
    this.store = store;
    this.delays = delays;
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(GarbageServiceGrpc.getGetStoreUsageMethod(), this::usage);
    rpcs.blocking(GarbageServiceGrpc.getPreviewDeletionMethod(), this::preview);
  }

  private GetStoreUsageResponse usage(GetStoreUsageRequest request) throws IOException {
    String label =
        FieldChecks.text("by_label", request.getByLabel(), FieldChecks.MAX_LABEL_KEY_CHARS);
    Deadline deadline = registry.deadlineForLongWork();
    enter(listings, "listings of the store");
    try {
      registry.awaitLinearizable();
      return new StoreUsage(registry, backend.get(), label)
          .of(store, () -> stopUnlessWanted(deadline));
    } finally {
      listings.release();
    }
  }

  private PreviewDeletionResponse preview(PreviewDeletionRequest request) throws IOException {
    check(request);
    Deadline deadline = registry.deadlineForLongWork();
    enter(previews, "previews of deletions");
    try {
      registry.awaitLinearizable();
      FreedSpace space = new FreedSpace(delays);
      long count =
          request.getPurgeAll() ? purgeAll(space, deadline) : delete(request, space, deadline);
      return PreviewDeletionResponse.newBuilder().addAllFreed(space.sums()).setCount(count).build();
    } finally {
      previews.release();
    }
  }

  private static void check(PreviewDeletionRequest request) {
    boolean assets = request.getAssetIdsCount() > 0;
    boolean vms = request.getVmsCount() > 0;
    boolean one = request.hasPurgeDeletion();
    if (Booleans.countTrue(assets, vms, !request.getPurgeId().isEmpty(), one, request.getPurgeAll())
        != 1) {
      throw ApiErrors.invalid(
          "asset_ids", "give one of asset_ids, vms, purge_id, purge_deletion and purge_all");
    }
    if (one) {
      var _ = ExactFields.deletion("purge_deletion", request.getPurgeDeletion());
    }
    if (request.getNow() && !assets) {
      throw ApiErrors.invalid("now", "is only for asset_ids");
    }
    if (request.getErase() && !vms) {
      throw ApiErrors.invalid("erase", "is only for vms");
    }
    String field = vms ? "vms" : "asset_ids";
    List<String> names = vms ? request.getVmsList() : request.getAssetIdsList();
    if (names.size() > NAMES_MAX) {
      throw ApiErrors.invalid(
          field, "has " + names.size() + " entries; at most " + NAMES_MAX + " are allowed");
    }
    names.forEach(name -> FieldChecks.id(field, name));
    var _ = FieldChecks.optionalId("purge_id", request.getPurgeId());
  }

  private long delete(PreviewDeletionRequest request, FreedSpace space, Deadline deadline)
      throws IOException {
    record Planned(long count, List<String> leftovers) {}
    boolean forGood = request.getNow() || request.getErase();
    Planned planned =
        registry.readLocal(view -> {
          var plan =
              new DeletionPlan(
                  view, forGood ? Duration.ZERO : delays.undeleteWindow(), request.getErase());
          long count = request.getPurgeId().isEmpty() ? 0 : plan.purge(request.getPurgeId());
          if (request.hasPurgeDeletion()) {
            count += plan.purge(request.getPurgeDeletion()) ? 1 : 0;
          }
          for (String id : request.getAssetIdsList()) {
            count += plan.deleteAsset(id, request) ? 1 : 0;
          }
          for (String name : new LinkedHashSet<>(request.getVmsList())) {
            count += plan.deleteVm(name, request.getForce()) ? 1 : 0;
          }
          return new Planned(count, plan.finish(space, backend.get()));
        });
    for (String location : planned.leftovers()) {
      stopUnlessWanted(deadline);
      store
          .stat(location)
          .ifPresent(blob -> space.addNow(new BlobRef(backend.get(), location), blob.sizeBytes()));
    }
    return planned.count();
  }

  /** There can be any number of deleted assets, so each page has a read of its own. */
  private long purgeAll(FreedSpace space, Deadline deadline) {
    var removal = new FreedSpace.Removal(Set.of(), _ -> true, false);
    long count = 0;
    List<BlobUsers.OfDeleted> page = List.of();
    do {
      stopUnlessWanted(deadline);
      String after = page.isEmpty() ? "" : page.getLast().blob().location();
      page =
          registry.readLocal(view -> {
            List<BlobUsers.OfDeleted> blobs = new BlobUsers(view.context()).ofDeleted(after, PAGE);
            space.add(
                view,
                removal,
                Lists.transform(
                    blobs, one -> new FreedSpace.Blob(one.blob(), one.sizeBytes(), 0, false)));
            return blobs;
          });
      count += page.stream().mapToLong(BlobUsers.OfDeleted::assets).sum();
    } while (page.size() == PAGE);
    return count;
  }

  private static void enter(Semaphore calls, String what) {
    if (!calls.tryAcquire()) {
      throw ApiErrors.resourceExhausted(
          "two " + what + " are running on this node; try again when one has finished");
    }
  }

  private static void stopUnlessWanted(Deadline deadline) {
    if (Context.current().isCancelled()) {
      throw ApiErrors.cancelled("the client cancelled the call");
    }
    if (deadline.isExpired()) {
      throw Status.DEADLINE_EXCEEDED
          .withDescription("adding up the blobs timed out; try again with a longer timeout")
          .asRuntimeException();
    }
  }
}
