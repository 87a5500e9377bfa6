package dev.assetmanagerd.asset;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.access.Role;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.api.v1.RegisterAssetResponse;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.request.ActiveStore;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.build.BuildLabels;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.CancellableBlobReads;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.call.registry.VmReadAudit;
import dev.assetmanagerd.host.files.RemoteAssetSources;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.log.v1.AssetRegistered;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.NoteBlobs;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.vm.HostVmPermissions;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.blob.BlobSidecar;
import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.VerifiedAttribute;
import io.grpc.Deadline;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * Registers bytes that are in storage already, after checking their size and digest. Any node can
 * do this. All of it happens before the command is proposed, because applying a command reads no
 * files.
 */
public final class AssetRegistration {
  private static final int MAX_REPLACED = 100;

  private final RegistryAccess registry;
  private final Map<StorageBackend, BlobReader> readers;
  private final StoredBlobHasher content;
  private final SignatureCheck signatures;
  private final SignatureSelection slots;
  private final AssetSettings settings;

  /**
   * @param blobs the configured store
   * @param copies the other stores that this node reads from
   * @param content reads the bytes
   */
  public AssetRegistration(
      RegistryAccess registry,
      BlobReader blobs,
      RemoteAssetSources copies,
      StoredBlobHasher content,
      SignatureCheck signatures,
      AssetSettings settings) {
    this.signatures = signatures;
    this.slots = new SignatureSelection(registry, signatures);
    this.registry = registry;
    this.readers = copies.readers(settings.backend(), blobs);
    this.content = content;
    this.settings = settings;
  }

  /** Blocks until the asset is there. */
  public RegisterAssetResponse register(RegisterAssetRequest request) throws IOException {
    Asset asset =
        register(
            CallScope.current(),
            AssetRequestChecks.register(request, settings),
            AssetRequestChecks.signatures(request.getSignature(), request.getMoreSignaturesList()),
            OptionalLong.empty());
    return RegisterAssetResponse.newBuilder().setAsset(asset).build();
  }

  /**
   * Blocks until the asset is registered.
   *
   * @param asked valid; size 0 and an empty checksum are replaced by those of the stored bytes
   * @param onlyInTerm if set, the asset is registered only while this term lasts
   */
  Asset register(CallScope scope, Asset asked, List<ByteString> given, OptionalLong onlyInTerm)
      throws IOException {
    ActiveStore inUse = settings.store().get();
    Asset wanted = inUse.record(asked);
    BlobReader store = reader(wanted.getBackend());
    Optional<Outcome> before = registry.replayed(scope, registry.deadline());
    if (before.isPresent()) {
      return before.get().getAssetRegistered().getAsset();
    }
    signatures.announced(wanted, given);
    Asset stored = checkedAgainstStorage(scope, store, wanted);
    ImageContent recognised = checkContent(scope, store, stored);
    Deadline deadline = registry.deadlineAfterTransfer();
    Asset asset = BuildLabels.addTo(stored, registry, deadline);
    signatures.complete(asset, given);
    List<ByteString> toStore = slots.toStore(asset, given, deadline);
    Command.Builder command =
        Command.newBuilder()
            .setRegisterAsset(
                SignatureSelection.registering(toStore)
                    .setAsset(asset)
                    .setStoreId(inUse.id())
                    .setSparseDigest(content.sparseDigest(asset.getChecksum())));
    onlyInTerm.ifPresent(command::setOnlyInTerm);
    Arrivals.of(registry, asset, recognised, /* mayRepeat= */ false)
        .ifPresent(command.getRegisterAssetBuilder()::setArrival);
    AssetRegistered registered =
        registry.proposeAndWait(scope, scope.keyed(command), deadline).getAssetRegistered();
    if (!registered.getExisted() && isDeleted(store, asset)) {
      // Deleting another asset removed the bytes after they were read and before this asset
      // protected them. The registry refuses a location only while its blob is condemned.
      withdraw(scope, registered.getAsset(), deadline);
      throw ApiErrors.notFound(
          "location: the bytes at "
              + ApiErrors.quoted(asset.getLocation())
              + " were deleted while they were being registered");
    }
    recordReplaced(asset, deadline);
    Arrivals.warnIfUnused(registry, scope, asset, registered.getAsset());
    return registered.getAsset();
  }

