package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import dev.assetmanagerd.storage.place.ReadyCopies;
import dev.assetmanagerd.testsupport.TcpRelay;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A host keeps itself ready for VMs, whatever has happened to it. */
@Tag("slow")
class HostReadinessTest extends HostFixture {
  private static final String LEASES = "assetmanagerd.lease.v1.LeaseService/";
  private static final String RECEIVED = "assetmanager_cache_received_bytes_total{source=\"%s\"}";

  private void warm(String id, String host) {
    soon(() -> assertThat(hosts()).contains(host));
    node.run(
        "channel", "move", "warm/" + id, id, "--warm", "--warm-timeout=20s", "--hosts=" + host);
  }

  @Test
  void hostWhoseReportsAreInvalidKeepsTheImagesOfItsDirectories() throws Exception {
    String tooMany =
        IntStream.range(0, 70).mapToObj(i -> "k" + i + "=v").collect(Collectors.joining(","));
    TestAgent agent = agent("invalid").set("NODE_LABELS", tooMany).start();
    upload("in-use", 100);
    soon(() -> ok(agent.prepare("in-use")));

    soon(() -> assertThat(agent.get(agent.port, "/readyz").body()).contains("agent.labels"));
    soon(() ->
        assertThat(node.run("gc", "explain", "in-use")).contains("host invalid has a directory"));
  }

  @Test
  void waitingVmGetsRoomFromWarmChannelsWhichNeverEvictWhatIsLeased() throws Exception {
    TestAgent agent = agent("crowded");
    byte[] kernel = upload("leased", MIB);
    prepare(agent, "leased");
    acquire(agent, "leased", "vm");
    List<byte[]> warm = List.of(upload("w1", 4 * MIB), upload("w2", 4 * MIB));
    warm("w1", "crowded");
    warm("w2", "crowded");
    upload("w3", 2 * MIB - 9999);
    byte[] large = upload("large", 8 * MIB);

    assertThatThrownBy(() -> warm("w3", "crowded"))
        .hasMessageContainingAll("does not fit", "MAX_CACHE_SIZE");
    assertThat(agent.kernel("large")).isEqualTo(large);

    assertThat(cached(agent, kernel)).isPresent();
    warm.forEach(bytes -> soon(() -> assertThat(cached(agent, bytes)).isPresent()));
  }

  @Test
  void waitingVmTakesTheRoomOfASlowPrefetch() throws Exception {
    TestAgent agent = agent("paced", "PREFETCH_RATE=1000", "PREFETCH_CACHE_SHARE=1");
    upload("slow", 6 * MIB);
    byte[] urgent = upload("urgent", 6 * MIB);
    soon(() -> node.run("asset", "prefetch", "slow", "--hosts=paced", "--no-wait"));
    soon(() ->
        assertThat(
                agent.metric(RECEIVED.formatted("node"))
                    + agent.metric(RECEIVED.formatted("swarm")))
            .isPositive());

    assertThat(agent.kernel("urgent")).isEqualTo(urgent);
  }

  @Test
  void sparseImageTakesRoomOnlyForItsData() throws Exception {
    TestAgent agent = agent("sparse");
    byte[] dense = upload("dense", 6 * MIB);
    prepare(agent, "dense");
    upload("holes", Arrays.copyOf(Arrays.copyOf(dense, MIB), 9 * MIB));
    upload("vast", Arrays.copyOf(Arrays.copyOf(dense, MIB), 30 * MIB));

    prepare(agent, "holes");
    assertThat(cached(agent, dense)).isPresent();
    warm("vast", "sparse");
    assertThat(cached(agent, dense)).isPresent();
  }

  @Test
  void preparesThatFitOnlyOneAtATimeWaitForEachOther() throws Exception {
    TestAgent agent = agent("turns");
    for (int i = 0; i < 4; i++) {
      upload("disk" + i, 4 * MIB, "--type=disk-image");
    }
    Function<String, CompletableFuture<HttpResponse<String>>> prepare =
        disks ->
            agent.callAsync(
                "asset.v1.AssetManagerService/PrepareAssets",
                "{\"assetIds\": %s, \"targetPath\": \"%s\"}"
                    .formatted(
                        disks.chars().mapToObj(digit -> "\"disk" + (char) digit + "\"").toList(),
                        agent.lastVm() + disks));

    Stream.of("01", "23", "12", "30", "02", "13")
        .map(prepare)
        .toList()
        .forEach(call -> ok(call.join()));

    assertThat(prepare.apply("012").join().body()).contains("resource_exhausted");
  }

