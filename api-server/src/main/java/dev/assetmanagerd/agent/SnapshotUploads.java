package dev.assetmanagerd.agent;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.KnownAsset;
import dev.assetmanagerd.agent.v1.PingRequest;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.set.SetContent;
import dev.assetmanagerd.set.SetUpload;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.index.ByteCounts;
import dev.assetmanagerd.telemetry.Meters;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptors;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import io.micrometer.core.instrument.Counter;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Uploads copied snapshots in the background, and remembers how that ended. Thread-safe. */
final class SnapshotUploads implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(SnapshotUploads.class);
  private static final int MAX_PENDING = 256;
  private static final Duration TIMEOUT = Duration.ofHours(1);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(20);
  private static final Backoff RETRIES = Backoff.ofMillis(200, 5000);

  private final ClusterAssets assets;
  private final Cluster cluster;
  private final Counter failures;
  private final ByteCounts counts = new ByteCounts();
  private final ExecutorService threads = Threads.pool("agent-snapshot-%d", 2);
  private final Map<String, CompletableFuture<Asset>> pending = new ConcurrentHashMap<>();
  private final Cache<String, CompletableFuture<Asset>> failed =
      CacheBuilder.newBuilder().maximumSize(1000).build();

  SnapshotUploads(ClusterAssets assets, Meters meters) {
    this.assets = assets;
    this.cluster = assets.cluster();
    this.failures =
        meters.counter(
            "assetmanager_agent_snapshots_failed",
            "Snapshots that were copied, and could not be uploaded");
    meters.gauge(
        "assetmanager_agent_snapshots_pending",
        "Snapshots that are not durable yet",
        pending::size);
  }

  /**
   * Closes the copy in the end, unless this throws.
   *
   * @param headers name the caller
   */
  void begin(CreateSetRequest request, SnapshotCopy copy, Metadata headers) {
    String id = request.getId();
    CompletableFuture<Asset> result = new CompletableFuture<>();
    if (pending.size() >= MAX_PENDING) {
      throw ApiErrors.resourceExhausted(
          MAX_PENDING + " snapshots wait for their upload on this host; try again later");
    }
    if (pending.putIfAbsent(id, result) != null) {
      throw ApiErrors.alreadyExists("id: snapshot " + ApiErrors.quoted(id) + " is being uploaded");
    }
    failed.invalidate(id);
    threads.execute(
        () -> {
          try {
            Asset set = upload(request, copy, headers);
            pending.remove(id);
            result.complete(set);
          } catch (IOException | RuntimeException e) {
            log.error("snapshot {} has failed: {}", id, e.toString());
            failures.increment();
            failed.put(id, result);
            pending.remove(id);
            result.completeExceptionally(lasting(id, e));
          }
        });
  }

  /** Callers repeat AwaitSnapshot after {@code unavailable}, which would never end. */
  private static RuntimeException lasting(String id, Exception failure) {
    Status status =
        failure instanceof StatusRuntimeException error && !CallFailure.of(error).isNodeFailure()
            ? error.getStatus()
            : Status.ABORTED.withDescription(failure.getMessage());
    return status
        .withDescription(
            "snapshot " + ApiErrors.quoted(id) + " has failed: " + status.getDescription())
        .asRuntimeException();
  }

  private Asset upload(CreateSetRequest request, SnapshotCopy copy, Metadata headers)
      throws IOException {
    try (copy) {
      SetUpload upload =
          new SetUpload(SetServiceGrpc.getUploadSnapshotMethod(), request, copy.complete(), counts);
      Asset set = send(upload, headers);
      try {
        KnownAsset known =
            Cluster.await(assets.online(List.of(set.getId()))).message().getAssets(0);
        copy.keep(SetContent.of(set, known.getMetadata(), Map.of()).manifest(), upload);
      } catch (IOException | StatusRuntimeException e) {
        log.warn(
            "snapshot {} is durable, but does not stay in the cache: {}",
            set.getId(),
            e.toString());
      }
      return set;
    }
  }

  private Asset send(SetUpload upload, Metadata headers) throws IOException {
    Deadline giveUp = Deadlines.after(TIMEOUT);
    for (int attempt = 0; ; attempt++) {
      String node = cluster.nodes().home();
      try {
        node =
            Cluster.await(
                    cluster.call(
                        AgentServiceGrpc.getPingMethod(),
                        PingRequest.getDefaultInstance(),
                        new Metadata()))
                .node();
        return upload.send(
            ClientInterceptors.intercept(
                channel(node, giveUp), MetadataUtils.newAttachHeadersInterceptor(headers)),
            ByteSink.NONE);
      } catch (StatusRuntimeException e) {
        CallFailure failure = CallFailure.of(e);
        if (giveUp.isExpired()
            || !(failure.isNodeFailure()
                || failure.isOverload()
                || ErrorReason.of(e) == ErrorReason.TOO_MANY_STREAMS)) {
          throw e;
        }
        cluster.nodes().avoid(node);
        NodeClient.pause(RETRIES.pause(attempt), true);
      }
    }
  }

  private Channel channel(String node, Deadline deadline) {
    return new Channel() {
      @Override
      public <Q, S> ClientCall<Q, S> newCall(MethodDescriptor<Q, S> method, CallOptions options) {
        return cluster.nodes().newCall(node, method, options.withDeadline(deadline));
      }

      @Override
      public String authority() {
        return node;
      }
    };
  }

  /** The upload of a snapshot, unless it has succeeded or is unknown. */
  Optional<CompletableFuture<Asset>> find(String id) {
    return Optional.ofNullable(pending.get(id))
        .or(() -> Optional.ofNullable(failed.getIfPresent(id)))
        .map(CompletableFuture::copy);
  }

  /** Returns whether no upload is left. */
  boolean awaitIdle(Duration timeout) {
    var unused =
        Await.failure(
            CompletableFuture.allOf(pending.values().toArray(CompletableFuture[]::new)), timeout);
    return pending.isEmpty();
  }

  @Override
  public void close() {
    if (!awaitIdle(STOP_TIMEOUT)) {
      log.error("these snapshots are lost, because the agent stops: {}", pending.keySet());
    }
    threads.shutdownNow();
  }
}
