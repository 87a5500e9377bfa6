package dev.assetmanagerd.importer;

import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.AssetSettings;
import dev.assetmanagerd.asset.StoredContent;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.importer.v1.ImportAssetsRequest;
import dev.assetmanagerd.importer.v1.ImportAssetsResponse;
import dev.assetmanagerd.importer.v1.ImportLeasesRequest;
import dev.assetmanagerd.importer.v1.ImportLeasesResponse;
import dev.assetmanagerd.importer.v1.ImportServiceGrpc;
import dev.assetmanagerd.lease.LeaseLimits;
import dev.assetmanagerd.storage.blob.BlobReader;
import io.grpc.stub.StreamObserver;
import java.time.Clock;
import java.util.Map;
import java.util.concurrent.ExecutorService;

/** The calls that import the single-node daemon's data. They wait for the store. */
public final class ImportService implements ImportServiceGrpc.AsyncService, AutoCloseable {
  private static final int CALLS = 8;
  private static final int LOOKERS = 16;

  private final ExecutorService threads = Threads.unqueued("asset-import-%d", CALLS);
  private final ExecutorService lookers = Threads.pool("asset-look-%d", LOOKERS);
  private final Imports imports;

  /**
   * @param readers of all backends that this node reads
   * @param clock wall time, which decides whether leases of the old daemon have expired
   */
  public ImportService(
      RegistryAccess registry,
      AssetSettings assets,
      LeaseLimits leases,
      Map<StorageBackend, BlobReader> readers,
      StoredContent content,
      Clock clock) {
    boolean httpSources = readers.containsKey(StorageBackend.STORAGE_BACKEND_HTTP);
    this.imports =
        new Imports(
            registry,
            new ImportedRows(assets, leases, httpSources),
            new ImportedBlobs(readers, content, assets, lookers),
            clock);
  }

  @Override
  public void importAssets(
      ImportAssetsRequest request, StreamObserver<ImportAssetsResponse> response) {
    CallScope scope = CallScope.current();
    Answers.answerOn(threads, "assets", response, () -> imports.importAssets(scope, request));
  }

  @Override
  public void importLeases(
      ImportLeasesRequest request, StreamObserver<ImportLeasesResponse> response) {
    CallScope scope = CallScope.current();
    Answers.answerOn(threads, "leases", response, () -> imports.importLeases(scope, request));
  }

  @Override
  public void close() {
    Threads.stop(threads);
    Threads.stop(lookers);
  }
}
