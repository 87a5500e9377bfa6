package dev.assetmanagerd.agent;

import dev.assetmanagerd.agent.v1.KnownAsset;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.QueryAssetsResponse;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.cluster.peer.ForwardedCall;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.registry.model.AssetQuery;
import dev.assetmanagerd.text.DurationText;
import io.grpc.Metadata;
import io.grpc.Status;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Answers from the {@link OfflineCatalog} when the cluster does not answer. Thread-safe. */
final class OfflineAnswers {
  /** How long the cluster may take, unless it is known to be away. */
  private static final Duration WAIT = Duration.ofMillis(1500);

  private final Cluster cluster;
  private final OfflineCatalog knowledge;
  private final StateFile file;
  private final AssetFiles files;
  private final Duration limit;
  private final LongAdder count = new LongAdder();

  /** This host cannot answer by itself; the message says why. */
  private static final class Unknown extends RuntimeException {
    private static final long serialVersionUID = 1L;

    Unknown(String why) {
      super(why, null, false, false);
    }
  }

  /**
   * @param limit OFFLINE_STARTS
   */
  OfflineAnswers(
      Cluster cluster, OfflineCatalog knowledge, StateFile file, AssetFiles files, Duration limit) {
    this.cluster = cluster;
    this.knowledge = knowledge;
    this.file = file;
    this.files = files;
    this.limit = limit;
  }

  long count() {
    return count.sum();
  }

  /** Why this agent would not answer offline now; empty if it would. */
  Optional<String> refusal() {
    Optional<Duration> age = knowledge.age();
    if (limit.isZero()) {
      return Optional.of("OFFLINE_STARTS is 0");
    }
    if (age.isEmpty()) {
      return Optional.of(file.problem().orElse("this agent has not reached the cluster yet"));
    }
    return age.filter(time -> time.compareTo(limit) > 0)
        .map(
            time ->
                "this agent last heard from the cluster %d s ago, and OFFLINE_STARTS is %s"
                    .formatted(time.toSeconds(), DurationText.format(limit)));
  }

  /**
   * Returns the cluster's answer, or this host's own if the cluster is away or slow.
   *
   * @param local makes the answer with the methods below
   */
  <S> CompletableFuture<Nodes.Reply<S>> either(
      CallScope scope, Supplier<CompletableFuture<Nodes.Reply<S>>> online, Supplier<S> local) {
    CompletableFuture<Nodes.Reply<S>> result = new CompletableFuture<>();
    if (cluster.nodes().outage().isPresent() && answer(scope, local, result).isEmpty()) {
      return result;
    }
    CompletableFuture<Nodes.Reply<S>> call = online.get();
    Future<?> waiting =
        cluster
            .timer()
            .schedule(() -> answer(scope, local, result), WAIT.toNanos(), TimeUnit.NANOSECONDS);
    var unused = call.whenComplete((reply, failure) -> ended(scope, local, result, reply, failure));
    var unusedToo =
        result.whenComplete(
            (reply, failure) -> {
              waiting.cancel(false);
              call.cancel(false);
            });
    return result;
  }

  private <S> void ended(
      CallScope scope,
      Supplier<S> local,
      CompletableFuture<Nodes.Reply<S>> result,
      Nodes.Reply<S> reply,
      @Nullable Throwable failure) {
    if (failure == null) {
      result.complete(reply);
    } else if (Status.fromThrowable(failure).getCode() != Status.Code.UNAVAILABLE) {
      result.completeExceptionally(failure);
    } else {
      answer(scope, local, result)
          .ifPresent(
              why -> {
                Status status = Status.fromThrowable(failure);
                String message =
                    "no answer without the cluster: " + why + "; " + status.getDescription();
                Metadata trailers =
                    ForwardedCall.ours(
                        Objects.requireNonNullElseGet(
                            Status.trailersFromThrowable(failure), Metadata::new));
                result.completeExceptionally(
                    status.withDescription(message).asRuntimeException(trailers));
              });
    }
  }

  /** Completes the result if this host can answer. Otherwise returns why it cannot. */
  private <S> Optional<String> answer(
      CallScope scope, Supplier<S> local, CompletableFuture<Nodes.Reply<S>> result) {
    Optional<String> refusal = refusal();
    if (refusal.isPresent() || result.isDone()) {
      return refusal;
    }
    Duration age = knowledge.age().orElseThrow();
    if (age.compareTo(scope.maxOfflineAge()) >= 0) {
      return Optional.of("the header Assetmanager-Consistency or Assetmanager-Index forbids it");
    }
    try {
      S message = local.get();
      if (scope.answersOffline(age)) {
        count.increment();
      }
      result.complete(new Nodes.Reply<>(message, new Metadata(), ""));
      return Optional.empty();
    } catch (Unknown e) {
      return Optional.of(String.valueOf(e.getMessage()));
    }
  }

  /** The available asset of an id or a channel, if this host has its bytes. */
  KnownAsset asset(String reference) {
    return knowledge
        .find(reference)
        .filter(
            known ->
                known.getAsset().getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE
                    && files.needsNoFetch(known.getAsset()))
        .orElseThrow(() -> new Unknown("this host does not have " + ApiErrors.quoted(reference)));
  }

  /** The matching assets that this host has. Never none, because the cluster may have one. */
  QueryAssetsResponse query(String channel, AssetQuery query) {
    List<Asset> found =
        (channel.isEmpty() ? knowledge.list(query) : List.of(asset(channel).getAsset()))
            .stream()
                .filter(query::matches)
                .filter(files::needsNoFetch)
                .limit(query.limit())
                .toList();
    if (found.isEmpty() || query.after() != null) {
      throw new Unknown("this host has no asset that matches");
    }
    return QueryAssetsResponse.newBuilder().addAllAssets(found).build();
  }
}
