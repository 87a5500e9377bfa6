package dev.assetmanagerd.raft.ratis;

import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.client.impl.ClientProtoUtils;
import org.apache.ratis.proto.RaftProtos.ReadIndexRequestProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.apache.ratis.thirdparty.io.grpc.StatusRuntimeException;
import org.apache.ratis.util.JavaUtils;
import org.jspecify.annotations.Nullable;

/**
 * Tests the connection to a member for {@link UnresponsivePeers} by requesting a read index. No
 * other Ratis request shares the connection of entries and snapshots, is answered while those are
 * processed, and has no side effects. Delete this class together with that one.
 */
final class PeerProbe {
  private final RaftServer server;
  private final RaftServer.Division division;
  private final ClientId clientId = ClientId.randomId();

  PeerProbe(RaftServer server, RaftServer.Division division) {
    this.server = server;
    this.division = division;
  }

  /**
   * Completes with whether the member's Raft server answers, even with a refusal. Completes within
   * Ratis's request timeout and never fails.
   */
  CompletableFuture<Boolean> at(String member) {
    try {
      return server
          .getServerRpc()
          .async()
          .readIndexAsync(question(RaftPeerId.valueOf(member)))
          .handle((reply, failure) -> failure == null || isAnswer(failure));
    } catch (IOException | RuntimeException e) {
      return CompletableFuture.completedFuture(false);
    }
  }

  /** Whether a failure is a refusal sent by the member, which Ratis reports as gRPC INTERNAL. */
  private static boolean isAnswer(@Nullable Throwable failure) {
    return JavaUtils.unwrapCompletionException(failure) instanceof StatusRuntimeException refusal
        && refusal.getStatus().getCode() == Status.Code.INTERNAL;
  }

  private ReadIndexRequestProto question(RaftPeerId member) {
    RaftClientRequest read =
        RaftClientRequest.newBuilder()
            .setClientId(clientId)
            .setServerId(member)
            .setGroupId(division.getMemberId().getGroupId())
            .setCallId(0)
            .setMessage(Message.EMPTY)
            .setType(RaftClientRequest.readRequestType())
            .build();
    return ReadIndexRequestProto.newBuilder()
        .setServerRequest(
            ClientProtoUtils.toRaftRpcRequestProtoBuilder(division.getMemberId(), member))
        .setClientRequest(ClientProtoUtils.toRaftClientRequestProto(read, false))
        .build();
  }
}
