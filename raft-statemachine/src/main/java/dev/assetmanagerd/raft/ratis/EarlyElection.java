package dev.assetmanagerd.raft.ratis;

import java.io.IOException;
import java.lang.reflect.Method;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.function.CheckedFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stands for election before the timeout if the leader's process is gone: it is silent, and its
 * host refuses connections to its port. A leader that only pauses still accepts them.
 *
 * <p>A firewall may refuse connections to a leader that is still running. So a follower first waits
 * until the lease has ended, whose length the leader states in each message. It begins with a
 * pre-vote, which members refuse while they hear the leader. If the leader states no lease,
 * followers wait for the normal election timeout.
 *
 * <p>Delete this class when Ratis starts an election on losing its connection to the leader.
 *
 * <p>Ratis's {@code changeToCandidate} is not public, so it is called by reflection. If it is
 * missing, the node does not start. Thread-safe.
 */
public final class EarlyElection {
  /** How often to call {@link #poll}. */
  public static final long POLL_MILLIS = 40;

  private static final Logger LOG = LoggerFactory.getLogger(EarlyElection.class);
  private static final String KEY = "assetmanagerd.early.election";
  private static final int CONNECT_MILLIS = 200;

  /** The minimum time that a candidate gets to win and announce itself before the next attempt. */
  private static final long VOTING_NANOS = TimeUnit.MILLISECONDS.toNanos(300);

  /** After this many lease durations without a message, Ratis's own election timer takes over. */
  private static final int LEASES_MAX = 100;

  private record Heard(ByteString leader, long term, long leaseNanos, long nanos) {}

  private final Method changeToCandidate;
  private final AtomicInteger unanswered = new AtomicInteger();
  private volatile @Nullable Heard latest;

  // Only the polling thread uses these.

  private long attemptNanos = System.nanoTime();
  private long term;
  private long termBeganNanos;

  public EarlyElection() {
    try {
      changeToCandidate =
          Class.forName("org.apache.ratis.server.impl.RaftServerImpl")
              .getDeclaredMethod("changeToCandidate", boolean.class);
      changeToCandidate.setAccessible(true);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("this program does not support this version of Ratis", e);
    }
  }

  /** Adds this instance to the parameters from which Ratis creates its transport. */
  public Parameters addTo(Parameters parameters) {
    parameters.put(KEY, this, EarlyElection.class);
    return parameters;
  }

  static EarlyElection in(Parameters parameters) {
    return parameters.getNonNull(KEY, EarlyElection.class);
  }

  /**
   * Adds the leader's lease duration to a request, in a field that Ratis reads only from clients.
   */
  static AppendEntriesRequestProto withLease(AppendEntriesRequestProto request, long leaseNanos) {
    return request.toBuilder()
        .setServerRequest(
            request.getServerRequest().toBuilder()
                .setTimeoutMs(TimeUnit.NANOSECONDS.toMillis(leaseNanos) + 1))
        .build();
  }

  /** Records when the leader was last heard, then passes its message to {@code next}. */
  <T> CompletableFuture<T> watch(
      AppendEntriesRequestProto request,
      CheckedFunction<AppendEntriesRequestProto, CompletableFuture<T>, IOException> next)
      throws IOException {
    unanswered.incrementAndGet();
    remember(request);
    try {
      return next.apply(request).whenComplete((reply, failure) -> unanswered.decrementAndGet());
    } catch (IOException | RuntimeException e) {
      unanswered.decrementAndGet();
      throw e;
    }
  }

  private synchronized void remember(AppendEntriesRequestProto request) {
    Heard before = latest;
    if (before == null || request.getLeaderTerm() >= before.term()) {
      latest =
          new Heard(
              request.getServerRequest().getRequestorId(),
              request.getLeaderTerm(),
              TimeUnit.MILLISECONDS.toNanos(request.getServerRequest().getTimeoutMs()),
              System.nanoTime());
    }
  }

  /**
   * Starts an election if the leader is gone. Call from one thread, which may block on the network.
   */
  public void poll(RaftServer.Division division, Random chance) {
    long current = division.getInfo().getCurrentTerm();
    if (current != term) {
      term = current;
      termBeganNanos = System.nanoTime();
    }
    Heard heard = latest;
    // The coin toss keeps followers from starting elections at the same time.
    if (heard == null || !isDue(heard, division) || isTooSoon(heard) || chance.nextBoolean()) {
      return;
    }
    RaftPeer leader = division.getRaftConf().getPeer(RaftPeerId.valueOf(heard.leader()));
    attemptNanos = System.nanoTime();
    if (leader == null || !refuses(leader.getAddress())) {
      return;
    }
    synchronized (division) {
      if (isDue(heard, division) && heard.equals(latest)) {

        LOG.info("leader {} refuses connections; standing for election", leader.getId());
        try {
          changeToCandidate.invoke(division, false);
        } catch (ReflectiveOperationException e) {
          throw new IllegalStateException("this node cannot stand for election", e);
        }
      }
    }
  }

  /**
   * Whether the last election attempt is too recent. The interval grows the longer the leader has
   * been silent.
   */
  private boolean isTooSoon(Heard heard) {
    long now = System.nanoTime();
    return now - attemptNanos < (now - heard.nanos()) / 5;
  }

  private boolean isDue(Heard heard, RaftServer.Division division) {
    long now = System.nanoTime();
    long silence = now - heard.nanos();
    DivisionInfo info = division.getInfo();
    return silence > heard.leaseNanos() * 10 / 9
        && silence < heard.leaseNanos() * LEASES_MAX
        && unanswered.get() == 0
        && info.isFollower()
        && info.getLifeCycleState().isRunning()
        && info.getCurrentTerm() == term
        && (term == heard.term() || now - termBeganNanos > Math.max(VOTING_NANOS, silence / 3));
  }

  private static boolean refuses(String address) {
    int colon = address.lastIndexOf(':');
    try (Socket socket = new Socket()) {
      socket.connect(
          new InetSocketAddress(
              address.substring(0, colon), Integer.parseInt(address.substring(colon + 1))),
          CONNECT_MILLIS);
      return false;
    } catch (IOException e) {
      return e instanceof ConnectException;
    }
  }
}
