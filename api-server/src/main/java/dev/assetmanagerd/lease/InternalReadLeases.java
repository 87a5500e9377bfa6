package dev.assetmanagerd.lease;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Job;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.AcquireLeases;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.LeasesGranted;
import dev.assetmanagerd.log.v1.ReleaseLeases;
import dev.assetmanagerd.log.v1.RenewLeases;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Leases that this node takes on assets while it reads their bytes. They are renewed until they are
 * closed, so the work may take long. Their TTL is short, so they soon end if the node dies.
 * Thread-safe.
 */
public final class InternalReadLeases {
  private static final Logger log = LoggerFactory.getLogger(InternalReadLeases.class);

  /** How long they outlive a node, unless somebody says otherwise. */
  public static final Duration TTL = Duration.ofSeconds(60);

  private static final Duration STEP = Duration.ofSeconds(10);

  private final RegistryAccess registry;
  private final JobThread thread;
  private final String holderPrefix;
  private final Duration ttl;

  /**
   * @param thread renews the leases; never blocked
   * @param holderPrefix begins the name of each holder
   * @param ttl how long the leases outlive this node; they are renewed three times as often
   */
  public InternalReadLeases(
      RegistryAccess registry, JobThread thread, String holderPrefix, Duration ttl) {
    this.registry = registry;
    this.thread = thread;
    this.holderPrefix = holderPrefix;
    this.ttl = ttl;
  }

  /**
   * Takes one lease on each asset, or none. Blocks the calling thread.
   *
   * @param purpose shown in lists of leases
   */
  public Held take(CallScope scope, List<String> assetIds, String purpose, Deadline deadline) {
    return take(scope, assetIds, purpose, /* noUse= */ false, deadline);
  }

  /** Like {@link #take}, for a read that is no use of the asset if its caller says so. */
  public Held takeToRead(CallScope scope, String assetId, String purpose, Deadline deadline) {
    return take(scope, List.of(assetId), purpose, /* noUse= */ !scope.isUse(), deadline);
  }

  private Held take(
      CallScope scope, List<String> assetIds, String purpose, boolean noUse, Deadline deadline) {
    Command.Builder command =
        Command.newBuilder()
            .setAcquireLeases(
                AcquireLeases.newBuilder()
                    .addAllAssetIds(assetIds)
                    .setAcquiredBy(holder(purpose))
                    .setTtlSeconds(ttl.toSeconds())
                    .setNoUse(noUse));
    return new Held(
        scope, noUse, registry.proposeAndWait(scope, command, deadline).getLeasesGranted());
  }

  private String holder(String purpose) {
    String holder = holderPrefix + purpose;
    int chars = holder.codePointCount(0, holder.length());
    return chars <= FieldChecks.MAX_NAME_CHARS
        ? holder
        : holder.substring(0, holder.offsetByCodePoints(0, FieldChecks.MAX_NAME_CHARS));
  }

  private static Deadline callDeadline() {
    return Deadline.after(STEP.toMillis(), TimeUnit.MILLISECONDS);
  }

  /** Leases that are renewed until they are closed. */
  public final class Held implements AutoCloseable {
    private final CallScope scope;
    private final boolean noUse;
    private final List<Asset> assets;
    private final List<String> leaseIds;
    private final Job renewal;

    private Held(CallScope scope, boolean noUse, LeasesGranted granted) {
      this.scope = scope;
      this.noUse = noUse;
      this.assets = granted.getAssetsList();
      this.leaseIds = granted.getLeaseIdsList();
      this.renewal = thread.every("read-lease-renewal", ttl.dividedBy(3), this::renew);
    }

    /** Returns the assets as they were when the leases were taken, in the order of the ids. */
    public List<Asset> assets() {
      return assets;
    }

    /**
     * Returns the first asset whose lease no longer exists, because somebody has deleted the asset
     * by force. Reads linearizably, and blocks the calling thread.
     */
    public Optional<Asset> taken(Deadline deadline) {
      return registry.readLinearizableAndWait(
          deadline,
          view ->
              IntStream.range(0, leaseIds.size())
                  .filter(i -> view.leases().find(leaseIds.get(i)).isEmpty())
                  .mapToObj(assets::get)
                  .findFirst());
    }

    private void renew() {
      Command.Builder command =
          Command.newBuilder().setRenewLeases(RenewLeases.newBuilder().addAllLeaseIds(leaseIds));
      var _ =
          registry
              .propose(scope, command, callDeadline())
              .whenComplete((outcome, failure) -> {
                if (failure != null) {
                  // Harmless while there is no leader: lease time stands still then.
                  log.warn("cannot renew leases {}; will try again", leaseIds, failure);
                }
              });
    }

    /** Releases the leases. Blocks until that is done or has failed. */
    @Override
    public void close() {
      renewal.cancel();
      Command.Builder command =
          Command.newBuilder()
              .setReleaseLeases(
                  ReleaseLeases.newBuilder().addAllLeaseIds(leaseIds).setNoUse(noUse));
      try {
        var _ = registry.proposeAndWait(scope, command, callDeadline());
      } catch (RuntimeException e) {
        log.warn("cannot release leases {}; they will expire", leaseIds, e);
      }
    }
  }
}
