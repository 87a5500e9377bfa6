package dev.assetmanagerd.registry.command;

import com.google.common.collect.Lists;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.channel.v1.Note;
import dev.assetmanagerd.imagename.v1.ImageMove;
import dev.assetmanagerd.imagename.v1.ImageMove.Cause;
import dev.assetmanagerd.imagename.v1.ImageName;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.MoveChannel;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.Visibility;
import dev.assetmanagerd.registry.table.ImageNameRows;
import dev.assetmanagerd.registry.table.search.QueryResults;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Changes the standings of assets, and records what that means for their image names. All assets
 * here have their labels. Below the format level of image names, nothing changes.
 */
record StandingChanges(Transaction tx) {
  /** Agents learn of further outdated assets when they next begin a watch. */
  private static final int ANNOUNCED_MAX = 16;

  private static final Note NO_NOTE = Note.getDefaultInstance();

  /** Adds an asset that is imported or undeleted. */
  void add(Asset asset, Standing standing, Cause cause) {
    tx.standings().put(asset, standing);
    recordName(Standings.imageName(asset), cause);
  }

  /**
   * Adds an asset that a caller or a build has registered.
   *
   * @param keepsDate whether it is a kernel that the cluster had before, and that must displace
   *     none
   */
  void arrive(Asset asset, RegisterAsset command, boolean keepsDate) {
    if (!command.hasArrival() || !Standings.isRanked(asset.getType())) {
      add(asset, Standings.initial(asset), Cause.CAUSE_UPLOAD);
      return;
    }
    Standing.Builder standing = Standings.initial(asset).toBuilder();
    if (asset.getType() == AssetType.ASSET_TYPE_KERNEL) {
      standing.setArch(command.getArrival().getArch());
    }
    if (Standings.isKernelOfBuilderd(asset)) {
      standing.setRank(tx.standings().lowestOfKernels());
    } else if (!keepsDate) {
      standing.setRank(topRank(asset));
    }
    String name = Standings.imageName(asset);
    Optional<ImageNameRows.Requested> build =
        name.isEmpty() ? Optional.empty() : tx.imageNames().endBuild(name, asset.getId());
    boolean warms =
        command.getBuilt().getWarmMove().getWarmMillis() > 0
            && (!name.isEmpty()
                || (asset.getType() == AssetType.ASSET_TYPE_KERNEL
                    && !command.getBuilt().getChannel().isEmpty()));
    build.ifPresent(request -> rankAsRequested(asset, request, standing));
    if (warms) {
      standing.setHold(Standing.Hold.HOLD_NOT_RELEASED);
    }
    tx.standings().put(asset, standing);
    if (warms && !name.isEmpty()) {
      awaitHosts(asset, command.getBuilt().getWarmMove(), NO_NOTE);
    } else if (build.isPresent()) { // it does not replace a release that waits
      recordName(name, Cause.CAUSE_UPLOAD);
    } else {
      recordRelease(asset, move(Cause.CAUSE_UPLOAD, byCaller(NO_NOTE)));
    }
  }

  /**
   * Ranks a build's result by its request, so that it undoes nothing that was decided later. If its
   * query would find nothing else, it stays on top.
   */
  private void rankAsRequested(
      Asset asset, ImageNameRows.Requested request, Standing.Builder result) {
    Map<String, String> selector =
        tx.builds()
            .find(request.key())
            .map(Build::getSelectorMap)
            .orElse(Map.of(Standings.IMAGE_LABEL, Standings.imageName(asset)));
    // Held for now, or the query would find the result itself.
    tx.standings().put(asset, result.clone().setHold(Standing.Hold.HOLD_NOT_RELEASED));
    AssetQuery query = AssetQuery.available(AssetType.ASSET_TYPE_ROOTFS).labelled(selector);
    for (Asset first : new QueryResults(tx, Visibility.ALL).page(query, "").assets()) {
      result.setRank(request.rank());
      if (tx.standings().of(first).getRank() >= request.rank()) {
        result.setHold(Standing.Hold.HOLD_NOT_RELEASED);
      }
    }
  }

  /** Handles an asset that is registered again. Returns whether its name has changed. */
  boolean arriveAgain(Asset asset, RegisterAsset command) {
    if (!command.hasArrival() || asset.getStatus() != AssetStatus.ASSET_STATUS_AVAILABLE) {
      return false;
    }
    if (asset.getType() == AssetType.ASSET_TYPE_KERNEL) {
      recordArch(asset, command.getArrival().getArch());
      if (!command.getBuilt().hasWarmMove()) {
        releaseKernel(asset);
      }
    }
    String name = asset.getLabelsOrDefault(Standings.IMAGE_LABEL, "");
    // If it was relabelled since, or taken out of its scope, the caller has not asked for its name.
    if (asset.getType() != AssetType.ASSET_TYPE_ROOTFS
        || name.isEmpty()
        || !Standings.imageName(asset).equals(Standings.imageName(command.getAsset()))
        || !name.equals(command.getAsset().getLabelsOrDefault(Standings.IMAGE_LABEL, ""))) {
      return false;
    }
    if (Standings.imageName(asset).isEmpty()) { // the queries of its scope find it
      raise(asset, false);
      return true;
    }
    Optional<ImageName> before = tx.imageNames().find(name);
    release(asset, command.getBuilt().getWarmMove(), Cause.CAUSE_UPLOAD, NO_NOTE);
    return !before.equals(tx.imageNames().find(name));
  }