  @Test
  void warmTargetIsFetchedAgainAfterItsFileIsGoneAndAFetchHasFailed() throws Exception {
    TestAgent agent = agent("forgetful");
    byte[] bytes = upload("lost", 1234);
    warm("lost", "forgetful");

    node.deleteBlobs(bytes.length);
    Files.delete(cached(agent, bytes).orElseThrow());
    soon(() ->
        assertThat(agent.metric("assetmanager_prefetches_total{result=\"failed\"}")).isPositive());
    upload("lost", bytes);

    soon(() -> assertThat(cached(agent, bytes)).isPresent());
  }

  @Test
  void labelledImageReachesAHostBeforeItsFirstVm() throws Exception {
    TestAgent agent = agent("ahead");
    byte[] bytes =
        upload(
            "ahead",
            Arrays.copyOf(new byte[] {1}, (int) ReadyCopies.LARGE_BYTES),
            "--type=rootfs",
            "--label=prepare_ahead=true");

    soon(() -> assertThat(cached(agent, bytes)).isPresent());
    node.run("asset", "delete", "ahead", "--force");
  }

  @Test
  void signaturePolicyOfTheNodesHoldsOnAHostWithoutOne() throws Exception {
    TestAgent agent = agent("trusting");
    upload("covered", 100);
    prepare(agent, "covered");

    Files.writeString(directory.resolve("policy"), policyFor("covered"));

    // After a change of the policy, the agent forgets its assets until it has asked about them.
    soon(() -> {
      network.heal();
      assertThat(agent.prepare("covered").body()).contains("failed_precondition", "signature");
      cutOff(agent);
      assertThat(agent.savedIds()).contains("covered");
    });
    agent.start();
    assertThat(agent.prepare("covered").body()).contains("failed_precondition", "signature");
  }

  @Test
  void undeletedAssetStillHasItsBytesOnTheHost() throws Exception {
    TestAgent agent = agent("keeping");
    byte[] bytes = upload("undeleted", 100);
    prepare(agent, "undeleted");

    node.run("asset", "delete", "undeleted", "--force");
    soon(() -> assertThat(agent.savedIds()).isEmpty());
    node.run("asset", "undelete", "undeleted");
    soon(() -> assertThat(agent.savedIds()).contains("undeleted"));

    cutOff(agent);
    assertThat(agent.kernel("undeleted")).isEqualTo(bytes);
  }

  @Test
  void queryWaitsForAPausedNodeIfANewerMatchIsKnown() throws Exception {
    upload("k1", 100, "--type=kernel", "--label=line=k");
    upload("k2", 100, "--type=kernel", "--label=line=k");
    TestAgent agent = agent("patient");
    prepare(agent, "k1");
    String query = "{\"labelSelector\": {\"line\": \"k\"}}";

    network.pause();
    var patient = agent.callAsync("asset.v1.AssetManagerService/QueryAssets", query);
    HttpResponse<String> hurried = agent.assets("QueryAssets", query, "Connect-Timeout-Ms", "3000");
    network.heal();

    assertThat(hurried.body()).contains("\"k1\"").doesNotContain("\"k2\"");
    assertThat(patient.join().body()).contains("\"k2\"");
  }

  @Test
  void queryWaitsForAPausedNodeIfAnOlderKernelWasChosen() throws Exception {
    upload("good", 100, "--type=kernel", "--label=line=chosen");
    upload("rolled-back", 100, "--type=kernel", "--label=line=chosen");
    node.run("channel", "move", "metald/kernel", "good");
    TestAgent agent = agent("obedient");
    prepare(agent, "rolled-back");
    String query = "{\"type\": \"ASSET_TYPE_KERNEL\", \"labelSelector\": {\"line\": \"chosen\"}}";

    network.pause();
    var patient = agent.callAsync("asset.v1.AssetManagerService/QueryAssets", query);
    HttpResponse<String> hurried = agent.assets("QueryAssets", query, "Connect-Timeout-Ms", "3000");
    network.heal();
    String answer = patient.join().body();
    node.run("channel", "delete", "metald/kernel");

    assertThat(hurried.body()).contains("\"rolled-back\"").doesNotContain("\"good\"");
    assertThat(answer).containsSubsequence("\"good\"", "\"rolled-back\"");
  }