  /** Earlier assets at the same path would otherwise get the new file's bytes until a scrub. */
  private void recordReplaced(Asset asset, Deadline deadline) {
    String path = asset.getLocation();
    if (asset.getBackend() == StorageBackend.STORAGE_BACKEND_HTTP
        || !FilesRegisteredByPath.isPath(path)) {
      return;
    }
    NoteBlobs.Builder lost = NoteBlobs.newBuilder();
    for (Asset other :
        registry.readLocal(view -> view.blobs().storedAt(asset.getBackend(), path, MAX_REPLACED))) {
      if (other.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE
          && !other.getChecksum().isEmpty() // an imported asset may have none
          && !other.getChecksum().equals(asset.getChecksum())) {
        lost.addMissingAssetIds(other.getId());
      }
    }
    if (lost.getMissingAssetIdsCount() > 0) {
      registry.proposeAndWait(
          CallScope.ofThisNode(), Command.newBuilder().setNoteBlobs(lost), deadline);
    }
  }

  private ImageContent checkContent(CallScope scope, BlobReader store, Asset asset)
      throws IOException {
    try {
      ImageContent recognised = content.recognise(store, asset);
      settings.check().apply(scope, "type", asset, recognised);
      return recognised;

    } catch (NoSuchFileException e) {
      throw nothingAt(asset.getBackend(), asset.getLocation());
    }
  }

  private BlobReader reader(StorageBackend backend) {
    BlobReader reader = readers.get(backend);
    if (reader == null) {
      throw ApiErrors.failedPrecondition(
          "backend: "
              + backend
              + " is not configured on this node, which allows no host as a source of assets; see"
              + " UNKEY_ASSETMANAGERD_HTTP_SOURCE_HOSTS");
    }
    return reader;
  }

  /** Web sources are not checked: no deletion of ours removes their bytes. */
  private static boolean isDeleted(BlobReader store, Asset asset) throws IOException {
    return asset.getBackend() != StorageBackend.STORAGE_BACKEND_HTTP
        && store.stat(asset.getLocation()).isEmpty();
  }

  private Asset checkedAgainstStorage(CallScope scope, BlobReader store, Asset wanted)
      throws IOException {
    String location = wanted.getLocation();
    Deadline deadline = CancellableBlobReads.deadline(settings.fetchTimeout());
    checkNoCompanion(wanted.getBackend(), location);
    BlobStat stat =
        StoredBlobHasher.stat(store, location)
            .orElseThrow(() -> nothingAt(wanted.getBackend(), location));
    checkNoSave(scope, wanted.getBackend(), stat.location());
    checkNumberAssigned(wanted.getBackend(), stat.location());
    if (wanted.getSizeBytes() != 0 && wanted.getSizeBytes() != stat.sizeBytes()) {
      throw ApiErrors.failedPrecondition(
          "size_bytes: is "
              + wanted.getSizeBytes()
              + ", but "
              + stat.sizeBytes()
              + " bytes are stored at the location");
    }
    if (stat.sizeBytes() > settings.maxBytes()) {
      throw ApiErrors.failedPrecondition(
          "location: the file has "
              + stat.sizeBytes()
              + " bytes; assets may have at most "
              + settings.maxBytes());
    }
    scope.doing(
        "the " + stat.sizeBytes() + " bytes at the location are being read",
        () -> content.timeLeft(stat));
    Sha256 digest = digest(store, wanted.getBackend(), stat, deadline);
    scope.done();
    UnaryResponses.checkAwaited();
    if (!wanted.getChecksum().isEmpty() && !wanted.getChecksum().equals(digest.hex())) {
      throw ApiErrors.failedPrecondition(
          "checksum: is "
              + wanted.getChecksum()
              + ", but the bytes at the location have "
              + digest);
    }
    checkNamedByContent(wanted.getBackend(), stat.location(), digest);
    // The store's own spelling of the location, so that a blob has only one name.
    return wanted.toBuilder()
        .setLocation(stat.location())
        .setSizeBytes(stat.sizeBytes())
        .setChecksum(digest.hex())
        .build();
  }

