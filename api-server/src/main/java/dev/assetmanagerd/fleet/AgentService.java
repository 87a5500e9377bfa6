package dev.assetmanagerd.fleet;

import com.google.common.net.InetAddresses;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.access.Role;
import dev.assetmanagerd.access.SecretReadLog;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.DescribeAssetsRequest;
import dev.assetmanagerd.agent.v1.DescribeAssetsResponse;
import dev.assetmanagerd.agent.v1.FindPeersRequest;
import dev.assetmanagerd.agent.v1.FindPeersResponse;
import dev.assetmanagerd.agent.v1.KnownAsset;
import dev.assetmanagerd.agent.v1.PingRequest;
import dev.assetmanagerd.agent.v1.PingResponse;
import dev.assetmanagerd.agent.v1.PreparedAssets;
import dev.assetmanagerd.agent.v1.ReportRequest;
import dev.assetmanagerd.agent.v1.ReportResponse;
import dev.assetmanagerd.agent.v1.ResolveAssetsRequest;
import dev.assetmanagerd.agent.v1.ResolveAssetsResponse;
import dev.assetmanagerd.agent.v1.SignDownloadRequest;
import dev.assetmanagerd.agent.v1.SuspectBlobRequest;
import dev.assetmanagerd.agent.v1.SuspectBlobResponse;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.asset.RegistrySparseDigests;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.CallingHost;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.call.registry.SaveReadRights;
import dev.assetmanagerd.call.registry.VmReadAudit;
import dev.assetmanagerd.client.Endpoint;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.garbage.scrub.SuspectBlobVerifier;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.host.prepare.AssetResolver;
import dev.assetmanagerd.host.prepare.PrepareRequestChecks;
import dev.assetmanagerd.host.prepare.PreparedDirectories;
import dev.assetmanagerd.log.v1.Origin;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.prepare.RegistryAssetResolver;
import dev.assetmanagerd.prepare.RepeatedPrepare;
import dev.assetmanagerd.raft.RaftNode;
import dev.assetmanagerd.raft.base.PeerSpec;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.storage.place.PlacementSource;
import dev.assetmanagerd.transfer.PackTransferPresigner;
import dev.assetmanagerd.transfer.v1.SignedRequest;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadPoolExecutor;

/** Answers the calls that agents make for their own work. */
public final class AgentService {
  /** Keeps a response below the size that agents accept, even with many signatures. */
  private static final int DESCRIBED_MAX = 100;

  private static final int MAX_LEASED = 5000;
  private static final int MAX_DELETIONS = 100;
  private static final int RESOLVING_MAX = 64;

  /** In a rollout, all hosts ask at the same moment. */
  private static final int QUEUED_MAX = 10_000;

  private final RegistryAccess registry;
  private final AssetResolver assets;
  private final ReportingAgents directory;
  private final DirectoryRecorder recorder;
  private final RaftNode raft;
  private final SignatureCheck signatures;
  private final SuspectBlobVerifier suspects;
  private final LostBlobReceiver heals;
  private final PackTransferPresigner direct;
  private final PendingRevocationsAndErasures standing;
  private final Executor threads;
  private final Executor answering;
  private final SecretReadLog secretReads = new SecretReadLog();

