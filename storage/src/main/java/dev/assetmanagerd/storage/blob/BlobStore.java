package dev.assetmanagerd.storage.blob;

import java.io.IOException;

/** Combines all interfaces of a blob store. Give each caller only the one that it needs. */
public interface BlobStore
    extends BlobReader,
        BlobWriter,
        BlobDeleter,
        BlobLister,
        InterruptedUploadCleaner,
        BlobQuarantine {
  StoreMetadataFiles files() throws IOException;
}
