package dev.assetmanagerd.set;

import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.Unpacker;
import dev.assetmanagerd.set.v1.CreateSetResponse;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.UploadSetRequest;
import dev.assetmanagerd.storage.blob.Spool;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.transfer.InboundStream;
import dev.assetmanagerd.transfer.UploadChunks;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Receives a set and its new files in one stream. Each file waits in a spool until all have
 * arrived.
 */
final class SetUploadCall implements InboundStream.Handler<UploadSetRequest, CreateSetResponse> {
  private final SetDraft.Shared node;
  private final UploadChunks chunks;
  private final boolean snapshot;
  private final CallScope scope = CallScope.current();
  private final Deque<Spool> spools = new ArrayDeque<>();
  private @Nullable SetDraft draft;

  private int filesEnded;

  /** The file whose bytes come now; null after the last file. */
  private @Nullable SetFile file;

  SetUploadCall(SetDraft.Shared node, UploadChunks chunks, boolean snapshot) {
    this.node = node;
    this.chunks = chunks;
    this.snapshot = snapshot;
  }

  @Override
  public void take(UploadSetRequest message) throws IOException {
    if (draft == null && message.hasSet()) {
      draft = SetDraft.begin(node, scope, message.getSet(), snapshot).reserve();
      beginFile();
      return;
    }
    if (message.hasStored() && spools.isEmpty()) {
      draft().addStored(message.getStored());
      file = null;
      return;
    }
    if (file == null) {
      throw outOfOrder();
    }
    if (spools.size() == filesEnded) {
      spools.add(file.hasPack() ? node.uploads().openPackSpool() : node.uploads().openSpool());
    }
    switch (message.getDataCase()) {
      case CHUNK -> append(file, chunks.plain(message.getChunk()));
      case PACKED -> append(file, chunks.packed(message.getPacked(), true));
      case END_DIGEST -> endFile(file, message.getEndDigest());
      case SET, STORED, DATA_NOT_SET -> throw outOfOrder();
    }
  }

  private static RuntimeException outOfOrder() {
    return ApiErrors.invalid(
        "set", "must be the first message; then come chunks and an end_digest for each new file");
  }

  private SetDraft draft() {
    if (draft == null) {
      throw outOfOrder();
    }
    return draft;
  }

  private void beginFile() {
    file = draft().nextFile().orElse(null);
  }

  private void append(SetFile announced, Unpacker chunk) throws IOException {
    long bytes = spools.getLast().sizeBytes() + chunk.length();
    if (bytes > Manifests.storedBytes(announced)) {
      throw wrongSize(announced, bytes);
    }
    chunk.copyTo(spools.getLast());
  }

  private void endFile(SetFile announced, String digest) throws IOException {
    SpooledFile bytes = spools.getLast().finish();
    if (bytes.sizeBytes() != Manifests.storedBytes(announced)) {
      throw wrongSize(announced, bytes.sizeBytes());
    }
    if (digest.isEmpty() || !List.of(bytes.digest().hex(), bytes.sparseDigest()).contains(digest)) {
      throw ErrorReason.CHECKSUM_MISMATCH.addTo(
          ApiErrors.invalid(
              "end_digest", digest, "is no digest of " + SetMembers.field(announced)));
    }
    draft().add(bytes, chunks.baseChecksum());
    filesEnded++;
    chunks.close(); // the next file has a base of its own
    beginFile();
  }

  private static RuntimeException wrongSize(SetFile announced, long bytes) {
    return ApiErrors.invalid(
        SetMembers.field(announced) + ".size_bytes",
        "is %d, but %d bytes have arrived".formatted(Manifests.storedBytes(announced), bytes));
  }

  @Override
  public CreateSetResponse finish() throws IOException {
    return draft().publish();
  }

  @Override
  public void close() throws IOException {
    try (chunks) {
      spools.forEach(Spool::close);
      if (draft != null) {
        draft.close();
      }
    }
  }
}
