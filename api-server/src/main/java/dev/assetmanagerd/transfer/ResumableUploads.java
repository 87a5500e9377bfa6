package dev.assetmanagerd.transfer;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.asset.SignatureSelection;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.PageLimits;
import dev.assetmanagerd.call.PageToken;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.log.v1.CloseUpload;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.OpenUpload;
import dev.assetmanagerd.log.v1.UploadPart;
import dev.assetmanagerd.log.v1.UploadState;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.sql.PageBytes;
import dev.assetmanagerd.storage.blob.DirectUploads;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.UploadPartStore;
import dev.assetmanagerd.transfer.v1.AbortUploadRequest;
import dev.assetmanagerd.transfer.v1.AbortUploadResponse;
import dev.assetmanagerd.transfer.v1.GetUploadRequest;
import dev.assetmanagerd.transfer.v1.GetUploadResponse;
import dev.assetmanagerd.transfer.v1.ListUploadsRequest;
import dev.assetmanagerd.transfer.v1.ListUploadsResponse;
import dev.assetmanagerd.transfer.v1.OpenUploadRequest;
import dev.assetmanagerd.transfer.v1.OpenUploadResponse;
import dev.assetmanagerd.transfer.v1.SignedParts;
import dev.assetmanagerd.transfer.v1.Upload;
import io.grpc.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Opens, lists and aborts resumable uploads, which every node can continue. Thread-safe. */
final class ResumableUploads {
  private static final Logger log = LoggerFactory.getLogger(ResumableUploads.class);

  /** The client must begin the signed request within this time; the request may take longer. */
  private static final Duration SIGNED_FOR = Duration.ofHours(1);

  private final RegistryAccess registry;
  private final AssetSettings assets;
  private final TransferSettings settings;
  private final QuotaReservations quotas;
  private final SignatureCheck signatures;
  private final SignatureSelection slots;

  ResumableUploads(
      RegistryAccess registry,
      AssetSettings assets,
      TransferSettings settings,
      QuotaReservations quotas,
      SignatureCheck signatures) {
    this.signatures = signatures;
    this.slots = new SignatureSelection(registry, signatures);
    this.registry = registry;
    this.assets = assets;
    this.settings = settings;
    this.quotas = quotas;
  }

  /** The state of an upload at one moment. */
  record Found(UploadState state, List<UploadPart> parts, long clockMillis) {
    Upload message() {
      return ResumableUploads.message(state, clockMillis);
    }
  }

  OpenUploadResponse open(CallScope scope, OpenUploadRequest request) throws IOException {
    UploadAssetMetadata metadata = request.getMetadata();
    Asset wanted = AssetRequestChecks.upload(metadata, assets);
    String checksum = FieldChecks.optionalChecksum("checksum", request.getChecksum());
    Asset announced = wanted.toBuilder().setChecksum(checksum).build();
    List<ByteString> given = AssetRequestChecks.signatures(metadata);
    signatures.announced(wanted, given);
    var _ = UploadMoves.command(metadata);
    if (!checksum.isEmpty()) {
      signatures.complete(announced, given);
    }
    Deadline deadline = registry.deadline();
    Optional<DirectUploads> direct =
        request.getDirect()
            ? Optional.of(direct(metadata.getSizeBytes(), checksum))
            : Optional.empty();
    boolean exists = checkId(wanted.getId(), metadata.getSizeBytes(), checksum, deadline);
    var _ = slots.toStore(announced, given, deadline); // refuses before the bytes are sent
    Upload upload =
        resumed(request, checksum, deadline)
            .orElseGet(() -> begin(scope, request, announced, exists, deadline));
    OpenUploadResponse.Builder response = OpenUploadResponse.newBuilder().setUpload(upload);
    if (direct.isPresent()) {
      Duration validity =
          SIGNED_FOR.compareTo(settings.uploadTtl()) < 0 ? SIGNED_FOR : settings.uploadTtl();
      long size = metadata.getSizeBytes();
      response.setRequest(
          PackTransferPresigner.message(
              direct.get().sign(upload.getId(), new Sha256(checksum), size, validity)));
      if (request.getAcceptParts()) {
        direct
            .get()
            .signParts(upload.getId(), size, validity)
            .map(ResumableUploads::signedParts)
            .ifPresent(response::setParts);
      }
    }
    return response.build();
  }