  /** Lets queries return a kernel that has waited for the move of its channel. */
  void releaseKernel(Asset asset) {
    if (asset.getType() == AssetType.ASSET_TYPE_KERNEL) {
      update(asset, tx.standings().of(asset).toBuilder().clearHold());
    }
  }

  void recordArch(Asset kernel, String arch) {
    update(kernel, tx.standings().of(kernel).toBuilder().setArch(arch));
  }

  /** Makes an asset the current one of its name, now or when the hosts are warm. */
  void release(Asset asset, MoveChannel warm, Cause cause, Note note) {
    if (warm.getWarmMillis() == 0) {
      makeCurrent(asset, cause, byCaller(note));
      return;
    }
    awaitHosts(asset, warm, note);
  }

  /**
   * @param note with its caller
   */
  void makeCurrent(Asset asset, Cause cause, Note note) {
    if (!isCurrent(asset)) {
      raise(asset, false);
    }
    recordRelease(asset, move(cause, note));
  }

  void rollBack(Asset target, List<Asset> left, Note note) {
    left.forEach(asset -> hold(asset, Standing.Hold.HOLD_ROLLED_BACK));
    raise(target, true);
    recordRelease(
        target,
        move(Cause.CAUSE_ROLLBACK, byCaller(note))
            .addAllRejectedChecksums(Lists.transform(left, Asset::getChecksum)));
  }

  /** Call this before the asset is purged. */
  void remove(AssetOrBuilder asset, boolean collected) {
    tx.standings()
        .find(asset)
        .ifPresent(standing -> {
          tx.standings().remove(asset.getId());
          if (collected && isCurrent(asset)) {
            String name = Standings.imageName(asset);
            tx.imageNames().setFloor(name, standing.getRank(), asset.getId());
            tx.imageNames()
                .released(name, ANNOUNCED_MAX)
                .forEach(outdated -> tx.changes().detailsChanged(outdated.getId()));
          }
          leave(asset, collected ? Cause.CAUSE_COLLECTION : Cause.CAUSE_DELETION);
        });
  }

  /** An asset keeps its rank and its hold under another name. */
  void relabel(Asset before, Asset after) {
    if (!Standings.imageName(before).equals(Standings.imageName(after))) {
      tx.standings().find(after).ifPresent(standing -> tx.standings().put(after, standing));
      leave(before, Cause.CAUSE_LABEL_CHANGE);
      recordName(Standings.imageName(after), Cause.CAUSE_LABEL_CHANGE);
    }
  }

  private void leave(AssetOrBuilder asset, Cause cause) {
    tx.imageNames()
        .find(Standings.imageName(asset))
        .ifPresent(name ->
            save(
                name.getWarming().getAssetId().equals(asset.getId())
                    ? name.toBuilder().clearWarming()
                    : name.toBuilder(),
                move(cause, byCaller(NO_NOTE))));
  }

  private boolean isCurrent(AssetOrBuilder asset) {
    return tx.imageNames()
        .find(Standings.imageName(asset))
        .filter(name -> name.getAssetId().equals(asset.getId()))
        .isPresent();
  }

  private void raise(Asset asset, boolean restored) {
    update(
        asset,
        tx.standings().of(asset).toBuilder()
            .clearHold()
            .setRestored(restored)
            .setRank(topRank(asset)));
  }

  private long topRank(Asset asset) {
    return tx.imageNames().topRank(Standings.imageName(asset), tx.wallSeconds());
  }

  void hold(Asset asset, Standing.Hold hold) {
    update(asset, tx.standings().of(asset).toBuilder().setHold(hold));
  }

  private void update(Asset asset, Standing.Builder standing) {
    if (!standing.build().equals(tx.standings().of(asset))) {
      tx.standings().put(asset, standing);
      tx.changes().detailsChanged(asset.getId());
    }
  }

  private void awaitHosts(Asset asset, MoveChannel warm, Note note) {
    tx.imageNames()
        .save(
            name(Standings.imageName(asset))
                .setWarming(ChannelHandler.warming(tx, warm, asset.getId(), byCaller(note)))
                .build());
  }

  private void recordRelease(Asset asset, ImageMove.Builder move) {
    String name = Standings.imageName(asset);
    if (!name.isEmpty()) {
      save(name(name).clearWarming(), move);
    }
  }

  private void recordName(String name, Cause cause) {
    if (!name.isEmpty() && tx.has(FormatFeature.IMAGE_NAMES)) {
      save(name(name), move(cause, byCaller(NO_NOTE)));
    }
  }

  /** Saves a name, with the move if its assets now have another current one. */
  private void save(ImageName.Builder name, ImageMove.Builder move) {
    Asset current =
        tx.imageNames().released(name.getName(), 1).stream()
            .filter(asset -> tx.imageNames().offers(name.getName(), asset))
            .findFirst()
            .orElse(Asset.getDefaultInstance());
    if (!current.getId().equals(name.getAssetId())) {
      move.setRevision(name.getLastMove().getRevision() + 1)
          .setAssetId(current.getId())
          .setChecksum(current.getChecksum());
      name.setAssetId(current.getId()).setLastMove(move);
    }
    tx.imageNames().save(name.build());
  }

  private ImageName.Builder name(String name) {
    return tx.imageNames()
        .find(name)
        .map(ImageName::toBuilder)
        .orElseGet(() -> ImageName.newBuilder().setName(name));
  }

  private ImageMove.Builder move(Cause cause, Note note) {
    return ImageMove.newBuilder().setCause(cause).setMovedAt(tx.wallSeconds()).setNote(note);
  }

  private Note byCaller(Note note) {
    return note.toBuilder().setCaller(tx.caller()).build();
  }
}
