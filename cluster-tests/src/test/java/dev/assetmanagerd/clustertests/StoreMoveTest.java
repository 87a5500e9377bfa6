package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.collect.ImmutableList;
import com.google.common.collect.Iterables;
import com.google.common.hash.Hashing;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.clustertests.chaos.agent.AgentProcess;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Moves a busy cluster from a directory to MinIO, or without it to the tests' own S3 server. */
@Tag("slow")
@Tag("failures")
@Timeout(900)
final class StoreMoveTest {
  private static final int SEEDED = 40;
  private static final String ASSETS = "/asset.v1.AssetManagerService/";

  @RegisterExtension final Clusters clusters = new Clusters();
  @TempDir Path directory;

  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final List<String> kept = new CopyOnWriteArrayList<>();
  private final List<String> deleted = new CopyOnWriteArrayList<>();
  private final AtomicInteger starts = new AtomicInteger();
  private final CountDownLatch stop = new CountDownLatch(1);
  private TestCluster cluster;

  @Test
  void noStartFailsAndNoByteIsLostThoughTheLeaderIsKilled() throws Exception {
    S3Server s3 = RealServer.MINIO.isInstalled() ? RealServer.MINIO.shared() : S3Server.shared();
    Map<String, String> bucket =
        Map.of(
            "STORAGE_BACKEND",
            "s3",
            "S3_ENDPOINT",
            s3.endpoint().toString(),
            "S3_BUCKET",
            s3.newBucket(),
            "S3_ACCESS_KEY_ID",
            S3Server.KEY,
            "S3_SECRET_ACCESS_KEY",
            S3Server.SECRET);
    Path next =
        Files.write(
            directory.resolve("next.env"),
            bucket.entrySet().stream().map(option -> "UNKEY_ASSETMANAGERD_" + option).toList());
    cluster =
        clusters.start(
            3,
            options ->
                options
                    .with("NEXT_STORE_FILE", next.toString())
                    .with("CACHE_PEERS", "false")
                    .with("SCRUB_RATE", "0")
                    .with("ELECTION_TIMEOUT_MIN", "2s")
                    .with("ELECTION_TIMEOUT_MAX", "4s")
                    .with("UNDELETE_WINDOW", "1h"));
    ExecutorService threads = Executors.newCachedThreadPool();
    try (AgentProcess agent = new AgentProcess(cluster, directory.resolve("host"), Map.of())) {
      IntStream.range(0, SEEDED).forEach(this::uploadOrDelete);
      agent.awaitListening();
      startVm(agent);
      List<Future<?>> load =
          List.of(
              threads.submit(() -> {
                for (int i = SEEDED; isBusy(); i++) {
                  uploadOrDelete(i);
                }
                return null;
              }),
              threads.submit(() -> {
                while (isBusy()) {
                  startVm(agent);
                }
                return null;
              }));

      move();

      // An upload that began before the switch is still staged in the directory.
      awaitMore(load);
      Files.move(cluster.blobDirectory(), cluster.blobDirectory().resolveSibling("gone"));
      awaitMore(load);
      stop.countDown();
      for (Future<?> work : load) {
        work.get();
      }
    } finally {
      stop.countDown();
      threads.shutdownNow();
    }

    Node node = cluster.follower();
    cluster.kill(node);
    bucket.forEach((name, value) -> cluster.set(node, name, value));
    cluster.set(node, "NEXT_STORE_FILE", "");
    DurableFiles.deleteRecursively(cluster.cacheDirectory(node));
    cluster.start(node);
    cluster.awaitReady();
    Cli.ok(cluster.nodes(), "asset undelete " + String.join(" ", deleted));
    for (String id : Iterables.concat(kept, deleted)) {
      assertThat(send(HttpRequest.newBuilder(node.uri("/assets/" + id))).body())
          .isEqualTo(content(id));
    }
    cluster.assertReplicasEqual();
  }

  /** Pauses between two calls, so that the load leaves CPU for the move. */
  private boolean isBusy() throws InterruptedException {
    return !stop.await(200, TimeUnit.MILLISECONDS);
  }

