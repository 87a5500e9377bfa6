package dev.assetmanagerd.asset;

import com.google.common.util.concurrent.MoreExecutors;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.BuildInfo;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.api.v1.QueryAssetsResponse;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.build.BuildRequests;
import dev.assetmanagerd.build.BuildWaiter;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.host.prepare.LocalCallerCheck;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.BuildRequested;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RequestBuild;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.AssetPage;
import io.grpc.Context;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * QueryAssets: lists assets, and can have a missing image built.
 *
 * <p>If no asset matches, the node proposes a build. The registry checks again when it applies that
 * command. So of all calls that miss the same image at the same time, on any node, one starts the
 * build and the others join it. A waiting call uses no thread. If its client disconnects, it stops
 * waiting, and the build continues.
 */
public final class AssetQueries {
  private final RegistryAccess registry;
  private final BuildWaiter builds;
  private final FailPoints failPoints;
  private final Executor executor;

  /**
   * One query.
   *
   * @param query the query as requested; its page tokens belong to it
   */
  private record Request(
      CallScope scope, QueryAssetsRequest message, AssetQuery query, Deadline deadline) {
    /** The architecture of the caller's host; empty if that is not known. */
    String arch() {
      boolean local =
          message.getType() == AssetType.ASSET_TYPE_KERNEL
              && message.getArch().isEmpty()
              && LocalCallerCheck.contains(scope.caller());
      return AssetRequestChecks.arch(local ? Standings.forThisHost(message) : message);
    }

    /** With automatic builds, an image whose bytes are lost does not count: it is built again. */
    AssetQuery usable() {
      return message.getBuildOptions().getEnableAutoBuild()
              && query.status() == AssetStatus.ASSET_STATUS_UNSPECIFIED
          ? query.withStatus(AssetStatus.ASSET_STATUS_AVAILABLE)
          : query;
    }
  }

  /**
   * The result of a query.
   *
   * @param wanted the build to request; empty if no build is wanted or needed
   */
  private record Found(AssetPage page, Optional<RequestBuild> wanted) {}

  /**
   * @param executor continues calls after they have waited for a build; must not refuse tasks
   */
  public AssetQueries(
      RegistryAccess registry, BuildWaiter builds, FailPoints failPoints, Executor executor) {
    this.registry = registry;
    this.builds = builds;
    this.failPoints = failPoints;
    this.executor = executor;
  }

  public CompletableFuture<QueryAssetsResponse> query(CallScope scope, QueryAssetsRequest message) {
    // The caller's build timeout may be half an hour. That is too long to wait for a leader.
    Request request =
        new Request(
            scope, message, AssetRequestChecks.query(message), registry.deadlineAfterTransfer());
    if (!message.getChannel().isEmpty()) {
      return registry.read(
          scope,
          request.deadline(),
          view -> ofChannel(view, message.getChannel(), request.query()));
    }
    Optional<RequestBuild> wanted =
        BuildRequests.wanted(message, request.query(), scope.tenant(), builds.timeout());
    Context context = Context.current();
    return registry
        .read(
            scope,
            request.deadline(),
            view -> withRebuild(view, request, find(view, request, wanted), wanted))
        .thenCompose(found ->
            found.wanted().isPresent()
                ? build(request, found.wanted().get(), context)
                : CompletableFuture.completedFuture(response(found.page(), request.query(), null)));
  }

  /** Finds the target of a channel, if it passes the other filters. */
  private static QueryAssetsResponse ofChannel(
      RegistryView view, String channel, AssetQuery query) {
    Asset target = AssetReads.found(view, "channel", channel);
    return response(
        new AssetPage(query.matches(target) ? List.of(target) : List.of(), null), query, null);
  }

  /** Lists the matching assets. If there are none, checks whether the wanted build may start. */
  private Found find(RegistryView view, Request request, Optional<RequestBuild> wanted) {
    AssetPage page = view.results().page(request.usable(), request.arch());
    return new Found(
        page,
        page.assets().isEmpty() ? wanted.map(build -> buildable(view, build)) : Optional.empty());
  }

  /** If the image cannot be built again now, the VM still gets the one that exists. */
  private Found withRebuild(
      RegistryView view, Request request, Found found, Optional<RequestBuild> wanted) {
    if (found.page().assets().isEmpty()
        || wanted.isEmpty()
        || !AssetRequestChecks.forcesRebuild(request.message())) {
      return found;
    }
    Optional<String> refusal =
        request.scope().isScoped()
            ? Optional.of("a caller with a scope cannot start builds")
            : view.context()
                .imageNames()
                .whyProtected(found.page().assets().getFirst())
                .map(why -> why + "; an operator can run \"assetmanagerd image rebuild\"")
                .or(() -> builds.whyNoRebuild(view, wanted.get()));
    refusal.ifPresent(why -> request.scope().warn("force_rebuild is ignored: " + why));
    // The former image may have the suggested id.
    RequestBuild rebuild =
        wanted.get().toBuilder().setRebuild(true).clearSuggestedAssetId().build();
    return refusal.isPresent() ? found : new Found(found.page(), Optional.of(rebuild));
  }

