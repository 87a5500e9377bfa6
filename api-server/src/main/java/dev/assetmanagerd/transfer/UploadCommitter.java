package dev.assetmanagerd.transfer;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.asset.Arrivals;
import dev.assetmanagerd.asset.SignatureSelection;
import dev.assetmanagerd.asset.request.ActiveStore;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.asset.request.ImageCheckMode;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.build.BuildLabels;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.log.v1.BlobReserved;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.Rejection;
import dev.assetmanagerd.log.v1.ReserveBlob;
import dev.assetmanagerd.log.v1.UploadState;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.registry.table.KernelDates;
import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.storage.file.FileModes;
import dev.assetmanagerd.storage.file.SparseChannel;
import dev.assetmanagerd.storage.stream.StreamDigester;
import io.grpc.Context;
import io.grpc.Deadline;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the bytes of an upload as a blob, then registers the asset. In this order, no record ever
 * promises missing bytes.
 *
 * <p>Blobs are shared by content, so another asset with the same bytes may be deleted meanwhile.
 * The registry prevents a conflict: it assigns a location that nobody is deleting or may still
 * delete, and protects it while the reservation lasts. If the store is slower than that, the
 * publisher reserves again, but does not store the bytes twice.
 *
 * <p>An existing blob is read, and replaced if it is damaged. Object stores do that themselves.
 *
 * <p>The spool file stays until the end: each attempt puts a second link to it.
 */
public final class UploadCommitter {
  private static final Logger log = LoggerFactory.getLogger(UploadCommitter.class);

  private static final Backoff BACKOFF = Backoff.ofMillis(20, 500);

  private final RegistryAccess registry;
  private final Consumer<SpooledFile> storedImages;
  private final BlobStore blobs;
  private final SignatureCheck signatures;
  private final SignatureSelection slots;

  private final AssetSettings settings;
  private final Duration reservation;
  private final FailPoints failPoints;

  /**
   * @param storedImages gets each file that is not secret, once the store has it
   * @param reservation normally longer than the store needs to store a spooled file
   */
  UploadCommitter(
      RegistryAccess registry,
      BlobStore blobs,
      Consumer<SpooledFile> storedImages,
      SignatureCheck signatures,
      AssetSettings settings,
      Duration reservation,
      FailPoints failPoints) {
    this.signatures = signatures;
    this.slots = new SignatureSelection(registry, signatures);
    this.registry = registry;
    this.storedImages = storedImages;
    this.blobs = blobs;

    this.settings = settings;
    this.reservation = reservation;
    this.failPoints = failPoints;
  }

  /** Complete, verified bytes that can be put more than once. */
  public interface Content {
    long sizeBytes();

    Sha256 digest();

    /** Empty unless this node has computed it. */
    default String sparseDigest() {
      return "";
    }

    ImageContent inspect() throws IOException;

    /**
     * Stores the bytes as a blob, which is complete and visible to every node when this returns.
     */
    void put(String location) throws IOException;
  }

  /**
   * Puts the bytes at a location only once, however often this is tried. A store that compares
   * existing bytes would need as long again, and the next reservation would expire, too.
   */
  private final class PutOnce implements Content {
    private final Content bytes;
    private String done = "";

    PutOnce(Content bytes) {
      this.bytes = bytes;
    }

    @Override
    public long sizeBytes() {
      return bytes.sizeBytes();
    }

    @Override
    public Sha256 digest() {
      return bytes.digest();
    }

    @Override
    public String sparseDigest() {
      return bytes.sparseDigest();
    }

    @Override
    public ImageContent inspect() throws IOException {
      return bytes.inspect();
    }

    @Override
    public void put(String location) throws IOException {
      if (!location.equals(done) || !isThere(location, sizeBytes())) {
        quarantineIfDamaged(location, bytes);
        bytes.put(location);
        done = location;
      }
    }
  }

