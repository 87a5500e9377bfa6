package dev.assetmanagerd.host.prepare;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.storage.place.PlacementSource;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * All that preparing needs from the cluster. Methods block, run on the thread of the call, and
 * throw errors for its caller. Thread-safe.
 */
public interface AssetSource {
  /**
   * An available asset with all its labels, and its signatures.
   *
   * @param metadata the file beside a root file system, if the cluster has sent it along
   * @param refusal why the signature policy of the nodes refuses it; empty if it does not
   */
  record Found(
      Asset asset,
      List<ByteString> signatures,
      Optional<PlacementSource> metadata,
      String refusal) {
    public Found(Asset asset, List<ByteString> signatures) {
      this(asset, signatures, Optional.empty(), "");
    }
  }

  /** Whether a file may lie beside the asset's blob in this host's store. */
  default boolean mayHaveMetadata(Asset asset) {
    return false;
  }

  /** Reads that file. May block for I/O, on any thread. */
  default Optional<PlacementSource> metadata(Asset asset) throws IOException {
    return Optional.empty();
  }

  /**
   * Returns the assets of ids and channels, in their order, as they were at one moment of this
   * call. That counts as a use of the assets, so garbage collection leaves them alone for a while.
   */
  List<Found> resolve(CallScope scope, List<String> references);

  /**
   * Resolves ids and channels by taking leases on their assets. Checks the leases that the caller
   * {@linkplain CallScope#wantsLeases wants to keep}.
   *
   * @param holder who keeps those leases
   * @param purpose shown in lists of leases
   */
  Leases lease(CallScope scope, List<String> references, String holder, String purpose);

  /** Leases that keep assets from being deleted until they are closed. */
  interface Leases extends AutoCloseable {
    /** Returns the assets in the order of the references. */
    List<Found> assets();

    /** Throws if somebody has deleted one of the assets by force. */
    void checkHeld();

    /** Takes the leases that the caller wants to keep, if any, and adds them to the response. */
    void keep();

    @Override
    void close();
  }
}
