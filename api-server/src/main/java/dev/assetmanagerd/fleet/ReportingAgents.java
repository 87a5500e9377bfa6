package dev.assetmanagerd.fleet;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import com.google.common.util.concurrent.RateLimiter;
import dev.assetmanagerd.agent.v1.ReportRequest;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.node.v1.ListAgentsRequest;
import dev.assetmanagerd.node.v1.ListAgentsResponse;
import dev.assetmanagerd.node.v1.ListAgentsResponse.Entry;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.prefetch.v1.Host;
import dev.assetmanagerd.settings.HostSelector;
import dev.assetmanagerd.vm.v1.AcceptedSave;
import dev.assetmanagerd.vm.v1.HostState;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The agents that report to this node. Reports stay in memory: a log entry for each would make
 * every write slower with every host, and agents report again within seconds. Thread-safe.
 */
public final class ReportingAgents implements AutoCloseable {
  public static final Duration WAIT_MAX = Duration.ofSeconds(10);
  static final Duration CONNECTED = WAIT_MAX.multipliedBy(3);
  private static final Logger log = LoggerFactory.getLogger(ReportingAgents.class);
  private static final Duration REMEMBERED = Duration.ofDays(1);
  private static final Duration SWARM_IDLE = Duration.ofMinutes(10);
  private static final int AGENTS_MAX = 10_000;
  private static final int ORDERS_MAX = 64;

  /** Agents that fetch want to report often. If there are many, they wait longer. */
  private static final int REPORTS_PER_SECOND = 50;

  private static final int SWARMS_MAX = 1_000;

  private static final int QUESTIONS_MAX = 256;

  /** Every list of hosts contains the description of each. */
  private static final int AGENT_BYTES_MAX = 32 << 10;

  /** The small maps and messages of a report take several times their encoded size. */
  private static final int HEAP_BYTES_PER_BYTE = 4;

  private static final class Known {
    Agent agent = Agent.getDefaultInstance();
    Map<String, Host> holdings = Map.of();
    Map<String, HostState> claims = Map.of();
    SavesOnHost snapshots = SavesOnHost.UNKNOWN;
    long reportedNanos;

    long heapBytes;

    /** Ids of the assets to prefetch, by the ids of the orders. */
    final Map<String, String> orders = new HashMap<>();

    /**
     * The VMs that forks ask about, by the ids of the questions. A lost question is asked again.
     */
    final Map<String, String> questions = new HashMap<>();

    final Cache<String, AcceptedSave> answers =
        CacheBuilder.newBuilder().concurrencyLevel(1).maximumSize(QUESTIONS_MAX).build();

    /** Completes when there is an order or a question. */
    CompletableFuture<Boolean> waiting = new CompletableFuture<>();
  }

  private final String nodeId;
  private final LongSupplier nanoClock;
  private final Map<String, Known> agents = new TreeMap<>();
  private final Map<String, PeerDownloadTree> swarms =
      CacheBuilder.newBuilder()
          .maximumSize(SWARMS_MAX)
          .expireAfterAccess(SWARM_IDLE)
          .<String, PeerDownloadTree>build()
          .asMap();
  final RecentlySeenAgents sightings;
  private long freeBytes;
  private boolean closed;
  private long conflicts;
  private final RateLimiter warnings = RateLimiter.create(1.0 / 60);

  /**
   * @param heapBytes for the last reports of all agents
   */
  ReportingAgents(
      String nodeId, RecentlySeenAgents sightings, long heapBytes, LongSupplier nanoClock) {
    this.freeBytes = heapBytes;
    this.sightings = sightings;
    this.nodeId = nodeId;
    this.nanoClock = nanoClock;
  }