  public AgentService(
      NodeContext node,
      AssetResolver assets,
      ReportingAgents directory,
      DirectoryRecorder recorder,
      RaftNode raft,
      SignatureCheck signatures,
      SuspectBlobVerifier suspects,
      LostBlobReceiver heals,
      PackTransferPresigner direct,
      PendingRevocationsAndErasures standing) {
    this.standing = standing;
    this.direct = direct;
    this.suspects = suspects;
    this.heals = heals;
    this.signatures = signatures;
    this.registry = node.registry();
    this.assets = assets;
    this.directory = directory;
    this.recorder = recorder;
    this.raft = raft;
    this.answering = node.threads(Threads.pool("agent-answer-%d", 2));
    // A store that hangs on metadata must not take the threads of all calls.
    Executor many =
        node.threads(
            Threads.pool("agent-resolve-%d", RESOLVING_MAX, new ArrayBlockingQueue<>(QUEUED_MAX)));
    // That pool takes turns, so each call would find its thread new or out of the CPU's cache.
    ThreadPoolExecutor few = node.threads(Threads.unqueued("agent-resolve-first-%d", 2));
    few.setRejectedExecutionHandler((task, busy) -> many.execute(task));
    this.threads = few;
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.async(AgentServiceGrpc.getPingMethod(), this::ping);
    rpcs.async(AgentServiceGrpc.getReportMethod(), this::report);
    rpcs.blocking(AgentServiceGrpc.getResolveAssetsMethod(), threads, "asset_ids", this::resolve);
    rpcs.async(AgentServiceGrpc.getDescribeAssetsMethod(), this::describeAssets);
    rpcs.blocking(AgentServiceGrpc.getSignDownloadMethod(), this::signDownload);
    rpcs.blocking(AgentServiceGrpc.getSuspectBlobMethod(), this::suspectBlob);
    rpcs.receiving(AgentServiceGrpc.getHealBlobMethod(), heals::start);
    rpcs.blocking(AgentServiceGrpc.getFindPeersMethod(), this::findPeers);
  }

  private CompletableFuture<PingResponse> ping(CallScope scope, PingRequest request) {
    return raft.awaitLinearizable(registry.deadline())
        .thenApply(fresh -> PingResponse.getDefaultInstance());
  }

