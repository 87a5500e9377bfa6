package dev.assetmanagerd.agent;

import com.google.protobuf.Message;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.agent.AgentCallTable.Call;
import dev.assetmanagerd.agent.catalog.ClusterAssetResolver;
import dev.assetmanagerd.agent.catalog.HostVmConfinement;
import dev.assetmanagerd.agent.catalog.NewestAssets;
import dev.assetmanagerd.agent.catalog.OfflineAnswers;
import dev.assetmanagerd.agent.catalog.ReadResponseCache;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.cluster.NodeSelector.Reply;
import dev.assetmanagerd.agent.cluster.UploadForwarding;
import dev.assetmanagerd.agent.lease.HostLeases;
import dev.assetmanagerd.agent.save.AcceptedSaveCalls;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.vm.HostVmCalls;
import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.AcquireAssetResponse;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.GetAssetResponse;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsResponse;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.api.v1.QueryAssetsResponse;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.api.v1.ReleaseAssetResponse;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.CallInterceptor;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.connect.ClientDisconnects;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.prepare.AssetPreparer;
import dev.assetmanagerd.lease.v1.AcquireLeasesRequest;
import dev.assetmanagerd.lease.v1.LeaseServiceGrpc;
import dev.assetmanagerd.lease.v1.ReleaseHolderRequest;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.model.ChannelRules;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.set.v1.ListPendingSnapshotsResponse;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.settings.AgentSettings;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCallHandler;
import io.grpc.ServerServiceDefinition;
import io.grpc.stub.ServerCalls;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The services that an agent shows its callers: all that a node has for clients. It prepares, saves
 * and fetches on its own host, and forwards all other calls to a node.
 */
final class AgentApi {
  private static final int WAITING_THREADS = 2048;
  private static final int WAITING_THREADS_PER_VM = 256;

  private final AgentCallTable calls;
  private final ClusterAssetResolver assets;
  private final ClusterClient cluster;
  private final OfflineAnswers offline;
  private final NewestAssets newest;
  private final HostVmConfinement secrets;
  private final HostLeases leases;
  private final AssetPreparer preparation;
  private final AssetFiles files;
  private final SaveJournal journal;
  private final AcceptedSaveCalls saves;
  private final HostVmCalls vms;
  private final Duration fetchTimeout;

  /** Runs the calls that wait for bytes; may refuse them. */
  private final Executor waiting;

  /** Limits how many threads of {@link #waiting} one VM can occupy. */
  private final VmCallShares waitingPerVm;

  AgentApi(
      AgentSettings settings,
      HostAgent.Resources with,
      AgentAssetComponents assets,
      AgentVmComponents vms) {
    this.assets = assets.lookup;
    this.cluster = assets.cluster;
    this.calls = new AgentCallTable(cluster, () -> assets.lookup.recent().clear());
    this.offline = assets.offline;
    this.files = assets.files;
    this.newest = assets.newest;
    this.secrets = assets.secrets;
    this.preparation = vms.preparation;
    this.journal = vms.journal;
    this.saves = vms.acceptedSaves;
    this.vms = vms.service;
    this.leases =
        new HostLeases(
            assets.lookup,
            assets.leaseQueue,
            settings.offlineLeases(),
            with.threads(Threads.pool("agent-lease-files", 1)),
            with.clock());
    this.fetchTimeout = settings.prepare().fetchTimeout();
    this.waiting = with.threads(Threads.unqueued("asset-prepare-%d", WAITING_THREADS));
    this.waitingPerVm = new VmCallShares(waiting, WAITING_THREADS_PER_VM);
  }

  /** Each call must pass a {@link CallInterceptor} first. */
  List<ServerServiceDefinition> services() {
    calls.serve(AssetManagerServiceGrpc.getPrepareAssetsMethod(), prepareHandler());
    calls.serve(AssetManagerServiceGrpc.getUploadAssetMethod(), new UploadForwarding(cluster));
    calls.answer(AssetManagerServiceGrpc.getQueryAssetsMethod(), this::query);
    calls.answer(AssetManagerServiceGrpc.getGetAssetMethod(), this::get);
    calls.answer(AssetManagerServiceGrpc.getAcquireAssetMethod(), this::acquire);
    calls.answer(AssetManagerServiceGrpc.getReleaseAssetMethod(), this::release);
    calls.answer(LeaseServiceGrpc.getAcquireLeasesMethod(), this::acquireLeases);
    calls.answer(LeaseServiceGrpc.getReleaseHolderMethod(), this::releaseHolder);
    calls.answer(SetServiceGrpc.getListPendingSnapshotsMethod(), _ -> ownAnswer(pendingSaves()));
    serve(
        SetServiceGrpc.getDiscardSnapshotMethod(),
        blocking("id", (request, _) -> saves.discard(request)));
    serve(VmServiceGrpc.getCreateVmMethod(), inTime(vms::create));
    serve(VmServiceGrpc.getPrepareVmMethod(), inTime(vms.prepares::prepare));
    serve(VmServiceGrpc.getSaveVmMethod(), blocking("name", vms.saves::save));
    serve(VmServiceGrpc.getSaveRunningVmMethod(), blocking("name", vms.saves::saveRunning));
    serve(VmServiceGrpc.getAwaitVmMethod(), inTime((request, _) -> vms.waits.await(request)));
    serve(VmServiceGrpc.getReleaseVmMethod(), blocking("name", vms::release));
    serve(VmServiceGrpc.getDeleteVmMethod(), blocking("name", vms::delete));
    return calls.forwardTheRest();
  }