  /** Keeps a report. Completes with the agent's orders when there is one, or its wait is over. */
  public synchronized CompletableFuture<Map<String, String>> report(
      Agent agent, ReportRequest report) {
    if (closed) {
      throw ApiErrors.unchanged("this node is stopping");
    }
    if (agent.getSerializedSize() > AGENT_BYTES_MAX) {
      throw ApiErrors.invalid(
          "agent",
          "has %d bytes with its labels and directories; at most %d are allowed"
              .formatted(agent.getSerializedSize(), AGENT_BYTES_MAX));
    }
    if (sightings.hasOlderTwin(agent)) {
      throw conflict(agent, " that is running; if this host is a clone, set HOST_ID");
    }
    Known known = agents.containsKey(agent.getId()) ? agents.get(agent.getId()) : newcomer();
    if (!known.agent.getIdentity().isEmpty()
        && isConnected(known)
        && !known.agent.getIdentity().equals(agent.getIdentity())) {
      throw conflict(agent, ", " + known.agent.getIdentity() + "; set HOST_ID to a unique id");
    }
    SavesOnHost snapshots =
        report.hasSnapshots() ? known.snapshots.after(report.getSnapshots()) : SavesOnHost.UNKNOWN;
    reserve(known, heapBytes(known, report) + snapshots.heapBytes());
    agents.put(agent.getId(), known);
    known.agent = agent.toBuilder().setNodeId(nodeId).clearSilentMillis().build();
    sightings.add(known.agent);
    known.holdings = report.getHoldingsMap();
    known.claims = report.getClaimsMap();
    known.answers.putAll(report.getAcceptedSavesMap());
    known.snapshots = snapshots;
    known.reportedNanos = nanoClock.getAsLong();
    report.getBegunOrderIdsList().forEach(known.orders::remove);
    known.waiting = new CompletableFuture<>();
    long wanted = Math.max(report.getWaitMillis(), agents.size() * 1000L / REPORTS_PER_SECOND);
    boolean waits = known.orders.isEmpty() && (known.snapshots.complete || !report.hasSnapshots());
    long waitMillis = waits ? Math.min(wanted, WAIT_MAX.toMillis()) : 0;
    return known
        .waiting
        .completeOnTimeout(false, waitMillis, TimeUnit.MILLISECONDS)
        .thenApply(any -> ordersOf(known));
  }

  private StatusRuntimeException conflict(Agent agent, String other) {
    conflicts++;
    if (warnings.tryAcquire()) {
      log.warn("two hosts report with the id {}; give each its own HOST_ID", agent.getId());
    }
    return ApiErrors.alreadyExists(
        "agent.id: %s is the id of another agent%s"
            .formatted(ApiErrors.quoted(agent.getId()), other));
  }

  /** How many reports were refused, because another agent has their id. */
  synchronized long countConflicts() {
    return conflicts;
  }

  synchronized boolean lacksSnapshots(String hostId) {
    Known known = agents.get(hostId);
    return known == null || !known.snapshots.complete;
  }

  private Known newcomer() {
    forget(known -> silence(known).compareTo(REMEMBERED) > 0);
    if (agents.size() >= AGENTS_MAX) {
      forget(known -> !isConnected(known));
    }
    if (agents.size() >= AGENTS_MAX) {
      throw ApiErrors.resourceExhausted(AGENTS_MAX + " agents report to this node already");
    }
    return new Known();
  }

  /** Answers to earlier questions are kept beside the report. */
  private static long heapBytes(Known known, ReportRequest report) {
    long answers =
        known.answers.asMap().entrySet().stream()
            .mapToLong(answer -> answer.getKey().length() + answer.getValue().getSerializedSize())
            .sum();
    return HEAP_BYTES_PER_BYTE
        * (answers + report.getSerializedSize() - report.getSnapshots().getSerializedSize());
  }

  /** Only growth can be refused, so the agents that are connected stay connected. */
  private void reserve(Known reporting, long heapBytes) {
    long growth = heapBytes - reporting.heapBytes;
    if (growth > freeBytes) {
      forget(known -> !known.equals(reporting) && !isConnected(known));
    }
    if (growth > freeBytes) {
      throw ApiErrors.resourceExhausted(
          "the report needs %d KiB of memory, which the reports of %d agents do not leave on this node; raise its heap"
              .formatted(heapBytes >> 10, agents.size()));
    }
    freeBytes -= growth;
    reporting.heapBytes = heapBytes;
  }

  private void forget(Predicate<Known> unwanted) {
    for (Iterator<Known> all = agents.values().iterator(); all.hasNext(); ) {
      Known known = all.next();
      if (unwanted.test(known)) {
        freeBytes += known.heapBytes;
        all.remove();
      }
    }
  }

  private synchronized Map<String, String> ordersOf(Known known) {
    return Map.copyOf(known.orders);
  }

