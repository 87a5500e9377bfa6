package dev.assetmanagerd.agent.catalog;

import com.google.common.collect.Lists;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.DescribeAssetsRequest;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.base.VitalLoop;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.cluster.peer.connection.CallTimeLimit;
import dev.assetmanagerd.watch.v1.Change;
import dev.assetmanagerd.watch.v1.WatchAssetsRequest;
import dev.assetmanagerd.watch.v1.WatchAssetsResponse;
import dev.assetmanagerd.watch.v1.WatchServiceGrpc;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.Status;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Follows the watch stream, and keeps the {@link OfflineCatalog} and its file up to date. */
public final class CatalogUpdater implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(CatalogUpdater.class);

  /** Nodes send at least one response every five seconds. */
  private static final Duration SILENCE_MAX = Duration.ofSeconds(6);

  private static final Duration PURGE_CHECK = Duration.ofSeconds(8);
  private static final Backoff RETRIES = Backoff.ofMillis(50, 1000);
  private static final WatchAssetsRequest WATCH =
      WatchAssetsRequest.newBuilder()
          .addKinds(Change.Kind.KIND_ASSET)
          .addKinds(Change.Kind.KIND_CHANNEL)
          .setBriefSnapshots(true)
          .build();

  /** Told of what the stream has brought. Must not block for long. */
  public interface Listener {
    void changed();

    /** No known asset has these bytes any more. */
    void purged(String checksum);
  }

  private final VitalLoop loop = new VitalLoop();
  private final ClusterClient cluster;
  private final OfflineCatalog catalog;
  private final NewestAssets newest;
  private final ReadResponseCache recent;
  private final CatalogStateFile file;
  private final Listener listener;
  private final CountDownLatch stopping = new CountDownLatch(1);

  /** Ends a call at the stop, when no timer is left to retry it. */
  private final Context.CancellableContext calls = Context.ROOT.withCancellation();

  /** Responses, the status at the end, and anything else to end a wait. */
  private volatile BlockingQueue<Object> events = new LinkedBlockingQueue<>();

  private final AtomicBoolean describeAll = new AtomicBoolean();
  private final Scheduler scheduler;
  private Deadline nextPurgeCheck;
  private int failures;

  /**
   * Where the last watch has ended, if it has ended as planned. Nodes end each after a few minutes.
   */
  private String position = "";

  /** What the listener knows of. */
  private List<Object> told = List.of();

  public CatalogUpdater(
      ClusterClient cluster,
      OfflineCatalog catalog,
      NewestAssets newest,
      ReadResponseCache recent,
      CatalogStateFile file,
      Listener listener,
      Scheduler scheduler) {
    this.scheduler = scheduler;
    this.nextPurgeCheck = Deadlines.after(PURGE_CHECK, scheduler);
    this.newest = newest;
    this.recent = recent;
    this.cluster = cluster;
    this.catalog = catalog;
    this.file = file;
    this.listener = listener;
  }

  /** Why this has stopped for good; empty while it works. */
  public Optional<String> failure() {
    return loop.failure();
  }

  public void start() {
    Threads.start("agent-watch", calls.wrap(() -> loop.run(this::run)));
  }

  /** Has the catalog checked and saved now. */
  public void wake() {
    events.add(this);
  }

  /** Has all assets described again, because the verdicts on their signatures may have changed. */
  public void describeAll() {
    describeAll.set(true);
    wake();
  }

  private void run() {
    do {
      try {
        watch(ClusterClient.await(cluster.nodes().healthy()));
      } catch (RuntimeException | InterruptedException e) {
        log.debug("the watch has ended: {}", e.toString()); // Nodes and Reporter log what lasts
      }
      file.save(catalog);
    } while (!Await.opens(stopping, RETRIES.pause(failures++)));
  }

  /** Returns when the stream ends, or the calls have moved to another node. */
  private void watch(String node) throws InterruptedException {
    BlockingQueue<Object> queue = new LinkedBlockingQueue<>();
    events = queue;
    var call =
        cluster
            .nodes()
            .newCall(
                node,
                WatchServiceGrpc.getWatchAssetsMethod(),
                CallOptions.DEFAULT.withOption(CallTimeLimit.OPTION, CallTimeLimit.LONG));
    call.start(
        new ClientCall.Listener<>() {
          @Override
          public void onMessage(WatchAssetsResponse response) {
            queue.add(response);
          }

          @Override
          public void onClose(Status status, Metadata trailers) {
            queue.add(status);
          }
        },
        new Metadata());
    try {
      String after = position;
      position = "";
      call.sendMessage(WATCH.toBuilder().setAfter(after).build());
      call.halfClose();
      call.request(1);
      follow(node, queue, call, !after.isEmpty());
    } finally {
      call.cancel("the agent watches elsewhere", null);
    }
  }

  private void follow(
      String node, BlockingQueue<Object> queue, ClientCall<?, ?> call, boolean resumed)
      throws InterruptedException {
    boolean begun = false;
    String reached = "";
    Deadline silent = Deadlines.after(SILENCE_MAX);
    while (stopping.getCount() > 0 && cluster.nodes().home().equals(node)) {
      Object event = queue.poll(Deadlines.left(silent).toNanos(), TimeUnit.NANOSECONDS);
      if (event == null || event instanceof Status) {
        if (event instanceof Status status && status.isOk()) {
          position = reached;
        } else if (begun || !resumed || event == null) {
          cluster.nodes().avoid(node);
        }
        return;
      }
      if (event instanceof WatchAssetsResponse response) {
        call.request(1);
        cluster.nodes().answered();
        response.getChangesList().forEach(catalog::apply);
        response.getChangesList().forEach(recent::apply);
        // Only now, so that no change falls between the description and the stream.
        refresh(
            begun ? catalog.staleIds() : resumed ? catalog.resumeWatch() : catalog.beginWatch());
        if (begun) {
          newest.apply(response.getChangesList(), cluster);
        } else {
          newest.reload(cluster);
        }
        if (nextPurgeCheck.isExpired()) {
          nextPurgeCheck = Deadlines.after(PURGE_CHECK, scheduler);
          refresh(catalog.deletedIds());
        }
        List<Object> now = List.of(catalog.version(), newest.labelled());
        if (!begun || !now.equals(told)) {
          told = now;
          listener.changed();
        }
        catalog.upToDate();
        reached = response.getPosition();
        begun = true;
        failures = 0;
        silent = Deadlines.after(SILENCE_MAX);
      } else if (begun) {
        refresh(catalog.staleIds());
      }
      if (begun && describeAll.getAndSet(false)) {
        refresh(catalog.beginWatch());
      }
      file.save(catalog);
    }
  }

  /** Has these assets described again, and the channels if they are stale. */
  private void refresh(List<String> ids) {
    if (ids.isEmpty() && !catalog.hasStaleChannels()) {
      return;
    }
    file.save(catalog); // without what is stale, in case the cluster never answers
    for (List<String> some :
        ids.isEmpty() ? List.of(ids) : Lists.partition(ids, ClusterClient.DESCRIBED_MAX)) {
      DescribeAssetsRequest request =
          DescribeAssetsRequest.newBuilder()
              .addAllAssetIds(some)
              .setWithChannels(catalog.hasStaleChannels())
              .build();
      catalog
          .described(request, cluster.ask(AgentServiceGrpc.getDescribeAssetsMethod(), request))
          .forEach(listener::purged);
    }
  }

  @Override
  public void close() {
    stopping.countDown();
    calls.close();
    wake();
    file.save(catalog);
  }
}
