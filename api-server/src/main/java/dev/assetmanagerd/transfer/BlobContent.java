package dev.assetmanagerd.transfer;

import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.storage.blob.Sha256;
import java.io.IOException;

/** Complete, verified bytes that can be put more than once. */
public interface BlobContent {
  long sizeBytes();

  Sha256 digest();

  /** Empty unless this node has computed it. */
  default String sparseDigest() {
    return "";
  }

  ImageContent inspect() throws IOException;

  /** Stores the bytes as a blob, which is complete and visible to every node when this returns. */
  void put(String location) throws IOException;
}
