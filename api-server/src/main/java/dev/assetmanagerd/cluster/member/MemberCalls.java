package dev.assetmanagerd.cluster.member;

import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.cluster.member.MemberChanges.Done;
import dev.assetmanagerd.cluster.peer.LocalNode;
import dev.assetmanagerd.cluster.peer.NodeConnections;
import dev.assetmanagerd.cluster.v1.AddMemberRequest;
import dev.assetmanagerd.cluster.v1.AddMemberResponse;
import dev.assetmanagerd.cluster.v1.ClusterServiceGrpc;
import dev.assetmanagerd.cluster.v1.ListMembersRequest;
import dev.assetmanagerd.cluster.v1.ListMembersResponse;
import dev.assetmanagerd.cluster.v1.PromoteMemberRequest;
import dev.assetmanagerd.cluster.v1.PromoteMemberResponse;
import dev.assetmanagerd.cluster.v1.RemoveMemberRequest;
import dev.assetmanagerd.cluster.v1.RemoveMemberResponse;
import dev.assetmanagerd.cluster.v1.ReplaceMemberRequest;
import dev.assetmanagerd.cluster.v1.ReplaceMemberResponse;
import dev.assetmanagerd.node.v1.NodeStatus;
import dev.assetmanagerd.raft.membership.Member;
import dev.assetmanagerd.raft.membership.MemberProgress;
import dev.assetmanagerd.raft.membership.Members;
import dev.assetmanagerd.raft.membership.Membership;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Answers the calls about members on the leader. Other nodes forward them here. Thread-safe. */
public final class MemberCalls {
  private final String selfId;
  private final String clusterId;
  private final String lineage;
  private final IntSupplier formatLevel;
  private final Membership membership;
  private final MemberChanges changes;
  private final LocalNode node;
  private final NodeConnections links;
  private final LeadershipTransfer transfer;
  private final ClusterChangeAudit trail;
  private final Executor executor;
  private final LongSupplier nanoClock;

  /**
   * @param lineage of the cluster; empty for its first generation
   * @param formatLevel returns the current format level of the registry
   * @param executor may be blocked
   * @param nanoClock monotonic clock
   */
  public MemberCalls(
      String selfId,
      String clusterId,
      String lineage,
      IntSupplier formatLevel,
      Membership membership,
      LocalNode node,
      NodeConnections links,
      LeadershipTransfer transfer,
      ClusterChangeAudit trail,
      Executor executor,
      LongSupplier nanoClock) {
    this.selfId = selfId;
    this.clusterId = clusterId;
    this.lineage = lineage;
    this.formatLevel = formatLevel;
    this.membership = membership;
    this.changes = new MemberChanges(clusterId, lineage, membership, links);
    this.node = node;
    this.links = links;
    this.transfer = transfer;
    this.trail = trail;
    this.executor = executor;
    this.nanoClock = nanoClock;
  }

  public CompletableFuture<ListMembersResponse> list(
      ListMembersRequest request, Deadline deadline) {
    return node.readIndex("", deadline)
        .thenCompose(proven -> {
          Members now = membership.current();
          List<CompletableFuture<dev.assetmanagerd.cluster.v1.Member>> members =
              now.all().stream()
                  .map(member -> described(member, request.getIncludeApplied()))
                  .toList();
          return CompletableFuture.allOf(members.toArray(CompletableFuture[]::new))
              .thenApply(done ->
                  ListMembersResponse.newBuilder()
                      .setClusterId(clusterId)
                      .setLineage(lineage)
                      .setFormatLevel(formatLevel.getAsInt())
                      .addAllMembers(members.stream().map(CompletableFuture::resultNow).toList())
                      .setConfigurationIndex(now.index())
                      .setCommitIndex(membership.commitIndex())
                      .setChanging(!now.settled())
                      .build());
        });
  }

  public CompletableFuture<AddMemberResponse> add(AddMemberRequest request, Deadline deadline) {
    long start = nanoClock.getAsLong();
    return change(
        ClusterServiceGrpc.getAddMemberMethod(),
        List.of(request.getNodeId().isEmpty() ? request.getApiAddress() : request.getNodeId()),
        () -> {
          Done done =
              changes.add(
                  request.getApiAddress(), request.getNodeId(), request.getListener(), deadline);
          return AddMemberResponse.newBuilder()
              .setMember(described(done.member()))
              .setCaughtUpIndex(done.caughtUpIndex())
              .setTookMillis(millisSince(start))
              .build();
        });
  }