  /** For calls that end when their client disconnects. */
  private <Q, S> void serve(MethodDescriptor<Q, S> method, ServerCallHandler<Q, S> handler) {
    calls.serve(method, ClientDisconnects.cancelling(handler));
  }

  private ServerCallHandler<PrepareAssetsRequest, PrepareAssetsResponse> prepareHandler() {
    ServerCallHandler<PrepareAssetsRequest, PrepareAssetsResponse> prepare =
        ServerCalls.asyncUnaryCall((request, response) ->
            preparation.serve(
                request, response, waitingPerVm.of("target_path", request), cluster.timer()));
    return (call, headers) ->
        Contexts.interceptCall(
            Context.current().withValue(ClusterAssetResolver.HEADERS, headers),
            call,
            headers,
            prepare);
  }

  private interface Blocking<Q, S> {
    S answer(Q request, Metadata headers) throws IOException;
  }

  private <Q extends Message, S> ServerCallHandler<Q, S> blocking(
      String field, Blocking<Q, S> method) {

    return (call, headers) ->
        ServerCalls.<Q, S>asyncUnaryCall((request, response) ->
                UnaryResponses.answerOn(
                    waitingPerVm.of(field, request),
                    field,
                    response,
                    () -> method.answer(request, headers)))
            .startCall(call, headers);
  }

  /** For calls that may wait for bytes longer than their caller does. */
  private <Q extends Message, S> ServerCallHandler<Q, S> inTime(Blocking<Q, S> method) {
    return (call, headers) ->
        ServerCalls.<Q, S>asyncUnaryCall((request, response) ->
                UnaryResponses.answerInTime(
                    waitingPerVm.of("name", request),
                    cluster.timer(),
                    "name",
                    false,
                    response,
                    () -> method.answer(request, headers)))
            .startCall(call, headers);
  }

  private static <S> CompletableFuture<Reply<S>> ownAnswer(S message) {
    return CompletableFuture.completedFuture(new Reply<>(message, new Metadata(), ""));
  }

  private Predicate<Asset> visibleToCaller() {
    Caller caller = Caller.current();
    return asset -> !secrets.hides(caller, asset);
  }

  private CompletableFuture<Reply<QueryAssetsResponse>> query(
      Call<QueryAssetsRequest, QueryAssetsResponse> call) {
    CallScope scope = CallScope.current();
    Predicate<Asset> visible = visibleToCaller();
    QueryAssetsRequest asked = Standings.forThisHost(call.request());
    AssetQuery query = AssetRequestChecks.query(asked);
    String arch = AssetRequestChecks.arch(asked);
    if (AssetRequestChecks.forcesRebuild(asked)) {
      // The next VM of this host should get the new image, too.
      return offline.unlessAway(
          scope,
          () -> {
            var reply = calls.forward(call);
            var _ = reply.thenRun(assets.recent()::clear);
            return reply;
          },
          () -> offline.query(asked.getChannel(), query, arch, visible));
    }
    Supplier<CompletableFuture<Reply<QueryAssetsResponse>>> online =
        () ->
            scope.hasDefaultConsistency()
                ? cluster.readAtLeader(call.method(), asked, call.passedOn())
                : cluster.call(call.method(), asked, call.passedOn());
    return offline.either(
        scope,
        () -> assets.recent().orAsk(scope, () -> question(asked, query), online),
        () -> offline.query(asked.getChannel(), query, arch, visible),
        answer ->
            asked.getChannel().isEmpty()
                && offline.isOutdated(query, arch, answer.getAssets(0), newest));
  }

  private CompletableFuture<Reply<GetAssetResponse>> get(
      Call<GetAssetRequest, GetAssetResponse> call) {
    CallScope scope = CallScope.current();
    Predicate<Asset> visible = visibleToCaller();
    String id = FieldChecks.idOrChannel("id", call.request().getId());
    return call.request().getEnsureLocal()
        ? ensureLocal(scope, id)
        : offline.either(
            scope,
            () -> calls.forward(call),
            () -> GetAssetResponse.newBuilder().setAsset(offline.asset(id, visible)).build());
  }

