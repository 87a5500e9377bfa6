package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;
import static dev.assetmanagerd.registry.table.TableDefinition.table;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.channel.v1.Note;
import dev.assetmanagerd.imagename.v1.ImageMove;
import dev.assetmanagerd.log.v1.AssetRegistered;
import dev.assetmanagerd.log.v1.AssetsTouched;
import dev.assetmanagerd.log.v1.AuditedChange;
import dev.assetmanagerd.log.v1.DigestRecorded;
import dev.assetmanagerd.log.v1.MoveChannel;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RecordDigest;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.TouchAssets;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.AssetLastUse;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.KernelDates;
import dev.assetmanagerd.registry.table.LabelRows;
import dev.assetmanagerd.registry.table.PullRows;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.registry.table.blob.BlobRows.Reservation;
import dev.assetmanagerd.registry.table.blob.DigestRows;
import dev.assetmanagerd.registry.table.search.SearchIndex;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Registers assets, and records when they are used. */
record AssetHandler(Transaction tx) {
  private static final String INSERT =
      """
      INSERT INTO assets (id, name, type, status, backend, location, size_bytes, checksum,
        created_by, created_at, last_accessed_at, lease_count, build_id, source_image)
      VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 0, ?, ?)
      """;
  private static final String HEAL =
      "UPDATE assets SET location = ? WHERE id = ? AND status = {ERROR}";
  private static final String LOST =
      "SELECT id FROM assets WHERE checksum = ? AND +status = {ERROR} AND +backend = ? AND +size_bytes = ? ORDER BY +id";

  /** Skips the intact copies, of which each VM can have one. */
  private static final String LOST_BY_INDEX =
      "SELECT id FROM assets INDEXED BY assets_lost_by_checksum WHERE checksum = ? AND status = {ERROR} AND backend = ? AND size_bytes = ? ORDER BY +id";

  private static final int REPEATED_MAX = 16;

  private static final String SAME_CONTENT =
      "SELECT id FROM assets INDEXED BY assets_by_content WHERE checksum = ? AND name = ? AND type = ? AND type < 5 ORDER BY created_at DESC, id DESC LIMIT ?";

  private static final String TOUCH =
      "UPDATE assets SET last_accessed_at = ?1 WHERE id = ?2 AND status = {AVAILABLE}"
          + " AND last_accessed_at < ?1";
  private static final String TOUCH_ON_BOTH_CLOCKS =
      "UPDATE assets SET last_accessed_at = max(last_accessed_at, ?1), used_at = ?3"
          + " WHERE id = ?2 AND status = {AVAILABLE}"
          + " AND (last_accessed_at < ?1 OR used_at < ?3)";

  private static final List<TableDefinition> TABLES =
      List.of(
          table(
              FormatFeature.ASSET_USE,
              "uses",
              "SELECT id, used_at FROM assets ORDER BY id",
              "TI",
              // Assets that exist already count as used at this moment.
              "ALTER TABLE assets ADD COLUMN used_at INTEGER NOT NULL DEFAULT "
                  + TableDefinition.CLOCK),
          SearchIndex.TABLE,
          DigestRows.TABLE);

  static final RegistryFeature<AssetHandler> FEATURE =
      new RegistryFeature<>(
          AssetHandler::new,
          List.of(
              command(
                  RegisterAsset.class,
                  FormatFeature.BASE,
                  AuditEventDefinition.id((RegisterAsset command) -> command.getAsset().getId())
                      .onSuccess(AssetHandler::event),
                  AssetHandler::register),
              command(
                  RecordDigest.class,
                  FormatFeature.SPARSE_DIGESTS,
                  AuditEventDefinition.never(),
                  AssetHandler::recordDigest),
              command(
                  TouchAssets.class,
                  FormatFeature.BASE,
                  AuditEventDefinition.never(),
                  AssetHandler::touch)),
          TABLES);

