package dev.assetmanagerd.fleet;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.cluster.peer.NodeConnections;
import dev.assetmanagerd.node.v1.HostServiceGrpc;
import dev.assetmanagerd.node.v1.ListAgentsRequest;
import dev.assetmanagerd.node.v1.ListAgentsResponse;
import dev.assetmanagerd.node.v1.ListAgentsResponse.Entry;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.prefetch.v1.HostImages;
import dev.assetmanagerd.prefetch.v1.ListHostsResponse;
import dev.assetmanagerd.settings.HostSelector;
import dev.assetmanagerd.vm.v1.AcceptedSave;
import dev.assetmanagerd.vm.v1.HostState;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.BinaryOperator;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** Asks all nodes about their agents. Futures never fail because of a node. Thread-safe. */
record ClusterAgentQuery(String nodeId, ReportingAgents own, NodeConnections links) {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  private static final Backoff QUESTIONS = Backoff.ofMillis(20, 250);

  private record Answers(List<Entry> entries, List<String> unreachable) {}

  CompletableFuture<ListHostsResponse> list(HostSelector selector) {
    return ask(ListAgentsRequest.newBuilder().setHosts(selector.text()).build())
        .thenApply(answers ->
            ListHostsResponse.newBuilder()
                .addAllAgents(answers.entries().stream().map(Entry::getAgent).toList())
                .addAllUnreachableNodeIds(answers.unreachable())
                .build());
  }

  /** The images in a host's last report, by their checksums. */
  CompletableFuture<Optional<HostImages>> imagesOf(String host, HostSelector selector) {
    return ask(ListAgentsRequest.newBuilder().setHosts(selector.text()).setImagesOf(host).build())
        .thenApply(answers ->
            answers.entries().stream().filter(Entry::hasImages).map(Entry::getImages).findAny());
  }

  /** What the chosen agents have of an asset, after ordering them to fetch it if that is wanted. */
  CompletableFuture<List<Entry>> holdings(Asset asset, HostSelector selector, boolean prefetch) {
    return ask(ListAgentsRequest.newBuilder()
            .setHosts(selector.text())
            .setAsset(asset)
            .setPrefetch(prefetch)
            .build())
        .thenApply(answers -> withUnreported(answers.entries(), selector));
  }

  /** The claims in a host's last report. */
  CompletableFuture<List<HostState>> claimsOf(String host) {
    return ask(ListAgentsRequest.newBuilder().setClaimsOf(host).build())
        .thenApply(answers ->
            answers.entries().stream()
                .flatMap(entry -> entry.getClaimsMap().values().stream())
                .toList());
  }

  /** Takes the first answer, so that a frozen node delays nothing. Blocks. */
  Optional<AcceptedSave> acceptedSave(String host, String vm, Deadline end) {
    ListAgentsRequest request =
        ListAgentsRequest.newBuilder()
            .setClaimsOf(host)
            .setQuestionVm(vm)
            .setQuestionId(UUID.randomUUID().toString())
            .build();
    CompletableFuture<AcceptedSave> answer = new CompletableFuture<>();
    Consumer<ListAgentsResponse> take =
        response ->
            response.getEntriesList().stream()
                .filter(Entry::hasAnswer)
                .forEach(entry -> answer.complete(entry.getAnswer()));
    for (int round = 0;
        !answer.isDone() && !end.isExpired() && !Thread.currentThread().isInterrupted();
        round++) {
      for (String id : links.otherIds()) {
        var _ =
            links.call(id, HostServiceGrpc.getListAgentsMethod(), request, end).thenAccept(take);
      }
      take.accept(own.list(request));
      var _ = Await.failure(answer, QUESTIONS.pause(round));
    }
    return answer.isDone() ? Optional.of(answer.resultNow()) : Optional.empty();
  }

  private List<Entry> withUnreported(List<Entry> reported, HostSelector selector) {
    Set<String> ids =
        reported.stream().map(entry -> entry.getAgent().getId()).collect(Collectors.toSet());
    List<Entry> all = new ArrayList<>(reported);
    for (Agent agent : own.sightings.recent()) {
      if (!ids.contains(agent.getId()) && selector.chooses(agent.getId(), agent.getLabelsMap())) {
        all.add(
            Entry.newBuilder()
                .setAgent(agent)
                .setHolding(
                    FleetPrefetcher.unreachable(
                        agent.getId(), "its agent has not reported again yet"))
                .build());
      }
    }
    return all;
  }

  private CompletableFuture<Answers> ask(ListAgentsRequest request) {
    Map<String, CompletableFuture<ListAgentsResponse>> calls = new TreeMap<>();
    for (String id : links.otherIds()) {
      calls.put(
          id,
          links.call(id, HostServiceGrpc.getListAgentsMethod(), request, Deadlines.after(TIMEOUT)));
    }
    calls.put(nodeId, CompletableFuture.completedFuture(own.list(request)));
    return CompletableFuture.allOf(calls.values().toArray(CompletableFuture[]::new))
        .handle((done, failure) -> merged(calls));
  }

  /** An agent that has changed its node is known to both. The later report counts. */
  private Answers merged(Map<String, CompletableFuture<ListAgentsResponse>> calls) {
    BinaryOperator<Entry> later =
        BinaryOperator.minBy(Comparator.comparingLong(entry -> entry.getAgent().getSilentMillis()));
    Map<String, Entry> entries = new TreeMap<>();
    List<String> unreachable = new ArrayList<>();
    calls.forEach((id, call) -> {
      if (call.isCompletedExceptionally()) {
        unreachable.add(id);
      } else {
        call.resultNow()
            .getEntriesList()
            .forEach(entry -> {
              own.sightings.add(entry.getAgent());
              entries.merge(entry.getAgent().getId(), entry, later);
            });
      }
    });
    return new Answers(List.copyOf(entries.values()), unreachable);
  }
}
