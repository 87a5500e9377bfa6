package dev.assetmanagerd.agent.catalog;

import com.google.common.collect.Comparators;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.cluster.FailoverCall;
import dev.assetmanagerd.agent.cluster.NodeSelector;
import dev.assetmanagerd.agent.v1.KnownAsset;
import dev.assetmanagerd.agent.v1.ResolveAssetsResponse;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.QueryAssetsResponse;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.cluster.peer.connection.ForwardedHeaders;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.model.ChannelRules;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.text.DurationText;
import io.grpc.Context;
import io.grpc.Deadline;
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
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Answers from the {@link OfflineCatalog} when the cluster does not answer. Thread-safe. */
public final class OfflineAnswers {
  /** How long the cluster may take, unless it is known to be away. */
  public static final Duration WAIT = Duration.ofMillis(1500);

  /**
   * The last moment for an error that metald can read. Soon afterwards it gets the status 200, so
   * that it keeps waiting.
   */
  private static final Duration LAST_ERROR = UnaryResponses.DEFAULT_TIMEOUT.minusSeconds(1);

  /** No election takes this long. */
  private static final Duration AWAY = LAST_ERROR.minusSeconds(1);

  /** Leaves time for the answer to reach a caller before its deadline. */
  private static final Duration MARGIN = Duration.ofMillis(300);

  private final ClusterClient cluster;
  private final OfflineCatalog catalog;
  private final CatalogStateFile file;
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
  public OfflineAnswers(
      ClusterClient cluster,
      OfflineCatalog catalog,
      CatalogStateFile file,
      AssetFiles files,
      Duration limit) {
    this.cluster = cluster;
    this.catalog = catalog;
    this.file = file;
    this.files = files;
    this.limit = limit;
  }

  /** Writes the catalog now, so that a crash loses nothing of it. Blocks for I/O. */
  public void save() {
    file.save(catalog);
  }

  public long count() {
    return count.sum();
  }

  /** Why this agent would not answer offline now; empty if it would. */
  public Optional<String> refusal() {
    Optional<Duration> age = catalog.age();
    if (limit.isZero()) {
      return Optional.of("OFFLINE_STARTS is 0");
    }
    if (age.isEmpty()) {
      return Optional.of(file.problem().orElse("this agent has not reached the cluster yet"));
    }
    return age.filter(time -> time.compareTo(limit) > 0)
        .map(time ->
            (file.isClockSetBack()
                    ? "the clock was set back, so this agent assumes that its last contact was %d s ago, and OFFLINE_STARTS is %s"
                    : "this agent last heard from the cluster %d s ago, and OFFLINE_STARTS is %s")
                .formatted(time.toSeconds(), DurationText.format(limit)));
  }

  /** The same for one call. */
  public Optional<String> refusal(CallScope scope) {
    return refusal()
        .or(() ->
            catalog
                .age()
                .filter(age -> age.compareTo(scope.maxOfflineAge()) >= 0)
                .map(
                    age -> "the header Assetmanager-Consistency or Assetmanager-Index forbids it"));
  }

  /** Marks and counts an answer of this host's own. */
  public <S> NodeSelector.Reply<S> reply(CallScope scope, S message) {
    if (scope.answersOffline(catalog.age().orElse(Duration.ZERO))) {
      count.increment();
    }
    return new NodeSelector.Reply<>(message, new Metadata(), "");
  }

  /**
   * Returns the cluster's answer, or this host's own if the cluster is away or slow.
   *
   * @param local makes the answer with the methods below
   */
  public <S> CompletableFuture<NodeSelector.Reply<S>> either(
      CallScope scope,
      Supplier<CompletableFuture<NodeSelector.Reply<S>>> online,
      Supplier<S> local) {
    return either(scope, online, local, answer -> false);
  }

  /**
   * Like the method above, but an answer that is known to be outdated comes only when the caller's
   * time is up.
   */
  public <S> CompletableFuture<NodeSelector.Reply<S>> either(
      CallScope scope,
      Supplier<CompletableFuture<NodeSelector.Reply<S>>> online,
      Supplier<S> local,
      Predicate<S> outdated) {
    CompletableFuture<NodeSelector.Reply<S>> result = new CompletableFuture<>();
    Supplier<S> unlessOutdated =
        () -> {
          S answer = local.get();
          if (cluster.nodes().silence().compareTo(FailoverCall.LONGEST_TIMEOUT) < 0
              && outdated.test(answer)) {
            throw new Unknown("the cluster has a newer match");
          }
          return answer;
        };
    if (!cluster.isConnected() && answer(scope, unlessOutdated, result).isEmpty()) {
      return result;
    }
    CompletableFuture<NodeSelector.Reply<S>> call = online.get();
    if (call.state() == Future.State.SUCCESS) {
      return call;
    }
    Deadline last = Deadlines.after(within(FailoverCall.timeout()));
    boolean earlyHeaders = UnaryResponses.earlyHeadersForGo().isPresent();
    Future<?> waiting =
        after(
            within(WAIT),
            () -> {
              if (answer(scope, unlessOutdated, result).isPresent()) {
                var _ = after(Deadlines.left(last), () -> answer(scope, local, result));
                if (earlyHeaders && !canAnswer(scope, local)) {
                  var _ = after(LAST_ERROR.minus(WAIT), () -> endIfAway(scope, local, result));
                }
              }
            });
    return following(call, waiting, scope, local, result);
  }

