package dev.assetmanagerd.transfer;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.asset.request.ImageCheckMode;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.CancellableBlobReads;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.log.v1.UploadPart;
import dev.assetmanagerd.log.v1.UploadState;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.DirectUploads;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.storage.blob.UploadSpool;
import dev.assetmanagerd.storage.stream.ReadAhead;
import dev.assetmanagerd.storage.stream.StreamDigester;
import dev.assetmanagerd.transfer.v1.CompleteUploadRequest;
import dev.assetmanagerd.transfer.v1.CompleteUploadResponse;
import dev.assetmanagerd.transfer.v1.SentParts;
import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Turns complete uploads into assets. Verifies all bytes once more, against the digest computed
 * when they arrived and against the size and checksum that the client announced. Blocks.
 *
 * <p>One command registers the asset and ends the upload. So an upload becomes one asset, however
 * often it is completed, and at however many nodes. Its parts are deleted last. If the node dies
 * before that, the leader's sweep deletes them. A node runs only one completion of an upload at a
 * time, because a second one would read the same bytes for nothing. Thread-safe.
 */
final class UploadCompletion {
  private static final Logger log = LoggerFactory.getLogger(UploadCompletion.class);

  private final RegistryAccess registry;
  private final AssetSettings assets;
  private final TransferSettings settings;
  private final ResumableUploads uploads;
  private final UploadRegistration registration;
  private final BlobPlacement placement;
  private final UploadSpools spools;
  private final CancellableBlobReads reads;
  private final FailPoints failPoints;

  /** Ids of the uploads that this node is completing. */
  private final Set<String> running = ConcurrentHashMap.newKeySet();

  UploadCompletion(
      RegistryAccess registry,
      AssetSettings assets,
      TransferSettings settings,
      ResumableUploads uploads,
      UploadRegistration registration,
      BlobPlacement placement,
      UploadSpools spools,
      CancellableBlobReads reads,
      FailPoints failPoints) {
    this.registry = registry;
    this.assets = assets;
    this.settings = settings;
    this.uploads = uploads;
    this.registration = registration;
    this.placement = placement;
    this.spools = spools;
    this.reads = reads;
    this.failPoints = failPoints;
  }

  CompleteUploadResponse complete(CallScope scope, CompleteUploadRequest request)
      throws IOException {
    String id = FieldChecks.id("upload_id", request.getUploadId());
    if (!running.add(id)) {
      throw ErrorReason.COMPLETION_RUNNING.addTo(
          ApiErrors.unchanged(
              "upload_id: another call completes this upload on this node right now;"
                  + " retry when that call has ended"));
    }
    try {
      return complete(scope, id, request.getSentParts());
    } finally {
      running.remove(id);
    }
  }

  private CompleteUploadResponse complete(CallScope scope, String id, SentParts sent)
      throws IOException {
    Deadline deadline = registry.deadlineAfterTransfer();
    ResumableUploads.Found found = uploads.findNow(id, deadline);
    Asset asset;
    if (!found.state().getAssetId().isEmpty()) {
      asset = madeBefore(found.state(), deadline);
    } else {
      asset = make(scope, found, sent);
      failPoints.hit(FailPoint.UPLOAD_BEFORE_PARTS_DELETED);
    }
    uploads.deleteParts(id);
    return CompleteUploadResponse.newBuilder().setAsset(asset).build();
  }

  private Asset madeBefore(UploadState upload, Deadline deadline) {
    return registry.readLinearizableAndWait(
        deadline, view -> AssetReads.found(view, "upload_id", upload.getAssetId()));
  }

  /**
   * Another node may be completing the same upload, for a client that was disconnected there and
   * tries again here. When that node has finished, it deletes the bytes that are being read here.
   * Then its asset is the answer.
   */
  private Asset make(CallScope scope, ResumableUploads.Found found, SentParts sent)
      throws IOException {
    UploadState upload = found.state();
    try {
      return upload.getDirect() ? ofDirect(scope, upload, sent) : ofParts(scope, found);
    } catch (IOException | StatusRuntimeException e) {
      if (!mayMeanMissingBytes(e)) {
        throw e;
      }
      Deadline deadline = registry.deadlineAfterTransfer();
      UploadState now = uploads.findNow(upload.getId(), deadline).state();
      if (now.getAssetId().isEmpty()) {
        throw e;
      }
      return madeBefore(now, deadline);
    }
  }

