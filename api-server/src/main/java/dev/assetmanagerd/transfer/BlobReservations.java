package dev.assetmanagerd.transfer;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.asset.request.ActiveStore;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.BlobReserved;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.ReserveBlob;
import dev.assetmanagerd.log.v1.ReserveUniqueBlobs;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Reserves the locations of blobs. The registry assigns a location that nobody is deleting or may
 * still delete, and protects it while the reservation lasts. Thread-safe; blocks.
 */
final class BlobReservations {
  private final RegistryAccess registry;
  private final Duration ttl;

  /**
   * @param ttl normally longer than the store needs to store a spooled file
   */
  BlobReservations(RegistryAccess registry, Duration ttl) {
    this.registry = registry;
    this.ttl = ttl;
  }

  Duration ttl() {
    return ttl;
  }

  BlobReserved reserve(CallScope scope, ActiveStore store, Asset asset) {
    return propose(scope, Command.newBuilder().setReserveBlob(describe(store, asset)))
        .getBlobReserved();
  }

  /** Reserves the blobs of a save with one log entry, because a fleet pauses many VMs a second. */
  List<BlobReserved> reserveTogether(
      CallScope scope, String vm, ActiveStore store, List<Asset> assets) {
    ReserveUniqueBlobs.Builder command = ReserveUniqueBlobs.newBuilder().setVm(vm);
    assets.forEach(asset -> command.addBlobs(describe(store, asset)));
    return propose(scope, Command.newBuilder().setReserveUniqueBlobs(command))
        .getBlobsReserved()
        .getBlobsList();
  }

  /** Proposes without the call's idempotency key, which belongs to the registration. */
  private Outcome propose(CallScope scope, Command.Builder command) {
    return registry.proposeAndWait(scope, command, registry.deadlineAfterTransfer());
  }

  private ReserveBlob describe(ActiveStore store, Asset asset) {
    return ReserveBlob.newBuilder()
        .setBackend(store.record(asset).getBackend())
        .setChecksum(asset.getChecksum())
        .setSizeBytes(asset.getSizeBytes())
        .setTtlMillis(ttl.toMillis())
        .build();
  }

  /** Returns the reservations with these ids; empty unless each asset still has its own. */
  Optional<List<BlobReserved>> find(ActiveStore store, List<Asset> assets, List<String> ids) {
    List<BlobReserved> found = new ArrayList<>();
    for (int i = 0; i < Math.min(ids.size(), assets.size()); i++) {
      String id = ids.get(i);
      Asset.Builder asset = store.record(assets.get(i)).toBuilder();
      registry
          .readLocal(view -> view.blobs().reservation(id))
          .filter(held -> held.isFor(asset.setLocation(held.location()).build()))
          .ifPresent(held ->
              found.add(
                  BlobReserved.newBuilder()
                      .setReservationId(id)
                      .setLocation(held.location())
                      .build()));
    }
    return Optional.of(found).filter(all -> all.size() == assets.size());
  }
}