  /**
   * For a call that the cluster may take minutes to answer. This host answers only in an outage.
   */
  public <S> CompletableFuture<NodeSelector.Reply<S>> unlessAway(
      CallScope scope,
      Supplier<CompletableFuture<NodeSelector.Reply<S>>> online,
      Supplier<S> local) {
    CompletableFuture<NodeSelector.Reply<S>> result = new CompletableFuture<>();
    if (!cluster.isConnected() && answer(scope, local, result).isEmpty()) {
      return result;
    }
    CompletableFuture<NodeSelector.Reply<S>> call = online.get();
    Future<?> waiting = after(LAST_ERROR, () -> endIfAway(scope, local, result));
    return following(call, waiting, scope, local, result);
  }

  private boolean canAnswer(CallScope scope, Supplier<?> local) {
    try {
      var _ = local.get();
      return refusal(scope).isEmpty();
    } catch (Unknown e) {
      return false;
    }
  }

  private <S> void endIfAway(
      CallScope scope, Supplier<S> local, CompletableFuture<NodeSelector.Reply<S>> result) {
    cluster
        .nodes()
        .outage()
        .filter(_ -> cluster.nodes().silence().compareTo(AWAY) >= 0)
        .ifPresent(why -> failed(scope, local, result, ApiErrors.unavailable(why)));
  }

  private <S> CompletableFuture<NodeSelector.Reply<S>> following(
      CompletableFuture<NodeSelector.Reply<S>> call,
      Future<?> waiting,
      CallScope scope,
      Supplier<S> local,
      CompletableFuture<NodeSelector.Reply<S>> result) {
    var _ = call.whenComplete((reply, failure) -> ended(scope, local, result, reply, failure));
    var unusedToo =
        result.whenComplete((reply, failure) -> {
          waiting.cancel(false);
          call.cancel(false);
        });
    return result;
  }

  private Future<?> after(Duration time, Runnable task) {
    return cluster.timer().schedule(task, time.toNanos(), TimeUnit.NANOSECONDS);
  }

  /** Shortens a wait so that the current caller still gets an answer. */
  public static Duration within(Duration wait) {
    Deadline deadline = Context.current().getDeadline();
    if (deadline == null) {
      return wait;
    }
    Duration left = Deadlines.left(deadline);
    return Comparators.min(
        wait, Comparators.max(left.minus(MARGIN), left.multipliedBy(3).dividedBy(4)));
  }

  private <S> void ended(
      CallScope scope,
      Supplier<S> local,
      CompletableFuture<NodeSelector.Reply<S>> result,
      NodeSelector.Reply<S> reply,
      @Nullable Throwable failure) {
    if (failure == null) {
      result.complete(reply);
    } else {
      failed(scope, local, result, failure);
    }
  }

  private <S> void failed(
      CallScope scope,
      Supplier<S> local,
      CompletableFuture<NodeSelector.Reply<S>> result,
      Throwable failure) {
    if (Status.fromThrowable(failure).getCode() != Status.Code.UNAVAILABLE) {
      result.completeExceptionally(failure);
    } else {
      answer(scope, local, result)
          .ifPresent(why -> {
            Status status = Status.fromThrowable(failure);
            String message =
                "no answer without the cluster: " + why + "; " + status.getDescription();
            Metadata trailers =
                ForwardedHeaders.ours(
                    Objects.requireNonNullElseGet(
                        Status.trailersFromThrowable(failure), Metadata::new));
            result.completeExceptionally(
                status.withDescription(message).asRuntimeException(trailers));
          });
    }
  }

  /** Completes the result if this host can answer. Otherwise returns why it cannot. */
  private <S> Optional<String> answer(
      CallScope scope, Supplier<S> local, CompletableFuture<NodeSelector.Reply<S>> result) {
    Optional<String> refusal = refusal(scope);
    if (refusal.isPresent() || result.isDone()) {
      return refusal;
    }
    try {
      result.complete(reply(scope, local.get()));
      return Optional.empty();
    } catch (Unknown e) {
      return Optional.of(String.valueOf(e.getMessage()));
    }
  }

