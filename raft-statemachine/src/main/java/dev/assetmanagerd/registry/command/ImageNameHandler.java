package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.imagename.v1.ImageMove.Cause;
import dev.assetmanagerd.imagename.v1.ImageName;
import dev.assetmanagerd.label.v1.Edit;
import dev.assetmanagerd.log.v1.ArchitectureRecorded;
import dev.assetmanagerd.log.v1.AuditedChange;
import dev.assetmanagerd.log.v1.EndWarming;
import dev.assetmanagerd.log.v1.ImageNameChanged;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RecordArchitecture;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.ReleaseImage;
import dev.assetmanagerd.log.v1.RollBackImage;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.AssetStatusChecks;
import dev.assetmanagerd.registry.table.ImageNameRows;
import dev.assetmanagerd.registry.table.StandingRows;
import dev.assetmanagerd.registry.transaction.Tables;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Releases and rolls back images. {@link StandingChanges} keeps the names up to date. */
public record ImageNameHandler(Transaction tx) {
  /** How many assets one rollback can leave behind. */
  public static final int ROLLBACK_MAX = 20;

  static final RegistryFeature<ImageNameHandler> FEATURE =
      new RegistryFeature<>(
          ImageNameHandler::new,
          List.of(
              command(
                  ReleaseImage.class,
                  FormatFeature.IMAGE_NAMES,
                  AuditEventDefinition.id(ReleaseImage::getName).onSuccess(ImageNameHandler::event),
                  ImageNameHandler::release),
              command(
                  RollBackImage.class,
                  FormatFeature.IMAGE_NAMES,
                  AuditEventDefinition.id(RollBackImage::getName)
                      .onSuccess(ImageNameHandler::event),
                  ImageNameHandler::rollBack),
              command(
                  RecordArchitecture.class,
                  FormatFeature.IMAGE_NAMES,
                  AuditEventDefinition.never(),
                  ImageNameHandler::recordArchitecture)),
          Stream.concat(Stream.of(StandingRows.TABLE), ImageNameRows.TABLES.stream()).toList());

  private Outcome release(ReleaseImage command) {
    String name = command.getName();
    if (name.isEmpty()) {
      return Rejections.invalid("name", "must not be empty");
    }
    Optional<Asset> found = tx.asset(tx.channels().resolve(command.getAssetId()));
    if (found.isEmpty()) {
      return tx.channels().notFound("asset_id", command.getAssetId());
    }
    Asset asset = found.get();
    Outcome refusal = refusal(command, asset);
    if (refusal != null) {
      return refusal;
    }
    if (!asset.containsLabels(Standings.IMAGE_LABEL)) {
      Edit edit =
          Edit.newBuilder().setAssetId(asset.getId()).putSet(Standings.IMAGE_LABEL, name).build();
      Outcome labelled = new LabelHandler(tx).edit(List.of(edit), (_, _) -> {});
      if (labelled.hasRejection()) {
        return labelled;
      }
      asset = LabelHandler.edited(asset, edit);
      new StandingChanges(tx).hold(asset, Standing.Hold.HOLD_NOT_RELEASED);
    }
    new StandingChanges(tx)
        .release(asset, command.getWarmMove(), Cause.CAUSE_RELEASE, command.getNote());
    return changed(name);
  }

  private @Nullable Outcome refusal(ReleaseImage command, Asset asset) {
    String name = command.getName();
    String own = asset.getLabelsOrDefault(Standings.IMAGE_LABEL, name);
    String problem =
        asset.getType() != AssetType.ASSET_TYPE_ROOTFS
            ? "is " + asset.getType() + ", and only a root file system has an image name"
            : !AccessScope.isNamedBy(Map.of(Standings.IMAGE_LABEL, name), asset.getLabelsMap())
                ? "belongs to a scope, so metald does not get it"
                : own.equals(name)
                    ? ""
                    : "has the name \""
                        + own
                        + "\"; an asset has only one, so first remove its label docker_image";
    if (!problem.isEmpty()) {
      return Rejections.rejected(
          Rule.RULE_WRONG_TARGET, "asset_id", "the asset \"" + asset.getId() + "\" " + problem);
    }
    return Optional.ofNullable(ChannelHandler.malformedWarming(command.getWarmMove()))
        .or(() -> Optional.ofNullable(AssetStatusChecks.notAvailable(tx.sql, asset.getId())))
        .or(() -> command.getPulled() ? rolledBackFrom(asset) : Optional.empty())
        .orElse(null);
  }