  /** Lists the chosen agents, and orders them to prefetch if the request says so. */
  synchronized ListAgentsResponse list(ListAgentsRequest request) {
    HostSelector selector = HostSelector.parse(request.getHosts());
    ListAgentsResponse.Builder response = ListAgentsResponse.newBuilder();
    boolean withClaims = !request.getClaimsOf().isEmpty();
    for (Known known :
        withClaims
            ? Stream.ofNullable(agents.get(request.getClaimsOf())).toList()
            : agents.values()) {
      boolean connected = isConnected(known);
      if (!selector.chooses(known.agent.getId(), known.agent.getLabelsMap())
          || silence(known).compareTo(request.hasAsset() ? CONNECTED : REMEMBERED) > 0) {
        continue;
      }
      Entry.Builder entry = response.addEntriesBuilder();
      entry.setAgent(
          known.agent.toBuilder()
              .setConnected(connected)
              .setSilentMillis(silence(known).toMillis()));
      if (withClaims && !request.getQuestionId().isEmpty()) {
        ask(known, request).ifPresent(entry::setAnswer);
      } else if (withClaims) {
        entry.putAllClaims(known.claims);
      }
      if (known.agent.getId().equals(request.getImagesOf())) {
        entry.getImagesBuilder().putAllHoldings(known.holdings);
      }
      if (request.getPrefetch()) {
        order(known, request.getAsset());
      }
      if (request.hasAsset()) {
        entry.setHolding(holding(known, request.getAsset()));
      }
    }
    return response.build();
  }

  private static Optional<AcceptedSave> ask(Known known, ListAgentsRequest request) {
    AcceptedSave answer = known.answers.getIfPresent(request.getQuestionId());
    if (answer == null) {
      if (known.questions.size() < QUESTIONS_MAX) {
        known.questions.put(request.getQuestionId(), request.getQuestionVm());
      }
      known.waiting.complete(true);
    }
    return Optional.ofNullable(answer);
  }

  synchronized Map<String, String> takeQuestions(String hostId) {
    Known known = agents.get(hostId);
    if (known == null) {
      return Map.of();
    }
    Map<String, String> questions = Map.copyOf(known.questions);
    known.questions.clear();
    return questions;
  }

  private static void order(Known known, Asset asset) {
    if (known.orders.size() < ORDERS_MAX && !isOrdered(known, asset)) {
      known.orders.put(UUID.randomUUID().toString(), asset.getId());
      known.waiting.complete(true);
    }
  }

  private static boolean isOrdered(Known known, Asset asset) {
    return known.orders.containsValue(asset.getId());
  }

  private static Host reported(Known known, String checksum, long sizeBytes) {
    Host holding = known.holdings.get(checksum);
    if (holding != null) {
      return holding;
    }
    return known.snapshots.has(checksum)
        ? Host.newBuilder().setState(Host.State.STATE_PRESENT).setPresentBytes(sizeBytes).build()
        : Host.getDefaultInstance();
  }

  private static Host holding(Known known, Asset asset) {
    Host.Builder host = reported(known, asset.getChecksum(), asset.getSizeBytes()).toBuilder();
    boolean lacks =
        host.getState() == Host.State.STATE_UNSPECIFIED
            || host.getState() == Host.State.STATE_ABSENT;
    if (isOrdered(known, asset) && host.getState() != Host.State.STATE_FETCHING) {
      host.setState(Host.State.STATE_QUEUED).clearError().clearNoRoom();
    } else if (lacks) {
      host.setState(Host.State.STATE_ABSENT);
    }
    return host.setNodeId(known.agent.getId()).putAllLabels(known.agent.getLabelsMap()).build();
  }

  /** Returns the addresses from which a host should read a blob; see {@link PeerDownloadTree}. */
  public synchronized List<String> peers(String hostId, String checksum) {
    List<String> holders = new ArrayList<>();
    agents.forEach((id, known) -> {
      if (reported(known, checksum, 0).getState() == Host.State.STATE_PRESENT) {
        holders.add(id);
      }
    });
    return swarms
        .computeIfAbsent(checksum, any -> new PeerDownloadTree())
        .join(hostId, holders, id -> !addressOf(id).isEmpty())
        .stream()
        .map(this::addressOf)
        .toList();
  }

  private String addressOf(String hostId) {
    Known known = agents.get(hostId);
    return known != null && isConnected(known) ? known.agent.getPeerAddress() : "";
  }

  synchronized long countConnected() {
    return agents.values().stream().filter(this::isConnected).count();
  }

  private boolean isConnected(Known known) {
    return silence(known).compareTo(CONNECTED) <= 0;
  }

  private Duration silence(Known known) {
    return Duration.ofNanos(nanoClock.getAsLong() - known.reportedNanos);
  }

  /** Answers the reports that wait, because the cluster has news for all agents. */
  public synchronized void wake() {
    agents.values().forEach(known -> known.waiting.complete(false));
  }

  /** Answers the reports that wait, which would delay the node's stop. */
  @Override
  public synchronized void close() {
    closed = true;
    wake();
  }
}
