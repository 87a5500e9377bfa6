package dev.assetmanagerd.transfer;

import com.google.common.collect.Streams;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.asset.SignatureSelection;
import dev.assetmanagerd.asset.request.ActiveStore;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.BlobReserved;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.Rejection;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.storage.blob.Sha256;
import io.grpc.Context;
import io.grpc.Deadline;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * The one way in which uploaded bytes become assets: it reserves their locations, stores them, and
 * registers them with one command. In this order, no record ever promises missing bytes.
 *
 * <p>Blobs are shared by content, so another asset with the same bytes may be deleted meanwhile.
 * The reservation prevents a conflict. If the store is slower than the reservation lasts, the
 * committer reserves again, but does not store the bytes twice. Thread-safe; blocks.
 */
public final class UploadCommitter {
  private static final Backoff BACKOFF = Backoff.ofMillis(20, 500);

  /**
   * A blob to store.
   *
   * @param asset has the checksum and the size of the bytes
   */
  public record Blob(Asset asset, List<ByteString> signatures, BlobContent bytes) {}

  /**
   * Says that the blobs are the packs of a save and its manifest. They share one log entry for
   * their reservations, and are stored side by side.
   *
   * @param reservationIds from {@link PackUploads#sign}, if the caller has any
   */
  public record Packs(String vm, List<String> reservationIds) {}

  /**
   * The blobs of one command.
   *
   * @param beforeStoring runs in each attempt before any bytes are stored, and may throw. Packs are
   *     reserved by then
   */
  public record Blobs(List<Blob> all, Optional<Packs> packs, Runnable beforeStoring) {
    static Blobs of(Blob blob) {
      return new Blobs(List.of(blob), Optional.empty(), () -> {});
    }
  }

  private final RegistryAccess registry;
  private final BlobReservations reservations;
  private final BlobPlacement placement;
  private final AssetSettings settings;
  private final Executor threads;
  private final FailPoints failPoints;

  /**
   * @param threads store packs
   */
  UploadCommitter(
      RegistryAccess registry,
      BlobReservations reservations,
      BlobPlacement placement,
      AssetSettings settings,
      Executor threads,
      FailPoints failPoints) {
    this.registry = registry;
    this.reservations = reservations;
    this.placement = placement;
    this.settings = settings;
    this.threads = threads;
    this.failPoints = failPoints;
  }

  /** Refuses an id that is in use before anything is stored. */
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

  /**
   * Stores blobs and registers them. Throws an error if the registry rejects the command.
   *
   * @param deadline limits the pauses between attempts. The time that the store needs does not
   *     count
   * @param quota the reservation that the command uses
   * @param command makes the command of an attempt from the registrations of the blobs, which are
   *     in their order
   */
  public Outcome commit(
      CallScope scope,
      Deadline deadline,
      QuotaReservation quota,
      Blobs blobs,
      Function<List<RegisterAsset.Builder>, Command.Builder> command)
      throws IOException {
    List<Pending> pending = blobs.all().stream().map(Pending::new).toList();
    long leftMillis = deadline.timeRemaining(TimeUnit.MILLISECONDS);
    for (int retries = 0; ; retries++) {
      long pauseMillis = BACKOFF.pause(retries).toMillis();
      if (Context.current().isCancelled()) {
        throw ApiErrors.cancelled("the client gave up before the asset was registered");
      }
      List<RegisterAsset.Builder> stored =
          blobs.packs().isPresent()
              ? storeTogether(scope, blobs, pending, retries == 0)
              : storeInTurn(scope, blobs, pending);
      Outcome outcome = register(scope, command.apply(stored), quota);
      if (!isWorthRetrying(outcome.getRejection().getRule()) || leftMillis <= pauseMillis) {
        return RegistryAccess.accepted(outcome);
      }
      pause(pauseMillis);
      leftMillis -= pauseMillis;
    }
  }