  /** The open upload that a request continues. Of several, the one with the most bytes. */
  private Optional<Upload> resumed(OpenUploadRequest request, String checksum, Deadline deadline) {
    UploadAssetMetadata metadata = request.getMetadata();
    if (!request.getResume() || metadata.getId().isEmpty() || checksum.isEmpty()) {
      return Optional.empty();
    }
    // Nothing renews a direct upload, so it must have time left for its request.
    long leastSeconds =
        request.getDirect()
            ? Math.min(SIGNED_FOR.toSeconds(), settings.uploadTtl().toSeconds() / 2)
            : 0;
    List<Upload> alike =
        registry.readLinearizableAndWait(
            deadline,
            view ->
                view.uploads().openIds(checksum).stream()
                    .map(id -> listed(view, id))
                    .filter(upload -> upload.getDirect() == request.getDirect())
                    .filter(upload ->
                        request.getOmitChecksumSoFar() || !upload.getChecksumSoFar().isEmpty())
                    .filter(upload -> upload.getExpiresInSeconds() >= leastSeconds)
                    .filter(upload -> content(upload.getMetadata()).equals(content(metadata)))
                    .toList());
    return alike.stream()
        .filter(upload ->
            slots.haveSameSigners(
                checksum,
                AssetRequestChecks.signatures(metadata),
                AssetRequestChecks.signatures(upload.getMetadata())))
        .max(Comparator.comparingLong(Upload::getOffset));
  }

  /** The metadata that must be equal for two uploads to make the same asset. */
  private static UploadAssetMetadata content(UploadAssetMetadata metadata) {
    return metadata.toBuilder().clearCreatedBy().clearSignature().clearMoreSignatures().build();
  }

  private Upload begin(
      CallScope scope, OpenUploadRequest request, Asset wanted, boolean exists, Deadline deadline) {
    UploadAssetMetadata metadata = request.getMetadata();
    long maxBytes = metadata.getSizeBytes() > 0 ? metadata.getSizeBytes() : assets.maxBytes();
    boolean unhashed = request.getOmitChecksumSoFar() && !wanted.getChecksum().isEmpty();
    OpenUpload.Builder open =
        OpenUpload.newBuilder()
            .setMetadata(metadata.toByteString())
            .setChecksum(wanted.getChecksum())
            .setDirect(request.getDirect())
            .setMaxBytes(maxBytes)
            .setTtlMillis(settings.uploadTtl().toMillis())
            .setDigestState(unhashed ? ByteString.EMPTY : ResumableSha256.begin().state());
    if (!exists) {
      quotas.claim(scope, wanted, metadata.getSizeBytes()).ifPresent(open::setQuota);
    }
    Command.Builder command = Command.newBuilder().setOpenUpload(open);
    UploadState opened =
        registry
            .proposeAndWait(scope, scope.keyed(command), deadline)
            .getUploadOpened()
            .getUpload();
    return message(opened, opened.getExpiresAtMillis() - opened.getTtlMillis());
  }

  private DirectUploads direct(long sizeBytes, String checksum) {
    DirectUploads direct =
        settings
            .direct()
            .get()
            .orElseThrow(() ->
                ApiErrors.failedPrecondition(
                    "direct: the store of this cluster does not support direct uploads"));
    if (sizeBytes == 0 && !checksum.equals(ResumableSha256.begin().hex())) {
      throw ApiErrors.invalid("metadata.size_bytes", "must be given for a direct upload");
    }
    if (checksum.isEmpty()) {
      throw ApiErrors.invalid("checksum", "must be given for a direct upload");
    }
    FieldChecks.size("metadata.size_bytes", sizeBytes, direct.maxBytes());
    return direct;
  }

  private static SignedParts signedParts(DirectUploads.Parts parts) {
    return SignedParts.newBuilder()
        .setId(parts.id())
        .setPartBytes(parts.partBytes())
        .addAllRequests(parts.requests().stream().map(PackTransferPresigner::message).toList())
        .build();
  }

  /**
   * Reports an id conflict now that would otherwise be found when the upload is completed, as far
   * as size and checksum are known. Returns false if there is no asset with this id.
   */
  private boolean checkId(String id, long sizeBytes, String checksum, Deadline deadline) {
    if (id.isEmpty()) {
      return false;
    }
    Optional<Asset> existing = registry.readLinearizableAndWait(deadline, view -> view.asset(id));
    if (existing.isEmpty()) {
      return false;
    }
    Asset asset = existing.get();
    if (asset.getStatus() == AssetStatus.ASSET_STATUS_DELETING) {
      throw ApiErrors.failedPrecondition("id: asset " + ApiErrors.quoted(id) + " is being deleted");
    }
    boolean other =
        (!checksum.isEmpty() && !checksum.equals(asset.getChecksum()))
            || (sizeBytes > 0 && sizeBytes != asset.getSizeBytes());
    if (other) {
      throw ApiErrors.alreadyExists(
          "id: asset " + ApiErrors.quoted(id) + " exists with other content");
    }
    return true;
  }

