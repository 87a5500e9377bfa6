package dev.assetmanagerd.registry.command;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.label.v1.Edit;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.MoveChannel;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.RollBackChannel;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.BuildRows;
import dev.assetmanagerd.registry.table.ChannelRows;
import dev.assetmanagerd.registry.table.FormerIds;
import dev.assetmanagerd.registry.table.PullRows;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.blob.DeletedAssetRows.Deletion;
import dev.assetmanagerd.registry.table.vm.ScopeVisibility;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Keeps the commands of a caller within its scope. Labels and channels can change after a node has
 * looked at them, so this decides. A kind of command that is not listed here is refused.
 */
public record ScopeRules(Transaction tx, AccessScope scope) {
  private static final int PURGED_MAX = 100;

  /** Empty if the command has no scope, or stays within it. */
  public static Optional<Outcome> refusal(Command command, Transaction tx) {
    return tx.scope().flatMap(scope -> new ScopeRules(tx, scope).check(command));
  }

  private Optional<Outcome> check(Command command) {
    return switch (command.getKindCase()) {
      case REGISTER_ASSET -> register(command.getRegisterAsset());
      case REGISTER_SET -> registerSet(command.getRegisterSet());
      case MOVE_CHANNEL -> move(command.getMoveChannel());
      case ROLL_BACK_CHANNEL -> rollBack(command.getRollBackChannel());
      case DELETE_CHANNEL -> channel("name", command.getDeleteChannel().getName());
      // The caller could upload the asset again to the same effect.
      case RELEASE_IMAGE ->
          unless(command.getReleaseImage().getPulled(), "", "releasing an image")
              .or(() ->
                  asset(
                      "asset_id",
                      command.getReleaseImage().getAssetId(),
                      asset -> scope.covers(asset) && scope.isMarked(asset.getLabelsMap())));
      case CHANGE_LABELS -> first(command.getChangeLabels().getEditsList(), this::relabel);
      case ADD_SIGNATURE -> asset("asset_id", command.getAddSignature().getAssetId(), this::covers);
      case REMOVE_SIGNATURES ->
          asset("asset_id", command.getRemoveSignatures().getAssetId(), this::owns);
      case MARK_DELETING ->
          first(
              command.getMarkDeleting().getAssetIdsList(),
              id -> delete(id, command.getMarkDeleting()));
      case PURGE_DELETED -> purge("asset_id", command.getPurgeDeleted().getAssetId());
      // What these lead to is checked when it is registered.
      case REQUEST_BUILD -> unless(!command.getRequestBuild().getPull().isEmpty(), "", "a build");
      case OPEN_UPLOAD, RESERVE_QUOTA -> Optional.empty();
      // The node has checked the upload's labels, which never change.
      case CLOSE_UPLOAD -> Optional.empty();
      default -> outside("", "this kind of change");
    };
  }

  private Optional<Outcome> register(RegisterAsset command) {
    Asset wanted = command.getAsset();
    String id = wanted.getId();
    String channel = command.getBuilt().getChannel();
    return creates(wanted)
        .or(() -> channel.isEmpty() ? Optional.empty() : channel("channel", channel))
        .or(() -> asset("id", id, this::covers))
        // Whoever still uses the id of a deleted asset would get this caller's bytes.
        .or(() ->
            tx.asset(id).isPresent()
                ? Optional.empty()
                : deletions(id, tx.deleted().deletion(id, 0).stream().toList(), this::covers))
        .or(() -> unless(!new FormerIds(tx).wasOutside(scope, id), "id", deleted(id)))
        .or(() ->
            unless(
                tx.builds().thatMade(wanted).stream().allMatch(build -> answers(wanted, build)),
                "id",
                "the build that expects this id or build id"));
  }

  private Optional<Outcome> creates(Asset wanted) {
    return unless(
            scope.isIn(wanted.getLabelsMap()) && scope.isMarked(wanted.getLabelsMap()),
            "labels",
            "an asset with these labels")
        .or(() ->
            unless(
                scope.allows(wanted.getType()),
                "type",
                "the type " + AccessScope.nameOf(wanted.getType())));
  }

  /** Whether the asset may complete a build: as its own pull, or as what its query would find. */
  private boolean answers(Asset asset, Build outline) {
    if (BuildRows.isPull(outline)) {
      return PullRows.order(tx.sql, outline.getKey(), tx.formatLevel())
          .filter(order -> order.getOrigin().getScope().equals(scope.message()))
          .isPresent();
    }
    // The same image alone leaves the build running.
    if (new BuildHandler(tx).isForOthers(outline, asset)) {
      return !asset.getId().equals(outline.getSuggestedAssetId())
          && !BuildRows.hasIdOf(outline, asset);
    }
    Build build = tx.builds().find(outline.getKey()).orElseThrow();
    return asset.getLabelsMap().entrySet().containsAll(build.getSelectorMap().entrySet());
  }

  private Optional<Outcome> registerSet(RegisterSet command) {
    return unless(
            !command.hasSnapshot() && !command.hasHead() && !command.hasLease(), "", "a snapshot")
        .or(() -> register(command.getSet()))
        .or(() ->
            first(
                SetHandler.withAllLabels(command).getFilesList(), file -> creates(file.getAsset())))
        .or(() ->
            first(
                command.getMembersList(),
                member -> asset("manifest", member.getAssetId(), _ -> true)));
  }

