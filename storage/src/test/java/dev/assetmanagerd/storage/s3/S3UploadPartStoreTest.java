package dev.assetmanagerd.storage.s3;

import dev.assetmanagerd.storage.blob.BlobPartsContract;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.UploadPartStore;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
@Timeout(240) // includes the start of the S3 server
class S3UploadPartStoreTest extends BlobPartsContract {
  @TempDir private Path temp;
  private final List<S3BlobStore> opened = new ArrayList<>();

  @Override
  protected BlobStore openStore() throws IOException {
    S3BlobStore store =
        S3BlobStore.open(
            S3TestOptions.of(
                server().endpoint(), server().newBucket(), temp, "n1", Duration.ofSeconds(45)));
    opened.add(store);
    return store;
  }

  @Override
  protected UploadPartStore parts(BlobStore store) {
    return ((S3BlobStore) store).parts();
  }

  S3Server server() throws IOException {
    return S3Server.shared();
  }

  @BeforeAll
  static void keepThreads() {
    RawBucket.keepThreads();
  }

  @AfterEach
  void close() {
    opened.forEach(S3BlobStore::close);
  }
}
