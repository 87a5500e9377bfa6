package dev.assetmanagerd.agent.lease;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.cache.CacheBuilder;
import com.google.common.hash.Hashing;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.v1.PendingLease;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.lease.v1.GetLeaseRequest;
import dev.assetmanagerd.lease.v1.LeaseServiceGrpc;
import dev.assetmanagerd.telemetry.Meters;
import dev.assetmanagerd.text.FileText;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.micrometer.core.instrument.Counter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the lease calls that the agent has answered itself on its disk, and makes them when the
 * cluster is back. Thread-safe; blocks for I/O.
 */
public final class OfflineLeaseQueue implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(OfflineLeaseQueue.class);
  static final int MAX_PENDING = 10_000;
  private static final Duration INTERVAL = Duration.ofMillis(500);

  /** Answers that a retry would get again. */
  private static final Set<Status.Code> FINAL =
      EnumSet.of(
          Status.Code.NOT_FOUND,
          Status.Code.FAILED_PRECONDITION,
          Status.Code.INVALID_ARGUMENT,
          Status.Code.ALREADY_EXISTS,
          Status.Code.PERMISSION_DENIED);

  private final Path directory;
  private final ClusterClient cluster;
  private final Map<String, PendingLease> pending = new ConcurrentHashMap<>();

  /** Leases that the cluster has certainly not heard of. */
  private final Set<String> unsent = new HashSet<>();

  /** The cluster may not know the callers' keys of these leases, so it could not replay them. */
  private final Map<String, PendingLease> byCallerKey =
      CacheBuilder.newBuilder()
          .maximumSize(MAX_PENDING)
          .expireAfterWrite(Duration.ofHours(1))
          .<String, PendingLease>build()
          .asMap();

  private final JobThread thread;
  private final Counter lost;

  public OfflineLeaseQueue(
      Path directory, ClusterClient cluster, Meters meters, Scheduler scheduler) {
    this.thread = scheduler.thread("agent-leases");
    this.directory = directory;
    this.cluster = cluster;
    this.lost =
        meters.counter(
            "assetmanager_agent_leases_lost",
            "Leases that this agent has granted offline, and could not take later");
    meters.gauge(
        "assetmanager_agent_leases_pending",
        "Leases that this agent has yet to take or release",
        pending::size);
    try {
      DurableFiles.list(Files.createDirectories(directory), "*.tmp").forEach(DurableFiles::discard);
      DurableFiles.list(directory, "*.lease").forEach(this::load);
    } catch (IOException e) {
      log.error("cannot read the pending leases: {}", e.toString());
    }
  }

  private void load(Path file) {
    try {
      PendingLease lease = PendingLease.parseFrom(Files.readAllBytes(file));
      if (!file.equals(fileOf(lease.getLeaseId()))) {
        throw new IOException("it is damaged");
      }
      remember(lease);
    } catch (IOException e) {
      log.error("the pending lease in {} is lost: {}", file, e.toString());
      lost.increment();
      DurableFiles.discard(file);
    }
  }

  /** Callers name the ids of releases, so these do not become paths. */
  private Path fileOf(String leaseId) {
    return directory.resolve(Hashing.sha256().hashString(leaseId, UTF_8) + ".lease");
  }

  public void start() {
    thread.every("agent-leases", INTERVAL, this::deliverAll);
  }

  private void remember(PendingLease lease) {
    pending.put(lease.getLeaseId(), lease);
    byCallerKey.put(lease.getCallerKey(), lease);
  }

  Optional<PendingLease> withCallerKey(String key) {
    return Optional.ofNullable(byCallerKey.get(key));
  }

  boolean has(String leaseId) {
    return pending.containsKey(leaseId);
  }

  /** The leases that running VMs have, and the cluster does not know. */
  public List<PendingLease> granted() {
    return pending.values().stream().filter(lease -> !lease.getRelease()).toList();
  }

  /**
   * Returns when the call is on the disk.
   *
   * @param sent whether the cluster may have got it already
   */
  synchronized void add(PendingLease lease, boolean sent) {
    String id = lease.getLeaseId();
    if (pending.size() >= MAX_PENDING && !has(id)) {
      throw ErrorReason.OVERLOADED.error(
          "the cluster does not answer, and "
              + MAX_PENDING
              + " lease calls are already queued on this host");
    }
    try {
      DurableFiles.write(fileOf(id), lease.toByteArray());
    } catch (IOException e) {
      throw ApiErrors.unavailable(
          "the cluster does not answer, and this agent cannot write to AGENT_DIR: "
              + FileText.describe(e));
    }
    remember(lease);
    if (!sent) {
      unsent.add(id);
    }
  }

  public synchronized void release(String leaseId, Map<String, String> headers) {
    PendingLease before =
        pending.getOrDefault(
            leaseId, PendingLease.newBuilder().setLeaseId(leaseId).putAllHeaders(headers).build());
    // An earlier call with the caller's key may have a lease. Room for new VMs matters more,
    // though.
    boolean askCluster = !before.getIdempotencyKey().isEmpty() && pending.size() < MAX_PENDING / 2;
    if (unsent.remove(leaseId) && !askCluster) {
      remove(before);
    } else {
      add(before.toBuilder().setRelease(true).build(), true);
    }
  }

  /** Does nothing if a release has come meanwhile. */
  private synchronized void remove(PendingLease lease) {
    if (pending.remove(lease.getLeaseId(), lease)) {
      DurableFiles.discard(fileOf(lease.getLeaseId()));
    }
  }

  private synchronized Optional<PendingLease> take(String leaseId) {
    unsent.remove(leaseId);
    return Optional.ofNullable(pending.get(leaseId));
  }

  private void deliverAll() {
    // New leases go first, so that an image is never without one between two VMs.
    for (PendingLease next :
        pending.values().stream().sorted(Comparator.comparing(PendingLease::getRelease)).toList()) {
      if (!cluster.isConnected() || thread.isClosed()) {
        return;
      }
      try {
        take(next.getLeaseId()).ifPresent(this::deliver);
      } catch (StatusRuntimeException e) {
        log.debug("the lease {} stays pending: {}", next.getLeaseId(), e.toString());
      }
    }
  }

  private void deliver(PendingLease lease) {
    String id = lease.getLeaseId();
    Optional<String> ofKey =
        namesMovableChannel(lease) ? Optional.empty() : repeatCallersCall(lease);
    Optional<String> refusal =
        lease.hasAcquire() && !ofKey.equals(Optional.of(id))
            ? refusalOf(() -> acquire(lease, id))
            : Optional.empty();
    if (refusal.isPresent() && !lease.getRelease()) {
      refusal = refusalOf(() -> correctDelayedAttempt(lease));
    }
    if (namesMovableChannel(lease)) {
      // The cluster refuses this, as the lease exists, and so rules out the caller's own attempt.
      // That could otherwise arrive after the release, and bring the lease back.
      var _ = repeatCallersCall(lease);
    }
    if (lease.getRelease() || refusal.isEmpty()) {
      // The caller has repeated its call because it never got this id.
      ofKey.filter(other -> !other.equals(id)).ifPresent(other -> releaseOrWarn(other, lease));
    }
    if (lease.getRelease()) {
      releaseOrWarn(id, lease);
    } else if (refusal.isPresent()) {
      lost.increment();
      log.error(
          "{} has no lease on the asset {}: {}",
          lease.getAcquire().getAcquiredBy(),
          lease.getAcquire().getAssetId(),
          refusal.get());
    }
    remove(lease);
  }

  /** A channel may have moved, and a running VM needs the lease on its own image. */
  private static boolean namesMovableChannel(PendingLease lease) {
    return FieldChecks.isChannel(lease.getReference()) && !lease.getRelease();
  }

  private void releaseOrWarn(String id, PendingLease lease) {
    refusalOf(() -> sendRelease(id, lease))
        .ifPresent(why -> log.warn("the lease {} is not released: {}", id, why));
  }

  /**
   * Returns the lease that the cluster has for the caller's key: this one, or that of an earlier
   * call.
   */
  private Optional<String> repeatCallersCall(PendingLease lease) {
    if (lease.getIdempotencyKey().isEmpty()) {
      return Optional.empty();
    }
    try {
      return Optional.of(sendAcquire(lease, lease.getReference(), lease.getIdempotencyKey()));
    } catch (StatusRuntimeException e) {
      if (!FINAL.contains(e.getStatus().getCode())) {
        throw e;
      }
      return Optional.empty();
    }
  }

  private String sendAcquire(PendingLease lease, String reference, String key) {
    Metadata headers = headers(lease.getHeadersMap(), key);
    headers.put(CallHeaders.LEASE_ID, lease.getLeaseId());
    var request = lease.getAcquire().toBuilder().setAssetId(reference).build();
    return ClusterClient.await(
            cluster.call(AssetManagerServiceGrpc.getAcquireAssetMethod(), request, headers))
        .message()
        .getLeaseId();
  }

  private void acquire(PendingLease lease, String key) {
    var _ = sendAcquire(lease, lease.getAcquire().getAssetId(), key);
  }

  private void sendRelease(String id, PendingLease lease) {
    var request = ReleaseAssetRequest.newBuilder().setLeaseId(id).build();
    var _ =
        ClusterClient.await(
            cluster.call(
                AssetManagerServiceGrpc.getReleaseAssetMethod(),
                request,
                headers(lease.getHeadersMap(), UUID.randomUUID().toString())));
  }

  /**
   * The caller's own attempt may have arrived first, and taken the lease's id and key. If it named
   * a channel that had moved by then, the lease is on another image than the one that the VM runs.
   */
  private void correctDelayedAttempt(PendingLease lease) {
    String id = lease.getLeaseId();
    Optional<String> leased = assetOf(id);
    if (!leased.equals(Optional.of(lease.getAcquire().getAssetId()))) {
      leased.ifPresent(_ -> sendRelease(id, lease));
      acquire(lease, id + "-corrected");
    }
  }

  private Optional<String> assetOf(String leaseId) {
    var request = GetLeaseRequest.newBuilder().setLeaseId(leaseId).build();
    try {
      return Optional.of(
          cluster.ask(LeaseServiceGrpc.getGetLeaseMethod(), request).getLease().getAssetId());
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() != Status.Code.NOT_FOUND) {
        throw e;
      }
      return Optional.empty();
    }
  }

  /** Throws the failures that are worth a retry. */
  private static Optional<String> refusalOf(Runnable call) {
    try {
      call.run();
      return Optional.empty();
    } catch (StatusRuntimeException e) {
      if (!FINAL.contains(e.getStatus().getCode())) {
        throw e;
      }
      return Optional.of(String.valueOf(e.getStatus().getDescription()));
    }
  }

  /** Returns the headers that a later call needs. */
  public static Map<String, String> keep(Metadata headers) {
    return Stream.of("assetmanager-caller", CallHeaders.SESSION.name())
        .filter(name -> headers.containsKey(key(name)))
        .collect(Collectors.toMap(name -> name, name -> headers.get(key(name))));
  }

  public static Metadata headers(Map<String, String> kept, String idempotencyKey) {
    Metadata headers = new Metadata();
    kept.forEach((name, value) -> headers.put(key(name), value));
    headers.put(CallHeaders.IDEMPOTENCY_KEY, idempotencyKey);
    return headers;
  }

  private static Metadata.Key<String> key(String name) {
    return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
  }

  @Override
  public void close() {
    thread.interrupt();
    thread.awaitEnd(Duration.ofSeconds(1));
  }
}