  /** Returns the bytes of a spool file. Putting them leaves the file in place. */
  public Content spooled(SpooledFile file) {
    return spooled(file, false);
  }

  /**
   * Returns the content of a spool.
   *
   * @param secret whether other users of a directory must not read the blob
   */
  public Content spooled(SpooledFile file, boolean secret) {
    return new Content() {
      @Override
      public long sizeBytes() {
        return file.sizeBytes();
      }

      @Override
      public Sha256 digest() {
        return file.digest();
      }

      @Override
      public String sparseDigest() {
        return file.sparseDigest();
      }

      @Override
      public ImageContent inspect() throws IOException {
        return blobs.steps().run("read", () -> ImageCheckMode.read(FileChannel.open(file.path())));
      }

      @Override
      public void put(String location) throws IOException {
        Path staged = file.duplicate(blobs.steps());
        if (secret) {
          var _ =
              blobs
                  .steps()
                  .run(
                      "chmod",
                      () ->
                          Files.setPosixFilePermissions(
                              staged, PosixFilePermissions.fromString(FileModes.SECRET)));
        }
        blobs.put(staged, location, file.digest(), file.sizeBytes());
        if (!secret && !Sha256.isUniqueLocation(location)) {
          storedImages.accept(file);
        }
        try {
          if (file.index().isPresent() && !Sha256.isUniqueLocation(location)) {
            blobs.indexes().put(file.digest(), file.index().get());
          }
        } catch (IOException e) {
          log.warn("the blob {} is stored without its block index: {}", location, e.toString());
        }
      }
    };
  }

  /**
   * Blocks until the asset is registered.
   *
   * @param wanted valid, without location and checksum
   * @param metadata has the signatures and the moves
   * @param bytes complete and verified; the file stays in place
   * @param quotaReservation the quota reservation that the asset uses
   */
  Asset publish(
      CallScope scope,
      Asset wanted,
      UploadAssetMetadata metadata,
      SpooledFile bytes,
      QuotaReservation quotaReservation)
      throws IOException {
    return publish(scope, wanted, metadata, spooled(bytes), "", quotaReservation);
  }

  /**
   * Publishes a resumable upload, which ends with this. Its room in quotas is reserved under its
   * id.
   */
  Asset publish(CallScope scope, Asset wanted, Content bytes, UploadState upload)
      throws IOException {
    return publish(
        scope,
        wanted,
        ResumableUploads.metadata(upload),
        bytes,
        upload.getId(),
        QuotaReservation.UNLIMITED);
  }

  private Asset publish(
      CallScope scope,
      Asset wanted,
      UploadAssetMetadata metadata,
      Content bytes,
      String uploadId,
      QuotaReservation quotaReservation)
      throws IOException {
    Deadline deadline = registry.deadlineAfterTransfer();
    Asset complete =
        wanted.toBuilder()
            .setSizeBytes(bytes.sizeBytes())
            .setChecksum(bytes.digest().hex())
            .build();
    Optional<Outcome> before = registry.replayed(scope, deadline);
    if (before.isPresent()) {
      return before.get().getAssetRegistered().getAsset();
    }
    checkId(complete, deadline);
    ImageContent content = bytes.inspect();
    settings.check().apply(scope, "type", complete, content);
    Asset asset = asRepetition(BuildLabels.addTo(complete, registry, deadline), deadline);
    List<ByteString> given = AssetRequestChecks.signatures(metadata);
    signatures.complete(asset, given);
    List<ByteString> toStore = slots.toStore(asset, given, deadline);
    RegisterAsset.Builder details =
        UploadMoves.command(metadata)
            .setUploadId(uploadId)
            .setQuotaReservationId(quotaReservation.id());
    Arrivals.of(registry, asset, content, wanted.getId().isEmpty()).ifPresent(details::setArrival);
    UploadMoves.requireLevel(details);
    Content once = once(bytes);
    Asset stored =
        retry(
                deadline,
                () ->
                    register(
                        scope,
                        Command.newBuilder()
                            .setRegisterAsset(
                                put(scope, asset, toStore, once).mergeFrom(details.build())),
                        quotaReservation))
            .getAssetRegistered()
            .getAsset();
    Arrivals.warnIfUnused(registry, scope, asset, stored);
    return stored;
  }