  private List<RegisterAsset.Builder> storeInTurn(
      CallScope scope, Blobs blobs, List<Pending> pending) throws IOException {
    blobs.beforeStoring().run();
    List<RegisterAsset.Builder> stored = new ArrayList<>();
    for (Pending each : pending) {
      ActiveStore store = settings.store().get();
      stored.add(each.put(store, reservations.reserve(scope, store, each.blob.asset())));
    }
    return stored;
  }

  /** Stores packs. Only the first attempt can use the reservations that the caller has brought. */
  private List<RegisterAsset.Builder> storeTogether(
      CallScope scope, Blobs blobs, List<Pending> pending, boolean first) throws IOException {
    Packs packs = blobs.packs().orElseThrow();
    ActiveStore store = settings.store().get();
    List<Asset> assets = blobs.all().stream().map(Blob::asset).toList();
    List<BlobReserved> reserved =
        reservations
            .find(store, assets, first ? packs.reservationIds() : List.of())
            .orElseGet(() -> reservations.reserveTogether(scope, packs.vm(), store, assets));
    blobs.beforeStoring().run();
    List<Callable<RegisterAsset.Builder>> puts = new ArrayList<>();
    Streams.forEachPair(
        pending.stream(),
        reserved.stream(),
        (each, place) -> puts.add(() -> each.put(store, place)));
    return ParallelTasks.runAll(threads, puts);
  }

  private Outcome register(CallScope scope, Command.Builder command, QuotaReservation quota) {
    Outcome outcome =
        registry.proposeRawAndWait(scope, scope.keyed(command), registry.deadlineAfterTransfer());
    failPoints.hit(FailPoint.UPLOAD_AFTER_REGISTER);
    if (outcome.hasAssetRegistered() && !outcome.getReplayed()) {
      quota.used();
    }
    return outcome;
  }

  private static boolean isWorthRetrying(Rejection.Rule rule) {
    return rule == Rejection.Rule.RULE_RESERVATION_EXPIRED
        || rule == Rejection.Rule.RULE_STORE_LEFT
        || rule == Rejection.Rule.RULE_LOCATION_BEING_DELETED;
  }

  private void pause(long millis) {
    RegistryAccess.await(
        new CompletableFuture<Boolean>().completeOnTimeout(true, millis, TimeUnit.MILLISECONDS),
        registry.deadlineAfterTransfer());
  }

  /** A blob during the attempts of one commit. */
  private final class Pending {
    private final Blob blob;
    private String storedAt = "";
    private boolean isNew;

    Pending(Blob blob) {
      this.blob = blob;
    }

    /**
     * Stores the blob, even if the registry knows it, because it may be gone or damaged. Skips what
     * an earlier attempt has stored: a store that compares existing bytes would need as long again,
     * and the next reservation would expire, too.
     */
    RegisterAsset.Builder put(ActiveStore store, BlobReserved reserved) throws IOException {
      failPoints.hit(FailPoint.UPLOAD_AFTER_RESERVE);
      String location = reserved.getLocation();
      boolean done =
          location.equals(storedAt) && placement.isThere(location, blob.bytes().sizeBytes());
      if (!done && !placement.isIntactManifest(blob.asset(), reserved)) {
        isNew = isNewDuringHold(location);
        placement.put(blob.bytes(), location);
        storedAt = location;
      }
      failPoints.hit(FailPoint.UPLOAD_AFTER_PUT);
      return SignatureSelection.registering(blob.signatures())
          .setStoreId(store.id())
          .setAsset(store.record(blob.asset()).toBuilder().setLocation(location))
          .setReservationId(reserved.getReservationId())
          .setSparseDigest(blob.bytes().sparseDigest())
          .setNewBlob(isNew && location.equals(storedAt));
    }

    /** The registry knows by itself that a unique location is new. */
    private boolean isNewDuringHold(String location) throws IOException {
      return !Sha256.isUniqueLocation(location)
          && registry.<Boolean>readLocal(view -> view.blobs().holders().recordsNewBlobs())
          && placement.isFree(location);
    }
  }
}