  Outcome register(RegisterAsset command) {
    return admit(command.getArrival().getMayRepeat() ? asRepetition(command) : command, true);
  }

  /**
   * Gives an upload the id of the asset that it equals. The node has looked at all assets before,
   * so the latest ones suffice to find an upload that has overtaken this one.
   */
  private RegisterAsset asRepetition(RegisterAsset command) {
    Asset wanted = command.getAsset();
    RegisterAsset.Builder repeated = command.toBuilder();
    if (!AssetRows.exists(tx.sql, wanted.getId())) {
      tx
          .sql
          .texts(
              SAME_CONTENT,
              wanted.getChecksum(),
              wanted.getName(),
              wanted.getTypeValue(),
              REPEATED_MAX)
          .stream()
          .flatMap(id -> AssetRows.findUnlessDeleting(tx.sql, id).stream())
          .filter(asset -> asset.getBackend() == wanted.getBackend())
          .filter(asset -> asset.getLabelsMap().equals(wanted.getLabelsMap()))
          .findFirst()
          .ifPresent(equal ->
              repeated
                  .getAssetBuilder()
                  .setId(equal.getId())
                  .setBuildId(equal.getBuildId())
                  .setSourceImage(equal.getSourceImage()));
    }
    return repeated.build();
  }

  /** Registers a set without its files. The caller has checked quotas for the set as a whole. */
  Outcome registerSet(RegisterAsset command) {
    return admit(command, false);
  }

  /** Adds the new files of a set, which the caller has checked. */
  void addFiles(List<RegisterAsset> files) {
    for (RegisterAsset file : files) {
      Asset asset = AssetFields.stamped(file.getAsset(), tx);
      tx.holders().recordIfNew(file);
      insertUnindexed(asset);
      tx.deleted().removeReplacedBy(asset);
      tx.quotas().added(asset, tx.caller());
      tx.digests().put(asset.getChecksum(), file.getSparseDigest());
    }
    SearchIndex.add(tx, files.stream().map(file -> file.getAsset().getId()).toList());
  }

  private Outcome admit(RegisterAsset command, boolean alone) {
    Asset wanted = command.getAsset();
    Outcome malformed = AssetFields.malformed(wanted, tx.formatLevel());
    if (malformed != null) {
      return malformed;
    }
    String channel = command.getBuilt().getChannel();
    MoveChannel.Builder move =
        command.getBuilt().getWarmMove().toBuilder()
            .setName(channel)
            .clearExpectedRevision()
            .setPulled(command.getArrival().getPulled());
    Outcome unfit =
        channel.isEmpty()
            ? null
            : new ChannelHandler(tx)
                .refusal(
                    move.build(),
                    wanted,
                    Standing.newBuilder().setArch(command.getArrival().getArch()).build());
    if (unfit != null) {
      return unfit;
    }
    if (command.hasArrival()) {
      Outcome refusal =
          Optional.ofNullable(ChannelHandler.malformedWarming(move.build()))
              .or(() ->
                  command.getArrival().getPulled()
                      ? new ImageNameHandler(tx).rolledBackFrom(wanted)
                      : Optional.empty())
              .orElse(null);
      if (refusal != null) {
        return refusal;
      }
    }
    String uploadId = command.getUploadId();
    if (!uploadId.isEmpty()) {
      Optional<String> before = new UploadHandler(tx).assetOf(uploadId);
      Outcome instead =
          before.isPresent()
              ? completedBefore(command, before.get())
              : new UploadHandler(tx).refusal(uploadId, wanted);
      if (instead != null) {
        return instead;
      }
    }
    String reservationId = command.getReservationId();
    Optional<Reservation> reservation =
        reservationId.isEmpty() ? Optional.empty() : tx.blobs().reservation(reservationId);
    Optional<Asset> holder = tx.asset(wanted.getId());
    Outcome outcome;
    if (holder.isPresent()) {
      outcome = idTaken(command, holder.get(), reservation.filter(r -> r.live(tx.clockMillis())));
    } else {
      outcome = registerNew(command, reservation, alone);
    }
    if (outcome.hasAssetRegistered()) {
      tx.blobs().unreserve(reservationId);
      tx.quotas().release(quotaReservation(command));
      if (!uploadId.isEmpty()) {
        new UploadHandler(tx).complete(uploadId, outcome.getAssetRegistered().getAsset().getId());
      }
      if (new SignatureHandler(tx).addAll(command)
          && holder.isPresent()
          && tx.has(FormatFeature.SIGNATURE_LISTS)) {
        outcome =
            outcome.toBuilder()
                .setAssetRegistered(outcome.getAssetRegistered().toBuilder().setSigned(true))
                .build();
      }
      Asset asset = outcome.getAssetRegistered().getAsset();
      tx.digests().put(wanted.getChecksum(), command.getSparseDigest());
      new KernelDates(tx).record(asset);
      PullRows.addMetadata(tx.sql, asset.getId(), command.getBuilt().getMetadata());
      if (holder.isPresent() && new StandingChanges(tx).arriveAgain(asset, command)) {
        outcome =
            outcome.toBuilder()
                .setAssetRegistered(outcome.getAssetRegistered().toBuilder().setReleased(true))
                .build();
      }
      if (!channel.isEmpty()) {
        boolean uploaded = command.hasArrival() && !command.getArrival().getPulled();
        Note.Builder note =
            Note.newBuilder()
                .setReason(
                    asset.getType() == AssetType.ASSET_TYPE_SET
                        ? "created"
                        : uploaded ? "uploaded" : "pulled");
        var _ = new ChannelHandler(tx).move(move.setAssetId(asset.getId()).setNote(note).build());
      }
      completeBuilds(asset);
    }
    return outcome;
  }

