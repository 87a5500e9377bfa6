package dev.assetmanagerd.clustertests.chaos.workload;

import dev.assetmanagerd.clustertests.chaos.workload.AssetSpec.Content;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * The assets and names that only the {@link MetadataClients} use. Thread-safe.
 *
 * <p>A write of unknown outcome may take effect at any later time, and the search tries such writes
 * in every order. So no history gets more than a few of them.
 */
final class MetadataClientAssets {
  private static final int TARGETS = 3;
  private static final int DOUBTS_MAX = 4;

  private final String run;
  private final Map<String, Content> targets = new TreeMap<>();
  private final AtomicInteger channel = new AtomicInteger();
  private final Map<String, Integer> doubts = new ConcurrentHashMap<>();
  private volatile long restsUntil = System.nanoTime();

  MetadataClientAssets(String run, RandomGenerator random) {
    this.run = run;
    Catalogue.contents(TARGETS, random)
        .forEach(content -> targets.put(run + "-target" + targets.size(), content));
  }

  /** Returns the assets that channels point to. They are never deleted. */
  List<String> targets() {
    return List.copyOf(targets.keySet());
  }

  /** Returns the content of a target. Empty for other ids. */
  Optional<Content> content(String target) {
    return Optional.ofNullable(targets.get(target));
  }

  /** Returns the two assets between which a label moves. */
  List<String> pair() {
    return targets().subList(0, 2);
  }

  /** Returns the asset that gets signatures. */
  String signed() {
    return targets().get(2);
  }

  /** Returns the id of an asset that is deleted and brought back. */
  String undeletable(int number) {
    return run + "-undeletable" + number;
  }

  /** Returns the channel that clients use now. */
  String channel() {
    return channel(channel.get());
  }

  private String channel(int number) {
    return run + "/channel" + number;
  }

  /** Returns all channels that clients have used. */
  List<String> channels() {
    return IntStream.rangeClosed(0, channel.get()).mapToObj(this::channel).toList();
  }

  /** Makes clients go on with a new channel, after a write of unknown outcome. */
  void leaveChannel() {
    channel.incrementAndGet();
  }

  /** Makes clients only read the channel for a time. */
  void rest(Duration time) {
    restsUntil = System.nanoTime() + time.toNanos();
  }

  boolean isResting() {
    return System.nanoTime() - restsUntil < 0;
  }

  /** Counts a write of unknown outcome on an undeletable asset. */
  void doubt(String id) {
    doubts.merge(id, 1, Integer::sum);
  }

  /** Returns whether clients may still change an undeletable asset. */
  boolean mayChange(String id) {
    return doubts.getOrDefault(id, 0) < DOUBTS_MAX;
  }
}
