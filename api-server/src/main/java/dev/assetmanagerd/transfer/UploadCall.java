package dev.assetmanagerd.transfer;

import com.google.common.collect.Streams;
import com.google.protobuf.BytesValue;
import com.google.protobuf.Message;
import com.google.protobuf.StringValue;
import com.google.protobuf.UnsafeByteOperations;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import dev.assetmanagerd.api.v1.UploadAssetResponse;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.build.BuilderdUploads;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.packing.ChunkPacker;
import dev.assetmanagerd.packing.ChunkUnpacker;
import dev.assetmanagerd.storage.blob.BlobTooLargeException;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.storage.blob.UploadSpool;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * An upload in one stream: first its metadata, then its bytes, which go to a spool file. Nothing is
 * stored before everything that the client announced is checked. A failed upload leaves no file.
 */
final class UploadCall implements InboundStream.Handler<UploadAssetRequest, UploadAssetResponse> {
  /** What all such uploads of a node share. */
  record Shared(
      Uploads uploads,
      UploadRegistration registration,
      BlobPlacement placement,
      BuilderdUploads results) {}

  private final Shared node;
  private final CallScope scope;
  private final UploadChunks chunks;
  private @Nullable Asset wanted;
  private UploadAssetMetadata described = UploadAssetMetadata.getDefaultInstance();
  private @Nullable UploadSpool spool;
  private Optional<BuilderdUploads.Upload> result = Optional.empty();
  private QuotaReservation quotaReservation = QuotaReservation.UNLIMITED;

  UploadCall(Shared node, CallScope scope, UploadChunks chunks) {
    this.chunks = chunks;
    this.node = node;
    this.scope = scope;
  }

  @Override
  public void take(UploadAssetRequest message) throws IOException {
    switch (message.getDataCase()) {
      case METADATA -> begin(message.getMetadata());
      case CHUNK -> append(chunks.plain(message.getChunk()));
      case PACKED ->
          append(
              chunks.packed(
                  message.getPacked(),
                  !scope.expectedChecksum().isEmpty() || !scope.expectedSparseDigest().isEmpty()));
      case DATA_NOT_SET -> throw ApiErrors.invalid("data", "has neither metadata nor a chunk");
    }
  }

  /** Takes all bytes from a stream instead of messages, and ends the call. */
  @SuppressWarnings("try")
  Asset receive(UploadAssetMetadata metadata, InputStream bytes) {
    try (Closeable _ = this::close) {
      begin(metadata);
      byte[] buffer = new byte[ChunkPacker.CHUNK_BYTES];
      for (int length = buffer.length; length == buffer.length; ) {
        length = bytes.readNBytes(buffer, 0, buffer.length);
        append(new ChunkUnpacker(UnsafeByteOperations.unsafeWrap(buffer, 0, length)));
      }
      return finish().getAsset();
    } catch (IOException e) {
      throw told(e);
    }
  }

  private void begin(UploadAssetMetadata metadata) throws IOException {
    if (wanted != null) {
      throw ApiErrors.invalid("metadata", "came twice; only the first message may have it");
    }
    result = node.results().begin(metadata);
    wanted =
        node.registration().validate(metadata).toBuilder()
            .setSizeBytes(metadata.getSizeBytes())
            .build();
    described = metadata;
    quotaReservation = node.uploads().openReservation(scope, wanted);
    spool = node.uploads().openSpool();
    if (!scope.expectedChecksum().isEmpty()) {
      spool.expect(new Sha256(scope.expectedChecksum()), wanted.getSizeBytes());
    }
  }

  private void append(ChunkUnpacker chunk) throws IOException {
    if (wanted == null || spool == null) {
      throw ApiErrors.invalid("metadata", "must be the first message of the stream");
    }
    long announced = wanted.getSizeBytes();
    if (announced > 0 && spool.sizeBytes() + chunk.length() > announced) {
      throw ApiErrors.invalid(
          "size_bytes",
          "is "
              + announced
              + ", but the stream has at least "
              + (spool.sizeBytes() + chunk.length())
              + " bytes");
    }
    quotaReservation.extendTo(spool.sizeBytes() + chunk.length());
    spool.requireSpace(chunk.length());
    result.ifPresent(upload -> upload.received(chunk.length()));
    chunk.copyTo(spool);
  }

  @Override
  public UploadAssetResponse finish() throws IOException {
    if (wanted == null || spool == null) {
      throw ApiErrors.invalid("metadata", "must be the first message; the stream was empty");
    }
    long announced = wanted.getSizeBytes();
    if (announced > 0 && spool.sizeBytes() != announced) {
      throw ApiErrors.invalid(
          "size_bytes",
          "is " + announced + ", but the stream has only " + spool.sizeBytes() + " bytes");
    }
    SpooledFile bytes = spool.finish();
    requireSame("header Assetmanager-Checksum", scope.expectedChecksum(), bytes.digest().hex());
    requireSame(
        "header Assetmanager-Sparse-Digest",
        scope.expectedSparseDigest(),
        bytes.sparseDigest().isEmpty()
            ? "no digest, because the stream is too short"
            : bytes.sparseDigest());
    result.map(BuilderdUploads.Upload::metadata).ifPresent(scope::registersWith);
    BlobContent content = node.placement().contentOf(bytes);
    scope.asksFor(identify(UploadRegistration.complete(wanted, content)));
    Asset asset =
        node.registration().register(scope, wanted, described, content, "", quotaReservation);
    result.ifPresent(BuilderdUploads.Upload::stored);
    return UploadAssetResponse.newBuilder().setAsset(asset).build();
  }

  /** Returns what a repeated call with the same idempotency key must ask for again. */
  private Message[] identify(Asset complete) {
    return Streams.<Message>concat(
            Stream.of(complete),
            AssetRequestChecks.signatures(described).stream().map(BytesValue::of),
            Stream.of(described.getChannel())
                .filter(channel -> !channel.isEmpty())
                .map(StringValue::of))
        .toArray(Message[]::new);
  }

  @Override
  public void failed(Exception failure) {
    result.ifPresent(upload -> upload.failed(ApiErrors.of(told(failure))));
  }

  private static void requireSame(String field, String expected, String found) {
    if (!expected.isEmpty() && !expected.equals(found)) {
      throw ErrorReason.CHECKSUM_MISMATCH.addTo(
          ApiErrors.invalid(
              field, "is " + expected + ", but the bytes of the stream have " + found));
    }
  }

  @Override
  public RuntimeException told(Exception failure) {
    return failure instanceof BlobTooLargeException tooLarge
        ? ApiErrors.invalid(
            "size_bytes",
            "the stream has more than the "
                + tooLarge.limitBytes()
                + " bytes that an asset may have")
        : ApiErrors.of(failure);
  }

  @Override
  public void close() throws IOException {
    try (chunks) {
      if (spool != null) {
        spool.close();
      }
    } finally {
      quotaReservation.close();
      result.ifPresent(upload -> upload.failed(ApiErrors.cancelled("its connection was closed")));
    }
  }
}
