package dev.assetmanagerd.importer;

import com.google.protobuf.Message;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.StoredBlobHasher;
import dev.assetmanagerd.asset.request.ActiveStore;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.importer.v1.ImportAssetsRequest;
import dev.assetmanagerd.importer.v1.ImportAssetsResponse;
import dev.assetmanagerd.importer.v1.ImportLeasesRequest;
import dev.assetmanagerd.importer.v1.ImportLeasesResponse;
import dev.assetmanagerd.importer.v1.ImportResult;
import dev.assetmanagerd.importer.v1.ImportResult.Verdict;
import dev.assetmanagerd.importer.v1.ImportServiceGrpc;
import dev.assetmanagerd.importer.v1.OldAsset;
import dev.assetmanagerd.importer.v1.OldLease;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.ImportAssets;
import dev.assetmanagerd.log.v1.ImportLeases;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.TouchAssets;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.ImportPreview;
import dev.assetmanagerd.settings.LeaseLimits;
import dev.assetmanagerd.storage.blob.BlobReader;
import io.grpc.Deadline;
import java.io.IOException;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Imports assets and leases of the single-node daemon, one batch per call. Blocks for the store and
 * the cluster. Thread-safe.
 *
 * <pre>
 *   fields ──► preview ──► blobs of new assets ──► one command ──► a result for each
 *                 └── nothing would change: answered from the preview
 * </pre>
 *
 * <p>The command includes the refused entries. So its outcome is the complete answer, and a
 * repeated call with the same idempotency key gets it again.
 */
public final class ImportService implements AutoCloseable {
  /** How many entries one call may have. */
  static final int MAX_ENTRIES = 1000;

  /**
   * How many bytes one call may have. With the data that this node adds, the command stays below
   * its own limit.
   */
  static final int MAX_BYTES = 512 << 10;

  private static final int CALLS = 8;
  private static final int STAT_THREADS = 16;

  private final ExecutorService threads = Threads.unqueued("asset-import-%d", CALLS);
  private final ExecutorService statThreads = Threads.pool("asset-stat-%d", STAT_THREADS);
  private final RegistryAccess registry;
  private final ImportedRows rows;
  private final ImportedBlobs blobs;
  private final ImportCheck check;
  private final Supplier<ActiveStore> store;
  private final Clock clock;

  /**
   * @param readers of all backends that this node reads
   */
  public ImportService(
      RegistryAccess registry,
      AssetSettings assets,
      LeaseLimits leases,
      Map<StorageBackend, BlobReader> readers,
      StoredBlobHasher content,
      Scheduler scheduler) {
    boolean httpSources = readers.containsKey(StorageBackend.STORAGE_BACKEND_HTTP);
    this.registry = registry;
    this.rows = new ImportedRows(assets, leases, httpSources);
    this.blobs = new ImportedBlobs(readers, content, assets, statThreads);
    this.store = assets.store();
    this.clock = scheduler.clock();
    this.check = new ImportCheck(registry, readers, scheduler);
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(
        ImportServiceGrpc.getImportAssetsMethod(),
        threads,
        "assets",
        (scope, request) -> followUp(request, importAssets(scope, request)));
    rpcs.blocking(ImportServiceGrpc.getImportLeasesMethod(), threads, "leases", this::importLeases);
  }

  private ImportAssetsResponse importAssets(CallScope scope, ImportAssetsRequest request)
      throws IOException {
    checkSize("assets", request.getAssetsCount(), request);
    Optional<Outcome> before = replayed(scope, request.getDryRun());
    if (before.isPresent()) {
      return assets(before.get().getAssetsImported().getResultsList());
    }
    ImportAssets.Builder command = ImportAssets.newBuilder().setStoreId(store.get().id());
    for (OldAsset old : request.getAssetsList()) {
      command.addItems(rows.asset(old));
    }
    ImportPreview preview = preview(view -> view.previewImport(command.build()));
    if (!preview.changes()) {
      return assets(preview.results());
    }
    verifyBlobs(command, preview, request);
    if (request.getDryRun()) {
      return assets(preview(view -> view.previewImport(command.build())).results());
    }
    Outcome outcome = propose(scope, kind(command));
    return assets(outcome.getAssetsImported().getResultsList());
  }

