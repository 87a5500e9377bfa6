package dev.assetmanagerd.registry.command;

import static com.google.common.base.Verify.verify;
import static dev.assetmanagerd.registry.command.CommandType.command;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.log.v1.AcquireAsset;
import dev.assetmanagerd.log.v1.AcquireLeases;
import dev.assetmanagerd.log.v1.AuditedChange;
import dev.assetmanagerd.log.v1.LeaseGranted;
import dev.assetmanagerd.log.v1.LeasesGranted;
import dev.assetmanagerd.log.v1.LeasesRenewed;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.RenewLeases;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.AssetStatusMessages;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.lease.LeaseHostRows;
import dev.assetmanagerd.registry.table.lease.LeaseRow;
import dev.assetmanagerd.registry.table.lease.LeaseWriter.Life;
import dev.assetmanagerd.registry.table.lease.SessionRow;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Grants leases, and renews those that do not belong to a session. */
record LeaseHandler(Transaction tx) {
  private static final String LEASE_EXISTS = "SELECT 1 FROM leases WHERE id = ?";
  private static final String RENEW =
      "UPDATE leases SET ttl_millis = ?, expires_at = ? WHERE id = ?";

  /**
   * Labels are omitted from an outcome if their total length exceeds this. A small command can name
   * assets with megabytes of labels, and 512 outcomes must fit into one 16 MiB response.
   */
  private static final int LABEL_CHARS_MAX = 8 << 10;

  static final RegistryFeature<LeaseHandler> FEATURE =
      new RegistryFeature<>(
          LeaseHandler::new,
          List.of(
              command(
                  AcquireAsset.class,
                  FormatFeature.BASE,
                  AuditEventDefinition.id(AcquireAsset::getAssetId)
                      .onSuccess(LeaseHandler::eventOfOne),
                  LeaseHandler::acquireOne),
              command(
                  AcquireLeases.class,
                  FormatFeature.BASE,
                  AuditEventDefinition.ids(AcquireLeases::getAssetIdsList)
                      .onSuccess(LeaseHandler::event),
                  LeaseHandler::acquire),
              command(
                  RenewLeases.class,
                  FormatFeature.BASE,
                  AuditEventDefinition.never(),
                  LeaseHandler::renew)),
          LeaseHostRows.TABLES);

  Outcome acquireOne(AcquireAsset command) {
    if (command.getLeaseId().isEmpty()) {
      return Rejections.invalid("lease_id", "the lease has no id");
    }
    Outcome refused = refusal(command.getTtlSeconds(), command.getSessionId(), 1);
    if (refused != null) {
      return refused;
    }
    Optional<Asset.Builder> found =
        tx.changes().currentAsset(tx.channels().resolve(command.getAssetId()));
    refused =
        found.isEmpty()
            ? tx.channels().notFound("asset_id", command.getAssetId())
            : unavailable(found.get(), "asset_id");
    if (refused != null) {
      return refused;
    }
    Asset.Builder asset = found.orElseThrow();
    Life life = life(command.getTtlSeconds(), command.getSessionId());
    if (!tx.leases()
        .grant(command.getLeaseId(), asset, command.getAcquiredBy(), life, /* isUse= */ true)) {
      return Rejections.invalid("lease_id", "the lease \"" + command.getLeaseId() + "\" exists");
    }
    return Outcome.newBuilder()
        .setLeaseGranted(LeaseGranted.newBuilder().setAsset(asset).setLeaseId(command.getLeaseId()))
        .build();
  }

  /** Grants a lease on each asset, or on none if any is rejected. */
  Outcome acquire(AcquireLeases command) {
    Outcome refused = malformed(command);
    if (refused == null) {
      int count = command.getAssetIdsCount();
      refused = refusal(command.getTtlSeconds(), command.getSessionId(), count);
    }
    if (refused != null) {
      return refused;
    }
    List<Asset.Builder> assets = new ArrayList<>(command.getAssetIdsCount());
    Set<String> named = new HashSet<>();
    long labelChars = 0;
    for (String reference : command.getAssetIdsList()) {
      String field = "asset_ids[" + assets.size() + "]";
      String id = tx.channels().resolve(reference);
      Optional<Asset.Builder> found =
          omitsLabels(labelChars)
              ? AssetRows.withoutLabels(tx.sql, id).map(Asset::toBuilder)
              : tx.changes().currentAsset(id);
      refused =
          found.isEmpty()
              ? tx.channels().notFound(field, reference)
              : unavailable(found.get(), field);
      if (refused != null) {
        return refused;
      }
      if (!named.add(id)) {
        return Rejections.invalid(
            field, "the asset \"" + id + "\" is named twice, through a channel");
      }
      assets.add(found.orElseThrow());
      labelChars += labelChars(assets.getLast());
    }
    for (String leaseId : command.getLeaseIdsList()) {
      if (exists(leaseId)) {
        return Rejections.invalid("lease_ids", "the lease \"" + leaseId + "\" exists");
      }
    }
    Life life = life(command.getTtlSeconds(), command.getSessionId());
    LeasesGranted.Builder granted =
        LeasesGranted.newBuilder().addAllLeaseIds(command.getLeaseIdsList());
    if (omitsLabels(labelChars)) {
      assets.forEach(Asset.Builder::clearLabels);
    }
    for (int i = 0; i < assets.size(); i++) {
      Asset.Builder asset = assets.get(i);
      verify(
          tx.leases()
              .grant(
                  command.getLeaseIds(i),
                  asset,
                  command.getAcquiredBy(),
                  life,
                  !command.getNoUse()));
      granted
          .addAssets(asset)
          .addLeases(
              LeaseRow.find(tx.sql, command.getLeaseIds(i))
                  .orElseThrow()
                  .toMessage(tx.clockMillis()));
    }
    return Outcome.newBuilder().setLeasesGranted(granted).build();
  }

