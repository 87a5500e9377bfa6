package dev.assetmanagerd.storage.bounded;

import dev.assetmanagerd.storage.blob.BlobPartsContract;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.SharedDirectoryBlobStore;
import dev.assetmanagerd.storage.blob.UploadPartStore;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;

/** The contract of the parts of all stores, for a bounded one. */
class TimeLimitedUploadPartStoreTest extends BlobPartsContract {
  private final TimeLimitedIoRunner steps =
      new TimeLimitedIoRunner("store", 4, Duration.ofSeconds(30), System::nanoTime);

  @TempDir private Path temp;

  @Override
  protected BlobStore openStore() throws IOException {
    SharedDirectoryBlobStore store = SharedDirectoryBlobStore.open(temp.resolve("blobs"), "n1");
    return new TimeLimitedBlobStore(store, store.parts(), steps);
  }

  @Override
  protected UploadPartStore parts(BlobStore store) {
    return ((TimeLimitedBlobStore) store).parts();
  }

  @AfterEach
  void closeSteps() {
    steps.close();
  }
}
