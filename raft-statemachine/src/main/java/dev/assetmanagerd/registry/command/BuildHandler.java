package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.Build.State;
import dev.assetmanagerd.log.v1.BuildRequested;
import dev.assetmanagerd.log.v1.Origin;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.PullOrder;
import dev.assetmanagerd.log.v1.RequestBuild;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.BlobName;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.sql.Visibility;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.AssetStatusChecks;
import dev.assetmanagerd.registry.table.BuildRows;
import dev.assetmanagerd.registry.table.LabelRows;
import dev.assetmanagerd.registry.table.PullRows;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.registry.table.search.AssetListing;
import dev.assetmanagerd.registry.table.search.QueryResults;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Requests builds, and completes them when their asset is registered. */
record BuildHandler(Transaction tx) {
  /** How long a finished build is remembered. */
  static final long FINISHED_MILLIS = 7L * 24 * 3600 * 1000;

  static final RegistryFeature<BuildHandler> FEATURE =
      new RegistryFeature<>(
          BuildHandler::new,
          List.of(
              command(
                  RequestBuild.class,
                  FormatFeature.BASE,
                  AuditEventDefinition.id(RequestBuild::getSuggestedAssetId)
                      .onSuccess((command, outcome) ->
                          outcome.getBuildRequested().getCreated()
                              ? AuditEventDefinition.event(
                                  outcome.getBuildRequested().getBuild().getSuggestedAssetId())
                              : null),
                  BuildHandler::request)),
          List.of(
              TableDefinition.table(
                  FormatFeature.PULLS,
                  "pulls",
                  "SELECT key, pull_order FROM pulls ORDER BY key",
                  "TB",
                  "CREATE TABLE pulls (key TEXT NOT NULL PRIMARY KEY REFERENCES builds (key) ON DELETE CASCADE, pull_order BLOB NOT NULL) STRICT"),
              TableDefinition.table(
                  FormatFeature.PULLS,
                  "asset_metadata",
                  "SELECT asset_id, json FROM asset_metadata ORDER BY asset_id",
                  "TB",
                  "CREATE TABLE asset_metadata (asset_id TEXT NOT NULL PRIMARY KEY REFERENCES assets (id) ON DELETE CASCADE, json BLOB NOT NULL) STRICT")));

  /**
   * Creates a build, unless a matching asset or build exists. This is checked while the command is
   * applied, so concurrent requests share one build.
   */
  Outcome request(RequestBuild command) {
    Outcome malformed = malformed(command);
    if (malformed != null) {
      return malformed;
    }
    boolean pull = !command.getPull().isEmpty();
    boolean anew = pull || command.getRebuild();
    Optional<Asset> found =
        pull || command.getByOperator()
            ? Optional.empty()
            : findable(command)
                .filter(asset ->
                    !command.getRebuild() || tx.imageNames().whyProtected(asset).isPresent());
    if (found.isPresent()) {
      return requested(BuildRequested.newBuilder().setAssetId(found.get().getId()));
    }
    Optional<Build> before = tx.builds().find(command.getKey());
    if (before.isPresent()
        && (anew
            ? before.get().getStateValue() < State.STATE_COMPLETED_VALUE
            : isAnswer(before.get()))) {
      if (command.getByOperator()) {
        tx.imageNames()
            .beginBuild(
                before.get(), tx.wallSeconds()); // its result is wanted, whatever was decided since
      }
      return requested(BuildRequested.newBuilder().setBuild(before.get()));
    }
    before.ifPresent(build -> tx.builds().delete(build.getKey()));
    Build wanted = wanted(command, before);
    tx.builds().insert(wanted, command.getType());
    tx.imageNames().beginBuild(wanted, tx.wallSeconds());
    if (pull) {
      Origin.Builder origin =
          Origin.newBuilder().setCaller(tx.caller()).setMethod("ImageService/PullAsset");
      tx.scope().ifPresent(scope -> origin.setScope(scope.message()));
      PullRows.addOrder(
          tx.sql,
          command.getKey(),
          PullOrder.newBuilder().setRequest(command.getPull()).setOrigin(origin).build());
    }
    long finishedUntil = tx.clockMillis() - FINISHED_MILLIS;
    tx.builds().prune(finishedUntil, 2);
    return requested(BuildRequested.newBuilder().setBuild(wanted).setCreated(true));
  }

  /** Completes the unfinished builds that this AVAILABLE asset is the result of. */
  void completeBy(Asset asset) {
    for (Build build : tx.builds().thatMade(asset)) {
      if (tx.has(FormatFeature.DISTINCT_BUILD_RESULTS) && BuildRows.contradicts(build, asset)) {
        continue;
      }
      if (tx.has(FormatFeature.SCOPES) && isForOthers(build, asset)) {
        continue;
      }
      if (!asset.getId().equals(build.getSuggestedAssetId())
          && !BuildRows.hasIdOf(build, asset)
          && !tx.imageNames().offers(build.getImage(), asset)) {
        continue; // the query of the build would not get it
      }
      tx.builds().update(completed(build.toBuilder(), asset.getId()));
      tx.counters().buildMoved(Build.State.STATE_COMPLETED);
    }
  }

  /** Whether the asset is of a scope that the query of the build does not name. */
  boolean isForOthers(Build outline, Asset asset) {
    return asset.containsLabels(AccessScope.MARK)
        && !BuildRows.isPull(outline)
        && !AccessScope.isNamedBy(
            tx.builds().find(outline.getKey()).orElseThrow().getSelectorMap(),
            asset.getLabelsMap());
  }