  public CompletableFuture<PromoteMemberResponse> promote(
      PromoteMemberRequest request, Deadline deadline) {
    long start = nanoClock.getAsLong();
    return change(
        ClusterServiceGrpc.getPromoteMemberMethod(),
        List.of(request.getNodeId()),
        () ->
            PromoteMemberResponse.newBuilder()
                .setMember(described(changes.promote(request.getNodeId(), deadline)))
                .setTookMillis(millisSince(start))
                .build());
  }

  public CompletableFuture<RemoveMemberResponse> remove(
      RemoveMemberRequest request, Deadline deadline) {
    if (request.getNodeId().equals(selfId)) {
      Metadata caller = caller();
      return CompletableFuture.runAsync(
              () -> changes.checkRemoval(selfId, request.getForce()), executor)
          .thenCompose(allowed ->
              onSuccessor(ClusterServiceGrpc.getRemoveMemberMethod(), request, deadline, caller));
    }
    long start = nanoClock.getAsLong();
    return change(
        ClusterServiceGrpc.getRemoveMemberMethod(),
        List.of(request.getNodeId()),
        () ->
            RemoveMemberResponse.newBuilder()
                .setRemoved(changes.remove(request.getNodeId(), request.getForce(), deadline))
                .setTookMillis(millisSince(start))
                .build());
  }

  public CompletableFuture<ReplaceMemberResponse> replace(
      ReplaceMemberRequest request, Deadline deadline) {
    if (request.getNodeId().equals(selfId) && membership.current().voters().size() > 1) {
      return onSuccessor(ClusterServiceGrpc.getReplaceMemberMethod(), request, deadline, caller());
    }
    long start = nanoClock.getAsLong();
    return change(
        ClusterServiceGrpc.getReplaceMemberMethod(),
        Stream.of(request.getNodeId(), request.getNewNodeId()).filter(id -> !id.isEmpty()).toList(),
        () -> {
          Done done =
              changes.replace(
                  request.getNodeId(), request.getApiAddress(), request.getNewNodeId(), deadline);
          return ReplaceMemberResponse.newBuilder()
              .setMember(described(done.member()))
              .setCaughtUpIndex(done.caughtUpIndex())
              .setTookMillis(millisSince(start))
              .build();
        });
  }

  private <S> CompletableFuture<S> change(
      MethodDescriptor<?, S> method, List<String> nodeIds, Supplier<S> change) {
    return trail.audited(method, nodeIds, () -> CompletableFuture.supplyAsync(change, executor));
  }

  /**
   * Returns headers with the caller of the current thread, for a call that another node completes.
   */
  private static Metadata caller() {
    Metadata headers = new Metadata();
    Caller.passOn(headers);
    return headers;
  }

  /**
   * Transfers leadership and lets the new leader complete the call, because a leader does not
   * remove itself.
   */
  private <Q, S> CompletableFuture<S> onSuccessor(
      MethodDescriptor<Q, S> method, Q request, Deadline deadline, Metadata caller) {
    return transfer
        .to("", deadline)
        .thenCompose(done ->
            links.callAt(
                membership
                    .current()
                    .find(done.getLeaderId())
                    .map(leader -> leader.peer().apiAddress())
                    .orElseThrow(),
                method,
                request,
                deadline,
                caller));
  }

  private CompletableFuture<dev.assetmanagerd.cluster.v1.Member> described(
      Member member, boolean withApplied) {
    dev.assetmanagerd.cluster.v1.Member described = described(member);
    if (!withApplied) {
      return CompletableFuture.completedFuture(described);
    }
    CompletableFuture<Long> applied =
        member.id().equals(selfId)
            ? node.status(false).thenApply(NodeStatus::getAppliedIndex)
            : MemberChanges.applied(links, member.id());
    return applied
        .exceptionally(unreachable -> -1L)
        .thenApply(index -> described.toBuilder().setAppliedIndex(index).build());
  }

  private dev.assetmanagerd.cluster.v1.Member described(Member member) {
    MemberProgress progress = membership.progress(member.id());
    return dev.assetmanagerd.cluster.v1.Member.newBuilder()
        .setNodeId(member.id())
        .setRole(member.role())
        .setRaftAddress(member.peer().raftAddress())
        .setApiAddress(member.peer().apiAddress())
        .setLeader(member.id().equals(selfId))
        .setMatchIndex(progress.matchIndex())
        .setAppliedIndex(-1)
        .setLastContactMillis(progress.contactMillis())
        .build();
  }

  private long millisSince(long startNanos) {
    return TimeUnit.NANOSECONDS.toMillis(nanoClock.getAsLong() - startNanos);
  }
}