  /** Has the files checked, and takes over any use of the assets since an earlier import. */
  private ImportAssetsResponse followUp(
      ImportAssetsRequest request, ImportAssetsResponse response) {
    if (request.getDryRun()) {
      return response;
    }
    for (int i : positions(response.getResultsList(), Verdict.VERDICT_IMPORTED)) {
      Asset old = request.getAssets(i).getAsset();
      check.add(old.getId(), ImportedBlobs.mustBeRead(old));
    }
    TouchAssets.Builder used = TouchAssets.newBuilder();
    for (int i : positions(response.getResultsList(), Verdict.VERDICT_UNCHANGED)) {
      Asset old = request.getAssets(i).getAsset();
      check.add(old.getId(), false); // its file may have been copied again
      if (registry
          .readLocal(view -> view.asset(old.getId()))
          .filter(known -> known.getLastAccessedAt() < old.getLastAccessedAt())
          .isPresent()) {
        used.addAssetIds(old.getId());
      }
    }
    if (used.getAssetIdsCount() > 0) {
      var _ =
          registry.proposeAndWait(
              CallScope.ofThisNode(),
              Command.newBuilder().setTouchAssets(used),
              registry.deadlineAfterTransfer());
    }
    return response;
  }

  private static Command.Builder kind(ImportAssets.Builder command) {
    return Command.newBuilder().setImportAssets(command);
  }

  /** Verifies the blobs of assets that are not in the registry yet. */
  private void verifyBlobs(
      ImportAssets.Builder command, ImportPreview preview, ImportAssetsRequest request)
      throws IOException {
    Set<Integer> added = positions(preview.results(), Verdict.VERDICT_IMPORTED);
    for (int i = 0; i < command.getItemsCount(); i++) {
      ImportAssets.Item item = command.getItems(i);
      if (item.hasAsset() && !added.contains(i)) {
        command.setItems(i, item.toBuilder().setUnverified(true));
      }
    }
    blobs.verify(command, added, request);
  }

  private static Set<Integer> positions(List<ImportResult> results, Verdict verdict) {
    return IntStream.range(0, results.size())
        .filter(i -> results.get(i).getVerdict() == verdict)
        .boxed()
        .collect(Collectors.toUnmodifiableSet());
  }

  private ImportLeasesResponse importLeases(CallScope scope, ImportLeasesRequest request) {
    checkSize("leases", request.getLeasesCount(), request);
    Optional<Outcome> before = replayed(scope, request.getDryRun());
    if (before.isPresent()) {
      return leases(before.get().getLeasesImported().getResultsList());
    }
    check.postpone();
    long nowMillis = clock.millis();
    ImportLeases.Builder command = ImportLeases.newBuilder();
    request.getLeasesList().forEach(old -> command.addItems(rows.lease(old, nowMillis)));
    Set<String> planned =
        request.getDryRun()
            ? request.getLeasesList().stream()
                .filter(OldLease::getAssetPlanned)
                .map(OldLease::getAssetId)
                .collect(Collectors.toUnmodifiableSet())
            : Set.of();
    Command.Builder kind = Command.newBuilder().setImportLeases(command);
    ImportPreview preview = preview(view -> view.previewImport(command.build(), planned::contains));
    if (request.getDryRun() || !preview.changes()) {
      return leases(preview.results());
    }
    Outcome outcome = propose(scope, kind);
    return leases(outcome.getLeasesImported().getResultsList());
  }

  private static void checkSize(String field, int entries, Message request) {
    if (entries < 1 || entries > MAX_ENTRIES) {
      throw ApiErrors.invalid(
          field, "has " + entries + " entries; 1 to " + MAX_ENTRIES + " are allowed");
    }
    if (request.getSerializedSize() > MAX_BYTES) {
      throw ApiErrors.invalid(
          field,
          "has "
              + request.getSerializedSize()
              + " bytes in all; at most "
              + MAX_BYTES
              + " are allowed");
    }
  }

  private Optional<Outcome> replayed(CallScope scope, boolean dryRun) {
    return dryRun ? Optional.empty() : registry.replayed(scope, registry.deadlineAfterTransfer());
  }

  private ImportPreview preview(Function<RegistryView, ImportPreview> query) {
    return registry.readLinearizableAndWait(registry.deadlineAfterTransfer(), query);
  }

  private Outcome propose(CallScope scope, Command.Builder command) {
    Deadline deadline = registry.deadlineAfterTransfer();
    return registry.proposeAndWait(scope, scope.keyed(command), deadline);
  }

  private static ImportAssetsResponse assets(List<ImportResult> results) {
    return ImportAssetsResponse.newBuilder().addAllResults(results).build();
  }

  private static ImportLeasesResponse leases(List<ImportResult> results) {
    return ImportLeasesResponse.newBuilder().addAllResults(results).build();
  }

  @Override
  public void close() {
    Threads.stop(threads);
    Threads.stop(statThreads);
    check.close();
  }
}
