package dev.assetmanagerd.build;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import java.io.IOException;

/** Registers files that are in the blob store already. Thread-safe. */
@FunctionalInterface
public interface ArtifactRegistrar {
  /**
   * Reads the file's bytes and registers it as an asset of the configured store. Blocks until the
   * asset is registered.
   *
   * @param wanted id, name, type, location, labels and origin. Size 0 and an empty checksum are
   *     computed from the stored bytes; other values must match them
   * @param metadata its metadata.json; may be empty
   * @param term leader term of this node; nothing is registered in another term
   * @return the registered asset, or the existing one if it is the same
   * @throws io.grpc.StatusRuntimeException if the asset is refused; has the reason
   */
  Asset register(Asset wanted, ByteString metadata, long term) throws IOException;
}