  @Test
  void silentPeersDoNotHoldUpAFetchAndTheBytesCountForTheNode() throws Exception {
    byte[] bytes = upload("shared", 5 * MIB);
    TestAgent agent = agent("lonely");
    try (TcpRelay one = TcpRelay.recording(3, node.port);
        TcpRelay two = TcpRelay.recording(4, node.port);
        TcpRelay three = TcpRelay.recording(5, node.port)) {
      List<TcpRelay> peers = List.of(one, two, three);
      for (TcpRelay peer : peers) {
        peer.pause();
        announce("p" + peers.indexOf(peer), peer, bytes);
      }

      ok(agent.prepare("shared", "Connect-Timeout-Ms", "8000"));
    }

    assertThat(agent.metric(RECEIVED.formatted("node"))).isEqualTo(bytes.length);
    assertThat(agent.metric(RECEIVED.formatted("swarm"))).isZero();
    soon(() ->
        assertThat(agent.metric("assetmanager_agent_peer_failures_total"))
            .isGreaterThanOrEqualTo(3));
    assertThat(node.run("host", "list")).contains("NODE", "n1");
  }

  @Test
  void prefetchWaitsForABusyPeerAndSparesTheNode() throws Exception {
    byte[] bytes = upload("rolled-out", MIB);
    TestAgent agent = agent("patient");
    try (TcpRelay peer = TcpRelay.recording(6, node.port)) {
      peer.pause();
      announce("busy", peer, bytes);

      node.run("asset", "prefetch", "rolled-out", "--hosts=patient", "--no-wait");
      await().during(Duration.ofSeconds(5)).until(() -> cached(agent, bytes).isEmpty());
      peer.heal();

      soon(() -> assertThat(cached(agent, bytes)).isPresent());
    }
    assertThat(agent.metric(RECEIVED.formatted("swarm"))).isEqualTo(bytes.length);
  }

  /** Tells the node that a peer has these bytes. */
  private void announce(String id, TcpRelay peer, byte[] bytes) throws Exception {
    ok(
        node.call(
            "assetmanagerd.agent.v1.AgentService/Report",
            "{\"agent\": {\"id\": \"%s\", \"peerAddress\": \"%s\"}, \"holdings\": {\"%s\": {\"state\": \"STATE_PRESENT\"}}}"
                .formatted(id, peer.address(), TestWeb.sha256(bytes))));
  }

  @Test
  void imageIsSetAsideWhenAnotherFetchMeetsItsWrongBlocks() throws Exception {
    TestAgent agent = agent("rotting");
    byte[] first = upload("v1", 4 * MIB);
    byte[] second = upload("v2", Arrays.copyOf(first, first.length + 1));
    prepare(agent, "v1");
    Path file = cached(agent, first).orElseThrow();
    FileTime time = Files.getLastModifiedTime(file);
    assertThat(file.toFile().setWritable(true)).isTrue();
    Files.setLastModifiedTime(Files.write(file, new byte[99], StandardOpenOption.WRITE), time);

    assertThat(agent.kernel("v2")).isEqualTo(second);

    soon(() -> assertThat(agent.metric("assetmanager_cache_corrupt_total")).isEqualTo(1));
    assertThat(agent.kernel("v1")).isEqualTo(first);
  }

  @Test
  void vmsStartOfflineAfterTheClockWasSetBack() throws Exception {
    TestAgent agent = agent("clock");
    byte[] bytes = upload("timeless", 100);
    prepare(agent, "timeless");
    cutOff(agent);

    agent.close();
    Files.setLastModifiedTime(
        agent.directory.resolve("state"), FileTime.from(Instant.now().plusSeconds(120)));
    assertThat(agent.start().kernel("timeless")).isEqualTo(bytes);

    agent.close();
    Files.setLastModifiedTime(
        agent.directory.resolve("state"), FileTime.from(Instant.now().plusSeconds(7200)));
    assertThat(agent.start().prepare("timeless").body()).contains("the clock was set back");
  }