  /**
   * Answers the repeated completion of an upload with the existing asset, and releases the blob
   * reservation of the second attempt.
   */
  private Outcome completedBefore(RegisterAsset command, String assetId) {
    Optional<Asset> asset = tx.asset(assetId);
    if (asset.isEmpty()) {
      return Rejections.assetNotFound("upload_id", assetId);
    }
    tx.blobs().unreserve(command.getReservationId());
    return registered(asset.get(), true);
  }

  private void completeBuilds(Asset asset) {
    if (asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE
        && asset.getType() != AssetType.ASSET_TYPE_SET
        && !SetRows.isFile(asset)) {
      new BuildHandler(tx).completeBy(asset);
    }
  }

  /** Returns the id of the quota reservation, which for a resumable upload is the upload's id. */
  private static String quotaReservation(RegisterAsset command) {
    return command.getUploadId().isEmpty()
        ? command.getQuotaReservationId()
        : command.getUploadId();
  }

  /**
   * Returns a rejection if garbage collection could have deleted the new asset's blob; else null.
   */
  @Nullable Outcome unprotected(RegisterAsset command, Optional<Reservation> reservation) {
    Asset wanted = command.getAsset();
    if (!command.getReservationId().isEmpty()) {
      if (reservation.isEmpty() || !reservation.get().live(tx.clockMillis())) {
        return Rejections.rejected(
            Rule.RULE_RESERVATION_EXPIRED,
            "reservation_id",
            "the reservation \"" + command.getReservationId() + "\" has expired or does not exist");
      }
      if (!reservation.get().isFor(wanted)) {
        return Rejections.invalid(
            "reservation_id",
            "the reservation \"" + command.getReservationId() + "\" is for other bytes");
      }
    }
    return tx.blobs().condemned(wanted.getBackendValue(), wanted.getLocation())
        ? locationBeingDeleted(wanted)
        : null;
  }

