package dev.assetmanagerd.transfer;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import com.google.common.collect.Comparators;
import com.google.common.collect.Streams;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.log.v1.BlobReserved;
import dev.assetmanagerd.set.v1.SignSnapshotResponse;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.transfer.v1.SignedRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Lets hosts put the packs of a save directly into the bucket, and checks what the store has of a
 * save. Thread-safe; blocks.
 */
public final class PackUploads {
  private static final int MAX_SEEN = 10_000;

  /** How often a host renews within the validity. It has the remaining time for a restart. */
  private static final int RENEWALS = 4;

  private final RegistryAccess registry;
  private final BlobReservations reservations;
  private final BlobPlacement placement;
  private final BlobReader reader;
  private final AssetSettings settings;
  private final PackTransferPresigner direct;
  private final Executor threads;

  /**
   * The locations that the bucket had a moment ago. Most VMs share their kernel and their bases.
   */
  private final Cache<String, Boolean> seen =
      CacheBuilder.newBuilder()
          .maximumSize(MAX_SEEN)
          .expireAfterWrite(Duration.ofMinutes(1))
          .build();

  PackUploads(
      RegistryAccess registry,
      BlobReservations reservations,
      BlobPlacement placement,
      BlobReader reader,
      AssetSettings settings,
      PackTransferPresigner direct,
      Executor threads) {
    this.registry = registry;
    this.reservations = reservations;
    this.placement = placement;
    this.reader = reader;
    this.settings = settings;
    this.direct = direct;
    this.threads = threads;
  }

  /** Returns a member whose blob the store has lost, if there is one. */
  public Optional<Asset> findLost(Collection<Asset> members) throws IOException {
    List<Callable<Optional<Asset>>> checks = new ArrayList<>();
    for (Asset member : members) {
      if (member.getBackend() == settings.backend()
          && seen.getIfPresent(member.getLocation()) == null) {
        checks.add(() -> isThere(member) ? Optional.empty() : Optional.of(member));
      }
    }
    return ParallelTasks.runAll(threads, checks).stream().flatMap(Optional::stream).findFirst();
  }

  private boolean isThere(Asset member) throws IOException {
    boolean there = placement.isThere(member.getLocation(), member.getSizeBytes());
    if (there && member.getBackend() == StorageBackend.STORAGE_BACKEND_S3) {
      seen.put(member.getLocation(), true);
    }
    return there;
  }

  /**
   * Reserves the blobs of a save, and signs a request for each pack, or for none. A pack keeps its
   * location for as long as it has a reservation, so that an upload can resume.
   */
  public SignSnapshotResponse sign(
      CallScope scope, String vm, List<Asset> packs, Asset set, boolean resuming)
      throws IOException {
    SignSnapshotResponse.Builder response = SignSnapshotResponse.newBuilder();
    if (!direct.takesUploads()) {
      return response.build();
    }
    List<BlobReserved> reserved =
        reservations.reserveTogether(
            scope,
            vm,
            settings.store().get(),
            Stream.concat(packs.stream(), Stream.of(set)).toList());
    reserved.forEach(
        blob -> response.getStoredBuilder().addReservationIds(blob.getReservationId()));
    for (int i = 0; i < packs.size(); i++) {
      Optional<SignedRequest> put = direct.signPut(packs.get(i), reserved.get(i).getLocation());
      if (put.isEmpty()) {
        return SignSnapshotResponse.getDefaultInstance();
      }
      response.addPuts(put.get()).getStoredBuilder().addChecksums(packs.get(i).getChecksum());
    }
    Duration validity = Comparators.min(PackTransferPresigner.VALIDITY, reservations.ttl());
    return response
        .addAllPresent(resuming ? present(packs, reserved) : List.of())
        .setRenewMillis(validity.dividedBy(RENEWALS).toMillis())
        .build();
  }

  /** The blob of an existing asset is always sent again, because it may be damaged. */
  private List<Integer> present(List<Asset> packs, List<BlobReserved> reserved) throws IOException {
    List<Callable<Boolean>> checks = new ArrayList<>();
    Streams.forEachPair(
        packs.stream(),
        reserved.stream(),
        (pack, blob) ->
            checks.add(() ->
                !registry.<Boolean>readLocal(view -> view.hasContent(pack.getChecksum()))
                    && has(
                        blob.getLocation(), new Sha256(pack.getChecksum()), pack.getSizeBytes())));
    List<Boolean> found = ParallelTasks.runAll(threads, checks);
    return IntStream.range(0, found.size()).filter(found::get).boxed().toList();
  }

  /**
   * Some stores check a digest, but do not report it. Every signed request names the digest of its
   * location, so no other bytes can have arrived there.
   */
  private boolean has(String location, Sha256 digest, long sizeBytes) throws IOException {
    return reader
        .stat(location)
        .filter(blob -> blob.sizeBytes() == sizeBytes)
        .filter(blob -> blob.digest().map(digest::equals).orElseGet(direct::takesUploads))
        .isPresent();
  }

  /**
   * Returns a pack that a host has put into the bucket. Only the store's own word counts for that.
   */
  public BlobContent inBucket(Sha256 digest, long sizeBytes) {
    return new BlobContent() {
      @Override
      public long sizeBytes() {
        return sizeBytes;
      }

      @Override
      public Sha256 digest() {
        return digest;
      }

      @Override
      public ImageContent inspect() throws IOException {
        throw new IOException("this node does not have the bytes of " + digest);
      }

      @Override
      public void put(String location) throws IOException {
        if (!has(location, digest, sizeBytes)) {
          throw ErrorReason.CHECKSUM_MISMATCH.addTo(
              ApiErrors.invalid(
                  "stored.checksums",
                  digest.hex(),
                  "is not in the bucket; send its bytes to a node"));
        }
      }
    };
  }
}