  private static boolean mayMeanMissingBytes(Exception failure) {
    return !(failure instanceof StatusRuntimeException status)
        || status.getStatus().getCode() == Status.Code.DATA_LOSS
        || status.getStatus().getCode() == Status.Code.FAILED_PRECONDITION;
  }

  private Asset wanted(UploadState upload) {
    return AssetRequestChecks.upload(ResumableUploads.metadata(upload), assets);
  }

  private Asset ofParts(CallScope scope, ResumableUploads.Found found) throws IOException {
    UploadState upload = found.state();
    UploadAssetMetadata metadata = ResumableUploads.metadata(upload);
    if (metadata.getSizeBytes() > 0 && upload.getOffset() != metadata.getSizeBytes()) {
      throw ApiErrors.failedPrecondition(
          "upload_id: the upload has %d of its %d bytes; write the rest first"
              .formatted(upload.getOffset(), metadata.getSizeBytes()));
    }
    String received = ResumableSha256.resume(upload.getDigestState()).hex();
    String checksum = received.isEmpty() ? upload.getChecksum() : received;
    if (!upload.getChecksum().isEmpty() && !upload.getChecksum().equals(checksum)) {
      throw otherBytes(upload.getChecksum(), checksum);
    }
    try (UploadSpools.Copy copy = spools.take(upload.getId())) {
      Optional<SpooledFile> whole =
          copy.finish().filter(file -> file.digest().hex().equals(checksum));
      if (whole.isPresent()) {
        return register(scope, wanted(upload), placement.contentOf(whole.get()), upload);
      }
    }
    Deadline deadline = readingDeadline();
    String foundBefore = "";
    while (true) {
      try (UploadSpool spool = spools.openWhole(upload.getOffset())) {
        copy(found, spool, deadline);
        SpooledFile bytes = spool.finish();
        String stored = bytes.digest().hex();
        if (stored.equals(checksum)) {
          return register(scope, wanted(upload), placement.contentOf(bytes), upload);
        }
        // Without a digest of what arrived, only a second reading tells wrong bytes from a wrong
        // reading.
        if (stored.equals(foundBefore)) {
          throw otherBytes(checksum, stored);
        }
        if (!received.isEmpty() || !foundBefore.isEmpty()) {
          throw ApiErrors.dataLoss(
              "upload_id: the store returned bytes that differ from those written; retry CompleteUpload; if it fails again, abort the upload");
        }
        foundBefore = stored;
      }
    }
  }

  /** Limits the time for reading all bytes of an upload together. */
  private Deadline readingDeadline() {
    return CancellableBlobReads.deadline(assets.fetchTimeout());
  }

  private void copy(ResumableUploads.Found found, UploadSpool spool, Deadline deadline)
      throws IOException {
    long size = found.state().getOffset();
    List<ReadAhead.Piece> pieces =
        found.parts().stream()
            .map(part ->
                new ReadAhead.Piece(
                    part.getSizeBytes(),
                    () -> settings.parts().openPart(found.state().getId(), part.getPartId())))
            .toList();
    try (ReadAhead channel = new ReadAhead(pieces, spools.localDirectory())) {
      if (reads.read("upload_id", channel, size, deadline, spool) != size) {
        throw partGone(found, spool.sizeBytes());
      }
    } catch (NoSuchFileException e) {
      throw partGone(found, spool.sizeBytes());
    }
  }

  private static RuntimeException partGone(ResumableUploads.Found found, long offset) {
    UploadPart part =
        found.parts().stream()
            .filter(one -> one.getOffset() <= offset)
            .reduce((earlier, later) -> later)
            .orElseThrow();
    return ApiErrors.dataLoss(
        "upload_id: the %d bytes at offset %d are missing or damaged in the store; abort the upload and start again"
            .formatted(part.getSizeBytes(), part.getOffset()));
  }

