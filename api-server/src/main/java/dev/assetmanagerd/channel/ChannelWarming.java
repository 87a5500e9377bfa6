package dev.assetmanagerd.channel;

import com.google.common.base.Ascii;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.channel.v1.Warming;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.fleet.FleetPrefetcher;
import dev.assetmanagerd.leader.JobRunner;
import dev.assetmanagerd.leader.LeaderJob;
import dev.assetmanagerd.leader.LeaderJobs;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.EndWarming;
import dev.assetmanagerd.prefetch.v1.Host;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.settings.HostSelector;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * On the leader, warms the hosts for channels and image names that wait for it, and then moves
 * them. The waiting moves are in the registry, so the next leader continues. Thread-safe.
 */
public final class ChannelWarming implements LeaderJob {
  private static final Logger log = LoggerFactory.getLogger(ChannelWarming.class);

  private static final Duration INTERVAL = Duration.ofMillis(500);

  /**
   * Pause before a host whose prefetch failed, or which has restarted, is asked again. It doubles
   * each time, because each try may read the whole asset.
   */
  private static final Backoff RETRIES = new Backoff(Duration.ofSeconds(5), Duration.ofMinutes(2));

  private static final Set<Host.State> STUCK =
      Set.of(Host.State.STATE_ABSENT, Host.State.STATE_FAILED);
  private static final int MAX_ERROR_CHARS = 1024;

  private final RegistryAccess registry;
  private final FleetPrefetcher fleet;
  private final LeaderJobs leader;
  private final Executor thread;

  /** Used by the thread alone. */
  private final Map<Move, Try> tries = new HashMap<>();

  /** Moves whose hosts are being asked. Used by the thread alone. */
  private final Set<Move> asking = new HashSet<>();

  /** When the hosts were last told to fetch, and how often before that. */
  private record Try(long clockMillis, int earlier) {}

  /** A move that waits, as of one moment. */
  private record Waiting(Move pending, Asset asset, long clockMillis) {}

  /**
   * @param ofImage whether the name is that of an image, and not of a channel
   */
  private record Move(String name, boolean ofImage, Warming warming) {}

  private ChannelWarming(NodeContext node, FleetPrefetcher fleet, Executor thread) {
    this.registry = node.registry();
    this.leader = node.leader();
    this.fleet = fleet;
    this.thread = thread;
  }

  /** Starts the job. */
  public static void start(NodeContext node, FleetPrefetcher fleet) {
    JobRunner runner =
        node.leaderJob("channel-warming", JobSchedule.every(INTERVAL)).interruptAtClose();
    runner.start(new ChannelWarming(node, fleet, runner));
  }

  @Override
  public void run(long term) {
    List<Waiting> moves = registry.readLocal(ChannelWarming::waiting);
    tries.keySet().retainAll(moves.stream().map(Waiting::pending).collect(Collectors.toSet()));
    for (Waiting move : moves) {
      if (!asking.contains(move.pending())) {
        ask(move, term);
      }
    }
  }

  @Override
  public void termEnded() {
    tries.clear();
  }

  /** Does not wait for the hosts, so a hung one delays only the moves that need it. */
  private void ask(Waiting move, long term) {
    HostSelector selector = HostSelector.parse(move.pending().warming().getHosts());
    var _ =
        fleet
            .locateAsync(move.asset(), selector)
            .thenComposeAsync(hosts -> advance(move, selector, hosts, term), thread)
            .whenCompleteAsync(
                (done, failure) -> {
                  asking.remove(move.pending());
                  if (failure != null) {
                    log.warn(
                        "cannot warm the hosts of a channel now; trying again: {}",
                        failure.toString());
                  }
                },
                thread);
    asking.add(move.pending());
  }

  private static List<Waiting> waiting(RegistryView view) {
    return Stream.concat(
            view.channels().warming().stream()
                .map(channel -> new Move(channel.getName(), false, channel.getWarming())),
            view.context().imageNames().warming().stream()
                .map(image -> new Move(image.getName(), true, image.getWarming())))
        .map(move ->
            new Waiting(
                move,
                view.asset(move.warming().getAssetId()).orElseThrow(),
                view.clusterTimeMillis()))
        .toList();
  }

  private CompletableFuture<List<Host>> advance(
      Waiting move, HostSelector selector, List<Host> hosts, long term) {
    if (!leader.holds(term)) {
      return CompletableFuture.completedFuture(hosts);
    }
    Warming warming = move.pending().warming();
    List<Host> cold =
        hosts.stream().filter(host -> host.getState() != Host.State.STATE_PRESENT).toList();
    int percent = warming.getPercent() == 0 ? 100 : warming.getPercent();
    boolean warm = (hosts.size() - cold.size()) * 100L >= (long) hosts.size() * percent;
    List<Host> full = cold.stream().filter(Host::getNoRoom).toList();
    Try begun = tries.get(move.pending());
    if (hosts.isEmpty()) {
      end(move, "no host matches \"" + warming.getHosts() + "\"", term);
    } else if (begun != null && warm) {
      end(move, "", term);
    } else if (begun != null
        && (hosts.size() - full.size()) * 100L < (long) hosts.size() * percent) {
      end(
          move,
          "the asset does not fit: "
              + full.stream().map(ChannelWarming::inWords).collect(Collectors.joining("; ")),
          term);
    } else if (!warm && move.clockMillis() >= warming.getDeadlineMillis()) {
      end(
          move,
          "the time ran out: "
              + cold.stream().map(ChannelWarming::inWords).collect(Collectors.joining("; ")),
          term);
    } else if (begun == null
        || (move.clockMillis() - begun.clockMillis() >= RETRIES.pause(begun.earlier()).toMillis()
            && cold.stream().map(Host::getState).anyMatch(STUCK::contains))) {

      tries.put(
          move.pending(), new Try(move.clockMillis(), begun == null ? 0 : begun.earlier() + 1));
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
    Warming warming = move.pending().warming();
    Command.Builder command =
        Command.newBuilder()
            .setOnlyInTerm(term)
            .setEndWarming(
                EndWarming.newBuilder()
                    .setName(move.pending().name())
                    .setOfImage(move.pending().ofImage())
                    .setAssetId(warming.getAssetId())
                    .setDeadlineMillis(warming.getDeadlineMillis())
                    .setError(Ascii.truncate(error, MAX_ERROR_CHARS, "…")));
    if (!registry
        .proposeRawAndWait(CallScope.ofThisNode(), command, registry.deadline())
        .hasRejection()) {
      log.info(
          "{} has stopped waiting for asset {}: {}",
          move.pending().name(),
          warming.getAssetId(),
          error.isEmpty() ? "the hosts are warm" : error);
    }
  }
}