  private void awaitMore(List<Future<?>> load) {
    int uploads = kept.size();
    int started = starts.get();
    soon()
        .until(() ->
            load.stream().anyMatch(Future::isDone)
                || (kept.size() > uploads + 3 && starts.get() > started + 3));
  }

  private void move() throws IOException {
    // Without this blob, the move cannot finish before the kill.
    Path blob = blob(deleted.getFirst());
    Path hidden = Files.move(blob, directory.resolve("hidden"));
    Node leader = cluster.leader();
    Cli.ok(cluster.nodes(), "store move --no-wait");
    soon().until(this::status, status -> status.matches("(?s).*: [1-9]\\d* copied.*"));
    cluster.kill(leader);
    soon()
        .untilAsserted(
            () -> assertThat(status()).contains(" 0 left", leader.id() + " does not answer"));
    cluster.start(leader);
    Files.move(hidden, blob);
    cluster.awaitReady();
    List<String> before = ImmutableList.copyOf(Iterables.concat(kept, deleted));
    assertThat(Cli.ok(cluster.nodes(), "store move")).contains("the cluster uses http");
    assertThat(before).allSatisfy(id -> assertThat(blob(id)).exists());
  }

  private String status() {
    return Cli.run(cluster.running(), "store", "status").output();
  }

  /** Clients repeat these calls, because they may meet the killed node. */
  private void uploadOrDelete(int number) {
    String id = "a" + number;
    repeat(
        number,
        node ->
            HttpRequest.newBuilder(node.uri("/assets/" + id + "?type=kernel"))
                .PUT(HttpRequest.BodyPublishers.ofString(content(id))));
    if (number % 4 == 0) {
      repeat(
          number,
          node ->
              call(node.uri(ASSETS + "DeleteAsset"), "{\"id\": \"" + id + "\"}")
                  .header("Idempotency-Key", id));
    }
    (number % 4 == 0 ? deleted : kept).add(id);
  }

  private void repeat(int number, Function<Node, HttpRequest.Builder> request) {
    AtomicInteger turn = new AtomicInteger(number);
    HttpResponse<String> answer =
        soon()
            .ignoreExceptionsInstanceOf(IOException.class)
            .until(
                () -> send(request.apply(cluster.nodes().get(turn.getAndIncrement() % 3))),
                sent -> sent.statusCode() < 503);
    assertThat(answer.statusCode()).as(answer.body()).isBetween(200, 201);
  }

  /** Takes old and new assets in turn, so that the agent has to fetch most of them. */
  private void startVm(AgentProcess agent) throws Exception {
    int number = starts.getAndIncrement();
    String id = kept.get(number % 2 == 0 ? number / 2 % kept.size() : kept.size() - 1);
    Path vm = cluster.jailerDirectory().resolve("vm" + number);
    HttpResponse<String> answer =
        send(
            call(
                agent.uri().resolve(ASSETS + "PrepareAssets"),
                "{\"assetIds\": [\"%s\"], \"targetPath\": \"%s\"}".formatted(id, vm)));
    assertThat(answer.statusCode()).as(answer.body()).isEqualTo(200);
    assertThat(vm.resolve("vmlinux")).hasContent(content(id));
  }

  private HttpResponse<String> send(HttpRequest.Builder request) throws Exception {
    return http.send(
        request.timeout(Duration.ofMinutes(1)).build(), HttpResponse.BodyHandlers.ofString());
  }

  private static HttpRequest.Builder call(URI method, String json) {
    return HttpRequest.newBuilder(method)
        .header("Content-Type", "application/json")
        .POST(HttpRequest.BodyPublishers.ofString(json));
  }

  private Path blob(String id) {
    return cluster
        .blobDirectory()
        .resolve(
            new Sha256(Hashing.sha256().hashString(content(id), StandardCharsets.UTF_8).toString())
                .location());
  }

  private static String content(String id) {
    return id.repeat(1000);
  }

  private static ConditionFactory soon() {
    return await()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(200))
        .atMost(Duration.ofMinutes(3));
  }
}
