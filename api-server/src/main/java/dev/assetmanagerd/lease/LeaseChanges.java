package dev.assetmanagerd.lease;

import com.google.protobuf.Message;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.lease.v1.AcquireLeasesRequest;
import dev.assetmanagerd.lease.v1.AcquireLeasesResponse;
import dev.assetmanagerd.lease.v1.AttachLeasesRequest;
import dev.assetmanagerd.lease.v1.AttachLeasesResponse;
import dev.assetmanagerd.lease.v1.CloseSessionRequest;
import dev.assetmanagerd.lease.v1.CloseSessionResponse;
import dev.assetmanagerd.lease.v1.KeepSessionRequest;
import dev.assetmanagerd.lease.v1.KeepSessionResponse;
import dev.assetmanagerd.lease.v1.OpenSessionRequest;
import dev.assetmanagerd.lease.v1.OpenSessionResponse;
import dev.assetmanagerd.lease.v1.ReleaseHolderRequest;
import dev.assetmanagerd.lease.v1.ReleaseHolderResponse;
import dev.assetmanagerd.lease.v1.RenewLeasesRequest;
import dev.assetmanagerd.lease.v1.RenewLeasesResponse;
import dev.assetmanagerd.log.v1.CloseSession;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.KeepSession;
import dev.assetmanagerd.log.v1.LeasesAttached;
import dev.assetmanagerd.log.v1.LeasesGranted;
import dev.assetmanagerd.log.v1.LeasesReleased;
import dev.assetmanagerd.log.v1.LeasesRenewed;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.ReleaseLeases;
import dev.assetmanagerd.registry.sql.PageBytes;
import dev.assetmanagerd.settings.LeaseLimits;
import io.grpc.Deadline;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The calls of the lease service that change leases or sessions. */
final class LeaseChanges {
  private static final int RELEASED_PER_COMMAND = 1000;

  private final RegistryAccess registry;
  private final LeaseLimits limits;

  LeaseChanges(RegistryAccess registry, LeaseLimits limits) {
    this.registry = registry;
    this.limits = limits;
  }

  CompletableFuture<AcquireLeasesResponse> acquire(CallScope scope, AcquireLeasesRequest request) {
    return change(
            scope,
            Command.newBuilder().setAcquireLeases(LeaseRequestChecks.acquire(request, limits)))
        .thenApply(outcome -> {
          LeasesGranted granted = outcome.getLeasesGranted();
          AcquireLeasesResponse.Builder response =
              AcquireLeasesResponse.newBuilder().addAllLeases(granted.getLeasesList());
          if (bytes(granted.getAssetsList()) <= PageBytes.MAX) {
            response.addAllAssets(granted.getAssetsList());
          }
          return response.build();
        });
  }

  private static long bytes(List<? extends Message> messages) {
    return messages.stream().mapToLong(Message::getSerializedSize).sum();
  }

  CompletableFuture<RenewLeasesResponse> renew(CallScope scope, RenewLeasesRequest request) {
    return change(
            scope, Command.newBuilder().setRenewLeases(LeaseRequestChecks.renew(request, limits)))
        .thenApply(outcome -> {
          LeasesRenewed renewed = outcome.getLeasesRenewed();
          return RenewLeasesResponse.newBuilder()
              .addAllRenewed(renewed.getRenewedList())
              .addAllNotFoundIds(renewed.getNotFoundIdsList())
              .build();
        });
  }

  /** Releases the leases in batches, with one command for each, until the holder has none left. */
  ReleaseHolderResponse releaseHolder(CallScope scope, ReleaseHolderRequest request) {
    String holder = LeaseRequestChecks.holder(request.getAcquiredBy());
    var release = ReleaseLeases.newBuilder().setAcquiredBy(holder).setLimit(RELEASED_PER_COMMAND);
    Deadline deadline = registry.deadline();
    int count = 0;
    for (int batch = 0; ; batch++) {
      Command.Builder command = scope.keyed(Command.newBuilder().setReleaseLeases(release), batch);
      LeasesReleased released =
          registry.proposeAndWait(scope, command, deadline).getLeasesReleased();
      count += released.getLeaseIdsCount();
      if (!released.getMore()) {
        return ReleaseHolderResponse.newBuilder().setReleased(count).build();
      }
    }
  }

  OpenSessionResponse open(CallScope scope, OpenSessionRequest request) {
    Outcome outcome =
        changeAndWait(
            scope, Command.newBuilder().setOpenSession(LeaseRequestChecks.open(request, limits)));
    return OpenSessionResponse.newBuilder()
        .setSession(outcome.getSessionKept().getSession())
        .build();
  }

  CompletableFuture<KeepSessionResponse> keep(CallScope scope, KeepSessionRequest request) {
    String id = FieldChecks.id("session_id", request.getSessionId());
    var command = Command.newBuilder().setKeepSession(KeepSession.newBuilder().setSessionId(id));
    // Not keyed, because a replayed answer would report a renewal that did not happen.
    return registry
        .propose(scope, scope.withOrigin(command), registry.deadline())
        .thenApply(outcome ->
            KeepSessionResponse.newBuilder()
                .setSession(outcome.getSessionKept().getSession())
                .build());
  }

  AttachLeasesResponse attach(CallScope scope, AttachLeasesRequest request) {
    Outcome outcome =
        changeAndWait(
            scope, Command.newBuilder().setAttachLeases(LeaseRequestChecks.attach(request)));
    LeasesAttached attached = outcome.getLeasesAttached();
    return AttachLeasesResponse.newBuilder()
        .addAllAttached(attached.getAttachedList())
        .addAllNotFoundIds(attached.getNotFoundIdsList())
        .build();
  }

  CloseSessionResponse close(CallScope scope, CloseSessionRequest request) {
    String id = FieldChecks.id("session_id", request.getSessionId());
    Outcome outcome =
        changeAndWait(
            scope,
            Command.newBuilder().setCloseSession(CloseSession.newBuilder().setSessionId(id)));
    return CloseSessionResponse.newBuilder()
        .setLeasesEnded(outcome.getSessionClosed().getLeasesEnded())
        .build();
  }

  private Outcome changeAndWait(CallScope scope, Command.Builder command) {
    return registry.proposeAndWait(scope, scope.keyed(command), registry.deadline());
  }

  private CompletableFuture<Outcome> change(CallScope scope, Command.Builder command) {
    return registry.propose(scope, scope.keyed(command), registry.deadline());
  }
}
