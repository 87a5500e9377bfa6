package dev.assetmanagerd.garbage;

import com.google.common.collect.Iterables;
import com.google.common.collect.Lists;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.FilesRegisteredByPath;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.recovery.v1.CheckStoreRequest;
import dev.assetmanagerd.recovery.v1.CheckStoreResponse;
import dev.assetmanagerd.recovery.v1.DamagedAsset;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.storage.blob.UploadSpool;
import dev.assetmanagerd.storage.file.SparseChannel;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.vm.recovery.VmReconciler;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records which blobs the store has lost, however many they are. A sweep would take that for the
 * wrong store. Hosts then send what they have. Thread-safe; blocks.
 */
record LostBlobCheck(
    NodeContext node,
    Supplier<StorageBackend> backend,
    BlobStore store,
    MissingBlobs missing,
    StoreOwnership ownership,
    VmReconciler reconciler,
    Executor threads) {
  private static final Logger log = LoggerFactory.getLogger(LostBlobCheck.class);
  private static final int PAGE = 512;
  private static final int ASSETS_PER_TASK = 16;

  /** The sets of a lost file that a dry run names. */
  private static final int MAX_HOLDERS = 20;

  CheckStoreResponse run(CheckStoreRequest request) throws IOException {
    long term = node.leader().requireTerm();
    String after = FieldChecks.optionalId("page_token", request.getPageToken());
    RegistryAccess registry = node.registry();
    boolean records = !request.getDryRun() && !request.getOnlyDamaged();
    if (records && after.isEmpty() && ownership.look().isEmpty()) {
      reconciler.reconcileAll(false).requireWritten();
    }
    List<Asset> page =
        registry.readLinearizableAndWait(
            registry.deadline(),
            view ->
                request.getOnlyDamaged()
                    ? view.blobs().lost(after, PAGE)
                    : view.blobs().stored(backend.get(), after, PAGE));
    if (records && ownership.refusal().isEmpty()) {
      reconciler.repair(vmsOf(page));
    }
    Set<String> damaged = new TreeSet<>();
    if (request.getOnlyDamaged()) {
      page.forEach(asset -> damaged.add(asset.getId()));
    } else {
      for (Future<MissingBlobs.Found> task :
          Lists.partition(page, ASSETS_PER_TASK).stream()
              .map(some -> Threads.submit(threads, () -> check(term, some, records)))
              .toList()) {
        MissingBlobs.Found found = Await.result(task, Await.FOREVER, Await::asIoOrThrow);
        Iterables.addAll(damaged, Iterables.concat(found.missing(), found.stillMissing()));
      }
    }
    return registry.readLocal(view -> {
      if (!request.getOnlyDamaged()) {
        List.copyOf(damaged).forEach(id -> damaged.addAll(view.sets().holders(id, MAX_HOLDERS)));
      }
      CheckStoreResponse.Builder response =
          CheckStoreResponse.newBuilder()
              .setChecked(page.size())
              .setNextPageToken(page.size() < PAGE ? "" : page.getLast().getId());
      damaged.forEach(id ->
          view.asset(id)
              .filter(asset -> !view.blobs().isSpent(asset))
              .ifPresent(asset -> response.addDamaged(describe(view, asset))));
      return response.build();
    });
  }

  private List<String> vmsOf(List<Asset> assets) {
    return node.registry()
        .readLocal(view ->
            assets.stream()
                .flatMap(asset -> view.saves().find(asset.getId()).stream())
                .map(SaveRecord::getVm)
                .filter(name -> !name.isEmpty())
                .distinct()
                .toList());
  }

  private MissingBlobs.Found check(long term, List<Asset> some, boolean records)
      throws IOException {
    if (!records) {
      // A dry run has not adopted an empty store, but shows what a repair would find there.
      return new MissingBlobs(node.registry(), backend, ownership.identity().uncheckedReader())
          .find(some);
    }
    for (Asset asset : some) {
      if (!node.registry().<Boolean>readLocal(view -> view.blobs().isSpent(asset))) {
        restoreManifest(asset);
        restoreFromCopy(asset);
      }
    }
    MissingBlobs.Found found = missing.find(some);
    missing.record(term, found, () -> {});
    return found;
  }

  /** The registry has the bytes of each manifest. */
  private void restoreManifest(Asset set) throws IOException {
    Optional<ByteString> json =
        SetWithManifest.isSet(set)
            ? node.registry().readLocal(view -> view.metadata(set.getId()))
            : Optional.empty();
    if (json.isPresent() && !store.has(set.getLocation(), set.getSizeBytes())) {
      try (UploadSpool spool =
          UploadSpool.open(store, node.nodeId(), Long.MAX_VALUE, Runnable::run)) {
        spool.write(json.get().asReadOnlyByteBuffer());
        SpooledFile file = spool.finish();
        store.put(file.path(), set.getLocation(), file.digest(), file.sizeBytes());
      }
    }
  }

  /** An upload is stored under its digest, so by itself it does not bring back a file at a path. */
  private void restoreFromCopy(Asset asset) {
    String path = asset.getLocation();
    if (!FilesRegisteredByPath.isPath(path)) {
      return;
    }
    List<String> copies =
        node.registry()
            .readLocal(view -> view.blobs().locationsOf(backend.get(), asset.getChecksum()));
    try {
      if (copies.size() > 1 && store.stat(path).isEmpty()) {
        for (String copy : copies) {
          if (store.has(copy, asset.getSizeBytes()) && restoreIfIntact(copy, asset)) {
            return;
          }
        }
      }
    } catch (IOException e) {
      log.warn("the file {} of asset {} cannot be restored: {}", path, asset.getId(), e.toString());
    }
  }

  private boolean restoreIfIntact(String copy, Asset asset) throws IOException {
    try (UploadSpool spool =
            UploadSpool.open(store, node.nodeId(), asset.getSizeBytes(), Runnable::run);
        ReadableByteChannel bytes = store.open(copy, 0)) {
      SparseChannel.copy(bytes, asset.getSizeBytes(), spool);
      SpooledFile file = spool.finish();
      boolean intact = file.digest().hex().equals(asset.getChecksum());
      if (intact) {
        FilesRegisteredByPath.restore(store, file.path(), asset);
      }
      return intact;
    }
  }

  private static DamagedAsset describe(RegistryView view, Asset asset) {
    String vm = view.saves().keeper(asset.getId()).orElse("");
    return DamagedAsset.newBuilder()
        .setAsset(asset.toBuilder().clearLabels())
        .setVm(vm)
        .setHead(view.saves().newest(vm).equals(Optional.of(asset.getId())))
        .build();
  }
}