  /** The final state of a build whose asset exists. */
  Build completed(Build.Builder build, String assetId) {
    return build
        .setState(State.STATE_COMPLETED)
        .setAssetId(assetId)
        .clearError()
        .clearNotBeforeMillis()
        .clearFailures()
        .setSinceMillis(tx.clockMillis())
        .setChangedAt(tx.wallSeconds())
        .build();
  }

  private static @Nullable Outcome malformed(RequestBuild command) {
    if (!BlobName.isChecksum(command.getKey())) {
      return Rejections.invalid(
          "key", "\"" + command.getKey() + "\" is not a SHA-256 in lower-case hex");
    }
    if (command.getImage().isEmpty()) {
      return Rejections.invalid("image", "the build has no image");
    }
    if (command.getSuggestedAssetId().isEmpty()) {
      return Rejections.invalid("suggested_asset_id", "the build suggests no id for its result");
    }
    if (command.getType() != AssetType.ASSET_TYPE_UNSPECIFIED
        && command.getType() != AssetType.ASSET_TYPE_ROOTFS) {
      return Rejections.invalid("type", command.getType() + " is not a type that builds produce");
    }
    Map<String, String> selector = command.getSelectorMap();
    if (!command.getPull().isEmpty() && !selector.isEmpty()) {
      return Rejections.invalid("selector", "a pull has none");
    }
    if (command.getPull().isEmpty()
        && !command.getImage().equals(selector.get(BuildRows.IMAGE_LABEL))) {
      return Rejections.invalid(
          "selector", "its " + BuildRows.IMAGE_LABEL + " is not the image of the build");
    }
    if (selector.size() > AssetListing.LABELS_MAX) {
      return Rejections.invalid(
          "selector", selector.size() + " are more labels than a query may have");
    }
    if (command.getTimeoutMillis() <= 0) {
      return Rejections.invalid("timeout_millis", command.getTimeoutMillis() + " is not 1 or more");
    }
    return null;
  }

  /** The first asset that matches the query of the command. */
  private Optional<Asset> findable(RequestBuild command) {
    AssetQuery query = AssetQuery.available(command.getType()).labelled(command.getSelectorMap());
    return (tx.has(FormatFeature.SCOPES)
            ? new QueryResults(tx, Visibility.ALL).page(query, "")
            : new AssetListing(tx.sql).page(query))
        .assets().stream().findFirst();
  }

  /**
   * Whether a new request gets this existing build instead of a new one. That is so if the build is
   * unfinished, has failed and may not be retried yet, or has produced an asset that is still
   * available and unchanged. In the last case the request's query does not match the asset, but
   * building again would not help.
   */
  private boolean isAnswer(Build build) {
    return switch (build.getState()) {
      case STATE_FAILED -> tx.clockMillis() < build.getNotBeforeMillis();
      case STATE_COMPLETED ->
          AssetStatusChecks.isAvailable(tx.sql, build.getAssetId())
              && tx.imageNames()
                  .offers(
                      build.getImage(),
                      AssetRows.withoutLabels(tx.sql, build.getAssetId()).orElseThrow())
              && (!tx.has(FormatFeature.REBUILD_AFTER_RELABEL) || isAsBuilt(build));
      default -> true;
    };
  }

  /** Whether the build's asset is unchanged: not relabelled, and not replaced under the same id. */
  private boolean isAsBuilt(Build build) {
    return LabelRows.revision(tx, build.getAssetId()) == 0
        && AssetRows.find(tx.sql, build.getAssetId()).orElseThrow().getCreatedAt()
            <= build.getChangedAt();
  }

  /**
   * Creates a build in the WANTED state. It inherits the previous build's attempt number, by which
   * builderd identifies attempts, and its count of consecutive failures. If builderd may be working
   * on the previous build's request, it is in the STARTING state instead, and repeats that request.
   */
  private Build wanted(RequestBuild command, Optional<Build> before) {
    Optional<Build> unanswered =
        before
            .filter(
                build -> build.getState() == State.STATE_FAILED && BuildRows.isUnanswered(build))
            .filter(build -> tx.asset(build.getSuggestedAssetId()).isEmpty());
    String suggested =
        unanswered.map(Build::getSuggestedAssetId).orElse(command.getSuggestedAssetId());
    return Build.newBuilder()
        .setKey(command.getKey())
        .setImage(command.getImage())
        .putAllBuildLabels(command.getBuildLabelsMap())
        .putAllSelector(command.getSelectorMap())
        .setSuggestedAssetId(resultId(command, suggested))
        .setState(unanswered.isPresent() ? State.STATE_STARTING : State.STATE_WANTED)
        .setCurrentStep(unanswered.isPresent() ? BuildRows.UNANSWERED : "")
        .setAttempt(before.map(Build::getAttempt).orElse(0))
        .setFailures(before.map(Build::getFailures).orElse(0))
        .setRequestedAt(tx.wallSeconds())
        .setChangedAt(tx.wallSeconds())
        .setDeadlineMillis(tx.after(command.getTimeoutMillis()))
        .setSinceMillis(tx.clockMillis())
        .build();
  }

  /**
   * Chooses the id of the build's asset. Replaces a suggested id that another build uses, because
   * the first result would otherwise complete both builds.
   */
  private String resultId(RequestBuild command, String suggested) {
    return tx.has(FormatFeature.DISTINCT_BUILD_RESULTS)
            && command.getPull().isEmpty()
            && tx.builds().isSuggested(suggested)
        ? "build-" + command.getKey().substring(0, 24) + "-" + tx.clockMillis()
        : suggested;
  }

  private static Outcome requested(BuildRequested.Builder requested) {
    return Outcome.newBuilder().setBuildRequested(requested).build();
  }
}
