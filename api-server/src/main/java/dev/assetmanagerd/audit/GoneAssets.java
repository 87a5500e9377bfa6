package dev.assetmanagerd.audit;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.audit.v1.Event;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.garbage.v1.ExplainAssetResponse;
import dev.assetmanagerd.garbage.v1.ExplainAssetResponse.Kind;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.registry.model.AuditPage;
import dev.assetmanagerd.registry.model.AuditQuery;
import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Instant;
import java.util.Optional;
import java.util.function.Supplier;

/** Completes the answers of ExplainAsset for deleted assets from the audit trail. */
public final class GoneAssets {
  private static final int PAGE = 100;

  private final RegistryAccess registry;

  public GoneAssets(RegistryAccess registry) {
    this.registry = registry;
  }

  /**
   * Returns an explanation. If that finds no asset, returns the last deletion of the id. If it
   * finds a collected one, adds the reason.
   */
  public ExplainAssetResponse orGone(String id, Supplier<ExplainAssetResponse> explanation) {
    Deadline deadline = registry.deadline();
    ExplainAssetResponse response;
    try {
      response = explanation.get();
    } catch (StatusRuntimeException e) {
      // The trail does not say which VM or scope an asset belonged to.
      if (e.getStatus().getCode() != Status.Code.NOT_FOUND || RegistryAccess.isConfined()) {
        throw e;
      }
      return gone(id, lastDeletion(id, deadline).orElseThrow(() -> e));
    }
    return response.getReasons(0).getKind() == Kind.KIND_DELETED
        ? lastDeletion(response.getAsset().getId(), deadline)
            .filter(entry ->
                entry.change().getDeletion().getReason() == MarkDeleting.Reason.REASON_GARBAGE)
            .map(entry -> withReason(response.toBuilder(), Kind.KIND_DELETED, entry))
            .orElse(response)
        : response;
  }

  /** Each page has a short read of its own, because the trail may have millions of events. */
  private Optional<AuditPage.Entry> lastDeletion(String id, Deadline deadline) {
    Long before = null;
    while (!deadline.isExpired()) {
      var query = new AuditQuery(null, null, id, null, null, before, PAGE);
      AuditPage page = registry.readLocal(view -> view.auditEvents(query));
      Optional<AuditPage.Entry> found =
          page.events().stream().filter(entry -> deletes(entry.event(), id)).findFirst();
      before = page.next();
      if (found.isPresent() || before == null) {
        return found;
      }
    }
    throw Status.DEADLINE_EXCEEDED
        .withDescription(
            "asset_id: no asset has this id now, and searching the audit trail for its deletion timed out")
        .asRuntimeException();
  }

  /** Below format level 12, the event of a deletion has the ids of the deleted assets alone. */
  private static boolean deletes(Event event, String id) {
    return event.getDeletedIdsCount() > 0
        ? event.getDeletedIdsList().contains(id)
        : event.getAction().equals("mark_deleting")
            && event.getRefusal().isEmpty()
            && event.getIdsList().contains(id);
  }

  private static ExplainAssetResponse gone(String id, AuditPage.Entry entry) {
    Event event = entry.event();
    String message =
        "it was deleted at %s %s, and can no longer be undeleted"
            .formatted(
                Instant.ofEpochSecond(event.getTimeMillis() / 1000),
                event.getCaller().isEmpty() ? "by the cluster" : "by " + event.getCaller());
    ExplainAssetResponse.Builder response =
        ExplainAssetResponse.newBuilder()
            .setAsset(Asset.newBuilder().setId(id).setStatus(AssetStatus.ASSET_STATUS_DELETING));
    response.addReasonsBuilder().setKind(Kind.KIND_GONE).setMessage(message);
    return withReason(response, Kind.KIND_GONE, entry);
  }

  private static ExplainAssetResponse withReason(
      ExplainAssetResponse.Builder response, Kind kind, AuditPage.Entry entry) {
    String reason = DeletionReason.of(entry.change());
    if (!reason.isEmpty()) {
      response.addReasonsBuilder().setKind(kind).setMessage(reason);
    }
    return response.build();
  }
}