  private Outcome registerNew(
      RegisterAsset command, Optional<Reservation> reservation, boolean alone) {
    String caller = tx.caller();
    Asset wanted = command.getAsset();
    Outcome unprotected = unprotected(command, reservation);
    if (unprotected != null) {
      return unprotected;
    }
    Outcome exceeded =
        alone ? tx.quotas().refusal(wanted, caller, quotaReservation(command)) : null;
    if (exceeded != null) {
      return exceeded;
    }
    Outcome tooMany = new SignatureHandler(tx).refusal(command);
    if (tooMany != null) {
      return tooMany;
    }
    Optional<Long> earlierDate =
        command.getArrival().getMayRepeat()
            ? new KernelDates(tx).behindAllOthers(wanted)
            : Optional.empty();
    Asset asset =
        AssetFields.stamped(
            wanted.toBuilder().setCreatedAt(earlierDate.orElse(wanted.getCreatedAt())).build(), tx);
    tx.holders().recordIfNew(command);
    insert(asset);
    new StandingChanges(tx).arrive(asset, command, earlierDate.isPresent());
    tx.deleted().removeReplacedBy(asset);
    tx.quotas().added(asset, caller);
    return registered(asset, false);
  }

  /** Inserts an imported asset that the caller has already validated. */
  void add(Asset asset) {
    restore(asset, "", Standings.initial(asset), ImageMove.Cause.CAUSE_IMPORT);
    tx.deleted().removeReplacedBy(asset);
  }

  /**
   * Inserts an undeleted asset that the caller has already validated.
   *
   * @param owner the caller whose quota it counts against; empty for none
   */
  void restore(Asset asset, String owner, Standing standing, ImageMove.Cause cause) {
    insert(asset);
    new StandingChanges(tx).add(asset, standing, cause);
    tx.quotas().added(asset, owner);
    completeBuilds(asset);
  }

  /**
   * Sets the time of last use of AVAILABLE assets, but never to an earlier one. Returns how many
   * assets it changed.
   */
  Outcome touch(TouchAssets command) {
    int count = 0;
    for (String id : command.getAssetIdsList()) {
      count +=
          !tx.has(FormatFeature.ASSET_USE)
              ? tx.sql.update(TOUCH, tx.wallSeconds(), id)
              : tx.sql.update(TOUCH_ON_BOTH_CLOCKS, tx.wallSeconds(), id, tx.clockMillis());
    }
    return Outcome.newBuilder()
        .setAssetsTouched(AssetsTouched.newBuilder().setCount(count))
        .build();
  }

  private Outcome recordDigest(RecordDigest command) {
    tx.digests().put(command.getChecksum(), command.getSparseDigest());
    return Outcome.newBuilder().setDigestRecorded(DigestRecorded.getDefaultInstance()).build();
  }

  private Outcome idTaken(
      RegisterAsset command, Asset holder, Optional<Reservation> liveReservation) {
    Asset wanted = command.getAsset();
    boolean uploaded = !command.getReservationId().isEmpty();
    if (holder.getStatus() == AssetStatus.ASSET_STATUS_DELETING) {
      return AssetFields.sameBlob(holder, wanted, uploaded)
          ? locationBeingDeleted(wanted)
          : Rejections.rejected(
              Rule.RULE_ASSET_NOT_AVAILABLE,
              "asset.id",
              "the asset \"" + holder.getId() + "\" is being deleted");
    }
    Asset compared = LabelRows.comparable(tx, wanted, holder);
    if (!AssetFields.content(holder, uploaded).equals(AssetFields.content(compared, uploaded))) {
      return Rejections.rejected(
          Rule.RULE_ASSET_EXISTS,
          "asset.id",
          "the id \"" + holder.getId() + "\" is taken by an asset with other content");
    }
    Outcome tooMany = new SignatureHandler(tx).refusal(command);
    if (tooMany != null) {
      return tooMany;
    }
    return registered(used(healed(holder, wanted, liveReservation)), true);
  }

