package dev.assetmanagerd.agent.image;

import com.google.common.base.Stopwatch;
import com.google.common.collect.Iterables;
import dev.assetmanagerd.agent.catalog.OfflineCatalog;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.cluster.NodeSelector;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.ReportRequest;
import dev.assetmanagerd.agent.v1.ReportResponse;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.base.VitalLoop;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.prefetch.v1.Host;
import io.grpc.CallOptions;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells a node what this host has, and takes its orders. */
public final class AgentReporter implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(AgentReporter.class);

  /** Nodes hold no report for longer. */
  private static final Duration WAIT = Duration.ofSeconds(10);

  /** The wait while something is being fetched, so that its progress shows. */
  private static final Duration BUSY_WAIT = Duration.ofMillis(500);

  private static final Duration ANSWER_TIMEOUT = Duration.ofSeconds(5);
  private static final Backoff RETRIES = Backoff.ofMillis(50, 5000);

  /** Agents change their node this often, so that a node that has returned gets its share. */
  private static final Duration SPREAD_INTERVAL = Duration.ofMinutes(30);

  /** Keeps a report below the size that nodes accept. */
  private static final int HOLDINGS_MAX = 5000;

  private static final Set<Host.State> ACTIVE =
      Set.of(Host.State.STATE_QUEUED, Host.State.STATE_FETCHING, Host.State.STATE_COPYING);

  /** Gets each answer. After a failure, the next report waits a little. */
  public interface Listener {
    void take(ReportResponse response) throws IOException;
  }

  private final VitalLoop loop = new VitalLoop();
  private final NodeSelector nodes;
  private final OfflineCatalog catalog;
  private final HostImagePrefetcher images;
  private final CachedSaveReports saves;
  private final Supplier<ReportRequest.Builder> status;
  private final Listener answers;
  private final Consumer<String> onConflict;
  private final String instance = UUID.randomUUID().toString();
  private final Stopwatch uptime = Stopwatch.createUnstarted();
  private final CountDownLatch stopping = new CountDownLatch(1);
  private final Set<String> begun = new HashSet<>();
  private final AtomicLong wakes = new AtomicLong();
  private volatile Future<?> waiting = new CompletableFuture<>();
  private volatile Deadline busyUntil = Deadlines.after(ANSWER_TIMEOUT);
  private volatile boolean idle;
  private volatile @Nullable String refusal;
  private Deadline nextSpread = Deadlines.after(Duration.ZERO);
  private boolean answered;

  /**
   * @param onConflict gets the id of this process whenever another agent has this host's id
   */
  public AgentReporter(
      NodeSelector nodes,
      OfflineCatalog catalog,
      HostImagePrefetcher images,
      CachedSaveReports saves,
      Supplier<ReportRequest.Builder> status,
      Listener answers,
      Consumer<String> onConflict) {
    this.onConflict = onConflict;
    this.saves = saves;
    this.answers = answers;
    this.nodes = nodes;
    this.catalog = catalog;
    this.images = images;
    this.status = status;
  }

  /** Why this has stopped for good; empty while it works. */
  public Optional<String> failure() {
    return loop.failure();
  }

  public void start() {
    uptime.start();
    Threads.start("agent-report", () -> loop.run(this::run));
  }

  /** Sends the next report now. */
  public void wake() {
    wakes.incrementAndGet();
    busyUntil = Deadlines.after(BUSY_WAIT.multipliedBy(4));
    waiting.cancel(false);
  }

  /** Sends the next report within half a second. Many saves then share one report. */
  public void wakeIfIdle() {
    if (idle) {
      waiting.cancel(false);
    }
  }

  /** Why the cluster does not accept this agent; empty if it does, or has not said. */
  public Optional<String> refusal() {
    return Optional.ofNullable(refusal);
  }

  private void run() {
    int failures = 0;
    do {
      String node = nodes.home();
      try {
        report(node);
        failures = 0;
      } catch (CancellationException e) {
        failures = 0;
      } catch (IOException | RuntimeException e) {
        failures++;
        failed(node, e);
      }
    } while (!Await.opens(
        stopping, RETRIES.pause(nodes.outage().isPresent() ? Math.min(failures, 4) : failures)));
  }

  /**
   * Changing the node is left to the watch, which notices the same failures. It cannot notice a
   * connection on which only the requests stall.
   */
  private void failed(String node, Exception failure) {
    if (Status.fromThrowable(failure).getCode() == Status.Code.DEADLINE_EXCEEDED) {
      nodes.checkConnection(node);
    }
    if (failure instanceof StatusRuntimeException error && !CallFailure.of(error).isNodeFailure()) {
      String why = "the cluster refuses this agent: " + error.getStatus().getDescription();
      if (!why.equals(refusal)) {
        log.error("{}", why);
      }
      refusal = why;
      if (error.getStatus().getCode() == Status.Code.ALREADY_EXISTS) {
        onConflict.accept(instance);
      }
    } else {
      log.debug("the report has failed: {}", failure.toString());
    }
  }

  private void report(String node) throws IOException {
    long wakesBefore = wakes.get();

    ReportRequest.Builder request = status.get().addAllBegunOrderIds(begun);
    request.getAgentBuilder().setInstance(instance).setUptimeMillis(uptime.elapsed().toMillis());
    idle = false;
    boolean busy = saves.addTo(request, node) || !busyUntil.isExpired();
    for (Asset asset : Iterables.concat(images.kept(), catalog.images())) {
      if (request.getHoldingsCount() < HOLDINGS_MAX) {
        put(request, asset, images.prefetcher().holding(asset));
      }
    }
    busy |=
        request.getHoldingsMap().values().stream().map(Host::getState).anyMatch(ACTIVE::contains);
    // Until the first answer names the members, the agent may know only one node.
    Duration wait = !answered ? Duration.ZERO : busy ? BUSY_WAIT : WAIT;
    var call =
        nodes.call(
            node,
            AgentServiceGrpc.getReportMethod(),
            request.setWaitMillis((int) wait.toMillis()).build(),
            new Metadata(),
            CallOptions.DEFAULT.withDeadlineAfter(WAIT.plus(ANSWER_TIMEOUT)));
    waiting = call;
    idle = !busy;
    if (!nodes.home().equals(node)
        || wakes.get() != wakesBefore
        || (idle && catalog.hasUnreported())) {
      call.cancel(false); // it was woken meanwhile
    }
    ReportResponse response = ClusterClient.await(call).message();
    saves.answered(response, node);
    take(response);
  }

  static void put(ReportRequest.Builder request, Asset asset, Host holding) {
    request.putHoldings(
        asset.getChecksum(), holding.toBuilder().clearNodeId().clearLabels().build());
  }

  private void take(ReportResponse response) throws IOException {
    answered = true;
    refusal = null;

    nodes.members(response.getMembersList());
    nodes.leader(response.getLeader());
    catalog.members(response.getMembersList());
    answers.take(response);
    begun.clear();
    for (var order : response.getOrdersMap().entrySet()) {
      images.prefetch(order.getValue());
      begun.add(order.getKey());
    }
    // The leader has enough to do without watches, reports and downloads.
    if (response.getLeads() || nextSpread.isExpired()) {
      nextSpread = Deadlines.after(SPREAD_INTERVAL);
      nodes.spreadOver(
          response.getMembersList().stream()
              .filter(member -> !member.equals(response.getLeader()))
              .toList());
    }
  }

  @Override
  public void close() {
    stopping.countDown();
    wake();
  }
}
