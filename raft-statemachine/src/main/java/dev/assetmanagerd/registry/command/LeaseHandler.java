package dev.assetmanagerd.registry.command;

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
import dev.assetmanagerd.registry.model.EntryContext;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.ChannelRows;
import dev.assetmanagerd.registry.table.apply.ChangeCapture;
import dev.assetmanagerd.registry.table.lease.LeaseHostRows;
import dev.assetmanagerd.registry.table.lease.LeaseRow;
import dev.assetmanagerd.registry.table.lease.LeaseWriter;
import dev.assetmanagerd.registry.table.lease.LeaseWriter.Life;
import dev.assetmanagerd.registry.table.lease.SessionRow;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Grants leases, and renews those that do not belong to a session. */
final class LeaseHandler {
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

  private final Sql sql;
  private final LeaseWriter book;
  private final ChangeCapture changes;

  LeaseHandler(HandlerContext context) {
    this.sql = context.sql();
    this.book = new LeaseWriter(context.sql(), context.counters());
    this.changes = context.changes();
  }

  Outcome acquireOne(AcquireAsset command, EntryContext time) {
    if (command.getLeaseId().isEmpty()) {
      return Rejections.invalid("lease_id", "the lease has no id");
    }
    Outcome refused = refusal(command.getTtlSeconds(), command.getSessionId(), 1, time);
    if (refused != null) {
      return refused;
    }
    ChannelRows channels = new ChannelRows(sql, time.formatLevel());
    Optional<Asset.Builder> found = changes.currentAsset(channels.resolve(command.getAssetId()));
    refused =
        found.isEmpty()
            ? channels.notFound("asset_id", command.getAssetId())
            : unavailable(found.get(), "asset_id");
    if (refused != null) {
      return refused;
    }
    if (exists(command.getLeaseId())) {
      return Rejections.invalid("lease_id", "the lease \"" + command.getLeaseId() + "\" exists");
    }
    Asset.Builder asset = found.orElseThrow();
    Life life = life(command.getTtlSeconds(), command.getSessionId());
    book.grant(command.getLeaseId(), asset, command.getAcquiredBy(), life, time);
    return Outcome.newBuilder()
        .setLeaseGranted(LeaseGranted.newBuilder().setAsset(asset).setLeaseId(command.getLeaseId()))
        .build();
  }

  /** Grants a lease on each asset, or on none if any is rejected. */
  Outcome acquire(AcquireLeases command, EntryContext time) {
    Outcome refused = malformed(command);
    if (refused == null) {
      int count = command.getAssetIdsCount();
      refused = refusal(command.getTtlSeconds(), command.getSessionId(), count, time);
    }
    if (refused != null) {
      return refused;
    }
    List<Asset.Builder> assets = new ArrayList<>(command.getAssetIdsCount());
    ChannelRows channels = new ChannelRows(sql, time.formatLevel());
    Set<String> named = new HashSet<>();
    for (String reference : command.getAssetIdsList()) {
      String field = "asset_ids[" + assets.size() + "]";
      String id = channels.resolve(reference);
      Optional<Asset.Builder> found = changes.currentAsset(id);
      refused =
          found.isEmpty() ? channels.notFound(field, reference) : unavailable(found.get(), field);
      if (refused != null) {
        return refused;
      }
      if (!named.add(id)) {
        return Rejections.invalid(
            field, "the asset \"" + id + "\" is named twice, through a channel");
      }
      assets.add(found.orElseThrow());
    }
    for (String leaseId : command.getLeaseIdsList()) {
      if (exists(leaseId)) {
        return Rejections.invalid("lease_ids", "the lease \"" + leaseId + "\" exists");
      }
    }
    Life life = life(command.getTtlSeconds(), command.getSessionId());
    LeasesGranted.Builder granted =
        LeasesGranted.newBuilder().addAllLeaseIds(command.getLeaseIdsList());
    if (time.has(FormatFeature.SIZE_LIMITS) && labelChars(assets) > LABEL_CHARS_MAX) {
      assets.forEach(Asset.Builder::clearLabels);
    }
    for (int i = 0; i < assets.size(); i++) {
      Asset.Builder asset = assets.get(i);
      book.grant(command.getLeaseIds(i), asset, command.getAcquiredBy(), life, time);
      granted
          .addAssets(asset)
          .addLeases(
              LeaseRow.find(sql, command.getLeaseIds(i))
                  .orElseThrow()
                  .toMessage(time.clockMillis()));
    }
    return Outcome.newBuilder().setLeasesGranted(granted).build();
  }

  private static long labelChars(List<Asset.Builder> assets) {
    long chars = 0;
    for (Asset.Builder asset : assets) {
      for (Map.Entry<String, String> label : asset.getLabelsMap().entrySet()) {
        chars += label.getKey().length() + label.getValue().length();
      }
    }
    return chars;
  }

  /**
   * Renews each lease independently. Expired leases are reported as not found. Leases of a session
   * are left unchanged, and so are permanent leases unless the command gives a TTL.
   */
  Outcome renew(RenewLeases command, EntryContext time) {
    Outcome refused = refusal(command.getTtlSeconds(), "", 0, time);
    if (refused != null) {
      return refused;
    }
    LeasesRenewed.Builder renewed = LeasesRenewed.newBuilder();
    for (String id : new LinkedHashSet<>(command.getLeaseIdsList())) {
      Optional<LeaseRow> found = LeaseRow.findLive(sql, id, time.clockMillis());
      if (found.isEmpty()) {
        renewed.addNotFoundIds(id);
      } else {
        LeaseRow lease = renew(found.get(), command.getTtlSeconds() * 1000, time);
        renewed.addRenewed(lease.toMessage(time.clockMillis()));
      }
    }
    return Outcome.newBuilder().setLeasesRenewed(renewed).build();
  }

  private LeaseRow renew(LeaseRow lease, long newTtlMillis, EntryContext time) {
    long ttlMillis = newTtlMillis == 0 ? lease.ttlMillis() : newTtlMillis;
    if (lease.sessionId() != null || ttlMillis == 0) {
      return lease;
    }
    // A TTL that was valid when the lease was granted could overflow cluster time now.
    long endsAt = time.clockMillis() + Math.min(ttlMillis, Long.MAX_VALUE - time.clockMillis());
    sql.updateOne(RENEW, ttlMillis, endsAt, lease.id());
    return lease.renewed(ttlMillis, endsAt);
  }

  private boolean exists(String leaseId) {
    return sql.first(LEASE_EXISTS, row -> true, leaseId).isPresent();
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
  @Nullable Outcome refusal(long ttlSeconds, String sessionId, int count, EntryContext time) {
    if (ttlSeconds < 0) {
      return Rejections.invalid("ttl_seconds", ttlSeconds + " is negative");
    }
    if (ttlSeconds > (Long.MAX_VALUE - time.clockMillis()) / 1000) {
      return Rejections.invalid("ttl_seconds", ttlSeconds + " is too large");
    }
    if (sessionId.isEmpty()) {
      return null;
    }
    if (ttlSeconds != 0) {
      return Rejections.invalid("ttl_seconds", "must be 0 for a lease of a session");
    }
    Optional<SessionRow> session = SessionRow.findLive(sql, sessionId, time.clockMillis());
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