  /**
   * Refuses the result of a pull. Pulls run on schedules, and the source still has the bad image.
   */
  Optional<Outcome> rolledBackFrom(Asset asset) {
    String name = Standings.imageName(asset);
    return tx.imageNames()
        .rollbackFrom(name, asset.getChecksum())
        .map(rollback ->
            Rejections.rejected(
                Rule.RULE_WRONG_TARGET,
                "labels",
                "revision %d has rolled \"%s\" back from this image, and a pull does not undo a rollback. To use the image again, run \"assetmanagerd image release\""
                    .formatted(rollback.getRevision(), name)));
  }

  /** Finds the asset that a rollback returns to, without its labels. */
  public static Optional<Asset> rollbackTarget(Tables tables, RollBackImage command) {
    String current =
        tables.imageNames().find(command.getName()).map(ImageName::getAssetId).orElse("");
    String rejected =
        AssetRows.withoutLabels(tables.sql, current).map(Asset::getChecksum).orElse("none");
    return tables.imageNames().released(command.getName(), ROLLBACK_MAX + 1).stream()
        .filter(asset ->
            !asset.getId().equals(current)
                && asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE)
        .filter(asset ->
            command.getToAssetId().isEmpty()
                ? !asset.getChecksum().equals(rejected)
                : asset.getId().equals(command.getToAssetId()))
        .findFirst();
  }

  private Outcome rollBack(RollBackImage command) {
    String name = command.getName();
    if (tx.imageNames().find(name).isEmpty()) {
      return Rejections.rejected(
          Rule.RULE_ASSET_NOT_FOUND, "name", "there is no image \"" + name + "\"");
    }
    Optional<Asset> target = rollbackTarget(tx, command);
    if (target.isEmpty()) {
      return Rejections.rejected(
          Rule.RULE_WRONG_TARGET,
          "to_asset_id",
          command.getToAssetId().isEmpty()
              ? "\"%s\" has no earlier asset that is available; undelete or upload one"
                  .formatted(name)
              : "\"%s\" is not among the %d available assets before the current one of \"%s\"; use \"assetmanagerd image release\""
                  .formatted(command.getToAssetId(), ROLLBACK_MAX, name));
    }
    List<Asset> left =
        tx.imageNames().released(name, ROLLBACK_MAX).stream()
            .takeWhile(asset -> !asset.getId().equals(target.get().getId()))
            .map(asset -> tx.asset(asset.getId()).orElseThrow())
            .toList();
    new StandingChanges(tx)
        .rollBack(tx.asset(target.get().getId()).orElseThrow(), left, command.getNote());
    return changed(name);
  }

  Outcome endWarming(EndWarming command) {
    Optional<ImageName> waiting =
        tx.imageNames()
            .find(command.getName())
            .filter(ImageNameRows::isWarming)
            .filter(name -> name.getWarming().getAssetId().equals(command.getAssetId()))
            .filter(name -> name.getWarming().getDeadlineMillis() == command.getDeadlineMillis());
    if (waiting.isEmpty()) {
      return Rejections.rejected(
          Rule.RULE_CHANGED,
          "name",
          "\"" + command.getName() + "\" does not wait for this release");
    }
    Asset asset = tx.asset(command.getAssetId()).orElseThrow();
    if (command.getError().isEmpty() && asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE) {
      new StandingChanges(tx)
          .makeCurrent(asset, Cause.CAUSE_RELEASE, waiting.get().getWarming().getNote());
    } else {
      ImageName.Builder name = waiting.get().toBuilder();
      name.getWarmingBuilder()
          .setError(
              command.getError().isEmpty() ? "the asset has lost its bytes" : command.getError());
      tx.imageNames().save(name.build());
    }
    return changed(command.getName());
  }

  private Outcome recordArchitecture(RecordArchitecture command) {
    AssetRows.findUnlessDeleting(tx.sql, command.getAssetId())
        .filter(asset -> asset.getType() == AssetType.ASSET_TYPE_KERNEL)
        .filter(asset -> asset.getChecksum().equals(command.getChecksum()))
        .ifPresent(asset -> new StandingChanges(tx).recordArch(asset, command.getArch()));
    return Outcome.newBuilder()
        .setArchitectureRecorded(ArchitectureRecorded.getDefaultInstance())
        .build();
  }

  private Outcome changed(String name) {
    return Outcome.newBuilder()
        .setImageNameChanged(
            ImageNameChanged.newBuilder().setName(tx.imageNames().find(name).orElseThrow()))
        .build();
  }

  static AuditedChange.Builder event(Object command, Outcome outcome) {
    ImageName name = outcome.getImageNameChanged().getName();
    return AuditEventDefinition.event(
        name.getName(), name.hasWarming() ? name.getWarming().getAssetId() : name.getAssetId());
  }
}
