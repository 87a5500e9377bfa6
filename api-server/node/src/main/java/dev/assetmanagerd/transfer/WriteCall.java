package dev.assetmanagerd.transfer;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.log.v1.UploadState;
import dev.assetmanagerd.packing.Unpacker;
import dev.assetmanagerd.storage.blob.Spool;
import dev.assetmanagerd.transfer.v1.WriteUploadHeader;
import dev.assetmanagerd.transfer.v1.WriteUploadRequest;
import dev.assetmanagerd.transfer.v1.WriteUploadResponse;
import java.io.IOException;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/**
 * A stream of bytes that continues a resumable upload.
 *
 * <p>The bytes are stored in parts. Each part is in the store and in the registry before the next
 * one is stored, so an interrupted stream loses at most its last part. While one part is being
 * stored, the next one is received, but no more than that. So the client is as fast as the store,
 * and neither memory nor the staging area grows with the upload.
 */
final class WriteCall implements InboundStream.Handler<WriteUploadRequest, WriteUploadResponse> {
  /**
   * The most full-size parts that an upload may have. The registry accepts some more, because the
   * last part of each stream may be smaller.
   */
  private static final long WHOLE_PARTS_MAX = 9_000;

  private final UploadWrites writes;
  private final CallScope scope;
  private final UploadChunks chunks;
  private long partBytes;
  private @Nullable UploadState upload;
  private @Nullable RunningDigest digest;
  private @Nullable Spool spool;

  /** The part that is being stored. */
  private @Nullable Future<UploadState> pending;

  /** Size of the upload so far, including bytes that are not stored yet. */
  private long taken;

  /**
   * @param partBytes smallest size of a full part; large uploads have larger ones
   */
  WriteCall(UploadWrites writes, CallScope scope, UploadChunks chunks, int partBytes) {
    this.chunks = chunks;
    this.writes = writes;
    this.scope = scope;
    this.partBytes = partBytes;
  }

  @Override
  public void take(WriteUploadRequest message) throws IOException {
    switch (message.getDataCase()) {
      case HEADER -> begin(message.getHeader());
      case CHUNK -> take(chunks.plain(message.getChunk()));
      case PACKED ->
          take(
              chunks.packed(
                  message.getPacked(), upload != null && !upload.getChecksum().isEmpty()));
      case DATA_NOT_SET -> throw ApiErrors.invalid("data", "has neither a header nor a chunk");
    }
  }

  private void begin(WriteUploadHeader header) {
    if (upload != null) {
      throw ApiErrors.invalid("header", "came twice; only the first message may have it");
    }
    UploadState begun = writes.begin(header);
    upload = begun;
    digest = RunningDigest.resume(begun.getDigestState());
    taken = begun.getOffset();
    partBytes = Math.max(partBytes, begun.getMaxBytes() / WHOLE_PARTS_MAX + 1);
  }

  private void take(Unpacker chunk) throws IOException {
    if (upload == null || digest == null) {
      throw ApiErrors.invalid("header", "must be the first message of the stream");
    }
    if (chunk.length() > upload.getMaxBytes() - taken) {
      throw ApiErrors.invalid(
          "chunk",
          "the upload may have %d bytes; this one ends at %d"
              .formatted(upload.getMaxBytes(), taken + chunk.length()));
    }
    while (chunk.hasNext()) {
      Spool part = spool == null ? writes.openSpool(partBytes) : spool;
      spool = part;
      taken += chunk.copyNext(partBytes - part.sizeBytes(), part.andThen(digest));
      if (part.sizeBytes() == partBytes) {
        keep(part, digest.state());
      }
    }
  }

  /** Waits until the part before is stored, then starts storing this one. */
  private void keep(Spool part, ByteString digestState) throws IOException {
    UploadState before = awaitPending();

    spool = null;
    pending =
        writes.submit(
            () -> {
              try (part) {
                return writes.append(scope, before, part, digestState);
              }
            });
  }

  private UploadState awaitPending() throws IOException {
    Future<UploadState> before = pending;
    if (before != null) {
      pending = null;
      upload = UploadWrites.await(before);
    }
    if (upload == null) {
      throw ApiErrors.invalid("header", "must be the first message; the stream was empty");
    }
    return upload;
  }

  @Override
  public WriteUploadResponse finish() throws IOException {
    if (spool != null && digest != null) {
      keep(spool, digest.state());
    }
    UploadState stored = awaitPending();
    // The last append has renewed the upload's TTL, so its expiry minus the TTL is the present.
    long nowMillis = stored.getExpiresAtMillis() - stored.getTtlMillis();
    return WriteUploadResponse.newBuilder()
        .setUpload(OpenUploads.message(stored, nowMillis))
        .build();
  }

  @Override
  public void close() throws IOException {
    if (spool != null) {
      spool.close();
    }
    chunks.close();
  }
}
