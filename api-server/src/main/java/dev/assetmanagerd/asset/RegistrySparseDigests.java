package dev.assetmanagerd.asset;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.host.files.SparseDigests;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RecordDigest;
import dev.assetmanagerd.storage.stream.SparseDigest;
import java.util.Optional;
import java.util.function.Consumer;

/** The sparse digests in this node's registry. */
public record RegistrySparseDigests(RegistryAccess registry) implements SparseDigests {
  @Override
  public String of(Asset asset) {
    return asset.getSizeBytes() < SparseDigest.MIN_BLOB_BYTES
        ? ""
        : registry.readLocal(view -> view.digests().of(asset.getChecksum()));
  }

  @Override
  public Optional<Consumer<String>> recorder(Asset asset) {
    return Optional.of(digest -> put(asset.getChecksum(), digest));
  }

  /** Does not wait. If this fails, the next reading of the blob tries again. */
  public void put(String checksum, String digest) {
    if (!digest.isEmpty()
        && registry.readLocal(view -> !view.digests().of(checksum).equals(digest))) {
      var _ =
          registry.proposeToAnswer(
              CallScope.ofThisNode(),
              Command.newBuilder()
                  .setRecordDigest(
                      RecordDigest.newBuilder().setChecksum(checksum).setSparseDigest(digest)),
              Deadlines.after(RegistryAccess.STEP_TIMEOUT));
    }
  }
}
