package dev.assetmanagerd.guard;

import dev.assetmanagerd.access.Revoked;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.registry.command.RevocationHandler;
import dev.assetmanagerd.registry.model.RegistryException;
import dev.assetmanagerd.revocation.v1.Revocations;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.LocalBlobs;
import dev.assetmanagerd.vm.v1.Erasure;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Carries out the revocations and the erasures that the registry has, on this node. */
public final class RegistryOrders {
  private static final Logger log = LoggerFactory.getLogger(RegistryOrders.class);

  private static final Duration POLL = Duration.ofMillis(200);
  private static final int PAGE = 16;

  private final RegistryAccess registry;
  private final Revoked revoked;
  private final Optional<LocalBlobs> cache;
  private final Runnable tellAgents;

  // For the timer's thread.
  private long revocationSequence;
  private long erasedThrough;

  private RegistryOrders(
      RegistryAccess registry, Revoked revoked, Optional<LocalBlobs> cache, Runnable tellAgents) {
    this.registry = registry;
    this.revoked = revoked;
    this.cache = cache;
    this.tellAgents = tellAgents;
    this.erasedThrough = registry.readLocal(view -> view.erasures().lastNumber());
  }

  /** The revocations that this node knows hold when this returns. */
  public static void follow(
      NodeContext node, Revoked revoked, Optional<LocalBlobs> cache, Runnable tellAgents) {
    RegistryOrders orders = new RegistryOrders(node.registry(), revoked, cache, tellAgents);
    orders.poll();
    Threads.repeat(node.threads(Threads.timer("registry-orders")), POLL, POLL, orders::poll);
  }

  private void poll() {
    try {
      if (revocationSequence
          != registry.<Long>readLocal(view -> RevocationHandler.sequence(view.context()))) {
        Revocations all = registry.readLocal(view -> RevocationHandler.all(view.context()));
        revoked.set(all);
        revocationSequence = all.getSequence();
        tellAgents.run();
      }
      for (Erasure erasure :
          registry.<List<Erasure>>readLocal(view -> view.erasures().after(erasedThrough, PAGE))) {
        tellAgents.run();
        erasedThrough = erasure.getNumber();
        // A file that is held now goes with the cache's usual clean-up.
        cache.ifPresent(
            files ->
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