  private RequestBuild buildable(RegistryView view, RequestBuild wanted) {
    if (!builds.enabled()) {
      throw ApiErrors.failedPrecondition(
          "build_options.enable_auto_build: no asset matches, and automatic builds are switched off"
              + " on this cluster (BUILDERD_ENABLED); build the image and upload it");
    }
    String id = wanted.getSuggestedAssetId();
    Optional<Asset> holder = id.isEmpty() ? Optional.empty() : view.asset(id);
    Optional<Build> before = view.builds().outline(wanted.getKey());
    if (before.isEmpty()
        && holder
            .filter(AssetQueries::isAvailable)
            .filter(asset -> AccessScope.isNamedBy(wanted.getSelectorMap(), asset.getLabelsMap()))
            .filter(asset -> !asset.getSourceImage().equals(wanted.getImage()))
            .isPresent()) {
      throw ApiErrors.alreadyExists(
          "build_options.suggested_asset_id: asset "
              + ApiErrors.quoted(id)
              + " exists, but was not built from the requested image; choose another id");
    }
    Optional<String> full = BuildWaiter.whyNoRoom(view, wanted);
    if (full.isPresent()) {
      throw ApiErrors.resourceExhausted(
          "build_options.enable_auto_build: " + full.get() + "; nothing was changed");
    }
    // An earlier result keeps its id, even if it was relabelled or has lost its bytes. So the new
    // result gets another.
    return holder.isPresent() ? wanted.toBuilder().clearSuggestedAssetId().build() : wanted;
  }

  private static boolean isAvailable(Asset asset) {
    return asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE;
  }

  private CompletableFuture<QueryAssetsResponse> build(
      Request request, RequestBuild wanted, Context context) {
    // Without the call's idempotency key: joining a build twice does no harm, and a repeated call
    // should get the build's current state, not a stored answer.
    Command.Builder command =
        request.scope().withOrigin(Command.newBuilder().setRequestBuild(wanted));
    return registry
        .propose(request.scope(), command, request.deadline())
        .thenCompose(outcome -> {
          failPoints.hit(FailPoint.BUILD_AFTER_WANT);
          return afterRequest(request, outcome.getBuildRequested(), context);
        });
  }

  private CompletableFuture<QueryAssetsResponse> afterRequest(
      Request request, BuildRequested requested, Context context) {
    long index = request.scope().writeIndex().orElse(0);
    if (!requested.getAssetId().isEmpty()) {
      return answer(request, index, null);
    }
    Build build = requested.getBuild();
    if (BuildWaiter.hasEnded(build)
        || !request.message().getBuildOptions().getWaitForCompletion()) {
      return answer(request, index, build);
    }
    return awaited(build.getKey(), index, timeout(request.message()), context)
        .thenComposeAsync(ended -> answer(request, index, ended), executor);
  }

  private CompletableFuture<Build> awaited(
      String key, long index, Duration timeout, Context context) {
    CompletableFuture<Build> waiting = builds.await(key, index, timeout);
    Context.CancellationListener gone = cancelled -> waiting.cancel(false);
    context.addListener(gone, MoreExecutors.directExecutor());
    return waiting.whenComplete((build, failure) -> context.removeListener(gone));
  }

  private CompletableFuture<QueryAssetsResponse> answer(
      Request request, long index, @Nullable Build build) {
    return registry
        .readApplied(index, view -> view.found(request.usable()))
        .thenApply(page -> response(page, request.query(), build));
  }

  private static Duration timeout(QueryAssetsRequest message) {
    int seconds = message.getBuildOptions().getBuildTimeoutSeconds();
    return seconds == 0 ? BuildRequests.DEFAULT_WAIT : Duration.ofSeconds(seconds);
  }

  private static QueryAssetsResponse response(
      AssetPage page, AssetQuery query, @Nullable Build build) {
    QueryAssetsResponse.Builder response =
        QueryAssetsResponse.newBuilder()
            .addAllAssets(page.assets())
            .setNextPageToken(AssetReads.token(page, query));
    if (build != null) {
      response.addTriggeredBuilds(info(build));
    }
    return response.build();
  }

  private static BuildInfo info(Build build) {
    BuildInfo.Builder info =
        BuildInfo.newBuilder()
            .setBuildId(build.getBuildId())
            .setDockerImage(build.getImage())
            .setAssetId(build.getAssetId());
    if (BuildWaiter.isRefused(build)) {
      return info.setStatus(BuildRequests.FAILED)
          .setErrorMessage(build.getError() + "; builderd will be asked again")
          .build();
    }
    if (!BuildWaiter.hasEnded(build)) {
      // Clients expect "building" for a build that was just triggered.
      return info.setStatus(BuildRequests.BUILDING).build();
    }
    boolean failed = build.getState() == Build.State.STATE_FAILED;
    return info.setStatus(BuildRequests.status(build))
        .setErrorMessage(failed ? build.getError() : "")
        .build();
  }
}
