package dev.assetmanagerd.fleet;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.ChannelRequests;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.cluster.peer.NodeConnections;
import dev.assetmanagerd.host.prefetch.Prefetcher;
import dev.assetmanagerd.node.v1.BeginPrefetchRequest;
import dev.assetmanagerd.node.v1.GetHoldingRequest;
import dev.assetmanagerd.node.v1.HostServiceGrpc;
import dev.assetmanagerd.node.v1.ListAgentsResponse.Entry;
import dev.assetmanagerd.prefetch.v1.Host;
import dev.assetmanagerd.prefetch.v1.HostImages;
import dev.assetmanagerd.prefetch.v1.ListHostsResponse;
import dev.assetmanagerd.settings.HostSelector;
import dev.assetmanagerd.vm.v1.AcceptedSave;
import dev.assetmanagerd.vm.v1.HostState;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Asks all hosts what they have of an asset, and makes them fetch it. Keeps no state, so any node
 * can do it.
 *
 * <p>Hosts that lack the bytes form a chain. The first reads from a node that has them, or from the
 * store. Each other one reads from the one before it while the bytes arrive there. So the store
 * sends them once, no host sends them twice, and the whole takes little longer than one download. A
 * host only reads from hosts that began before it, so none waits for itself. Each node is the root
 * of a {@link PeerDownloadTree} of the agents that report to it.
 *
 * <p>Thread-safe. Futures complete on network threads, and never fail because of a host.
 */
public final class FleetPrefetcher {
  private static final Duration ANSWER_MAX = Duration.ofSeconds(3);

  /** A host that is not chosen is only a possible source, and not worth a long wait. */
  private static final Duration SOURCE_ANSWER_MAX = Duration.ofMillis(500);

  private final Prefetcher self;
  private final NodeConnections links;
  private final ClusterAgentQuery agents;
  private final Executor executor;

  /**
   * @param self this host
   * @param executor asks this host, whose disk may hang; may refuse tasks
   */
  public FleetPrefetcher(
      Prefetcher self, ReportingAgents directory, NodeConnections links, Executor executor) {
    this.self = self;
    this.links = links;
    this.agents = new ClusterAgentQuery(self.nodeId(), directory, links);
    this.executor = executor;
  }

  /** Checks a selector of a request. Blocks if it names agents. */
  public HostSelector selector(String field, String text) {
    HostSelector selector = ChannelRequests.hosts(field, text);
    List<String> members = members();
    Set<String> unknown = new TreeSet<>(selector.nodeIds());
    members.forEach(unknown::remove);
    if (!unknown.isEmpty()) {
      ListHostsResponse named = listAgents(new HostSelector(Set.copyOf(unknown), Map.of()));
      named.getAgentsList().forEach(agent -> unknown.remove(agent.getId()));
    }
    if (!unknown.isEmpty()) {
      throw ApiErrors.invalid(
          field,
          unknown.iterator().next(),
          "is no agent that `host list` shows, and none of the members "
              + String.join(", ", members));
    }
    return selector;
  }

  /** The chosen agents, also those that have stopped reporting. Blocks. */
  public ListHostsResponse listAgents(HostSelector selector) {
    return agents.list(selector).join();
  }

  /** The images of one of the chosen agents, by their checksums. Blocks. */
  Optional<HostImages> imagesOf(String host, HostSelector selector) {
    return agents.imagesOf(host, selector).join();
  }

  /** The claims in a host's last report. Blocks. */
  public List<HostState> claimsOf(String host) {
    return agents.claimsOf(host).join();
  }

  /** Asks a host for the latest save of a VM. Empty if it does not answer. Blocks. */
  public Optional<AcceptedSave> acceptedSave(String host, String vm, Deadline end) {
    return agents.acceptedSave(host, vm, end);
  }

  private List<String> members() {
    return Stream.concat(Stream.of(self.nodeId()), links.otherIds().stream()).sorted().toList();
  }

  /** What the chosen hosts have, by node id. Blocks. */
  public List<Host> locate(Asset asset, HostSelector selector) {
    return locateAsync(asset, selector).join();
  }

  /** Like {@link #locate}, without blocking. */
  public CompletableFuture<List<Host>> locateAsync(Asset asset, HostSelector selector) {
    return holdings(asset, members().stream().filter(selector::mayChoose).toList(), selector)
        .thenCombine(
            agents.holdings(asset, selector, false),
            (nodes, ofAgents) -> merged(nodes, ofAgents, selector));
  }

  /**
   * The chosen nodes and agents. An agent that is named but not connected counts as unreachable.
   */
  private List<Host> merged(List<Host> nodes, List<Entry> ofAgents, HostSelector selector) {
    Map<String, Host> hosts = new TreeMap<>();
    ofAgents.forEach(entry -> hosts.put(entry.getAgent().getId(), entry.getHolding()));
    nodes.stream().filter(selector::chooses).forEach(node -> hosts.put(node.getNodeId(), node));
    for (String id : selector.nodeIds()) {
      if (selector.labels().isEmpty()) {
        hosts.putIfAbsent(id, unreachable(id, "its agent is not connected"));
      }
    }
    return List.copyOf(hosts.values());
  }

