package dev.assetmanagerd.guard;

import dev.assetmanagerd.access.RevokedCertificates;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.registry.command.RevocationHandler;
import dev.assetmanagerd.registry.model.RegistryException;
import dev.assetmanagerd.revocation.v1.Revocation;
import dev.assetmanagerd.revocation.v1.Revocations;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.vm.recovery.RecoveryRecordFiles;
import dev.assetmanagerd.vm.v1.Erasure;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Carries out the revocations and the erasures that the registry has, on this node. */
public final class NodeRevocationsAndErasures {
  private static final Logger log = LoggerFactory.getLogger(NodeRevocationsAndErasures.class);

  private static final Duration POLL = Duration.ofMillis(200);
  private static final Duration STORE_POLL = Duration.ofSeconds(2);
  private static final int PAGE = 16;

  private final RegistryAccess registry;
  private final StoreOwnership ownership;
  private final RevokedCertificates revoked;
  private final Optional<BlobCache> cache;
  private final Runnable tellAgents;

  /**
   * The store's list, which is newer than the registry's after a restore. Null until it is read.
   */
  private volatile @Nullable Revocations stored;

  // For the timer's thread.
  private List<Revocation> onlyInStore = List.of();
  private long revocationSequence;
  private long erasedThrough;

  private NodeRevocationsAndErasures(
      RegistryAccess registry,
      StoreOwnership ownership,
      RevokedCertificates revoked,
      Optional<BlobCache> cache,
      Runnable tellAgents) {
    this.registry = registry;
    this.ownership = ownership;
    this.revoked = revoked;
    this.cache = cache;
    this.tellAgents = tellAgents;
    this.erasedThrough = registry.readLocal(view -> view.erasures().lastNumber());
  }

  /** The revocations that this node knows hold when this returns. */
  public static void follow(
      NodeContext node,
      StoreOwnership ownership,
      RevokedCertificates revoked,
      Optional<BlobCache> cache,
      Runnable tellAgents) {
    NodeRevocationsAndErasures orders =
        new NodeRevocationsAndErasures(node.registry(), ownership, revoked, cache, tellAgents);
    if (ownership.mayRefuse()) {
      orders.readStore(); // an ordinary start must not wait for the store
    }
    node.jobThread("stored-revocations")
        .start(
            "stored-revocations",
            JobSchedule.every(STORE_POLL).firstAfter(POLL),
            job -> orders.readStore());
    orders.poll();
    node.every("registry-orders", POLL, orders::poll);
  }

  private void readStore() {
    try {
      if (stored == null || ownership.mayRefuse()) {
        stored =
            RecoveryRecordFiles.in(ownership)
                .revocations()
                .orElse(Revocations.getDefaultInstance());
      }
    } catch (IOException | RegistryException e) {
      log.debug("the store's list of revoked certificates cannot be read", e);
    }
  }

  private void applyRevocations() {
    long sequence = registry.readLocal(view -> RevocationHandler.sequence(view.context()));
    Revocations inStore = stored;
    List<Revocation> newer =
        inStore != null && (inStore.getSequence() > sequence || ownership.mayRefuse())
            ? inStore.getEntriesList()
            : List.of();
    if (sequence != revocationSequence || !newer.equals(onlyInStore)) {
      Revocations all = registry.readLocal(view -> RevocationHandler.all(view.context()));
      revoked.set(all.toBuilder().addAllEntries(newer).build());
      revocationSequence = all.getSequence();
      onlyInStore = newer;
      tellAgents.run();
    }
  }

  private void poll() {
    try {
      applyRevocations();
      for (Erasure erasure :
          registry.<List<Erasure>>readLocal(view ->
              view.erasures().after(erasedThrough, PAGE).stream()
                  .map(view.erasures()::forCaches)
                  .toList())) {
        tellAgents.run();
        erasedThrough = erasure.getNumber();
        // A file that is held now goes with the cache's usual clean-up.
        cache.ifPresent(files ->
            files.erase(
                erasure.getLocationsList().stream()
                    .flatMap(location -> Sha256.ofLocation(location).stream())
                    .toList()));
      }
    } catch (RegistryException e) {
      log.debug("the registry cannot be read", e);
    }
  }
}