  private Sha256 digest(BlobReader store, StorageBackend backend, BlobStat stat, Deadline deadline)
      throws IOException {
    try {
      Sha256 digest = content.digest(backend, store, stat, deadline);
      if (backend == StorageBackend.STORAGE_BACKEND_LOCAL) {
        store
            .localFile(stat.location())
            .ifPresent(
                file -> VerifiedAttribute.put(file, digest, stat.sizeBytes(), stat.lastModified()));
      }
      return digest;
    } catch (NoSuchFileException e) {
      throw nothingAt(backend, stat.location());
    }
  }

  /** A companion is deleted with its blob, so it cannot be an asset. */
  private static void checkNoCompanion(StorageBackend backend, String location) {
    if (backend != StorageBackend.STORAGE_BACKEND_HTTP && BlobSidecar.isCompanion(location)) {
      throw ApiErrors.invalid(
          "location", location, "is the metadata file of a blob, and cannot be an asset");
    }
  }

  /**
   * Only the registry assigns numbered names, and it continues after the highest that it knows. A
   * file that somebody stored under a very high number would use up all others.
   */
  private void checkNumberAssigned(StorageBackend backend, String location) {
    if (!isNameOfContent(backend, location) || location.indexOf('.') < 0) {
      return;
    }
    boolean givenOut =
        registry.readLinearizableAndWait(
            registry.deadline(), view -> view.blobs().liveReferences(backend, location) > 0);
    if (!givenOut) {
      throw ApiErrors.invalid(
          "location",
          location,
          "is a numbered name (DIGEST.N), which is reserved for uploads; choose another");
    }
  }

  /**
   * Every reader can download a registered asset, so only an operator may make one of a save's
   * blob. The store keeps the blobs of deleted saves for a while, too.
   */
  private void checkNoSave(CallScope scope, StorageBackend backend, String location) {
    if (!isNameOfContent(backend, location)) {
      return;
    }
    Optional<Asset> save =
        registry.readLinearizableAndWait(registry.deadline(), view -> saveAt(view, location));
    if (save.isPresent()) {
      if (!Caller.current().roles().contains(Role.OPERATOR)) {
        throw ApiErrors.permissionDenied(
            "location: "
                + ApiErrors.quoted(location)
                + " holds the secrets of a VM; only an operator may register it");
      }
      VmReadAudit.record(registry, scope, save.get());
    }
  }

  /** Empty if an image has the same blob. A deleted save is named by its location. */
  private static Optional<Asset> saveAt(RegistryView view, String location) {
    List<Asset> users = view.blobs().usersOf(location, 1);
    if (users.isEmpty()) {
      return Sha256.ofLocation(location)
          .filter(digest -> view.erasures().isFormer(digest.hex()))
          .map(any -> Asset.newBuilder().setId(location).build());
    }
    return new HostVmPermissions(view.context(), "").hasImageAt(location)
        ? Optional.empty()
        : Optional.of(users.getFirst());
  }

  /** A name made of a digest must have the bytes of that digest, because uploads rely on it. */
  private static void checkNamedByContent(StorageBackend backend, String location, Sha256 digest) {
    if (isNameOfContent(backend, location) && !digest.isLocation(location)) {
      throw ApiErrors.failedPrecondition(
          "location: "
              + ApiErrors.quoted(location)
              + " is named after a digest that does not match its content; the bytes there have"
              + " the digest "
              + digest);
    }
  }

  private static boolean isNameOfContent(StorageBackend backend, String location) {
    return backend != StorageBackend.STORAGE_BACKEND_HTTP && Sha256.isLocationOfAny(location);
  }

  private void withdraw(CallScope scope, Asset asset, Deadline deadline) {
    Command.Builder command =
        Command.newBuilder()
            .setMarkDeleting(
                MarkDeleting.newBuilder()
                    .addAssetIds(asset.getId())
                    .setReason(MarkDeleting.Reason.REASON_REQUESTED));
    registry.proposeAndWait(scope, command, deadline);
  }

  private static RuntimeException nothingAt(StorageBackend backend, String location) {
    return ApiErrors.notFound(
        "location: nothing is stored at "
            + ApiErrors.quoted(location)
            + (backend == StorageBackend.STORAGE_BACKEND_HTTP
                ? ""
                : " in the store of this cluster, " + backend));
  }
}