  static Host unreachable(String id, String why) {
    return Host.newBuilder()
        .setNodeId(id)
        .setState(Host.State.STATE_UNREACHABLE)
        .setError(why)
        .build();
  }

  private CompletableFuture<List<Host>> holdings(
      Asset asset, List<String> nodeIds, HostSelector selector) {
    GetHoldingRequest request = GetHoldingRequest.newBuilder().setAsset(asset).build();
    List<CompletableFuture<Host>> answers =
        nodeIds.stream()
            .map(id ->
                ask(
                    id,
                    HostServiceGrpc.getGetHoldingMethod(),
                    request,
                    () -> self.holding(asset),
                    selector.mayChoose(id) ? ANSWER_MAX : SOURCE_ANSWER_MAX))
            .toList();
    return CompletableFuture.allOf(answers.toArray(CompletableFuture[]::new))
        .thenApply(all -> answers.stream().map(CompletableFuture::join).toList());
  }

  /** Makes the chosen hosts begin, and returns what they have then. Blocks. */
  public List<Host> prefetch(Asset asset, HostSelector selector) {
    return prefetchAsync(asset, selector).join();
  }

  /** Like {@link #prefetch}, without blocking. */
  public CompletableFuture<List<Host>> prefetchAsync(Asset asset, HostSelector selector) {
    CompletableFuture<List<Host>> nodes = holdings(asset, members(), selector);
    return agents
        .holdings(asset, selector, false)
        .thenCompose(chosen -> {
          Set<String> relays = relays(asset, chosen);
          return nodes.thenCompose(all ->
              beginInTurn(
                  all, asset, host -> selector.chooses(host) || relays.contains(host.getNodeId())));
        })
        .thenCompose(begun ->
            agents
                .holdings(asset, selector, true)
                .thenApply(ordered -> merged(begun, ordered, selector)));
  }

  /**
   * The nodes that must join the chain for their agents, so that the store sends the bytes once.
   */
  private static Set<String> relays(Asset asset, List<Entry> agents) {
    return agents.stream()
        .filter(entry ->
            asset.getBackend() != StorageBackend.STORAGE_BACKEND_LOCAL
                && entry.getHolding().getState() != Host.State.STATE_PRESENT)
        .map(entry -> entry.getAgent().getNodeId())
        .collect(Collectors.toSet());
  }

  private CompletableFuture<List<Host>> beginInTurn(
      List<Host> all, Asset asset, Predicate<Host> wanted) {
    Deque<Host> chain = new ArrayDeque<>();
    all.stream().filter(host -> isFetching(host, asset)).forEach(chain::push);
    List<Host> chosen = new ArrayList<>();
    CompletableFuture<Void> begun = CompletableFuture.completedFuture(null);
    for (Host host : all) {
      if (wanted.test(host)) {
        begun = begun.thenCompose(before -> begin(host, asset, chain)).thenAccept(chosen::add);
      }
    }
    return begun.thenApply(done -> chosen);
  }

  private CompletableFuture<Host> begin(Host before, Asset asset, Deque<Host> chain) {
    if (before.getState() == Host.State.STATE_UNREACHABLE) {
      return CompletableFuture.completedFuture(before);
    }
    String nodeId = before.getNodeId();
    // A host that is in the chain has its sources already. Should its fetch have just failed, it
    // must not wait for those behind it.
    boolean inChain = chain.stream().anyMatch(link -> link.getNodeId().equals(nodeId));
    BeginPrefetchRequest.Builder sources = BeginPrefetchRequest.newBuilder().setAsset(asset);
    for (Host link : inChain ? List.<Host>of() : chain) {
      if (link.getState() == Host.State.STATE_QUEUED) {
        sources.addQueuedIds(link.getNodeId());
      } else {
        sources.addUpstreamIds(link.getNodeId());
      }
    }
    BeginPrefetchRequest request = sources.build();
    return ask(
            nodeId,
            HostServiceGrpc.getBeginPrefetchMethod(),
            request,
            () -> self.begin(asset, request.getUpstreamIdsList(), request.getQueuedIdsList()),
            ANSWER_MAX)
        .thenApply(host -> {
          if (!inChain && isFetching(host, asset)) {
            chain.push(host);
          }
          return host;
        });
  }

  private static boolean isFetching(Host host, Asset asset) {
    return host.getState() == Host.State.STATE_FETCHING
        || (host.getState() == Host.State.STATE_QUEUED
            && host.getPresentBytes() < asset.getSizeBytes());
  }

  /** Never fails. */
  private <Q> CompletableFuture<Host> ask(
      String nodeId,
      MethodDescriptor<Q, Host> method,
      Q request,
      Callable<Host> here,
      Duration timeout) {
    CompletableFuture<Host> answer =
        nodeId.equals(self.nodeId())
            ? CompletableFuture.completedFuture(here)
                .thenApplyAsync(FleetPrefetcher::called, executor)
                .orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS)
            : links.call(nodeId, method, request, Deadlines.after(timeout));
    return answer.exceptionally(failure ->
        unreachable(
            nodeId,
            Objects.requireNonNullElse(Await.cause(failure).getMessage(), "no answer in time")));
  }

  private static Host called(Callable<Host> here) {
    try {
      return here.call();
    } catch (Exception e) {
      throw ApiErrors.of(e);
    }
  }
}