  /**
   * Turns an upload without an id into a repeated upload of the asset that it equals. A kernel that
   * was deleted or relabelled since comes last in queries. The command checks both again, but its
   * work is bounded, so it sees only the latest assets.
   */
  private Asset asRepetition(Asset asset, Deadline deadline) {
    if (!asset.getId().isEmpty()) {
      return asset;
    }
    Asset stored = settings.store().get().record(asset);
    return registry.readLinearizableAndWait(
        deadline,
        view -> {
          Asset.Builder repeated = asset.toBuilder();
          new KernelDates(view.context()).behindAllOthers(asset).ifPresent(repeated::setCreatedAt);
          view.equalTo(stored)
              .ifPresent(equal ->
                  repeated
                      .setId(equal.getId())
                      .setBuildId(equal.getBuildId())
                      .setSourceImage(equal.getSourceImage()));
          return repeated.build();
        });
  }

  public Content once(Content bytes) {
    return new PutOnce(bytes);
  }

  /** Stores bytes and registers them. */
  public interface Attempt {
    Outcome run() throws IOException;
  }

  /**
   * Repeats an attempt until it registers its asset.
   *
   * @param deadline limits the pauses between attempts. The time that the store needs does not
   *     count
   */
  public Outcome retry(Deadline deadline, Attempt attempt) throws IOException {
    long leftMillis = deadline.timeRemaining(TimeUnit.MILLISECONDS);
    for (int retries = 0; ; retries++) {
      long pauseMillis = BACKOFF.pause(retries).toMillis();
      if (Context.current().isCancelled()) {
        throw ApiErrors.cancelled("the client gave up before the asset was registered");
      }
      Outcome outcome = attempt.run();
      if (!isWorthRetrying(outcome.getRejection().getRule()) || leftMillis <= pauseMillis) {
        return RegistryAccess.accepted(outcome);
      }
      pause(pauseMillis, registry.deadlineAfterTransfer());
      leftMillis -= pauseMillis;
    }
  }

  private static boolean isWorthRetrying(Rejection.Rule rule) {
    return rule == Rejection.Rule.RULE_RESERVATION_EXPIRED
        || rule == Rejection.Rule.RULE_STORE_LEFT
        || rule == Rejection.Rule.RULE_LOCATION_BEING_DELETED;
  }

  /** Refuses an id that is in use before anything is published. */
  public void checkId(Asset asset, Deadline deadline) {
    if (asset.getId().isEmpty()) {
      return;
    }
    Optional<Asset> existing =
        registry.readLinearizableAndWait(deadline, view -> view.asset(asset.getId()));
    if (existing.isEmpty() || existing.get().getChecksum().equals(asset.getChecksum())) {
      return; // the registry checks the other fields
    }
    String id = ApiErrors.quoted(asset.getId());
    throw existing.get().getStatus() == AssetStatus.ASSET_STATUS_DELETING
        ? ApiErrors.failedPrecondition("id: asset " + id + " is being deleted")
        : ApiErrors.alreadyExists("id: asset " + id + " exists with other content");
  }

  /** Stores the bytes under a reservation, and returns the command that registers them. */
  public RegisterAsset.Builder put(
      CallScope scope, Asset asset, List<ByteString> toStore, Content bytes) throws IOException {
    ActiveStore store = settings.store().get();
    Command.Builder reserve = Command.newBuilder().setReserveBlob(reservation(store, asset));
    // Without the call's idempotency key, which belongs to registering the asset.
    Outcome reserved = registry.proposeAndWait(scope, reserve, registry.deadlineAfterTransfer());
    return put(store, asset, toStore, bytes, reserved.getBlobReserved());
  }

