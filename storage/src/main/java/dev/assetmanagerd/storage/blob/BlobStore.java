package dev.assetmanagerd.storage.blob;

import java.io.IOException;

/** All roles of a blob store. Give each caller only the role that it needs. */
public interface BlobStore
    extends BlobReader, BlobWriter, BlobDeleter, BlobLister, BlobCleaner, BlobQuarantine {
  StoreFiles files() throws IOException;
}