  private CompletableFuture<ReportResponse> report(CallScope scope, ReportRequest request) {
    String host = CallingHost.current().name();
    boolean mayOwnVms =
        !Collections.disjoint(Caller.current().roles(), Set.of(Role.SNAPSHOTTER, Role.OPERATOR));
    ReportRequest report = mayOwnVms ? request : request.toBuilder().clearClaims().build();
    CompletableFuture<Map<String, String>> orders;
    Agent agent =
        report.getAgent().toBuilder()
            .setId(FieldChecks.id("agent.id", report.getAgent().getId()))
            .setIdentity(scope.callerName())
            .setErasedThrough(standing.erasedThrough(report))
            .build();
    PreparedAssets prepared = checked(report.getPrepared());
    try {
      orders = accept(checked(scope, agent), report);
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.ALREADY_EXISTS) {
        // A clone may have a copy of the other agent's list.
        prepared =
            prepared.toBuilder()
                .setListId(agent.getInstance())
                .setEnded(PreparedAssets.Ended.getDefaultInstance())
                .build();
      }
      throw e;
    } finally {
      if (report.hasPrepared()) { // an agent that is refused still starts VMs
        recorder.add(agent, prepared);
      }
    }
    return orders.thenApplyAsync(
        ordered ->
            response(ordered, host, agent.getId()).toBuilder()
                .mergeFrom(standing.of(report))
                .addAllDoubtedVms(standing.doubtedVms(report))
                .addAllUnreportedAssetIds(recorder.unreported(agent, report.getPrepared()))
                .build(),
        answering);
  }

  private CompletableFuture<Map<String, String>> accept(Agent agent, ReportRequest report) {
    if (raft.membership().current().find(agent.getId()).isPresent()) {
      throw ApiErrors.invalid(
          "agent.id", agent.getId(), "is the id of a node; set HOST_ID to another name");
    }
    ReportResponse news = standing.of(report);
    return directory.report(
        agent,
        news.hasRevocations() || news.getErasuresCount() > 0
            ? report.toBuilder().setWaitMillis(0).build()
            : report);
  }

  private static PreparedAssets checked(PreparedAssets prepared) {
    FieldChecks.optionalId("prepared.list_id", prepared.getListId());
    int count = Math.max(prepared.getAssetIdsCount(), prepared.getEnded().getAssetIdsCount());
    if (count > PreparedDirectories.ASSETS_MAX) {
      throw ApiErrors.invalid(
          "prepared.asset_ids",
          "has %d entries; at most %d are allowed"
              .formatted(count, PreparedDirectories.ASSETS_MAX));
    }
    return prepared;
  }

  private Agent checked(CallScope scope, Agent agent) {
    FieldChecks.labels("agent.labels", agent.getLabelsMap());
    FieldChecks.text("agent.version", agent.getVersion(), FieldChecks.MAX_NAME_CHARS);
    agent
        .getPrepareRootsList()
        .forEach(
            root -> FieldChecks.text("agent.prepare_roots", root, FieldChecks.MAX_LOCATION_CHARS));
    FieldChecks.optionalId("agent.instance", agent.getInstance());
    FieldChecks.text(
        "agent.warnings",
        String.join(" ", agent.getWarningsList()),
        FieldChecks.MAX_LOCATION_CHARS);
    return agent.toBuilder().setPeerAddress(peerAddress(scope, agent.getPeerAddress())).build();
  }

  /** An agent that listens on all addresses is reached at the one that it calls from. */
  private static String peerAddress(CallScope scope, String text) {
    if (text.isEmpty()) {
      return "";
    }
    Endpoint given;
    try {
      given =
          Endpoint.parse(FieldChecks.text("agent.peer_address", text, FieldChecks.MAX_NAME_CHARS));
    } catch (IllegalArgumentException e) {
      throw ApiErrors.invalid("agent.peer_address", text, "must be HOST:PORT");
    }
    boolean any =
        InetAddresses.isInetAddress(given.host())
            && InetAddresses.forString(given.host()).isAnyLocalAddress();
    return any && scope.caller() instanceof InetSocketAddress caller
        ? new Endpoint(InetAddresses.toAddrString(caller.getAddress()), given.port()).toString()
        : given.toString();
  }

  private ReportResponse response(Map<String, String> orders, String host, String agentId) {
    ReportResponse.Builder response =
        ReportResponse.newBuilder()
            .putAllOrders(orders)
            .putAllSaveQuestions(directory.takeQuestions(agentId))
            .setLeads(raft.isLeader())
            .setLacksSnapshots(directory.lacksSnapshots(agentId))
            .setSignsRequests(direct.isOffered())
            .addAllLeasedAssetIds(
                registry.<List<String>>readLocal(view -> view.leasedBy(host, MAX_LEASED)))
            .setPolicyVersion(System.identityHashCode(signatures.policy()));
    for (PeerSpec member : raft.peers()) {
      response.addMembers(member.apiAddress());
      if (raft.leaderId().equals(Optional.of(member.id()))) {
        response.setLeader(member.apiAddress());
      }
    }
    return response.build();
  }

  private ResolveAssetsResponse resolve(ResolveAssetsRequest request) throws IOException {
    List<String> references = PrepareRequestChecks.references(request.getAssetIdsList());
    String key = request.getIdempotencyKey();
    Optional<List<String>> repeated =
        key.isEmpty()
            ? Optional.empty()
            : registry.readLinearizableAndWait(
                registry.deadline(),
                view -> RepeatedPrepare.atAgent(view, key, request.getHolder(), references));

    ResolveAssetsResponse.Builder response =
        ResolveAssetsResponse.newBuilder().setReplayed(repeated.isPresent());
    for (AssetResolver.Found found :
        assets.resolve(CallScope.current(), repeated.orElse(references))) {
      if (!request.getPreparedBy().isEmpty()) {
        auditPrepare(request.getPreparedBy(), found.asset());
      }
      KnownAsset.Builder known = response.addAssetsBuilder().mergeFrom(known(found));
      for (AssetResolver.Found member : found.members()) {
        setMetadata(response.addMembersBuilder().mergeFrom(known(member)), member.metadata());
      }
      setMetadata(known, assets.metadata(found.asset()).or(found::metadata));
    }
    return response.build();
  }

  private void auditPrepare(String caller, Asset save) {
    Origin origin =
        Origin.newBuilder()
            .setCaller(
                Caller.current()
                    .nameForOwnCaller(
                        FieldChecks.text("prepared_by", caller, FieldChecks.MAX_LOCATION_CHARS)))
            .setMethod("AssetManagerService/PrepareAssets")
            .build();
    VmReadAudit.record(registry, CallScope.ofJob(origin, command -> {}), save);
  }

  private static void setMetadata(KnownAsset.Builder known, Optional<PlacementSource> metadata) {
    if (metadata.orElse(null) instanceof PlacementSource.OfBytes file) {
      known.setMetadata(ByteString.copyFrom(file.bytes()));
    }
  }

  private CompletableFuture<DescribeAssetsResponse> describeAssets(
      CallScope scope, DescribeAssetsRequest request) {
    List<AssetResolver.Found> found = new ArrayList<>();
    return registry
        .readLinearizableUnconfined(registry.deadline(), view -> describe(view, request, found))
        .thenApplyAsync(
            described -> {
              found.forEach(one -> described.addAssets(known(one)));
              return described.setLineage(lineage()).setSignsRequests(direct.isOffered()).build();
            },
            answering);
  }

  private KnownAsset known(AssetResolver.Found found) {
    KnownAsset.Builder known = KnownAsset.newBuilder();
    found.standing().ifPresent(known::setStanding);
    return known
        .setAsset(found.asset())
        .addAllSignatures(found.signatures())
        .putAllMembers(found.memberIds())
        .setSnapshot(found.saveDetails())
        .setLineage(lineage())
        .setSparseDigest(new RegistrySparseDigests(registry).of(found.asset()))
        .setRefusal(found.refusalBy(signatures.policy()))
        .build();
  }

  /** Never empty, so that agents can tell this node from an older one. */
  private String lineage() {
    return "/" + raft.lineage();
  }

  /**
   * @param found gets the assets, whose signatures are verified after the read
   */
  private static DescribeAssetsResponse.Builder describe(
      RegistryView view, DescribeAssetsRequest request, List<AssetResolver.Found> found) {
    if (request.getAssetIdsCount() > DESCRIBED_MAX) {
      throw ApiErrors.invalid(
          "asset_ids",
          "has %d entries; at most %d are allowed"
              .formatted(request.getAssetIdsCount(), DESCRIBED_MAX));
    }
    DescribeAssetsResponse.Builder response = DescribeAssetsResponse.newBuilder();
    for (String id : request.getAssetIdsList()) {
      view.deleted()
          .ofId(id, MAX_DELETIONS)
          .forEach(
              deletion -> response.addDeletedChecksums(deletion.record().getAsset().getChecksum()));
      view.asset(id)
          .filter(asset -> asset.getStatus() != AssetStatus.ASSET_STATUS_DELETING)
          .ifPresent(asset -> found.add(RegistryAssetResolver.found(view, asset)));
    }
    return response.addAllChannels(request.getWithChannels() ? view.channels().all() : List.of());
  }

  private SignedRequest signDownload(SignDownloadRequest request) throws IOException {
    Asset asset = AgentBlobSender.asset(registry, request.getAssetId(), request.getChecksum());
    SaveReadRights.ofCaller(registry).require("asset_id", asset);
    SignedRequest signed = direct.signGet(asset);
    secretReads.add(
        AgentServiceGrpc.getSignDownloadMethod().getFullMethodName(),
        request.getAssetId(),
        request.getChecksum());
    return signed;
  }

  private SuspectBlobResponse suspectBlob(SuspectBlobRequest request) {
    String id = FieldChecks.id("asset_id", request.getAssetId());
    registry
        .readLinearizableAndWait(registry.deadline(), view -> view.asset(id))
        .ifPresent(suspects::add);
    return SuspectBlobResponse.getDefaultInstance();
  }

  private FindPeersResponse findPeers(FindPeersRequest request) {
    return FindPeersResponse.newBuilder()
        .addAllAddresses(
            directory.peers(
                FieldChecks.id("host_id", request.getHostId()),
                FieldChecks.optionalChecksum("checksum", request.getChecksum())))
        .build();
  }
}