  /** The available asset of an id or a channel, if this host has its bytes. */
  public KnownAsset asset(String reference) {
    if (FieldChecks.vmOf(reference).isPresent()) {
      throw new Unknown(
          "another host may have a newer snapshot of "
              + ApiErrors.quoted(reference)
              + "; name the snapshot by its id");
    }
    return catalog
        .find(reference)
        .filter(known ->
            known.getAsset().getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE
                && isHere(known.getAsset()))
        .orElseThrow(() -> new Unknown("this host does not have " + ApiErrors.quoted(reference)));
  }

  /** The same for a caller, for whom this host does not have what it may not see. */
  public Asset asset(String reference, Predicate<Asset> visible) {
    return Optional.of(asset(reference).getAsset())
        .filter(visible)
        .orElseThrow(() -> new Unknown("this host does not have " + ApiErrors.quoted(reference)));
  }

  private boolean isHere(Asset asset) {
    if (!SetWithManifest.isSet(asset)) {
      return files.needsNoFetch(asset);
    }
    return catalog
        .set(asset.getId())
        .filter(set ->
            set.manifest().getVariantsList().stream().anyMatch(variant -> isHere(set, variant)))
        .isPresent();
  }

  private boolean isHere(SetWithManifest set, Variant variant) {
    return variant.getFilesList().stream()
        .filter(member -> !new SetFiles(files).isExpanded(member))
        .flatMap(member -> set.idsOf(member).stream())
        .allMatch(id ->
            catalog.find(id).filter(known -> files.needsNoFetch(known.getAsset())).isPresent());
  }

  ResolveAssetsResponse resolve(List<String> references) {
    return withMembers(references.stream().map(this::asset).toList());
  }

  /** What the cluster will probably answer for a set. */
  Optional<ResolveAssetsResponse> guess(List<String> references) {
    return references.size() == 1
        ? catalog
            .find(references.getFirst())
            .filter(known -> SetWithManifest.isSet(known.getAsset()))
            .map(set -> withMembers(List.of(set)))
        : Optional.empty();
  }

  private ResolveAssetsResponse withMembers(List<KnownAsset> found) {
    return ResolveAssetsResponse.newBuilder()
        .addAllAssets(found)
        .addAllMembers(
            found.stream()
                .flatMap(known -> known.getMembersMap().values().stream())
                .flatMap(id -> catalog.find(id).stream())
                .toList())
        .build();
  }

  /**
   * The id of the asset that a channel puts first in the cluster's answer to a query. An asset that
   * this host has never used is assumed to match, unless it is known not to.
   */
  private Optional<String> chosen(AssetQuery query, String arch, NewestAssets newest) {
    return ChannelRules.choosingFor(query, arch).stream()
        .map(catalog::target)
        .filter(id -> !id.isEmpty())
        .filter(id ->
            catalog
                .find(id)
                .map(known -> new NewestAssets.Ranked(known.getAsset(), known.getStanding()))
                .or(() -> newest.find(id))
                .map(chosen ->
                    query.matches(chosen.asset())
                        && Standings.fits(chosen.asset(), chosen.standing(), arch))
                .orElse(true))
        .findFirst();
  }

  /** Whether the cluster would put another asset first. */
  public boolean isOutdated(AssetQuery query, String arch, Asset first, NewestAssets newest) {
    return chosen(query, arch, newest)
        .map(id -> !id.equals(first.getId()))
        .orElseGet(() ->
            newest.hasNewerMatch(
                query, arch, new NewestAssets.Ranked(first, catalog.standing(first))));
  }

  /** The matching assets that this host has. Never none, because the cluster may have one. */
  public QueryAssetsResponse query(
      String channel, AssetQuery query, String arch, Predicate<Asset> visible) {
    Stream<Asset> chosen =
        ChannelRules.choosingFor(query, arch).stream()
            .flatMap(name -> catalog.find(name).stream())
            .filter(known -> Standings.fits(known.getAsset(), known.getStanding(), arch))
            .map(KnownAsset::getAsset)
            .filter(asset -> asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE);
    List<Asset> found =
        (channel.isEmpty()
                ? Stream.concat(chosen, catalog.list(query, arch).stream())
                : Stream.of(asset(channel).getAsset()))
            .distinct()
            .filter(query::matches)
            .filter(visible)
            .filter(this::isHere)
            .limit(query.limit())
            .toList();
    if (found.isEmpty() || query.after() != null) {
      throw new Unknown("this host has no asset that matches");
    }
    return QueryAssetsResponse.newBuilder().addAllAssets(found).build();
  }
}