  GetUploadResponse get(CallScope scope, GetUploadRequest request) {
    String id = FieldChecks.id("upload_id", request.getUploadId());
    var found = registry.readAndWait(scope, registry.deadline(), view -> found(view, id));
    return GetUploadResponse.newBuilder().setUpload(found.message()).build();
  }

  ListUploadsResponse list(CallScope scope, ListUploadsRequest request) {
    int size = PageLimits.size(request.getPageSize());
    String token = request.getPageToken();
    String after =
        token.isEmpty()
            ? ""
            : PageToken.decode("page_token", token, ListUploadsRequest.getDefaultInstance());
    return registry.readAndWait(scope, registry.deadline(), view -> page(view, after, size));
  }

  private static ListUploadsResponse page(RegistryView view, String after, int size) {
    ListUploadsResponse.Builder page = ListUploadsResponse.newBuilder();
    long bytes = 0;
    for (String id : view.uploads().openIds("")) {
      if (id.compareTo(after) <= 0) {
        continue;
      }
      Upload upload = listed(view, id);
      bytes += upload.getSerializedSize();
      // One upload is far smaller than a page, so a page is never cut before its first.
      if (page.getUploadsCount() == size || bytes > PageBytes.MAX) {
        String last = page.getUploads(page.getUploadsCount() - 1).getId();
        page.setNextPageToken(PageToken.encode(last, ListUploadsRequest.getDefaultInstance()));
        break;
      }
      page.addUploads(upload);
    }
    return page.build();
  }

  private static Upload listed(RegistryView view, String id) {
    return message(view.uploads().find(id).orElseThrow(), view.clusterTimeMillis());
  }

  /** Reads the upload linearizably. Blocks the calling thread. */
  Found findNow(String id, Deadline deadline) {
    return registry.readLinearizableAndWait(deadline, view -> found(view, id));
  }

  private static Found found(RegistryView view, String id) {
    UploadState state =
        view.uploads()
            .find(id)
            .orElseThrow(() ->
                ApiErrors.notFound(
                    "upload_id: there is no upload "
                        + ApiErrors.quoted(id)
                        + "; it has ended, or never existed"));
    return new Found(state, view.uploads().parts(id), view.clusterTimeMillis());
  }

  AbortUploadResponse abort(CallScope scope, AbortUploadRequest request) {
    String id = FieldChecks.id("upload_id", request.getUploadId());
    Command.Builder command =
        Command.newBuilder().setCloseUpload(CloseUpload.newBuilder().setUploadId(id));
    boolean closed =
        registry
            .proposeAndWait(scope, scope.keyed(command), registry.deadline())
            .getUploadClosed()
            .getClosed();
    if (closed) {
      deleteParts(id);
    }
    return AbortUploadResponse.getDefaultInstance();
  }

  /**
   * Deletes the parts of an upload that is no longer open. If this fails, the leader's sweep does
   * it.
   */
  void deleteParts(String uploadId) {
    UploadPartStore parts = settings.parts();
    try {
      parts.deleteParts(uploadId);
    } catch (IOException | RuntimeException e) {
      log.warn("the parts of upload {} are left for the next sweep", uploadId, e);
    }
  }

  static UploadAssetMetadata metadata(UploadState upload) {
    try {
      return UploadAssetMetadata.parseFrom(upload.getMetadata());
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalStateException("the metadata of upload " + upload.getId(), e);
    }
  }

  static Upload message(UploadState upload, long clockMillis) {
    return Upload.newBuilder()
        .setId(upload.getId())
        .setOffset(upload.getOffset())
        .setChecksumSoFar(ResumableSha256.resume(upload.getDigestState()).hex())
        .setMetadata(metadata(upload))
        .setChecksum(upload.getChecksum())
        .setDirect(upload.getDirect())
        .setExpiresInSeconds(
            TimeUnit.MILLISECONDS.toSeconds(upload.getExpiresAtMillis() - clockMillis))
        .setAssetId(upload.getAssetId())
        .build();
  }
}
