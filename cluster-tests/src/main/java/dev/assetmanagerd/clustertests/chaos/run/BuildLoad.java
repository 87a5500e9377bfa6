package dev.assetmanagerd.clustertests.chaos.run;

import dev.assetmanagerd.api.v1.QueryAssetsResponse;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.builderd.BuilderdStandIn;
import dev.assetmanagerd.clustertests.builderd.v1.Behaviour;
import dev.assetmanagerd.clustertests.builderd.v1.Behaviour.Result;
import dev.assetmanagerd.clustertests.chaos.check.Verdict;
import dev.assetmanagerd.clustertests.chaos.check.Verdict.Finding;
import dev.assetmanagerd.clustertests.client.WaitingQueries;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Keeps the builder busy: requests new images all the time, each at several nodes at once. At the
 * end it checks that the builder never ran two builds for one key, and that every requested image
 * is available. Only one thread may start and stop it.
 */
final class BuildLoad implements AutoCloseable {
  private static final int ASKING = 3;
  private static final long EVERY_MILLIS = 700;
  private static final long BUILD_MILLIS = 500;
  private static final Duration PATIENCE = Duration.ofMinutes(1);
  private static final Duration END_MAX = Duration.ofMinutes(2);

  private final TestCluster cluster;
  private final Optional<BuilderdStandIn> builder;
  private final String run;
  private final List<String> images = new CopyOnWriteArrayList<>();
  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();

  private BuildLoad(TestCluster cluster, Optional<BuilderdStandIn> builder, long seed) {
    this.cluster = cluster;
    this.builder = builder;
    this.run = "chaos-" + seed + "-";
  }

  /** Starts the requests if there is a builder. */
  static BuildLoad start(TestCluster cluster, Optional<BuilderdStandIn> builder, long seed) {
    BuildLoad load = new BuildLoad(cluster, builder, seed);
    builder.ifPresent(load::begin);
    return load;
  }

  private void begin(BuilderdStandIn idle) {
    idle.uploadTo(cluster.nodes());
    idle.behave(now -> now.setDurationMillis(BUILD_MILLIS).setResult(Result.RESULT_UPLOADED));
    var _ = timer.scheduleWithFixedDelay(this::ask, 0, EVERY_MILLIS, TimeUnit.MILLISECONDS);
  }

  private void ask() {
    String image = run + images.size() + ":1";
    images.add(image);
    // The answers are ignored, because the builder may fail meanwhile.
    var _ = WaitingQueries.start(cluster.nodes(), WaitingQueries.forImage(image), ASKING, PATIENCE);
  }

  /**
   * Requests every image once more when all faults are over, and compares with the builder's own
   * counts.
   */
  List<Verdict> stop() {
    timer.shutdownNow();
    return builder.map(this::judge).orElse(List.of());
  }

  private List<Verdict> judge(BuilderdStandIn well) {
    well.behave(now ->
        Behaviour.newBuilder()
            .addAllUploadTo(now.getUploadToList())
            .setDurationMillis(BUILD_MILLIS)
            .setResult(Result.RESULT_UPLOADED));
    List<Finding> missing = new ArrayList<>();
    // The clients collect unused images. Building them again one by one would take minutes.
    Map<String, CompletableFuture<QueryAssetsResponse>> answers = new HashMap<>();
    images.forEach(image -> answers.put(image, request(image)));
    long deadline = System.nanoTime() + END_MAX.toNanos();
    for (String image : images) {
      if (!isThere(image, answers.computeIfAbsent(image, this::request), deadline)) {
        missing.add(
            new Finding(image + " cannot be had though builder and cluster are well", List.of()));
      }
    }
    List<Finding> twice =
        well.counts().getKeysList().stream()
            .filter(key -> key.getBuildsAtOnce() > 1)
            .map(key -> new Finding("more than one build at once: " + key, List.of()))
            .toList();
    String counts = images.size() + " images, " + well.counts().getUploads() + " uploads";
    return List.of(
        Verdict.of("one build at a time for each key", twice, Map.of("builds", counts)),
        Verdict.of("what was asked for is built in the end", missing, Map.of()));
  }

  private CompletableFuture<QueryAssetsResponse> request(String image) {
    return WaitingQueries.start(cluster.nodes(), WaitingQueries.forImage(image), 1, PATIENCE)
        .getFirst();
  }

  private boolean isThere(
      String image, CompletableFuture<QueryAssetsResponse> first, long deadline) {
    for (var answer = first; left(deadline) > 0; answer = request(image)) {
      try {
        // The answer may be a remembered failure. The image is then requested again.
        if (answer.get(left(deadline), TimeUnit.NANOSECONDS).getAssetsCount() == 1) {
          return true;
        }
      } catch (ExecutionException | TimeoutException e) {
        System.out.println("asked for " + image + ": " + e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return false;
      }
    }
    return false;
  }

  private static long left(long deadline) {
    return deadline - System.nanoTime();
  }

  @Override
  public void close() {
    timer.shutdownNow();
  }
}
