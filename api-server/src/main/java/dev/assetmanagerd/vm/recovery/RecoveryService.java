package dev.assetmanagerd.vm.recovery;

import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.recovery.v1.CheckStoreRequest;
import dev.assetmanagerd.recovery.v1.CheckStoreResponse;
import dev.assetmanagerd.recovery.v1.RecoverVmsRequest;
import dev.assetmanagerd.recovery.v1.RecoverVmsResponse;
import dev.assetmanagerd.recovery.v1.RecoveryServiceGrpc;
import io.grpc.stub.StreamObserver;
import java.io.IOException;

/** Answers the calls that repair a cluster from its store, and the store from its hosts. */
public record RecoveryService(VmRecovery recovery, Check check)
    implements RecoveryServiceGrpc.AsyncService {
  /** Checks one page of assets. Blocks. */
  public interface Check {
    CheckStoreResponse run(CheckStoreRequest request) throws IOException;
  }

  @Override
  public void recoverVms(RecoverVmsRequest request, StreamObserver<RecoverVmsResponse> response) {
    UnaryResponses.answerBlocking(response, () -> recovery.run(CallScope.current(), request));
  }

  @Override
  public void checkStore(CheckStoreRequest request, StreamObserver<CheckStoreResponse> response) {
    UnaryResponses.answerBlocking(
        response,
        () -> {
          if (request.getPageToken().isEmpty() && !request.getOnlyDamaged()) {
            recovery.ownership().adoptIfEmpty(request.getDryRun());
          }
          return check.run(request);
        });
  }
}
