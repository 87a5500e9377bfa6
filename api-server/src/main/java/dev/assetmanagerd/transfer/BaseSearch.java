package dev.assetmanagerd.transfer;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.asset.AssetIndexes;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.call.PacedStream;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.packing.Packer;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.index.BlockIndex;
import dev.assetmanagerd.transfer.v1.FindBaseRequest;
import dev.assetmanagerd.transfer.v1.FindBaseResponse;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.ReadableByteChannel;
import java.time.Duration;
import java.util.Optional;

/** Tells a client which bytes of its upload the cluster has. Thread-safe; blocks for I/O. */
record BaseSearch(
    RegistryAccess registry, AssetFiles files, AssetIndexes indexes, Duration fetchTimeout) {
  void answer(FindBaseRequest request, PacedStream<FindBaseResponse> stream) throws IOException {
    String checksum = Fields.optionalChecksum("checksum", request.getChecksum());
    String reference =
        request.getBase().isEmpty() ? "" : Fields.idOrChannel("base", request.getBase());
    Optional<Asset> found =
        registry.readLinearizableAndWait(
            registry.deadline(),
            view -> {
              Optional<Asset> named =
                  Optional.of(reference)
                      .filter(given -> !given.isEmpty())
                      .map(
                          given ->
                              AssetReads.found(
                                  view, "base", AssetReads.resolved(view, "base", given)));
              return checksum.isEmpty() ? named : view.availableWith(checksum).or(() -> named);
            });
    if (found.isPresent()) {
      stream.send(FindBaseResponse.newBuilder().setAsset(found.get()).build());
      if (!found.get().getChecksum().equals(checksum)) {
        sendIndex(found.get(), stream);
      }
    }
  }

  @SuppressWarnings("try") // holding the file is all that is needed
  private void sendIndex(Asset base, PacedStream<FindBaseResponse> stream) throws IOException {
    Optional<ReadableByteChannel> index = indexes.open(base);
    if (index.isEmpty() && base.getSizeBytes() >= BlockIndex.MIN_BLOB_BYTES) {
      try (LocalBlob unused = files.hold(base, fetchTimeout)) { // the upload would fetch it anyway
        index = indexes.open(base);
      }
    }
    if (index.isPresent()) {
      try (InputStream in = Channels.newInputStream(index.get())) {
        byte[] bytes = in.readNBytes(Packer.CHUNK_BYTES);
        for (; bytes.length > 0; bytes = in.readNBytes(Packer.CHUNK_BYTES)) {
          stream.send(FindBaseResponse.newBuilder().setIndex(ByteString.copyFrom(bytes)).build());
        }
      }
    }
  }
}