  private ListPendingSnapshotsResponse pendingSaves() {
    return secrets.hidesFrom(Caller.current())
        ? ListPendingSnapshotsResponse.getDefaultInstance()
        : saves.list();
  }

  private CompletableFuture<Reply<AcquireAssetResponse>> acquire(
      Call<AcquireAssetRequest, AcquireAssetResponse> call) {
    CallScope scope = CallScope.current();
    Predicate<Asset> visible = visibleToCaller();
    AcquireAssetRequest asked = call.request();
    var pending = journal.pending(asked.getAssetId());
    return secrets.hidesFrom(Caller.current()) || pending.isEmpty()
        ? leases.acquire(scope, asked, call.headers(), visible)
        : saves
            .awaitDurable(scope, pending.get())
            .thenComposeAsync(
                durable -> leases.acquire(scope, asked, call.headers(), visible),
                Context.current().fixedContextExecutor(waiting));
  }

  private CompletableFuture<Reply<ReleaseAssetResponse>> release(
      Call<ReleaseAssetRequest, ReleaseAssetResponse> call) {
    return saves.release(lease -> lease.getLeaseId().equals(call.request().getLeaseId()))
        ? ownAnswer(ReleaseAssetResponse.getDefaultInstance())
        : leases.release(CallScope.current(), call.request(), call.headers());
  }

  private <S> CompletableFuture<Reply<S>> releaseHolder(Call<ReleaseHolderRequest, S> call) {
    String holder = call.request().getAcquiredBy();
    saves.release(lease -> lease.getAcquiredBy().equals(holder));
    leases.releasePending(holder);
    return calls.forward(call);
  }

  private <S> CompletableFuture<Reply<S>> acquireLeases(Call<AcquireLeasesRequest, S> call) {
    assets
        .catalog()
        .addLeased(
            call.request().getAssetIdsList().stream()
                .flatMap(id -> assets.catalog().find(id).stream())
                .map(known -> known.getAsset().getId())
                .toList());
    return calls.forward(call);
  }

  /**
   * With automatic builds, a query finds only available assets. Its repetition must start no build,
   * and must name the caller, who may see less than this agent.
   */
  private ReadResponseCache.Question<QueryAssetsResponse> question(
      QueryAssetsRequest asked, AssetQuery query) {
    QueryAssetsRequest.Builder plain = asked.toBuilder().clearBuildOptions();
    if (asked.getBuildOptions().getEnableAutoBuild()
        && asked.getStatus() == AssetStatus.ASSET_STATUS_UNSPECIFIED) {
      plain.setStatus(AssetStatus.ASSET_STATUS_AVAILABLE);
    }
    QueryAssetsRequest request = plain.build();
    Metadata asCaller = new Metadata();
    Caller.passOn(asCaller);
    return new ReadResponseCache.Question<>(
        request,
        () -> cluster.call(AssetManagerServiceGrpc.getQueryAssetsMethod(), request, asCaller),
        answer ->
            answer.getAssetsCount() > 0
                && answer.getTriggeredBuildsCount() == 0
                && answer.getNextPageToken().isEmpty(),
        (change, answer) ->
            change.getId().equals(asked.getChannel())
                || ChannelRules.choosingFor(query, AssetRequestChecks.arch(asked))
                    .contains(change.getId())
                || query.matches(change.getAsset())
                || answer.getAssetsList().stream()
                    .anyMatch(asset -> asset.getId().equals(change.getId())));
  }

  private CompletableFuture<Reply<GetAssetResponse>> ensureLocal(CallScope scope, String id) {
    try {
      return UnaryResponses.inTime(
          CompletableFuture.supplyAsync(
              () -> fetched(scope, id), Context.current().fixedContextExecutor(waiting)),
          cluster.timer(),
          "ensure_local");
    } catch (RejectedExecutionException e) {
      throw ApiErrors.resourceExhausted(
          "ensure_local: too many calls are waiting for downloads on this host; nothing was changed");
    }
  }

  private Reply<GetAssetResponse> fetched(CallScope scope, String id) {
    Asset asset =
        secrets
            .permitted(Caller.current(), List.of(id), assets.resolve(scope, List.of(id)))
            .getFirst()
            .asset();
    scope.doing("the bytes of the asset are being fetched to this host");
    try (LocalBlob file = files.hold(asset, Deadlines.left(Deadlines.ofCallOr(fetchTimeout)))) {
      return new Reply<>(
          GetAssetResponse.newBuilder()
              .setAsset(asset)
              .setLocalPath(file.path().toString())
              .build(),
          new Metadata(),
          "");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
