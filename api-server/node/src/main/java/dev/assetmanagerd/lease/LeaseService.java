package dev.assetmanagerd.lease;

import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.lease.v1.AcquireLeasesRequest;
import dev.assetmanagerd.lease.v1.AcquireLeasesResponse;
import dev.assetmanagerd.lease.v1.AttachLeasesRequest;
import dev.assetmanagerd.lease.v1.AttachLeasesResponse;
import dev.assetmanagerd.lease.v1.CloseSessionRequest;
import dev.assetmanagerd.lease.v1.CloseSessionResponse;
import dev.assetmanagerd.lease.v1.FindIdsRequest;
import dev.assetmanagerd.lease.v1.FindIdsResponse;
import dev.assetmanagerd.lease.v1.GetLeaseRequest;
import dev.assetmanagerd.lease.v1.GetLeaseResponse;
import dev.assetmanagerd.lease.v1.KeepSessionRequest;
import dev.assetmanagerd.lease.v1.KeepSessionResponse;
import dev.assetmanagerd.lease.v1.LeaseServiceGrpc;
import dev.assetmanagerd.lease.v1.ListLeasesRequest;
import dev.assetmanagerd.lease.v1.ListLeasesResponse;
import dev.assetmanagerd.lease.v1.ListSessionsRequest;
import dev.assetmanagerd.lease.v1.ListSessionsResponse;
import dev.assetmanagerd.lease.v1.OpenSessionRequest;
import dev.assetmanagerd.lease.v1.OpenSessionResponse;
import dev.assetmanagerd.lease.v1.ReconcileSessionRequest;
import dev.assetmanagerd.lease.v1.ReconcileSessionResponse;
import dev.assetmanagerd.lease.v1.ReleaseHolderRequest;
import dev.assetmanagerd.lease.v1.ReleaseHolderResponse;
import dev.assetmanagerd.lease.v1.RenewLeasesRequest;
import dev.assetmanagerd.lease.v1.RenewLeasesResponse;
import dev.assetmanagerd.settings.LeaseLimits;
import io.grpc.stub.StreamObserver;

/** The calls of the lease service. No call blocks a thread while it waits. */
public final class LeaseService implements LeaseServiceGrpc.AsyncService {
  private final LeaseChanges changes;
  private final LeaseReads reads;

  public LeaseService(RegistryAccess registry, LeaseLimits limits) {
    this.changes = new LeaseChanges(registry, limits);
    this.reads = new LeaseReads(registry);
  }

  @Override
  public void acquireLeases(
      AcquireLeasesRequest request, StreamObserver<AcquireLeasesResponse> response) {
    UnaryResponses.answer(request, response, changes::acquire);
  }

  @Override
  public void renewLeases(
      RenewLeasesRequest request, StreamObserver<RenewLeasesResponse> response) {
    UnaryResponses.answer(request, response, changes::renew);
  }

  @Override
  public void getLease(GetLeaseRequest request, StreamObserver<GetLeaseResponse> response) {
    UnaryResponses.answer(request, response, reads::get);
  }

  @Override
  public void listLeases(ListLeasesRequest request, StreamObserver<ListLeasesResponse> response) {
    UnaryResponses.answer(request, response, reads::list);
  }

  @Override
  public void releaseHolder(
      ReleaseHolderRequest request, StreamObserver<ReleaseHolderResponse> response) {
    UnaryResponses.answer(request, response, changes::releaseHolder);
  }

  @Override
  public void openSession(
      OpenSessionRequest request, StreamObserver<OpenSessionResponse> response) {
    UnaryResponses.answer(request, response, changes::open);
  }

  @Override
  public void keepSession(
      KeepSessionRequest request, StreamObserver<KeepSessionResponse> response) {
    UnaryResponses.answer(request, response, changes::keep);
  }

  @Override
  public void attachLeases(
      AttachLeasesRequest request, StreamObserver<AttachLeasesResponse> response) {
    UnaryResponses.answer(request, response, changes::attach);
  }

  @Override
  public void reconcileSession(
      ReconcileSessionRequest request, StreamObserver<ReconcileSessionResponse> response) {
    UnaryResponses.answer(request, response, reads::reconcile);
  }

  @Override
  public void closeSession(
      CloseSessionRequest request, StreamObserver<CloseSessionResponse> response) {
    UnaryResponses.answer(request, response, changes::close);
  }

  @Override
  public void listSessions(
      ListSessionsRequest request, StreamObserver<ListSessionsResponse> response) {
    UnaryResponses.answer(request, response, reads::sessions);
  }

  @Override
  public void findIds(FindIdsRequest request, StreamObserver<FindIdsResponse> response) {
    UnaryResponses.answer(request, response, reads::findIds);
  }
}
