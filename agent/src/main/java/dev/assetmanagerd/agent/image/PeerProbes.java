package dev.assetmanagerd.agent.image;

import com.google.common.cache.CacheBuilder;
import com.google.common.collect.Comparators;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.telemetry.Meters;
import io.micrometer.core.instrument.Counter;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Finds out which other agents answer. All peers of a fetch are probed at once, so silent ones cost
 * it one short wait together. Later fetches do not wait for these at all. Thread-safe.
 */
final class PeerProbes {
  private static final Logger log = LoggerFactory.getLogger(PeerProbes.class);
  static final Duration TIMEOUT = Duration.ofSeconds(10);
  private static final Duration REMEMBERED = Duration.ofHours(1);

  /**
   * @param sinceNanos when the first probe was sent that the peer has not answered
   */
  private record Probe(long sinceNanos, CompletableFuture<Boolean> answered) {}

  private final Function<String, CompletableFuture<Boolean>> send;
  private final Counter failures;
  private final Map<String, Probe> probes =
      CacheBuilder.newBuilder().expireAfterWrite(REMEMBERED).<String, Probe>build().asMap();

  /**
   * @param send completes within {@link #TIMEOUT}, with whether the peer has answered
   */
  PeerProbes(Function<String, CompletableFuture<Boolean>> send, Meters meters) {
    this.send = send;
    this.failures =
        meters.counter(
            "assetmanager_agent_peer_failures",
            "Other agents that did not answer, broke off or were too slow");
  }

  /** Sends a probe, unless one is under way. */
  synchronized void probe(String peer) {
    Probe last = probes.get(peer);
    if (last == null || last.answered().isDone()) {
      boolean silent = last != null && !last.answered().resultNow();
      CompletableFuture<Boolean> answered = send.apply(peer);
      probes.put(
          peer,
          new Probe(last != null && silent ? last.sinceNanos() : System.nanoTime(), answered));
      var _ =
          answered.thenAccept(yes -> {
            if (!yes) {
              countFailure();
              log.atLevel(silent ? Level.DEBUG : Level.WARN)
                  .log(
                      "the agent at {} does not answer; check its AGENT_PEER_ADDRESS and the firewall",
                      peer);
            }
          });
    }
  }

  /** Whether a peer answers before it has been silent for this long. Blocks until then. */
  boolean answersWithin(String peer, Duration time) {
    Probe probe = probes.get(peer);
    return probe == null
        || (Await.failure(
                    probe.answered(),
                    Comparators.max(
                        Duration.ZERO, time.minusNanos(System.nanoTime() - probe.sinceNanos())))
                .isEmpty()
            && probe.answered().getNow(false));
  }

  /**
   * Whether a peer is only late: its probe has not failed, and its silence is shorter than a
   * timeout.
   */
  boolean mayAnswer(String peer) {
    Probe probe = probes.get(peer);
    return probe == null
        || probe.answered().getNow(System.nanoTime() - probe.sinceNanos() < TIMEOUT.toNanos());
  }

  void countFailure() {
    failures.increment();
  }
}
