package dev.assetmanagerd.agent.catalog;

import com.google.common.base.Suppliers;
import com.google.common.collect.Lists;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.cluster.NodeSelector;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.KnownAsset;
import dev.assetmanagerd.agent.v1.ResolveAssetsRequest;
import dev.assetmanagerd.agent.v1.ResolveAssetsResponse;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.host.prepare.AssetResolver;
import dev.assetmanagerd.host.prepare.PrepareRequestChecks;
import dev.assetmanagerd.lease.v1.AcquireLeasesRequest;
import dev.assetmanagerd.lease.v1.AcquireLeasesResponse;
import dev.assetmanagerd.lease.v1.LeaseServiceGrpc;
import dev.assetmanagerd.storage.place.PlacementSource;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Takes the assets to prepare from the cluster, or from what this agent knows.
 *
 * <p>An agent takes no leases for its own work, because a host that dies would leave them behind.
 * Resolving counts as use, so the garbage collection leaves the assets alone. If somebody deletes
 * one while its bytes are fetched, the call fails as if the deletion had come first.
 */
public record ClusterAssetResolver(
    ClusterClient cluster,
    OfflineCatalog catalog,
    OfflineAnswers offline,
    ReadResponseCache recent,
    LostBlobUploader healer)
    implements AssetResolver {
  /** The request headers of the current call. */
  public static final Context.Key<Metadata> HEADERS = Context.key("assetmanagerd-agent-headers");

  @Override
  public List<Found> resolve(CallScope scope, List<String> references) {
    return resolve(scope, request(references).build());
  }

  @Override
  public Reading beginToResolve(CallScope scope, List<String> references) {
    ResolveAssetsRequest request = request(references).build();
    var reply =
        ask(
            scope,
            request,
            () ->
                recent.orAsk(
                    scope, () -> question(request), () -> online(request, /* atLeader= */ true)));
    Optional<ResolveAssetsResponse> guess =
        reply.isDone() ? Optional.empty() : offline.guess(references);
    Supplier<ResolveAssetsResponse> answer =
        Suppliers.memoize(() -> awaitHealing(scope, request, reply));
    return new Reading(
        guess.map(ClusterAssetResolver::found),
        () -> found(answer.get()),
        () -> isSame(guess.orElseThrow(), answer.get()));
  }

  private static boolean isSame(ResolveAssetsResponse guess, ResolveAssetsResponse answer) {
    List<KnownAsset> members =
        answer.getMembersList().stream().map(OfflineCatalog::withoutCounters).toList();
    return guess
            .getAssetsList()
            .equals(Lists.transform(answer.getAssetsList(), OfflineCatalog::withoutCounters))
        && members.containsAll(guess.getMembersList())
        && guess.getMembersList().containsAll(members);
  }

  /** The id of a save may be used again, and a VM must never resume from an earlier one. */
  private ReadResponseCache.Question<ResolveAssetsResponse> question(ResolveAssetsRequest request) {
    return new ReadResponseCache.Question<>(
        request,
        () -> online(request, /* atLeader= */ false),
        answer ->
            answer.getMembersList().stream()
                .noneMatch(
                    known -> known.getAsset().getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE),
        (change, answer) ->
            request.getAssetIdsList().contains(change.getId())
                || ids(answer.getAssetsList()).contains(change.getId())
                || ids(answer.getMembersList()).contains(change.getId()));
  }

  private List<Found> resolve(CallScope scope, ResolveAssetsRequest request) {
    return found(
        awaitHealing(
            scope, request, ask(scope, request, () -> online(request, /* atLeader= */ false))));
  }

  private CompletableFuture<NodeSelector.Reply<ResolveAssetsResponse>> ask(
      CallScope scope,
      ResolveAssetsRequest request,
      Supplier<CompletableFuture<NodeSelector.Reply<ResolveAssetsResponse>>> online) {
    return scope.wantsLeases()
        ? online.get()
        : offline.either(scope, online, () -> offline.resolve(request.getAssetIdsList()));
  }

  /** The cluster refuses a set that has lost a member, but this host may have the bytes. */
  private ResolveAssetsResponse awaitHealing(
      CallScope scope,
      ResolveAssetsRequest request,
      CompletableFuture<NodeSelector.Reply<ResolveAssetsResponse>> call) {
    try {
      return await(scope, call);
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() != Status.Code.FAILED_PRECONDITION || !cluster.isConnected()) {
        throw e;
      }
      // A prepare has at most one set.
      if (request.getAssetIdsList().stream()
          .noneMatch(reference -> healer.healSet(scope, reference))) {
        throw e;
      }
      return await(scope, online(request, /* atLeader= */ false));
    }
  }

  private static ResolveAssetsResponse await(
      CallScope scope, CompletableFuture<NodeSelector.Reply<ResolveAssetsResponse>> call) {
    scope.done();
    if (UnaryResponses.earlyHeadersForGo().isPresent()) {
      scope.doing("the cluster is being asked"); // gives a Go client 30 s instead of 10
    }
    NodeSelector.Reply<ResolveAssetsResponse> reply = ClusterClient.await(call);
    scope.done();
    recordIndex(scope, reply);
    return reply.message();
  }

  /** Asks the cluster, and remembers its answer. */
  public CompletableFuture<NodeSelector.Reply<ResolveAssetsResponse>> online(
      List<String> references) {
    return online(request(references).build(), /* atLeader= */ false);
  }

  private CompletableFuture<NodeSelector.Reply<ResolveAssetsResponse>> online(
      ResolveAssetsRequest request, boolean atLeader) {
    long changes = catalog.changesSeen();
    var method = AgentServiceGrpc.getResolveAssetsMethod();
    var call =
        atLeader
            ? cluster.readAtLeader(method, request, new Metadata())
            : cluster.call(method, request, new Metadata());
    var learned =
        call.thenApply(reply -> {
          reply.message().getAssetsList().forEach(known -> requireChecksum(known.getAsset()));
          List<KnownAsset> members = reply.message().getMembersList();
          catalog.learn(ids(members), members, changes);
          List<KnownAsset> assets = reply.message().getAssetsList();
          // A replay says nothing about where the channels point now.
          catalog.learn(
              reply.message().getReplayed() ? ids(assets) : request.getAssetIdsList(),
              assets,
              changes);
          return reply;
        });
    var _ = learned.whenComplete((reply, failure) -> call.cancel(false));
    return learned;
  }

  /** Tells the cluster, for its audit trail, who has prepared a save. Does not wait. */
  public void reportPrepare(String caller, String id) {
    Context.ROOT.run(() -> {
      var _ =
          cluster.call(
              AgentServiceGrpc.getResolveAssetsMethod(),
              request(List.of(id)).setPreparedBy(caller).build(),
              new Metadata());
    });
  }

  private static ResolveAssetsRequest.Builder request(List<String> references) {
    return ResolveAssetsRequest.newBuilder().addAllAssetIds(references);
  }

  private static List<String> ids(List<KnownAsset> assets) {
    return assets.stream().map(known -> known.getAsset().getId()).toList();
  }

  private static void requireChecksum(Asset asset) {
    if (asset.getChecksum().isEmpty()) {
      throw ErrorReason.ASSET_UNUSABLE.error(
          "asset "
              + asset.getId()
              + ": it has no checksum, so an agent cannot verify its bytes; upload it again");
    }
  }

  private static List<Found> found(ResolveAssetsResponse answer) {
    return answer.getAssetsList().stream()
        .map(known -> found(known, answer.getMembersList()))
        .toList();
  }

  public static Found found(KnownAsset known, List<KnownAsset> members) {
    return new Found(
        known.getAsset(),
        known.getSignaturesList(),
        known.hasMetadata()
            ? Optional.of(
                new PlacementSource.OfBytes("metadata.json", known.getMetadata().toByteArray()))
            : Optional.empty(),
        known.getRefusal(),
        members.stream()
            .filter(member -> known.getMembersMap().containsValue(member.getAsset().getId()))
            .distinct()
            .map(member -> found(member, List.of()))
            .toList(),
        known.getSnapshot(),
        known.hasStanding() ? Optional.of(known.getStanding()) : Optional.empty(),
        Optional.empty());
  }

  private static void recordIndex(CallScope scope, NodeSelector.Reply<?> reply) {
    Optional.ofNullable(reply.headers().get(CallHeaders.INDEX))
        .map(Long::parseLong)
        .ifPresent(scope::wrote);
  }

  @Override
  public Leases lease(CallScope scope, List<String> references, String holder, String purpose) {
    ResolveAssetsRequest.Builder request = request(references);
    if (scope.wantsLeases()) {
      String checked = FieldChecks.requiredText("prepared_for", holder, FieldChecks.MAX_NAME_CHARS);
      scope.idempotencyKey().ifPresent(key -> request.setIdempotencyKey(key).setHolder(checked));
    }
    List<Found> found = resolve(scope, request.build());
    List<Asset> assets = found.stream().map(Found::asset).toList();
    List<String> ids =
        scope.wantsLeases()
            ? PrepareRequestChecks.fittingIds(assets)
            : assets.stream().map(Asset::getId).toList();
    return new Leases() {
      @Override
      public List<Found> assets() {
        return found;
      }

      @Override
      public void checkHeld() {
        var _ = resolve(scope, ids);
      }

      @Override
      public void keep() {
        if (scope.wantsLeases()) {
          try {
            acquire(scope, ids, holder);
          } catch (StatusRuntimeException e) {
            boolean overtaken =
                e.getStatus().getCode() == Status.Code.INVALID_ARGUMENT
                    && scope.idempotencyKey().isPresent()
                    && !resolve(scope, request.build()).stream()
                        .map(now -> now.asset().getId())
                        .toList()
                        .equals(ids);
            throw overtaken ? PrepareRequestChecks.overtaken() : e;
          }
        }
      }

      @Override
      public void close() {}
    };
  }

  /** Takes the leases that the caller has asked for with a header. */
  private void acquire(CallScope scope, List<String> ids, String holder) {
    var method = LeaseServiceGrpc.getAcquireLeasesMethod();
    Metadata headers = ClusterClient.passedOn(method, HEADERS.get());
    headers.discardAll(CallHeaders.LEASE_TTL);
    headers.discardAll(CallHeaders.SESSION);
    AcquireLeasesRequest request =
        AcquireLeasesRequest.newBuilder()
            .addAllAssetIds(ids)
            .setAcquiredBy(holder)
            .setTtlSeconds(scope.leaseTtl().orElse(Duration.ZERO).toSeconds())
            .setSessionId(scope.sessionId().orElse(""))
            .build();
    NodeSelector.Reply<AcquireLeasesResponse> reply =
        ClusterClient.await(cluster.call(method, request, headers));
    recordIndex(scope, reply);
    if (reply.headers().containsKey(CallHeaders.REPLAYED)) {
      scope.replayed();
    }
    Map<String, String> leases = new LinkedHashMap<>();
    reply.message().getLeasesList().forEach(lease -> leases.put(lease.getAssetId(), lease.getId()));
    catalog.addLeased(leases.keySet());
    scope.keeps(leases);
  }
}
