package dev.assetmanagerd.lease;

import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.PageToken;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.lease.LeaseRequestChecks.Needed;
import dev.assetmanagerd.lease.LeaseRequestChecks.Page;
import dev.assetmanagerd.lease.v1.FindIdsRequest;
import dev.assetmanagerd.lease.v1.FindIdsResponse;
import dev.assetmanagerd.lease.v1.GetLeaseRequest;
import dev.assetmanagerd.lease.v1.GetLeaseResponse;
import dev.assetmanagerd.lease.v1.Lease;
import dev.assetmanagerd.lease.v1.ListLeasesRequest;
import dev.assetmanagerd.lease.v1.ListLeasesResponse;
import dev.assetmanagerd.lease.v1.ListSessionsRequest;
import dev.assetmanagerd.lease.v1.ListSessionsResponse;
import dev.assetmanagerd.lease.v1.ReconcileSessionRequest;
import dev.assetmanagerd.lease.v1.ReconcileSessionResponse;
import dev.assetmanagerd.lease.v1.ReconcileSessionResponse.Missing;
import dev.assetmanagerd.lease.v1.Session;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.LeaseQuery;
import dev.assetmanagerd.registry.sql.PageBytes;
import io.grpc.Deadline;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** The calls of the lease service that only read. */
final class LeaseReads {
  private static final int LEASES_PER_QUERY = 1000;
  private static final int MAX_FOUND_IDS = 10;

  private final RegistryAccess registry;

  LeaseReads(RegistryAccess registry) {
    this.registry = registry;
  }

  GetLeaseResponse get(CallScope scope, GetLeaseRequest request) {
    String id = FieldChecks.id("lease_id", request.getLeaseId());
    Deadline deadline = registry.deadline();
    return registry.readAndWait(
        scope,
        deadline,
        view ->
            GetLeaseResponse.newBuilder()
                .setLease(
                    view.leases()
                        .find(id)
                        .orElseThrow(() ->
                            ApiErrors.notFound(
                                "lease_id: there is no lease " + ApiErrors.quoted(id))))
                .build());
  }

  FindIdsResponse findIds(CallScope scope, FindIdsRequest request) {
    String prefix = FieldChecks.id("prefix", request.getPrefix());
    String suffix =
        FieldChecks.requiredText("suffix", request.getSuffix(), FieldChecks.MAX_NAME_CHARS);
    return registry.readAndWait(
        scope,
        registry.deadline(),
        view ->
            FindIdsResponse.newBuilder()
                .addAllIds(view.ids(prefix, suffix, MAX_FOUND_IDS))
                .build());
  }

  ListLeasesResponse list(CallScope scope, ListLeasesRequest request) {
    Page<ListLeasesRequest> page = LeaseRequestChecks.list(request);
    LeaseQuery query =
        new LeaseQuery(
            FieldChecks.orNull(request.getAssetId()),
            FieldChecks.orNull(request.getAcquiredBy()),
            FieldChecks.orNull(request.getSessionId()),
            LeaseRequestChecks.millisOrNull(request.getExpiringWithinSeconds()),
            page.afterId(),
            page.size() + 1);
    Deadline deadline = registry.deadline();
    var found = registry.readAndWait(scope, deadline, view -> view.leases().list(query));
    return ListLeasesResponse.newBuilder()
        .addAllLeases(firstOf(found, page))
        .setNextPageToken(token(found, page, Lease::getId))
        .build();
  }

  ListSessionsResponse sessions(CallScope scope, ListSessionsRequest request) {
    Page<ListSessionsRequest> page = LeaseRequestChecks.list(request);
    Deadline deadline = registry.deadline();
    var found =
        registry.readAndWait(
            scope, deadline, view -> view.leases().sessions(page.afterId(), page.size() + 1));
    return ListSessionsResponse.newBuilder()
        .addAllSessions(firstOf(found, page))
        .setNextPageToken(token(found, page, Session::getId))
        .build();
  }

  /**
   * Queries ask for one entry more than the page may have, to see whether there is another page.
   */
  private static <T> List<T> firstOf(List<T> found, Page<?> page) {
    return found.size() > page.size() ? found.subList(0, page.size()) : found;
  }

  private static <T> String token(List<T> found, Page<?> page, Function<T, String> id) {
    return found.size() > page.size()
        ? PageToken.encode(id.apply(found.get(page.size() - 1)), page.filters())
        : "";
  }

  /** Always a linearizable read, because hosts release leases by its result. */
  CompletableFuture<ReconcileSessionResponse> reconcile(
      CallScope scope, ReconcileSessionRequest request) {
    String sessionId = FieldChecks.id("session_id", request.getSessionId());
    Set<Needed> needed = LeaseRequestChecks.running(request);
    Deadline deadline = registry.deadline();
    return registry.readLinearizableUnconfined(
        deadline, view -> difference(needed, leases(view, sessionId)));
  }

  private static List<Lease> leases(RegistryView view, String sessionId) {
    if (view.leases().session(sessionId).isEmpty()) {
      throw ApiErrors.notFound(
          "session_id: there is no session "
              + ApiErrors.quoted(sessionId)
              + "; it may have expired, and its leases with it");
    }
    List<Lease> all = new ArrayList<>();
    List<Lease> page;
    do {
      String after = all.isEmpty() ? null : all.getLast().getId();
      page =
          view.leases().list(new LeaseQuery(null, null, sessionId, null, after, LEASES_PER_QUERY));
      all.addAll(page);
    } while (page.size() == LEASES_PER_QUERY);
    return all;
  }

  private static ReconcileSessionResponse difference(Set<Needed> needed, List<Lease> leases) {
    Set<Needed> held = new HashSet<>();
    List<Lease> surplus = new ArrayList<>();
    for (Lease lease : leases) {
      Needed purpose = new Needed(lease.getAcquiredBy(), lease.getAssetId());
      held.add(purpose);
      if (!needed.contains(purpose)) {
        surplus.add(lease);
      }
    }
    List<Missing> missing =
        needed.stream()
            .filter(purpose -> !held.contains(purpose))
            .map(purpose ->
                Missing.newBuilder()
                    .setAcquiredBy(purpose.holder())
                    .setAssetId(purpose.assetId())
                    .build())
            .toList();
    return truncateToMessageSize(missing, surplus);
  }

  private static ReconcileSessionResponse truncateToMessageSize(
      List<Missing> missing, List<Lease> surplus) {
    ReconcileSessionResponse.Builder response = ReconcileSessionResponse.newBuilder();
    long bytes = 0;
    for (Missing each : missing) {
      bytes += each.getSerializedSize();
      if (bytes > PageBytes.MAX) {
        return response.setMore(true).build();
      }
      response.addMissing(each);
    }
    for (Lease each : surplus) {
      bytes += each.getSerializedSize();
      if (bytes > PageBytes.MAX) {
        return response.setMore(true).build();
      }
      response.addSurplus(each);
    }
    return response.build();
  }
}