  @Test
  void fieldsThatAnAgentDoesNotKnowReachTheNode() throws Exception {
    TestAgent agent = agent("older");
    String text = "a newer precondition";
    byte[] binary =
        UnknownFieldSet.newBuilder()
            .addField(
                99,
                UnknownFieldSet.Field.newBuilder()
                    .addLengthDelimited(ByteString.copyFromUtf8(text))
                    .build())
            .build()
            .toByteArray();

    for (var body :
        Map.of("proto", binary, "json", ("{\"newer\": \"" + text + "\"}").getBytes(UTF_8))
            .entrySet()) {
      network.sent.reset();
      HttpRequest request =
          HttpRequest.newBuilder(
                  URI.create(
                      "http://127.0.0.1:"
                          + agent.port
                          + "/asset.v1.AssetManagerService/ListAssets"))
              .version(HttpClient.Version.HTTP_1_1)
              .header("content-type", "application/" + body.getKey())
              .POST(HttpRequest.BodyPublishers.ofByteArray(body.getValue()))
              .build();

      assertThat(HttpClient.newHttpClient().send(request, BodyHandlers.discarding()).statusCode())
          .isEqualTo(200);
      assertThat(network.sent.toString(ISO_8859_1)).contains(text);
    }
  }

  @Test
  void confinedHostChangesOnlyItsOwnLeasesAndSessions() throws Exception {
    TestAgent owner = agent("owner");
    TestAgent other = agent("other");
    upload("owned", 100);
    String lease = acquire(owner, "owned", "vm-1");
    acquire(other, "owned", "vm-1");
    String request =
        "{\"sessionId\": \"s\", \"host\": \"owner\", \"leaseIds\": [\"" + lease + "\"]}";
    ok(owner.call(LEASES + "OpenSession", request));

    assertThat(release(other, lease).body()).contains("permission_denied", "CONFINE_HOSTS");
    ok(other.call(LEASES + "ReleaseHolder", "{\"acquiredBy\": \"vm-1\"}"));
    assertThat(leasesOn("owned")).containsExactly(lease);
    for (String method :
        List.of("RenewLeases", "OpenSession", "KeepSession", "AttachLeases", "CloseSession")) {
      assertThat(other.call(LEASES + method, request, Map.of("Assetmanager-Host", "owner")).body())
          .as(method)
          .contains("permission_denied");
      ok(owner.call(LEASES + method, request));
    }
    node.run("lease", "release", acquire(owner, "owned", "vm-2"));
  }

  private List<String> leasesOn(String id) {
    return node.run("lease", "list", "--asset=" + id, "-o", "name").lines().toList();
  }

  @Test
  void releaseOutlastsAnOutageAndARestartOfTheAgent() throws Exception {
    TestAgent agent = agent("releasing");
    upload("released", 100);
    String lease = acquire(agent, "released", "vm");
    cutOff(agent);

    assertThat(release(agent, lease).headers().firstValue(OFFLINE)).isPresent();
    agent.start();
    network.heal();

    soon(() -> assertThat(leasesOn("released")).isEmpty());
  }

  @Test
  void leasesOfAnOutageBecomeRealOrAreCounted() throws Exception {
    TestAgent agent = agent("granting");
    for (String id : List.of("granted", "doomed")) {
      upload(id, 100);
      prepare(agent, id);
    }
    network.pause();
    String overtaken = acquire(agent, "granted", "vm-0");
    network.heal();
    cutOff(agent);

    String running = acquire(agent, "granted", "vm-1", "Idempotency-Key", "once");
    ok(release(agent, acquire(agent, "granted", "vm-2")));
    String ended = acquire(agent, "granted", "vm-3");
    assertThat(
            agent
                .assets(
                    "AcquireAsset",
                    "{\"assetId\": \"granted\", \"acquiredBy\": \"vm\", \"ttlSeconds\": 60}",
                    "Assetmanager-Session",
                    "s")
                .body())
        .contains("invalid_argument");
    acquire(agent, "doomed", "vm-4");
    node.run("asset", "delete", "doomed", "--force");
    agent.start();
    assertThat(acquire(agent, "granted", "vm-1", "Idempotency-Key", "once")).isEqualTo(running);
    ok(release(agent, ended));
    network.heal();

    soon(() -> assertThat(agent.metric("assetmanager_agent_leases_pending")).isZero());
    assertThat(leasesOn("granted")).containsExactlyInAnyOrder(overtaken, running);
    assertThat(agent.metric("assetmanager_agent_leases_lost_total")).isEqualTo(1);
  }
}