  private boolean omitsLabels(long labelChars) {
    return tx.has(FormatFeature.SIZE_LIMITS) && labelChars > LABEL_CHARS_MAX;
  }

  private static long labelChars(Asset.Builder asset) {
    long chars = 0;
    for (Map.Entry<String, String> label : asset.getLabelsMap().entrySet()) {
      chars += label.getKey().length() + label.getValue().length();
    }
    return chars;
  }

  /**
   * Renews each lease independently. Expired leases are reported as not found. Leases of a session
   * are left unchanged, and so are permanent leases unless the command gives a TTL.
   */
  Outcome renew(RenewLeases command) {
    Outcome refused = refusal(command.getTtlSeconds(), "", 0);
    if (refused != null) {
      return refused;
    }
    LeasesRenewed.Builder renewed = LeasesRenewed.newBuilder();
    for (String id : new LinkedHashSet<>(command.getLeaseIdsList())) {
      Optional<LeaseRow> found = LeaseRow.findLive(tx.sql, id, tx.clockMillis());
      if (found.isEmpty()) {
        renewed.addNotFoundIds(id);
      } else {
        LeaseRow lease = renew(found.get(), command.getTtlSeconds() * 1000);
        renewed.addRenewed(lease.toMessage(tx.clockMillis()));
      }
    }
    return Outcome.newBuilder().setLeasesRenewed(renewed).build();
  }

  private LeaseRow renew(LeaseRow lease, long newTtlMillis) {
    long ttlMillis = newTtlMillis == 0 ? lease.ttlMillis() : newTtlMillis;
    if (lease.sessionId() != null || ttlMillis == 0) {
      return lease;
    }
    // A TTL that was valid when the lease was granted could overflow cluster time now.
    long endsAt = tx.clockMillis() + Math.min(ttlMillis, Long.MAX_VALUE - tx.clockMillis());
    tx.sql.updateOne(RENEW, ttlMillis, endsAt, lease.id());
    return lease.renewed(ttlMillis, endsAt);
  }

  private boolean exists(String leaseId) {
    return tx.sql.exists(LEASE_EXISTS, leaseId);
  }

  private static Life life(long ttlSeconds, String sessionId) {
    return new Life(ttlSeconds * 1000, sessionId.isEmpty() ? null : sessionId);
  }

  private static @Nullable Outcome malformed(AcquireLeases command) {
    int count = command.getAssetIdsCount();
    if (count == 0) {
      return Rejections.invalid("asset_ids", "no asset is named");
    }
    if (new HashSet<>(command.getAssetIdsList()).size() != count) {
      return Rejections.invalid("asset_ids", "an asset is named more than once");
    }
    if (command.getLeaseIdsCount() != count
        || new HashSet<>(command.getLeaseIdsList()).size() != count
        || command.getLeaseIdsList().contains("")) {
      return Rejections.invalid("lease_ids", "not one id for each of " + count + " leases");
    }
    return null;
  }

  /**
   * Returns a rejection if the TTL or session is invalid for {@code count} new leases; else null.
   */
  @Nullable Outcome refusal(long ttlSeconds, String sessionId, int count) {
    if (ttlSeconds < 0) {
      return Rejections.invalid("ttl_seconds", ttlSeconds + " is negative");
    }
    if (ttlSeconds > (Long.MAX_VALUE - tx.clockMillis()) / 1000) {
      return Rejections.invalid("ttl_seconds", ttlSeconds + " is too large");
    }
    if (sessionId.isEmpty()) {
      return null;
    }
    if (ttlSeconds != 0) {
      return Rejections.invalid("ttl_seconds", "must be 0 for a lease of a session");
    }
    Optional<SessionRow> session = SessionRow.findLive(tx.sql, sessionId, tx.clockMillis());
    return session.isEmpty()
        ? SessionHandler.notFound(sessionId)
        : SessionHandler.full(session.get(), count);
  }

  private static @Nullable Outcome unavailable(Asset.Builder asset, String field) {
    AssetStatus status = asset.getStatus();
    if (status != AssetStatus.ASSET_STATUS_AVAILABLE) {
      return Rejections.rejected(
          Rule.RULE_ASSET_NOT_AVAILABLE,
          field,
          AssetStatusMessages.notAvailable(asset.getId(), status));
    }
    return null;
  }

  private static AuditedChange.@Nullable Builder eventOfOne(AcquireAsset command, Outcome outcome) {
    LeaseGranted granted = outcome.getLeaseGranted();
    return grantedEvent(
        List.of(command.getAssetId()), List.of(granted.getLeaseId()), List.of(granted.getAsset()));
  }

  private static AuditedChange.@Nullable Builder event(AcquireLeases command, Outcome outcome) {
    LeasesGranted granted = outcome.getLeasesGranted();
    return grantedEvent(
        command.getAssetIdsList(), granted.getLeaseIdsList(), granted.getAssetsList());
  }

  /**
   * Builds an audit event with the requested names, the lease ids, and the resolved channel
   * targets.
   */
  private static AuditedChange.@Nullable Builder grantedEvent(
      List<String> named, List<String> leases, List<Asset> assets) {
    List<String> ids = new ArrayList<>(named);
    ids.addAll(leases);
    assets.stream().map(Asset::getId).filter(id -> !named.contains(id)).forEach(ids::add);
    return AuditEventDefinition.eventIfAny(ids);
  }
}