  private Optional<Outcome> move(MoveChannel command) {
    String target = command.getAssetId();
    return channel("name", command.getName())
        .or(() ->
            unless(fits(tx.channels().resolve(target), this::isTarget), "asset_id", named(target)));
  }

  private Optional<Outcome> rollBack(RollBackChannel command) {
    return channel("name", command.getName())
        .or(() ->
            tx.channels()
                .find(command.getName())
                .flatMap(channel -> tx.channels().rollbackTarget(channel, command.getToRevision()))
                .flatMap(move -> asset("to_revision", move.getAssetId(), this::isTarget)));
  }

  /** A node checks the members of a new set, but only this command checks a channel's target. */
  private boolean isTarget(Asset asset) {
    return !new ScopeVisibility(tx, scope).dependsOnItsSets(asset);
  }

  private boolean covers(Asset asset) {
    return scope.covers(asset)
        && !(tx.has(FormatFeature.SHARED_BUILDS) && scope.isOnlyFirstUserOf(asset));
  }

  private boolean owns(Asset asset) {
    return scope.owns(asset) && covers(asset);
  }

  /** A file changes only with its set, because its labels may be those of the set's former team. */
  private boolean mayChange(Asset asset) {
    return owns(asset) && !SetRows.isFile(asset);
  }

  private Optional<Outcome> relabel(Edit edit) {
    return asset("edits", edit.getAssetId(), this::mayChange)
        .or(() -> scope.conflict(edit.getSetMap()).flatMap(label -> outside("edits", label)))
        // The labels of an asset without the mark decide the queries and retention of others.
        .or(() ->
            unless(
                tx.asset(edit.getAssetId())
                    .map(Asset::getLabelsMap)
                    .map(scope::isMarked)
                    .orElse(true),
                "edits",
                "labelling an asset that this scope has not created"))
        .or(() ->
            unless(
                !edit.containsSet(AccessScope.MARK) || scope.isMarked(edit.getSetMap()),
                "edits",
                "changing the label " + AccessScope.MARK))
        .or(() ->
            first(
                edit.getRemoveList(),
                key ->
                    unless(
                        !scope.labels().containsKey(key) && !key.equals(AccessScope.MARK),
                        "edits",
                        "removing the label " + key)))
        // The edit extends to the files that only this set has.
        .or(() ->
            first(
                tx.asset(edit.getAssetId()).map(tx.sets()::files).orElse(List.of()),
                file ->
                    unless(
                        scope.owns(file) || tx.sets().holders(file.getId(), 2).size() > 1,
                        "edits",
                        "a file of the set \"" + edit.getAssetId() + '"')));
  }

  private Optional<Outcome> delete(String id, MarkDeleting command) {
    return asset("id", id, this::mayChange)
        .or(() -> command.getPurgeDeleted() ? purge("now", id) : Optional.empty())
        .or(() -> unless(!isHeldByOthers(id), "id", "what keeps " + named(id)));
  }

  private Optional<Outcome> purge(String field, String id) {
    List<Deletion> purged = tx.deleted().ofId(id, PURGED_MAX + 1);
    return unless(!id.isEmpty(), "all", "purging all deleted assets")
        .or(() -> deletions(id, purged, this::mayChange))
        .or(() ->
            unless(
                purged.size() <= PURGED_MAX,
                field,
                "purging more than " + PURGED_MAX + " deleted assets with one id"));
  }

  /** Whether the command's own refusal would name a set or a channel of another scope. */
  private boolean isHeldByOthers(String id) {
    ScopeVisibility visibility = new ScopeVisibility(tx, scope);
    return tx.sets().holders(id, 1).stream().anyMatch(visibility::hides)
        || tx.channels().holders(id).stream()
            .filter(holder -> holder.role() != ChannelRows.Role.EARLIER)
            .flatMap(holder -> tx.channels().find(holder.channel()).stream())
            .anyMatch(channel -> !visibility.reads(channel));
  }

  private Optional<Outcome> deletions(String id, List<Deletion> all, Predicate<Asset> allowed) {
    return unless(
        all.stream()
            .map(Deletion::record)
            .allMatch(record -> !record.hasSnapshot() && allowed.test(record.getAsset())),
        "id",
        deleted(id));
  }

  private static String deleted(String id) {
    return "the deleted asset \"" + id + '"';
  }

  private Optional<Outcome> channel(String field, String name) {
    return unless(scope.moves(name), field, "the channel \"" + name + '"');
  }

  private Optional<Outcome> asset(String field, String id, Predicate<Asset> allowed) {
    return unless(fits(id, allowed), field, named(id));
  }

  /** A missing asset is left to the command's own rules. */
  private boolean fits(String id, Predicate<Asset> allowed) {
    return tx.asset(id).stream().allMatch(allowed.and(new ScopeVisibility(tx, scope)::mayRead));
  }

  private static String named(String reference) {
    return "the asset \"" + reference + '"';
  }

  private Optional<Outcome> unless(boolean allowed, String field, String what) {
    return allowed ? Optional.empty() : outside(field, what);
  }

  private Optional<Outcome> outside(String field, String what) {
    return Optional.of(Rejections.rejected(Rule.RULE_OUTSIDE_SCOPE, field, scope.excludes(what)));
  }

  private static <T> Optional<Outcome> first(List<T> items, Function<T, Optional<Outcome>> check) {
    return items.stream().map(check).flatMap(Optional::stream).findFirst();
  }
}