  RegisterAsset.Builder put(
      ActiveStore store,
      Asset asset,
      List<ByteString> toStore,
      Content bytes,
      BlobReserved reserved)
      throws IOException {
    failPoints.hit(FailPoint.UPLOAD_AFTER_RESERVE);
    // Also if the registry knows the blob: it may be gone or damaged.
    if (!isIntactManifest(asset, reserved)) {
      bytes.put(reserved.getLocation());
    }
    failPoints.hit(FailPoint.UPLOAD_AFTER_PUT);
    return SignatureSelection.registering(toStore)
        .setStoreId(store.id())
        .setAsset(store.record(asset).toBuilder().setLocation(reserved.getLocation()))
        .setReservationId(reserved.getReservationId())
        .setSparseDigest(bytes.sparseDigest());
  }

  /**
   * Forks can share the manifest of their origin. A bucket writes a unique location without looking
   * at it first, and may allow only one write a second to a key.
   */
  private boolean isIntactManifest(Asset asset, BlobReserved reserved) throws IOException {
    if (asset.getType() != AssetType.ASSET_TYPE_SET
        || !reserved.getStored()
        || !Sha256.isUniqueLocation(reserved.getLocation())) {
      return false;
    }
    try (ReadableByteChannel stored = blobs.open(reserved.getLocation(), 0)) {
      return Hashing.sha256(stored).digest().hex().equals(asset.getChecksum());
    } catch (BlobStoreUnavailableException e) {
      throw e;
    } catch (IOException e) {
      return false;
    }
  }

  public Outcome register(
      CallScope scope, Command.Builder command, QuotaReservation quotaReservation) {
    Outcome outcome =
        registry.proposeRawAndWait(scope, scope.keyed(command), registry.deadlineAfterTransfer());
    failPoints.hit(FailPoint.UPLOAD_AFTER_REGISTER);
    if (outcome.hasAssetRegistered() && !outcome.getReplayed()) {
      quotaReservation.used();
    }
    return outcome;
  }

  Duration reservationTime() {
    return reservation;
  }

  ReserveBlob reservation(ActiveStore store, Asset asset) {
    return ReserveBlob.newBuilder()
        .setBackend(store.record(asset).getBackend())
        .setChecksum(asset.getChecksum())
        .setSizeBytes(asset.getSizeBytes())
        .setTtlMillis(reservation.toMillis())
        .build();
  }

  private static void pause(long millis, Deadline deadline) {
    RegistryAccess.await(
        new CompletableFuture<Boolean>().completeOnTimeout(true, millis, TimeUnit.MILLISECONDS),
        deadline);
  }

  /** A directory keeps any file of the right size, so an upload would not repair it. */
  private void quarantineIfDamaged(String location, Content right) throws IOException {
    try {
      if (settings.backend() == StorageBackend.STORAGE_BACKEND_S3
          || blobs.localFile(location).isEmpty()) {
        return;
      }
      BlobStat stored = blobs.stat(location).orElseThrow(() -> new NoSuchFileException(location));
      try (ReadableByteChannel bytes = blobs.open(location, 0)) {
        StreamDigester found = StreamDigester.toVerify(right.sparseDigest());
        SparseChannel.copy(bytes, Long.MAX_VALUE, found);
        if (found.finish().matches(right.digest().hex(), right.sparseDigest())) {
          return;
        }
      }
      log.error("the blob {} is damaged; an upload replaces it", location);
      var _ = blobs.quarantine(stored);
    } catch (NoSuchFileException e) {
      // The bytes are new.
    }
  }

  public boolean isThere(String location, long sizeBytes) throws IOException {
    Optional<BlobStat> stat = blobs.stat(location);
    return stat.isPresent() && stat.get().sizeBytes() == sizeBytes;
  }
}