  private Asset ofDirect(CallScope scope, UploadState upload, SentParts sent) throws IOException {
    DirectUploads direct =
        settings
            .direct()
            .get()
            .orElseThrow(() ->
                ApiErrors.failedPrecondition(
                    "upload_id: the upload is direct, and the store of this node does not support direct uploads"));
    long announced = ResumableUploads.metadata(upload).getSizeBytes();
    if (!sent.getPartsId().isEmpty()) {
      direct.joinParts(upload.getId(), sent.getPartsId(), sent.getEtagsList(), announced);
    }
    Optional<BlobStat> stat = direct.stat(upload.getId());
    if (stat.isEmpty()) {
      throw ApiErrors.failedPrecondition(
          "upload_id: the store has no bytes of the upload yet; first send the file to"
              + " the store with the upload's presigned request");
    }
    Sha256 digest = new Sha256(upload.getChecksum());
    try (DirectUploads.Taken taken =
        verified(direct, upload.getId(), stat.get(), announced, digest)) {
      return register(
          scope,
          wanted(upload).toBuilder().setSizeBytes(announced).build(),
          new Stored(taken, digest),
          upload);
    }
  }

  /**
   * Wrong bytes stay in place until the client replaces them, aborts the upload or lets it expire.
   * So a transmission error never costs a client its correct bytes.
   */
  private DirectUploads.Taken verified(
      DirectUploads direct, String uploadId, BlobStat stat, long announcedBytes, Sha256 announced)
      throws IOException {
    if (stat.sizeBytes() != announcedBytes) {
      throw ApiErrors.invalid(
          "metadata.size_bytes",
          "is %d, but the store has received %d bytes".formatted(announcedBytes, stat.sizeBytes()));
    }
    Deadline deadline = readingDeadline();
    DirectUploads.Taken taken = direct.take(uploadId, stat);
    boolean right = false;
    try {
      verify(uploadId, taken, announced, deadline);
      right = true;
      return taken;
    } finally {
      if (!right) {
        taken.close();
      }
    }
  }

  /**
   * Compares the digest that the store has computed, if there is one. Otherwise reads all bytes,
   * and reads them again if they look wrong, because the transmission may have damaged them.
   */
  private void verify(
      String uploadId, DirectUploads.Taken taken, Sha256 announced, Deadline deadline)
      throws IOException {
    Optional<Sha256> attested = taken.stat().digest();
    Sha256 found = attested.isPresent() ? attested.get() : digest(taken, deadline);
    if (found.equals(announced)) {
      return;
    }
    if (attested.isEmpty()) {
      log.warn("upload {} has the wrong digest {}; reading it again", uploadId, found);
      Sha256 again = digest(taken, deadline);
      if (again.equals(announced)) {
        return;
      }
      if (!again.equals(found)) {
        throw ApiErrors.unchanged(
            "upload_id: the store returned different bytes when the upload was read again");
      }
    }
    throw otherBytes(announced.hex(), found.hex());
  }

  private Sha256 digest(DirectUploads.Taken taken, Deadline deadline) throws IOException {
    long size = taken.stat().sizeBytes();
    StreamDigester digest = StreamDigester.sha256();
    long bytes;
    try (ReadableByteChannel channel = taken.openWhole()) {
      bytes = reads.read("upload_id", channel, size, deadline, digest);
    }
    if (bytes != size) {
      throw ApiErrors.unchanged(
          "upload_id: the store has %d bytes of the upload, but reading them returned %s"
              .formatted(size, bytes > size ? "more" : "only " + bytes));
    }
    return new Sha256(digest.finish().sha256());
  }

  private Asset register(CallScope scope, Asset wanted, BlobContent bytes, UploadState upload)
      throws IOException {
    return registration.register(
        scope,
        wanted,
        ResumableUploads.metadata(upload),
        bytes,
        upload.getId(),
        QuotaReservation.UNLIMITED);
  }

  private static RuntimeException otherBytes(String announced, String found) {
    return ErrorReason.CHECKSUM_MISMATCH.addTo(
        ApiErrors.invalid(
            "checksum", "is " + announced + ", but the bytes of the upload have " + found));
  }

  /** Verified bytes that the client has uploaded directly to the store. */
  private record Stored(DirectUploads.Taken taken, Sha256 digest) implements BlobContent {
    @Override
    public long sizeBytes() {
      return taken.stat().sizeBytes();
    }

    @Override
    public ImageContent inspect() throws IOException {
      return ImageCheckMode.read(taken.open());
    }

    @Override
    public void put(String location) throws IOException {
      taken.publish(location, digest);
    }
  }
}
