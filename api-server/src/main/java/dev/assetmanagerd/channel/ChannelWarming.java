package dev.assetmanagerd.channel;

import com.google.common.base.Ascii;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.channel.v1.Warming;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.EndWarming;
import dev.assetmanagerd.prefetch.Fleet;
import dev.assetmanagerd.prefetch.HostSelector;
import dev.assetmanagerd.prefetch.v1.Host;
import dev.assetmanagerd.raft.LeadershipListener;
import dev.assetmanagerd.registry.RegistryView;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * On the leader, warms the hosts for channels that wait for it, and then moves these channels. The
 * waiting moves are in the registry, so the next leader continues. Thread-safe.
 */
public final class ChannelWarming implements LeadershipListener, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ChannelWarming.class);

  private static final Duration INTERVAL = Duration.ofMillis(500);

  /**
   * Pause before a host whose prefetch failed, or which has restarted, is asked again. It doubles
   * each time, because each try may read the whole asset.
   */
  private static final Duration RETRY_PAUSE = Duration.ofSeconds(5);

  private static final Duration RETRY_PAUSE_MAX = Duration.ofMinutes(2);

  private static final Set<Host.State> STUCK =
      Set.of(Host.State.STATE_ABSENT, Host.State.STATE_FAILED);
  private static final int MAX_ERROR_CHARS = 1024;
  private static final long NOT_LEADING = -1;

  private final RegistryAccess registry;
  private final Fleet fleet;
  private final ScheduledExecutorService thread = Threads.timer("channel-warming");

  /** Used by the thread alone. */
  private final Map<Channel, Try> tries = new HashMap<>();

  /** Moves whose hosts are being asked. Used by the thread alone. */
  private final Set<Channel> asking = new HashSet<>();

  private volatile long leadingTerm = NOT_LEADING;

  /** When the hosts were last told to fetch, and how long not to tell them again. */
  private record Try(long clockMillis, long pauseMillis) {}

  /** A move that waits, as of one moment. */
  private record Waiting(Channel channel, Asset asset, long clockMillis) {}

  public ChannelWarming(RegistryAccess registry, Fleet fleet) {
    this.registry = registry;
    this.fleet = fleet;
    var unused =
        thread.scheduleWithFixedDelay(
            this::look, INTERVAL.toMillis(), INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
  }

  @Override
  public void onLeaderReady(long term) {
    leadingTerm = term;
  }

  @Override
  public void onLeadershipLost() {
    leadingTerm = NOT_LEADING;
  }

  private void look() {
    long term = leadingTerm;
    try {
      List<Waiting> moves =
          term == NOT_LEADING ? List.of() : registry.readLocal(ChannelWarming::waiting);
      tries.keySet().retainAll(moves.stream().map(Waiting::channel).collect(Collectors.toSet()));
      for (Waiting move : moves) {
        if (!asking.contains(move.channel())) {
          ask(move, term);
        }
      }
    } catch (RuntimeException e) {
      warn(e);
    }
  }

  private static void warn(Throwable failure) {
    log.warn("cannot warm the hosts of a channel now; trying again: {}", failure.toString());
  }

  /** Does not wait for the hosts, so a hung one delays only the moves that need it. */
  private void ask(Waiting move, long term) {
    HostSelector selector = HostSelector.parse(move.channel().getWarming().getHosts());
    var unused =
        fleet
            .locateAsync(move.asset(), selector)
            .thenComposeAsync(hosts -> advance(move, selector, hosts, term), thread)
            .whenCompleteAsync(
                (done, failure) -> {
                  asking.remove(move.channel());
                  if (failure != null) {
                    warn(failure);
                  }
                },
                thread);
    asking.add(move.channel());
  }

  private static List<Waiting> waiting(RegistryView view) {
    return view.channels().warming().stream()
        .map(
            channel ->
                new Waiting(
                    channel,
                    view.asset(channel.getWarming().getAssetId()).orElseThrow(),
                    view.clusterTimeMillis()))
        .toList();
  }

  private CompletableFuture<List<Host>> advance(
      Waiting move, HostSelector selector, List<Host> hosts, long term) {
    if (leadingTerm != term) {
      return CompletableFuture.completedFuture(hosts);
    }
    Warming warming = move.channel().getWarming();
    List<Host> cold =
        hosts.stream().filter(host -> host.getState() != Host.State.STATE_PRESENT).toList();
    Try begun = tries.get(move.channel());
    if (hosts.isEmpty()) {
      end(move, "no host matches \"" + warming.getHosts() + "\"", term);
    } else if (begun != null && cold.isEmpty()) {
      end(move, "", term);
    } else if (!cold.isEmpty() && move.clockMillis() >= warming.getDeadlineMillis()) {
      end(
          move,
          "the time ran out: "
              + cold.stream().map(ChannelWarming::inWords).collect(Collectors.joining("; ")),
          term);
    } else if (begun == null
        || (move.clockMillis() - begun.clockMillis() >= begun.pauseMillis()
            && cold.stream().map(Host::getState).anyMatch(STUCK::contains))) {

      long pause =
          begun == null
              ? RETRY_PAUSE.toMillis()
              : Math.min(2 * begun.pauseMillis(), RETRY_PAUSE_MAX.toMillis());
      tries.put(move.channel(), new Try(move.clockMillis(), pause));
      // Hosts that have the bytes are told, too, because they may lack ready copies.
      return fleet.prefetchAsync(move.asset(), selector);
    }
    return CompletableFuture.completedFuture(hosts);
  }

  private static String inWords(Host host) {
    String state = host.getState().name().substring("STATE_".length()).toLowerCase(Locale.ROOT);
    return host.getNodeId()
        + " "
        + state
        + (host.getError().isEmpty() ? "" : " (" + host.getError() + ")");
  }

  /** A rejection means that somebody has moved the channel meanwhile, or that the term is over. */
  private void end(Waiting move, String error, long term) {
    Warming warming = move.channel().getWarming();
    Command.Builder command =
        Command.newBuilder()
            .setOnlyInTerm(term)
            .setEndWarming(
                EndWarming.newBuilder()
                    .setName(move.channel().getName())
                    .setAssetId(warming.getAssetId())
                    .setDeadlineMillis(warming.getDeadlineMillis())
                    .setError(Ascii.truncate(error, MAX_ERROR_CHARS, "…")));
    if (!registry
        .proposeRawAndWait(CallScope.ofThisNode(), command, registry.deadline())
        .hasRejection()) {
      log.info(
          "channel {} has stopped waiting for asset {}: {}",
          move.channel().getName(),
          warming.getAssetId(),
          error.isEmpty() ? "the hosts are warm" : error);
    }
  }

  @Override
  public void close() {
    onLeadershipLost();
    thread.shutdownNow();
  }
}
