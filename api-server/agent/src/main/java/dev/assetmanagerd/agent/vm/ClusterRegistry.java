package dev.assetmanagerd.agent.vm;

import dev.assetmanagerd.agent.catalog.OfflineAnswers;
import dev.assetmanagerd.agent.cluster.Cluster;
import dev.assetmanagerd.agent.cluster.Nodes;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.OwnerServiceGrpc;
import dev.assetmanagerd.vm.v1.SyncVmResponse;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Carries the messages about owners to the cluster. */
record ClusterRegistry(Cluster cluster, OfflineAnswers offline) implements Ownership.Registry {
  @Override
  public SyncVmResponse send(HostState state) {
    return await(call(state)).message();
  }

  @Override
  public Optional<SyncVmResponse> read(HostState state) {
    return Optional.of(
            await(
                offline.either(
                    CallScope.current(), () -> call(state), SyncVmResponse::getDefaultInstance)))
        .filter(reply -> !reply.node().isEmpty())
        .map(Nodes.Reply::message);
  }

  private CompletableFuture<Nodes.Reply<SyncVmResponse>> call(HostState state) {
    return cluster.readAtLeader(OwnerServiceGrpc.getSyncVmMethod(), state, new Metadata());
  }

  private static <T> T await(CompletableFuture<T> call) {
    try {
      return Cluster.await(call);
    } catch (StatusRuntimeException e) {
      throw e.getStatus().getCode() == Status.Code.UNIMPLEMENTED
          ? ErrorReason.UPGRADE_NEEDED.error(
              "the node runs an older program, which does not support VMs; upgrade the"
                  + " cluster")
          : e;
    }
  }
}