  /** Updates an available asset's time of last use, because registering it again counts as use. */
  private Asset used(Asset asset) {
    if (!tx.has(FormatFeature.ASSET_USE)
        || asset.getStatus() != AssetStatus.ASSET_STATUS_AVAILABLE) {
      return asset;
    }
    AssetLastUse.record(tx, asset.getId(), tx.wallSeconds());
    return asset.toBuilder()
        .setLastAccessedAt(Math.max(asset.getLastAccessedAt(), tx.wallSeconds()))
        .build();
  }

  /** Keeps a repaired asset's old blob location for backups, in case the missing blob reappears. */
  private void keepLeft(Asset asset) {
    int backend = asset.getBackendValue();
    if (backend != StorageBackend.STORAGE_BACKEND_HTTP_VALUE
        && !tx.blobs().used(backend, asset.getLocation())) {
      tx.keptBlobs().keepForBackups(backend, asset.getLocation());
    }
  }

  /** Repairs an asset whose blob was missing, by pointing it at the blob that was just uploaded. */
  private Asset healed(Asset holder, Asset wanted, Optional<Reservation> liveReservation) {
    boolean stored = liveReservation.filter(reservation -> reservation.isFor(wanted)).isPresent();
    if (!stored || tx.sql.update(HEAL, wanted.getLocation(), holder.getId()) == 0) {
      return holder;
    }
    tx.availability().regain(holder.getId());
    keepLeft(holder);
    return tx.asset(holder.getId()).orElseThrow();
  }

  /**
   * Repairs all assets whose missing blob has the same content as a newly uploaded file of a set.
   */
  void healWith(RegisterAsset file) {
    Asset stored = file.getAsset();
    for (String id :
        tx.sql.texts(
            tx.has(FormatFeature.BOUNDED_WORK) ? LOST_BY_INDEX : LOST,
            stored.getChecksum(),
            stored.getBackendValue(),
            stored.getSizeBytes())) {
      Optional<Reservation> reservation =
          tx.blobs()
              .reservation(file.getReservationId())
              .filter(held -> held.live(tx.clockMillis()));
      var _ = healed(tx.asset(id).orElseThrow(), stored, reservation);
    }
  }

  private static Outcome registered(Asset asset, boolean existed) {
    return Outcome.newBuilder()
        .setAssetRegistered(AssetRegistered.newBuilder().setAsset(asset).setExisted(existed))
        .build();
  }

  private static Outcome locationBeingDeleted(Asset wanted) {
    return Rejections.rejected(
        Rule.RULE_LOCATION_BEING_DELETED,
        "asset.location",
        "an asset at \"" + wanted.getLocation() + "\" is being deleted; try again when it is gone");
  }

  private void insert(Asset asset) {
    insertUnindexed(asset);
    SearchIndex.add(tx, List.of(asset.getId()));
  }

  private void insertUnindexed(Asset asset) {
    tx.sql.updateOne(
        INSERT,
        asset.getId(),
        asset.getName(),
        asset.getTypeValue(),
        asset.getStatusValue(),
        asset.getBackendValue(),
        asset.getLocation(),
        asset.getSizeBytes(),
        asset.getChecksum(),
        asset.getCreatedBy(),
        asset.getCreatedAt(),
        asset.getLastAccessedAt(),
        asset.getBuildId(),
        asset.getSourceImage());
    AssetLastUse.begin(tx, asset.getId());
    tx.counters().assetAdded(asset.getTypeValue(), asset.getStatusValue(), asset.getSizeBytes());
    LabelRows.insert(tx.sql, asset);
  }

  static AuditedChange.@Nullable Builder event(RegisterAsset command, Outcome outcome) {
    AssetRegistered registered = outcome.getAssetRegistered();
    String channel = command.getBuilt().getChannel();
    if (!channel.isEmpty()) {
      return AuditEventDefinition.event(registered.getAsset().getId(), channel);
    }
    return registered.getExisted() && !registered.getSigned() && !registered.getReleased()
        ? null
        : AuditEventDefinition.event(registered.getAsset().getId());
  }
}
